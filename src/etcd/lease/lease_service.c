/* SPDX-License-Identifier: MIT */
/* lease_service.c -- etcdserverpb.Lease without lease_stream.c and lease_list.c. */
#include <assert.h>
#include <stdlib.h>

#include "kept_call.h"
#include "kv_propose.h"
#include "lease_id.h"
#include "lessor.h"
#include "method_table.h"
#include "rights.h"
#include "rpc.pb-c.h"

#define LEASE_SECONDS_MAX INT64_C(9000000000)

/* ---- LeaseGrant ---- */

struct grant { /* in the state of the call */
    int64_t id, seconds;
};

_Static_assert(sizeof(struct grant) <= GRPC_STATE_BYTES, "a call has room for it");

static struct grant *grant_of(struct grpc_call *call)
{
    return (struct grant *)(void *)call->state;
}

static void grant_done(void *argument, int error, decree_slot slot, void *result)
{
    struct grpc_call *call = argument;
    const struct kv_result *outcome = kv_proposed(call, error, result);
    struct byte_buffer *out;

    (void)slot;
    if (outcome == NULL)
        return;
    out = kv_reply_begin(call, outcome->revision);
    number_write(out, 2, (uint64_t)grant_of(call)->id);
    number_write(out, 3, (uint64_t)grant_of(call)->seconds);
    grpc_reply_end(call);
}

int lease_grant_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const struct services *services = grpc_context(call);
    const Etcdserverpb__LeaseGrantRequest *request = grpc_decode(
        call, &etcdserverpb__lease_grant_request__descriptor, message, size);
    struct command command = {.op = COMMAND_LEASE_GRANT};
    int64_t seconds;

    if (request == NULL)
        return 0;
    seconds = request->ttl;
    if (seconds > LEASE_SECONDS_MAX) {
        etcd_fail(call, ETCD_LEASE_TTL_TOO_LARGE);
        return 0;
    }
    if (seconds < services->lease_seconds_min)
        seconds = services->lease_seconds_min;
    *grant_of(call) = (struct grant){
        request->id != 0 ? request->id : lease_id_choose(services->ports, call_kv(call)), seconds};
    command.u.lease_grant = (struct command_lease_grant){grant_of(call)->id, (uint64_t)seconds};
    return kv_propose(call, &command, grant_done);
}

/* ---- LeaseRevoke ---- */

static void revoke_done(void *argument, int error, decree_slot slot, void *result)
{
    const struct kv_result *outcome = kv_proposed(argument, error, result);

    (void)slot;
    if (outcome != NULL)
        kv_reply(argument, outcome->revision);
}

int lease_revoke_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseRevokeRequest *request = grpc_decode(
        call, &etcdserverpb__lease_revoke_request__descriptor, message, size);
    struct command command = {.op = COMMAND_LEASE_REVOKE};

    if (request == NULL)
        return 0;
    command.u.lease_revoke = request->id;
    return kv_propose(call, &command, revoke_done);
}

/* ---- LeaseTimeToLive ---- */

struct question { /* in the state of the call */
    int64_t id;
    bool with_keys;
};

_Static_assert(sizeof(struct question) <= GRPC_STATE_BYTES, "a call has room for it");

static struct question *question_of(struct grpc_call *call)
{
    return (struct question *)(void *)call->state;
}

static void write_key(void *context, struct kv_bytes key)
{
    size_t begun = message_begin(context, 5);

    byte_buffer_append(context, key.data, key.size);
    message_end(context, begun);
}

static void reply_time_to_live(struct grpc_call *call, int64_t seconds)
{
    const struct question *question = question_of(call);
    const struct kv *kv = call_kv(call);
    struct byte_buffer *out = kv_reply_begin(call, kv_revision(kv));
    struct kv_lease lease;
    bool found = seconds >= 0 && kv_lease(kv, question->id, &lease);

    number_write(out, 2, (uint64_t)question->id);
    number_write(out, 3, (uint64_t)(found ? seconds : -1));
    if (found)
        number_write(out, 4, (uint64_t)lease.granted);
    if (found && question->with_keys)
        kv_lease_keys(kv, question->id, write_key, out);
    grpc_reply_end(call);
}

/* Returns false if the call was refused. */
static bool question_is_permitted(struct grpc_call *call)
{
    const struct question *question = question_of(call);

    return rights_enforce(call, question->with_keys ? rights_on_lease(call, AUTH_READ, question->id)
                                                    : rights_on_user(call));
}

struct asked { /* a question to the lessor, for a kept call */
    struct lease_question question;
    struct grpc_call *call;
};

static void on_told(struct lease_question *question, int error, int64_t seconds)
{
    struct asked *asked = list_owner(question, struct asked, question);

    if (error == LESSOR_LATE) {
        if (grpc_resume(asked->call))
            etcd_fail(asked->call, ETCD_TIMEOUT);
    } else if (kept_call_resume(asked->call, error) && question_is_permitted(asked->call)) {
        reply_time_to_live(asked->call, seconds);
    }
    free(asked);
}

/* The store shows all that was decided when the call came. How much time is left only the leader
 * knows, so the lessor is asked. */
static void time_to_live_done(void *argument, int error, decree_slot slot, void *result)
{
    struct grpc_call *call = argument;
    struct asked *asked;

    (void)slot;
    (void)result;
    if (!kept_call_resume(call, error) || !question_is_permitted(call))
        return;
    asked = malloc(sizeof(*asked));
    if (asked == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    grpc_keep(call);
    *asked = (struct asked){.question = {.id = question_of(call)->id, .done = on_told},
                            .call = call};
    lessor_ask(call_services(call)->lessor, &asked->question);
}

int lease_time_to_live_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request = grpc_decode(
        call, &etcdserverpb__lease_time_to_live_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    *question_of(call) = (struct question){request->id, request->keys};
    return kept_call_read(call, time_to_live_done);
}
