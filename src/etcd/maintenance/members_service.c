/* SPDX-License-Identifier: MIT */
/* members_service.c -- handles the methods of decree.v1.Members, which change the members and
 * report their progress. */
#include "members_service.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "cluster_spec.h"
#include "grpc_counters.h"
#include "members.pb-c.h"
#include "method_table.h"
#include "publisher.h"
#include "rights.h"
#include "services.h"

/* ---- the report: the roster, and the progress of its members ---- */

#define CLIENT_URLS_MAX 8u
#define CLIENT_PORT_DEFAULT 2379
/* The command line that is suggested for starting a new member names at most this many peers. One
 * running peer is enough. */
#define COMMAND_PEERS_MAX 5u
#define COMMAND_BYTES 8192u

struct report_row {
    Decree__V1__MemberReport message;
    char *urls[CLIENT_URLS_MAX];
    char address[CLUSTER_ADDRESS_BYTES], command[COMMAND_BYTES];
    bool is_heard, needs_repair;
};

struct report {
    Decree__V1__MembersReport message;
    const struct roster *roster;
    Decree__V1__MemberReport *members[DECREE_MEMBERS_MAX];
    struct report_row rows[];
};

static const char *report_role(uint32_t flags)
{
    if ((flags & ROSTER_REMOVED) != 0)
        return "removed";
    if ((flags & ROSTER_VOTER) != 0)
        return (flags & ROSTER_LEAVING) != 0 ? "leaving" : "voter";
    return (flags & ROSTER_JOINING) != 0 ? "joining" : "learner";
}

static const char *report_state(const struct roster_member *member, struct engine_progress progress)
{
    if ((member->flags & ROSTER_REPLACED) != 0)
        return "replaced";
    if (progress.emptied)
        return "emptied";
    if (!progress.heard)
        return roster_is_unstarted(member) ? "unstarted" : "unreachable";
    if (progress.needs_repair)
        return "repairing";
    return progress.caught_up && !progress.side.is_late ? "ready" : "behind";
}

static const char *report_lead(enum engine_rank rank)
{
    switch (rank) {
    case ENGINE_RANK_FIRST:
        return "first";
    case ENGINE_RANK_LAST:
        return "last";
    case ENGINE_RANK_NORMAL:
        break;
    }
    return "";
}

static const char *report_stage(const struct roster *roster)
{
    if ((roster->flags & ROSTER_MOVING) != 0)
        return "moving";
    return roster_is_at_rest(roster) ? "stable" : "preparing";
}

static void report_fill_row(struct report_row *row, struct backend *backend,
                            const struct roster_member *member, uint64_t decided)
{
    struct engine_progress progress = backend->ops->progress(backend, member->id);
    const struct kv_member *published = publisher_find(backend->ops->kv(backend),
                                                       member->public_id);
    Decree__V1__MemberReport *message = &row->message;

    decree__v1__member_report__init(message);
    if (member->contact.port != 0)
        cluster_address_write(member->contact.host, member->contact.port,
                              roster_contact_is_https(&member->contact), row->address);
    row->is_heard = progress.heard;
    row->needs_repair = progress.needs_repair;
    message->id = member->public_id;
    message->name = published != NULL ? (char *)(uintptr_t)published->name.data
                                      : (char *)(uintptr_t)member->contact.name;
    message->address = row->address;
    message->role = (char *)(uintptr_t)report_role(member->flags);
    message->state = (char *)(uintptr_t)report_state(member, progress);
    message->lead = (char *)(uintptr_t)report_lead(progress.rank);
    message->applied = progress.applied;
    message->behind = progress.heard && decided > progress.applied ? decided - progress.applied : 0;
    message->registers_behind = progress.heard ? progress.side.behind : 0;
    message->behind += message->registers_behind;
    message->start_command = row->command;
    message->client_urls = row->urls;
    for (size_t i = 0; published != NULL && i < published->url_count && i < CLIENT_URLS_MAX; i++)
        row->urls[message->n_client_urls++] = (char *)(uintptr_t)published->urls[i].data;
}

static void report_mark_awaited(struct report *report)
{
    const struct roster *roster = report->roster;
    struct roster_health health = {0, 0};
    uint32_t awaited;

    for (uint32_t i = 0; i < roster->count; i++)
        if (report->rows[i].is_heard && !report->rows[i].needs_repair)
            health.running |= 1u << roster_seat(roster->members[i].id);
    awaited = roster_awaited(roster, health);
    for (uint32_t i = 0; i < roster->count; i++)
        report->rows[i].message.awaited = (awaited >> i & 1) != 0;
}

/* Suggests a client port for a new member. If all members have the same offset between their
 * peer port and their client port, the new member gets that offset too. Otherwise it gets the
 * default port. If its host already has a member, it gets 0 instead of the default, which means
 * any free port. */
static long report_client_port(const struct report *report, const struct roster_contact *contact)
{
    bool agree = true, shares_host = false;
    long port = 0;

    for (uint32_t i = 0; i < report->roster->count; i++) {
        const struct roster_contact *other = &report->roster->members[i].contact;
        const char *url = report->rows[i].urls[0], *colon = url != NULL ? strrchr(url, ':') : NULL;
        long like_other;

        if (colon == NULL || strncmp(url, "unix", 4) == 0)
            continue;
        like_other = (uint16_t)strtoul(colon + 1, NULL, 10) - other->port + contact->port;
        agree = agree && (port == 0 || port == like_other);
        shares_host = shares_host || strcmp(other->host, contact->host) == 0;
        port = like_other;
    }
    for (uint32_t i = 0; shares_host && i < report->roster->count; i++)
        agree = agree && report->roster->members[i].contact.port != port;
    if (agree && port > 0 && port <= UINT16_MAX)
        return port;
    return shares_host ? 0 : CLIENT_PORT_DEFAULT;
}

/* Appends to the command line that is suggested for a new member. Text that does not fit is cut
 * off. */
__attribute__((format(printf, 2, 3))) static void command_add(struct report_row *row,
                                                              const char *format, ...)
{
    size_t size = strlen(row->command);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(row->command + size, sizeof(row->command) - size, format, arguments);
    va_end(arguments);
}

static void report_fill_command(struct report *report, uint32_t index,
                                const struct services *services)
{
    bool is_embedded = services->backend->embedded_release != nullptr;
    const char *shared_flags = services->shared_flags;
    const struct roster_contact *contact = &report->roster->members[index].contact;
    const char *name = contact->name[0] != '\0' ? contact->name : "NAME";
    struct report_row *row = &report->rows[index];
    char listen[CLUSTER_ADDRESS_BYTES];

    row->command[0] = '\0';
    command_add(row,
                is_embedded ? "members.join=true name=%s cluster="
                            : "decree serve --join --name %s --cluster ",
                name);
    for (uint32_t i = 0, peers = 0; i < report->roster->count && peers < COMMAND_PEERS_MAX; i++) {
        const struct report_row *peer = &report->rows[i];

        if (!peer->is_heard ||
            (report->roster->members[i].flags & (ROSTER_VOTER | ROSTER_REPLACED)) != ROSTER_VOTER ||
            !cluster_name_is_valid(peer->message.name))
            continue;
        /* --cluster may not have a name twice, so a peer with the new member's name gets another
         * one. A member that joins needs only the addresses of the others. */
        if (strcmp(peer->message.name, name) != 0)
            command_add(row, "%s=%s,", peer->message.name, peer->address);
        else
            command_add(row, "%s.old=%s,",
                        strlen(name) + sizeof(".old") <= CLUSTER_NAME_BYTES ? name : "member",
                        peer->address);
        peers++;
    }
    if (is_embedded) {
        command_add(row, "%s=%s", name, row->address);
        return;
    }
    cluster_address_write(contact->host, (uint16_t)report_client_port(report, contact), false,
                          listen);
    command_add(row, "%s=%s --listen %s --data %s.data%s", name, row->address, listen,
                strchr(name, '/') == NULL && strlen(name) + strlen(".data") <= NAME_MAX ? name
                                                                                        : "member",
                shared_flags != NULL ? shared_flags : "");
    if (shared_flags != NULL && shared_flags[0] != '\0' &&
        shared_flags[strlen(shared_flags) - 1] == '/')
        command_add(row, "%s", name);
}

/* Returns the highest slot that any running member has applied. This member's slot, `own`, is not
 * enough, because this member may lag. */
static uint64_t report_latest_slot(struct backend *backend, const struct roster *roster,
                                   uint64_t own)
{
    uint64_t latest = own;

    for (uint32_t i = 0; i < roster->count; i++) {
        struct engine_progress progress = backend->ops->progress(backend, roster->members[i].id);

        if (progress.heard && progress.applied > latest)
            latest = progress.applied;
    }
    return latest;
}

/* Builds a report on all members, or returns NULL without memory. It borrows from the backend until
 * the next turn, and free() releases it. */
static Decree__V1__MembersReport *members_report_new(const struct services *services,
                                                     const struct roster *roster)
{
    struct report *report = calloc(1, sizeof(*report) + roster->count * sizeof(report->rows[0]));
    struct backend *backend = services->backend;
    Decree__V1__MembersReport *message;
    struct backend_status status;
    uint64_t decided;

    if (report == NULL)
        return NULL;
    backend->ops->status(backend, &status);
    decided = report_latest_slot(backend, roster, status.decided);
    report->roster = roster;
    for (uint32_t i = 0; i < roster->count; i++) {
        report_fill_row(&report->rows[i], backend, &roster->members[i], decided);
        report->members[i] = &report->rows[i].message;
    }
    for (uint32_t i = 0; i < roster->count; i++)
        if (strcmp(report->members[i]->state, "unstarted") == 0)
            report_fill_command(report, i, services);
    report_mark_awaited(report);
    message = &report->message;
    decree__v1__members_report__init(message);
    message->cluster_id = backend->cluster_id;
    message->member_id = backend->member_id;
    message->leader_id = status.leader_id;
    message->epoch = roster->epoch;
    message->stage = (char *)(uintptr_t)report_stage(roster);
    message->members = report->members;
    message->n_members = roster->count;
    message->prepare_quorum = roster->quorums.prepare;
    message->vote_quorum = roster->quorums.vote;
    message->next_prepare_quorum = roster->next_quorums.prepare;
    message->next_vote_quorum = roster->next_quorums.vote;
    return message;
}

/* Clients that observe the members get a report at this interval while the list of members (its
 * epoch) stays the same. */
#define REPORT_INTERVAL_NS UINT64_C(200000000)
/* A change times out after this time, so that its refusal arrives before a client's default
 * deadline. */
#define CHANGE_TIMEOUT_NS UINT64_C(4500000000)

/* Returns the roster, or answers the call with an error and returns NULL. */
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

static void members_on_read(struct grpc_call *call)
{
    if (rights_remain(call))
        members_reply(call, 0);
}

int members_status_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MembersStatusRequest *request = grpc_decode(
        call, &decree__v1__members_status_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (request->linearizable)
        return async_call_read(call, members_on_read);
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
    return async_call_offered_change(
        call,
        backend->ops->change_members(backend, change, CHANGE_TIMEOUT_NS, members_on_changed, call));
}

/* Parses the names and addresses of a change of members. Returns false if the call was answered
 * with an error. */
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

/* Sends a report to these observers. A client whose stream is full misses it, and gets a later
 * one. */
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

static void observer_begin(struct grpc_call *call)
{
    struct members_observers *observers = call_services(call)->members_observers;
    const struct roster *roster = members_roster(call);

    if (roster == NULL)
        return;
    observers->calls[observers->count++] = call;
    observers_send(call_services(call), roster, &call, 1);
}

static int observer_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (call->has_message)
        grpc_refuse(call, GRPC_INTERNAL, "grpc: more than one message for a method that takes one");
    else if (call_services(call)->members_observers->count == MEMBERS_OBSERVERS_MAX)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "too many clients observe the members");
    else if (grpc_decode(call, &decree__v1__members_observe_request__descriptor, message, size) !=
             NULL)
        observer_begin(call);
    return 0;
}

static void observer_gone(struct grpc_call *call)
{
    struct members_observers *observers = call_services(call)->members_observers;

    for (size_t i = 0; i < observers->count; i++)
        if (observers->calls[i] == call)
            observers->calls[i] = observers->calls[--observers->count];
}

const struct grpc_stream_handler members_observe_handler = {
    .message = observer_message,
    .gone = observer_gone,
};
