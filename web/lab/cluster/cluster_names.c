/* SPDX-License-Identifier: MIT */
/* cluster_names.c -- turns members, ballots and values into the names that the player sees.
 *
 * A member that joins later has an id such as 68. The lab names it after its node.
 */
#include <inttypes.h>
#include <string.h>

#include "checksum.h"
#include "configuration.h"
#include "lab_cluster.h"
#include "registers_core.h"

static uint64_t *names_home(struct lab_cluster *cluster, decree_node_id member)
{
    return message_table_at(&cluster->homes, 0, &(struct message_name){.origin = member});
}

/* This looks only at the decided roster. Proposed rosters would mislead, because two competing
 * changes may give the same id to different nodes. */
unsigned cluster_home(struct lab_cluster *cluster, decree_node_id member)
{
    const struct roster_member *listed;

    if (roster_added_in(member) == 0)
        return member;
    listed = roster_find(&cluster->run.cluster.roster, member);
    if (listed != NULL)
        *names_home(cluster, member) = listed->contact.port;
    return (unsigned)*names_home(cluster, member);
}

unsigned cluster_homes(struct lab_cluster *cluster, const struct membership *members, uint32_t set)
{
    unsigned nodes = 0;

    for (uint32_t i = 0; i < members->count; i++)
        if ((set >> i & 1) != 0)
            nodes |= 1u << cluster_home(cluster, members->ids[i]);
    return nodes & ~1u;
}

struct lab_members cluster_members(struct lab_cluster *cluster, const struct membership *members)
{
    return (struct lab_members){.voters = cluster_homes(cluster, members, members->voters),
                                .prepare_quorum = members->prepare_quorum,
                                .vote_quorum = members->vote_quorum};
}

struct lab_ballot cluster_ballot(struct lab_cluster *cluster, struct decree_ballot ballot)
{
    return (struct lab_ballot){ballot, cluster_home(cluster, ballot.node), false};
}

struct lab_ballot cluster_register_ballot(struct lab_cluster *cluster, struct decree_ballot ballot)
{
    return (struct lab_ballot){ballot, cluster_home(cluster, ballot.node), true};
}

const char *cluster_text(const struct lab_cluster *cluster, uint64_t number)
{
    if (number < CLUSTER_FIRST_REQUEST || number - CLUSTER_FIRST_REQUEST >= cluster->request_count)
        return NULL;
    return cluster->requests[number - CLUSTER_FIRST_REQUEST].action.value;
}

/* Writes "n1 n2 n3 (n4)": the members without a vote are in brackets. */
static void names_write_members(const struct decree_value *value, char text[LAB_TEXT_BYTES])
{
    struct decree_members members;
    struct roster roster;
    unsigned voters = 0, all = 0;
    bool has_roster;

    if (configuration_decode(value->data, value->size, &members) != 0)
        return;
    has_roster = members.notes_size > 0 &&
                 roster_decode(members.notes, members.notes_size, &roster);
    for (uint32_t i = 0; i < members.count; i++) {
        unsigned node = 1u << (has_roster ? roster.members[i].contact.port : members.ids[i]);

        all |= node;
        voters |= (members.learners >> i & 1) == 0 ? node : 0;
    }
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++) {
        size_t used = strlen(text);

        if ((all >> id & 1) != 0)
            (void)snprintf(text + used, LAB_TEXT_BYTES - used,
                           (voters >> id & 1) != 0 ? "%sn%u" : "%s(n%u)", used > 0 ? " " : "", id);
    }
}

/* Writes a command's text: what the player has typed, "k2=17" for a write of the simulator's
 * clients, or "m5" for a broadcast. */
static void names_write_command(const struct lab_cluster *cluster, const struct decree_value *value,
                                char text[LAB_TEXT_BYTES])
{
    struct sim_machine_command command;
    const char *typed;

    if (broadcasts_owns(value->data, value->size))
        (void)snprintf(text, LAB_TEXT_BYTES, "m%" PRIu32,
                       (uint32_t)broadcasts_number(value->data, value->size));
    if (!sim_machine_decode(&command, value->data, value->size))
        return;
    typed = cluster_text(cluster, command.operation);
    if (typed != NULL)
        (void)snprintf(text, LAB_TEXT_BYTES, "%s", typed);
    else
        (void)snprintf(text, LAB_TEXT_BYTES, "k%" PRIu32 "=%" PRIu64, command.key, command.value);
}

struct lab_vote cluster_log_vote(struct lab_cluster *cluster, const struct decree_pvalue *pvalue)
{
    const struct decree_command *command = &pvalue->command;
    uint64_t name[] = {command->origin, command->incarnation, command->sequence};
    struct lab_vote vote = {.slot = pvalue->slot,
                            .ballot = cluster_ballot(cluster, pvalue->ballot),
                            .identity = checksum(name, sizeof(name), 0)};

    if (command->value == NULL) {
        vote.special = "noop";
    } else if (configuration_is(command)) {
        struct lab_vote *cached = &cluster->roster_texts[vote.identity % CLUSTER_ROSTER_TEXTS];

        vote.special = "members";
        if (cached->identity != vote.identity) {
            *cached = vote;
            names_write_members(command->value, cached->value);
        }
        memcpy(vote.value, cached->value, sizeof(vote.value));
    } else {
        names_write_command(cluster, command->value, vote.value);
    }
    return vote;
}

struct lab_vote cluster_register_vote(struct lab_cluster *cluster, struct decree_register_key key,
                                      uint64_t version, struct decree_ballot ballot,
                                      const struct decree_value *value)
{
    struct lab_vote vote = {.slot = version, .ballot = cluster_register_ballot(cluster, ballot)};
    const char *typed;

    memcpy(vote.key, key.data, key.size < LAB_KEY_BYTES ? key.size : LAB_KEY_BYTES - 1);
    if (value == NULL || value->size < SIM_REGISTER_BYTES)
        return vote;
    memcpy(&vote.identity, value->data, SIM_REGISTER_BYTES);
    typed = cluster_text(cluster, vote.identity);
    if (typed != NULL)
        (void)snprintf(vote.value, sizeof(vote.value), "%s", typed);
    else
        (void)snprintf(vote.value, sizeof(vote.value), "%" PRIu64, vote.identity);
    return vote;
}
