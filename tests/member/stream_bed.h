/* SPDX-License-Identifier: MIT */
/* stream_bed.h -- the test bed for clusters of engines in memory. By default there are five, whose
 * machines have local checkpoints. A test changes their settings in on_open.
 *
 * The journals never serve slots to a peer. So a peer that is some slots behind can catch up
 * only through a stream of the state. A machine's state is just its number of commands. Its
 * stream repeats that number many times, in 8 bytes each.
 */
#ifndef DECREE_TESTS_STREAM_BED_H
#define DECREE_TESTS_STREAM_BED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine_compare.h"
#include "engine_members.h"
#include "messages.h"

#define NODES 5u
#define STEP_NS UINT64_C(20000000)
#define SECOND_NS UINT64_C(1000000000)
#define LETTERS_MAX 1024u
#define PVALUES_MAX 32u
#define STREAM_BYTES 400000u
#define PORTION_BYTES 2000u

struct stream {
    uint64_t commands, at;
    bool is_part;
};

struct node {
    struct journal journal; /* must be first: its address is cast to the node */
    struct engine *engine;  /* NULL while the node is down */
    struct member_metadata metadata;
    struct member_metadata kept_metadata; /* the contents of the file "members" */
    struct decree_record *kept_records;
    size_t record_capacity;
    decree_lsn records, synced;
    bool syncs_late; /* Records become durable only in sync_records(). */
    bool has_roster;
    unsigned restarts;
    /* for a start that needs repair: the last slot of the damaged journal */
    decree_slot last_lost_slot;
    decree_node_id piece_reader; /* the peer for which the last piece was read */
    struct engine_checks checks;
    uint64_t commands, tail_bytes, vote_bytes_max;
    bool is_cut_off, is_released, is_damaged, can_repair_part, refuses, waits;
    bool has_rot; /* it has damage in a record that no command needs */
    /* It sends its state only to a peer that has said that it accepts damage. */
    bool has_lost_value;
    bool accepts_damage, leads_first;
    bool may_cut;        /* The engine has permitted checkpoints. */
    uint64_t damaged_at; /* if not 0, the machine finds damage after this many commands */
    unsigned vote_pauses;
    bool has_order, has_finish, wants_checkpoint, has_local, saves_locally, is_failing;
    unsigned gives, open_gives, takes, whole_takes, checkpoints, pieces_read;
    unsigned spares; /* the calls of take_spare */
    uint64_t taken;
    decree_slot machine_slot;
    uint8_t checkpoint[4096];
    size_t checkpoint_bytes;
};

struct letter {
    struct decree_message message;
    struct decree_pvalue pvalues[PVALUES_MAX];
    /* If one of these has a type, `message` has only the sender and the receiver. */
    struct decree_register_message of_registers;
    struct member_message of_member;
    struct peer_extra extra;
    uint8_t key[8];
    bool is_lost;
};

extern struct node nodes[NODES];
extern struct node *const n4, *const n5;
extern uint64_t now_ns;
extern void (*on_letter)(struct letter *letter); /* may be NULL */
/* These may be NULL too. A test sets them before start_all(). */
extern void (*on_open)(struct engine_config *config, struct engine_members_config *members);
extern void (*on_record)(struct node *node, const struct decree_record *record);

void deliver(const struct decree_message *message);
void deliver_of_member(const struct member_message *message);

/* Returns false if the letter is no message of a state transfer. */
bool is_stream_message(const struct letter *letter, struct stream_message *ret_message);
uint32_t letters_under_way(void);

/* Delivers or loses one of the letters under way. The oldest has the index 0. */
void deliver_one(uint32_t index, bool loses);

/* Makes at most this many more records durable. */
void sync_records(struct node *node, uint64_t count);

void run(uint64_t duration_ns);
void on_done(void *argument, int error, decree_slot slot, void *result);

/* Proposes a command at this node, and returns the outcome. */
int propose_at(struct node *node);

void propose(unsigned count);
void open_engine(struct node *node);

/* Makes the first `count` nodes the founders of a cluster, without starting them. */
void found_cluster(uint32_t count);

/* start_node() replays the node's journal. crash_node() loses the records that are not durable. */
void start_node(struct node *node);
void crash_node(struct node *node);

/* Returns a node with the same engine, and with its own copy of the journal. */
struct node copy_node(const struct node *node);
void release_node(struct node *node);

/* The setup for cmocka. If *state points to n5->is_released, n5 acts as an earlier release
 * without local checkpoints, and begins cut off. If it points to n5->machine_slot, n5's machine
 * begins at slot 1000. If it points to n5->vote_bytes_max, one vote fills n5's memory. If it
 * points to n5->leads_first, n5 has the highest rank. If it points to n5->is_cut_off, n5 begins
 * cut off. */
int start_all(void **state);

int stop_all(void **state);

/* Starts a stream to n5, and returns its sender as soon as a part of it has arrived. */
struct node *begin_stream(void);

bool has_caught_up(const struct node *node);
void offer_to_n5(decree_node_id from);
decree_node_id leader_of(const struct node *node);

#define RUN_UNTIL(condition)                             \
    for (unsigned steps = 0;; run(STEP_NS)) {            \
        if (condition)                                   \
            break;                                       \
        assert_true(steps++ < 30 * SECOND_NS / STEP_NS); \
    }

#define CASE(name) cmocka_unit_test_setup_teardown(name, start_all, stop_all)

#endif
