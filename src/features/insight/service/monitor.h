/* SPDX-License-Identifier: MIT */
/* monitor.h -- follows a member's links, disk and leaders over time, and notices when they
 * change.
 *
 * Its only input is a struct monitor_reading, several times a second. It has no clock of its own.
 *
 * A link has a "break" when its connection ends, or when its peer has been silent for long
 * enough to count as lost. A shorter silence is no break, because a busy peer causes such
 * silences too. When a peer turns out to have restarted, that break is forgotten.
 */
#ifndef DECREE_INSIGHT_MONITOR_H
#define DECREE_INSIGHT_MONITOR_H

#include "insight_port.h"
#include "top_k.h"

/* A reading is due at this interval, on average. */
#define MONITOR_TICK_MS 200u
/* A reading is delayed if it comes this much too late. */
#define MONITOR_DELAY_MS 15u
/* Breaks, stalls and changes of leader count as recent for this long. */
#define MONITOR_RECENT_MS 180000u
#define OCCASIONS_MAX 32u
/* A disk counts as slow if its syncs take this long on average. */
#define DISK_SLOW_US 25000u

/* The latest times at which one kind of event has happened. */
struct occasions {
    uint64_t times_ms[OCCASIONS_MAX];
    uint64_t count;
    /* This is when the present series of events began. A series begins with the first event after a
     * pause of at least MONITOR_RECENT_MS. */
    uint64_t series_ms;
};

struct monitored_peer {
    /* 0 if no peer uses this index (its seat in the roster) */
    decree_node_id id;
    bool is_heard, is_silent, is_broken, was_heard, is_reported;
    uint64_t since_ms;    /* when is_heard last changed */
    uint64_t received_ms; /* when bytes from the peer last arrived */
    uint64_t restored_ms; /* when the link last came back after a break */
    uint32_t link_breaks, link_replacements;
    struct occasions breaks, replacements;
    uint64_t run, applied;
    uint64_t applied_ms;    /* when the peer last applied a slot, or had none to apply */
    uint64_t round_trip_us; /* the mean round trip in the last period */
    struct link_figures last, period_start;
};

struct disk_verdict {
    uint64_t syncs, mean_us; /* These describe the latest syncs, which are at most a minute old. */
    uint64_t long_syncs;     /* the number of long syncs within a minute */
    bool is_mostly_quick;    /* A high mean comes from a few syncs, as on any busy machine. */
};

struct monitor_reading {
    uint64_t now_ms;
    uint64_t due_ms; /* when a reading was due at the latest; 0: unknown */
    /* This is the sum of all waits for a processor, or 0. Only a delayed reading needs it. */
    uint64_t cpu_waited_ms;
    /* These are the peers' ids, indexed by seat. A free seat has 0, and so has this member's
     * own. */
    decree_node_id peers[ROSTER_SEATS];
    uint32_t heard; /* has a bit for the seat of each peer that is heard */
    uint32_t link_breaks[ROSTER_SEATS], link_replacements[ROSTER_SEATS];
    uint64_t runs[ROSTER_SEATS], applied[ROSTER_SEATS]; /* as in struct engine_progress */
    uint64_t round;                                     /* of the leader's ballot */
    bool has_leader, has_quorum;
    bool is_disk_low, is_disk_full;
    struct node_figures node;
};

enum monitor_change {
    MONITOR_PEER_LOST = 1,
    MONITOR_PEER_BACK,
    MONITOR_LINK_REPLACED,
    MONITOR_QUORUM_LOST,
    MONITOR_QUORUM_BACK,
    MONITOR_LEADER_LOST,
    MONITOR_DISK_RECOVERED,
    MONITOR_STALLED
};

struct monitor {
    uint64_t silence_ms, grace_ms;
    /* This is called when a link, the disk or the leader changes its state. `seat` names the peer,
     * if the change concerns one. `ms` is how long the previous state has lasted. */
    void (*on_change)(void *context, enum monitor_change change, uint32_t seat, uint64_t ms);
    void *context;
    uint64_t began_ms, now_ms, period_ms, blind_until_ms;
    /* These are the times since which the member has lacked a leader, and a quorum. Each is 0 while
     * nothing is lacking. */
    uint64_t leaderless_ms, quorumless_ms;
    /* These say when the member was last seen without a quorum, and when it last saw a decision
     * while it had a leader. */
    uint64_t last_quorumless_ms, decided_ms;
    bool is_quorum_reported;
    bool was_led; /* The member has had a leader, and has not reported its loss yet. */
    /* disk_slow_ms is the time since which the disk has been slow. disk_waits_ms is the time since
     * which a write has waited for the disk. Each is 0 if that is not the case. */
    uint64_t disk_slow_ms, disk_waits_ms;
    /* These say when the disk was last seen low on space, and full. They are 0 if that has not
     * happened. */
    uint64_t last_low_ms, last_full_ms;
    /* Since this time, commands of this member have waited while no slot was decided. It is 0 if none waits. */
    uint64_t undecided_ms;
    /* This is when the oldest waiting call of the method Probe began. The owner sets it, and resets
     * it to 0 when a probe's command is decided or lost. */
    uint64_t probe_ms;
    uint64_t stall_length_ms; /* the length of the last stall */
    uint64_t cpu_waited_ms;
    struct occasions leaders, stalls;
    uint64_t leader_rounds[OCCASIONS_MAX]; /* indexed like leaders.times_ms */
    struct node_figures last;
    uint32_t period;
    struct amounts syncs[PERIODS];
    struct delays {
        uint64_t count, ms, longest_ms;
        uint64_t cpu_ms; /* the part of `ms` that waits for a processor explain */
    } delays[PERIODS];   /* the readings that came late */
    struct monitored_peer peers[ROSTER_SEATS];
};

/* The struct must be all zero, except for on_change and its context. */
void monitor_init(struct monitor *monitor, uint32_t heartbeat_ms, uint32_t election_ms);
void monitor_take(struct monitor *monitor, const struct monitor_reading *reading);

/* Returns the time since which this member's commands have waited for a decision although it knows
 * a leader. Returns 0 if none waits. */
uint64_t monitor_undecided_ms(const struct monitor *monitor);

/*
 * Returns true if the member has had a quorum for long enough to elect a leader, and still knows
 * none.
 */
bool monitor_election_is_overdue(const struct monitor *monitor);

/* Returns true if the disk is full, or was so within the last seconds. */
bool monitor_disk_was_full(const struct monitor *monitor);

/* Returns true if the disk was full so lately that the member may still be catching up. */
bool monitor_may_catch_up(const struct monitor *monitor);

/* Returns true if the disk is low on space or full, or was so a moment ago. In the latter case,
 * the last measurement of free space may still show the shortage. */
bool monitor_disk_lacked_room(const struct monitor *monitor);

/* If the process is held up again and again, this returns for how many percent of the last seconds
 * at least. Otherwise it returns 0. */
uint64_t monitor_paused_percent(const struct monitor *monitor);

/* Returns true if the process's pauses are mostly waits for a processor, and take less than half of the time. */
bool monitor_host_is_busy(const struct monitor *monitor);

/* Returns how much waits for a processor may have added to a sync or a round trip of the last minute. */
uint64_t monitor_noise_us(const struct monitor *monitor);

/* Returns true if a peer is heard, but has applied none of the slots that it lacks for seconds. */
bool monitor_peer_is_stuck(const struct monitor *monitor, const struct monitored_peer *peer);

struct disk_verdict monitor_disk(const struct monitor *monitor);

/* Writes the rounds of the recent changes of leader, and returns their number. */
size_t monitor_leader_rounds(const struct monitor *monitor, uint64_t ret_rounds[OCCASIONS_MAX]);

/* Returns how many of the recorded events lie within the last MONITOR_RECENT_MS, up to
 * OCCASIONS_MAX. */
uint32_t occasions_recent(const struct occasions *occasions, uint64_t now_ms);

#endif
