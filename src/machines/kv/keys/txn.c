/* SPDX-License-Identifier: MIT */
/* txn.c -- applies transactions. If all compares hold, a txn performs its success branch, and
 * otherwise its failure branch. All its changes get one revision. After an error, it changes
 * nothing.
 *
 * A txn is walked twice, as in etcd. The first walk evaluates all compares, also those of nested
 * txns, on the state before the txn. It notes which branches are taken, and validates their ops. If
 * no op has an error, the second walk performs the ops in order. In that walk, a range sees the
 * writes of the ops before it.
 */
#include <assert.h>

#include "kv_inside.h"

#define TXN_READ_KEYS 1024u

/* ---- compares ---- */

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* Compares the pair's target with the compare's operand. Returns a number below, equal to or above
 * 0, as memcmp() does. */
static int order_of(const struct kv_pair *pair, const struct command_compare *compare)
{
    switch (compare->target) {
    case COMPARE_VERSION:
        return compare_numbers(pair->version, compare->number);
    case COMPARE_CREATE:
        return compare_numbers(pair->create_revision, compare->number);
    case COMPARE_MOD:
        return compare_numbers(pair->mod_revision, compare->number);
    case COMPARE_VALUE:
        return key_compare(pair->value, compare->value);
    case COMPARE_LEASE:
        return compare_numbers(pair->lease, compare->number);
    default: /* an unknown target, which clients may send */
        return 0;
    }
}

static bool pair_holds(const struct kv_pair *pair, const struct command_compare *compare)
{
    int order = order_of(pair, compare);

    switch (compare->result) {
    case COMPARE_EQUAL:
        return order == 0;
    case COMPARE_GREATER:
        return order > 0;
    case COMPARE_LESS:
        return order < 0;
    case COMPARE_NOT_EQUAL:
        return order != 0;
    default:
        return true;
    }
}

/* Reconstructs a damaged value with store_find_value(), and evaluates a txn's compare on it.
 * Returns false if the value cannot be reconstructed. */
static bool compare_found_value(const struct kv *kv, uint64_t position, struct kv_pair pair,
                                const struct command_compare *compare, bool *ret_holds)
{
    uint8_t *value = allocator_new(kv->store.allocator, pair.value.size);
    bool is_found = store_find_value(&kv->store, position, value);

    pair.value.data = value;
    if (is_found)
        *ret_holds = pair_holds(&pair, compare);
    allocator_free(kv->store.allocator, value, pair.value.size);
    return is_found;
}

/* Evaluates a compare of a damaged value. The slab's table still has the value's size and checksum,
 * which are enough to test equality. LESS and GREATER need the true bytes. */
static bool damaged_value_holds(const struct kv *kv, uint64_t position, const struct kv_pair *pair,
                                const struct command_compare *compare, enum kv_error *error)
{
    bool is_equal = store_had_value(&kv->store, position, compare->value), holds;

    assert(compare->target == COMPARE_VALUE);
    if (compare->result == COMPARE_EQUAL || compare->result == COMPARE_NOT_EQUAL)
        return is_equal == (compare->result == COMPARE_EQUAL);
    if (kv->damage_use != 0 && compare_found_value(kv, position, *pair, compare, &holds))
        return holds;
    if (kv->damage_use != DAMAGE_COUNTS)
        *error = KV_DAMAGED;
    return !is_equal && pair_holds(pair, compare);
}

/* Returns true if the compare holds. A missing key compares as zeros, and every compare of its
 * value is false. Sets the error if damage hides the result. */
static bool compare_holds(struct kv *kv, const struct command_compare *compare,
                          enum kv_error *error)
{
    static const struct kv_pair missing = {0};
    struct key_index *key_index;
    struct record record;
    struct kv_pair pair;
    struct span span;
    bool any = false;

    assert(kv->sub == 0); /* even a nested compare sees the state before the txn */
    if (!span_find(kv, compare->key, compare->range_end, &span))
        return compare->target != COMPARE_VALUE && pair_holds(&missing, compare);
    for (; (key_index = span_at(kv, &span)) != NULL; index_next(&span.from)) {
        uint64_t position;
        bool is_whole;

        if (!kv_present_put(kv, *key_index, &position))
            continue;
        kv->read_keys++;
        store_read_head(&kv->store, position, &record);
        is_whole = compare->target != COMPARE_VALUE ||
                   store_read_value(&kv->store, position, &record);
        pair = kv_pair_of(&record);
        if (is_whole ? !pair_holds(&pair, compare)
                     : !damaged_value_holds(kv, position, &pair, compare, error))
            return false;
        any = true;
    }
    return any || (compare->target != COMPARE_VALUE && pair_holds(&missing, compare));
}

/* ---- the first walk: compares and checks ---- */

static void note_branch(struct kv *kv, bool succeeded)
{
    if (kv->path_count == kv->path_capacity)
        kv->path = allocator_grow(&kv->allocator, kv->path, &kv->path_capacity,
                                  sizeof(kv->path[0]));
    kv->path[kv->path_count++] = succeeded;
}

/* The first error of any put in a txn, and the first error of any range. If a txn has both, etcd
 * 3.4 reports the put's error. If both the key and the lease of a put are wrong, etcd reports the key
 * inside a txn, but the lease outside of one. */
struct txn_errors {
    enum kv_error put, range;
};

static void check_txn(struct kv *kv, const struct command_txn_body *body,
                      struct txn_errors *errors);

/* Checks the revision of a range inside a txn. As in etcd, a negative revision can count as
 * compacted here. Only outside a txn does it always mean the current revision. */
static enum kv_error check_range(const struct kv *kv, int64_t revision)
{
    return revision < 0 && revision < kv->compacted ? KV_COMPACTED
                                                    : kv_check_revision(kv, revision);
}

static void check_op(struct kv *kv, const struct command *op, struct txn_errors *errors)
{
    switch (op->op) {
    case COMMAND_PUT:
        if (errors->put == KV_OK)
            errors->put = kv_check_key(kv, &op->u.put);
        if (errors->put == KV_OK)
            errors->put = kv_check_lease(kv, &op->u.put);
        return;
    case COMMAND_RANGE:
        if (errors->range == KV_OK)
            errors->range = check_range(kv, (int64_t)op->u.range.revision);
        return;
    case COMMAND_TXN:
        check_txn(kv, &op->u.txn_body, errors);
        return;
    case COMMAND_DELETE_RANGE:
        return;
    case COMMAND_COMPACT:
    case COMMAND_LEAP:
    case COMMAND_LEASE_GRANT:
    case COMMAND_LEASE_REVOKE:
    case COMMAND_LEASE_CHECKPOINT:
    case COMMAND_ALARM:
    case COMMAND_LEASE_RENEW:
    case COMMAND_LEASE_EXPIRE:
    case COMMAND_MEMBER:
    case COMMAND_LEASE_RENEWALS:
    case COMMAND_LEASE_QUESTION:
    case COMMAND_AUTH:
    case COMMAND_EXTENSION:
        break;
    }
    assert(false && "command_decode() lets none of these into a txn");
}

static void skip_ops(struct reader *reader, size_t count)
{
    for (size_t i = 0; i < count; i++)
        (void)command_read_op(reader);
}

static void check_txn(struct kv *kv, const struct command_txn_body *body, struct txn_errors *errors)
{
    struct reader reader;
    bool succeeded = true;
    size_t count;

    reader_init(&reader, body->items.data, body->items.size);
    for (size_t i = 0; i < body->compare_count; i++) {
        struct command_compare compare = command_read_compare(&reader);

        succeeded = succeeded && compare_holds(kv, &compare, &errors->put);
    }
    note_branch(kv, succeeded);
    if (!succeeded)
        skip_ops(&reader, body->success_count);
    count = succeeded ? body->success_count : body->failure_count;
    for (size_t i = 0; i < count; i++) {
        struct command op = command_read_op(&reader);

        check_op(kv, &op, errors);
    }
    assert(!reader.failed);
}

/* ---- the second walk: the ops ---- */

static size_t add_result(struct kv *kv, enum command_op op)
{
    if (kv->op_count == kv->op_capacity)
        kv->ops = allocator_grow(&kv->allocator, kv->ops, &kv->op_capacity, sizeof(kv->ops[0]));
    kv->ops[kv->op_count] = (struct kv_op_result){.op = op, .first_pair = kv->pair_count};
    return kv->op_count++;
}

static void keep(void *context, const struct kv_pair *pair)
{
    struct kv *kv = context;

    kv->read_keys++;
    kv->read_bytes += pair->key.size + pair->value.size;
    kv_keep_pair(kv, pair);
}

/* Returns true if a range is left to the member that answers, because the txn has read a whole
 * slice already. A range with a limit is not, since counting its keys later would visit them all. */
static bool is_left_unread(const struct kv *kv, const struct command_range *range)
{
    return range->limit == 0 && !range->count_only &&
           (kv->read_keys >= TXN_READ_KEYS || kv->read_bytes >= KV_STEP_BYTES);
}

static void perform_range(struct kv *kv, const struct command_range *range,
                          struct kv_op_result *result)
{
    struct kv_range_request request = {.key = range->key,
                                       .range_end = range->range_end,
                                       .limit = range->limit,
                                       .revision = (int64_t)range->revision,
                                       .keys_only = range->keys_only,
                                       .count_only = range->count_only};
    uint64_t moment = kv_moment(kv);
    struct kv_range_result outcome;
    struct kv_reader reader;
    enum kv_error error = kv_reader_init(&reader, kv, &request);

    assert(error == KV_OK); /* check_txn() has checked it */
    (void)error;
    kv->counters.ranges++;
    if (is_left_unread(kv, range) || kv_reader_step(&reader, keep, kv)) {
        kv->pair_count = result->first_pair;
        result->unread = moment;
        return;
    }
    outcome = kv_reader_result(&reader);
    result->count = outcome.count;
    result->more = outcome.more;
}

static size_t perform_txn(struct kv *kv, const struct command_txn_body *body, size_t *path_at,
                          bool *ret_succeeded);

static void perform_op(struct kv *kv, const struct command *op, size_t *path_at)
{
    size_t at = add_result(kv, op->op);
    struct kv_op_result result = kv->ops[at];

    switch (op->op) {
    case COMMAND_PUT:
        kv_put(kv, &op->u.put);
        break;
    case COMMAND_DELETE_RANGE:
        result.count = kv_delete_range(kv, &op->u.delete_range, &result.unread);
        break;
    case COMMAND_RANGE:
        perform_range(kv, &op->u.range, &result);
        break;
    case COMMAND_TXN:
        result.op_count = perform_txn(kv, &op->u.txn_body, path_at, &result.succeeded);
        break;
    case COMMAND_COMPACT:
    case COMMAND_LEAP:
    case COMMAND_LEASE_GRANT:
    case COMMAND_LEASE_REVOKE:
    case COMMAND_LEASE_CHECKPOINT:
    case COMMAND_ALARM:
    case COMMAND_LEASE_RENEW:
    case COMMAND_LEASE_EXPIRE:
    case COMMAND_MEMBER:
    case COMMAND_LEASE_RENEWALS:
    case COMMAND_LEASE_QUESTION:
    case COMMAND_AUTH:
    case COMMAND_EXTENSION:
        assert(false);
    }
    assert(result.first_pair <= kv->pair_count);
    result.revision = kv_revision_within(kv);
    result.pair_count = op->op == COMMAND_TXN ? 0 : kv->pair_count - result.first_pair;
    kv->ops[at] = result;
}

/* Performs the ops of the branch that the compares have chosen, and returns their number. */
static size_t perform_txn(struct kv *kv, const struct command_txn_body *body, size_t *path_at,
                          bool *ret_succeeded)
{
    struct reader reader;
    size_t count;

    assert(*path_at < kv->path_count);
    *ret_succeeded = kv->path[(*path_at)++] != 0;
    command_seek_ops(&reader, body);
    if (!*ret_succeeded)
        skip_ops(&reader, body->success_count);
    count = *ret_succeeded ? body->success_count : body->failure_count;
    for (size_t i = 0; i < count; i++) {
        struct command op = command_read_op(&reader);

        perform_op(kv, &op, path_at);
    }
    assert(!reader.failed);
    return count;
}

enum kv_error kv_txn(struct kv *kv, const struct command_txn_body *body,
                     struct kv_result *ret_result)
{
    struct txn_errors errors = {KV_OK, KV_OK};
    size_t path_at = 0;

    assert(!kv->is_incomplete);
    assert(kv->path_count == 0);
    kv->read_keys = kv->read_bytes = 0;
    check_txn(kv, body, &errors);
    assert(kv->sub == 0);
    assert(kv->op_count == 0 && kv->pair_count == 0);
    if (errors.put != KV_OK || errors.range != KV_OK)
        return errors.put != KV_OK ? errors.put : errors.range;
    ret_result->op_count = perform_txn(kv, body, &path_at, &ret_result->succeeded);
    ret_result->read_keys = kv->read_keys;
    assert(path_at == kv->path_count);
    assert(ret_result->op_count <= kv->op_count);
    kv->counters.txns++;
    return KV_OK;
}

/* ---- questions about both branches ---- */

/* Returns true if is() returns true for any op of the txn, at any depth. */

static bool any_op(const struct command_txn_body *body, bool (*is)(const struct command *op))
{
    struct reader reader;

    command_seek_ops(&reader, body);
    for (size_t i = 0; i < body->success_count + body->failure_count; i++) {
        struct command op = command_read_op(&reader);

        if (op.op == COMMAND_TXN ? any_op(&op.u.txn_body, is) : is(&op))
            return true;
    }
    return false;
}

static bool is_put(const struct command *op)
{
    return op->op == COMMAND_PUT;
}

static bool is_write(const struct command *op)
{
    return op->op != COMMAND_RANGE;
}

bool kv_txn_has_put(const struct command_txn_body *body)
{
    return any_op(body, is_put);
}

bool kv_txn_writes(const struct command_txn_body *body)
{
    return any_op(body, is_write);
}
