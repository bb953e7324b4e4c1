/* SPDX-License-Identifier: MIT */
/* lab_cluster.h -- runs the simulator's cluster for the lab; only this folder includes it.
 *
 *     lab_cluster.c        the protocols: a calm cluster, or a run of `decree sim`
 *     cluster_requests.c   the player's proposals and reads
 *     cluster_operator.c   changes of members, and wipes
 *     cluster_timers.c     held timers, and the action "timeout"
 *     cluster_traffic.c    packets that the lab does not show
 *     cluster_messages.c   packets as messages
 *     cluster_states.c     the roles of a node, read from its cores
 *     cluster_register.c   the roles of a node for a register
 *     cluster_records.c    records on their way to the disks
 *     cluster_chosen.c     counts the votes on the disks, in the configuration of their instance
 *     cluster_names.c      members, ballots and values as the player sees them
 *
 * A "calm" cluster has no simulated clients and no random faults. All its requests and faults come
 * from the player.
 *
 * The text that the player proposes stays in the lab. The protocol carries only the number of the
 * player's request. Such a value fits into every run of the simulator, and the simulator's checkers
 * judge it like any other value.
 */
#ifndef DECREE_LAB_CLUSTER_H
#define DECREE_LAB_CLUSTER_H

#include "lab_protocol.h"
#include "sim_choice.h"

#define CLUSTER_KEY "drink" /* the key of the player's register */
/* The numbers of the player's requests begin here, above those of the simulator's clients. */
#define CLUSTER_FIRST_REQUEST (UINT64_C(1) << 48)

#define CLUSTER_STAMP_PARTS 7u
#define CLUSTER_ROSTER_TEXTS 256u

struct cluster_request {
    struct lab_cluster *cluster;
    struct lab_action action;
    /* The request is not submitted yet, because its node's start is not durable yet. */
    bool waits;
};

struct cluster_node {
    /* The value of sim_journal's `life` when these records were appended. A crash or a start
     * changes it. */
    uint64_t life;
    /* The records that are appended, and not synced yet. */
    struct cluster_record *records;
    size_t record_count, record_capacity;
    /* The promise and the votes on the disk. Only the field `acceptor` is used. */
    struct lab_node_state on_disk;
    /* The member that has written this disk. */
    decree_node_id member;
    /* The key of the register that is shown, which is that of the last record. */
    char key[LAB_KEY_BYTES];
    /* The checker has seen this node's decisions up to this slot. */
    decree_slot checked;
    /* These numbers change whenever the node's state may have changed. */
    uint64_t stamp[CLUSTER_STAMP_PARTS];
    /* The ballot and the phase of the register round that was seen last. */
    struct decree_ballot noted_ballot;
    unsigned noted_phase;
    /* The latest version of the register that was seen as decided; UINT64_MAX: not checked yet. */
    uint64_t noted_version;
    /* The action "timeout" has asked the node to begin a ballot. The node waits until this time
     * for contact with a quorum, which it needs for that. */
    uint64_t campaign_until_ns;
    /* The number of the player's requests that are not submitted yet. */
    unsigned waiting;
};

struct cluster_chosen {
    struct cluster_tally *tallies;
    size_t tally_count, tally_capacity;
    /* Maps each instance to the number of its latest tally, counted from 1. */
    struct message_table instances;
    decree_slot slot;          /* all slots up to this one are chosen */
    struct membership members; /* the members of the next slot */
    uint64_t epoch;
    /* The ballot and the slot of the latest change of members. Lower ballots, and the slots up
     * to this one, belong to earlier configurations. */
    struct decree_ballot configured;
    decree_slot configured_slot;
    /* Counting has stopped, because a recovery gives up chosen values on purpose. */
    bool has_ended;
};

struct lab_cluster {
    struct lab *lab;
    const struct lab_setup *setup;
    const struct sim_scenario *scenario;
    struct sim_run run;
    struct sim_trace trace;
    struct sim_wire wire; /* decodes packets for their description */
    /* Some of the simulator's checkers report to this verdict, which is ignored. They would
     * otherwise stop a mutant before the player can see the harm that it does. */
    struct verdict unheard;
    bool is_seeded; /* this is a run of `decree sim` */
    bool shows_registers;
    bool voters_may_change;
    bool is_closing;
    /* The members of all epochs before this one were reported. */
    uint64_t next_epoch;
    struct cluster_node nodes[SIM_NODES_MAX + 1];
    struct message_table homes; /* the node of each member that was seen */
    /* A cache of the texts of member lists, by the value's identity. */
    struct lab_vote roster_texts[CLUSTER_ROSTER_TEXTS];
    struct cluster_chosen chosen;
    struct cluster_request requests[LAB_ACTIONS_MAX];
    unsigned request_count;
};

/* The functions for actions return NULL, or the reason for a refusal. Each parameter `context` is
 * the struct lab_cluster. */

/* ---- cluster_requests.c ---- */

struct cluster_request *cluster_request_add(struct lab_cluster *cluster,
                                            const struct lab_action *action);
/* Completes the answer with the request's node, kind and time, and reports it. */
void cluster_request_answer(const struct cluster_request *request, struct lab_answer *answer);
const char *cluster_request(struct lab_cluster *cluster, struct sim_node *node,
                            const struct lab_action *action);

/* Submits the node's waiting requests, or ends them if the node is down. */
void cluster_requests_observe(struct lab_cluster *cluster, struct sim_node *node);

/* ---- cluster_operator.c ---- */

const char *cluster_change(struct lab_cluster *cluster, struct sim_node *node,
                           const struct lab_action *action);
const char *cluster_wipe(struct lab_cluster *cluster, struct sim_node *node);
/* Clears the nodes of removed members, and starts new members. */
void cluster_tend(struct lab_cluster *cluster);

/* ---- cluster_timers.c; for nodes that are up ---- */

const char *cluster_timeout(struct lab_cluster *cluster, struct sim_node *node);
void cluster_timers_observe(struct lab_cluster *cluster, struct sim_node *node);

/* ---- cluster_traffic.c ---- */

bool cluster_takes_packet(void *context, struct sim_node *node, unsigned to,
                          const struct peer_message *message);
/* Returns a number that a request, its repetitions and their answers have in common, or 0 for other
 * messages. */
uint64_t cluster_topic(unsigned from, unsigned to, const struct peer_message *message);

/* ---- cluster_messages.c ---- */

void cluster_describe(void *context, unsigned from, unsigned to, const uint8_t *bytes, size_t size,
                      struct lab_message *message);

/* ---- cluster_states.c ---- */

void cluster_report_node(struct lab_cluster *cluster, const struct sim_node *node);
void cluster_report_all_nodes(struct lab_cluster *cluster);
void cluster_report_members(struct lab_cluster *cluster);
void cluster_on_trace(void *context, struct sim_node *node, const struct decree_trace *trace);

/* ---- cluster_register.c ---- */

void cluster_register_state(struct lab_cluster *cluster, const struct sim_node *node,
                            struct lab_node_state *state);

/* ---- cluster_records.c ---- */

void cluster_on_record(void *context, struct sim_node *node, const struct decree_record *record);
void cluster_records_observe(struct lab_cluster *cluster, const struct sim_node *node);
/* Returns true if the node syncs a record of the protocol that is shown. */
bool cluster_is_syncing(const struct lab_cluster *cluster, const struct sim_node *node);

/* ---- cluster_chosen.c ---- */

void cluster_chosen_init(struct lab_cluster *cluster);
void cluster_chosen_release(struct cluster_chosen *chosen);
/* Call this when the node writes a vote. command is NULL for a register. Returns the number of the
 * vote's tally. */
size_t cluster_chosen_on_write(struct lab_cluster *cluster, const struct sim_node *node,
                               const struct lab_vote *vote, const struct decree_command *command);
void cluster_chosen_on_sync(struct lab_cluster *cluster, const struct sim_node *node,
                            size_t number);
void cluster_chosen_on_decision(struct lab_cluster *cluster, const struct sim_node *node,
                                const struct lab_vote *vote);
/* Checks the slots that the node has decided since the last call. */
void cluster_chosen_observe(struct lab_cluster *cluster, const struct sim_node *node);

/* ---- cluster_names.c ---- */

/* Returns the node that runs or ran the member; 0: none. */
unsigned cluster_home(struct lab_cluster *cluster, decree_node_id member);
/* Returns the nodes of a set of members. */
unsigned cluster_homes(struct lab_cluster *cluster, const struct membership *members, uint32_t set);
struct lab_members cluster_members(struct lab_cluster *cluster, const struct membership *members);

struct lab_ballot cluster_ballot(struct lab_cluster *cluster, struct decree_ballot ballot);
struct lab_ballot cluster_register_ballot(struct lab_cluster *cluster, struct decree_ballot ballot);

/* Returns the text of the player's request with this number, or NULL if there is no such
 * request. */
const char *cluster_text(const struct lab_cluster *cluster, uint64_t number);
struct lab_vote cluster_log_vote(struct lab_cluster *cluster, const struct decree_pvalue *pvalue);
/* Describes a vote for a version of a register. value may be NULL. */
struct lab_vote cluster_register_vote(struct lab_cluster *cluster, struct decree_register_key key,
                                      uint64_t version, struct decree_ballot ballot,
                                      const struct decree_value *value);

#endif
