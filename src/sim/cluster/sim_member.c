/* SPDX-License-Identifier: MIT */
/* sim_member.c -- the settings and the standing of a member; see sim_member.h. */
#include <assert.h>
#include <stdio.h>

#include "members_file.h"
#include "sim_cluster.h"

struct roster_contact sim_member_contact(unsigned node)
{
    struct roster_contact contact = {.host = "sim", .port = (uint16_t)node};

    (void)snprintf(contact.name, sizeof(contact.name), "n%u", node);
    return contact;
}

void sim_member_founders(const struct sim_cluster *cluster, struct roster *ret_roster)
{
    const struct sim_options *options = cluster->options;
    struct roster_quorums quorums = {(uint32_t)options->prepare_quorum,
                                     (uint32_t)options->vote_quorum};

    if (options->roster != 0 && options->founders != 0 && options->founders < options->nodes)
        roster_init(ret_roster, (uint32_t)options->founders,
                    options->founders_have_quorums ? quorums : (struct roster_quorums){0, 0});
    else
        roster_init(ret_roster, cluster->node_count, quorums);
    ret_roster->wire_id = ret_roster->public_id = 1;
    for (uint32_t i = 0; i < ret_roster->count; i++)
        ret_roster->members[i].contact = sim_member_contact(i + 1);
}

void sim_member_assign(struct sim_node *node, decree_node_id id)
{
    struct sim_cluster *cluster = node->cluster;

    sim_node_crash(node, false);
    disk_wipe(node->disk);
    node->member = (struct sim_member){.id = id, .folder = SIM_FOLDER_WHOLE};
    ballots_on_member(&cluster->ballots, node->id, id);
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id,
                  id == 0 ? "unused" : "is member %u", id);
}

void sim_member_wipe(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;

    assert(node->state == SIM_NODE_DOWN);
    disk_wipe(node->disk);
    node->member.folder = SIM_FOLDER_EMPTIED;
    node->member.kept_epoch = 0;
    cluster->counts.wipes++;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "WIPED");
}

void sim_member_copy(struct sim_node *node)
{
    assert(node->state != SIM_NODE_DOWN);
    disk_copy(node->copy, node->disk);
    node->member.copy_incarnation = sim_node_status(node).incarnation;
    node->member.copy_lsn = node->journal.appended_lsn;
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "disk copied");
}

void sim_member_return_copy(struct sim_node *node)
{
    assert(node->member.copy_incarnation != 0);
    sim_node_crash(node, false);
    disk_copy(node->disk, node->copy);
    node->member.folder = SIM_FOLDER_OUTDATED;
    node->member.kept_epoch = 0;
    node->cluster->counts.old_copies++;
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "OLD COPY");
}

bool sim_member_is_lost(const struct sim_member *member)
{
    return member->folder == SIM_FOLDER_EMPTIED || member->folder == SIM_FOLDER_FOREIGN;
}

bool sim_member_is_known(const struct sim_cluster *cluster, const struct sim_member *member)
{
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_member *other = &cluster->nodes[id].member;

        if (other->id != 0 && other != member && other->kept_epoch < member->known_epoch)
            return false;
    }
    return member->known_epoch != 0;
}

/* Returns the roster of any running node that knows this member, however old it is; or NULL. */
static const struct roster *member_ask_for_roster(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;
    unsigned first = (unsigned)prng_below(&node->prng, cluster->node_count);

    for (unsigned i = 0; i < cluster->node_count; i++) {
        const struct sim_node *other = &cluster->nodes[1 + (first + i) % cluster->node_count];

        if (other->state == SIM_NODE_UP &&
            !network_is_cut(&cluster->network, other->id, node->id) &&
            roster_find(engine_roster(other->engine), node->member.id) != NULL)
            return engine_roster(other->engine);
    }
    return NULL;
}

/* With its first settings, a sole founder that has lost its folder would found another cluster. */
static int member_new_standing(struct sim_node *node, struct standing *standing,
                               struct store_error *ret_error)
{
    const struct roster *roster;

    *standing = (struct standing){.self = node->member.id, .fresh = true};
    sim_member_founders(node->cluster, &standing->roster);
    if (roster_added_in(standing->self) == 0 &&
        (standing->roster.founders > 1 || !sim_member_is_lost(&node->member)))
        return 0;
    roster = member_ask_for_roster(node);
    if (roster == NULL)
        return store_error_set(ret_error, DECREE_IO, 0, "no running node knows this member");
    roster_copy(&standing->roster, roster);
    return 0;
}

int sim_member_standing(struct sim_node *node, struct standing *standing,
                        struct store_error *ret_error)
{
    struct decree_value *contents;
    int error = members_file_read(disk_fs(node->disk), SIM_FOLDER, &contents, ret_error);

    if (error != 0)
        return error;
    if (contents == NULL)
        return member_new_standing(node, standing, ret_error);
    error = standing_decode(contents, standing);
    decree_value_unref(contents);
    if (error != 0)
        return store_error_set(ret_error, error, 0, "the standing does not decode");
    assert(standing->self == node->member.id);
    standing->recovering = standing->recovering || node->member.recovers;
    return 0;
}
