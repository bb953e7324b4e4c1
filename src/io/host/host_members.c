/* SPDX-License-Identifier: MIT */
/* host_members.c -- the roster as the owner of a host sees it, and the end of a node; see host_members.h. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "host_inside.h"

/* ---- the roster ---- */

static void contact_set_address(struct roster_contact *contact, const struct cluster_member *entry)
{
    struct roster_contact given;

    if (entry->port == 0 ||
        (entry->port == contact->port && strcmp(entry->host, contact->host) == 0 &&
         entry->is_https == roster_contact_is_https(contact) && entry->more_urls[0] == '\0'))
        return;
    cluster_member_contact(entry, &given);
    memcpy(given.name, contact->name, sizeof(given.name));
    *contact = given;
}

/* Copies the roster into the host's cache, and puts in the addresses that this node's settings
 * prescribe. */
static void cache_roster(const struct host *host, const struct roster *roster)
{
    roster_copy(host->roster, roster);
    for (uint32_t i = 0; i < roster->count; i++) {
        struct roster_contact *contact = &host->roster->members[i].contact;
        const struct cluster_member *entry = start_override(&host->cluster, roster,
                                                            &roster->members[i]);

        if (entry != NULL)
            contact_set_address(contact, entry);
        if (host->is_tls_only && contact->port != 0 && contact->urls[0] == '\0')
            cluster_address_write(contact->host, contact->port, true, contact->urls);
    }
}

/* Returns the cached roster, after checking that it is current. It is not enough to update the
 * cache on the engine's event for a new roster. The completion of a change runs before that
 * event, and may call this function. */
const struct roster *host_roster(const struct host *host)
{
    if (host->members.can_change && host->engine != NULL) {
        const struct roster *latest = engine_roster(host->engine);

        if (latest->epoch != host->roster->epoch || latest->identity != host->roster->identity)
            cache_roster(host, latest);
    }
    return host->roster;
}

uint64_t host_term(const struct host *host)
{
    return host->engine != NULL ? engine_term(host->engine) : 0;
}

void host_take_standing(struct host *host, struct host_start *start)
{
    const struct standing *standing = &start->run.plan.standing;
    const struct roster_member *self = roster_find(&standing->roster, standing->self);

    host->self = standing->self;
    host->is_recovering = standing->recovering;
    cache_roster(host, &standing->roster);
    if (self != NULL)
        start->contact = self->contact;
    memcpy(start->contact.name, host->name, sizeof(host->name));
    if (start->options.self != 0)
        contact_set_address(&start->contact, &host->cluster.members[start->options.self - 1]);
    if (self != NULL && (self->flags & ROSTER_PINNED) != 0 &&
        self->contact.port != start->contact.port && start->options.listen_host == NULL)
        log_warn(host->logger, "address_differs",
                 "node=%s reason=\"the others call this member at %s, port %u, but its settings "
                 "have port %u; change the settings, or update the member\"",
                 host->name, self->contact.host, self->contact.port, start->contact.port);
}

decree_node_id host_self(const struct host *host)
{
    return host->self;
}

static const char *contact_name(const struct roster_contact *contact)
{
    return contact->name[0] != '\0' ? contact->name : "(unstarted)";
}

const char *host_name_of(const struct host *host, decree_node_id id)
{
    const struct roster_member *member = roster_find(host_roster(host), id);
    const struct roster_contact *contact;
    decree_node_id peer;

    if (id == host->self)
        return host->name;
    if (member != NULL)
        return contact_name(&member->contact);
    for (uint32_t i = 0;
         host->members.can_change && (peer = engine_peer(host->engine, i, &contact)) != 0; i++)
        if (peer == id)
            return contact_name(contact);
    return "?";
}

/* Returns how a member is doing. That normally comes from the members' greetings. If the members
 * cannot change, they exchange none, so the result only says whether the link to the peer is
 * connected. */
static struct engine_progress host_observed_progress(const struct host *host, decree_node_id member)
{
    struct peer_traffic traffic = {0};

    if (host->members.can_change)
        return engine_progress(host->engine, member);
    if (member == host->self)
        return (struct engine_progress){
            .heard = true, .caught_up = true, .applied = engine_applied(host->engine)};
    if (host->peers != NULL)
        peer_links_traffic(host->peers, member, &traffic);
    return (struct engine_progress){.heard = traffic.connected};
}

/* A member without a leader may be cut off from a quorum that still decides. So it cannot know that
 * any member has caught up. */
struct engine_progress host_progress(const struct host *host, decree_node_id member)
{
    struct engine_progress progress = host_observed_progress(host, member);

    progress.caught_up = progress.caught_up && host->status.leader != 0;
    return progress;
}

bool host_is_dispensable(const struct host *host)
{
    return engine_is_dispensable(host->engine);
}

/* ---- notifying the owner ---- */

void host_fail(struct host *host, int system_errno, const char *what)
{
    assert(system_errno > 0);
    if (host->fate[0] != '\0')
        return;
    host->failure = system_errno == JOURNAL_FILE_LOST ? ENOENT : system_errno;
    (void)snprintf(host->fate, sizeof(host->fate),
                   "%.600s; %s has ended. Close it, %s, and open it again", what, host->name,
                   system_errno == ENOMEM              ? "free some memory"
                   : system_errno == JOURNAL_FILE_LOST ? "put its files back or replace the member"
                                                       : "check its disk");
    log_error(host->logger, "node_failed", "node=%s errno=%d reason=\"%s\"", host->name,
              host->failure, host->fate);
}

int host_failure(const struct host *host)
{
    return host->failure;
}

static void end_node(struct host *host)
{
    enum engine_fate fate = host->failure != 0 ? ENGINE_FATE_FAILED : engine_fate(host->engine);

    host->has_ended = true;
    host->erases_folder = fate == ENGINE_FATE_EMPTIED && host->data_dir != NULL &&
                          engine_applied(host->engine) == 0;
    atomic_store_explicit(&host->closing, true, memory_order_release);
    uv_mutex_lock(&host->status_lock);
    host->status.leader = 0;
    host->status.leading = host->status.quorum_connected = false;
    uv_mutex_unlock(&host->status_lock);
    host_update_links(host);
    engine_abandon(host->engine);
    host_lose_requests(host);
    if (host->after_turn != NULL)
        host->after_turn(host->after_turn_context);
    if (host->members.on_fate != NULL && host->common.is_running)
        host->members.on_fate(host->members.context, fate, host->fate);
}

void host_notify(struct host *host)
{
    if (host->roster_due && host->common.is_running) {
        host->roster_due = false;
        if (host->members.on_roster != NULL)
            host->members.on_roster(host->members.context);
    }
    if (host->fate[0] != '\0' && !host->has_ended && host->common.is_running)
        end_node(host);
}
