/* SPDX-License-Identifier: MIT */
/* salvaged_records.h -- the records that can still be found in slab files without their list, and in a damaged image. Only
 * kv_salvage.c includes it.
 *
 *     salvage_files.c    finds the tables of a slab file by their own checks
 *     salvage_image.c    finds the chunks of an image, and the records in them
 */
#ifndef DECREE_KV_SALVAGED_RECORDS_H
#define DECREE_KV_SALVAGED_RECORDS_H

#include "array.h"
#include "byte_buffer.h"
#include "kv_record.h"

enum salvaged_state {
    SALVAGED_WHOLE = 1,
    /* The record's head is intact, but its value is damaged or was punched out of the file. */
    SALVAGED_WITHOUT_VALUE,
    SALVAGED_UNSURE /* it parses, but no checksum confirms its bytes */
};

struct salvaged_record { /* the bytes are borrowed from the file or the image */
    const uint8_t *head, *value;
    struct revision revision;
    enum salvaged_state state;
};

struct salvaged_records { /* all zero: none */
    struct salvaged_record *all;
    size_t count, capacity;
    /* Records with unknown keys may be lost between these main revisions. last_lost is 0 if none
     * are. */
    int64_t first_lost, last_lost;
    bool failed; /* out of memory */
};

static inline void salvaged_records_add(struct salvaged_records *records, const uint8_t *head,
                                        const struct record *record, enum salvaged_state state)
{
    records->failed |= !ARRAY_RESERVE(records->all, records->capacity, records->count + 1, 64);
    if (!records->failed)
        records->all[records->count++] = (struct salvaged_record){head, record->value.data,
                                                                  record->revision, state};
}

static inline void salvaged_records_note_loss(struct salvaged_records *records, int64_t first,
                                              int64_t last)
{
    if (records->last_lost == 0 || first < records->first_lost)
        records->first_lost = first;
    if (last > records->last_lost)
        records->last_lost = last;
}

/* Adds the records that can be found in a slab file. The file is untrusted. Dead records are found
 * too, because only the list of slab files shows which are dead. */
void salvage_slab_file(struct kv_bytes file, struct salvaged_records *records);

struct salvaged_image { /* the contents of an image's chunks, whole or not */
    struct byte_buffer rest, records;
    /* This range of `records` has no valid checksum. damage_end is 0 if nothing is damaged. */
    size_t damage_begin, damage_end;
    bool has_slabs; /* the image has the slabs, and not just a list of files */
    bool lacks_end; /* more records may have followed */
};

/* Collects the contents of an image's chunks. The bytes are untrusted. The caller zeroes *ret_image
 * first, and releases its buffers afterwards. */
void salvage_image_chunks(struct kv_bytes bytes, struct salvaged_image *ret_image);

/* Adds the records that can be found in the image. Those above the revision `highest` count as
 * damaged. */
void salvage_image_records(const struct salvaged_image *image, int64_t highest,
                           struct salvaged_records *records);

#endif
