/* SPDX-License-Identifier: MIT */
/* salvage_image.c -- reads what is left of an image (image.h).
 *
 * The seed of a chunk's checksum is stored in the previous chunk. So a chunk can be checked even
 * if earlier ones are damaged. A chunk has up to 64 KiB of records, and a single wrong bit makes
 * its check fail. So the records of a damaged chunk are still returned, but are marked as
 * unsure.
 */
#include "image_format.h"
#include "salvaged_records.h"

/* ---- chunks ---- */

/* Returns the end of the chunk whose head is at this offset, or 0 if the bytes there are not a
 * valid head. */
static size_t chunk_end(struct kv_bytes bytes, size_t at)
{
    uint32_t size, kind;

    if (bytes.size - at <= IMAGE_CHUNK_HEAD_BYTES)
        return 0;
    size = image_get_u32(bytes.data + at);
    kind = image_get_u32(bytes.data + at + 4);
    if (kind < IMAGE_REST || kind > IMAGE_LIST || size == 0 ||
        size > bytes.size - at - IMAGE_CHUNK_HEAD_BYTES)
        return 0;
    return at + IMAGE_CHUNK_HEAD_BYTES + size;
}

static uint64_t stored_sum(struct kv_bytes bytes, size_t at)
{
    return image_get_u64(bytes.data + at + IMAGE_CHUNK_SUMMED);
}

static bool chunk_is_whole(struct kv_bytes bytes, size_t at, uint64_t seed)
{
    size_t end = chunk_end(bytes, at), contents = at + IMAGE_CHUNK_HEAD_BYTES;

    return end != 0 && image_chunk_checksum(bytes.data + at, bytes.data + contents, end - contents,
                                            seed) == stored_sum(bytes, at);
}

/* Returns the end of a damaged chunk. Its stored size may be wrong, so this searches for the
 * head of the next chunk. A candidate is accepted if it is intact itself, or if the chunk after
 * it is. */
static size_t end_of_damaged(struct kv_bytes bytes, size_t damaged)
{
    for (size_t at = damaged + IMAGE_CHUNK_HEAD_BYTES; at < bytes.size; at++) {
        size_t end = chunk_end(bytes, at);

        if (end != 0 && (chunk_is_whole(bytes, at, stored_sum(bytes, damaged)) ||
                         chunk_is_whole(bytes, end, stored_sum(bytes, at))))
            return at;
    }
    return bytes.size;
}

static void add_damaged_records(struct salvaged_image *image, struct kv_bytes contents)
{
    if (image->damage_end == 0)
        image->damage_begin = image->records.size;
    byte_buffer_append(&image->records, contents.data, contents.size);
    image->damage_end = image->records.size + 1;
}

/* The stored kind of a damaged chunk may be wrong, so the kind of the last intact chunk is used
 * to guess it. Damaged chunks of IMAGE_REST are collected like intact ones, because their
 * contents have checksums of their own. */
void salvage_image_chunks(struct kv_bytes bytes, struct salvaged_image *ret_image)
{
    unsigned last_kind = IMAGE_REST; /* the kind of the last intact chunk */
    uint64_t seed = bytes.size > IMAGE_HEADER_BYTES
                        ? image_get_u64(bytes.data + IMAGE_HEADER_SUMMED)
                        : 0;

    for (size_t at = IMAGE_HEADER_BYTES, end; at + IMAGE_CHUNK_HEAD_BYTES < bytes.size; at = end) {
        bool is_whole = chunk_is_whole(bytes, at, seed);
        unsigned kind = bytes.data[at + 4];
        struct kv_bytes contents = {bytes.data + at + IMAGE_CHUNK_HEAD_BYTES, 0};

        end = is_whole ? chunk_end(bytes, at) : end_of_damaged(bytes, at);
        contents.size = end - at - IMAGE_CHUNK_HEAD_BYTES;
        seed = stored_sum(bytes, at);
        last_kind = is_whole ? kind : last_kind;
        ret_image->has_slabs |= last_kind >= IMAGE_SLAB && last_kind <= IMAGE_LEAVES;
        if (last_kind == IMAGE_REST)
            byte_buffer_append(&ret_image->rest, contents.data, contents.size);
        if (is_whole && kind == IMAGE_RECORDS)
            byte_buffer_append(&ret_image->records, contents.data, contents.size);
        else if (!is_whole && contents.size > sizeof(uint32_t) &&
                 (kind == IMAGE_RECORDS || last_kind == IMAGE_SLAB ||
                  (last_kind == IMAGE_RECORDS && kind != IMAGE_LEAVES)))
            add_damaged_records(ret_image, contents);
    }
    ret_image->lacks_end = last_kind != IMAGE_LEAVES && last_kind != IMAGE_END &&
                           last_kind != IMAGE_LIST;
}

/* ---- records ---- */

/* Returns the end of the record at this offset, or 0 if the bytes there are not a record. */
static size_t record_end(const struct byte_buffer *bytes, size_t at, int64_t highest,
                         struct record *ret_record)
{
    const uint8_t *next = kv_record_check(bytes->data + at, bytes->data + bytes->size, ret_record);

    if (next == NULL || ret_record->revision.main <= 1 || ret_record->revision.main > highest ||
        (!ret_record->tombstone && ret_record->create_revision <= 1))
        return 0;
    return (size_t)(next - bytes->data);
}

/* Finds the next offset that probably begins a record. Random bytes often parse as a record. So
 * a candidate counts only if a record with a later revision follows it, or if it ends with the
 * buffer. */
static size_t next_likely_record(const struct byte_buffer *bytes, size_t at, int64_t highest)
{
    struct record one, next;

    for (; at < bytes->size; at++) {
        size_t end = record_end(bytes, at, highest, &one);

        if (end == bytes->size || (end != 0 && record_end(bytes, end, highest, &next) != 0 &&
                                   revision_compare(one.revision, next.revision) < 0))
            break;
    }
    return at;
}

/* Records in the damaged range are marked as unsure. So is the first record after damage,
 * because a wrong size before it may have made the parser begin at a wrong offset. */
void salvage_image_records(const struct salvaged_image *image, int64_t highest,
                           struct salvaged_records *records)
{
    const struct byte_buffer *bytes = &image->records;
    bool has_gap = false, follows_damage = false;
    struct record record;
    int64_t last = 1; /* the revision of the last whole record */

    for (size_t at = 0; at < bytes->size;) {
        size_t end = record_end(bytes, at, highest, &record);
        bool is_damaged = end == 0 || (at < image->damage_end && end > image->damage_begin);
        bool is_whole = !is_damaged && !follows_damage;

        if (end != 0)
            salvaged_records_add(records, bytes->data + at, &record,
                                 is_whole ? SALVAGED_WHOLE : SALVAGED_UNSURE);
        if (is_whole && has_gap)
            salvaged_records_note_loss(records, last, record.revision.main);
        last = is_whole ? record.revision.main : last;
        has_gap = !is_whole;
        follows_damage = is_damaged;
        at = end != 0 ? end : next_likely_record(bytes, at + 1, highest);
    }
    if (has_gap || (image->has_slabs && image->lacks_end))
        salvaged_records_note_loss(records, last, INT64_MAX);
}
