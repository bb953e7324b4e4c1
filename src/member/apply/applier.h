/* SPDX-License-Identifier: MIT */
/* applier.h -- queues commands and other work for a machine on disk (decree/disk.h).
 *
 *     decisions, reads,                  one job at a time         between two jobs
 *     syncs, digests,    -->  queue  -->  (machine_runner.h)  -->  completions
 *     saves and loads
 *
 * The rest of the engine treats a command as applied when it is in the queue. Work that needs the state after a slot
 * waits in the queue behind that slot's command. That includes the machine's sync for a checkpoint, and the checkpoint
 * is complete only after this sync. So the journal never loses a slot that the machine has not made durable.
 *
 * THE BOUND. While the queue is full, the engine drops the messages that bring new commands, as a network might.
 * Heartbeats, promises and reads go on. The commands that the core has voted for already are still queued, so the queue
 * can exceed its bound by these.
 *
 * VOTES FIRST. A command waits until this member's record of it is durable. Otherwise a crash could leave a machine
 * with a command that its journal lacks, and no new cluster could be recovered from this member.
 *
 * THE POSITION (struct decree_position) says how far the machine has got. Its field `owner` is the number of the data
 * directory. Its field `history` is a checksum of all commands. That begins as 0, and each command changes it to
 *
 *     (history + slot) * 0x9e3779b97f4a7c15 + quick_checksum(the command's bytes), modulo 2^64
 *
 * A switch of the version changes the history too, with the new version in place of the checksum. So a position also
 * determines the machine's version. After a start, the machine is told its version when the log reaches its position.
 *
 * A start finds the machine's position at one of these places:
 *
 *     before the checkpoint     The machine lacks its state. The member takes no new command, and asks its peers for a state.
 *     within the journal        The machine gets the later commands.
 *     beyond the journal        The machine gets the later commands, after the peers have sent those that the journal lacks.
 *
 * In the last two cases, the log must have the machine's history when it reaches that position, or the node ends. A
 * member that has diverged is treated as in the first case.
 */
#ifndef DECREE_MEMBER_APPLIER_H
#define DECREE_MEMBER_APPLIER_H

#include "annex.h"
#include "compare.h"
#include "log_core.h"
#include "machine_job.h"
#include "versions.h"

#define APPLIER_VOTES_MAX 16u
#define APPLIER_HEAD_BYTES 20u

struct apply_item {
    enum job_kind kind; /* 0 means that the item is a read or an answer, which needs no job. */
    /* For a command or a switch of the version, this is its slot. For other items it is the last
     * slot that the core had delivered. */
    decree_slot slot;
    /* The meaning depends on `kind`. For a command or a switch of the version, it is the
     * `history` of struct decree_position. For a read, it is the read's id. For an answer,
     * it is the id of its session. For a digest, it is
     * applier.digest_version at the time of the request. */
    uint64_t number;
    struct decree_command command; /* the item holds a reference on the value */
    uint32_t place;                /* of a request's result (sessions.h), or 0 */
    int error;                     /* of an answer */
    uint64_t now_ms;               /* of a command */
    bool is_wake_up;
    uint32_t from, version; /* versions of the machine, as in struct machine_job */
};

/* Describes one append to the journal whose records are not durable yet. */
struct pending_votes {
    decree_lsn lsn;
    decree_slot first;
};

enum stream_state {
    STREAM_NONE = 0,
    STREAM_GIVE_WAITS, /* A stream to a peer waits until the machine has begun to save its state. */
    STREAM_GIVES,
    STREAM_GIVEN, /* The buffer has the last bytes, or the save has failed. */
    STREAM_TAKES,
    STREAM_TAKEN /* All bytes have come from the peer, and JOB_LOAD_END is queued. */
};

/* A transfer of the machine's state. The code calls sending to a peer a "give", and receiving from
 * a peer a "take". */
struct applier_stream {
    enum stream_state state;
    /* The engine has ended this stream to a peer. */
    bool is_ended;
    /* The job that begins to load the peer's state is queued, or done. */
    bool is_begun;
    /* A job is using the buffer, or is about to use it. */
    bool is_lent;
    int error;
    uint8_t *buffer;
    /* When sending, the engine has yet to read the bytes [at, size) of the buffer. When receiving,
     * it has written `size` bytes into it. */
    size_t at, size;
    uint64_t bytes; /* the size that save_begin has reported */
    uint8_t head[APPLIER_HEAD_BYTES];
    size_t head_at;
};

struct applier {
    const struct view *view;
    struct effects *out;
    struct log_core *log;
    struct compare *compare;
    struct replay_check *replay;
    const struct versions *versions;

    struct engine_disk config;
    struct decree_position last; /* the position after the last decided command */
    /* The machine's files were at this position when they were opened. It becomes all zeros once
     * the log has reached that position. */
    struct decree_position found;
    decree_slot machine_slot; /* the slot of the machine's last command */
    uint64_t wake_ms;         /* what its wake_at has last returned */
    bool lacks_state;
    uint64_t warn_ns;
    bool has_failed;
    struct machine_trouble trouble;

    struct apply_item *items; /* The queue, as a ring buffer. */
    uint32_t first, count, capacity;
    uint32_t commands;
    uint64_t bytes;
    struct pending_votes votes[APPLIER_VOTES_MAX];
    uint32_t vote_count;

    struct machine_job job;
    bool is_running;
    uint64_t moved_ns;  /* when the last job ended */
    uint32_t job_items; /* The running job covers this many items at the head of the queue. */
    uint32_t entries_capacity;

    uint32_t syncs, enters; /* the numbers of JOB_SYNC and JOB_ENTER in the queue */
    /* When the queued syncs are done, the machine's durable state is at this position or a later
     * one. */
    struct decree_position synced;
    decree_slot synced_for_peer; /* the same, for applier_prepare_checkpoint() */
    struct engine_checks checks;
    uint64_t digest, digest_version; /* `digest` is for the state after digest_slot. */
    decree_slot digest_slot, digest_asked;
    struct applier_stream stream;
    uint8_t head[APPLIER_HEAD_BYTES]; /* the head of the checkpoint that is being loaded */
    size_t head_at;
};

/* Opens the machine. The caller must have set the fields from `view` to `versions`, and
 * view->metadata. If this call or a later one fails, it sets has_failed. If the node has already
 * started, the failure also ends the node. */
void applier_open(struct applier *applier, const struct engine_disk *config,
                  const struct decree_machine_versions *versions);

/* Waits for the running job, and closes the machine. Completes no request. */
void applier_close(struct applier *applier);

/* Applies everything that is queued. Call it before the node starts. */
void applier_drain(struct applier *applier);

/* Does the same, but only until the awaited note (replay_check.h) is checked. */
void applier_drain_to_note(struct applier *applier);

/* Completes the running job, for a member that closes. Later jobs run on the caller's thread. */
void applier_leave_runner(struct applier *applier);

/* Notes that these records were appended to the journal. `lsn` is the number of the last one.
 * Returns true if they need a sync. */
bool applier_on_records(struct applier *applier, const struct decree_record *records,
                        uint32_t count, decree_lsn lsn);

/* applier_on_command() queues a decided command for the machine. applier_on_read() queues a read,
 * which is answered after all earlier commands. `unwrapped` may be NULL. */
void applier_on_command(struct applier *applier, const struct decree_pvalue *decision,
                        const struct unwrapped *unwrapped, uint64_t now_ms);
void applier_on_read(struct applier *applier, uint64_t name);

/* Queues the completion of this node's wrapped command, if the machine does not get that. The decision
 * has no value. */
void applier_on_answer(struct applier *applier, const struct decree_pvalue *decision,
                       const struct unwrapped *unwrapped);

/* Queues a switch of the machine to `version`, which was decided in this slot. The program must be
 * able to run that version. view->version still has the earlier one. */
void applier_on_switch(struct applier *applier, decree_slot slot, uint32_t version);

/* Sets the log's position to that of the checkpoint which the node has loaded. */
void applier_on_checkpoint(struct applier *applier, struct decree_position position);

/* Returns false if the member must take no further command. is_own means that the command comes
 * from the member's own program. */
bool applier_has_room(const struct applier *applier, bool is_own);

/* Returns false while the state machine's own files have no state that a restart could use. */
bool applier_is_whole(const struct applier *applier);

/* Returns a copy of `checks` whose digest function queues a job, and does not call the machine
 * directly. Members use the digest to compare their states. */
struct engine_checks applier_wrap_checks(struct applier *applier,
                                         const struct engine_checks *checks);

/* Finishes the running job if it is done, calls the completions, and starts the next job. */
void applier_turn(struct applier *applier);
bool applier_is_due(const struct applier *applier);

/* These two are exported only for applier_state.c. applier_push() queues an item. It returns
 * false if the applier has failed, or fails now for lack of memory. */
bool applier_push(struct applier *applier, struct apply_item item);
void applier_end_stream(struct applier *applier);

#endif
