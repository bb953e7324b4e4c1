/* SPDX-License-Identifier: MIT */
/* engine_members.h -- an engine whose members can change, and which notices lost, foreign and damaged data
 * folders. An engine that is opened without this has the members of its core's settings for ever.
 *
 *     engine_members.c   the roster, and which messages may pass
 *     engine_greet.c     greetings: two nodes work together only when each has recognised the other
 *     engine_marks.c     an old copy of a folder is exposed
 *     engine_change.c    changes that operators ask for, and the leader's steps that complete them
 *     engine_follow.c    a newcomer fetches the log from peers that its core does not know yet
 *     engine_repair.c    a node that has lost records becomes a voter again
 *
 * Such an engine begins with a standing, and needs engine_prepare() before engine_start(); start.h has the steps.
 */
#ifndef DECREE_NODE_ENGINE_MEMBERS_H
#define DECREE_NODE_ENGINE_MEMBERS_H

#include "engine.h"
#include "roster_change.h"
#include "standing.h"

enum engine_fate { /* why a node takes no further part; its owner should close it */
                   ENGINE_FATE_NONE = 0,
                   ENGINE_FATE_REMOVED,
                   ENGINE_FATE_EMPTIED, /* the member had another folder; this one is unused, and can be erased */
                   ENGINE_FATE_FOREIGN, /* the folder has data that are not this member's in this cluster */
                   ENGINE_FATE_SUPERSEDED, /* a new cluster was recovered from this one */
                   ENGINE_FATE_OUTDATED, /* a peer knows of later records; the next start repairs the node */
                   ENGINE_FATE_DIVERGED, /* it differs from a majority (engine_compare.h); likewise */
                   ENGINE_FATE_ROTTEN,   /* its state in memory has changed by itself; likewise */
                   ENGINE_FATE_FAILED /* a sync has failed, or memory has run out; only a host finds this */
};

enum engine_event_type {
    ENGINE_EVENT_ROSTER = 1,       /* engine_roster() has changed */
    ENGINE_EVENT_PEERS,            /* engine_peer() has changed; messages to the new ones follow */
    ENGINE_EVENT_PEER_FOREIGN,     /* peer belongs to another cluster, and is ignored */
    ENGINE_EVENT_PEER_EMPTIED,     /* peer has another folder than before, and is ignored */
    ENGINE_EVENT_PEER_OLD_RELEASE, /* peer is ignored until it is upgraded */
    ENGINE_EVENT_REPAIR_WAITS,     /* for peer, or for a leader; repeated from time to time */
    ENGINE_EVENT_REPAIR_FAILS,     /* no member has a copy of slot; likewise */
    ENGINE_EVENT_VERSIONS_LOST,    /* of registers, at all members; slot: their number */
    ENGINE_EVENT_REPAIRED,         /* from the records of all members; applied up to slot */
    ENGINE_EVENT_RENEWED,          /* the node was a learner until the others had moved on */
    ENGINE_EVENT_RECOVERED,        /* the new cluster is durable; see engine_recovery() */
    ENGINE_EVENT_PEER_DIFFERS,     /* from this node and a majority, at slot */
    ENGINE_EVENT_DISPUTE,          /* peer differs at slot, and no side has a majority */
    ENGINE_EVENT_DISPUTE_ENDS,
    ENGINE_EVENT_FATE /* see engine_fate(); peer has shown it, if it is not 0 */
};

struct engine_event {
    enum engine_event_type type;
    decree_node_id peer;
    decree_slot slot;
};

struct
    engine_numbers { /* that a start leaves out, against old copies of its folder; may all be 0 */
    uint64_t sequences; /* of commands, and of the proposals of registers; below 2^60 */
    uint64_t rounds;    /* of heartbeats and reads; below 2^32 */
    uint64_t requests;  /* of the registers; below 2^40 */
    uint64_t ballots;   /* below 2^16 */
};

struct engine_numbers engine_numbers_draw(uint64_t seed);

struct engine_members_config { /* copied; it replaces self, members and quorums of both cores */
    const struct standing *standing;
    const struct roster_contact *contact; /* of this node, from its settings */
    uint64_t folder;                      /* disk_journal_folder_id() */
    struct engine_numbers numbers;        /* drawn anew for each start */
    /* The node keeps nothing. Its folder is a random number, so a next run counts as an emptied folder. */
    bool is_volatile;
    /* The machine has applied the slots up to this one already, before damage ended a first attempt. */
    decree_slot machine_slot;
    /* A founder's machine is empty instead of at the base (ROSTER_HAS_BASE), because a checkpoint has replaced
     * that. If the checkpoint is lost, the node needs a peer's. */
    bool lacks_base;
    /* A single founder, which has no peer to recognise, uses no slot for a roster before its first change. */
    bool saves_slots;
    /* For the lab, where only the player begins requests: this node lists no versions of registers for its peers. */
    bool without_catch_up;
    bool compares; /* see engine_compare.h */
    /* Called like the hooks of engine.h, and only after engine_start() has begun. May be NULL. */
    void (*on_event)(void *context, const struct engine_event *event);
    /* Asked at the leader: a joining member gets its vote only when this returns true. May be NULL. */
    bool (*may_promote)(void *context, const struct roster_member *member);
    void *context;
};

/* ---- the start ---- */

/* Takes in a whole record of the damaged journal. Errors: NOMEM. */
int engine_salvage(struct engine *engine, const struct decree_record *record);
void engine_salvage_end(struct engine *engine, decree_slot last_slot);

/* All records are restored. Unless ret_members->contents is NULL, the owner writes it durably before
 * engine_start(), and drops the reference. Errors: NOMEM; CORRUPT: the node is recovering, and has too
 * little of the state for a new cluster. */
int engine_prepare(struct engine *engine, struct journal_members *ret_members);

/* ---- state; all is borrowed until the next call that is not one of these ---- */

/* The latest roster that is known to be decided. */
const struct roster *engine_roster(const struct engine *engine);

/* Returns false while the node is a newcomer that lacks the slot that has added it, or is being repaired. */
bool engine_takes_part(const struct engine *engine);

enum engine_fate engine_fate(const struct engine *engine);

/* The nodes that this one sends to, by index from 0: members, and for some seconds strangers that need an
 * answer. Returns 0 past the last one. The transport must also deliver greetings of all other nodes. */
decree_node_id engine_peer(const struct engine *engine, uint32_t index,
                           const struct roster_contact **ret_contact);

struct engine_progress { /* of a member, as this node sees it */
    bool heard;          /* within an election timeout */
    bool caught_up;
    bool in_doubt; /* it has lost records, and is a learner until it is repaired */
    bool emptied;  /* it has come with another folder, and must be replaced */
    decree_slot applied;
    uint64_t registers_behind; /* versions that it has not confirmed; see register/catch_up.h */
    uint64_t registers_lost;   /* of this node: versions that this run has learned to be lost */
    bool registers_are_late;   /* these are more than the writes of the last moments */
};

struct engine_progress engine_progress(const struct engine *engine, decree_node_id member);

struct engine_witness { /* the latest state of a member that this node has seen */
    uint64_t incarnation;
    decree_lsn lsn;
    bool is_durable; /* this node knows it after a restart too */
};

struct engine_witness engine_witness(const struct engine *engine, decree_node_id member);

/* Returns false if a member may run a release that skips the commands of users, and so would diverge.
 * *ret_name is then that member's name, or NULL if the cluster only lacks its identity, which locks out
 * releases without greetings. A member that is merely down does not count. */
bool engine_all_know_users(const struct engine *engine, const char **ret_name);

/* Returns true if the last greeting of every other member says that it knows runs (register/run.h). */
bool engine_all_know_runs(const struct engine *engine);

/* Returns true if the last greeting of every other member says that it runs 0.3.0 or a later release.
 * That greeting may have come before a restart of this node. */
bool engine_all_have_release_3(const struct engine *engine);

struct engine_recovery {
    decree_slot decided; /* the node knew all slots up to this one as decided */
    uint64_t kept;       /* commands after it that the node had voted for */
    uint64_t missing;    /* slots between these that it lacks; they stay empty */
    bool damaged;        /* the folder has lost records */
    bool complete;       /* the new cluster is durable */
};

struct engine_recovery engine_recovery(const struct engine *engine);

/* ---- changes ---- */

/* Called once, like a completion. error 0: see outcome; unless it is a refusal, the change is in effect at
 * this node. LOST: the time is up or the node closes, and the change may still happen; outcome is NULL. */
typedef void engine_changed(void *argument, int error, const struct roster_outcome *outcome);

/* Asks for a change, which is copied. It waits for earlier changes, and for the end of a move. Errors,
 * without a call of done: FULL, NOMEM; MISUSE: the members of this engine cannot change. */
int engine_change(struct engine *engine, const struct roster_change *change, uint64_t timeout_ns,
                  engine_changed *done, void *argument);

#endif
