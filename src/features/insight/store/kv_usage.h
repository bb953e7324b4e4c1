/* SPDX-License-Identifier: MIT */
/* kv_usage.h -- reads how much room each key of a range takes with its history, in the order of
 * keys.
 *
 * A reader remembers its position as a copy of a key, and holds no reference into the store. So
 * it delays no compaction, and can even continue in another store. The price is that the result
 * is not from one revision: each key is counted as it is when the reader reaches it.
 */
#ifndef DECREE_KV_KV_USAGE_H
#define DECREE_KV_KV_USAGE_H

#include "byte_buffer.h"
#include "kv.h"

/* The room that keys take. The bytes count both keys and values. */
struct kv_usage {
    uint64_t keys, live_bytes, history_bytes, revisions;
    /* This is the part of the live and history bytes that is newer than the reader's revision. */
    uint64_t recent_bytes;
};

/* The caller sets `key`, range_end and `revision`, and zeroes the rest. */
struct kv_usage_reader {
    /* The reading continues at or after this key. The owner releases the buffer. */
    struct byte_buffer key;
    /* The end of the range has the same meaning as in a range request, and must not be empty. */
    struct kv_bytes range_end;
    int64_t revision;
    uint32_t counted;  /* how many revisions of the present key are counted so far */
    int64_t compacted; /* the store's compacted revision when the counting of this key began */
    struct kv_usage usage;
};

/* Receives the usage of one key, which is borrowed for the call. Returns false to end the reading before this key. */
typedef bool kv_visit_usage(void *context, struct kv_bytes key, const struct kv_usage *usage);

/* Reads the next few dozen revisions, and calls `visit` for each finished key. Returns true if there
 * is more to do. Otherwise the buffer reader->key shows why the reading has ended:
 *
 *     it is empty              the range is complete
 *     it holds a key           `visit` has refused that key
 *     its `failed` is set      memory has run out
 */
bool kv_usage_step(struct kv_usage_reader *reader, const struct kv *kv, kv_visit_usage *visit,
                   void *context);

#endif
