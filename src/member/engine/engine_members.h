/* SPDX-License-Identifier: MIT */
/* engine_members.h -- lets the members of an engine change, and detects lost, foreign and damaged data
 * directories. An engine that is opened without engine_members_config keeps the members of its core's settings
 * for ever.
 *
 *     peers.h           two nodes work together only when each has recognised the other
 *     rollback_check.h  an old copy of a folder is exposed
 *     reconfigurer.h    changes that operators ask for, and the leader's steps that complete them
 *     preference.h      the lead moves to the members that should have it
 *     follow.h          a newcomer fetches the log from peers that its core does not know yet
 *     member_repair.h   a node that has lost records becomes a voter again
 *
 * An engine whose members can change is opened with the node's id and roster (struct member_metadata). It
 * needs engine_prepare() before engine_start(); start.h has the steps.
 */
#ifndef DECREE_MEMBER_ENGINE_MEMBERS_H
#define DECREE_MEMBER_ENGINE_MEMBERS_H

#include "engine.h"
#include "member_metadata.h"
#include "roster_change.h"

struct engine_numbers engine_numbers_draw(uint64_t seed);

/* The settings of an engine whose members can change. `metadata` is copied. It replaces self,
 * members and quorums in the settings of both cores. */
struct engine_members_config {
    const struct member_metadata *metadata;
    const struct roster_contact *contact; /* this node's name and address, from its settings */
    uint64_t folder; /* the data directory's number, from disk_journal_folder_id() */
    /* Random numbers, which the owner draws anew for each start. */
    struct engine_numbers numbers;
    /* The node stores nothing on disk. Its `folder` is a random number, so after a restart it looks
     * like a member whose data directory was emptied. */
    bool is_volatile;
    /* The machine has applied the slots up to this one already, in an earlier attempt to start that
     * ran into damage. */
    decree_slot machine_slot;
    /* This founder no longer has the restored state that the cluster began with
     * (ROSTER_HAS_BASE), because a checkpoint has replaced it. So its machine begins empty. If
     * that checkpoint is lost, the node needs a peer's checkpoint. */
    bool lacks_base;
    decree_slot base_slot; /* The cluster's log begins after this slot, with a checkpoint. */
    /* This build cannot take some data of a whole one: a library lacks the side core, or a server
     * the store's extension. */
    bool lacks_part;
    /* Anybody may act as a member at this one's peer port, and its operator has not allowed that. The
     * engine only tells the peers. */
    bool has_open_port;
    /* If set, a cluster of one member writes no roster to the log until its members change. That
     * saves a slot, and the member has no peer to recognise. */
    bool saves_slots;
    /* A quorum of the founders begins the cluster, without the wait of engine_founders.c. The owner
     * makes sure in another way that it does so only once, or accepts the risk. */
    bool founds_by_quorum;
    bool keeps_term; /* The owner needs engine_term(), which costs a write for each new leader. */
    enum engine_rank rank;
    /* Members compare their states; see engine_compare.h. */
    bool compares;
    /* Called like the hooks of engine.h, and only after engine_start() has begun. May be NULL. */
    void (*on_event)(void *context, const struct engine_event *event);
    /* The leader calls this function for a joining member, and makes that member a voter only if it
     * returns true. May be NULL. */
    bool (*may_promote)(void *context, const struct roster_member *member);
    void *context;
};

/* ---- the start ---- */

/* Takes in a record that is still intact in a damaged journal. Errors: NOMEM. */
[[nodiscard]] int engine_salvage(struct engine *engine, const struct decree_record *record);
void engine_salvage_end(struct engine *engine, decree_slot last_slot);

/* Prepares the start, after all records are restored. Unless ret_members->contents is NULL, the
 * owner writes it durably to the file "members" before engine_start(), and drops the reference.
 * Errors: NOMEM; CLOSED: the machine has failed; CORRUPT: the node is making a new cluster of
 * itself, and has too little of the state for that. */
[[nodiscard]] int engine_prepare(struct engine *engine, struct journal_members *ret_members);

/* ---- functions that return state; their results are valid until any other call ---- */

/* Returns the latest roster that is known to be decided. */
const struct roster *engine_roster(const struct engine *engine);

/* Returns the round of the latest leader that this node has known, and at least 1. A round counts
 * only once it is durable, so the result never falls, not even after a crash. A promise does not
 * count: its candidate may have failed, and the majority then goes on in a lower round. */
uint64_t engine_term(struct engine *engine);

/* Returns true if the node takes part in the protocol. It does not while it is being repaired, or
 * while it is new and has not yet applied the slot that added it. */
bool engine_takes_part(const struct engine *engine);

enum engine_fate engine_fate(const struct engine *engine);

/* Returns the nodes that this one sends to, by index from 0. These are the members, and for some
 * seconds also nodes outside the roster that need an answer. Returns 0 past the last one. The
 * transport must also deliver greetings of all other nodes. */
decree_node_id engine_peer(const struct engine *engine, uint32_t index,
                           const struct roster_contact **ret_contact);

/* Notes that a process has failed to start as this member, because it has no data. That only sets
 * engine_progress.emptied until the member is heard again. Returns true if this is news. */
bool engine_note_emptied(struct engine *engine, decree_node_id member);

/* Returns true while this node's cluster is young, and it has founded it alone. It then also wants the
 * greetings for other ids, because an earlier cluster may have replaced it. */
bool engine_may_yield(const struct engine *engine);

struct engine_progress engine_progress(const struct engine *engine, decree_node_id member);

/* Returns true if this node has lost a file, and knows that its state is not the last copy. */
bool engine_is_dispensable(const struct engine *engine);

struct engine_witness { /* the latest point in a member's journal that this node has seen */
    uint64_t incarnation;
    decree_lsn lsn;
    bool is_durable; /* This node has stored that point, and still knows it after a restart. */
};

struct engine_witness engine_witness(const struct engine *engine, decree_node_id member);

struct engine_recovery engine_recovery(const struct engine *engine);

/* ---- for an owner of many engines ---- */

/* Handles a decided roster from another member's files, as if it had come with a greeting. That may
 * end the node. A roster of another cluster, or an older roster, is ignored. */
void engine_learn_roster(struct engine *engine, const struct roster *roster);

/* A leader counts as "chosen" if somebody has asked for this very node to lead, with
 * engine_campaign() or a peer's engine_hand_over(). It stays chosen until it loses the lead.
 *
 * engine_choose_own_lead() marks this node as chosen while it is the leader already. It returns
 * false if the node has just begun a hand-over, which may still take the lead away.
 */
bool engine_lead_is_chosen(const struct engine *engine);
bool engine_choose_own_lead(struct engine *engine);

/* ---- changes ---- */

/* Asks for a change of members. `change` is copied. The request waits until earlier changes are
 * done, and their voters have copied their data. Errors, without a call of done: FULL, NOMEM;
 * MISUSE: the members of this engine cannot change. */
[[nodiscard]] int engine_change(struct engine *engine, const struct roster_change *change,
                                uint64_t timeout_ns, engine_changed *done, void *argument);

#endif
