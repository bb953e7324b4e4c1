/* SPDX-License-Identifier: MIT */
/* segment_scan.c -- see segment_scan.h. */
#include "segment_scan.h"

#include <assert.h>
#include <string.h>

#include "fs.h"
#include "record.h"

static bool header_at(const struct segment_scan *scan, uint64_t offset,
                      struct disk_frame_header *ret_header, uint64_t *ret_sum)
{
    if (offset + DISK_FRAME_HEADER_BYTES > scan->bytes)
        return false;
    return frame_header_decode(scan->data + offset, scan->incarnation,
                               position_make(scan->number, offset), ret_header, ret_sum);
}

_Static_assert(SEGMENT_EDGE_UNIT == FS_SECTOR_BYTES, "a write tears at the edges");

/* Returns true if the sector that contains this offset may still have its contents from before the
 * segment was reused. */
static bool sector_is_old(const struct segment_scan *scan, uint64_t offset)
{
    uint64_t sector = offset / FS_SECTOR_BYTES;
    struct reader reader;

    if (scan->edges == NULL)
        return false;
    reader_init(&reader, scan->edges + scan->bytes / FS_SECTOR_BYTES, SEGMENT_EDGE_COUNT_BYTES);
    return sector >= read_u32(&reader) ||
           scan->data[(sector + 1) * FS_SECTOR_BYTES - 1] == scan->edges[sector];
}

/* Returns true if a torn write could explain the bytes in [offset, end). That is either a frame
 * that was written over zeros or old sectors, or zeros that were written over such a frame. */
static bool torn_possible(const struct segment_scan *scan, uint64_t offset, uint64_t end)
{
    assert(offset < end);
    assert(end <= scan->bytes);
    while (offset < end) {
        uint64_t next = (offset / FS_SECTOR_BYTES + 1) * FS_SECTOR_BYTES;

        if (next > end)
            next = end;
        if (scan->data[offset] == 0 || scan->data[next - 1] == 0 || sector_is_old(scan, offset))
            return true;
        offset = next;
    }
    return false;
}

/* Checks the records of a frame whose header continues the chain. */
static enum frame_state scan_body(const struct segment_scan *scan, uint64_t offset,
                                  const struct disk_frame_header *header, uint64_t chain,
                                  struct frame_found *ret_found)
{
    uint64_t body_at = offset + DISK_FRAME_HEADER_BYTES;
    uint64_t end = body_at + header->body_bytes;
    struct record_image image;
    struct reader reader;
    bool known = true;

    if (end > scan->bytes || header->record_count == 0)
        return FRAME_FOREIGN;
    reader_init(&reader, scan->data + body_at, header->body_bytes);
    for (uint32_t i = 0; i < header->record_count; i++) {
        chain ^= scan->salt;
        if (!record_read(&reader, &chain, &image))
            return torn_possible(scan, offset, end) ? FRAME_NONE : FRAME_ROTTEN;
        known = known && record_known(&image);
    }
    if (!reader_done(&reader))
        return FRAME_FOREIGN;
    *ret_found = (struct frame_found){
        .header = *header, .body_at = body_at, .end = frame_align(end), .chain = chain};
    return known ? FRAME_GOOD : FRAME_UNKNOWN;
}

enum frame_state segment_scan_frame(const struct segment_scan *scan, uint64_t offset,
                                    uint64_t chain, decree_lsn first_lsn,
                                    struct frame_found *ret_found)
{
    struct disk_frame_header header;
    uint64_t sum;

    assert(offset >= SEGMENT_FRAMES_AT);
    assert(offset % FRAME_ALIGNMENT == 0);
    if (offset + DISK_FRAME_HEADER_BYTES > scan->bytes)
        return FRAME_NONE;
    if (header_at(scan, offset, &header, &sum)) {
        if (header.previous != chain || header.first_lsn != first_lsn)
            return FRAME_FOREIGN;
        return scan_body(scan, offset, &header, sum, ret_found);
    }
    return torn_possible(scan, offset, offset + DISK_FRAME_HEADER_BYTES) ? FRAME_NONE
                                                                         : FRAME_ROTTEN;
}

bool segment_scan_continues(const struct segment_scan *scan, uint64_t offset, uint64_t chain,
                            decree_lsn first_lsn)
{
    struct disk_frame_header header;
    uint64_t sum;

    return header_at(scan, offset, &header, &sum) && header.previous == chain &&
           header.first_lsn == first_lsn;
}

/* Skips the whole sectors of zeros that begin at `offset`, and returns the offset after them. This
 * saves time, because most of the last segment is zeros. */
static uint64_t skip_zero_sectors(const struct segment_scan *scan, uint64_t offset)
{
    static const uint8_t zeros[FS_SECTOR_BYTES];

    while (offset % FS_SECTOR_BYTES == 0 && offset + FS_SECTOR_BYTES <= scan->bytes &&
           memcmp(scan->data + offset, zeros, FS_SECTOR_BYTES) == 0)
        offset += FS_SECTOR_BYTES;
    return offset;
}

void segment_scan_rest(const struct segment_scan *scan, uint64_t offset, uint64_t *ret_used_end,
                       uint64_t *ret_mark)
{
    uint64_t used_end = offset, mark = 0;
    uint8_t magic[4];
    struct writer writer;
    /* The sector in which the valid frames end has been written to, so it is not old. */
    bool is_old = false;

    writer_init(&writer, magic, sizeof(magic));
    write_u32(&writer, DISK_FRAME_MAGIC);
    assert(offset % FRAME_ALIGNMENT == 0);
    assert(scan->bytes % FRAME_ALIGNMENT == 0);
    for (uint64_t at = offset; (at = skip_zero_sectors(scan, at)) < scan->bytes;
         at += FRAME_ALIGNMENT) {
        struct disk_frame_header header;
        uint64_t word, sum;

        if (at % FS_SECTOR_BYTES == 0)
            is_old = sector_is_old(scan, at);
        memcpy(&word, scan->data + at, sizeof(word));
        if (word != 0 && !is_old && used_end <= at)
            used_end = at + FRAME_ALIGNMENT;
        if (memcmp(&word, magic, sizeof(magic)) != 0 || !header_at(scan, at, &header, &sum))
            continue;
        if (header.synced > mark)
            mark = header.synced;
        if (scan->edges != NULL && used_end < at + DISK_FRAME_HEADER_BYTES + header.body_bytes)
            used_end = frame_align(at + DISK_FRAME_HEADER_BYTES + header.body_bytes);
    }
    *ret_used_end = used_end < scan->bytes ? used_end : scan->bytes;
    *ret_mark = mark;
}
