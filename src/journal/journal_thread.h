/* SPDX-License-Identifier: MIT */
/* journal_thread.h -- runs the journal on a real disk, with threads that carry out the jobs of
 * journal_schedule.h.
 *
 *     owner's thread                          the journal's threads
 *     append(), fetch()   -- queue -->        write, sync, read back
 *     journal_thread_poll()  <-- wake() --    the results
 *
 * When a write fails, the sink's trouble() gets the errno and a sentence. The batch is kept, and is tried
 * again until it succeeds, with pauses of up to one second.
 *
 * When a sync of any file fails, the page cache cannot be trusted any more. The journal has then failed: it
 * writes nothing more, and reports no further record as persisted. It also fails if it has no memory for a
 * record, or if a file stays lost (file_watch.h).
 */
#ifndef DECREE_STORE_JOURNAL_THREAD_H
#define DECREE_STORE_JOURNAL_THREAD_H

#include "histogram.h"
#include "journal.h"
#include "logger.h"

#include "disk_journal.h"

struct file_watch;
struct journal_thread;

struct journal_thread_options {
    struct journal_sink sink; /* called by journal_thread_poll() only; trouble may be NULL */
    /* This callback asks the owner to call journal_thread_poll() soon. Any of the journal's threads
     * may call it. Like uv_async_send(), it must not block or call back into the journal. */
    void (*wake)(void *context);
    void *wake_context;
    /* Lets the owner's thread begin small direct writes itself. An owner that sets this must
     * call the journal's flush() after its appends, and must poll whenever the eventfd
     * wake_descriptor is readable. */
    bool is_flushed;
    int wake_descriptor;
    /* This is called once, on the journal's thread, when the journal has failed. It is for an owner
     * that ends its process at once, and may be NULL. */
    void (*fatal)(void *context, const char *sentence);
    void *fatal_context;
    /* The journal lists its files here. With NULL, journal_thread_start() makes a watch of its own. */
    struct file_watch *watch;
    const char *other_file;      /* a further name in the directory to be watched, or NULL */
    const struct logger *logger; /* may be NULL */
    /* If not 0, a checkpoint is due when the journal has grown by this much. With 0, the
     * threshold depends on the size of the last checkpoint. */
    uint64_t checkpoint_bytes;
    bool has_no_threads; /* The owner does the work of the threads, with journal_thread_work(). */
};

/* Starts the threads. disk is open and recovered, and belongs to the journal from here on; on
 * failure it still belongs to the caller. Errors: NOMEM, IO. */
[[nodiscard]] int journal_thread_start(struct journal_thread **ret_thread,
                                       struct disk_journal *disk,
                                       const struct journal_thread_options *options);

/* Returns the interface for the engine. Its close() first writes and syncs the queued records,
 * if the disk allows that. It then joins the threads, drops all references, and frees the
 * journal. No callback is made during or after close(). */
struct journal *journal_thread_port(struct journal_thread *thread);

/* Measurements of the disk. Each batch that was made durable adds to them. */
struct journal_metrics {
    struct histogram sync_ns;       /* the time of the sync alone */
    struct histogram batch_ns;      /* the time of the write and the sync */
    struct histogram batch_records; /* how many records a sync made durable */
    uint64_t direct_batches;        /* batches that did not need the writer's thread */
    uint64_t written_bytes;         /* the size of all frames since the start */
    uint64_t journal_bytes;         /* the size of all segments in use */
    uint64_t replay_bytes;          /* the size of the records that a restart would read */
    /* the size of the latest checkpoint that was written or loaded since the start */
    uint64_t checkpoint_bytes;
};

/* Copies the metrics. Call it on the owner's thread. */
void journal_thread_metrics(struct journal_thread *thread, struct journal_metrics *ret_metrics);

/* Returns the sizes of the journal and of the latest checkpoint. Call it on the owner's thread. */
void journal_thread_sizes(const struct journal_thread *thread, uint64_t *ret_journal,
                          uint64_t *ret_checkpoint);

struct journal_growth {
    uint64_t grown_bytes; /* the number of bytes by which a checkpoint would shorten the journal */
    /* This is the size of the values that are appended, but may not have their space on the disk
     * yet. */
    uint64_t unsynced_bytes;
};

/* Returns how much the journal has grown. Call it on the owner's thread. */
struct journal_growth journal_thread_growth(const struct journal_thread *thread);

/* Deletes the segments that a checkpoint has replaced, and that stay only for peers or for reuse. */
void journal_thread_trim(struct journal_thread *thread);

/* Delivers what has happened since the last call, through the sink's persisted(), fetched() and
 * trouble(). Call it on the owner's thread, with or without a wake. It is cheap when nothing has
 * happened. Returns true if it has delivered anything other than trouble(). */
bool journal_thread_poll(struct journal_thread *thread);

/* For a journal with has_no_threads, this does some of the work that is due, and blocks on the
 * disk meanwhile. Returns the time at which more work is due. Any call of the journal's
 * interface may make work due earlier. */
uint64_t journal_thread_work(struct journal_thread *thread);

/* Returns why the journal has failed, or NULL if no poll has found a failure. Call it on the
 * owner's thread. */
const struct store_error *journal_thread_failure(const struct journal_thread *thread);

#endif
