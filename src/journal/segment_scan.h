/* SPDX-License-Identifier: MIT */
/* segment_scan.h -- examines the bytes of a segment for recovery. It is pure, and works on a
 * buffer.
 *
 * format.h has the rules that tell a torn tail from rot.
 */
#ifndef DECREE_STORE_SEGMENT_SCAN_H
#define DECREE_STORE_SEGMENT_SCAN_H

#include <decree/paxos.h>

#include "format.h"

struct segment_scan {
    const uint8_t *data; /* the whole segment */
    uint64_t bytes;      /* the size of `data`, a multiple of 8 */
    uint64_t incarnation;
    uint64_t number;
    uint64_t salt;        /* see segment_salt() */
    const uint8_t *edges; /* the last byte of each old sector in a reused segment; else NULL */
};

enum frame_state {
    FRAME_GOOD = 1, /* The frame follows the previous one, and all its checksums are right. */
    /* No frame is here, or its write was cut off. In rare cases, damage looks the same. */
    FRAME_NONE,
    FRAME_ROTTEN,  /* The frame was written in full, and has been damaged since. */
    FRAME_FOREIGN, /* The frame is intact, but does not follow the previous one. */
    FRAME_UNKNOWN  /* The frame has a type of record that this release does not know. */
};

struct frame_found {
    struct disk_frame_header header;
    uint64_t body_at; /* where the frame's records begin */
    uint64_t end;     /* where the next frame begins */
    uint64_t chain;   /* the checksum that ends the frame */
};

/* Checks the frame that should begin at this offset. *ret_found is set if the result is
 * FRAME_GOOD. */
enum frame_state segment_scan_frame(const struct segment_scan *scan, uint64_t offset,
                                    uint64_t chain, decree_lsn first_lsn,
                                    struct frame_found *ret_found);

/* Returns true if the frame header at this offset continues the journal: it must name `chain` as
 * the previous checksum, and begin at this lsn. The frame's records are not checked. */
bool segment_scan_continues(const struct segment_scan *scan, uint64_t offset, uint64_t chain,
                            decree_lsn first_lsn);

/* Scans everything from offset on. ret_used_end is the offset past the last byte that is neither
 * zero nor left from before the segment's reuse, or `offset` if no such byte exists. ret_mark is
 * the highest synced position that a frame there reports, or 0. */
void segment_scan_rest(const struct segment_scan *scan, uint64_t offset, uint64_t *ret_used_end,
                       uint64_t *ret_mark);

#endif
