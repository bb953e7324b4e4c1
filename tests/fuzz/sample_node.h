/* SPDX-License-Identifier: MIT */
/* sample_node.h -- a real engine whose folder is in memory, and which a list of steps drives.
 *
 * An engine is deterministic. So the steps that one node has taken in a cluster can be replayed
 * on a single node without peers, and lead to the same state. Such a list of steps makes a good
 * seed, because each message in it arrives in a state where it makes sense.
 */
#ifndef DECREE_TESTS_SAMPLE_NODE_H
#define DECREE_TESTS_SAMPLE_NODE_H

#include "byte_buffer.h"
#include "engine.h"

/* The kinds of steps that drive a node. The comments describe the bytes of each step. */
enum node_step {
    STEP_FRAME,   /* varint sender, the type of a frame, its payload */
    STEP_OPEN,    /* an encoded struct member_metadata; if empty, node 1 of three fixed members */
    STEP_TICK,    /* 1 byte: the time that passes, in units of 10 ms */
    STEP_PROPOSE, /* the command */
    STEP_READ,
    STEP_REGISTER, /* 1 byte each: operation, key, version; the value */
    STEP_CHANGE,   /* 1 byte each: kind, target, whether it is a learner */
    STEP_CHECKPOINT,
    STEP_RESTART,
    STEP_DAMAGE, /* 1 byte: the record with this index is lost, and the node restarts */
    STEP_CAMPAIGN,
    STEP_HAND_OVER,   /* 1 byte: the peer */
    STEP_UNREACHABLE, /* 1 byte: the peer */
    STEPS
};

struct record_list {
    struct decree_record *records;
    size_t count;
};

void record_list_add(struct record_list *list, const struct decree_record *record);
void record_list_clear(struct record_list *list);

struct node_folder {
    struct decree_value *metadata; /* NULL: the members cannot change */
    struct byte_buffer checkpoint; /* the contents of the checkpoint */
    struct record_list journal, salvaged;
    decree_slot salvaged_slot;
    decree_lsn last_lsn;
};

struct sample_node {
    struct journal journal; /* must be first: its address is cast to the node */
    struct transport transport;
    struct engine *engine; /* NULL while the node does not run */
    struct decree_machine machine;
    struct node_folder folder;
    decree_node_id self;
    uint64_t now_ns, starts, tally;
    struct byte_buffer writing; /* the checkpoint that is being written */
    bool wants_checkpoint, owes_report;
    uint64_t finished_bytes;
    decree_node_id piece_for; /* the peer that has asked for a piece of the checkpoint, or 0 */
    uint64_t piece_offset;
    /* Each message that the node sends is appended here as one part (fuzz.h). The part has the
     * receiver, and the message in the form of a STEP_FRAME. */
    struct byte_buffer *outbox;
};

/* If `machine` is NULL, the node gets a machine that adds up the sizes of its commands. */
void node_init(struct sample_node *node, const struct decree_machine *machine);
void node_release(struct sample_node *node);

/* Reads the folder into a new engine, and starts that. Returns false if the engine refuses the folder. */
bool node_start(struct sample_node *node);

/* Takes one step, and returns false if the bytes do not fit its kind. A node that does not run
 * only decodes them. */
bool node_step(struct sample_node *node, enum node_step step, const uint8_t *data, size_t size);

/* Passes the message to the engine if a transport would. */
void node_receive(struct sample_node *node, const struct peer_letter *letter);

/* Decodes a STEP_FRAME to node 'to', and calls take with its message. Returns false if it is refused. */
bool frame_step_decode(const uint8_t *data, size_t size, decree_node_id to,
                       void (*take)(void *context, const struct peer_letter *letter),
                       void *context);
void frame_step_encode(const struct peer_message *message, struct byte_buffer *out);

/* Runs clusters through elections, commands, registers, changes of members, transfers and
 * repairs (sample_scenes.c). Several times it calls `show` with a node and all steps that this
 * node has taken, encoded as parts. */
void play_scenes(void (*show)(const struct sample_node *node, const struct byte_buffer *steps));

#endif
