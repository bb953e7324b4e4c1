/* SPDX-License-Identifier: MIT */
/* lock_service.c -- handles the methods of v3lockpb.Lock and v3electionpb.Election.
 *
 * A Lock call waits without a timeout, and must give up when its client ends the call. So it is
 * served as a stream of one message (grpc_stream_handler.answers_once). Errors are sent with
 * etcd_fail_bare(), because etcd implements these services as clients of its others, and passes
 * on only the text of an error.
 */
#include <assert.h>

#include "answer.h"
#include "async_call.h"
#include "election.pb-c.h"
#include "kv_messages.h"
#include "kv_propose.h"
#include "lock.pb-c.h"
#include "lock_contender.h"
#include "method_table.h"
#include "rights.h"
#include "rpc.pb-c.h"
#include "services.h"

/* ---- what Lock and Campaign share ---- */

/* The state of a Lock or Campaign call. */
struct lock_call {
    struct lock_contender *contender; /* NULL: not made yet, or freed */
    bool begun;
};

_Static_assert(sizeof(struct lock_call) <= GRPC_STATE_BYTES, "a call has room for it");

static struct lock_call *lock_call_of(struct grpc_call *call)
{
    return (struct lock_call *)(void *)call->state;
}

static void lock_call_gone(struct grpc_call *call)
{
    struct lock_call *state = lock_call_of(call);

    if (state->contender != NULL)
        lock_contender_leave(state->contender);
    state->contender = NULL;
}

/* Begins to compete for the lock (lock_contender.h). The callbacks get the call as their context. A
 * second message of one call is ignored, as in etcd. Returns what the handler has to return: 0, or
 * FULL. */
static int lock_call_begin(struct grpc_call *call, size_t size, const struct lock_request *request,
                           const struct lock_contender_events *events)
{
    const struct services *services = call_services(call);
    struct lock_call *state = lock_call_of(call);
    enum etcd_error verdict;

    if (state->begun)
        return 0;
    if (size > services->settings->request_bytes_max) {
        etcd_fail_bare(call, ETCD_TOO_LARGE);
        return 0;
    }
    if (!grpc_hold_or_fail(call, lock_request_kept_bytes(request)))
        return 0;
    state->contender = lock_contender_new(services, request, call_caller(call), events, call);
    if (state->contender == NULL) {
        etcd_fail_bare(call, ETCD_NO_MEMORY);
        return 0;
    }
    verdict = lock_contender_judge(state->contender);
    state->begun = verdict == ETCD_OK;
    if (!state->begun) /* the contender has taken no step yet */
        lock_call_gone(call);
    return rights_pass(call, verdict) ? 0 : DECREE_FULL;
}

/* Answers a call that has got its lock. Returns false if the call has ended, or there is no memory
 * for the response. */
static bool lock_call_answer(struct grpc_call *call, const ProtobufCMessage *response)
{
    int error;

    assert(lock_call_of(call)->contender != NULL);
    lock_call_of(call)->contender = NULL;
    error = grpc_stream_send_message(call, response);
    assert(error != DECREE_FULL);
    if (error == 0)
        grpc_stream_end(call, GRPC_OK, "");
    else
        etcd_fail_bare(call, ETCD_NO_MEMORY);
    return error == 0;
}

/* Fails a Lock or Campaign call that cannot get its lock. It serves as
 * lock_contender_events.lost. */
static void lock_call_lost(void *call, enum etcd_error error)
{
    assert(lock_call_of(call)->contender != NULL);
    lock_call_of(call)->contender = NULL;
    etcd_fail_bare(call, error);
}

static bool lock_call_may_keep(void *call, size_t bytes)
{
    return grpc_hold_or_fail(call, bytes);
}

/* ---- Lock ---- */

static bool lock_won(void *context, const struct lock_contender *contender, int64_t revision)
{
    struct kv_bytes key = lock_contender_key(contender);
    Etcdserverpb__ResponseHeader header = kv_header_message(context, revision);
    V3lockpb__LockResponse response = V3LOCKPB__LOCK_RESPONSE__INIT;

    response.header = &header;
    response.key = (ProtobufCBinaryData){key.size, (uint8_t *)(uintptr_t)key.data};
    return lock_call_answer(context, &response.base);
}

static int lock(struct grpc_call *call, const uint8_t *message, size_t size)
{
    static const struct lock_contender_events events = {lock_won, lock_call_lost,
                                                        lock_call_may_keep};
    const V3lockpb__LockRequest *request = grpc_decode(call, &v3lockpb__lock_request__descriptor,
                                                       message, size);
    struct lock_request wanted = {0};

    if (request == NULL)
        return 0;
    wanted.name = (struct kv_bytes){request->name.data, request->name.len};
    wanted.lease = request->lease;
    return lock_call_begin(call, size, &wanted, &events);
}

const struct grpc_stream_handler lock_handler = {
    .answers_once = true,
    .message = lock,
    .gone = lock_call_gone,
};

/* ---- Unlock ---- */

int lock_unlock_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const V3lockpb__UnlockRequest *request = grpc_decode(
        call, &v3lockpb__unlock_request__descriptor, message, size);
    struct command command = {.op = COMMAND_DELETE_RANGE};

    if (request == NULL)
        return 0;
    if (request->key.len == 0 || size > call_settings(call)->request_bytes_max) {
        etcd_fail_bare(call, request->key.len == 0 ? ETCD_EMPTY_KEY : ETCD_TOO_LARGE);
        return 0;
    }
    command.u.delete_range.key = (struct kv_bytes){request->key.data, request->key.len};
    return kv_propose(call, &command, NULL);
}

/* ---- Election ----
 *
 * Observe is in election_observe.c, and all other methods are here.
 *
 * An election is a lock whose keys have values (lock_keys.h). Campaign waits as Lock does. Proclaim
 * and Resign carry the leader's key, and change nothing if another key leads.
 *
 * Two things differ from etcd. A candidate whose key was deleted while it waited gets an error; in
 * etcd it is told that it leads. A Proclaim without a lease leaves the key its lease; etcd attaches
 * the key to a new lease that no client keeps alive.
 */

static struct kv_bytes bytes_of_message(ProtobufCBinaryData data)
{
    return (struct kv_bytes){data.data, data.len};
}

static ProtobufCBinaryData data_of(struct kv_bytes bytes)
{
    return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

/* ---- Campaign ---- */

static bool campaign_won(void *context, const struct lock_contender *contender, int64_t revision)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(context,
                                                            lock_contender_entered(contender));
    V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
    V3electionpb__CampaignResponse response = V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;

    assert(revision >= lock_contender_entered(contender));
    leader.name = data_of(lock_contender_name(contender));
    leader.key = data_of(lock_contender_key(contender));
    leader.rev = lock_contender_made(contender);
    leader.lease = lock_contender_lease(contender);
    response.header = &header;
    response.leader = &leader;
    return lock_call_answer(context, &response.base);
}

static void campaign_lost(void *context, enum etcd_error error)
{
    lock_call_lost(context, error == ETCD_SESSION_EXPIRED ? ETCD_NOT_LEADER : error);
}

static int campaign(struct grpc_call *call, const uint8_t *message, size_t size)
{
    static const struct lock_contender_events events = {campaign_won, campaign_lost,
                                                        lock_call_may_keep};
    const V3electionpb__CampaignRequest *request = grpc_decode(
        call, &v3electionpb__campaign_request__descriptor, message, size);
    struct lock_request wanted = {.sets_value = true};

    if (request == NULL)
        return 0;
    wanted.name = bytes_of_message(request->name);
    wanted.value = bytes_of_message(request->value);
    wanted.lease = request->lease;
    return lock_call_begin(call, size, &wanted, &events);
}

const struct grpc_stream_handler election_campaign_handler = {
    .answers_once = true,
    .message = campaign,
    .gone = lock_call_gone,
};

/* ---- Proclaim and Resign ---- */

/* Checks the LeaderKey in a request of Proclaim or Resign. */
static enum etcd_error check_leader_key(const struct grpc_call *call,
                                        const V3electionpb__LeaderKey *leader, size_t size)
{
    if (leader == NULL)
        return ETCD_LEADER_MISSING;
    if (leader->key.len == 0)
        return ETCD_EMPTY_KEY;
    return size > call_settings(call)->request_bytes_max ? ETCD_TOO_LARGE : ETCD_OK;
}

static void proclaim_done(struct grpc_call *call, const struct kv_result *outcome)
{
    if (outcome->succeeded)
        kv_reply(call, outcome->revision);
    else
        etcd_fail_bare(call, ETCD_NOT_LEADER);
}

int election_proclaim_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const V3electionpb__ProclaimRequest *request = grpc_decode(
        call, &v3electionpb__proclaim_request__descriptor, message, size);
    struct lock_entry entry = {0};
    struct lock_command parts;
    enum etcd_error error;

    if (request == NULL)
        return 0;
    error = check_leader_key(call, request->leader, size);
    if (error != ETCD_OK) {
        etcd_fail_bare(call, error);
        return 0;
    }
    entry.key = bytes_of_message(request->leader->key);
    entry.value = bytes_of_message(request->value);
    entry.lease = request->leader->lease;
    return kv_propose(call, lock_proclaim(&parts, &entry, request->leader->rev), proclaim_done);
}

int election_resign_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const V3electionpb__ResignRequest *request = grpc_decode(
        call, &v3electionpb__resign_request__descriptor, message, size);
    struct lock_command parts;
    enum etcd_error error;

    if (request == NULL)
        return 0;
    error = check_leader_key(call, request->leader, size);
    if (error != ETCD_OK) {
        etcd_fail_bare(call, error);
        return 0;
    }
    return kv_propose(
        call, lock_release(&parts, bytes_of_message(request->leader->key), request->leader->rev),
        NULL);
}

/* ---- Leader ---- */

/* The state of a Leader call. The name is borrowed from the request. */
struct question {
    struct kv_bytes name;
};

static struct question *leader_question_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct question) <= GRPC_STATE_BYTES, "a call has room for it");
    return (struct question *)(void *)call->state;
}

static void leader_done(struct grpc_call *call);

static void answer_leader(struct grpc_call *call, const struct lock_prefix *prefix)
{
    const struct kv *kv = call_kv(call);
    struct answer answer;
    struct kv_pair pair;

    if (!rights_enforce(call, lock_prefix_judge(prefix, kv, call_caller(call))))
        return;
    if (!lock_first(&call_services(call)->contenders->queues, prefix, &pair)) {
        etcd_fail_bare(call, ETCD_ELECTION_NO_LEADER);
        return;
    }
    answer_begin(&answer, call, kv_revision(kv));
    answer_pair(&answer, 2, &pair, false);
    answer_end(&answer, leader_done);
}

static void leader_done(struct grpc_call *call)
{
    struct kv_bytes name = leader_question_of(call)->name;
    struct lock_prefix prefix;
    uint8_t *bytes;

    bytes = malloc(2 * (name.size + 1));
    if (bytes == NULL) {
        etcd_fail_bare(call, ETCD_NO_MEMORY);
        return;
    }
    prefix = lock_prefix_write(bytes, name);
    answer_leader(call, &prefix);
    free(bytes);
}

int election_leader_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    static const struct wire_field fields[] = {{WIRE_BYTES, offsetof(struct question, name)}};

    *leader_question_of(call) = (struct question){{NULL, 0}};
    if (!wire_read(message, size, fields, 1, leader_question_of(call))) {
        grpc_fail_malformed(call);
        return 0;
    }
    return async_call_read(call, leader_done);
}
