/* SPDX-License-Identifier: MIT */
/* txn_service.c -- handles the methods Txn and Compact of etcdserverpb.KV.
 *
 *     Txn   read and check -> writes: command -> backend.propose -> response
 *                             only ranges: [backend.read ->] backend.query -> response
 *
 * The decoded request of a txn that writes stays in an arena until the response, which depends on
 * it.
 */
#include <assert.h>
#include <stdlib.h>

#include "answer.h"
#include "async_call.h"
#include "kv_propose.h"
#include "method_table.h"
#include "range_sort.h"
#include "read_shares.h"
#include "rights.h"
#include "txn_request.h"

/* ---- the response ---- */

enum response_field { RESPONSE_HEADER = 1, RESPONSE_SUCCEEDED, RESPONSE_RESPONSES };

struct writing {
    struct answer *answer;
    struct byte_buffer *out; /* the buffer of the answer */
    const struct kv_result *result;
    size_t at; /* the index of the next outcome */
};

static void write_revision(struct byte_buffer *out, int64_t revision)
{
    size_t begun = message_begin(out, RESPONSE_HEADER);

    number_write(out, 3, (uint64_t)revision);
    message_end(out, begun);
}

static struct kv_pair pair_in_result(const void *context, uint64_t place)
{
    return ((const struct kv_pair *)context)[place];
}

static void write_range(struct writing *writing, const struct kv_op_result *op,
                        const struct range_request *request)
{
    const struct kv_pair *pairs = &writing->result->pairs[op->first_pair];
    bool is_sorted = range_is_sorted(request) && !request->count_only;
    struct range_sort sort = {.count = op->pair_count, .more = op->more};

    if (is_sorted) {
        range_sort_begin(&sort, request, (struct range_source){pairs, pair_in_result, NULL});
        for (size_t i = 0; i < op->pair_count; i++)
            range_sort_add(&sort, &pairs[i], i);
        while (range_sort_step(&sort)) {}
        writing->out->failed = writing->out->failed || sort.failed;
    }
    for (size_t i = 0; i < sort.count && !writing->out->failed; i++)
        answer_pair(writing->answer, 2, &pairs[is_sorted ? range_sort_place(&sort, i) : i],
                    request->keys_only);
    number_write(writing->out, 3, sort.more ? 1 : 0);
    number_write(writing->out, 4, op->count);
    range_sort_release(&sort);
}

static void write_unread_range(struct writing *writing, const struct kv_op_result *op,
                               const struct range_request *request)
{
    enum kv_error error = answer_range(writing->answer, request, op->unread);

    assert(error == KV_OK); /* the store has checked the revision just now */
    (void)error;
}

static void write_put(struct writing *writing, const struct kv_op_result *op)
{
    write_revision(writing->out, op->revision);
    if (op->pair_count > 0)
        answer_pair(writing->answer, 2, &writing->result->pairs[op->first_pair], false);
}

static void write_delete_range(struct writing *writing, const struct kv_op_result *op,
                               const struct command_delete_range *command)
{
    write_revision(writing->out, op->revision);
    number_write(writing->out, 2, op->count);
    for (size_t i = 0; i < op->pair_count; i++)
        answer_pair(writing->answer, 3, &writing->result->pairs[op->first_pair + i], false);
    if (op->unread != 0)
        answer_deleted(writing->answer, command->key, command->range_end, op->unread);
}

static void write_branch(struct writing *writing, const struct txn_request *txn, bool succeeded,
                         size_t count);

static uint32_t field_of(enum command_op op)
{
    switch (op) {
    case COMMAND_RANGE:
        return OP_RANGE;
    case COMMAND_PUT:
        return OP_PUT;
    case COMMAND_DELETE_RANGE:
        return OP_DELETE_RANGE;
    default:
        assert(op == COMMAND_TXN);
        return OP_TXN;
    }
}

static void write_op(struct writing *writing, const struct txn_op *request,
                     const struct command *command)
{
    const struct kv_op_result *op = &writing->result->ops[writing->at++];
    size_t response = message_begin(writing->out, RESPONSE_RESPONSES);
    size_t begun = message_begin(writing->out, field_of(op->op));

    if (op->op == COMMAND_RANGE) {
        write_revision(writing->out, op->revision);
        if (op->unread != 0)
            write_unread_range(writing, op, &request->range);
        else
            write_range(writing, op, &request->range);
    } else if (op->op == COMMAND_PUT) {
        write_put(writing, op);
    } else if (op->op == COMMAND_DELETE_RANGE) {
        write_delete_range(writing, op, &command->u.delete_range);
    } else {
        message_end(writing->out, message_begin(writing->out, RESPONSE_HEADER));
        number_write(writing->out, RESPONSE_SUCCEEDED, op->succeeded ? 1 : 0);
        write_branch(writing, request->txn, op->succeeded, op->op_count);
    }
    answer_message_end(writing->answer, begun);
    answer_message_end(writing->answer, response);
}

static void write_branch(struct writing *writing, const struct txn_request *txn, bool succeeded,
                         size_t count)
{
    const struct txn_op *ops = succeeded ? txn->success : txn->failure;
    const struct command *commands = succeeded ? txn->command.u.txn.success
                                               : txn->command.u.txn.failure;

    assert(count ==
           (succeeded ? txn->command.u.txn.success_count : txn->command.u.txn.failure_count));
    for (size_t i = 0; i < count; i++)
        write_op(writing, &ops[i], &commands[i]);
}

/* Appends the fields of a TxnResponse after its header. `result` is the result of the txn's
 * command. */
static void txn_response_write(struct answer *answer, const struct txn_request *txn,
                               const struct kv_result *result)
{
    struct writing writing = {.answer = answer, .out = answer->out, .result = result};

    number_write(answer->out, RESPONSE_SUCCEEDED, result->succeeded ? 1 : 0);
    write_branch(&writing, txn, result->succeeded, result->op_count);
}

#define TXN_ARENA_BYTES_MAX (16u << 20)

/* The state of a Txn call that writes, while it waits for its command. */
struct pending {
    struct arena *arena;
    struct txn_request *txn;
};

/* The state of a Txn call that only reads. The request is borrowed until it is answered. */
struct request {
    const uint8_t *message;
    size_t size;
};

static struct pending *txn_pending_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct pending) <= GRPC_STATE_BYTES, "a call has room for it");
    return (struct pending *)(void *)call->state;
}

/* ---- Txn ---- */

static void txn_pending_free(struct pending *pending)
{
    if (pending->arena != NULL)
        arena_release(pending->arena);
    free(pending->arena);
    *pending = (struct pending){0};
}

/* Sends the response of a txn. If there is no room for it, `again` is called later to start over;
 * see answer_end(). */
static void txn_reply(struct grpc_call *call, const struct txn_request *txn,
                      const struct kv_result *result, void (*again)(struct grpc_call *call))
{
    struct answer answer;

    answer_begin(&answer, call, result->revision);
    txn_response_write(&answer, txn, result);
    answer_end(&answer, again);
}

static void txn_done(struct grpc_call *call, int error, const struct kv_result *result)
{
    struct pending pending = *txn_pending_of(call); /* the call may be gone after kv_proposed() */
    const struct kv_result *outcome;

    kv_report_deletion(call, error, result);
    outcome = kv_proposed(call, error, result);
    if (outcome != NULL)
        txn_reply(call, pending.txn, outcome, NULL);
    txn_pending_free(&pending);
}

static void answer_query(struct grpc_call *call);

/* Answers a txn that writes nothing, without putting it into the log. The store checks its
 * rights. */
static void txn_query(struct grpc_call *call, const struct txn_request *txn)
{
    struct backend *backend = call_backend(call);
    struct decree_value *command = command_value_of_call(call, &txn->command);
    const struct kv_result *outcome;

    if (command == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    outcome = backend->ops->query(backend, command);
    if (outcome->error == KV_OK)
        txn_reply(call, txn, outcome, answer_query);
    else if (!txn->serializable || !rights_postpone(call, etcd_error_of_kv(outcome->error)))
        etcd_fail(call, etcd_error_of_kv(outcome->error));
    decree_value_unref(command);
}

static struct request *request_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct request) <= GRPC_STATE_BYTES, "a call has room for it");
    return (struct request *)(void *)call->state;
}

/* Answers a read-only txn when it is its turn. The call has kept only the encoded
 * request, so this decodes it again. The request was already found valid. */
static void answer_query(struct grpc_call *call)
{
    const struct request *request = request_of(call);
    struct pending pending = {.arena = malloc(sizeof(*pending.arena))};

    if (pending.arena == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    arena_init_small(pending.arena, TXN_ARENA_BYTES_MAX);
    (void)txn_request_read(pending.arena, call_settings(call)->txn_ops_max, request->message,
                           request->size, &pending.txn);
    if (pending.txn != NULL)
        txn_query(call, pending.txn);
    else
        etcd_fail(call, ETCD_NO_MEMORY);
    txn_pending_free(&pending);
}

static void read_done(struct grpc_call *call)
{
    read_shares_answer(call, answer_query);
}

static int ask_query(struct grpc_call *call, const struct txn_request *txn)
{
    if (!txn->serializable)
        return async_call_read(call, read_done);
    read_done(call);
    return 0;
}

/* Proposes a txn that writes. Keeps the decoded request only if the backend has taken the
 * command. */
static int ask_change(struct grpc_call *call, struct pending *pending)
{
    int error, status;

    *txn_pending_of(call) = *pending;
    error = kv_ask(call, &pending->txn->command, txn_done);
    status = async_call_offered(call, error);
    if (error == 0)
        *pending = (struct pending){0};
    return status;
}

static int perform(struct grpc_call *call, const uint8_t *message, size_t size,
                   struct pending *pending)
{
    if (!pending->txn->read_only)
        return ask_change(call, pending);
    *request_of(call) = (struct request){message, size};
    return ask_query(call, pending->txn);
}

int kv_txn_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct pending pending = {.arena = malloc(sizeof(*pending.arena))};
    const struct services *services = call_services(call);
    enum etcd_error error;
    int status = 0;

    if (pending.arena == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    arena_init_small(pending.arena, TXN_ARENA_BYTES_MAX);
    error = txn_request_read(pending.arena, services->settings->txn_ops_max, message, size,
                             &pending.txn);
    if (error != ETCD_OK)
        etcd_fail(call, error);
    else if (pending.txn == NULL && pending.arena->exhausted)
        etcd_fail(call, ETCD_NO_MEMORY);
    else if (pending.txn == NULL)
        grpc_fail_malformed(call);
    else if (!pending.txn->read_only && size > services->settings->request_bytes_max)
        etcd_fail(call, ETCD_TOO_LARGE);
    else
        status = perform(call, message, size, &pending);
    txn_pending_free(&pending);
    return status;
}

/* ---- Compact ---- */

/* The state of a Compact call that waits until the store has freed the compacted history. */
struct compaction {
    struct deferred_call deferred;
    int64_t revision;
};

static enum deferred_state wait_until_tidy(struct deferred_call *deferred, bool stop)
{
    struct compaction *compaction = list_owner(deferred, struct compaction, deferred);

    if (!stop && !kv_is_tidy(call_kv(deferred->call)))
        return DEFERRED_WAITS;
    if (deferred_call_resume(deferred, stop))
        kv_reply(deferred->call, compaction->revision);
    return DEFERRED_DONE;
}

/* Continues a Compact with `physical` after its command is applied. The answer waits until the
 * store has freed the compacted history, which it does in slices. */
static void physical_compact_done(struct grpc_call *call, const struct kv_result *outcome)
{
    struct compaction *compaction = (struct compaction *)(void *)call->state;

    _Static_assert(sizeof(*compaction) <= GRPC_STATE_BYTES, "a call has room for it");
    grpc_keep(call);
    grpc_lift_own_deadline(call);
    *compaction = (struct compaction){.deferred = {.call = call, .step = wait_until_tidy},
                                      .revision = outcome->revision};
    deferred_call_add(&compaction->deferred);
}

int kv_compact_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct compaction_request request;
    struct command command = {.op = COMMAND_COMPACT};

    if (!compaction_request_read(message, size, &request)) {
        grpc_fail_malformed(call);
        return 0;
    }
    /* A command cannot encode a negative revision, so refuse it here, with the error for a
     * compacted revision. */
    if (request.revision < 0) {
        etcd_fail(call, ETCD_COMPACTED);
        return 0;
    }
    command.u.compact = (uint64_t)request.revision;
    return kv_propose(call, &command, request.physical ? physical_compact_done : NULL);
}
