/* SPDX-License-Identifier: MIT */
/* engine_types.h -- the types that the parts of a member share with the owner of the engine. */
#ifndef DECREE_MEMBER_ENGINE_TYPES_H
#define DECREE_MEMBER_ENGINE_TYPES_H

#include <decree/disk.h>
#include <decree/machine.h>
#include <decree/paxos.h>
#include <decree/register.h>

#include "machine_runner.h"

#define MACHINE_TEXT_BYTES 400u

struct roster_outcome;

/* A way in which this node and a peer cannot work together; see abilities.h. */
enum engine_difference {
    ENGINE_PEER_CANNOT_LOAD = 1,
    ENGINE_PEER_WITHOUT_REGISTERS,
    ENGINE_NEEDS_LOAD, /* this node lacks slots that the peer has only in a checkpoint */
    ENGINE_WITHHOLDS,  /* the peer needs this node's checkpoint, but a voter has another state */
    ENGINE_ABSTAINS,   /* the peer needs this node's state, which is damaged; see abstention.h */
    ENGINE_NO_COMMON_VERSION /* a new cluster waits, because the peer has only other versions */
};

/* Why a node takes no further part. Its owner should close it. */
enum engine_fate {
    ENGINE_FATE_NONE = 0,
    ENGINE_FATE_REMOVED,
    ENGINE_FATE_EMPTIED, /* the member had another folder; this one is unused, and can be erased */
    ENGINE_FATE_FOREIGN, /* the folder has data that are not this member's in this cluster */
    ENGINE_FATE_SUPERSEDED, /* a new cluster was recovered from this one */
    ENGINE_FATE_OUTDATED,   /* a peer knows of later records; the next start repairs the node */
    /* The node differs from a majority (engine_compare.h). The next start repairs it. */
    ENGINE_FATE_DIVERGED,
    /* The node's state in memory has changed by itself. The next start builds it again. */
    ENGINE_FATE_ROTTEN,
    ENGINE_FATE_FAILED, /* a sync or a machine on disk has failed, or memory has run out */
    ENGINE_FATE_UNFIT   /* its program cannot run a version of the machine (versions.h) */
};

/* A higher rank should lead rather than a lower one; see preference.h. */
enum engine_rank { ENGINE_RANK_LAST = -1, ENGINE_RANK_NORMAL, ENGINE_RANK_FIRST };

enum engine_event_type {
    ENGINE_EVENT_ROSTER = 1,       /* the result of engine_roster() has changed */
    ENGINE_EVENT_PEERS,            /* engine_peer() has changed; messages to the new ones follow */
    ENGINE_EVENT_PEER_FOREIGN,     /* peer belongs to another cluster, and is ignored */
    ENGINE_EVENT_PEER_EMPTIED,     /* peer has another folder than before, and is ignored */
    ENGINE_EVENT_PEER_OLD_RELEASE, /* peer is ignored until it is upgraded */
    /* A repair waits for `peer`, or for a leader. This is repeated from time to time. */
    ENGINE_EVENT_REPAIR_WAITS,
    /* No member has a copy of `slot`. This is repeated from time to time. */
    ENGINE_EVENT_REPAIR_FAILS,
    /* Versions of registers are lost at all members. `slot` has their number. */
    ENGINE_EVENT_VERSIONS_LOST,
    /* The node is repaired from the records of all members, and has applied up to `slot`. */
    ENGINE_EVENT_REPAIRED,
    /* The node is repaired. It was a learner until the others had begun a new era. */
    ENGINE_EVENT_RENEWED,
    ENGINE_EVENT_RECOVERED,    /* the new cluster is durable; see engine_recovery() */
    ENGINE_EVENT_LEAD_RETURNS, /* this leader hands over to peer, which has a higher rank */
    ENGINE_EVENT_PEER_DIFFERS, /* `peer` differs at `slot` from this node and a majority. */
    ENGINE_EVENT_DISPUTE,      /* peer differs at slot, and no side has a majority */
    ENGINE_EVENT_DISPUTE_ENDS,
    ENGINE_EVENT_SWITCHED, /* The machine has switched to engine_version() at `slot`. */
    /* The machine has trouble; see engine_machine_trouble(). This is repeated from time to time. */
    ENGINE_EVENT_MACHINE,
    /* The node has ended; see engine_fate(). `peer` is the member that has revealed the reason, or
     * 0. */
    ENGINE_EVENT_FATE
};

enum sample_part {
    SAMPLE_COMMANDS = 0, /* a sum over the decisions after the base */
    SAMPLE_STATE,        /* the machine's digest; 0: unknown */
    SAMPLE_PARTS
};

struct engine_event {
    enum engine_event_type type;
    decree_node_id peer;
    decree_slot slot;
    enum sample_part part; /* the part that differs, for ENGINE_EVENT_PEER_DIFFERS */
};

struct engine_disk {                           /* a machine on disk; see engine_machine.h */
    const struct decree_disk_machine *machine; /* copied; NULL: the machine is in memory */
    struct machine_runner runner;
    /* These limit the commands in the queue, and in one call of apply. 0 selects the default. */
    uint32_t queue_max, batch_max;
};

enum machine_trouble_kind {
    MACHINE_LACKS_STATE = 1, /* it is behind the journal's beginning, or has diverged */
    MACHINE_CANNOT_SAVE,
    MACHINE_FAILS,   /* This kind and the following ones end the node. */
    MACHINE_FOREIGN, /* its position is from another data directory */
    MACHINE_FORKED,  /* it has other commands than the log */
    MACHINE_UNFIT    /* it cannot run the version of a command or of a state */
};

struct version_range { /* the versions of its machine that a program can run */
    uint32_t oldest, newest;
};

static inline bool version_range_has(struct version_range range, uint32_t version)
{
    return range.oldest <= version && version <= range.newest;
}

struct engine_versions { /* see versions.h; all zero: the machine has only version 1 */
    struct decree_machine_versions machine;
    /* The machine only stands in for the program's, as in a recovery. It accepts all versions, and agrees to no switch. */
    bool is_stand_in;
};

struct engine_switch { /* how far a switch to some version has come */
    bool is_done, is_under_way;
    decree_node_id obstacle; /* a member that delays it; 0: none */
    /* the versions that this member can run; all zero if it is silent */
    struct version_range range;
};

struct machine_trouble {
    enum machine_trouble_kind kind;
    int error;
    decree_slot slot, log;         /* the slots of the machine's last command, and of the log's */
    char text[MACHINE_TEXT_BYTES]; /* the call that has failed, and why */
    uint32_t version;              /* for MACHINE_UNFIT: the version that is needed */
    struct version_range range;    /* for MACHINE_UNFIT: the versions that the program has */
};

/* A start skips this many numbers of each kind. So it repeats none, even if its data directory is
 * an old copy (marks.h). They may all be 0. */
struct engine_numbers {
    uint64_t sequences; /* for commands and register proposals; below 2^60 */
    uint64_t rounds;    /* for heartbeats and reads; below 2^32 */
    uint64_t requests;  /* for requests of the registers; below 2^40 */
    uint64_t ballots;   /* below 2^16 */
};

/* The progress of a member, as this node sees it. */
struct engine_progress {
    bool heard; /* The member was heard within an election timeout. */
    bool caught_up;
    bool in_doubt;   /* it has lost records, and is a learner until it is repaired */
    bool emptied;    /* it has come with another folder, and must be replaced */
    bool is_stalled; /* Commands cannot be decided (stall.h). This is set only for this node. */
    enum engine_rank rank; /* the rank that it has last reported */
    decree_slot applied;
    /* The number of register versions that the member has not confirmed; see
     * register/catch_up.h. */
    uint64_t registers_behind;
    /* For this node only, this counts the versions that it has found to be lost since its start. */
    uint64_t registers_lost;
    /* The member's registers have been behind for too long to blame only recent writes. */
    bool registers_are_late;
};

struct engine_recovery {
    decree_slot decided;       /* the node knew all slots up to this one as decided */
    uint64_t kept;             /* commands after it that the node had voted for */
    uint64_t missing;          /* slots among those commands that the node lacks; they stay empty */
    decree_slot first_missing; /* 0: none */
    bool damaged;              /* the folder has lost records */
    bool complete;             /* the new cluster is durable */
};

/* This is called once, like a completion. With error 0, outcome has the result; unless that is a
 * refusal, the change is in effect at this node. LOST means that the time is up or the node closes.
 * The change may then still happen, and outcome is NULL. */
typedef void engine_changed(void *argument, int error, const struct roster_outcome *outcome);

/* Called once. `reply` is borrowed for the call. `error` is 0 or LOST, and with LOST `reply` is
 * NULL. */
typedef void engine_register_replied(void *argument, int error,
                                     const struct decree_register_message *reply);

#endif
