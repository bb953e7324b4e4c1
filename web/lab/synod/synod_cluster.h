/* SPDX-License-Identifier: MIT */
/* synod_cluster.h -- simulated nodes that each run the shipped synod.
 *
 *     actions, timers --> synod --> codec --> network.h --> codec --> synod of another node
 *                           \--> records --> disk ... sync --> the checker, and PERSISTED
 *
 * The disk just stores the latest record, which is all that decree/synod.h asks for. The shipped
 * journal is not used. It would refuse the records of a mutant that breaks its promises, so the
 * player would never see the harm that this mutant does.
 */
#ifndef DECREE_LAB_SYNOD_CLUSTER_H
#define DECREE_LAB_SYNOD_CLUSTER_H

#include <decree/synod.h>

#include "lab_protocol.h"
#include "sim_wire.h"

#define SYNOD_SLOT 1u
#define SYNOD_REQUESTS_MAX 8u

struct synod_stored { /* a record, with its values as text */
    uint64_t version; /* 0: there is no record */
    struct decree_ballot promised;
    struct lab_vote vote;
    char decision[LAB_TEXT_BYTES]; /* "": it is unknown */
};

struct synod_disk {
    struct synod_stored durable, latest;
    struct byte_buffer unsynced; /* an array of struct synod_stored, the oldest first */
    /* The running sync covers this many bytes at the start of `unsynced`. */
    size_t syncing_bytes;
    /* The number of the running sync. The completion of any other sync is ignored. */
    uint64_t sync_number;
    bool is_stalled, is_wiped;
    struct prng prng;
};

struct synod_node {
    struct synod_cluster *cluster;
    unsigned id;
    enum lab_process process;
    struct decree_synod *synod; /* NULL while the node is down */
    struct synod_disk disk;
    struct prng prng;
    /* The action "timeout" sets the node's clock forward, by this much in total. */
    uint64_t clock_ahead_ns;
    uint64_t wake_at_ns, ask_at_ns; /* in the world's time; UINT64_MAX: never */
    /* An array of struct decree_synod_message, which fills while the node is frozen. */
    struct byte_buffer inbox;
    /* The player's requests that wait for the decision. */
    struct lab_answer requests[SYNOD_REQUESTS_MAX];
    unsigned request_count;
};

struct synod_cluster {
    struct lab *lab;
    const struct lab_setup *setup;
    struct lab_members members;
    struct world world;
    struct network network;
    struct sim_wire wire;
    struct synod_node nodes[LAB_NODES_MAX + 1]; /* by id */
};

/* --- synod_node.c --- */

/* Starts the node from the record on its disk. Errors: QUORUM; CORRUPT if a mutant has stored a
 * record that contradicts itself. */
int synod_node_start(struct synod_node *node);
void synod_node_crash(struct synod_node *node);
void synod_node_thaw(struct synod_node *node);
void synod_node_receive(struct synod_node *node, const struct decree_synod_message *message);
void synod_node_synced(struct synod_node *node);

/* These three functions perform the player's actions. They return NULL, or the reason for a
 * refusal. */
const char *synod_node_propose(struct synod_node *node, const char *text);
const char *synod_node_read(struct synod_node *node);
const char *synod_node_timeout(struct synod_node *node);

/* --- synod_disk.c --- */

void synod_disk_write(struct synod_node *node, const struct decree_synod_record *record);

/* Returns the durable record. The caller owns a reference to its value. */
struct decree_synod_record synod_disk_read(const struct synod_node *node);

void synod_disk_crash(struct synod_node *node);
void synod_disk_wipe(struct synod_node *node);

/* Stalls the disk, or lets it continue. Returns false if it is in that state already. */
bool synod_disk_set_stalled(struct synod_node *node, bool is_stalled);

/* --- synod_view.c --- */

/* These two functions convert between a value and its text. The empty text means the value NULL. */
struct decree_value *synod_value_new(const char *text);
void synod_value_text(const struct decree_value *value, char ret_text[LAB_TEXT_BYTES]);

void synod_view_message(const struct decree_synod_message *sent, struct lab_message *message);
struct lab_node_state synod_view_node(const struct synod_node *node);

/* Reports the notes for the step that has led from before to the node's present state. */
void synod_view_step(const struct synod_node *node, const struct lab_node_state *before,
                     const struct decree_synod_event *event);

#endif
