/* SPDX-License-Identifier: MIT */
/* engine_compare_inside.h -- the state behind engine_compare.h; only the files of the engine include it.
 *
 *     engine_compare.c   takes samples and sends them
 *     engine_verdict.c   holds them against those of the peers
 *     engine_scrub.c     sets the pace of the scrub
 */
#ifndef DECREE_NODE_ENGINE_COMPARE_INSIDE_H
#define DECREE_NODE_ENGINE_COMPARE_INSIDE_H

#include "engine_compare.h"
#include "engine_loader.h"

#define SAMPLES_KEPT 64u
#define SLOT_BITS 64u

struct compare_witness { /* the last note of a peer */
    decree_node_id id;   /* 0: none */
    uint64_t heard_ns;
    uint64_t reported_run; /* its difference was reported in this run of it */
    struct samples_note note;
};

struct
    objection { /* a voter has differed from this node, and no majority has backed this node since */
    decree_node_id id; /* 0: none */
    decree_slot slot;  /* the latest that differed */
    uint64_t doubt;    /* the voter's latest one at that time */
};

struct scrub_pace {
    uint64_t sliced_ns, decisions; /* at the last slice */
    uint64_t rate;                 /* of commands in 1000 seconds, smoothed */
    uint64_t debt, left;           /* work; left is 0 between two passes */
    uint64_t rests_until_ns;
    uint64_t due_ns; /* 0: the pass has no deadline */
};

struct engine_compare {
    struct engine_checks checks;
    struct command_sum commands;
    uint64_t every_ns, sample_ns;
    uint64_t passed_ns[SLOT_BITS]; /* when the last slot with so many zero bits was applied */
    uint32_t count;
    struct sample samples[SAMPLES_KEPT];                           /* in the order of slots */
    struct compare_witness witnesses[DECREE_MEMBERS_MAX];          /* by seat */
    struct objection objections[SAMPLE_PARTS][DECREE_MEMBERS_MAX]; /* by seat */
    bool is_unbacked;     /* it differs from a voter, and no side has a majority ... */
    uint64_t unbacked_ns; /* ... since this time */
    struct scrub_pace pace;
    struct engine_comparison status;
};

/* ---- engine_compare.c; these do nothing for an engine that does not compare ---- */

/* Errors: NOMEM. */
int compare_open(struct engine *engine);
void compare_close(struct engine *engine);

/* After engine_hand_out_decision(). */
void compare_on_decision(struct engine *engine, const struct decree_pvalue *decision);

/* The core has followed the loader's checkpoint. */
void compare_on_load(struct engine *engine);

/* Writes the beginning of a checkpoint, and returns its size: LOADER_SUM_BYTES, or 0. */
size_t compare_save(struct engine *engine, uint8_t *data);

/* Returns false if the note is of another kind. */
bool compare_on_note(struct engine *engine, const struct decree_message *message);

/* Called at least once in a heartbeat. */
void compare_turn(struct engine *engine);

/* ---- engine_verdict.c ---- */

/* Returns true while a voter differs or objects; and if the node may give its checkpoint to a peer. */
bool compare_is_contradicted(const struct engine *engine);
bool compare_may_offer(const struct engine *engine);

/* Returns the parts of a sample of this node that a majority has too, as in struct sample. Only those
 * count that differ in the last note of the receiver. */
uint32_t compare_backed_parts(const struct engine *engine, const struct sample *sample,
                              const struct samples_note *receiver);

void compare_judge(struct engine *engine);

/* ---- engine_scrub.c ---- */

void compare_scrub(struct engine *engine);

#endif
