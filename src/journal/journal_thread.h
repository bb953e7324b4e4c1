/* SPDX-License-Identifier: MIT */
/* journal_thread.h -- runs the journal on a real disk, with threads that carry out the jobs of
 * journal_schedule.h.
 *
 *     owner's thread                          the journal's threads
 *     append(), fetch()   -- queue -->        write, sync, read back
 *     journal_thread_poll()  <-- wake() --    what has become of it
 *
 * When a write fails, the sink's trouble() gets the errno and a sentence, the batch is kept and
 * tried again after a while, up to one second apart, until it works. When a sync of any file fails, what the
 * kernel holds cannot be trusted. The journal has then failed: it writes nothing more, and reports no
 * further record as persisted. It also fails if it has no memory for a record.
 */
#ifndef DECREE_STORE_JOURNAL_THREAD_H
#define DECREE_STORE_JOURNAL_THREAD_H

#include "histogram.h"
#include "journal.h"
#include "logger.h"

#include "disk_journal.h"

struct journal_thread;

struct journal_thread_options {
    struct journal_sink sink; /* called by journal_thread_poll() only; trouble may be NULL */
    /* This callback asks the owner to call journal_thread_poll() soon. Any of the journal's threads
     * may call it. Like uv_async_send(), it must not block or call back into the journal. */
    void (*wake)(void *context);
    void *wake_context;
    /* If this is set, the owner calls the journal's flush() after its appends, and polls when the
     * eventfd wake_descriptor is readable. The owner's thread then begins small direct writes
     * itself. */
    bool is_flushed;
    int wake_descriptor;
    /* This is called once, on the journal's thread, when the journal has failed. It is for an owner
     * that ends its process at once, and may be NULL. */
    void (*fatal)(void *context, const char *sentence);
    void *fatal_context;
    const struct logger *logger; /* may be NULL */
    /* A checkpoint is due when a restart would read this much of the journal. With 0, that depends
     * on the size of the last checkpoint. */
    uint64_t checkpoint_bytes;
    bool has_no_threads; /* The owner does the work of the threads, with journal_thread_work(). */
    /* Until all members are upgraded, an earlier release must be able to open the directory. So no segment is reused
     * until the owner writes a checkpoint that those releases cannot read either. */
    bool may_go_back;
};

/* Starts the threads. disk is open and recovered, and belongs to the journal from here on; on
 * failure it still belongs to the caller. Errors: NOMEM, IO. */
int journal_thread_start(struct journal_thread **ret_thread, struct disk_journal *disk,
                         const struct journal_thread_options *options);

/* Returns the interface for the engine. Its close() writes and syncs what is queued if the disk
 * lets it, joins the threads, drops all references and frees the journal; no callback comes from it
 * or after it. */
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
    uint64_t grown_bytes; /* A checkpoint would shorten the journal by so much. */
    /* This is the size of the values that are appended, but may not have their space on the disk
     * yet. */
    uint64_t unsynced_bytes;
};

/* Returns how much the journal has grown. Call it on the owner's thread. */
struct journal_growth journal_thread_growth(const struct journal_thread *thread);

/* Deletes the segments that a checkpoint has replaced, and that stay only for peers or for reuse. */
void journal_thread_trim(struct journal_thread *thread);

/* Delivers what has happened since the last call: persisted, fetched, trouble. Call it on the
 * owner's thread, with or without a wake. It is cheap when nothing has happened. Returns true if it
 * has delivered something. */
bool journal_thread_poll(struct journal_thread *thread);

/* For a journal with has_no_threads, this does some of the work that is due, and waits for the
 * disk. Returns the time at which more is due, unless the port is used before that. */
uint64_t journal_thread_work(struct journal_thread *thread);

/* Returns why the journal has failed, once a poll has found that; else NULL. Call it on the owner's
 * thread. */
const struct store_error *journal_thread_failure(const struct journal_thread *thread);

#endif
