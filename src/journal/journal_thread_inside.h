/* SPDX-License-Identifier: MIT */
/* journal_thread_inside.h -- what journal_thread.c and journal_checkpoint.c (the owner's side) and
 * journal_writer.c (the thread) share.
 *
 * Three kinds of fields: the owner's, the writer's, and the shared ones, which only the holder of
 * the mutex touches. No system call is made under the mutex. While the writer sleeps, the owner can
 * borrow its fields (journal_direct.c).
 */
#ifndef DECREE_STORE_JOURNAL_THREAD_INSIDE_H
#define DECREE_STORE_JOURNAL_THREAD_INSIDE_H

#include <pthread.h>
#include <stdatomic.h>

#include "checkpoint_burst.h"
#include "checkpoint_maker.h"
#include "journal_thread.h"
#include "segment_maker.h"

#define IDLE_NS UINT64_C(20000000) /* records that nobody waits for are written after this time */
#define FETCHES_MAX 64u
#define FETCH_SLOTS_MAX 4096u
#define PIECES_MAX 128u

struct record_list {
    struct decree_record *records;
    uint32_t count, capacity;
};

/* A reference to a value, released when its lsn is durable. */
struct held_value {
    decree_lsn lsn;
    struct decree_value *value;
};

struct fetch_order {
    struct decree_fetch fetch;
    decree_lsn after; /* records up to this one must be written first */
};

struct piece_order { /* of a checkpoint, for a peer */
    decree_node_id to;
    uint64_t digest, offset;
};

struct piece_answer {
    struct piece_answer *next;
    decree_node_id to;
    uint64_t digest, bytes, offset;
    uint32_t size;
    uint8_t data[];
};

struct fetch_answer {
    struct fetch_answer *next;
    decree_node_id to;
    uint32_t count;
    struct decree_pvalue pvalues[];
};

struct journal_thread {
    struct journal port;
    struct journal_thread_options options;
    pthread_t thread;

    /* The owner's. */
    struct held_value *held; /* a ring; its capacity is a power of two */
    uint64_t held_first, held_end, held_capacity;
    decree_lsn appended;
    decree_lsn delivered;
    bool flush_is_due;        /* a sync is wanted, and the writer was not signalled */
    uint32_t direct_refusals; /* in a row; see journal_direct.c */
    uint64_t direct_began_ns, direct_again_ns;
    struct checkpoint_maker checkpoints;
    bool makes_checkpoints; /* the maker runs; changed under the mutex, which the writer needs */
    struct decree_value *piece; /* the maker writes it; NULL: none */
    decree_lsn needed_lsn;      /* with the last checkpoint */
    uint64_t again_bytes;       /* of the last order to finish one */
    uint64_t rewritten_bytes;   /* the same, but not of a peer's state */
    uint64_t checkpoint_bytes;  /* of the last checkpoint */
    uint64_t checkpoint_after;  /* after a failure: wait until the journal has grown to this size */
    uint64_t checkpoint_after_ns; /* or, with an urgent one, until this time */
    uint64_t state_bytes;         /* of a checkpoint that began now; 0: unknown */
    struct burst burst;
    bool has_given_up;          /* see journal_give_up() */
    struct store_error failure; /* that a poll has found; code 0: none */

    /* Shared. */
    pthread_mutex_t mutex;
    pthread_cond_t work;
    bool stopping;
    bool is_lent; /* the owner has the writer's fields, and the queue; only the owner changes it */
    struct record_list queued;
    decree_lsn sync_wanted;
    uint64_t queued_since_ns; /* when the first of queued came */
    uint64_t asleep_until_ns; /* the end of the thread's wait; 0 while it is awake */
    struct fetch_order fetches[FETCHES_MAX];
    uint32_t fetch_count;
    decree_lsn persisted;
    struct fetch_answer *answers, **answers_end;
    struct piece_order pieces[PIECES_MAX];
    uint32_t piece_count;
    struct piece_answer *piece_answers, **piece_answers_end;
    struct journal_members members_queued; /* contents NULL: none */
    bool trouble_changed;
    struct store_error trouble;      /* code 0: none */
    struct store_error death_wanted; /* see journal_give_up(); code 0: none */
    struct journal_metrics metrics;
    bool permit_wanted;        /* checkpoints are to be permitted */
    uint64_t unpermitted_ns;   /* the owner's: since when a checkpoint is due and not permitted */
    bool unpermitted_is_known; /* likewise: a warning is in the log */
    decree_lsn cut_wanted;     /* the journal is to be cut here; 0: no */
    uint64_t cut_again_bytes;  /* with it */

    _Atomic uint64_t sending_number; /* the writer's, for the maker: see journal_sender.c */

    /* Written by the writer, read by the owner. */
    atomic_bool permitted;
    atomic_bool replays_damage; /* see disk_journal_replays_damage() */
    atomic_bool cutting;        /* set by the owner: the sizes below are about to change */
    atomic_bool
        damaged; /* the latest checkpoint could not be read; set until there is another one */
    _Atomic uint64_t replay_bytes; /* what a restart would read */
    _Atomic uint64_t journal_bytes;
    _Atomic uint64_t grown_bytes; /* of these, what was added since the last cut */

    /* The writer's. */
    struct disk_journal *disk;
    struct segment_maker maker;
    bool ordered;               /* the maker is making a segment */
    uint64_t order_again_ns;    /* after a failure: the time of the next order */
    uint64_t permit_again_ns;   /* likewise, for the permission of checkpoints */
    bool cutting_on;            /* segments are left to delete ... */
    uint64_t cut_again_ns;      /* ... at this time */
    uint64_t cut_bytes;         /* of the segments that were deleted so far */
    struct record_list writing; /* taken from queued */
    uint32_t writing_done;      /* so many of them are written */
    bool in_trouble;
    bool is_direct;          /* as the log says */
    bool dead;               /* a sync failed, or the last write while closing: no more writes */
    bool unsealed;           /* something was synced since the last seal */
    uint64_t synced_at_ns;   /* time of the last sync */
    uint64_t batch_began_ns; /* when the first unsynced record began to be written; 0: none */
    struct decree_pvalue *fetch_buffer;
    struct checkpoint_reader sending; /* what peers get, also when there is a later checkpoint */
    decree_node_id sending_to; /* the last peer that has asked for more of it, at this time */
    uint64_t sent_at_ns;
    struct journal_members members; /* taken from members_queued, and not yet written */
    uint64_t members_again_ns;      /* after a failure: the time of the next attempt */
};

void *journal_writer_run(void *argument);

/* journal_failure.c, for the owner and without the mutex: makes the journal fail. Later records are dropped. */
void journal_give_up(struct journal_thread *thread, const struct store_error *error);
void journal_give_up_for_memory(struct journal_thread *thread);

/* For the holder of the writer's fields: logs whether frames go past the page cache. */
void journal_log_writes(struct journal_thread *thread);

/* For the holder of the writer's fields: publishes the sizes; under the mutex, counts a batch that was
 * durable at synced_at_ns. */
void journal_note_size(struct journal_thread *thread);
void journal_count_batch(struct journal_thread *thread, uint64_t sync_began_ns,
                         uint64_t batch_began_ns, uint64_t records);

/* journal_direct.c: the function of the port; and a check for the end of the owner's own write. */
void journal_flush(struct journal *journal);
void journal_poll_direct(struct journal_thread *thread, bool wait);

/* journal_checkpoint.c: the functions of the port, what a poll delivers, and the end. */
void journal_permit_checkpoints(struct journal *journal);
void journal_note_state_size(struct journal *journal, uint64_t bytes);
bool journal_wants_checkpoint(struct journal *journal, bool is_smaller);
void journal_write_checkpoint(struct journal *journal, struct decree_value *piece, bool first);
void journal_finish_checkpoint(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes);
void journal_read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                             uint64_t offset);
void journal_poll_checkpoint(struct journal_thread *thread);
void journal_poll_pieces(struct journal_thread *thread);

/* journal_members.c: the function of the port. For the writer, under the mutex: when the file is to be
 * written, or UINT64_MAX; and taking the queued contents. Then, without the mutex, writing them. */
void journal_keep_members(struct journal *journal, const struct journal_members *members);
uint64_t journal_members_due_ns(const struct journal_thread *thread);
void journal_take_members(struct journal_thread *thread);
int journal_write_members(struct journal_thread *thread, struct store_error *ret_error);

/* journal_sender.c, on the writer's thread: reads a piece; closes the file when no peer has asked for a
 * while, and when that will be, or UINT64_MAX; the size of the checkpoint that a peer is getting, or 0. */
void journal_close_sending(struct journal_thread *thread);
uint64_t journal_sending_ends_ns(const struct journal_thread *thread);
void journal_answer_piece(struct journal_thread *thread, const struct piece_order *order);
uint64_t journal_sending_bytes(const struct journal_thread *thread);
void journal_stop_checkpoints(struct journal_thread *thread);

#endif
