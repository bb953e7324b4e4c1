/* SPDX-License-Identifier: MIT */
/* backup_file.h -- the format of the files in the folder of `decree backup`.
 *
 *     00000007.changes     a header and frames. It begins with a new feed (change_feed.h), so it
 *                          has all users and leases
 *     00000007.snapshot    an ordinary snapshot, taken while that file was written. Restores use it
 *                          only once that file has a frame with BACKUP_FULL, which "confirms" it
 *     00000000.end         the end marker, see below. Releases before 0.4.0 neither write nor read it
 *
 * The tables give offset and size. Numbers are little-endian, and a checksum is XXH3 with 64 bits.
 * Commit dacae7b4 is the first that writes version 1. Commit 26208fd3 is the first that writes version 2, which adds
 * BACKUP_STORE and BACKUP_EXTRAS.
 *
 * HEADER
 *      0  8  "decreeB\n"
 *      8  8  version: 2
 *     16  8  the number in the file's name
 *     24  8  cluster id
 *     32  8  the last checksum of the file before, if this one continues it; else 0
 *     40  8  checksum of bytes 0 to 39; seed 0. Later versions keep bytes 0 to 15 and this checksum
 *
 * FRAME
 *      0  4  size of the body
 *      4  4  the same with all bits flipped, so that a damaged size does not look like a file that was cut off
 *      8  4  flags: enum backup_flag
 *     12  8  time, in milliseconds since 1970
 *     20  8  feed_position.revision
 *     28  8  feed_position.compacted
 *     36  8  feed_position.digest, which is even. Commit 2aa1e8b0 is the first that writes one. Release 0.3.0 has
 *            written an odd number or 0, which proves nothing
 *     44     body: entries of the feed. With BACKUP_FULL: the snapshot's revision and size with 8 bytes each, and its SHA-256.
 *            With BACKUP_STORE: the cluster's identity and kv_leapt_from(), with 8 bytes each.
 *            With BACKUP_EXTRAS: entries of extras_feed.h
 *         8  checksum of the frame up to here, seeded with the checksum before it
 *
 * A frame is "whole" if it is completely written and has the flag BACKUP_WHOLE. Restores use a file
 * only up to its last whole frame. At the file's end, a kill or a full disk may leave a part of a
 * frame, and a loss of power may leave zeros. Anything else that is not a frame is damage.
 *
 * MARKER
 *      0  8  "decreeE\n"
 *      8  8  the number of the newest file of changes
 *     16  8  the size of that file up to its last whole frame with entries
 *     24  8  the revision there
 *     32  8  checksum of bytes 0 to 31; seed 0
 *
 * The marker records how much of the changes was synced. Without it, a file that has lost its end would
 * look like one whose writer was killed. The marker is overwritten in place after the changes are synced,
 * so it may lag behind them. A marker with a wrong checksum counts as missing. Commit 9be04cbe is the
 * first that writes it.
 */
#ifndef DECREE_BACKUP_BACKUP_FILE_H
#define DECREE_BACKUP_BACKUP_FILE_H

#include "change_feed.h"

#define BACKUP_FORMAT 2u
#define BACKUP_HEADER_BYTES 48u
#define BACKUP_STORE_BYTES 16u
#define BACKUP_MARKER_BYTES 40u
#define BACKUP_SUM_BYTES 32u
#define BACKUP_FULL_BYTES (16u + BACKUP_SUM_BYTES)
/* The linearizable read behind BACKUP_CHECKED began at most this long before the frame's time. */
#define BACKUP_CHECK_AGE_MS_MAX 2000

enum backup_flag {
    /* The frame ends neither inside a revision nor inside the copy of all users and leases
     * (change_feed.h). So a restore can stop after it, and a new stream can continue there. */
    BACKUP_WHOLE = 1,
    /* The frame's changes happened before its stream was opened. */
    BACKUP_LATE = 2,
    /* A quorum has confirmed that the backup is up to date. The frame also has BACKUP_WHOLE. */
    BACKUP_CHECKED = 4,
    BACKUP_FIRST = 8, /* The frame is the first of its stream. */
    /* The frame confirms that the snapshot with this file's number is part of the backup. The frame
     * also has BACKUP_WHOLE. */
    BACKUP_FULL = 16,
    /* The frame begins a stream that has copies of the registers and the ordered log, and names its
     * cluster. It also has BACKUP_FIRST. A stream from a member of release 0.6.0 has no such frame. */
    BACKUP_STORE = 32,
    /* The frame has a part of such a copy, and the time at which the copy was begun. It has no other flag. */
    BACKUP_EXTRAS = 64
};

/* A frame without these flags has entries of change_feed.h. */
#define BACKUP_NO_CHANGES (BACKUP_FULL | BACKUP_STORE | BACKUP_EXTRAS)

struct backup_header {
    uint64_t number, cluster_id, previous;
    uint64_t version; /* only for reading */
};

struct backup_frame {
    uint32_t flags;
    int64_t time_ms, revision, compacted;
    uint64_t proof;
    struct kv_bytes body;
};

struct backup_full {
    int64_t revision;
    uint64_t bytes;
    uint8_t sum[BACKUP_SUM_BYTES];
};

/* The end marker, whose format is above. It is all zero if the folder has none. */
struct backup_marker {
    uint64_t file, end;
    int64_t revision;
};

void backup_marker_write(uint8_t bytes[static BACKUP_MARKER_BYTES],
                         const struct backup_marker *marker);
struct backup_marker backup_marker_read(const uint8_t bytes[static BACKUP_MARKER_BYTES]);

/* These append a header or a frame to `out`. They return its checksum, which seeds that of the next
 * frame. */
uint64_t backup_header_write(struct byte_buffer *out, const struct backup_header *header);
uint64_t backup_frame_write(struct byte_buffer *out, const struct backup_frame *frame,
                            uint64_t seed);

void backup_full_write(uint8_t body[static BACKUP_FULL_BYTES], const struct backup_full *full);
struct backup_full backup_full_read(const struct backup_frame *frame);

/* Returns the identity in a frame with BACKUP_STORE. */
uint64_t backup_identity_read(const struct backup_frame *frame, int64_t *ret_leapt_from);

/* ---- reading; the bytes may be anything ---- */

enum backup_read {
    BACKUP_READ = 0,
    BACKUP_END, /* The file has ended, perhaps in the middle of a frame. */
    BACKUP_DAMAGED,
    BACKUP_VERSION, /* A later release has written the file. */
    BACKUP_NO_MEMORY
};

struct backup_reader {
    void *context;
    /* This function returns fewer bytes than `size` only at the end of the file. */
    size_t (*read)(void *context, uint8_t *data, size_t size);
    /* These are the end offset and the checksum of the last header or frame that was read. */
    uint64_t end, sum;
    struct byte_buffer buffer; /* the owner releases it */
};

enum backup_read backup_read_header(struct backup_reader *reader, struct backup_header *ret_header);

/*
 * Reads the next frame. Its body is valid until the next call, and consists of well-formed entries.
 */
enum backup_read backup_read_frame(struct backup_reader *reader, struct backup_frame *ret_frame);

#endif
