/* SPDX-License-Identifier: MIT */
/* kv_doubts.c -- see kv_doubts.h. */
#include "kv_doubts.h"

#include "kv_auth.h"
#include "kv_inside.h"
#include "kv_repair.h"

/* ---- what a command depends on ---- */

static bool doubts_have_named(const struct kv_doubts *doubts, struct kv_bytes key)
{
    struct lease_keys_place place = lease_keys_seek(&doubts->keys, key);
    struct kv_bytes found;

    return lease_keys_next(&doubts->keys, &place, &found) && key_compare(found, key) == 0;
}

static bool doubts_have_key(const struct kv_doubts *doubts, struct kv_bytes key,
                            struct kv_bytes range_end)
{
    if (doubts->has_unknown_keys)
        return true;
    return range_end.size > 0 ? doubts->keys.count > 0 : doubts_have_named(doubts, key);
}

static bool doubts_have_revision(const struct kv_doubts *doubts, int64_t revision)
{
    return doubts->sure_revision != 0 && revision > doubts->sure_revision;
}

/* Returns true if the lease may exist only because the loss of a record has revived it, or because
 * the command that ended it is missing from the journal. A put with that lease may then succeed in
 * the replay, although it failed originally. */
static bool doubts_have_lease(const struct kv_doubts *doubts, const struct kv *kv, int64_t id)
{
    struct kv_lease lease;

    return doubts->has_unknown_keys && id != 0 && kv_lease(kv, id, &lease) &&
           (doubts->has_gap || lease.granted == KV_REVIVED_LEASE_SECONDS);
}

static bool compare_is_doubtful(const struct kv_doubts *doubts,
                                const struct command_compare *compare)
{
    bool is_of_revision = compare->target == COMPARE_MOD || compare->target == COMPARE_CREATE;

    return doubts_have_key(doubts, compare->key, compare->range_end) ||
           (is_of_revision && doubts_have_revision(doubts, compare->number));
}

/* Returns true if the op depends on a key, a lease or a revision that may be wrong.
 *
 * A read at a past revision counts too, once revisions may have shifted. The shift can change
 * the compacted revision, and a txn fails if it reads a compacted one.
 */
static bool op_is_doubtful(const struct kv_doubts *doubts, const struct kv *kv,
                           const struct command *op)
{
    const struct command_txn_body *body = &op->u.txn_body;
    bool is_doubtful = false;
    struct reader reader;

    if (op->op == COMMAND_PUT)
        return doubts_have_lease(doubts, kv, op->u.put.lease) ||
               ((op->u.put.ignore_value || op->u.put.ignore_lease) &&
                doubts_have_key(doubts, op->u.put.key, (struct kv_bytes){NULL, 0}));
    if (op->op == COMMAND_LEASE_EXPIRE)
        return doubts->has_unknown_keys;
    if (op->op == COMMAND_RANGE)
        return op->u.range.revision != 0 && doubts->sure_revision != 0;
    if (op->op != COMMAND_TXN)
        return false;
    reader_init(&reader, body->items.data, body->items.size);
    for (size_t i = 0; i < body->compare_count; i++) {
        struct command_compare compare = command_read_compare(&reader);

        is_doubtful |= compare_is_doubtful(doubts, &compare);
    }
    for (size_t i = 0; i < body->success_count + body->failure_count && !is_doubtful; i++) {
        struct command inner = command_read_op(&reader);

        is_doubtful = op_is_doubtful(doubts, kv, &inner);
    }
    return is_doubtful;
}

/* Returns true if the op, or one of its nested ops, needs a right to all keys of a lease. */
static bool op_uses_lease(const struct command *op)
{
    const struct command_txn_body *body = &op->u.txn_body;
    struct reader reader;

    if (op->op != COMMAND_TXN)
        return op->op == COMMAND_LEASE_REVOKE || (op->op == COMMAND_PUT && op->u.put.lease != 0);
    command_seek_ops(&reader, body);
    for (size_t i = 0; i < body->success_count + body->failure_count; i++) {
        struct command inner = command_read_op(&reader);

        if (op_uses_lease(&inner))
            return true;
    }
    return false;
}

/* Returns true if the command may originally have been refused, for a reason that is now lost. The
 * reason can be an alarm, a change of rights, or a key of a lease that the caller was not allowed
 * to write. */
static bool may_have_been_refused(const struct kv_doubts *doubts, const struct kv *kv,
                                  const struct command *command)
{
    return doubts->lacks_refusals ||
           ((doubts->has_unknown_keys || doubts->keys.count > 0) && op_uses_lease(command) &&
            kv_permits_root(kv, &command->caller) != KV_OK);
}

/* ---- what it can write ---- */

static void doubts_add_key(struct kv_doubts *doubts, struct kv_bytes key, struct kv_bytes range_end)
{
    if (range_end.size > 0)
        doubts->has_unknown_keys = true;
    else if (doubts_have_named(doubts, key))
        return;
    else
        lease_keys_add(&doubts->keys, &doubts->allocator, key);
    doubts->name(doubts->context, key, range_end);
}

static void doubts_add_leased_key(void *doubts, struct kv_bytes key)
{
    doubts_add_key(doubts, key, (struct kv_bytes){NULL, 0});
}

/* Marks all keys that the op can write as possibly wrong. Returns true if there are any. */
static bool doubts_add_writes(struct kv_doubts *doubts, const struct command *op)
{
    const struct command_txn_body *body = &op->u.txn_body;
    struct reader reader;
    bool writes = false;

    if (op->op == COMMAND_PUT)
        doubts_add_key(doubts, op->u.put.key, (struct kv_bytes){NULL, 0});
    if (op->op == COMMAND_DELETE_RANGE)
        doubts_add_key(doubts, op->u.delete_range.key, op->u.delete_range.range_end);
    if (op->op != COMMAND_TXN)
        return op->op != COMMAND_RANGE;
    command_seek_ops(&reader, body);
    for (size_t i = 0; i < body->success_count + body->failure_count; i++) {
        struct command inner = command_read_op(&reader);

        writes |= doubts_add_writes(doubts, &inner);
    }
    return writes;
}

static void doubts_note_shift(struct kv_doubts *doubts, const struct kv *kv)
{
    if (doubts->sure_revision == 0)
        doubts->sure_revision = kv->revision;
}

/* Notes the effects of a command whose result may differ from the one that it had originally.
 * The keys that it can write are in doubt. A txn that can write may also shift all later
 * revisions. A single put cannot, because it always takes exactly one revision. */
static void doubts_add_command(struct kv_doubts *doubts, const struct kv *kv,
                               const struct command *command)
{
    if (doubts->allocator.resize == NULL) {
        doubts->allocator = kv->allocator;
        doubts->allocator.bytes = 0;
    }
    if (command->op == COMMAND_LEASE_EXPIRE)
        kv_lease_keys(kv, command->u.lease_expire.id, doubts_add_leased_key, doubts);
    if (command->op == COMMAND_LEASE_REVOKE)
        kv_lease_keys(kv, command->u.lease_revoke, doubts_add_leased_key, doubts);
    if (doubts_add_writes(doubts, command) && command->op == COMMAND_TXN)
        doubts_note_shift(doubts, kv);
}

/* ---- for the owner ---- */

void kv_doubts_note_loss(struct kv_doubts *doubts, const struct kv *kv)
{
    doubts->has_unknown_keys = true;
    doubts_note_shift(doubts, kv);
}

void kv_doubts_note_gap(struct kv_doubts *doubts, const struct kv *kv)
{
    doubts->has_gap = true;
    kv_doubts_note_loss(doubts, kv);
}

void kv_doubts_note_lost_refusals(struct kv_doubts *doubts)
{
    doubts->lacks_refusals = true;
}

void kv_doubts_apply(struct kv_doubts *doubts, struct kv *kv, const uint8_t *data, size_t size,
                     struct kv_result *ret_result)
{
    struct command command;
    bool is_decoded = command_decode(data, size, &command);
    bool is_doubtful = is_decoded && (may_have_been_refused(doubts, kv, &command) ||
                                      op_is_doubtful(doubts, kv, &command));

    assert(!kv->is_incomplete);
    if (is_doubtful)
        doubts_add_command(doubts, kv, &command);
    kv_apply(kv, data, size, ret_result);
    if (is_decoded && !is_doubtful && doubts->has_unknown_keys && ret_result->error != KV_OK &&
        ret_result->error != KV_DAMAGED)
        doubts_add_command(doubts, kv, &command);
}

void kv_doubts_apply_despite_damage(struct kv_doubts *doubts, struct kv *kv, const uint8_t *data,
                                    size_t size, struct kv_result *ret_result)
{
    struct command command;

    assert(!kv->is_incomplete);
    kv->damage_use = DAMAGE_IS_SEARCHED;
    kv_apply(kv, data, size, ret_result);
    if (ret_result->error == KV_DAMAGED && command_decode(data, size, &command)) {
        doubts_add_command(doubts, kv, &command);
        kv->damage_use = DAMAGE_COUNTS;
        kv_apply(kv, data, size, ret_result);
    }
    kv->damage_use = 0;
}

void kv_doubts_release(struct kv_doubts *doubts)
{
    lease_keys_release(&doubts->keys, &doubts->allocator);
    *doubts = (struct kv_doubts){.name = doubts->name, .context = doubts->context};
}
