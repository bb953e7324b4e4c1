/* SPDX-License-Identifier: MIT */
/* lab_state.h -- the state of a lab, for the files of this folder. Clusters do not include it. */
#ifndef DECREE_LAB_LAB_STATE_H
#define DECREE_LAB_LAB_STATE_H

#include "lab_json.h"
#include "lab_protocol.h"
#include "packet_control.h"

#define LAB_CHECKER_BUCKETS 4096u

struct lab_tally;

struct lab_checker {
    struct lab_tally *buckets[LAB_CHECKER_BUCKETS]; /* a hash table, by the Paxos instance */
    bool has_conflict;
    struct lab_vote conflict[2];
};

struct lab_link {
    bool is_cut; /* the state that was last reported */
    uint64_t last_due_ns;
};

/* The state of one run through the script. A protocol that cannot pause ("sim") begins a new pass
 * for each lab_run(); the others have only one. */
struct lab_pass {
    void *cluster;
    struct network *network;
    uint64_t now_ns;
    uint64_t event_count;
    size_t next_action;
    bool has_acted;
    bool is_over; /* the run has ended, or this pass has reached lab.horizon_ns */
    /* The nodes and the members as they were last reported. */
    struct lab_node_state nodes[SIM_NODES_MAX + 1];
    struct lab_members members;
    struct lab_link links[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1];
    struct packet_control packets;
    uint64_t last_delivery_ns;
    struct lab_checker checker;
};

struct lab {
    struct lab_setup setup;
    const struct lab_protocol *protocol;
    lab_output *output;
    void *context;
    struct byte_buffer line;
    uint64_t report_from_ns, horizon_ns;
    uint64_t earlier_event_count; /* earlier passes have handled this many events */
    bool has_ended;
    struct lab_pass pass;
    size_t action_count;
    struct lab_action actions[LAB_ACTIONS_MAX];
};

/* --- lab_report.c --- */

/* Counts an event. If it is to be reported, begins lab->line and returns true. */
bool lab_event_begin(struct lab *lab, const char *event);
void lab_event_finish(struct lab *lab);

/* Reports "refused" for a line that does not become a part of the script. Returns INVALID. */
int lab_reject(struct lab *lab, const char *reason, const char *line);

/* Ends the run, unless the pass is over. */
void lab_end(struct lab *lab);
void lab_end_at_limit(struct lab *lab, const char *limit);

/* Ends the run with a violation if the checker has seen two values. */
void lab_report_conflict(struct lab *lab);

bool lab_same_value(const struct lab_vote *a, const struct lab_vote *b);
bool lab_same_instance(const struct lab_vote *a, const struct lab_vote *b);

/* --- lab_network.c --- */

void lab_network_attach(struct lab *lab);
void lab_network_observe(struct lab *lab);

/* Performs an action on a link or a message. Returns NULL, or the reason for a refusal. */
const char *lab_network_act(struct lab *lab, const struct lab_action *action);

/* --- lab_checker.c --- */

void lab_checker_release(struct lab_checker *checker);

#endif
