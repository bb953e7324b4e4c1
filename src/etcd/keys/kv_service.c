/* SPDX-License-Identifier: MIT */
/* kv_service.c -- etcdserverpb.KV: turns requests into commands and reads, and their outcomes into
 * responses.
 *
 *     Put, DeleteRange   check -> command -> backend.propose -> kv_result -> response
 *     Range              check -> [backend.read ->] kv_range -> response
 *     RangeStream        the same, with a response for each slice
 *
 * A serializable Range skips the read in brackets, and may show an old state of the store. The
 * order of the checks and the error texts are etcd's.
 */
#include "services.h"

#include <assert.h>

#include "answer.h"
#include "async_call.h"
#include "kv_messages.h"
#include "kv_propose.h"
#include "range_stream.h"
#include "read_shares.h"
#include "rights.h"

/* ---- Put and DeleteRange ---- */

static void put_done(struct grpc_call *call, const struct kv_result *outcome)
{
    struct answer answer;

    if (outcome->pair_count == 0) {
        kv_reply(call, outcome->revision);
        return;
    }
    answer_begin(&answer, call, outcome->revision);
    answer_pair(&answer, 2, &outcome->pairs[0], false);
    answer_end(&answer, NULL);
}

int kv_put_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct put_request request;
    struct command command = {.op = COMMAND_PUT};
    enum etcd_error error;

    if (!put_request_read(message, size, &request)) {
        grpc_fail_malformed(call);
        return 0;
    }
    error = check_put(&request);
    if (error == ETCD_OK && size > call_settings(call)->request_bytes_max)
        error = ETCD_TOO_LARGE;
    if (error != ETCD_OK) {
        etcd_fail(call, error);
        return 0;
    }
    command.u.put = (struct command_put){request.key,          request.value,
                                         request.lease,        request.prev_kv,
                                         request.ignore_value, request.ignore_lease};
    return kv_propose(call, &command, put_done);
}

/* Returns the request, which is kept in the call's state. Its bytes are borrowed until the call is
 * answered. */
static struct delete_range_request *deletion_of(struct grpc_call *call)
{
    return (struct delete_range_request *)(void *)call->state;
}

static void delete_range_done(struct grpc_call *call, const struct kv_result *outcome)
{
    struct answer answer;

    answer_begin(&answer, call, outcome->revision);
    number_write(answer.out, 2, outcome->deleted);
    for (size_t i = 0; i < outcome->pair_count; i++)
        answer_pair(&answer, 3, &outcome->pairs[i], false);
    if (outcome->unread != 0)
        answer_deleted(&answer, deletion_of(call)->key, deletion_of(call)->range_end,
                       outcome->unread);
    answer_end(&answer, NULL);
}

int kv_delete_range_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct delete_range_request request;
    struct command command = {.op = COMMAND_DELETE_RANGE};

    if (!delete_range_request_read(message, size, &request)) {
        grpc_fail_malformed(call);
        return 0;
    }
    if (request.key.size == 0 || size > call_settings(call)->request_bytes_max) {
        etcd_fail(call, request.key.size == 0 ? ETCD_EMPTY_KEY : ETCD_TOO_LARGE);
        return 0;
    }
    command.u.delete_range = (struct command_delete_range){request.key, request.range_end,
                                                           request.prev_kv};
    *deletion_of(call) = request;
    return kv_propose_deletion(call, &command, delete_range_done);
}

/* ---- Range and RangeStream ---- */

static struct range_request *range_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct range_request) <= GRPC_STATE_BYTES,
                   "a call has room for the request of a read");
    return (struct range_request *)(void *)call->state;
}

/* Checks the user's right to read the range. It uses the store's current state, which is also
 * the state that all slices of the answer will show. Returns false if the call was refused or
 * postponed. */
static bool range_is_permitted(struct grpc_call *call)
{
    const struct range_request *request = range_of(call);
    enum etcd_error verdict = rights_on_keys(call, AUTH_READ, request->key, request->range_end);

    if (verdict != ETCD_OK && (!request->serializable || !rights_postpone(call, verdict)))
        etcd_fail(call, verdict);
    return verdict == ETCD_OK;
}

static void reply_range(struct grpc_call *call)
{
    struct answer answer;
    enum kv_error error;

    if (!range_is_permitted(call))
        return;
    answer_begin(&answer, call, kv_revision(call_kv(call)));
    error = answer_range(&answer, range_of(call), 0);
    if (error == KV_OK)
        answer_end(&answer, reply_range);
    else
        answer_fail(&answer, error);
}

static void range_done(struct grpc_call *call)
{
    read_shares_answer(call, reply_range);
}

/* Decodes and checks the request. Returns false if the call is refused. */
static bool range_take_request(struct grpc_call *call, const uint8_t *message, size_t size)
{
    enum etcd_error error;

    if (!range_request_read(message, size, range_of(call))) {
        grpc_fail_malformed(call);
        return false;
    }
    error = check_range(range_of(call));
    if (error != ETCD_OK)
        etcd_fail(call, error);
    return error == ETCD_OK;
}

int kv_range_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (!range_take_request(call, message, size))
        return 0;
    if (range_of(call)->serializable) {
        range_done(call);
        return 0;
    }
    return learner_gate_refuses(call) ? 0 : async_call_read(call, range_done);
}

static void reply_range_stream(struct grpc_call *call)
{
    if (!grpc_waits_for_reader(call, reply_range_stream) && range_is_permitted(call))
        range_stream_begin(call, range_of(call), reply_range_stream);
}

static void range_stream_done(struct grpc_call *call)
{
    read_shares_answer(call, reply_range_stream);
}

int kv_range_stream_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const char *refusal;

    if (!range_take_request(call, message, size))
        return 0;
    refusal = range_stream_refusal(range_of(call));
    if (refusal != NULL)
        grpc_fail(call, GRPC_UNIMPLEMENTED, refusal);
    else if (range_of(call)->serializable)
        range_stream_done(call);
    else if (!learner_gate_refuses(call))
        return async_call_read(call, range_stream_done);
    return 0;
}
