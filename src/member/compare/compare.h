/* SPDX-License-Identifier: MIT */
/* compare.h -- detects members that have diverged. It takes checksums at some slots ("samples"),
 * sends them, and compares them with those of the peers; see engine_compare.h.
 */
#ifndef DECREE_MEMBER_COMPARE_H
#define DECREE_MEMBER_COMPARE_H

#include "engine_compare.h"
#include "loader.h"
#include "peers.h"

#define SAMPLES_KEPT 64u
#define SLOT_BITS 64u

struct compare_witness { /* the latest checksums that a peer has sent */
    decree_node_id id;   /* 0 if the entry is unused */
    uint64_t heard_ns;
    /* A peer that differs is reported only once for each of its starts. This is the id of the start
     * that was reported last. */
    uint64_t reported_run;
    struct samples_note note;
};

/* An objection records that a voter has differed from this node. It is dropped when a majority
 * agrees with this node; see engine_compare.h. */
struct objection {
    decree_node_id id; /* 0: none */
    /* the latest slot at which the voter differed */
    decree_slot slot;
    /* The voter's metadata.repair_incarnation when it differed. That number changes when the voter
     * gives up its state for a repair. */
    uint64_t repair_incarnation;
};

enum proof_stage {
    PROOF_AWAITS_QUORUM,
    PROOF_IS_DUE,
    PROOF_READS, /* A linearizable read finds out which slots this node has missed. */
    PROOF_ASKS,
    PROOF_OVER
};

struct compare {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;

    struct engine_checks checks;
    /* While checks.digest is called, this says how often samples like the present one are taken. */
    uint64_t period_ns;
    /* If is_prompt is set, a node that catches up also samples next_slot, for which a peer has sent
     * a digest. It judges at once, so that a wrong state answers no request. */
    bool is_prompt, is_outvoted;
    decree_slot next_slot;
    /* These serve the proof of a start; see MISSED SLOTS in replay_check.h. */
    enum proof_stage stage;
    decree_slot missed; /* the last command before this start; known from PROOF_ASKS on */
    /* The members whose state was compared at that slot or later, as bits of indexes in the roster. */
    uint32_t compared;
    bool is_proven;
    bool lacks_digest; /* The machine's last digest was 0. */
    bool is_urgent;    /* This node or a peer waits for digests, so none is skipped to save time. */
    bool owes_samples; /* The peers should get the samples before the next compare_turn(). */
    struct command_sum commands;
    uint64_t sample_ns; /* the time of the next compare_turn() */
    /* Entry k is the time when this node last applied a slot whose number has exactly k trailing
     * zero bits; see WHICH SLOTS ARE COMPARED in engine_compare.h. */
    uint64_t passed_ns[SLOT_BITS];
    uint32_t count;
    struct sample samples[SAMPLES_KEPT]; /* in the order of slots */
    /* The index is the peer's seat (roster.h) minus 1. */
    struct compare_witness witnesses[DECREE_MEMBERS_MAX];
    /* Indexed by the kind of checksum (enum sample_part), and then by seat. */
    struct objection objections[SAMPLE_PARTS][DECREE_MEMBERS_MAX];
    /* The seats of the voters that leave by a change that is not decided yet. The owner sets it. */
    uint32_t leaving;
    /* A voter's checksum differs from this node's, and neither has a majority. */
    bool is_unbacked;
    uint64_t unbacked_ns; /* when is_unbacked became true */
    /* The result of the comparison. The fields `base` and is_repaired_next, and those of the scrub,
     * are not filled in here. */
    struct engine_comparison status;
};

void compare_set_checks(struct compare *compare, const struct engine_checks *checks);

/* Call this when the machine has applied the decision. */
void compare_on_decision(struct compare *compare, const struct decree_pvalue *decision);

/* Reports the digest of a machine on disk for the sample of this slot. */
void compare_on_digest(struct compare *compare, decree_slot slot, uint64_t digest);

/* Call this when the Paxos core has moved to the checkpoint that the loader has read. */
void compare_on_load(struct compare *compare, const struct loader *loader);

void compare_on_note(struct compare *compare, decree_node_id from, const struct samples_note *note);
void compare_turn(struct compare *compare);
void compare_send_all(struct compare *compare);

/* Returns true if this node can have missed nothing: it is the only voter, or its cluster is new. */
bool compare_has_no_past(const struct compare *compare);

/* These begin and end the stage PROOF_ASKS. */
void compare_ask(struct compare *compare, decree_slot missed);
void compare_end_proof(struct compare *compare);

/* Returns true if a running voter's digest of the missed slots is still to come. A voter that shows
 * no sign of a digest is awaited only for some election timeouts. */
bool compare_awaits_digest(const struct compare *compare, uint64_t waited_ns);

/* Returns true while a voter's checksums differ from this node's, or have differed and no majority
 * has agreed with this node since. */
bool compare_is_contradicted(const struct compare *compare);

/* Returns true while an objection of this member stands. */
bool compare_has_objection(const struct compare *compare, decree_node_id member);

#endif
