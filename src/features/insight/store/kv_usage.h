/* SPDX-License-Identifier: MIT */
/* kv_usage.h -- reads how much room each key of a range takes with its history, in the order of keys.
 *
 * A reader remembers its place by a copy of the key, and pins nothing. So it delays no compaction, and it may even
 * continue in another store. In return, it shows each key as it is when its turn comes.
 */
#ifndef DECREE_KV_KV_USAGE_H
#define DECREE_KV_KV_USAGE_H

#include "byte_buffer.h"
#include "kv.h"

struct kv_usage { /* bytes are those of keys and values */
    uint64_t keys, live_bytes, history_bytes, revisions;
    uint64_t recent_bytes; /* the part of both that is newer than the reader's revision */
};

struct kv_usage_reader {       /* all zero, but for the first three */
    struct byte_buffer key;    /* the next one, or where to look for it; its owner releases it */
    struct kv_bytes range_end; /* as in a range; not empty */
    int64_t revision;
    uint32_t counted;  /* revisions of that key so far */
    int64_t compacted; /* of the store, when they were counted */
    struct kv_usage usage;
};

/* The key is borrowed for the call. Returns false to end the reading before this key. */
typedef bool kv_visit_usage(void *context, struct kv_bytes key, const struct kv_usage *usage);

/* Reads some dozen revisions. Returns true if there is more to do. Otherwise reader->key has failed for lack of
 * memory, or has the key that visit has refused, or is empty at the end of the range. */
bool kv_usage_step(struct kv_usage_reader *reader, const struct kv *kv, kv_visit_usage *visit,
                   void *context);

#endif
