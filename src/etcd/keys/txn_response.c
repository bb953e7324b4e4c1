/* SPDX-License-Identifier: MIT */
/* txn_response.c -- the outcomes lie in one row, those of a txn within right behind its own; the
 * request is gone through alongside, for what was asked of ranges beyond what the store does.
 *
 * The heads within have nothing but a revision, and that of a txn within not even this, as etcd's.
 */
#include "txn_response.h"

#include <assert.h>

#include "range_sort.h"

enum response_field { RESPONSE_HEADER = 1, RESPONSE_SUCCEEDED, RESPONSE_RESPONSES };
enum op_field { OP_RANGE = 1, OP_PUT, OP_DELETE_RANGE, OP_TXN };

struct writing {
    struct answer *answer;
    struct byte_buffer *out; /* the answer's */
    const struct kv_result *result;
    size_t at; /* the next outcome */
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
        answer_pair(writing->answer, 2, &pairs[is_sorted ? sort.items[i].place : i],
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

void txn_response_write(struct answer *answer, const struct txn_request *txn,
                        const struct kv_result *result)
{
    struct writing writing = {.answer = answer, .out = answer->out, .result = result};

    number_write(answer->out, RESPONSE_SUCCEEDED, result->succeeded ? 1 : 0);
    write_branch(&writing, txn, result->succeeded, result->op_count);
}
