/* SPDX-License-Identifier: MIT */
/* frame.h -- encodes a batch of journal records as a frame, which is the unit of one write. Large
 * values are not copied.
 *
 *     frame_plan()    decides how many of the records fit, and how long the frame will be.
 *     frame_build()   writes headers, checksums and small values into one buffer. It then lists
 *                     the parts of that buffer and the large values as iovecs ("pieces"), in
 *                     the order in which they go to the file.
 *
 * A struct frame keeps its buffers, and reuses them for the next batch.
 */
#ifndef DECREE_STORE_FRAME_H
#define DECREE_STORE_FRAME_H

#include <decree/paxos.h>
#include <sys/uio.h>

#include "format.h"

/* A batch of records for one write. All zero is an empty frame. */
struct frame {
    uint32_t record_count;
    uint64_t bytes; /* the size of the frame, including its header */
    uint64_t salt;  /* segment_salt() of its segment; the caller sets it */

    uint8_t *buffer;
    struct iovec *pieces;
    uint32_t *offsets; /* the offset of each record from the start of the frame */
    size_t buffer_capacity, pieces_capacity, offsets_capacity;
    size_t piece_count;
};

void frame_release(struct frame *frame);

/* Decides how many records go into the frame, and sets record_count and `bytes`. It takes at least
 * one record, and otherwise stays within bytes_max. */
void frame_plan(struct frame *frame, const struct decree_record *records, uint32_t count,
                uint64_t bytes_max);

/* Encodes the frame that frame_plan() has planned, and fills in its pieces. `header` must have
 * first_lsn, synced and previous set. *ret_chain gets the checksum that ends the frame. Error:
 * NOMEM. */
[[nodiscard]] int frame_build(struct frame *frame, const struct decree_record *records,
                              struct disk_frame_header header, uint64_t incarnation,
                              uint64_t position, uint64_t *ret_chain);

/* Appends zeros to a built frame, so that it ends at a page boundary when it is written at this
 * offset. */
void frame_pad(struct frame *frame, uint64_t offset);

#endif
