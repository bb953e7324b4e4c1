/* SPDX-License-Identifier: MIT */
/* sim_member.c -- assigns members to simulated nodes, and wipes or copies their disks; see
 * sim_member.h. */
#include <assert.h>
#include <stdio.h>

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
    for (uint32_t i = 0; i < ret_roster->count; i++)
        ret_roster->members[i].contact = sim_member_contact(i + 1);
}

void sim_member_become(struct sim_node *node, decree_node_id id)
{
    struct sim_cluster *cluster = node->cluster;

    node->member = (struct sim_member){.id = id, .folder = SIM_FOLDER_WHOLE};
    ballots_on_member(&cluster->ballots, node->id, id);
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id,
                  id == 0 ? "unused" : "is member %u", id);
}

void sim_member_assign(struct sim_node *node, decree_node_id id)
{
    sim_node_crash(node, false);
    disk_wipe(node->disk);
    sim_member_become(node, id);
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
    disk_put_back(node->disk);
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
