/* SPDX-License-Identifier: MIT */
/* applier.h -- queues commands and other work for a machine on disk (decree/disk.h).
 *
 *     decisions, reads,                  one job at a time         between two jobs
 *     syncs, digests,    -->  queue  -->  (machine_runner.h)  -->  completions
 *     saves and loads
 *
 * The rest of the engine treats a command as applied when it is in the queue. Whatever needs the state after a slot
 * waits in the queue behind that slot's command. So a checkpoint is complete only after its sync, and the journal is
 * never cut beyond the machine's durable slot.
 *
 * THE BOUND. While the queue is full, the engine drops the messages that bring new commands, as a network might. So the
 * queue exceeds its bound by the votes that the core had at that moment. Heartbeats, promises and reads go on.
 *
 * VOTES FIRST. A command waits until this member's record of it is durable. Otherwise a crash could leave a machine
 * with a command that its journal lacks, and no new cluster could be recovered from this member.
 *
 * THE POSITION. Its owner is the number of the data directory. Its history begins with 0, and each command changes it to
 *
 *     (history + slot) * 0x9e3779b97f4a7c15 + quick_checksum(the command's bytes), modulo 2^64
 *
 * A switch of the version is a step with a position too, and has the new version in place of the checksum. So the machine's
 * version is the one in force at its position, and the machine hears it when the log has arrived there.
 *
 * A start finds the machine at one of these places:
 *
 *     before the checkpoint     it lacks its state: the member takes no new command, and asks its peers for a state
 *     within the journal        it gets the later commands
 *     beyond the journal        likewise, when the peers have sent the earlier ones
 *
 * In the last two cases the log must arrive at the machine's history, or the node ends. The state of a member that has
 * diverged counts as lacking.
 */
#ifndef DECREE_MEMBER_APPLIER_H
#define DECREE_MEMBER_APPLIER_H

#include "compare.h"
#include "log_core.h"
#include "machine_job.h"
#include "versions.h"

#define APPLIER_VOTES_MAX 16u
#define APPLIER_HEAD_BYTES 20u

struct apply_item {
    enum job_kind kind; /* 0 stands for a read */
    /* For an item with a position, this is its slot. Otherwise it is the last slot that the core
     * had delivered. */
    decree_slot slot;
    /* Depending on the kind, this is a position's history, a read's name, or a digest's version. */
    uint64_t number;
    struct decree_command command; /* the item holds a reference on the value */
    uint32_t from, version;        /* versions of the machine, as in struct machine_job */
};

/* The records of one append, which are not durable yet. */
struct pending_votes {
    decree_lsn lsn;
    decree_slot first;
};

enum stream_state {
    STREAM_NONE = 0,
    STREAM_GIVE_WAITS, /* The stream waits for the job that begins the save. */
    STREAM_GIVES,
    STREAM_GIVEN, /* the buffer has the last bytes, or the save has failed */
    STREAM_TAKES,
    STREAM_TAKEN /* the job that ends the load is in the queue */
};

/* The stream of a state to a peer (a give) or from a peer (a take). */
struct applier_stream {
    enum stream_state state;
    /* The engine has ended this stream to a peer. */
    bool is_ended;
    /* The job that begins to load the peer's state is queued, or done. */
    bool is_begun;
    bool is_lent; /* a job uses the buffer, or is about to */
    int error;
    uint8_t *buffer;
    /* In a give, [at, size) is not read by the engine yet. In a take, the engine has written `size`
     * bytes. */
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
    const struct versions *versions;

    struct engine_disk config;
    struct decree_position last; /* the position after the last decided command */
    /* This is the position at which open has found the machine. It becomes all zeros once the log
     * has reached it. */
    struct decree_position found;
    decree_slot machine_slot; /* the slot of the machine's last command */
    bool lacks_state;
    uint64_t warn_ns;
    bool has_failed;
    struct machine_trouble trouble;

    struct apply_item *items; /* a ring */
    uint32_t first, count, room;
    uint32_t commands;
    uint64_t bytes;
    struct pending_votes votes[APPLIER_VOTES_MAX];
    uint32_t vote_count;

    struct machine_job job;
    bool is_running;
    uint64_t moved_ns;  /* when the last job ended */
    uint32_t job_items; /* The running job covers this many items at the head of the queue. */
    uint32_t entries_room;

    uint32_t syncs; /* the number of syncs in the queue */
    /* When the queued syncs are done, the machine's durable state is at this position or a later
     * one. */
    struct decree_position synced;
    struct engine_checks checks;
    uint64_t digest, digest_version; /* the digest is that of the state after digest_slot */
    decree_slot digest_slot, digest_asked;
    struct applier_stream stream;
    uint8_t head[APPLIER_HEAD_BYTES]; /* the head of the checkpoint that is being loaded */
    size_t head_at;
};

/* Opens the machine. The caller has set the first five pointers, and the view has its standing. If
 * this call or a later one fails, has_failed is set, and a started node ends. */
void applier_open(struct applier *applier, const struct engine_disk *config,
                  const struct decree_machine_versions *versions);

/* Waits for the running job, and closes the machine. Completes no request. */
void applier_close(struct applier *applier);

/* Applies everything that is queued. Call it before the start. */
void applier_drain(struct applier *applier);

/* Reports that these records are appended, and that the last has this lsn. Returns true if they
 * need a sync. */
bool applier_on_records(struct applier *applier, const struct decree_record *records,
                        uint32_t count, decree_lsn lsn);

/* The first function queues a decided command for the machine. The second queues a read, which is
 * answered after all earlier commands. */
void applier_on_command(struct applier *applier, const struct decree_pvalue *decision);
void applier_on_read(struct applier *applier, uint64_t name);

/* Reports that a switch to a version that the program can run is decided in this slot. The view
 * still has the earlier version. */
void applier_on_switch(struct applier *applier, decree_slot slot, uint32_t version);

/* Reports the position at which the checkpoint of a start ends. */
void applier_on_checkpoint(struct applier *applier, struct decree_position position);

/* Returns false if the member must take no further command. is_own means that the command comes
 * from the member's own program. */
bool applier_has_room(const struct applier *applier, bool is_own);

/* Returns false while the machine's files have no state that a restart could use. */
bool applier_is_whole(const struct applier *applier);

/* Returns a copy of `checks` whose digest function runs through the queue, for the comparison of
 * members. */
struct engine_checks applier_wrap_checks(struct applier *applier,
                                         const struct engine_checks *checks);

/* Ends the job that is done, calls completions, and starts the next job. */
void applier_turn(struct applier *applier);
bool applier_is_due(const struct applier *applier);

/* These are for applier_state.c. applier_push() returns false if the applier has failed, or fails
 * now for lack of memory. */
bool applier_push(struct applier *applier, struct apply_item item);
void applier_end_stream(struct applier *applier);

#endif
