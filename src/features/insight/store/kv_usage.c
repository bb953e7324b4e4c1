/* SPDX-License-Identifier: MIT */
/* kv_usage.c -- see kv_usage.h. */
#include "kv_usage.h"

#include "kv_inside.h"

/* A step reads few records, because each may need a page from the disk. */
#define RECORDS_PER_STEP 64u

/* Returns the number of the key's revisions. While the store switches to a peer's state, the index
 * also has later ones, which do not count. */
static uint32_t usage_revisions(const struct kv *kv, struct key_index key_index)
{
    uint64_t last;
    bool is_tombstone;

    if (!kv->shown.is_switching)
        return key_index_size(key_index);
    return key_index_count(key_index, &kv->store, &(struct horizon){.end = kv->shown.end}, &last,
                           &is_tombstone);
}

/* Adds the key's next revisions to the reader's sums. Returns true after the last one. */
static bool usage_count(struct kv_usage_reader *reader, const struct kv *kv,
                        struct key_index key_index, uint32_t *records_left)
{
    uint32_t count = usage_revisions(kv, key_index);
    uint32_t obsolete = kv_obsolete_count(kv, key_index, kv->compacted);

    for (; *records_left != 0 && obsolete + reader->counted < count; (*records_left)--) {
        uint32_t at = obsolete + reader->counted++;
        uint64_t position, bytes;
        bool is_live = at + 1 == count && kv_present_put(kv, key_index, &position);
        struct record record;

        store_read_head(&kv->store, key_index_at(key_index, at), &record);
        bytes = record.key.size + record.value.size;
        reader->usage.revisions++;
        reader->usage.keys += is_live;
        *(is_live ? &reader->usage.live_bytes : &reader->usage.history_bytes) += bytes;
        reader->usage.recent_bytes += record.revision.main > reader->revision ? bytes : 0;
    }
    return obsolete + reader->counted >= count;
}

static bool usage_stop_at(struct kv_usage_reader *reader, struct kv_bytes key)
{
    reader->key.size = 0;
    byte_buffer_append(&reader->key, key.data, key.size);
    return !reader->key.failed;
}

static void usage_forget_key(struct kv_usage_reader *reader)
{
    reader->counted = 0;
    reader->usage = (struct kv_usage){0};
}

bool kv_usage_step(struct kv_usage_reader *reader, const struct kv *kv, kv_visit_usage *visit,
                   void *context)
{
    struct kv_bytes first = {reader->key.data, reader->key.size};
    uint32_t records_left = RECORDS_PER_STEP;
    struct key_index *key_index;
    struct span span;
    bool has_keys = span_find(kv,
                              first.size > 0 ? first : (struct kv_bytes){(const uint8_t *)"", 1},
                              reader->range_end, &span);

    /* After a compaction the key's history begins elsewhere, so count it again. */
    if (reader->compacted != kv->compacted)
        usage_forget_key(reader);
    reader->compacted = kv->compacted;
    for (; has_keys && (key_index = span_at(kv, &span)) != NULL; index_next(&span.from)) {
        struct kv_bytes key = store_key(&kv->store, key_index_last(*key_index));

        /* The key whose revisions were partly counted has been removed from the store's index since
         * the last step. */
        if (reader->counted > 0 && key_compare(key, first) != 0)
            usage_forget_key(reader);
        index_prefetch(&kv->index, &span.from);
        if (records_left == 0 || !usage_count(reader, kv, *key_index, &records_left))
            return usage_stop_at(reader, key);
        if (reader->usage.revisions == 0) {
            records_left--;
        } else if (!visit(context, key, &reader->usage)) {
            (void)usage_stop_at(reader, key);
            return false;
        }
        usage_forget_key(reader);
    }
    reader->key.size = 0;
    return false;
}
