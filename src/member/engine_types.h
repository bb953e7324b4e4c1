/* SPDX-License-Identifier: MIT */
/* engine_types.h -- the types that the parts of a member share with the owner of the engine. */
#ifndef DECREE_MEMBER_ENGINE_TYPES_H
#define DECREE_MEMBER_ENGINE_TYPES_H

#include <decree/disk.h>
#include <decree/machine.h>
#include <decree/paxos.h>

#include "machine_runner.h"

#define MACHINE_TEXT_BYTES 400u

struct roster_outcome;

/* A way in which this node and a peer cannot work together; see abilities.h. */
enum engine_difference {
    ENGINE_PEER_CANNOT_LOAD = 1,
    ENGINE_PEER_WITHOUT_SIDE_CORE,
    /* This node lacks slots that the peer has only in a checkpoint, and cannot load one. */
    ENGINE_NEEDS_LOAD,
    /* The peer needs this node's checkpoint. This node does not send it, because its state differs
     * from a voter's and may be wrong. */
    ENGINE_WITHHOLDS,
    ENGINE_ABSTAINS, /* the peer needs this node's state, which is damaged; see vote_pause.h */
    /* A new cluster cannot begin, because this node and the peer support no common version of the
     * state machine. */
    ENGINE_NO_COMMON_VERSION,
    ENGINE_PEER_IS_OLD /* A wrapped command needs a protocol that the peer is not known to have. */
};

/* Why a node takes no further part. Its owner should close it. */
enum engine_fate {
    ENGINE_FATE_NONE = 0,
    ENGINE_FATE_REMOVED,
    /* The peers know this member with another data directory. The present one is unused, and can
     * be erased. */
    ENGINE_FATE_EMPTIED,
    ENGINE_FATE_FOREIGN,    /* The data directory belongs to another member or another cluster. */
    ENGINE_FATE_SUPERSEDED, /* a new cluster was recovered from this one */
    /* The data directory is an old copy: a peer knows of records that it lacks. The next start
     * repairs the node. */
    ENGINE_FATE_OUTDATED,
    /* The node's checksums differ from a majority's (engine_compare.h). The next start repairs
     * it. */
    ENGINE_FATE_DIVERGED,
    /* The background check of the node's state (the scrub) has found damage. The next start builds
     * that state again. */
    ENGINE_FATE_ROTTEN,
    ENGINE_FATE_FAILED, /* a sync or a machine on disk has failed, or memory has run out */
    ENGINE_FATE_UNFIT   /* its program lacks a version (versions.h), or fails replay_check.h */
};

/* A member's priority for becoming the leader. Higher ranks are preferred; see preference.h. */
enum engine_rank { ENGINE_RANK_LAST = -1, ENGINE_RANK_NORMAL, ENGINE_RANK_FIRST };

enum engine_event_type {
    ENGINE_EVENT_ROSTER = 1, /* the result of engine_roster() has changed */
    /* The result of engine_peer() has changed. Messages to the new peers follow. */
    ENGINE_EVENT_PEERS,
    ENGINE_EVENT_PEER_FOREIGN, /* peer belongs to another cluster, and is ignored */
    /* `peer` has another data directory than before, and is ignored. */
    ENGINE_EVENT_PEER_EMPTIED,
    ENGINE_EVENT_PEER_OLD_RELEASE, /* peer is ignored until it is upgraded */
    /* A second run of `peer` is ignored; `slot` is its id. This is repeated while it lasts. */
    ENGINE_EVENT_PEER_RUNS_TWICE,
    /* This founder waits for others; `slot` is the set of their roster_seat_bit(). This is repeated
     * from time to time, until the next event ends it. */
    ENGINE_EVENT_FOUNDERS_MISSING,
    ENGINE_EVENT_FOUNDERS_MET,
    /* A repair waits for `peer`, or for a leader. This is repeated from time to time. */
    ENGINE_EVENT_REPAIR_WAITS,
    /* No member has a copy of `slot`. This is repeated from time to time. */
    ENGINE_EVENT_REPAIR_FAILS,
    /* Versions of the side core's data are lost at all members. The field `slot` says how many. */
    ENGINE_EVENT_VERSIONS_LOST,
    /* The node is repaired from the records of all members, and has applied up to `slot`. */
    ENGINE_EVENT_REPAIRED,
    /* The node is repaired. It did not vote until the others had begun a new configuration, in
     * which its lost votes do not matter; see RENEWAL in member_repair.h. */
    ENGINE_EVENT_RENEWED,
    ENGINE_EVENT_RECOVERED, /* the new cluster is durable; see engine_recovery() */
    /* This leader hands over to `peer`, which has a higher priority for leading. */
    ENGINE_EVENT_LEAD_RETURNS,
    /* At `slot`, the state of `peer` differs from that of this node and a majority. */
    ENGINE_EVENT_PEER_DIFFERS,
    /* At `slot`, the state of `peer` differs from this node's, and neither state has a majority. */
    ENGINE_EVENT_DISPUTE,
    ENGINE_EVENT_DISPUTE_ENDS,
    /* This member's wall clock is ahead of the cluster's time by `slot` milliseconds, as an int64_t. */
    ENGINE_EVENT_CLOCK_DIFFERS,
    ENGINE_EVENT_SWITCHED, /* The machine has switched to engine_version() at `slot`. */
    /* The machine has trouble; see engine_machine_trouble(). This is repeated from time to time. */
    ENGINE_EVENT_MACHINE,
    /* The node has ended; see engine_fate(). `peer` is the member that has revealed the reason, or
     * 0. */
    ENGINE_EVENT_FATE
};

enum sample_part {
    SAMPLE_COMMANDS = 0, /* the checksum over the decided commands */
    SAMPLE_STATE,        /* the machine's digest; 0: unknown */
    SAMPLE_PARTS
};

struct engine_event {
    enum engine_event_type type;
    decree_node_id peer;
    decree_slot slot;
    enum sample_part part; /* the part that differs, for ENGINE_EVENT_PEER_DIFFERS */
};

struct wall_clock {
    void *context;
    /* Returns the time since 1970, minus the clock of engine_set_now(), in microseconds. */
    int64_t (*offset_us)(void *context);
};

struct engine_disk {                           /* a machine on disk; see engine_machine.h */
    const struct decree_disk_machine *machine; /* copied; NULL: the machine is in memory */
    void *context;
    uint64_t (*wake_at)(void *context); /* of struct decree_machine; may be NULL */
    struct machine_runner runner;
    /* These limit the commands in the queue, and in one call of apply. 0 selects the default. */
    uint32_t queue_max, batch_max;
};

enum machine_trouble_kind {
    /* The machine's state is older than the journal's beginning, or has diverged. */
    MACHINE_LACKS_STATE = 1,
    MACHINE_CANNOT_SAVE,
    MACHINE_FAILS,   /* This kind and the following ones end the node. */
    MACHINE_FOREIGN, /* The machine's files belong to another data directory. */
    MACHINE_FORKED,  /* The machine has applied other commands than the log has. */
    /* A machine in memory, or one on disk, contradicts a note (replay_check.h). */
    MACHINE_REPLAY_DIFFERS,
    MACHINE_FILES_DIFFER,
    MACHINE_UNFIT /* The program cannot run the version of a command or of a state. */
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
    /* The machine is only a placeholder for the program's real one, as in a recovery. It claims to
     * run all versions. It keeps an earlier agreement to a switch of the version, but gives no new
     * one. */
    bool is_stand_in;
};

struct engine_switch { /* how far a switch of the state machine to some version has come */
    bool is_done, is_under_way;
    decree_node_id obstacle; /* a member that delays the switch; 0: none */
    /* The versions that the member `obstacle` can run. They are all zero if that member is
     * silent. */
    struct version_range range;
};

struct machine_trouble {
    enum machine_trouble_kind kind;
    int error;
    /* `slot` is the slot of the machine's last command, and `log` that of the log's last
     * command. */
    decree_slot slot, log;
    char text[MACHINE_TEXT_BYTES]; /* the call that has failed, and why */
    uint32_t version;              /* for MACHINE_UNFIT: the version that is needed */
    struct version_range range;    /* for MACHINE_UNFIT: the versions that the program has */
};

/* Random offsets for a node's counters. At a start, each counter skips that many numbers. So the
 * node does not reuse a number, even if its data directory is an old copy (rollback_check.h). The
 * offsets may all be 0. */
struct engine_numbers {
    uint64_t sequences; /* for the proposals of both cores; below 2^60 */
    uint64_t rounds;    /* for heartbeats and reads; below 2^32 */
    uint64_t requests;  /* for requests of the side core; below 2^40 */
    uint64_t ballots;   /* for the ballots of both cores; below 2^16 */
};

struct side_progress { /* see side_core.h */
    uint64_t behind;   /* the versions of data that the member has not confirmed */
    uint64_t lost; /* the versions that were found to be lost since the start; only for this node */
    bool is_late;  /* The member has lagged for longer than new writes normally need to arrive. */
};

/* The progress of a member, as this node sees it. */
struct engine_progress {
    bool heard; /* The member was heard within an election timeout. */
    bool caught_up;
    bool needs_repair; /* The member has lost records, and does not vote until it is repaired. */
    /* The member has come back with another data directory, and must be replaced. */
    bool emptied;
    bool is_old_release; /* The member was last heard with a protocol that is too old. */
    bool
        lacks_part; /* The peer was last heard with a build that lacks a part (engine_members.h). */
    bool cannot_leap;   /* The peer was last heard with PROTOCOL_0_6. */
    bool has_open_port; /* as the member has last reported; see engine_members.h */
    /* This voter's state has differed from this node's, and no majority has settled that; see
     * OBJECTIONS in engine_compare.h. */
    bool differs;
    bool is_founding; /* This node itself still waits for other founders. */
    bool is_stalled;  /* Commands cannot be decided (stall.h). This is set only for this node. */
    /* The member would not take the lead now, because it receives a peer's state, or its disk has no
     * room. This is set only for peers. */
    bool declines_lead;
    bool cannot_vote;      /* The peer has just said that it casts no votes now. */
    uint64_t run;          /* This changes with each start of a member. It is 0 if it is unknown. */
    enum engine_rank rank; /* its priority for leading, as it has last reported */
    decree_slot applied;
    struct side_progress side;
};

struct engine_recovery {
    decree_slot decided; /* the node knew all slots up to this one as decided */
    /* The number of commands after `decided` that the recovery has kept, because the node had voted
     * for them. */
    uint64_t kept;
    /* The number of slots, between the commands counted in `kept`, for which the node has no vote.
     * They stay empty. */
    uint64_t missing;
    decree_slot first_missing; /* the first such slot; 0: none */
    bool damaged;              /* the folder has lost records */
    bool complete;             /* the new cluster is durable */
};

/* The completion of engine_change(), which is called once. With error 0, `outcome` has the result;
 * unless that is a refusal, the change is in effect at this node. LOST means that the time is up or
 * the node closes. The change may then still happen, and `outcome` is NULL. */
typedef void engine_changed(void *argument, int error, const struct roster_outcome *outcome);

#endif
