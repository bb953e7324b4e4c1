/* SPDX-License-Identifier: MIT */
/* cluster_service.c -- etcdserverpb.Cluster: lists and changes the members.
 *
 *     request -> backend.change_members -> refusal: etcd's error for it, or else our text
 *                                       -> in effect here -> a leader is known -> response
 *
 * New voters elect a leader first. The response waits briefly for it, so that a script can go on
 * with a call that needs one.
 */
#include <stdio.h>
#include <stdlib.h>

#include "cluster_listing.h"
#include "kept_call.h"
#include "kv_propose.h"
#include "learner_gate.h"
#include "method_table.h"
#include "rights.h"

#define LEADER_STEPS_MAX 30u  /* of 10 ms */
#define ANSWER_MARGIN_MS 100u /* a change ends so long before its call, for the reason to arrive */
#define MS_NS UINT64_C(1000000)

/* The responses to remove, update and promote have the same fields as this one. */
static void reply_members(struct grpc_call *call)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(call, 0); /* as in etcd */
    Etcdserverpb__MemberListResponse response = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
    struct cluster_listing listing;

    cluster_listing_init(&listing, call_backend(call));
    response.header = &header;
    response.members = listing.messages;
    response.n_members = listing.count;
    grpc_reply(call, &response.base);
}

static void reply_added(struct grpc_call *call, const struct roster_member *member)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(call, 0);
    Etcdserverpb__MemberAddResponse response = ETCDSERVERPB__MEMBER_ADD_RESPONSE__INIT;
    struct cluster_listing listing;
    struct listed_member added;

    cluster_listing_init(&listing, call_backend(call));
    listed_member_init(&added, call_backend(call), member);
    response.header = &header;
    response.member = &added.message;
    response.members = listing.messages;
    response.n_members = listing.count;
    grpc_reply(call, &response.base);
}

static void member_list_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot;
    (void)result;
    if (rights_resume(argument, error))
        reply_members(argument);
}

int cluster_member_list_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberListRequest *request = grpc_decode(
        call, &etcdserverpb__member_list_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (request->linearizable)
        return learner_gate_refuses(call) ? 0 : kept_call_read(call, member_list_done);
    reply_members(call);
    return 0;
}

/* ---- changes ---- */

struct change_call {
    struct deferred_call deferred;
    const struct services *services;
    enum roster_change_kind kind;
    uint64_t target;
    unsigned steps;
    struct roster_member added;
};

/* ETCD_OK: etcd has no such refusal. */
static enum etcd_error etcd_error_of_refusal(enum roster_refusal refusal)
{
    static const enum etcd_error errors[] = {
        [ROSTER_REFUSED_INVALID] = ETCD_MEMBER_URLS,
        [ROSTER_REFUSED_NOT_FOUND] = ETCD_MEMBER_NOT_FOUND,
        [ROSTER_REFUSED_ADDRESS_EXISTS] = ETCD_PEER_URLS_EXIST,
        [ROSTER_REFUSED_TOO_MANY_LEARNERS] = ETCD_TOO_MANY_LEARNERS,
        [ROSTER_REFUSED_NOT_A_LEARNER] = ETCD_NOT_A_LEARNER,
        [ROSTER_REFUSED_BEHIND] = ETCD_LEARNER_BEHIND,
        [ROSTER_REFUSED_LAST_VOTER] = ETCD_NOT_ENOUGH_STARTED,
        [ROSTER_REFUSED_NOT_STARTED] = ETCD_NOT_ENOUGH_STARTED,
        [ROSTER_REFUSED_UNHEALTHY] = ETCD_UNHEALTHY,
    };

    return refusal < sizeof(errors) / sizeof(errors[0]) ? errors[refusal] : ETCD_OK;
}

/* outcome NULL: it is unknown. */
static void change_fail(struct grpc_call *call, const struct roster_outcome *outcome)
{
    char text[ROSTER_TEXT_BYTES + 16];

    if (outcome == NULL) {
        etcd_fail(call, call_backend(call)->role == BACKEND_GONE ? ETCD_STOPPED : ETCD_TIMEOUT);
    } else if (etcd_error_of_refusal(outcome->refusal) != ETCD_OK) {
        etcd_fail(call, etcd_error_of_refusal(outcome->refusal));
    } else {
        (void)snprintf(text, sizeof(text), "decree: %s", outcome->text);
        grpc_fail(call,
                  outcome->refusal == ROSTER_REFUSED_BUSY ? GRPC_UNAVAILABLE
                                                          : GRPC_FAILED_PRECONDITION,
                  text);
    }
}

static enum deferred_state change_await_leader(struct deferred_call *deferred, bool stop)
{
    struct change_call *pending = list_owner(deferred, struct change_call, deferred);
    struct backend *backend = pending->services->backend;
    struct backend_status status;

    backend->ops->status(backend, &status);
    if (!stop && status.leader_id == 0 && status.expects_leader &&
        pending->steps++ < LEADER_STEPS_MAX)
        return DEFERRED_WAITS;
    if (deferred_call_resume(deferred, false)) {
        if (pending->kind == ROSTER_ADD)
            reply_added(deferred->call, &pending->added);
        else
            reply_members(deferred->call);
    }
    free(pending);
    return DEFERRED_DONE;
}

/* A member may hear of its removal from a peer, and stop before it has applied it. */
static bool change_has_removed_self(const struct change_call *pending)
{
    struct backend *backend = pending->services->backend;

    return pending->kind == ROSTER_REMOVE && pending->target == backend->member_id &&
           backend->ops->roster(backend) != NULL &&
           backend_find_member(backend, pending->target) == NULL;
}

static void on_members_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    struct change_call *pending = argument;
    struct backend *backend = pending->services->backend;
    bool is_done = error == 0 ? outcome->refusal == ROSTER_ACCEPTED
                              : change_has_removed_self(pending);

    backend->promotions += pending->kind == ROSTER_PROMOTE && is_done;
    backend->promotions_failed += pending->kind == ROSTER_PROMOTE && !is_done;
    if (error == 0)
        pending->added = outcome->added;
    if (is_done) {
        deferred_call_add(&pending->deferred);
        return;
    }
    if (grpc_resume(pending->deferred.call))
        change_fail(pending->deferred.call, outcome);
    free(pending);
}

static uint64_t change_timeout_ns(const struct grpc_call *call)
{
    uint64_t ms = call_services(call)->request_timeout_ms, age_ms = grpc_age_ms(call);

    if (call->has_timeout && call->timeout_ms < ms)
        ms = call->timeout_ms;
    ms -= age_ms < ms ? age_ms : ms;
    return (ms / 2 > ANSWER_MARGIN_MS ? ms - ANSWER_MARGIN_MS : ms) * MS_NS;
}

static int change_begin(struct grpc_call *call, struct roster_change *change)
{
    struct backend *backend = call_backend(call);
    struct change_call *pending = malloc(sizeof(*pending));
    int error;

    if (pending == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    *pending = (struct change_call){.deferred = {.call = call, .step = change_await_leader},
                                    .services = call_services(call),
                                    .kind = change->kind,
                                    .target = change->target};
    grpc_keep(call);
    error = backend->ops->change_members(backend, change, change_timeout_ns(call),
                                         on_members_changed, pending);
    if (error != 0)
        free(pending);
    return kept_call_offered_change(call, error);
}

/* Returns false if the call is answered with an error. */
static bool change_read_urls(struct grpc_call *call, char *const *urls, size_t count,
                             struct roster_change *change)
{
    enum peer_urls_verdict verdict = peer_urls_parse(urls, count, &change->contacts[0]);

    change->count = 1;
    if (verdict == PEER_URLS_INVALID)
        etcd_fail(call, ETCD_MEMBER_URLS);
    else if (verdict == PEER_URLS_UNSUPPORTED)
        grpc_fail(
            call, GRPC_INVALID_ARGUMENT,
            "decree: members do not use unix sockets; write http://host:port or https://host:port");
    return verdict == PEER_URLS_VALID;
}

int cluster_member_add_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberAddRequest *request = grpc_decode(
        call, &etcdserverpb__member_add_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_ADD};

    if (request == NULL || !change_read_urls(call, request->peerurls, request->n_peerurls, &change))
        return 0;
    change.learner = request->islearner;
    return change_begin(call, &change);
}

int cluster_member_remove_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberRemoveRequest *request = grpc_decode(
        call, &etcdserverpb__member_remove_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_REMOVE};

    if (request == NULL)
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}

int cluster_member_update_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberUpdateRequest *request = grpc_decode(
        call, &etcdserverpb__member_update_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_UPDATE};

    if (request == NULL || !change_read_urls(call, request->peerurls, request->n_peerurls, &change))
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}

int cluster_member_promote_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberPromoteRequest *request = grpc_decode(
        call, &etcdserverpb__member_promote_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_PROMOTE};

    if (request == NULL)
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}
