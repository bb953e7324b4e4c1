/* SPDX-License-Identifier: MIT */
/* journal_schedule.h -- decides what the journal writes, syncs, reads, deletes and reports, and when. It is pure: it
 * has no thread, lock, clock or file. Threads carry it out (journal_thread.h), and so does the simulator.
 *
 *     owner    -- append, fetch, ... -->  schedule  -- next: a job -->  writer, maker of segments,
 *              <-- news ----------------            <-- done --------   maker of checkpoints
 *
 * Each worker has one job at a time, and takes those that are due in a round, so no kind of job starves another.
 * While one batch is synced new records pile up, and the next batch takes all of them. Records that nobody waits
 * for are part of the next batch, or are written alone after idle_ns.
 *
 * Nothing is reported durable before it is. Only `synced` is reported, and synced <= written <= appended.
 *
 *  1. `written` grows only by the records of a write that has succeeded. After a failed write the same records are
 *     written again, and no later ones before them.
 *  2. `synced` grows only when a sync has succeeded, or a direct write, which is a sync too. Only one of the writer
 *     and the owner uses the segments at a time. So no write ends during a sync, and a sync covers all that is
 *     written. A direct write covers only its own records, so it begins only when synced == written.
 *  3. After a failed sync, of any file, pages may be lost although they look clean. So the schedule fails: it begins
 *     no further write or sync.
 *  4. The file "members" is written when the records before it are durable, and a fetch reads when they are written.
 *
 * A cut removes only what no start needs. It deletes segments that have only records before a first_lsn.
 *
 *  5. The owner finishes a checkpoint only when all that must outlive the cut is durable, from first_lsn on.
 *  6. A first_lsn reaches a cut only after the last step of its checkpoint has succeeded. By then the file is durable
 *     under its name, so each later start loads it or a later one, and reads no record before first_lsn. A checkpoint
 *     that has failed may have its name all the same. That is harmless, because nothing was deleted for it.
 *  7. A full disk changes only how much is kept: the segments that a cut has left for peers give way, and so does a
 *     checkpoint without a name. A write that waits for space delays no cut, because the cut may free that space.
 *     The file of a segment is reused only if a cut without spares would delete it at that moment.
 *  8. The checkpoint before loses its bytes only after its name, and only if no peer's reader has it or may open it.
 */
#ifndef DECREE_STORE_JOURNAL_SCHEDULE_H
#define DECREE_STORE_JOURNAL_SCHEDULE_H

#include "checkpoint_policy.h"
#include "journal.h"
#include "store_error.h"

#define SCHEDULE_NEVER UINT64_MAX
#define SCHEDULE_FETCHES_MAX 64u
#define SCHEDULE_SENDS_MAX 128u

struct schedule_limits {       /* a simulation is short and small, so it has smaller ones */
    uint64_t idle_ns;          /* records that nobody waits for are written after this time */
    uint64_t second_ns;        /* the unit of the pauses after failures */
    uint64_t hold_ns;          /* a checkpoint stays open for a peer that is silent for so long */
    uint64_t checkpoint_bytes; /* see journal_thread.h */
    uint64_t weight;           /* see checkpoint_policy.h */
    uint64_t tail_bytes;       /* of replaced segments stay, for members that are a little behind */
    uint64_t spare_bytes;      /* more of them stay until they are reused; 0: none is reused */
    uint64_t fill_bytes;       /* of zeros in one step */
    uint32_t hasty_records;    /* in idle_ns; then segments get no zeros; 0: no number is so high */
    uint32_t fetch_slots;      /* in one answer, at most */
    bool may_go_back;          /* see journal_thread.h */
};

enum worker { WORKER_OWNER = 1, WORKER_WRITER, WORKER_SEGMENTS, WORKER_CHECKPOINTS, WORKERS_END };

enum job_type {
    JOB_NONE = 0,
    JOB_DIRECT, /* the owner's: writes and syncs a small batch without waiting */
    /* The writer's, in the order of its round. */
    JOB_FAIL,         /* closes the journal to all writes, and logs why */
    JOB_MAKE_ROOM,    /* deletes all segments that a checkpoint has replaced */
    JOB_TAKE_SEGMENT, /* the maker of segments is done with its order */
    JOB_WRITE,        /* one frame */
    JOB_SYNC,
    JOB_MEMBERS,
    JOB_FETCH,
    JOB_SEND,        /* reads a piece of a checkpoint for a peer */
    JOB_END_SENDING, /* closes that checkpoint */
    JOB_PERMIT,      /* notes in the identity that checkpoints are permitted */
    JOB_CUT,         /* deletes a few of the replaced segments */
    JOB_SEAL,
    JOB_ORDER_SEGMENT,
    /* Those of the maker of segments. */
    JOB_DROP_SEGMENT,
    JOB_FILL, /* one step of segment.h */
    /* Those of the maker of checkpoints. */
    JOB_DROP_CHECKPOINT,
    JOB_PIECE,
    JOB_FINISH /* one step of checkpoint.h */
};

struct fetch_order {
    struct decree_fetch fetch;
    decree_lsn after; /* records up to this one must be written first */
};

struct send_order {
    decree_node_id to;
    uint64_t digest, offset;
    bool reopens; /* the latest checkpoint takes the place of the open one */
};

struct members_order {
    struct journal_members members; /* contents NULL: none */
    decree_lsn after;               /* records up to this one must be durable first */
};

struct cut_order {
    decree_lsn first_lsn; /* 0: as for the cut before */
    uint64_t again_bytes, tail_bytes, spare_bytes;
};

struct checkpoint_order {
    const struct decree_value *piece; /* borrowed until the news has its report; NULL: finish */
    bool first;                       /* the piece begins a file */
    struct cut_order cut;             /* follows when it is finished */
    uint64_t read_number;             /* see checkpoint_writer_step() */
};

struct job_outcome {
    int result;
    uint32_t count; /* of the records that were written */
    uint64_t bytes; /* of the frame, the deleted segments, the zeros so far, or the checkpoint */
    bool is_direct, wants_segment; /* the journal, after a write */
    bool lacks_segment;            /* the frame needs the segment that is being made */
    bool is_complete;              /* the segment or the checkpoint, or the order of a segment */
    bool is_named;                 /* the checkpoint counts */
    bool has_flushed;              /* the step has kept the disk busy */
    bool is_damaged;               /* the checkpoint that is sent */
    uint64_t number, digest;       /* of that checkpoint; 0: none is open */
    struct journal_sizes sizes;    /* after a sync, a fetch or a cut */
};

struct job {
    enum job_type type;
    uint64_t began_ns;
    union {
        struct {
            const struct decree_record *records;
            uint32_t count;
            bool has_order; /* a segment is being made */
        } write;
        struct {
            uint64_t batch_ns, count; /* the beginning of the first write; the number of records */
        } sync;
        struct {
            uint64_t bytes;
            bool hurries;
        } fill;
        struct members_order members;
        struct fetch_order fetch;
        struct send_order send;
        struct cut_order cut; /* for the order of a segment too */
        struct checkpoint_order checkpoint;
        const struct store_error *failure;
        bool is_made; /* the segment to take */
    } u;
    struct job_outcome outcome; /* the worker fills it in, and the error if the result is not 0 */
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
        enum job_type turn;       /* its round continues here */
        uint64_t asleep_until_ns; /* 0: it is awake, or was asked to wake */
    } workers[WORKERS_END];
    unsigned wakes; /* a bit for each worker that has to be woken; the caller clears them */
    struct journal_state state;
    bool is_direct, is_stopping, is_dead;
    struct store_error failure; /* code 0: none; written once */

    struct record_list queued, batch;
    uint32_t batch_written; /* so many of its records */
    decree_lsn appended, written, synced, sync_wanted;
    decree_lsn write_wanted;         /* without a sync; see schedule_write() */
    uint64_t queued_ns, unsynced_ns; /* the arrival of the oldest queued and unsynced record */
    uint64_t batch_ns, synced_ns;
    uint64_t written_bytes; /* of all frames since the start */
    bool is_unsealed;
    struct {
        decree_lsn lsn; /* was synced ... */
        uint64_t ns;    /* ... at this time */
        bool is_hasty;  /* before that */
    } pace;

    struct {
        struct store_error error; /* of the last write; code 0: it has succeeded */
        uint64_t again_ns, pause_ns;
        bool needs_room, is_stuck, is_news;
    } trouble;
    struct {
        enum segment_state state;
        bool is_awaited;
        bool is_missed;  /* the start has found none */
        uint64_t due_ns; /* of the next step; after a failure, of the next order */
        uint64_t filled,
            journal_bytes; /* written since the order, by the maker and by the writer */
    } segment;
    struct {
        struct checkpoint_order order;
        enum job_type type; /* of the order; JOB_NONE: there is none, or it is carried out */
        bool is_named, is_cancelled, is_news;
        uint64_t due_ns, bytes;
        struct store_error error; /* for the news; code 0: none */
    } checkpoint;
    struct {
        uint64_t number, bytes, asked_ns; /* number 0: no checkpoint is open */
        decree_node_id to;                /* the last peer that has asked for more of it */
    } sending;
    struct fetch_order fetches[SCHEDULE_FETCHES_MAX];
    struct send_order sends[SCHEDULE_SENDS_MAX];
    uint32_t fetch_count, send_count;
    struct members_order members;
    struct cut_order cut;
    decree_lsn needed_lsn; /* with the last checkpoint */
    uint64_t kept_bytes;   /* of replaced segments, for peers that get a stream */
    bool wants_permit;
    bool may_have_spares;
    bool is_upgraded; /* the last checkpoint that was begun is none for earlier releases */
    uint64_t members_ns, permit_ns, cut_ns; /* the earliest times of these jobs */

    /* Only the owner changes these fields and its job, so it reads them without a lock. */
    bool is_flushed;   /* see journal_thread.h */
    bool flush_is_due; /* a sync is wanted, and the writer was not woken */
    uint32_t direct_refusals;
    uint64_t direct_ns; /* the earliest time of a direct write */
    struct checkpoint_policy policy;
};

struct schedule_start { /* a journal that is open, with all records durable */
    decree_lsn lsn, needed_lsn;
    uint64_t checkpoint_bytes;
    struct journal_state state;
    bool is_direct, is_flushed;
};

struct schedule_news {
    decree_lsn synced, released; /* the values up to `released` have been returned */
    bool has_trouble, has_report;
    struct store_error trouble; /* code 0: the journal writes again; fatal: it has failed */
    struct store_error report;  /* of the last order for a checkpoint; code 0: it is carried out */
    uint64_t checkpoint_bytes;  /* with it, if the checkpoint is finished */
};

/* The writer counts as awake. */
void schedule_init(struct journal_schedule *schedule, const struct schedule_limits *limits,
                   const struct schedule_start *start);
void schedule_release(struct journal_schedule *schedule);

/* ---- the owner's requests; see journal.h ---- */

/* The values stay borrowed until the news reports their records. Returns false if the journal has failed. */
bool schedule_append(struct journal_schedule *schedule, const struct decree_record *records,
                     uint32_t count, decree_lsn sync_lsn, uint64_t now_ns);

/* Has the queued records written, to release their values, although nobody waits for a sync. The caller wakes the writer. */
void schedule_write(struct journal_schedule *schedule);

void schedule_fetch(struct journal_schedule *schedule, const struct decree_fetch *fetch);
void schedule_send(struct journal_schedule *schedule, const struct send_order *order);
void schedule_keep_tail(struct journal_schedule *schedule, uint64_t bytes);
void schedule_trim(struct journal_schedule *schedule); /* see journal_thread_trim() */
void schedule_permit(struct journal_schedule *schedule);
void schedule_checkpoint(struct journal_schedule *schedule, const struct checkpoint_order *order);

/* Takes over the only reference to the contents. */
void schedule_members(struct journal_schedule *schedule, const struct journal_members *members);

/* Returns true if the last contents for the file "members" are durable. */
bool schedule_has_kept_members(const struct journal_schedule *schedule);

/* The journal fails, because a request has found no memory. */
void schedule_lack_memory(struct journal_schedule *schedule);

/* The workers write what is queued if the disk lets them, drop what is unfinished, and end. */
void schedule_stop(struct journal_schedule *schedule);

/* For an owner with flush_is_due and no job: returns a JOB_DIRECT, or else leaves the records to the writer. */
struct job *schedule_flush(struct journal_schedule *schedule, uint64_t now_ns);

/* A call for that job has taken this time. Returns true if it was so long that the writer takes over for a while. */
bool schedule_note_wait(struct journal_schedule *schedule, uint64_t began_ns, uint64_t now_ns);

/* For the owner, after it was woken. */
void schedule_take_news(struct journal_schedule *schedule, struct schedule_news *ret_news);

/* ---- the workers ---- */

/* Returns the worker's next job. NULL: the worker has ended, or sleeps until asleep_until_ns or a wake. It may ask
 * earlier. */
struct job *schedule_next(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns);
bool schedule_has_ended(const struct journal_schedule *schedule, enum worker worker);

/* The worker's job has its outcome. */
void schedule_done(struct journal_schedule *schedule, enum worker worker, uint64_t now_ns);

#endif
