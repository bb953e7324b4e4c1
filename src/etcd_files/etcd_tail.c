/* SPDX-License-Identifier: MIT */
/* etcd_tail.c -- counts the writes that are in etcd's Raft log but not in its database; see
 * etcd_tail.h. The numbers of fields are those of etcd's rpc.proto and raft_internal.proto. */
#include "etcd_tail.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/error.h>

#include "array.h"
#include "index_leaf.h"
#include "kv_auth.h"
#include "protobuf_wire.h"

enum request_field {
    REQUEST_ID = 1,
    REQUEST_V2,
    REQUEST_RANGE,
    REQUEST_PUT,
    REQUEST_DELETE,
    REQUEST_TXN,
    REQUEST_COMPACTION,
    REQUEST_GRANT,
    REQUEST_REVOKE,
    REQUEST_ALARM,
    REQUEST_LEASE_CHECKPOINT,
    REQUEST_HEADER = 100,
    REQUEST_AUTH_ENABLE = 1000,
    REQUEST_AUTHENTICATE = 1012,
    REQUEST_AUTH_STATUS,
    REQUEST_USER_ADD = 1100,
    REQUEST_USER_GET = 1102,
    REQUEST_USER_LIST = 1106,
    REQUEST_ROLE_LIST,
    REQUEST_ROLE_ADD = 1200,
    REQUEST_ROLE_GET = 1202,
    REQUEST_CLUSTER_VERSION = 1300,
    REQUEST_MEMBER_ATTRIBUTES,
    REQUEST_DOWNGRADE,
    REQUEST_DOWNGRADE_TEST = 9900
};

/* These are the fields of the messages in a request. */
enum header_field { HEADER_USER = 2, HEADER_AUTH_REVISION };
enum op_field { OP_RANGE = 1, OP_PUT, OP_DELETE, OP_TXN };
enum txn_field { TXN_COMPARE = 1, TXN_SUCCESS, TXN_FAILURE };
/* A range, a put and a deletion all begin with their key. */
enum keys_field { KEYS_KEY = 1, DELETE_END = 2, RANGE_REVISION = 4 };
enum put_field { PUT_LEASE = 3, PUT_IGNORE_VALUE = 5, PUT_IGNORE_LEASE };
/* The operands follow each other in the order of the targets. */
enum test_field { TEST_RESULT = 1, TEST_TARGET, TEST_KEY, TEST_OPERANDS, TEST_END = 64 };
enum grant_field { GRANT_TTL = 1, GRANT_ID };
enum alarm_field { ALARM_FIELD_ACTION = 1, ALARM_FIELD_MEMBER, ALARM_FIELD_TYPE };
enum other_field { REVOKE_ID = 1, COMPACTION_REVISION = 1, ADDED_NAME = 1, V2_PATH = 3 };

enum alarm_action { ACTION_LIST = 0, ACTION_RAISE };

/* The effect of a request on the store. A txn has the highest outcome of its parts. */
enum outcome { OUTCOME_NOTHING = 1, OUTCOME_CHANGE, OUTCOME_UNKNOWN, OUTCOME_FAILURE };

struct lease_event {
    int64_t id;
    uint64_t index;
    bool is_grant;
};

struct trial {
    const struct etcd_tail_options *options;
    const struct kv *kv;
    uint64_t index; /* the index of the request that is being tried */
    /* The index of the last committed entry in which this etcd member has announced its start. */
    uint64_t started;
    bool has_alarms;
    /* The grants and revocations that the database may or may not contain, sorted by id and then by
     * index. */
    struct lease_event *events;
    size_t event_count, event_capacity;
};

/* Returns the one field of a request that is not its header. For a request that never writes, the
 * field number is 0. */
static struct wire_item request_body(struct kv_bytes payload)
{
    static const uint32_t harmless[] = {REQUEST_ID,
                                        REQUEST_V2,
                                        REQUEST_RANGE,
                                        REQUEST_LEASE_CHECKPOINT,
                                        REQUEST_HEADER,
                                        REQUEST_AUTHENTICATE,
                                        REQUEST_AUTH_STATUS,
                                        REQUEST_USER_GET,
                                        REQUEST_USER_LIST,
                                        REQUEST_ROLE_LIST,
                                        REQUEST_ROLE_GET,
                                        REQUEST_CLUSTER_VERSION,
                                        REQUEST_MEMBER_ATTRIBUTES,
                                        REQUEST_DOWNGRADE,
                                        REQUEST_DOWNGRADE_TEST};
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, payload.data, payload.size);
    while (wire_next(&reader, &item)) {
        bool writes = item.is_bytes &&
                      (item.field != REQUEST_ALARM ||
                       etcd_field_number(item.bytes, ALARM_FIELD_ACTION) != ACTION_LIST);

        for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
            writes = writes && item.field != harmless[i];
        if (writes)
            return item;
    }
    return (struct wire_item){0};
}

/* ---- leases ---- */

static int compare_events(const void *left, const void *right)
{
    const struct lease_event *one = left, *other = right;

    if (one->id != other->id)
        return one->id < other->id ? -1 : 1;
    return (one->index > other->index) - (one->index < other->index);
}

/* Returns the last grant or revocation of a lease before the current request, or the first one
 * after it if is_behind is set. Returns NULL if there is none. */
static const struct lease_event *find_event(const struct trial *trial, int64_t id, bool is_behind)
{
    const struct lease_event wanted = {id, trial->index + is_behind, false};
    size_t low = 0, high = trial->event_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_events(&trial->events[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    low -= !is_behind;
    return low < trial->event_count && trial->events[low].id == id ? &trial->events[low] : NULL;
}

static enum outcome try_attaching(const struct trial *trial, int64_t id)
{
    const struct lease_event *before = find_event(trial, id, false);
    const struct lease_event *behind = find_event(trial, id, true);
    struct kv_lease lease;

    if (before != NULL && before->is_grant)
        return OUTCOME_CHANGE;
    /* The lease's last event is a revocation. With authentication on, etcd may have denied it,
     * and the lease may still exist. */
    if (before != NULL)
        return kv_auth_is_enabled(trial->kv) ? OUTCOME_UNKNOWN : OUTCOME_FAILURE;
    if (!kv_lease(trial->kv, id, &lease))
        return OUTCOME_FAILURE;
    /* The outcome is unknown if the lease in the store may come from a later grant. It is also
     * unknown if the lease has the maximum TTL. Such a lease may be a placeholder, which the load
     * creates when keys name a lease that the database lacks. */
    return (behind != NULL && behind->is_grant) || lease.granted == KV_LEASE_SECONDS_MAX
               ? OUTCOME_UNKNOWN
               : OUTCOME_CHANGE;
}

static bool grant_is_possible(struct kv_bytes grant)
{
    return (int64_t)etcd_field_number(grant, GRANT_TTL) <= KV_LEASE_SECONDS_MAX;
}

/* Returns the effect of a LeaseGrant. The grant is a missing write only if the store lacks the
 * lease, and the log has no later grant or revocation of it. After such a later event, the
 * database need not show this grant any more. */
static enum outcome try_grant(const struct trial *trial, struct kv_bytes grant)
{
    int64_t id = (int64_t)etcd_field_number(grant, GRANT_ID);
    struct kv_lease lease;

    return grant_is_possible(grant) && find_event(trial, id, true) == NULL &&
                   !kv_lease(trial->kv, id, &lease)
               ? OUTCOME_CHANGE
               : OUTCOME_NOTHING;
}

static void note_key(void *context, struct kv_bytes)
{
    *(bool *)context = true;
}

static enum outcome try_revoke(const struct trial *trial, struct kv_bytes revoke)
{
    int64_t id = (int64_t)etcd_field_number(revoke, REVOKE_ID);
    struct kv_lease lease;
    bool has_keys = false;

    if (!kv_lease(trial->kv, id, &lease))
        return OUTCOME_NOTHING;
    if (lease.granted == KV_LEASE_SECONDS_MAX)
        return OUTCOME_UNKNOWN;
    kv_lease_keys(trial->kv, id, note_key, &has_keys);
    return has_keys || find_event(trial, id, true) == NULL ? OUTCOME_CHANGE : OUTCOME_NOTHING;
}

/* ---- keys ---- */

static uint64_t count_keys(const struct trial *trial, struct kv_bytes key, struct kv_bytes end)
{
    const struct kv_range_request request = {.key = key, .range_end = end, .count_only = true};
    struct kv_range_result result = {0};

    if (key.size > 0)
        (void)kv_range(trial->kv, &request, NULL, NULL, &result);
    return result.count;
}

static enum outcome try_put(const struct trial *trial, struct kv_bytes put)
{
    int64_t lease = (int64_t)etcd_field_number(put, PUT_LEASE);
    bool needs_key = etcd_field_number(put, PUT_IGNORE_VALUE) != 0 ||
                     etcd_field_number(put, PUT_IGNORE_LEASE) != 0;

    if (needs_key && count_keys(trial, etcd_field_bytes(put, KEYS_KEY), (struct kv_bytes){0}) == 0)
        return OUTCOME_FAILURE;
    return lease != 0 ? try_attaching(trial, lease) : OUTCOME_CHANGE;
}

static enum outcome try_delete(const struct trial *trial, struct kv_bytes range)
{
    return count_keys(trial, etcd_field_bytes(range, KEYS_KEY),
                      etcd_field_bytes(range, DELETE_END)) > 0
               ? OUTCOME_CHANGE
               : OUTCOME_NOTHING;
}

/* Returns OUTCOME_FAILURE if this Range makes its txn fail, because it reads a future revision.
 * For a read below the compacted revision the outcome is unknown, because etcd may have
 * compacted only after the read. */
static enum outcome try_range(const struct trial *trial, struct kv_bytes range)
{
    int64_t revision = (int64_t)etcd_field_number(range, RANGE_REVISION);

    if (revision > kv_revision(trial->kv))
        return OUTCOME_FAILURE;
    return revision != 0 && revision < kv_compacted(trial->kv) ? OUTCOME_UNKNOWN : OUTCOME_NOTHING;
}

struct comparison {
    struct kv_bytes compare;
    bool holds, is_unknown;
};

static int order_of_values(const struct comparison *comparison, struct kv_bytes value)
{
    struct kv_bytes wanted = etcd_field_bytes(comparison->compare,
                                              TEST_OPERANDS + (unsigned)COMPARE_VALUE);

    if (value.size == 0 || wanted.size == 0)
        return (value.size > wanted.size) - (value.size < wanted.size);
    return key_compare(value, wanted);
}

static void compare_pair(void *context, const struct kv_pair *pair)
{
    struct comparison *comparison = context;
    const int64_t numbers[] = {pair->version, pair->create_revision, pair->mod_revision, 0,
                               pair->lease};
    uint64_t result = etcd_field_number(comparison->compare, TEST_RESULT);
    uint64_t target = etcd_field_number(comparison->compare, TEST_TARGET);
    int64_t wanted;
    int order;

    comparison->is_unknown |= target > COMPARE_LEASE || result > COMPARE_NOT_EQUAL;
    if (comparison->is_unknown || !comparison->holds)
        return;
    wanted = (int64_t)etcd_field_number(comparison->compare, TEST_OPERANDS + (uint32_t)target);
    order = target == COMPARE_VALUE ? order_of_values(comparison, pair->value)
                                    : (numbers[target] > wanted) - (numbers[target] < wanted);
    comparison->holds = result == COMPARE_EQUAL     ? order == 0
                        : result == COMPARE_GREATER ? order > 0
                        : result == COMPARE_LESS    ? order < 0
                                                    : order != 0;
}

static void try_compare(const struct trial *trial, struct comparison *comparison)
{
    const struct kv_range_request request = {
        .key = etcd_field_bytes(comparison->compare, TEST_KEY),
        .range_end = etcd_field_bytes(comparison->compare, TEST_END)};
    struct kv_range_result result = {0};

    if (request.key.size > 0)
        (void)kv_range(trial->kv, &request, compare_pair, comparison, &result);
    if (result.count == 0 && etcd_field_number(comparison->compare, TEST_TARGET) == COMPARE_VALUE)
        comparison->holds = false;
    else if (result.count == 0)
        compare_pair(comparison, &(struct kv_pair){0});
}

static enum outcome try_txn(const struct trial *trial, struct kv_bytes txn, unsigned depth);

static enum outcome try_op(const struct trial *trial, uint32_t field, struct kv_bytes op,
                           unsigned depth)
{
    switch (field) {
    case OP_RANGE:
        return try_range(trial, op);
    case OP_PUT:
        return try_put(trial, op);
    case OP_DELETE:
        return try_delete(trial, op);
    case OP_TXN:
        return depth < COMMAND_DEPTH_MAX ? try_txn(trial, op, depth + 1) : OUTCOME_UNKNOWN;
    default:
        return OUTCOME_UNKNOWN;
    }
}

/* Finds the next op in a branch of a txn; branch 0 means both branches. */
static bool next_op(struct reader *txn, uint32_t branch, struct wire_item *ret_op)
{
    struct wire_item item;
    struct reader op;

    while (wire_next(txn, &item)) {
        if (!item.is_bytes || item.field == TXN_COMPARE || (branch != 0 && item.field != branch))
            continue;
        reader_init(&op, item.bytes.data, item.bytes.size);
        if (wire_next(&op, ret_op) && ret_op->is_bytes)
            return true;
    }
    return false;
}

/* Returns the effect that a txn would have on the store. As in etcd, the compares of inner txns see
 * the store as it was before the outer one. */
static enum outcome try_txn(const struct trial *trial, struct kv_bytes txn, unsigned depth)
{
    struct comparison comparison = {.holds = true};
    enum outcome outcome = OUTCOME_NOTHING;
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, txn.data, txn.size);
    while (comparison.holds && wire_next(&reader, &item)) {
        comparison.compare = item.bytes;
        if (item.field == TXN_COMPARE && item.is_bytes)
            try_compare(trial, &comparison);
    }
    if (comparison.is_unknown)
        return OUTCOME_UNKNOWN;
    reader_init(&reader, txn.data, txn.size);
    while (next_op(&reader, comparison.holds ? TXN_SUCCESS : TXN_FAILURE, &item)) {
        enum outcome part = try_op(trial, item.field, item.bytes, depth);

        outcome = part > outcome ? part : outcome;
    }
    return outcome;
}

static bool txn_can_write(struct kv_bytes txn, unsigned depth)
{
    struct wire_item op;
    struct reader reader;

    reader_init(&reader, txn.data, txn.size);
    while (next_op(&reader, 0, &op))
        if (op.field == OP_TXN && depth < COMMAND_DEPTH_MAX ? txn_can_write(op.bytes, depth + 1)
                                                            : op.field != OP_RANGE)
            return true;
    return false;
}

/* ---- requests ---- */

static enum outcome try_alarm(const struct trial *trial, struct kv_bytes alarm)
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(trial->kv, &count);
    bool is_raised = false;

    for (size_t i = 0; i < count; i++)
        is_raised |= alarms[i].member == etcd_field_number(alarm, ALARM_FIELD_MEMBER) &&
                     alarms[i].type == etcd_field_number(alarm, ALARM_FIELD_TYPE);
    return is_raised == (etcd_field_number(alarm, ALARM_FIELD_ACTION) == ACTION_RAISE)
               ? OUTCOME_NOTHING
               : OUTCOME_UNKNOWN;
}

static enum outcome try_body(const struct trial *trial, struct wire_item body)
{
    int64_t revision = (int64_t)etcd_field_number(body.bytes, COMPACTION_REVISION);
    struct kv_bytes name = etcd_field_bytes(body.bytes, ADDED_NAME);
    struct kv_user user;
    struct kv_role role;

    switch (body.field) {
    case REQUEST_PUT:
    case REQUEST_DELETE:
    case REQUEST_TXN:
        return try_op(trial, body.field - REQUEST_PUT + OP_PUT, body.bytes, 0);
    case REQUEST_COMPACTION:
        return revision > 0 && revision > kv_compacted(trial->kv) &&
                       revision <= kv_revision(trial->kv)
                   ? OUTCOME_CHANGE
                   : OUTCOME_NOTHING;
    case REQUEST_GRANT:
        return try_grant(trial, body.bytes);
    case REQUEST_REVOKE:
        return try_revoke(trial, body.bytes);
    case REQUEST_ALARM:
        return try_alarm(trial, body.bytes);
    case REQUEST_AUTH_ENABLE:
        return kv_auth_is_enabled(trial->kv) ? OUTCOME_NOTHING : OUTCOME_UNKNOWN;
    case REQUEST_USER_ADD:
        return name.size == 0 || kv_user(trial->kv, name, &user) ? OUTCOME_NOTHING : OUTCOME_CHANGE;
    case REQUEST_ROLE_ADD:
        return name.size == 0 || kv_role(trial->kv, name, &role) ? OUTCOME_NOTHING : OUTCOME_CHANGE;
    default:
        return OUTCOME_UNKNOWN;
    }
}

static struct command_caller caller_of(struct kv_bytes payload)
{
    struct kv_bytes header = etcd_field_bytes(payload, REQUEST_HEADER);

    return (struct command_caller){CALLER_USER, etcd_field_bytes(header, HEADER_USER),
                                   etcd_field_number(header, HEADER_AUTH_REVISION)};
}

/* Returns true if the request's user certainly had the rights for it. The versions of etcd demand
 * different rights for txns and for keys with leases, so only the simple cases are certain. */
static bool is_surely_permitted(const struct trial *trial, struct kv_bytes payload,
                                struct wire_item body)
{
    struct command_caller caller = caller_of(payload);
    struct kv_bytes key = etcd_field_bytes(body.bytes, KEYS_KEY);

    if (!kv_auth_is_enabled(trial->kv))
        return true;
    if (caller.user.size == 0)
        return false;
    return kv_permits_root(trial->kv, &caller) == KV_OK ||
           (body.field == REQUEST_PUT && key.size > 0 &&
            etcd_field_number(body.bytes, PUT_LEASE) == 0 &&
            kv_permits_keys(trial->kv, &caller, AUTH_READ_WRITE, key, (struct kv_bytes){0}) ==
                KV_OK);
}

static bool op_is_refused(const struct trial *trial, const struct command_caller *caller,
                          uint32_t field, struct kv_bytes op)
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(trial->kv, &count);
    enum kv_error verdict;

    if (field != OP_PUT && field != OP_DELETE)
        return false;
    for (size_t i = 0; i < count; i++)
        if (field == OP_PUT && alarms[i].type == ALARM_NOSPACE)
            return true;
    if (!kv_auth_is_enabled(trial->kv))
        return false;
    if (caller->user.size == 0)
        return true;
    verdict = kv_permits_keys(trial->kv, caller, AUTH_WRITE, etcd_field_bytes(op, KEYS_KEY),
                              (struct kv_bytes){0});
    return verdict == KV_PERMISSION_DENIED;
}

/* Returns true if the request's user certainly lacked a right for it. etcd refuses a txn if an op
 * in either branch is not permitted. */
static bool is_surely_refused(const struct trial *trial, struct kv_bytes payload,
                              struct wire_item body)
{
    struct command_caller caller = caller_of(payload);
    struct wire_item op;
    struct reader reader;

    if (body.field == REQUEST_PUT || body.field == REQUEST_DELETE)
        return op_is_refused(trial, &caller, body.field - REQUEST_PUT + OP_PUT, body.bytes);
    reader_init(&reader, body.bytes.data, body.bytes.size);
    while (body.field == REQUEST_TXN && next_op(&reader, 0, &op))
        if (op_is_refused(trial, &caller, op.field, op.bytes))
            return true;
    return false;
}

static bool is_missing(const struct trial *trial, struct kv_bytes payload, bool follows_missing)
{
    const struct etcd_tail_options *options = trial->options;
    struct wire_item body = request_body(payload);
    enum outcome outcome;

    if (body.field == 0 || (body.field == REQUEST_TXN && !txn_can_write(body.bytes, 0)))
        return false;
    if (follows_missing)
        return true;
    outcome = try_body(trial, body);
    if (outcome == OUTCOME_NOTHING || outcome == OUTCOME_FAILURE)
        return false;
    if (outcome == OUTCOME_CHANGE && !trial->has_alarms &&
        is_surely_permitted(trial, payload, body))
        return true;
    if (options->position.is_exact || !options->seems_closed || trial->index > options->wal->commit)
        return true;
    return trial->index > trial->started && !is_surely_refused(trial, payload, body);
}

static int note_event(struct trial *trial, struct kv_bytes payload)
{
    struct wire_item body = request_body(payload);
    bool is_grant = body.field == REQUEST_GRANT && grant_is_possible(body.bytes);

    trial->has_alarms |= body.field == REQUEST_ALARM;
    if (!is_grant && body.field != REQUEST_REVOKE)
        return 0;
    if (!ARRAY_RESERVE(trial->events, trial->event_capacity, trial->event_count + 1, 64))
        return DECREE_NOMEM;
    trial->events[trial->event_count++] = (struct lease_event){
        (int64_t)etcd_field_number(body.bytes, is_grant ? (uint32_t)GRANT_ID : REVOKE_ID),
        trial->index, is_grant};
    return 0;
}

static void note_start(struct trial *trial, struct kv_bytes payload)
{
    struct kv_bytes path = etcd_field_bytes(payload, V2_PATH);
    char own[48];
    int size = snprintf(own, sizeof(own), "/0/members/%" PRIx64 "/attributes",
                        trial->options->wal->member_id);

    if (path.size == (size_t)size && memcmp(path.data, own, path.size) == 0)
        trial->started = trial->index;
}

/* Collects the grants and revocations of leases after the database's position. It skips uncommitted
 * entries, which surely were not applied. */
static int collect_events(struct trial *trial)
{
    const struct etcd_tail_options *options = trial->options;
    struct kv_bytes payload;
    int error = 0;

    for (size_t i = 0; error == 0 && i < options->wal->entry_count; i++) {
        const struct etcd_wal_entry *entry = &options->wal->entries[i];

        trial->index = entry->index;
        if ((entry->kind != ETCD_ENTRY_REQUEST && entry->kind != ETCD_ENTRY_NAME_V2) ||
            entry->index <= options->position.index || entry->index > options->wal->commit)
            continue;
        error = options->payloads.read(options->payloads.context, entry, &payload);
        if (error == 0 && entry->kind == ETCD_ENTRY_NAME_V2)
            note_start(trial, payload);
        else if (error == 0)
            error = note_event(trial, payload);
    }
    if (trial->event_count > 0)
        qsort(trial->events, trial->event_count, sizeof(*trial->events), compare_events);
    return error;
}

bool etcd_tail_needs_keys(const struct etcd_tail_options *options)
{
    for (size_t i = 0; i < options->wal->entry_count; i++)
        if (options->wal->entries[i].kind == ETCD_ENTRY_REQUEST &&
            options->wal->entries[i].index > options->position.index)
            return true;
    return false;
}

/* An uncommitted change of members counts as a missing write. A committed one does not, because
 * the list of members is taken from the Raft log, so that change is not lost. */
int etcd_tail_count(const struct etcd_tail_options *options, struct etcd_tail *ret_tail)
{
    struct trial trial = {.options = options, .kv = options->kv};
    struct etcd_tail tail = {0};
    size_t alarm_count;
    int error = options->position.is_exact ? 0 : collect_events(&trial);

    (void)kv_alarms(options->kv, &alarm_count);
    trial.has_alarms |= alarm_count > 0;
    for (size_t i = 0; error == 0 && i < options->wal->entry_count; i++) {
        const struct etcd_wal_entry *entry = &options->wal->entries[i];
        bool is_committed = entry->index <= options->wal->commit;
        bool counts = entry->kind == ETCD_ENTRY_MEMBERS && !is_committed;
        struct kv_bytes payload;

        trial.index = entry->index;
        if (entry->index <= options->position.index)
            continue;
        if (entry->kind == ETCD_ENTRY_REQUEST) {
            error = options->payloads.read(options->payloads.context, entry, &payload);
            counts = error == 0 && is_missing(&trial, payload, tail.count > 0);
        }
        if (counts)
            tail = (struct etcd_tail){tail.count == 0 ? entry->index : tail.first, entry->index,
                                      tail.count + 1, tail.committed + is_committed};
    }
    free(trial.events);
    if (error == 0)
        *ret_tail = tail;
    return error;
}
