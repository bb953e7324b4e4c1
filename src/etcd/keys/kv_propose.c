/* SPDX-License-Identifier: MIT */
/* kv_propose.c -- checks the limits for a client's write, and proposes its command; see
 * kv_propose.h. */
#include "kv_propose.h"

#include "async_call.h"
#include "kv_files.h"
#include "rights.h"
#include "write_shares.h"

/* A fully compacted store accepts a put of at most this size even if it is full; see
 * lets_compaction_go_on(). */
#define SMALL_PUT_BYTES 256u

static bool takes_room(const struct command *command);

static bool any_takes_room(const struct command *commands, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (takes_room(&commands[i]))
            return true;
    return false;
}

/* Returns true if the command may add data. The recursion is as deep as txns are nested, which is
 * COMMAND_DEPTH_MAX at most. */
static bool takes_room(const struct command *command)
{
    const struct command_txn *txn = &command->u.txn;

    if (command->op == COMMAND_PUT || command->op == COMMAND_LEASE_GRANT)
        return true;
    return command->op == COMMAND_TXN && (any_takes_room(txn->success, txn->success_count) ||
                                          any_takes_room(txn->failure, txn->failure_count));
}

/* Returns true for a small put to a fully compacted store. Such a put is accepted even if
 * memory, quota or disk are full, because it may be needed to free space. Keys that were deleted
 * in the last revision are only freed by a compaction at a later revision, and the put creates
 * that revision. */
static bool lets_compaction_go_on(struct backend *backend, const struct command *command,
                                  size_t size)
{
    return command->op == COMMAND_PUT && size <= SMALL_PUT_BYTES &&
           kv_compacted(backend->ops->kv(backend)) == kv_revision(backend->ops->kv(backend));
}

/* Returns true if applying the command would read a damaged value. Such a command must stay out
 * of the journal: it would stop every member that has this damage, again after each restart.
 *
 * A compare for equality with a damaged value stops no member, but the client would lose its
 * answer. Checking such compares costs a second read of the value, so they are checked only in a
 * cluster of one member.
 */
static bool would_meet_damage(struct backend *backend, const struct command *command)
{
    const struct roster *roster;

    if (backend->damaged_reads == NULL)
        return false;
    roster = backend->ops->roster(backend);
    return roster != NULL &&
           kv_files_meets_damage(backend->ops->kv(backend), command, roster->count == 1);
}

/* A command that adds no data does not end a wait for room, so its admission is not counted. The search for damage reads
 * files, so it comes last. */
static int admit_command(struct backend *backend, const struct command *command, uint32_t size)
{
    struct write_facts facts = {.size = size, .is_paced = true};
    bool needs_room = takes_room(command) && !lets_compaction_go_on(backend, command, size);

    if (!needs_room || backend_admit(backend, &facts) == WRITE_ADMITTED)
        facts.meets_damage = would_meet_damage(backend, command);
    return needs_room || facts.meets_damage ? backend_count_write(backend, write_admit(&facts)) : 0;
}

/* Checks the limits, and proposes the encoded command. Takes over the reference to `value`, which
 * is NULL if memory has run out. */
static int offer_value(struct backend *backend, const struct command *command,
                       struct decree_value *value, decree_done *done, void *argument)
{
    int error = value == NULL ? DECREE_NOMEM : admit_command(backend, command, value->size);

    if (error == 0)
        error = backend->ops->propose(backend, value, done, argument);
    decree_value_unref(value);
    return error;
}

int kv_offer(struct backend *backend, const struct command *command, decree_done *done,
             void *argument)
{
    return offer_value(backend, command, command_value(command), done, argument);
}

struct decree_value *command_value_of_call(const struct grpc_call *call,
                                           const struct command *command)
{
    struct command named = *command;

    named.caller = caller_for_command(call_caller(call));
    return command_value(&named);
}

/* Keeps the call and proposes its command. */
static int offer_for_call(struct grpc_call *call, const struct command *command,
                          struct decree_value *value, decree_done *done)
{
    int error;

    grpc_keep(call);
    error = offer_value(call_backend(call), command, value, done, call);
    if (error == 0)
        call->has_proposed = true;
    return error;
}

static int ask_for_user(struct grpc_call *call, const struct command *command, decree_done *done)
{
    struct decree_value *value = command_value_of_call(call, command);
    enum kv_error verdict = value == NULL
                                ? KV_OK
                                : kv_permits_command(call_kv(call), value->data, value->size);

    if (!rights_pass(call, etcd_error_of_kv(verdict))) {
        decree_value_unref(value);
        return ASYNC_CALL_NOT_OFFERED;
    }
    return offer_for_call(call, command, value, done);
}

/* `done` must call write_shares_done(). */
static int ask_in_turn(struct grpc_call *call, const struct command *command, decree_done *done)
{
    int error;

    if (!write_shares_admit(call, command, takes_room(command)))
        return ASYNC_CALL_NOT_OFFERED;
    if (kv_auth_is_enabled(call_kv(call)))
        error = ask_for_user(call, command, done);
    else
        error = offer_for_call(call, command, command_value(command), done);
    if (error == DECREE_FULL && write_shares_hold(call)) {
        (void)async_call_settle(call, error);
        return ASYNC_CALL_NOT_OFFERED;
    }
    write_shares_offered(call, error == 0);
    return error;
}

static void kv_on_completed(void *argument, int error, decree_slot, void *result)
{
    struct grpc_call *call = argument;

    write_shares_done(call, error == 0);
    call->then.completed(call, error, result);
}

int kv_ask(struct grpc_call *call, const struct command *command, kv_completed *then)
{
    call->then.completed = then;
    return ask_in_turn(call, command, kv_on_completed);
}

/* log_core_complete() calls this with the result of apply_to_store() in kv_backend.c. */
static void kv_on_applied(void *argument, int error, decree_slot, void *result)
{
    struct grpc_call *call = argument;
    const struct kv_result *outcome;

    write_shares_done(call, error == 0);
    outcome = kv_proposed(call, error, result);
    if (outcome != NULL && call->then.applied != NULL)
        call->then.applied(call, outcome);
    else if (outcome != NULL)
        kv_reply(call, outcome->revision);
}

int kv_propose(struct grpc_call *call, const struct command *command, kv_applied *then)
{
    call->then.applied = then;
    return async_call_offered(call, ask_in_turn(call, command, kv_on_applied));
}

/* Adds up the deleted keys of all ops. result->op_count counts only the outermost ops, but
 * result->ops also has those of nested txns. So each nested txn extends the loop by its own ops. */
void kv_report_deletion(const struct grpc_call *call, int error, const struct kv_result *result)
{
    uint64_t keys;

    if (error != 0 || result->error != KV_OK)
        return;
    keys = result->deleted;
    for (size_t i = 0, count = result->op_count; i < count; i++) {
        if (result->ops[i].op == COMMAND_DELETE_RANGE)
            keys += result->ops[i].count;
        else if (result->ops[i].op == COMMAND_TXN)
            count += result->ops[i].op_count;
    }
    if (keys > 0 && call_services(call)->hooks.on_deletion != NULL)
        call_services(call)->hooks.on_deletion(call, result->revision, keys);
}

static void kv_on_deletion_applied(void *call, int error, decree_slot slot, void *result)
{
    kv_report_deletion(call, error, result);
    kv_on_applied(call, error, slot, result);
}

int kv_propose_deletion(struct grpc_call *call, const struct command *command, kv_applied *then)
{
    call->then.applied = then;
    return async_call_offered(call, ask_in_turn(call, command, kv_on_deletion_applied));
}

const struct kv_result *kv_proposed(struct grpc_call *call, int error,
                                    const struct kv_result *outcome)
{
    if (!async_call_resume(call, error))
        return NULL;
    if (outcome->error == KV_OK)
        return outcome;
    if (outcome->error == KV_NOT_MASTER && async_call_follows_store(call))
        return NULL;
    /* The store itself refuses under the alarm, because only the log knows whether that still holds. */
    if (outcome->error == KV_NO_SPACE)
        (void)backend_count_write(call_backend(call), WRITE_FOR_QUOTA);
    if (call_method(call)->wording == RIGHTS_BARE)
        etcd_fail_bare(call, etcd_error_of_kv(outcome->error));
    else
        etcd_fail(call, etcd_error_of_kv(outcome->error));
    return NULL;
}

struct response_header kv_header(const struct grpc_call *call, int64_t revision)
{
    struct backend *backend = call_backend(call);

    return (struct response_header){backend->cluster_id, backend->member_id, revision,
                                    backend->ops->term(backend)};
}

Etcdserverpb__ResponseHeader kv_header_message(const struct grpc_call *call, int64_t revision)
{
    struct response_header from = kv_header(call, revision);
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;

    header.cluster_id = from.cluster_id;
    header.member_id = from.member_id;
    header.revision = from.revision;
    header.raft_term = from.term;
    return header;
}

struct byte_buffer *kv_reply_begin(struct grpc_call *call, int64_t revision)
{
    struct response_header header = kv_header(call, revision);
    struct byte_buffer *out = grpc_reply_begin(call);

    response_header_write(out, &header);
    return out;
}

void kv_reply(struct grpc_call *call, int64_t revision)
{
    (void)kv_reply_begin(call, revision);
    grpc_reply_end(call);
}
