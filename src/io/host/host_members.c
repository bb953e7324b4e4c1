/* SPDX-License-Identifier: MIT */
/* host_members.c -- the roster as the owner of a host sees it, and the links that follow it; see host_members.h. */
#include <assert.h>
#include <string.h>

#include "host_carrier.h"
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

void host_take_metadata(struct host *host, struct host_start *start)
{
    const struct member_metadata *metadata = &start->run.plan.metadata;
    const struct roster_member *self = roster_find(&metadata->roster, metadata->self);

    host->self = metadata->self;
    host->is_recovering = metadata->recovering;
    cache_roster(host, &metadata->roster);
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

struct engine_comparison host_comparison(const struct host *host)
{
    return engine_comparison(host->engine);
}

/* ---- the links to the members ---- */

/* Returns the id of the peer with this index, like engine_peer(), but takes its addresses from
 * host_roster(). The result may be this node itself. */
static decree_node_id peer_at(const struct host *host, uint32_t index,
                              const struct roster_contact **ret_contact)
{
    const struct roster *roster = host_roster(host);
    decree_node_id id = index < roster->count ? roster->members[index].id : 0;
    const struct roster_member *member;

    if (host->members.can_change)
        id = engine_peer(host->engine, index, ret_contact);
    member = roster_find(roster, id);
    if (member != NULL)
        *ret_contact = &member->contact;
    return id;
}

/* Returns true if a peer is reached only with TLS. This node's settings can demand TLS even for a
 * member that got its address from a change of members. */
static bool peer_is_https(const struct host *host, const struct roster_contact *contact)
{
    for (uint32_t i = 0; i < host->cluster.count; i++) {
        const struct cluster_member *entry = &host->cluster.members[i];

        if (entry->is_https && entry->port == contact->port &&
            strcmp(entry->host, contact->host) == 0)
            return true;
    }
    return host->is_tls_only || roster_contact_is_https(contact);
}

void host_update_links(struct host *host)
{
    struct peer_address peers[PEER_LINKS_MAX];
    struct host_carrier *carrier = host->common.carrier;
    const struct roster_contact *contact = NULL;
    const char *names[PEER_LINKS_MAX];
    decree_node_id id;
    uint32_t count = 0;

    if (carrier != NULL ? host->fate[0] != '\0' : host->peers == NULL)
        return;
    for (uint32_t i = 0; host->fate[0] == '\0' && (id = peer_at(host, i, &contact)) != 0; i++) {
        assert(contact != NULL && count < PEER_LINKS_MAX);
        names[count] = contact->name;
        if (id != host->self && (carrier != NULL ? contact->name[0] != '\0' : contact->port != 0))
            peers[count++] = (struct peer_address){id, contact->host, contact->port,
                                                   peer_is_https(host, contact),
                                                   strchr(contact->urls, ',')};
    }
    host->links_due = (carrier != NULL ? carrier->route(carrier, peers, names, count)
                                       : peer_links_set(host->peers, peers, count)) != 0;
}
