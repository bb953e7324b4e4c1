/* SPDX-License-Identifier: MIT */
/* watch_batch.h -- collects the changes of some revisions, and finds the watchers that each change
 * concerns.
 *
 *     watch_batch_collect() -> for each watcher in `touched`: for each of its hits: watch_batch_event()
 *
 * A "hit" links an event to a watcher that gets it. A batch has only whole revisions. It ends when it
 * has become large, or at the store's last revision.
 *
 * An event is encoded when it is first needed, and all its watchers share those bytes. It has up to two
 * encodings: with and without the previous value. Everything is valid until the store changes.
 */
#ifndef DECREE_ETCD_WATCH_BATCH_H
#define DECREE_ETCD_WATCH_BATCH_H

#include "watch_messages.h"
#include "watcher.h"

struct watch_event {
    struct kv_change change;
    /* The event's offsets in watch_batch.bytes, without and with prev_kv. They are 0 until it is
     * encoded. */
    size_t begin[2], end[2];
};

/* Links one event to one watcher that gets it. `next` is the index of that watcher's next hit. */
struct watch_hit {
    uint32_t event, next;
};

struct watch_batch {
    const struct kv *kv;
    int64_t first, last;     /* the range of revisions in the batch */
    struct watcher *touched; /* the watchers that get events, in a list through touched_next */
    struct watcher **touched_end;
    struct watch_event *events;
    size_t event_count, event_capacity;
    struct watch_hit *hits; /* These are indexed from 1, because 0 means no hit. */
    size_t hit_count, hit_capacity;
    size_t seen_count; /* the changes that were examined */
    size_t seen_bytes; /* the size of the changes that any watcher gets */
    size_t hit_bytes;  /* like seen_bytes, but counted once for each watcher */
    /* The limit for seen_bytes, which the watch hub sets. The buffer `bytes` may keep a few times
     * this much memory between batches. */
    size_t bytes_max;
    struct byte_buffer bytes;
    const struct watch_set *set; /* valid only while the batch is collected */
    /* While the batch is collected, this is the index in `events` for the change that is being
     * examined. */
    uint32_t event;
};

/* Fills the batch with the changes of the revisions `first` to `last`, as far as it has room.
 * These revisions must have at least one change. If memory runs out for a watcher's events, that
 * watcher's `missed` is set. */
void watch_batch_collect(struct watch_batch *batch, const struct kv *kv,
                         const struct watch_set *set, int64_t first, int64_t last);

/* Writes an event, with the previous pair if prev_kv is set. */
void watch_event_write_whole(struct byte_buffer *out, const struct kv *kv,
                             const struct kv_change *change, bool prev_kv);

/* Returns the event's bytes, which are borrowed until the next call. Their size is 0 if there is no
 * memory. */
struct kv_bytes watch_batch_event(struct watch_batch *batch, uint32_t event, bool prev_kv);

void watch_batch_release(struct watch_batch *batch);

#endif
