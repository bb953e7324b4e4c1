/* SPDX-License-Identifier: MIT */
/* admin_risk.c -- decides whether the cluster survives a further loss or change of members; see
 * admin.h.
 *
 * With a prepare quorum q1 and a vote quorum q2, n voters tolerate the loss of n - max(q1, q2)
 * members. That number is less than either quorum, so a copy remains of each promise and vote
 * that was part of a quorum. Adding a voter never lowers the number, and removing one lowers it
 * by at most one. A lost learner counts as a loss too, because it may be promoted.
 */
#include "admin.h"

struct risk {
    int tolerance, removals, losses;
};

static int risk_tolerance(struct roster_quorums quorums, uint32_t voters)
{
    return (int)voters - (int)roster_quorums_need(quorums, voters);
}

static void risk_limit(struct risk *risk, int tolerance)
{
    if (tolerance < risk->tolerance)
        risk->tolerance = tolerance;
}

static bool risk_is_impaired(const struct sim_cluster *cluster, const struct roster_member *listed)
{
    const struct sim_member *member = &cluster->nodes[listed->contact.port].member;

    return (listed->flags & ROSTER_REPLACED) != 0 ||
           (member->id == listed->id &&
            (member->folder != SIM_FOLDER_WHOLE || member->kept_needs_repair ||
             member->is_suspect || member->has_rot));
}

struct admin_request admin_describe(struct admin *admin, const struct roster_change *change)
{
    const struct sim_cluster *cluster = admin->cluster;
    const struct roster_member *target = roster_find_public(&cluster->roster, change->target);

    return (struct admin_request){
        .admin = admin,
        .removes = change->kind == ROSTER_REMOVE,
        .stops = change->kind == ROSTER_REPLACE && change->count == 0 && target != NULL &&
                 !sim_member_is_lost(&cluster->nodes[target->contact.port].member),
        .tolerance = change->kind == ROSTER_SET ? risk_tolerance(change->quorums, change->count)
                                                : (int)cluster->node_count};
}

bool admin_is_pending(const struct admin *admin, const struct admin_request *request)
{
    return request->is_open || admin->cluster->roster.epoch < request->void_epoch;
}

static void risk_add(struct risk *risk, const struct admin_request *request)
{
    risk_limit(risk, request->tolerance);
    risk->removals += request->removes;
    risk->losses += request->stops;
}

static struct risk risk_now(const struct admin *admin)
{
    const struct roster *roster = &admin->cluster->roster;
    uint32_t planned = roster_set(roster, ROSTER_VOTER | ROSTER_JOINING) &
                       ~roster_set(roster, ROSTER_LEAVING);
    struct risk risk = {
        .tolerance = risk_tolerance(roster->next_quorums, membership_size(planned))};

    risk_limit(&risk,
               risk_tolerance(roster->quorums, membership_size(roster_set(roster, ROSTER_VOTER))));
    if ((roster->flags & ROSTER_MOVING) != 0)
        risk_limit(&risk, risk_tolerance(roster->quorums_before,
                                         membership_size(roster_set(roster, ROSTER_WAS_VOTER))));
    for (uint32_t i = 0; i < roster->count; i++)
        risk.losses += risk_is_impaired(admin->cluster, &roster->members[i]);
    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin_is_pending(admin, &admin->requests[i]))
            risk_add(&risk, &admin->requests[i]);
    return risk;
}

static bool risk_is_bearable(const struct risk *risk)
{
    return risk->losses == 0 || risk->losses + risk->removals <= risk->tolerance;
}

/* Returns true if a node runs on an old copy of its folder. The simulator then neither changes the
 * members nor lets another node lose its records. Only a member that has seen the node's later
 * state can detect the old copy, and a new member has not seen it; see fault_old_copy(). */
static bool risk_has_old_copy(const struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (cluster->nodes[id].member.folder == SIM_FOLDER_OUTDATED)
            return true;
    return false;
}

bool admin_survives_change(struct admin *admin, const struct roster_change *change)
{
    struct admin_request request = admin_describe(admin, change);
    struct risk risk = risk_now(admin);

    risk_add(&risk, &request);
    return risk_is_bearable(&risk) && !risk_has_old_copy(admin->cluster);
}

bool admin_has_only_rot(const struct admin *admin)
{
    const struct sim_cluster *cluster = admin->cluster;

    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin_is_pending(admin, &admin->requests[i]))
            return false;
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_member *member = &cluster->nodes[id].member;
        const struct roster_member *listed = roster_find(&cluster->roster, member->id);

        if (listed == NULL || (listed->flags & ROSTER_VOTER) == 0 ||
            member->folder != SIM_FOLDER_WHOLE || member->kept_needs_repair || member->is_suspect)
            return false;
    }
    return roster_is_at_rest(&cluster->roster);
}

bool admin_survives_loss(const struct admin *admin, const struct sim_node *node)
{
    const struct roster_member *listed = roster_find(&admin->cluster->roster, node->member.id);
    struct risk risk = risk_now(admin);

    if (listed == NULL || risk_has_old_copy(admin->cluster) ||
        sim_tally_has_suspects(admin->cluster)) /* a wrong state may spread */
        return false;
    risk.losses += !risk_is_impaired(admin->cluster, listed);
    return risk_is_bearable(&risk);
}
