/* SPDX-License-Identifier: MIT */
/* members_service.c -- decree.v1.Members: checks changes, passes them to the backend, and reports. */
#include "members_service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster_spec.h"
#include "kept_call.h"
#include "members_report.h"
#include "method_table.h"
#include "rights.h"

#define REPORT_INTERVAL_NS UINT64_C(200000000)
#define CHANGE_TIMEOUT_NS \
    UINT64_C(4500000000) /* a refusal arrives before a client's default deadline */

/* NULL: the call is answered. */
static const struct roster *members_roster(struct grpc_call *call)
{
    struct backend *backend = call_backend(call);
    const struct roster *roster = backend->ops->roster(backend);

    if (roster == NULL)
        etcd_fail(call, ETCD_STOPPED);
    return roster;
}

static void members_reply(struct grpc_call *call, uint64_t added_id)
{
    const struct roster *roster = members_roster(call);
    Decree__V1__MembersReport *report;

    if (roster == NULL)
        return;
    report = members_report_new(call_services(call), roster);
    if (report == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    report->added_id = added_id;
    grpc_reply(call, &report->base);
    free(report);
}

/* ---- Status ---- */

static void members_on_read(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot;
    (void)result;
    if (rights_resume(argument, error))
        members_reply(argument, 0);
}

int members_status_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MembersStatusRequest *request = grpc_decode(
        call, &decree__v1__members_status_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (request->linearizable)
        return kept_call_read(call, members_on_read);
    members_reply(call, 0);
    return 0;
}

/* ---- Add, Replace, Set, Settle ---- */

static enum grpc_status members_refusal_status(enum roster_refusal refusal)
{
    if (refusal == ROSTER_REFUSED_INVALID || refusal == ROSTER_REFUSED_QUORUMS)
        return GRPC_INVALID_ARGUMENT;
    return refusal == ROSTER_REFUSED_NOT_FOUND ? GRPC_NOT_FOUND : GRPC_FAILED_PRECONDITION;
}

static void members_on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    struct grpc_call *call = argument;

    if (!grpc_resume(call))
        return;
    if (error != 0)
        etcd_fail(call, ETCD_TIMEOUT);
    else if (outcome->refusal != ROSTER_ACCEPTED)
        grpc_fail(call, members_refusal_status(outcome->refusal), outcome->text);
    else
        members_reply(call, outcome->added.public_id);
}

static int members_change(struct grpc_call *call, struct roster_change *change)
{
    struct backend *backend = call_backend(call);

    grpc_keep(call);
    return kept_call_offered_change(
        call,
        backend->ops->change_members(backend, change, CHANGE_TIMEOUT_NS, members_on_changed, call));
}

/* Reads the contacts of a change. Returns false if the call is answered. */
static bool members_parse(struct grpc_call *call, const char *text, struct roster_change *change)
{
    char error_text[SENTENCE_BYTES];
    struct cluster_spec spec;
    int error = cluster_spec_parse(&spec, text, change->kind == ROSTER_SET, error_text);

    if (error == 0 && spec.count > 1 && change->kind != ROSTER_SET)
        error = sentence_fail(error_text, DECREE_INVALID,
                              "expected one name=host:port, not a list");
    if (error != 0) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, error_text);
        return false;
    }
    change->count = spec.count;
    for (uint32_t i = 0; i < spec.count; i++)
        cluster_member_contact(&spec.members[i], &change->contacts[i]);
    return true;
}

int members_add_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MembersAddRequest *request = grpc_decode(
        call, &decree__v1__members_add_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_ADD};

    if (request == NULL || !members_parse(call, request->member, &change))
        return 0;
    change.learner = request->learner;
    change.auto_promote = request->auto_promote;
    return members_change(call, &change);
}

int members_replace_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MembersReplaceRequest *request = grpc_decode(
        call, &decree__v1__members_replace_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_REPLACE};

    if (request == NULL ||
        (request->member[0] != '\0' && !members_parse(call, request->member, &change)))
        return 0;
    change.target = request->id;
    return members_change(call, &change);
}

int members_set_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MembersSetRequest *request = grpc_decode(
        call, &decree__v1__members_set_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_SET};

    if (request == NULL || !members_parse(call, request->members, &change))
        return 0;
    change.sets_quorums = request->sets_quorums;
    change.quorums = (struct roster_quorums){request->prepare_quorum, request->vote_quorum};
    return members_change(call, &change);
}

int members_settle_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct roster_change change = {.kind = ROSTER_SETTLE};

    if (grpc_decode(call, &decree__v1__members_settle_request__descriptor, message, size) == NULL)
        return 0;
    return members_change(call, &change);
}

/* ---- Observe ---- */

/* A client without room misses this report, and gets a later one. */
static void observers_send(const struct services *services, const struct roster *roster,
                           struct grpc_call *const *calls, size_t count)
{
    Decree__V1__MembersReport *report = members_report_new(services, roster);

    for (size_t i = 0; report != NULL && i < count; i++) {
        if (rights_on_method(calls[i]) == ETCD_OK)
            (void)grpc_stream_send_message(calls[i], &report->base);
        else
            rights_end_stream(calls[i]);
    }
    free(report);
}

void members_observers_turn(const struct services *services)
{
    struct members_observers *observers = services->members_observers;
    const struct roster *roster;

    if (observers->count == 0)
        return;
    roster = services->backend->ops->roster(services->backend);
    if (roster == NULL || (roster->epoch == observers->epoch &&
                           tasks_now_ns(services->tasks) - observers->sent_ns < REPORT_INTERVAL_NS))
        return;
    observers->epoch = roster->epoch;
    observers->sent_ns = tasks_now_ns(services->tasks);
    observers_send(services, roster, observers->calls, observers->count);
}

static bool *observer_has_asked(struct grpc_call *call)
{
    return (bool *)call->state;
}

static void observer_open(struct grpc_call *call)
{
    *observer_has_asked(call) = false;
}

static void observer_begin(struct grpc_call *call)
{
    struct members_observers *observers = call_services(call)->members_observers;
    const struct roster *roster = members_roster(call);

    if (roster == NULL)
        return;
    *observer_has_asked(call) = true;
    observers->calls[observers->count++] = call;
    observers_send(call_services(call), roster, &call, 1);
}

static int observer_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (*observer_has_asked(call))
        grpc_fail(call, GRPC_INTERNAL, "grpc: more than one message for a method that takes one");
    else if (call_services(call)->members_observers->count == MEMBERS_OBSERVERS_MAX)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "too many clients observe the members");
    else if (grpc_decode(call, &decree__v1__members_observe_request__descriptor, message, size) !=
             NULL)
        observer_begin(call);
    return 0;
}

static void observer_half_close(struct grpc_call *call)
{
    if (!*observer_has_asked(call))
        grpc_stream_end(call, GRPC_INTERNAL, "unexpected EOF");
}

static void observer_gone(struct grpc_call *call)
{
    struct members_observers *observers = call_services(call)->members_observers;

    for (size_t i = 0; i < observers->count; i++)
        if (observers->calls[i] == call)
            observers->calls[i] = observers->calls[--observers->count];
}

const struct grpc_stream_handler members_observe_handler = {
    .open = observer_open,
    .message = observer_message,
    .half_close = observer_half_close,
    .gone = observer_gone,
};
