/* SPDX-License-Identifier: MIT */
/* journal_schedule.h -- decides what the journal writes, syncs, reads, deletes and reports, and when. It is pure: it
 * has no thread, lock, clock or file. Threads carry it out (journal_thread.h), and so does the simulator.
 *
 *     owner    -- append, fetch, ... -->  schedule  -- next: a job -->  writer, maker of segments,
 *              <-- news ----------------            <-- done --------   maker of checkpoints
 *
 * Each worker has one job at a time. It serves the kinds of jobs round-robin, so no kind starves
 * another. While one batch is synced new records pile up, and the next batch takes all of them.
 * Records for which nobody has asked for a sync join the next batch, or are written after idle_ns
 * if no batch comes.
 *
 * Nothing is reported durable before it is. Only `synced` is reported, and synced <= written <= appended.
 *
 *  1. `written` grows only by the records of a write that has succeeded. After a failed write the same records are
 *     written again, and no later ones before them.
 *  2. `synced` grows only when a sync has succeeded, or a direct write, which is a sync too. The writer and the owner
 *     never use the segments at the same time. So no write ends during a sync, and a sync covers all that is
 *     written. A direct write covers only its own records, so it begins only when synced == written.
 *  3. After a failed sync, of any file, pages may be lost although they look clean. So the schedule fails: it begins
 *     no further write or sync.
 *  4. The file "members" is written only when the records that were appended before it are durable. A fetch runs
 *     only when the records that were appended before it are written.
 *
 * A cut deletes the segments that have only records before a checkpoint's first_lsn. It never removes anything that
 * a restart needs:
 *
 *  5. The owner finishes a checkpoint only when all records that must outlive the cut are durable, at lsns from
 *     first_lsn on.
 *  6. A cut uses a first_lsn only after the last step of its checkpoint has succeeded. By then the file is durable
 *     under its final name, so each later start loads it or a later one, and reads no record before first_lsn.
 *     A checkpoint that has failed may have got its final name too. That is harmless, because nothing was deleted.
 *  7. A full disk changes only how much is kept. The replaced segments that were kept for peers are deleted, and so
 *     is a checkpoint that does not have its final name yet. A write that waits for space delays no cut, because the
 *     cut may free that space. The file of a segment is reused only if a cut that keeps no spares would delete it at
 *     that moment.
 *  8. The previous checkpoint's file is shrunk only after its name was deleted, and only if no reader for a peer has
 *     it open or may be opening it.
 *
 * A durable record is of no use if a restart does not find its file:
 *
 *  9. The files are checked every check_ns, by a worker for which no batch waits. A missing checkpoint counts as a
 *     damaged one, so a new one is due. The writer renews other files. While a file is lost, no other job writes or
 *     deletes, so nothing more is reported durable.
 */
#ifndef DECREE_JOURNAL_JOURNAL_SCHEDULE_H
#define DECREE_JOURNAL_JOURNAL_SCHEDULE_H

#include "checkpoint_policy.h"
#include "journal.h"
#include "store_error.h"

#define SCHEDULE_NEVER UINT64_MAX
#define SCHEDULE_FETCHES_MAX 64u
#define SCHEDULE_SENDS_MAX 128u

/* The limits of the schedule. A simulation is short and small, so it uses smaller ones. */
struct schedule_limits {
    uint64_t idle_ns; /* records that nobody waits for are written after this time */
    /* The length of one second, which a simulation may shorten. The pauses before retries are
     * multiples or fractions of it. */
    uint64_t second_ns;
    uint64_t check_ns; /* the time between two checks of the files; 0: there are none */
    /* A checkpoint that is being sent stays open until the peer has been silent for this long. */
    uint64_t hold_ns;
    /* If not 0, a checkpoint is due when the journal has grown by this much. With 0, the
     * threshold depends on the size of the last checkpoint. */
    uint64_t checkpoint_bytes;
    /* When deciding whether a checkpoint is due, each byte counts this many times; see
     * checkpoint_policy.h. */
    uint64_t weight;
    /* This many bytes of replaced segments are kept for members that are a little behind. */
    uint64_t tail_bytes;
    /* In addition to tail_bytes, this many bytes of replaced segments are kept, so that their files
     * can be reused. With 0, no file is reused. */
    uint64_t spare_bytes;
    uint64_t fill_bytes; /* One step of preparing a new segment writes this many zeros. */
    /* If this many records arrive within idle_ns, new segments are only allocated, and not filled
     * with zeros. 0 turns this rule off. */
    uint32_t hasty_records;
    /* For the rule of hasty_records, every this many written bytes count as one extra record. With
     * 0, the bytes are ignored. */
    uint32_t record_bytes;
    uint32_t fetch_slots; /* One answer to a fetch has at most this many slots. */
};

enum worker { WORKER_OWNER = 1, WORKER_WRITER, WORKER_SEGMENTS, WORKER_CHECKPOINTS, WORKERS_END };

enum job_type {
    JOB_NONE = 0,
    /* The owner's thread itself begins to write and sync a small batch, without waiting. */
    JOB_DIRECT,
    /* These are the writer's jobs, in the order in which it looks for them. */
    JOB_FAIL,         /* closes the journal to all writes, and logs why */
    JOB_RENEW,        /* writes missing files again */
    JOB_MAKE_ROOM,    /* deletes all segments that a checkpoint has replaced */
    JOB_TAKE_SEGMENT, /* takes over the next segment from the worker that made it */
    JOB_WRITE,        /* writes one frame */
    JOB_SYNC,
    JOB_MEMBERS,
    JOB_FETCH,
    JOB_SEND,        /* reads a piece of a checkpoint for a peer */
    JOB_END_SENDING, /* closes the checkpoint that was being sent */
    JOB_PERMIT,      /* records in the file "identity" that checkpoints are permitted */
    JOB_CUT,         /* deletes a few of the replaced segments */
    JOB_SEAL,
    JOB_ORDER_SEGMENT,
    /* These are the jobs of the worker that makes segments. */
    JOB_DROP_SEGMENT,
    JOB_FILL,  /* does one segment_step() */
    JOB_CHECK, /* does one file_watch_check() */
    /* These are the jobs of the worker that writes checkpoints. */
    JOB_DROP_CHECKPOINT,
    JOB_PIECE,
    JOB_FINISH /* does one checkpoint_writer_step() */
};

struct fetch_order {
    struct decree_fetch fetch;
    decree_lsn after; /* The fetch waits until the records up to this lsn are written. */
};

struct send_order {
    decree_node_id to;
    uint64_t digest, offset;
    bool reopens; /* Close the checkpoint that is open for sending, and open the latest one. */
};

struct members_order {
    /* members.contents is NULL if nothing is to be written. */
    struct journal_members members;
    decree_lsn after; /* The file is written only when the records up to this lsn are durable. */
};

struct cut_order {
    decree_lsn first_lsn; /* the first record that is needed; 0 keeps the previous value */
    uint64_t again_bytes, tail_bytes, spare_bytes;
};

struct checkpoint_order {
    /* The piece is borrowed until schedule_take_news() reports the result. NULL means that the
     * checkpoint is to be finished. */
    const struct decree_value *piece;
    bool first;           /* This piece is the first of a checkpoint file. */
    struct cut_order cut; /* the segments to delete when the checkpoint is finished */
    /* An older checkpoint that a reader has open; see checkpoint_writer_step(). */
    uint64_t read_number;
};

struct job_outcome {
    int result;
    uint32_t count; /* the number of records that were written */
    /* The size of what the job has handled: the written frame, the deleted segments, the zeros
     * written so far, or the checkpoint. */
    uint64_t bytes;
    /* After a write, these say whether the journal uses direct I/O, and whether it wants a new
     * segment. */
    bool is_direct, wants_segment;
    /* The write must wait for the next segment, which is still being prepared. */
    bool lacks_segment;
    /* The segment or the checkpoint is complete, or JOB_ORDER_SEGMENT has ordered a segment. */
    bool is_complete;
    bool is_named; /* The checkpoint has its final name, so a start would load it. */
    /* After this step, no written bytes of the checkpoint are only in the page cache. The worker
     * may then pause, to leave the disk to the journal. */
    bool has_flushed;
    bool is_damaged;    /* The latest checkpoint is damaged or missing. */
    bool wants_renewal; /* A check has missed a file that can be written again. */
    /* The number and the digest of the checkpoint that is being sent. They are 0 if none is
     * open. */
    uint64_t number, digest;
    struct journal_sizes sizes; /* The journal's sizes after JOB_SYNC, JOB_FETCH or JOB_CUT. */
};

struct job {
    enum job_type type;
    uint64_t began_ns;
    union {
        struct {
            const struct decree_record *records;
            uint32_t count;
            bool has_order; /* The next segment has been ordered, and is being made. */
        } write;
        struct {
            /* The time at which the batch's first write began, and the number of its records. */
            uint64_t batch_ns, count;
        } sync;
        struct {
            uint64_t bytes;
            bool hurries;
        } fill;
        struct members_order members;
        struct fetch_order fetch;
        struct send_order send;
        /* For JOB_CUT. JOB_ORDER_SEGMENT reads it too, to find an old segment to reuse. */
        struct cut_order cut;
        struct checkpoint_order checkpoint;
        const struct store_error *failure;
        bool is_made; /* For JOB_TAKE_SEGMENT: the segment was made. */
    } u;
    /* The worker fills this in, and also `error` if the result is not 0. */
    struct job_outcome outcome;
    struct store_error error;
};

struct record_list {
    struct decree_record *records;
    uint32_t count, capacity;
};

enum segment_state {
    SEGMENT_NONE = 0,
    SEGMENT_WANTED,
    SEGMENT_FILLING,
    SEGMENT_MADE,
    SEGMENT_FAILED
};

struct journal_schedule {
    struct schedule_limits limits;
    struct {
        struct job job;
        enum job_type turn;       /* the worker's search for a job continues at this type */
        uint64_t asleep_until_ns; /* 0 if the worker is awake, or was asked to wake */
    } workers[WORKERS_END];
    unsigned wakes; /* a bit for each worker that has to be woken; the caller clears them */
    struct journal_state state;
    bool is_direct, is_stopping, is_dead;
    /* Why the journal has failed. Its code is 0 until then. JOB_FAIL may find a deeper cause. */
    struct store_error failure;
    struct store_error loss; /* Its code is 0 unless a file is lost. */

    struct record_list queued, batch;
    uint32_t batch_written; /* the number of the batch's records that are written */
    decree_lsn appended, written, synced, sync_wanted;
    /* Records up to this lsn must be written, but need no sync; see schedule_write(). */
    decree_lsn write_wanted;
    /* When the oldest queued record arrived, and when the oldest unsynced record did. */
    uint64_t queued_ns, unsynced_ns;
    uint64_t batch_ns, synced_ns;
    uint64_t written_bytes; /* the size of all frames since the start */
    bool is_unsealed;
    struct {
        /* The last synced record when the rate of writes was last measured. The rate is measured
         * from time to time. */
        decree_lsn lsn;
        uint64_t bytes; /* the value of written_bytes at the last measurement */
        uint64_t ns;    /* the time of the last measurement */
        /* In the last measured interval, records arrived at least at the rate of
         * limits.hasty_records. */
        bool is_hasty;
    } pace;

    struct {
        struct store_error error; /* the error of the last write; its code is 0 after a success */
        uint64_t again_ns, pause_ns;
        bool needs_room, is_stuck, is_news;
    } trouble;
    struct {
        enum segment_state state;
        bool is_awaited;
        bool is_missed; /* No prepared segment existed when the journal was opened. */
        /* When the next step is due. After a failure, this is when a segment is ordered again. */
        uint64_t due_ns;
        /* `filled` counts the bytes written into this segment so far. journal_bytes counts the
         * bytes written to the journal in the same time. */
        uint64_t filled, journal_bytes;
    } segment;
    struct {
        struct checkpoint_order order;
        /* The job that carries out `order`. It is JOB_NONE if there is no order, or if the order
         * is done. */
        enum job_type type;
        bool is_named, is_cancelled, is_news;
        uint64_t due_ns, bytes;
        /* the error to report to the owner; its code is 0 if there was none */
        struct store_error error;
    } checkpoint;
    struct {
        /* The checkpoint that is open for sending: its number, its size, and when a peer last asked
         * for it. `number` is 0 while none is open. */
        uint64_t number, bytes, asked_ns;
        decree_node_id to; /* the peer that has last asked for a piece of this checkpoint */
    } sending;
    struct fetch_order fetches[SCHEDULE_FETCHES_MAX];
    struct send_order sends[SCHEDULE_SENDS_MAX];
    uint32_t fetch_count, send_count;
    struct members_order members;
    struct cut_order cut;
    decree_lsn needed_lsn; /* the first_lsn of the last checkpoint */
    /* This many bytes of the segments that a checkpoint has replaced are kept for peers that are
     * receiving a state. They need those records afterwards, to catch up. */
    uint64_t kept_bytes;
    bool wants_permit, wants_renewal;
    bool may_have_spares;
    /* The earliest times at which JOB_MEMBERS, JOB_PERMIT, JOB_CUT and JOB_CHECK may run. */
    uint64_t members_ns, permit_ns, cut_ns, check_ns;

    /* Only the owner's thread changes the following fields and the job of WORKER_OWNER, so it reads
     * them without a lock. */
    bool is_flushed; /* the owner calls flush(); see journal_thread.h */
    /* The owner has asked for a sync, which schedule_flush() has yet to start. The writer's thread
     * was not woken for it. */
    bool flush_is_due;
    uint32_t direct_refusals;
    uint64_t direct_ns; /* no direct write begins before this time */
    struct checkpoint_policy policy;
};

/* Describes a journal that is open, and whose records are all durable. */
struct schedule_start {
    decree_lsn lsn, needed_lsn;
    uint64_t checkpoint_bytes;
    struct journal_state state;
    bool is_direct, is_flushed;
};

struct schedule_news {
    /* The records up to `synced` are durable. The values of the records up to `released` are no
     * longer in use, so the owner may drop them. */
    decree_lsn synced, released;
    bool has_trouble, has_report;
    /* If has_trouble is set, this says why writes fail. A code of 0 means that writes succeed
     * again. If `fatal` is set, the journal has failed for good. */
    struct store_error trouble;
    /* This is the result of the last schedule_checkpoint(). The code 0 means success. */
    struct store_error report;
    uint64_t checkpoint_bytes; /* the size of the checkpoint, if it is now finished */
};

/* Sets up the schedule. The writer counts as awake at first, and so does the worker that checks files. */
void schedule_init(struct journal_schedule *schedule, const struct schedule_limits *limits,
                   const struct schedule_start *start);
void schedule_release(struct journal_schedule *schedule);

/* ---- the owner's requests; see journal.h ---- */

/* Queues records. Their values stay borrowed until schedule_take_news() reports them. Returns false
 * if the journal has failed. */
bool schedule_append(struct journal_schedule *schedule, const struct decree_record *records,
                     uint32_t count, decree_lsn sync_lsn, uint64_t now_ns);

/* Asks for the queued records to be written now, although nobody waits for a sync. Their values
 * can then be released sooner. The caller wakes the writer. */
void schedule_write(struct journal_schedule *schedule);

void schedule_fetch(struct journal_schedule *schedule, const struct decree_fetch *fetch);
void schedule_send(struct journal_schedule *schedule, const struct send_order *order);
void schedule_keep_tail(struct journal_schedule *schedule, uint64_t bytes);
/* Asks the writer to delete the old segments that are kept only for peers or for reuse. */
void schedule_trim(struct journal_schedule *schedule);
void schedule_permit(struct journal_schedule *schedule);
void schedule_checkpoint(struct journal_schedule *schedule, const struct checkpoint_order *order);

/* Queues new contents for the file "members", and takes over the only reference to them. */
void schedule_members(struct journal_schedule *schedule, const struct journal_members *members);

/* Returns true if the last contents for the file "members" are durable. */
bool schedule_has_kept_members(const struct journal_schedule *schedule);

/* Puts the journal into its failed state, because memory for a request could not be allocated. */
void schedule_lack_memory(struct journal_schedule *schedule);

/* Tells the workers to end. They first write the queued records if the disk allows that, and drop
 * unfinished segments and checkpoints. */
void schedule_stop(struct journal_schedule *schedule);

/* Starts the sync that the owner has asked for. Call it if flush_is_due is set and the owner has no
 * job. Returns a JOB_DIRECT for the owner, or NULL if nothing needs a sync or the writer's thread
 * gets the records. */
struct job *schedule_flush(struct journal_schedule *schedule, uint64_t now_ns);

/* Notes how long a JOB_DIRECT has blocked the owner's thread. Returns true if that was too long;
 * the writer's thread then does all writes for a while. */
bool schedule_note_wait(struct journal_schedule *schedule, uint64_t began_ns, uint64_t now_ns);

/* Returns what has happened since the last call. The owner calls it after it was woken. */
void schedule_take_news(struct journal_schedule *schedule, struct schedule_news *ret_news);

/* ---- the workers ---- */

/* Returns the worker's next job. NULL means that the worker has ended, or that it should sleep
 * until asleep_until_ns or until it is woken. A worker may call this again before that time. */
struct job *schedule_next(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns);
bool schedule_has_ended(const struct journal_schedule *schedule, enum worker worker);

/* Call this when the worker has filled in the outcome of its job. */
void schedule_done(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns);

#endif
