/* SPDX-License-Identifier: MIT */
/* salvage_scan.h -- finds the whole records of a damaged segment; pure, over a buffer, in linear time.
 *
 * A right checksum does not prove a record, because a value may hold a copy of a journal. But the header
 * of a frame checks only at its own position. So a record counts if its checksum is right, and
 *
 *  1. a chain of records leads to it from the beginning of a frame; or
 *  2. a chain leads from it to the end of a frame. A chain inside a value ends too early for that; or
 *  3. it lies between two such chains, and the lengths of the records there add up to the bytes and to
 *     the number of records that the frame's header names.
 *
 * A checksum is the seed of the next record. If only the checksum has rotted, it is computed again, and
 * a lost frame header is rebuilt from the frame before. Two kinds of untouched records cannot be proven,
 * and are left out: the one after damage that took both a checksum and the bytes that it covers; and
 * those between two damaged places of a frame, if a length or the frame's header is lost.
 */
#ifndef DECREE_STORE_SALVAGE_SCAN_H
#define DECREE_STORE_SALVAGE_SCAN_H

#include "record.h"
#include "segment_scan.h"

struct salvage_scan { /* the caller sets the first two fields, and zeros the others */
    int (*found)(void *context, const struct record_image *image); /* not 0 ends the scan */
    void *context;
    int result;
    struct segment_scan segment;
    struct frame_header next; /* first_lsn, previous and synced, as the last frame left them */
    uint64_t last_end;        /* position after that frame */
};

/* Hands out the records of the next segment, which may have any length. known_end is a position where a
 * frame ends, or 0. Returns 0, or the error of found(). */
int salvage_scan_segment(struct salvage_scan *scan, const struct segment_scan *segment,
                         uint64_t known_end);

#endif
