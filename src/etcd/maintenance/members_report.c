/* SPDX-License-Identifier: MIT */
/* members_report.c -- see members_report.h. */
#include "members_report.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster_spec.h"
#include "publisher.h"

#define CLIENT_URLS_MAX 8u
#define CLIENT_PORT_DEFAULT 2379
#define COMMAND_PEERS_MAX 5u /* one that runs is enough */
#define COMMAND_BYTES 8192u

struct report_row {
    Decree__V1__MemberReport message;
    char *urls[CLIENT_URLS_MAX];
    char address[CLUSTER_ADDRESS_BYTES], command[COMMAND_BYTES];
    bool is_heard, is_in_doubt;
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
        return (member->flags & ROSTER_STARTED) == 0 && roster_added_in(member->id) != 0
                   ? "unstarted"
                   : "unreachable";
    if (progress.in_doubt)
        return "repairing";
    return progress.caught_up && !progress.registers_are_late ? "ready" : "behind";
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
    row->is_in_doubt = progress.in_doubt;
    message->id = member->public_id;
    message->name = (char *)(uintptr_t)member->contact.name;
    message->address = row->address;
    message->role = (char *)(uintptr_t)report_role(member->flags);
    message->state = (char *)(uintptr_t)report_state(member, progress);
    message->applied = progress.applied;
    message->behind = progress.heard && decided > progress.applied ? decided - progress.applied : 0;
    message->registers_behind = progress.heard ? progress.registers_behind : 0;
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
        if (report->rows[i].is_heard && !report->rows[i].is_in_doubt)
            health.running |= 1u << roster_seat(roster->members[i].id);
    awaited = roster_awaited(roster, health);
    for (uint32_t i = 0; i < roster->count; i++)
        report->rows[i].message.awaited = (awaited >> i & 1) != 0;
}

/* Suggests a port for clients. If all members have theirs at the same distance from the port for peers, so
 * has the new one. Otherwise it is the default, or any free port on a host that has a member already. */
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

static void report_fill_command(struct report *report, uint32_t index, const char *shared_flags)
{
    const struct roster_contact *contact = &report->roster->members[index].contact;
    const char *name = contact->name[0] != '\0' ? contact->name : "NAME";
    struct report_row *row = &report->rows[index];
    FILE *stream = fmemopen(row->command, sizeof(row->command) - 1, "w");
    char listen[CLUSTER_ADDRESS_BYTES];

    if (stream == NULL)
        return;
    fprintf(stream, "decree serve --join --name %s --cluster ", name);
    for (uint32_t i = 0, peers = 0; i < report->roster->count && peers < COMMAND_PEERS_MAX; i++) {
        const struct report_row *peer = &report->rows[i];

        if (!peer->is_heard ||
            (report->roster->members[i].flags & (ROSTER_VOTER | ROSTER_REPLACED)) != ROSTER_VOTER ||
            !cluster_name_is_valid(peer->message.name))
            continue;
        /* A list has no name twice, and a member that joins needs only the addresses of the others. */
        if (strcmp(peer->message.name, name) != 0)
            fprintf(stream, "%s=%s,", peer->message.name, peer->address);
        else
            fprintf(stream, "%s.old=%s,",
                    strlen(name) + sizeof(".old") <= CLUSTER_NAME_BYTES ? name : "member",
                    peer->address);
        peers++;
    }
    cluster_address_write(contact->host, (uint16_t)report_client_port(report, contact), false,
                          listen);
    fprintf(stream, "%s=%s --listen %s --data %s.data%s", name, row->address, listen,
            strchr(name, '/') == NULL && strlen(name) + strlen(".data") <= NAME_MAX ? name
                                                                                    : "member",
            shared_flags != NULL ? shared_flags : "");
    if (shared_flags != NULL && shared_flags[0] != '\0' &&
        shared_flags[strlen(shared_flags) - 1] == '/')
        fputs(name, stream);
    fclose(stream);
}

Decree__V1__MembersReport *members_report_new(const struct services *services,
                                              const struct roster *roster)
{
    struct report *report = calloc(1, sizeof(*report) + roster->count * sizeof(report->rows[0]));
    struct backend *backend = services->backend;
    Decree__V1__MembersReport *message;
    struct backend_status status;

    if (report == NULL)
        return NULL;
    backend->ops->status(backend, &status);
    report->roster = roster;
    for (uint32_t i = 0; i < roster->count; i++) {
        report_fill_row(&report->rows[i], backend, &roster->members[i], status.decided);
        report->members[i] = &report->rows[i].message;
    }
    for (uint32_t i = 0; i < roster->count; i++)
        if (strcmp(report->members[i]->state, "unstarted") == 0)
            report_fill_command(report, i, services->shared_flags);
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
