/* SPDX-License-Identifier: MIT */
/* write_admission.h -- decides whether a write is admitted, waits or is refused, and names the reason.
 *
 * The services of src/etcd/, such as kv_propose.c, and then the engine (engine.c) each pass the facts that they know to
 * write_admit(), and count its answer. Of several reasons, the first in the table is the answer. */
#ifndef DECREE_MEMBER_WRITE_ADMISSION_H
#define DECREE_MEMBER_WRITE_ADMISSION_H

#include <stdint.h>

/* X(reason, its name for operators, verdict, text). A name that is also a finding of `decree diagnose` means the same. */
/* clang-format off */
#define WRITE_REASON_TABLE(X) \
    /* the store */ \
    X(MEMORY_FULL, memory_full,  REFUSE, "the memory is full") \
    X(DISK_LOW,    disk_low,     REFUSE, "the disk is nearly full") \
    X(QUOTA,       quota,        REFUSE, "the store has reached its quota") \
    X(DAMAGED,     damaged,      REFUSE, "the write would read a damaged value") \
    X(CLIENT_TURN, client_turn,  WAIT,   "the client writes more than its share, so other writes come first") \
    X(QUOTA_CHECK, quota_check,  WAIT,   "the store seems to be at its quota, and the member checks that") \
    X(DISK_WINDOW, disk_window,  WAIT,   "the writes under way need all free space of the disk") \
    X(DISK_PACE,   disk_pace,    WAIT,   "the store's files are written more slowly than writes arrive") \
    X(RESTORED,    restored,     WAIT,   "the restored store has not yet moved to its new revision") \
    /* the engine */ \
    X(APPLYING,    applying,     WAIT,   "the state machine lacks its state, or has too many commands to apply") \
    X(LEADER_LAGS, leader_lags,  WAIT,   "the leader lags, and needs its last disk space to catch up") \
    X(VERSION,     version,      WAIT,   "the cluster is at a version that is too old for this program") \
    X(FOUNDING,    founding,     WAIT,   "the new cluster waits for its founders") \
    X(COMPARING,   comparing,    WAIT,   "the member has just started, and compares its state with a peer's") \
    X(OLD_MEMBER,  old_member,   REFUSE, "a member runs a release that lacks this kind of write") \
    X(PROTOCOL,    protocol,     WAIT,   "the cluster moves to a newer protocol") \
    X(CLOCK,       clock,        WAIT,   "the members have not yet agreed on the time") \
    /* the log: all but WINDOW also hold up writes that were admitted */ \
    X(DISK_STUCK,  disk_stuck,   WAIT,   "the member's disk has not finished a write") \
    X(NO_QUORUM,   no_quorum,    WAIT,   "the member reaches no quorum") \
    X(NO_LEADER,   no_leader,    WAIT,   "the member knows no leader") \
    X(UNDECIDED,   undecided,    WAIT,   "the leader gets nothing decided") \
    X(WINDOW,      window,       WAIT,   "the member has as many writes under way as it may")

enum write_reason {
    WRITE_ADMITTED,
#define WRITE_REASON(reason, name, verdict, text) WRITE_FOR_##reason,
    WRITE_REASON_TABLE(WRITE_REASON)
#undef WRITE_REASON
    WRITE_REASONS
};
/* clang-format on */

enum write_verdict { WRITE_ADMIT = 1, WRITE_WAIT, WRITE_REFUSE };

/* A field that is 0 is no obstacle, so a layer leaves out what it does not know. */
struct write_facts {
    uint32_t size;  /* of the command */
    bool is_paced;  /* The write goes to the store's files, and counts against their pace. */
    bool is_queued; /* Its client is greedy, and other writes come first (write_shares.h). */
    bool is_memory_full, is_disk_low, exceeds_quota, may_exceed_quota, meets_damage;
    bool is_ahead_of_pace, awaits_leap;
    /* The writes under way may take this much of the disk (disk_guard.h). */
    bool has_disk_window;
    uint64_t undecided_bytes, undecided_bytes_max;

    bool is_machine_busy, leads_without_room, awaits_version, is_founding, awaits_state_comparison;
    bool has_old_member, awaits_protocol, lacks_time;

    bool is_window_full; /* The log's core takes no further proposal. */
    /* The log does not move. Only then do the three facts after this one count. */
    bool is_stalled, awaits_disk, lacks_quorum, lacks_leader;
};

enum write_reason write_admit(const struct write_facts *facts);

struct write_reason_row {
    const char *name, *text;
    enum write_verdict verdict;
};

const struct write_reason_row *write_reason_row(enum write_reason reason);

/* The answers that one layer has given. */
struct write_tally {
    uint64_t counts[WRITE_REASONS];
    enum write_reason waiting;  /* the reason of the last wait, if no write was admitted since */
    uint64_t first_ms, last_ms; /* when the first and the last of these waits were counted */
};

void write_tally_add(struct write_tally *tally, enum write_reason reason, uint64_t now_ms);

/* Returns the reason if writes have waited for two seconds and still do, and otherwise WRITE_ADMITTED. */
enum write_reason write_tally_lasting(const struct write_tally *tally, uint64_t now_ms);

#endif
