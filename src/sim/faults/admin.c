/* SPDX-License-Identifier: MIT */
/* admin.c -- simulates the operator of a cluster with a roster; see admin.h. */
#include "admin.h"

#include <assert.h>

#define TIMEOUT_ELECTIONS 3u

void admin_init(struct admin *admin, struct sim_cluster *cluster)
{
    *admin = (struct admin){.cluster = cluster};
    prng_init(&admin->prng, world_seed(cluster->world, "admin", 0));
}

/* ---- requests ---- */

static void admin_on_answer(void *argument, int error, const struct roster_outcome *outcome)
{
    struct admin_request *request = argument;
    struct sim_cluster *cluster = request->admin->cluster;

    assert(request->is_open);
    request->is_open = false;
    if (error != 0) {
        request->void_epoch = cluster->roster.epoch + 1;
        return;
    }
    request->admin->refusal = outcome->refusal;
    if (outcome->refusal == ROSTER_ACCEPTED)
        cluster->counts.changes++;
    else
        sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "refused: %s", outcome->text);
}

/* Returns an entry of admin->requests for a new request, or NULL if none can be used.
 *
 * If no entry is free, it reuses that of a request that has ended as LOST. The lost request may
 * still take effect, so admin_risk.c must go on counting its danger to the quorums. The two
 * requests must therefore have the same `removes`, `stops` and `tolerance`, unless admin->hurries
 * is set. */
static struct admin_request *admin_find_place(struct admin *admin, const struct admin_request *next)
{
    struct admin_request *found = NULL;

    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++) {
        struct admin_request *place = &admin->requests[i];

        if (!admin_is_pending(admin, place))
            return place;
        if (!place->is_open &&
            (admin->hurries || (place->removes == next->removes && place->stops == next->stops &&
                                place->tolerance == next->tolerance)))
            found = place;
    }
    return found;
}

void admin_ask(struct admin *admin, struct sim_node *node, const struct roster_change *change)
{
    static const char *const kinds[] = {"", "ADD", "REMOVE", "UPDATE", "PROMOTE", "REPLACE", "SET"};
    struct sim_cluster *cluster = admin->cluster;
    struct admin_request request = admin_describe(admin, change);
    struct admin_request *place = admin_find_place(admin, &request);

    if (place == NULL ||
        sim_node_change(node, change, TIMEOUT_ELECTIONS * cluster->options->election,
                        admin_on_answer, place) != 0)
        return;
    request.is_open = true;
    request.void_epoch = place->void_epoch;
    *place = request;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%s?", kinds[change->kind]);
}

static void admin_ask_leader(struct admin *admin, const struct roster_change *change)
{
    unsigned leader = sim_cluster_top_leader(admin->cluster);

    if (leader != 0 && !admin_waits(admin))
        admin_ask(admin, sim_cluster_node(admin->cluster, leader), change);
}

bool admin_waits(const struct admin *admin)
{
    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin->requests[i].is_open)
            return true;
    return false;
}

void admin_draft_set(unsigned set, struct roster_quorums quorums, struct roster_change *ret_change)
{
    *ret_change = (struct roster_change){
        .kind = ROSTER_SET, .sets_quorums = true, .quorums = quorums};
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if ((set >> id & 1) != 0)
            ret_change->contacts[ret_change->count++] = sim_member_contact(id);
}

/* ---- nodes ---- */

/* Returns true about once in this many heartbeats. */
static bool admin_acts(struct admin *admin, uint64_t heartbeats)
{
    return admin->hurries || prng_below(&admin->prng, heartbeats) == 0;
}

void admin_start_newcomers(struct admin *admin)
{
    const struct roster *roster = &admin->cluster->roster;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        struct sim_node *node = sim_cluster_node(admin->cluster, member->contact.port);

        if (node->member.id != 0 || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        sim_member_assign(node, member->id);
        sim_node_restart(node);
    }
}

/* Now and then does one of three things to a node, the simulated computer on which a member runs.
 * It restarts the node, wipes it if its member was removed, or asks the leader to replace the
 * member if its data folder is lost. A removed member is wiped even if it still runs, because it
 * may never learn that it was removed. */
static void admin_tend(struct admin *admin, struct sim_node *node)
{
    const struct roster *roster = &admin->cluster->roster;
    const struct sim_member *member = &node->member;
    bool has_ended = member->fate != ENGINE_FATE_NONE;

    if (member->id == 0 || !admin_acts(admin, has_ended ? 2 : 24))
        return;
    if (has_ended && prng_below(&admin->prng, 4) == 0) {
        sim_node_restart(node);
    } else if (roster_has_dismissed(roster, member->id)) {
        sim_member_assign(node, 0);
    } else if (sim_member_is_lost(member)) {
        struct roster_change change = {.kind = ROSTER_REPLACE,
                                       .target = roster_find(roster, member->id)->public_id};

        admin_ask_leader(admin, &change);
    }
}

static void admin_on_time(void *context, uint64_t number, void *)
{
    struct admin *admin = context;
    struct sim_cluster *cluster = admin->cluster;

    if (!admin->tends)
        return;
    for (unsigned id = 1; id <= cluster->node_count; id++)
        admin_tend(admin, &cluster->nodes[id]);
    if (admin_acts(admin, 2))
        admin_start_newcomers(admin);
    world_at(cluster->world, cluster->world->now_ns + cluster->options->heartbeat, admin_on_time,
             admin, number, NULL);
}

void admin_start(struct admin *admin)
{
    if (admin->tends)
        return;
    admin->tends = true;
    admin_on_time(admin, 0, NULL);
}

/* ---- the end of a run ---- */

static bool admin_folders_are_whole(const struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (cluster->nodes[id].member.folder != SIM_FOLDER_WHOLE ||
            cluster->nodes[id].member.kept_needs_repair)
            return false;
    return true;
}

/* Returns true if no further request is needed: once the changes that the list of members already
 * records are complete, all nodes will vote, with these quorums. Returns false while an earlier
 * request may still take effect. */
static bool admin_has_planned(const struct admin *admin, struct roster_quorums quorums)
{
    const struct roster *roster = &admin->cluster->roster;
    uint32_t count = admin->cluster->node_count;
    uint32_t planned = roster_set(roster, ROSTER_VOTER | ROSTER_JOINING) &
                       ~roster_set(roster, ROSTER_LEAVING);
    struct roster_quorums next = roster_quorum_sizes(roster->next_quorums, count);

    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin_is_pending(admin, &admin->requests[i]))
            return false;
    quorums = roster_quorum_sizes(quorums, count);
    return membership_size(planned) == count &&
           (planned & roster_set(roster, ROSTER_REPLACED)) == 0 &&
           next.prepare == quorums.prepare && next.vote == quorums.vote;
}

static bool admin_all_have_applied(const struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_node *node = &cluster->nodes[id];
        struct decree_members applied;

        if (node->state != SIM_NODE_UP || node->member.known_epoch == 0 ||
            roster_has_dismissed(&cluster->roster, node->member.id))
            return false;
        engine_members(node->engine, &applied);
        if (applied.epoch != cluster->roster.epoch)
            return false;
    }
    return true;
}

bool admin_restore(struct admin *admin)
{
    struct sim_cluster *cluster = admin->cluster;
    struct roster_quorums quorums = {(uint32_t)cluster->options->prepare_quorum,
                                     (uint32_t)cluster->options->vote_quorum};
    struct roster_change change;

    admin->hurries = true;
    admin_start(admin);
    if (!admin_folders_are_whole(cluster))
        return false;
    if (admin_has_planned(admin, quorums))
        return roster_is_at_rest(&cluster->roster) && admin_all_have_applied(cluster);
    admin_draft_set(sim_cluster_everyone(cluster), quorums, &change);
    admin_ask_leader(admin, &change);
    return false;
}
