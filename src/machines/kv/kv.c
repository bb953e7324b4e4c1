/* SPDX-License-Identifier: MIT */
/* kv.c -- applies commands, each at a revision of its own.
 *
 * All changes of a command have the same main revision, which the store reaches when the command
 * ends. A command without changes leaves it as it is.
 */
#include <assert.h>
#include <stdlib.h>

#include "kv_extension.h"
#include "kv_inside.h"
#include "store_files.h"

#define KEYS_PER_STEP 1024u
/* A deletion of more keys than this writes its tombstones later, in slices. */
#define DELETES_AT_ONCE 8192u
/* An array of results is kept for the next command if it has room for at most this many elements. A
 * larger array is freed. */
#define RESULTS_KEPT 64u

/* One call of kv_free_some() frees at most the following amounts. */
#define LEAVES_FREED 256u
#define LEASES_FREED 4096u
#define SLABS_FREED 4u

struct kv *kv_new(const struct kv_options *options)
{
    struct allocator allocator = {.resize = libc_resize};
    size_t extension_bytes = kv_extension_state_bytes();
    struct kv *kv;

    if (options != NULL) {
        allocator.context = options->context;
        allocator.resize = options->resize != NULL ? options->resize : libc_resize;
        allocator.out_of_memory = options->out_of_memory;
    }
    kv = allocator.resize(allocator.context, NULL, sizeof(*kv) + extension_bytes);
    if (kv == NULL)
        return NULL;
    *kv = (struct kv){.allocator = allocator, .revision = 1, .compacted = -1, .forgotten = -1};
    memset(kv->extension, 0, extension_bytes);
    kv->allocator.bytes = sizeof(*kv) + extension_bytes;
    kv->deletions_end = &kv->deletions;
    kv->keys_per_step = KEYS_PER_STEP;
    kv->deletes_at_once = DELETES_AT_ONCE;
    if (options != NULL && options->keys_per_step > 0)
        kv->keys_per_step = kv->deletes_at_once = options->keys_per_step;
    store_init(&kv->store, &kv->allocator, options != NULL ? options->folder : NULL);
    index_init(&kv->index, &kv->allocator, &kv->store);
    if (options != NULL && options->leaf_keys > 0)
        index_narrow(&kv->index, options->leaf_keys);
    leases_init(&kv->leases, &kv->allocator, options != NULL ? options->seed : 0);
    members_init(&kv->members, &kv->allocator);
    accounts_init(&kv->accounts, &kv->allocator);
    return kv;
}

static void free_pairs(struct kv *kv)
{
    allocator_free(&kv->allocator, kv->pairs, kv->pair_capacity * sizeof(kv->pairs[0]));
    kv->pairs = NULL;
    kv->pair_capacity = 0;
}

static void free_ops(struct kv *kv)
{
    allocator_free(&kv->allocator, kv->ops, kv->op_capacity * sizeof(kv->ops[0]));
    allocator_free(&kv->allocator, kv->path, kv->path_capacity * sizeof(kv->path[0]));
    kv->ops = NULL;
    kv->path = NULL;
    kv->op_capacity = kv->path_capacity = 0;
}

void kv_free(struct kv *kv)
{
    if (kv == NULL)
        return;
    (void)store_end_jobs(&kv->store, true);
    free_pairs(kv);
    free_ops(kv);
    kv_forget_deletions(kv);
    kv_reindex_release(kv);
    allocator_free(&kv->allocator, kv->alarms, kv->alarm_capacity * sizeof(kv->alarms[0]));
    kv_extension_release(kv);
    accounts_release(&kv->accounts);
    members_release(&kv->members);
    leases_release(&kv->leases);
    index_release(&kv->index);
    store_release(&kv->store);
    assert(kv->allocator.bytes == sizeof(*kv) + kv_extension_state_bytes());
    (void)kv->allocator.resize(kv->allocator.context, kv, 0);
}

bool kv_free_some(struct kv *kv)
{
    assert(kv->pins == 0);
    kv->is_being_freed = true;
    if (!store_end_jobs(&kv->store, false) || index_release_some(&kv->index, LEAVES_FREED) ||
        leases_release_some(&kv->leases, &kv->leases_freed, LEASES_FREED) ||
        store_release_some(&kv->store, SLABS_FREED))
        return true;
    kv_free(kv);
    return false;
}

bool kv_waits(const struct kv *kv)
{
    const struct store *store = &kv->store;

    return store->warming != NULL ||
           (kv->is_being_freed &&
            (store->flush != NULL || store->rewrite != NULL || store->check != NULL));
}

/* ---- commands ---- */

static void begin_command(struct kv *kv)
{
    assert(kv->sub == 0);
    assert(!kv->is_being_freed);
    kv->pair_count = kv->op_count = kv->path_count = 0;
    if (kv->pair_capacity > RESULTS_KEPT)
        free_pairs(kv);
    if (kv->op_capacity > RESULTS_KEPT || kv->path_capacity > RESULTS_KEPT)
        free_ops(kv);
    kv_move_slab(kv);
}

static void end_command(struct kv *kv, struct kv_result *ret_result)
{
    assert(kv->sub == 0 || ret_result->error == KV_OK); /* a refused command changes no key */
    assert(kv->pair_count <= kv->pair_capacity);
    if (kv->sub > 0)
        kv->revision++;
    kv->sub = 0;
    ret_result->revision = kv->revision;
    ret_result->pairs = kv->pairs;
    ret_result->pair_count = kv->pair_count;
    ret_result->ops = kv->ops;
}

static void apply_member(struct kv *kv, const struct command_member *member)
{
    if (member->name.size > 0 || member->url_count > 0) {
        members_set(&kv->members, member);
        return;
    }
    members_remove(&kv->members, member->id);
    (void)kv_set_alarm(kv, &(struct command_alarm){.member = member->id, .type = ALARM_NOSPACE});
    (void)kv_set_alarm(kv, &(struct command_alarm){.member = member->id, .type = ALARM_CORRUPT});
}

/* A double holds all revisions below this one. */
constexpr uint64_t CLOCK_REVISION_END = UINT64_C(1) << 53;

uint64_t kv_leap_to_clock(uint64_t wall_ms)
{
    return KV_LEAP_TO_CLOCK | (wall_ms < CLOCK_REVISION_END / 1000 ? wall_ms * 1000 : 0);
}

/* While another store copies this one revision by revision, a leap would end that copy. */
static enum kv_error apply_leap(struct kv *kv, uint64_t leap)
{
    uint64_t revisions = leap & ~(KV_LEAP_TO_CLOCK | KV_LEAP_IF_AWAITED);

    if ((leap & KV_LEAP_IF_AWAITED) != 0 && !kv_awaits_leap(kv))
        return KV_OUT_OF_TURN;
    if (!kv_awaits_leap(kv) && (kv->custody.is_in_transit || kv->custody.has_other_master))
        return KV_NOT_MASTER;
    if (revisions > (uint64_t)KV_BUMP_MAX || kv->revision > 2 * KV_BUMP_MAX)
        return KV_FUTURE_REVISION;
    if ((leap & KV_LEAP_TO_CLOCK) != 0)
        revisions = (int64_t)revisions > kv->revision ? revisions - (uint64_t)kv->revision
                                                      : (uint64_t)KV_BUMP_DEFAULT;
    if (revisions > 0)
        kv->leapt_from = kv->revision;
    kv_leap(kv, (int64_t)revisions);
    return KV_OK;
}

static enum kv_error perform(struct kv *kv, const struct command *command,
                             struct kv_result *ret_result)
{
    enum kv_error error;

    assert(!kv->is_incomplete);
    switch (command->op) {
    case COMMAND_PUT:
        error = kv_check_lease(kv, &command->u.put);
        if (error == KV_OK)
            error = kv_check_key(kv, &command->u.put);
        if (error == KV_OK)
            kv_put(kv, &command->u.put);
        return error;
    case COMMAND_DELETE_RANGE:
        ret_result->deleted = kv_delete_range(kv, &command->u.delete_range, &ret_result->unread);
        return KV_OK;
    case COMMAND_TXN:
        return kv_txn(kv, &command->u.txn_body, ret_result);
    case COMMAND_COMPACT:
        return kv_compact(kv,
                          command->u.compact > INT64_MAX ? INT64_MAX : (int64_t)command->u.compact);
    case COMMAND_LEAP:
        return apply_leap(kv, command->u.leap);
    case COMMAND_LEASE_GRANT:
        return kv_lease_grant(kv, &command->u.lease_grant);
    case COMMAND_LEASE_REVOKE:
        return kv_lease_revoke(kv, command->u.lease_revoke, &ret_result->deleted);
    case COMMAND_LEASE_CHECKPOINT:
        kv_lease_checkpoint(kv, &command->u.checkpoint);
        return KV_OK;
    case COMMAND_ALARM:
        ret_result->succeeded = kv_set_alarm(kv, &command->u.alarm);
        return KV_OK;
    case COMMAND_LEASE_RENEW:
        return kv_lease_renew(kv, command->u.lease_renew);
    case COMMAND_LEASE_EXPIRE:
        return kv_lease_expire(kv, &command->u.lease_expire, &ret_result->deleted);
    case COMMAND_LEASE_RENEWALS:
        kv_lease_renewals(kv, &command->u.lease_ids);
        return KV_OK;
    case COMMAND_LEASE_QUESTION:
        return KV_OK;
    case COMMAND_MEMBER:
        apply_member(kv, &command->u.member);
        return KV_OK;
    case COMMAND_AUTH:
        return accounts_change(&kv->accounts, &command->u.auth);
    case COMMAND_EXTENSION:
        return kv_extension_apply(kv, &command->u.extension);
    case COMMAND_RANGE:
        break;
    }
    return KV_MALFORMED;
}

/* Returns true if the command is refused while another store is the master of the data. Commands
 * about members and alarms, logins, and the extension's commands are applied in any case, and
 * apply_leap() decides for itself. */
static bool needs_custody(const struct command *command)
{
    return command->op != COMMAND_EXTENSION && command->op != COMMAND_MEMBER &&
           command->op != COMMAND_ALARM && command->op != COMMAND_LEAP &&
           (command->op != COMMAND_AUTH || command->u.auth.action != AUTH_LOGIN);
}

void kv_apply(struct kv *kv, const uint8_t *data, size_t size, struct kv_result *ret_result)
{
    struct command command;

    *ret_result = (struct kv_result){.error = KV_MALFORMED};
    begin_command(kv);
    if (kv->is_incomplete) {
        ret_result->error = KV_DAMAGED;
    } else if (command_decode(data, size, &command)) {
        /* The leap may be missing from a damaged journal. The writes behind it must not be lost too. */
        if (kv_awaits_leap(kv) && needs_custody(&command))
            kv_leap(kv, KV_BUMP_DEFAULT);
        ret_result->error = kv_check_alarms(kv, &command);
        if (kv->custody.has_other_master && needs_custody(&command))
            ret_result->error = KV_NOT_MASTER;
        if (ret_result->error == KV_OK && kv->accounts.is_enabled)
            ret_result->error = kv_judge(kv, &command);
        if (ret_result->error == KV_OK)
            ret_result->error = perform(kv, &command, ret_result);
    }
    end_command(kv, ret_result);
}

void kv_prefetch(const struct kv *kv, const struct kv_bytes *commands, unsigned count)
{
    struct kv_bytes keys[INDEX_KEYS_AT_ONCE];
    unsigned key_count = 0;

    if (kv->is_incomplete)
        return;
    for (unsigned i = 0; i < count && key_count < INDEX_KEYS_AT_ONCE; i++) {
        keys[key_count] = command_first_key(commands[i].data, commands[i].size);
        key_count += keys[key_count].size > 0;
    }
    index_prefetch_keys(&kv->index, keys, key_count);
}

void kv_query(struct kv *kv, const uint8_t *data, size_t size, struct kv_result *ret_result)
{
    struct command command;

    *ret_result = (struct kv_result){.error = KV_MALFORMED};
    begin_command(kv);
    if (kv->is_incomplete)
        ret_result->error = KV_DAMAGED;
    else if (command_decode(data, size, &command) && command.op == COMMAND_TXN &&
             !kv_txn_writes(&command.u.txn_body))
        ret_result->error = kv_judge(kv, &command);
    if (ret_result->error == KV_OK)
        ret_result->error = kv_txn(kv, &command.u.txn_body, ret_result);
    assert(kv->sub == 0);
    end_command(kv, ret_result);
}

/* ---- queries ---- */

int64_t kv_revision(const struct kv *kv)
{
    assert(kv->revision >= 1);
    return kv->revision;
}

void kv_changes(const struct kv *kv, int64_t first_revision, int64_t last_revision,
                kv_visit_change *visit, void *context)
{
    struct record record;
    struct kv_change change;
    uint64_t position, place;

    if (last_revision > kv->revision)
        last_revision = kv->revision;
    while (!kv_settle(kv, last_revision)) {}
    position = store_seek(&kv->store, first_revision);
    do {
        if (!store_next_head(&kv->store, &position, &record, &place) ||
            record.revision.main > last_revision)
            return;
        (void)store_read_value_on(&kv->store, place, &record);
        change = kv_change_of(&record);
    } while (visit(context, &change));
}

bool kv_changes_some(const struct kv *kv, int64_t revision, uint64_t *place, kv_visit_change *visit,
                     void *context)
{
    struct kv_change change;
    struct record record;
    bool more = true;
    uint64_t at;

    assert(revision <= kv_settled(kv));
    if (*place == 0)
        *place = store_seek(&kv->store, revision);
    for (uint32_t i = 0; i < kv->keys_per_step && more; i++) {
        if (!store_next_head(&kv->store, place, &record, &at) || record.revision.main > revision)
            return false;
        (void)store_read_value_on(&kv->store, at, &record);
        change = kv_change_of(&record);
        more = visit(context, &change);
    }
    return true;
}

int64_t kv_next_large(const struct kv *kv, int64_t first_revision, int64_t last_revision)
{
    return store_next_large(&kv->store, first_revision, last_revision);
}

void kv_leap(struct kv *kv, int64_t revisions)
{
    assert(kv->sub == 0);
    assert(revisions >= 0 && revisions <= KV_BUMP_MAX);
    kv->revision += revisions;
    if (revisions > 0)
        (void)kv_compact(kv, kv->revision);
}

void kv_await_leap(struct kv *kv)
{
    kv->leapt_from = kv->revision;
}

void kv_defer_leap(struct kv *kv, int64_t leapt_from)
{
    kv->leapt_from = leapt_from;
}

bool kv_awaits_leap(const struct kv *kv)
{
    return kv->leapt_from == kv->revision;
}

int64_t kv_leapt_from(const struct kv *kv)
{
    return kv->leapt_from;
}

void kv_begin_cluster(struct kv *kv, int64_t bump)
{
    members_release(&kv->members);
    kv_leap(kv, bump);
}

const struct kv_member *kv_members(const struct kv *kv, size_t *ret_count)
{
    *ret_count = kv->members.count;
    return kv->members.all;
}

const struct kv_counters *kv_counters(const struct kv *kv)
{
    return &kv->counters;
}

void kv_continue_counters(struct kv *kv, const struct kv *before)
{
    kv->counters = before->counters;
}

void kv_stats(const struct kv *kv, struct kv_stats *ret_stats)
{
    assert(kv->index.alive <= kv->store.record_count);
    *ret_stats = (struct kv_stats){
        .keys = kv->index.alive,
        .changes = kv->store.record_count,
        .record_bytes = kv->store.record_bytes,
        .memory_bytes = kv->allocator.bytes,
        .slab_bytes = kv->store.memory_bytes,
        .file_bytes = kv->store.file_bytes,
        .mapped_bytes = kv->store.mapped_bytes,
        .leases = kv->leases.table.count,
    };
    if (kv->shown.end == 0)
        return;
    ret_stats->keys = kv->shown.keys;
    ret_stats->changes = kv->shown.changes;
    ret_stats->record_bytes = kv->shown.record_bytes;
}

const char *kv_error_text(enum kv_error error)
{
    switch (error) {
    case KV_OK:
        return "ok";
#define ERROR_CASE(name, code, text) \
    case KV_##name:                  \
        return text;
        KV_ERROR_TABLE(ERROR_CASE)
#undef ERROR_CASE
    }
    return "unknown error";
}
