/* SPDX-License-Identifier: MIT */
/* format.h -- the journal on disk, byte by byte.
 *
 * A data directory holds
 *
 *     lock                    locked while a process uses the directory; always empty
 *     identity                whose directory this is; text, see identity.c
 *     0000000001.journal      the segments: numbered from 1, without holes; the first ones may be gone,
 *     0000000002.journal      if a checkpoint replaces them
 *     0000000001.checkpoint   see checkpoint.h
 *     members                 see members_file.h
 *     synced                  see end_marker.h
 *     NAME.1.aside            set aside after damage; see salvage.h and aside.h
 *     NAME.1.kept             the same after a recovery; only for the operator
 *     salvaging, erasing      work that was interrupted; see salvage.c and disk_journal_open.c
 *     NAME.new                being made; worthless after a crash
 *
 * All numbers are little-endian. A varint has 7 bits a byte, lowest first, high bit set if more
 * follow. A checksum is XXH3, 64 bits, with a seed. A position is segment number << 32 | byte in
 * the segment's file.
 *
 * SEGMENT. It has its whole length, as zeros behind a header, and is synced before it gets its name,
 * so that a file that is too short is known to be damaged. The next segment is made before this one
 * is full. Three parts:
 *
 *     byte 0      header, never written again
 *                   0  8  "decreeJ\n"
 *                   8  4  version of the format: 1, or 2 if the segment is reused
 *                  12  4  zero
 *                  16  8  incarnation of the directory, as in its identity
 *                  24  8  number of the segment, as in its name
 *                  32  8  length of the file; of a reused one, without its edges
 *                  40  8  checksum of bytes 0 to 39; seed 0
 *                 These 48 bytes are the same in all versions.
 *     byte 4096   seal, written in place, in a sector of its own
 *                   0  8  "decreeS\n"
 *                   8  8  synced: everything before this position was on stable storage
 *                  16  8  checksum of bytes 0 to 15; seed incarnation ^ its own position
 *     byte 8192   frames, one after the other, each at the next multiple of 8; zeros after the last
 *
 * FRAME. One write adds one frame: a header, then its records without gaps. The header:
 *
 *      0  4  0x4d726643
 *      4  4  bytes of all its records
 *      8  4  number of records, at least 1
 *     12  4  zero
 *     16  8  lsn of the first record; the others follow, one by one, across frames and segments
 *     24  8  synced: when this was written, everything before this position was on stable storage
 *     32  8  previous: the checksum that ends the frame before; of the first, the incarnation
 *     40  8  checksum of bytes 0 to 39; seed incarnation ^ the frame's position, so that no frame
 *            can be taken for one where it does not belong
 *
 * RECORD. An accept of a small command costs about 20 bytes beyond the command.
 *
 *     1 byte   type: 1 boot, 2 promise, 3 accept, 4 decide, 5 foreign (enum decree_record_type);
 *              a foreign record has a value and no other field. Journals written before there were
 *              foreign records are read as ever; a release that does not know them refuses to run
 *     1 byte   which fields follow: 1 ballot, 2 slot, 4 command, 8 value; the others are zero
 *     varints  ballot: round, node
 *              slot
 *              command: origin, incarnation, sequence
 *              value: its size; its bytes follow the last varint (no value is not an empty value)
 *     8 bytes  checksum of all of it; seeded with the 8 bytes before the record, which are the
 *              checksum of the record before or of the frame's header. The bytes of a value are
 *              summed apart, seeded with the checksum of what stands before them
 *
 * The checksums make a chain through the whole journal, and each record can be checked alone from 8
 * bytes earlier. The journal ends where the chain does.
 *
 * TORN OR ROTTEN. If the chain ends at a position P and the bytes after P are not all zero,
 * recovery must find out why. If the last write was cut off, it is dropped, because it was never
 * reported as durable. If durable bytes have changed, the node may have voted there, and must
 * refuse to run. Three rules tell these cases apart:
 *
 *  1. The marks. If a seal, or the header of a frame anywhere, says that a position after P was
 *     synced, then what stood at P was synced: rot. Every frame thereby vouches for all frames
 *     before it, a seal (written when the journal has been idle for a moment, at open and at close)
 *     for the last one too, and a new segment for the whole of the one before, which is synced
 *     first. The end marker, in a file of its own, vouches for each sync before that is reported. So
 *     an end that is all zeros now, or whose segment is gone, is known to be lost.
 *  2. The zeros. All that is behind P was zero before the write. A write that was cut off leaves
 *     each sector as it was, as written, or as written up to some byte (fs.h); so does putting back
 *     the zeros. So if every sector of the frame at P, or of its header if that is unreadable,
 *     begins and ends in a byte that is not zero, all of the frame was written: rot.
 *  3. A header that checks but contradicts the chain is rot; so are holes in the numbers and wrong
 *     lengths.
 *
 * Recovery cannot notice the loss of an end that no remaining mark vouches for. After the end of a
 * process the end marker is exact, so this needs a second fault. Either the end marker is lost too, or
 * is put back together with the segments, as from a backup; or the power has failed before the kernel
 * wrote it. In the last case it still vouches for the first sync in the newest segment.
 *
 * Dropping a torn tail writes zeros over everything behind P and syncs that before anything else is
 * written, so bytes of a dropped frame are never there to follow a new one. Whole frames that no
 * mark vouches for are written once more, unchanged, and synced: the previous process may have
 * ended after a failed sync, which leaves pages that look clean but are not on the disk.
 *
 * CUT. A checkpoint replaces all records before a certain lsn. Segments with only such records are
 * deleted. The first frame of any segment has the number of its first record and the checksum before
 * it, so the chain can begin there.
 *
 * REUSED SEGMENT. Filling each new segment with zeros would double the journal's writes. So the
 * file of a segment that a checkpoint has replaced becomes the next segment: it is renamed to
 * "segment.new", gets a header of version 2, is synced, and is renamed again. Commit 1ff48e33 is
 * the first that writes this. The old bytes stay where a new segment has zeros, with these
 * differences:
 *
 *  - Old seals and frame headers do not check, because their seeds have the old segment's number. The
 *    seed of each record is also XORed with the position of the segment's byte 0. So an old record does
 *    not check either, even if it is read with the old bytes before it.
 *  - Each write ends with zeros, at least up to the end of its sector.
 *  - Behind the L bytes that the header names follow the edges. So the file's length is 4 more than a
 *    multiple of 8, which that of no other segment is.
 *        L          L / 512  for each sector, its last byte as it was before the segment got its name
 *        + L / 512  4        how many of these, from the first on, are known; the others are zero
 *    A sector counts as old if it ends in its edge, or if that is not known. A sector that a write has
 *    not completed is old, or had zeros before. So rule 2 holds with one more condition: no sector of
 *    the frame is old. A wrong edge can make a torn frame look rotten, which is damage all the same,
 *    or hide rot as a zero does. So the edges need no checksum. They stay unknown only under a load
 *    whose frames are too large for rule 2: some sector of those nearly always begins with a zero.
 *  - Dropping a torn tail writes zeros up to the last sector that is not old, and over each frame
 *    behind P whose header checks.
 */
#ifndef DECREE_STORE_FORMAT_H
#define DECREE_STORE_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#define FORMAT_VERSION 1u
#define FORMAT_VERSION_REUSED 2u

#define SEGMENT_UNIT 4096u /* The length of a segment is a multiple of this. */
#define SEGMENT_HEADER_BYTES 48u
#define SEGMENT_SEAL_AT 4096u
#define SEGMENT_SEAL_BYTES 24u
#define SEGMENT_FRAMES_AT 8192u
/* For each sector of this size, a reused segment file records the last byte of the old contents
 * (the sector's "edge"). That shows which sectors may not have been overwritten yet. */
#define SEGMENT_EDGE_UNIT 512u
#define SEGMENT_EDGE_COUNT_BYTES 4u
#define SEGMENT_NUMBER_MAX UINT32_MAX
#define SEGMENT_BYTES_MAX (UINT64_C(1) << 30)

#define DISK_FRAME_MAGIC 0x4d726643u
#define DISK_FRAME_HEADER_BYTES 48u
#define FRAME_ALIGNMENT 8u

#define RECORD_FIELD_BALLOT 1u
#define RECORD_FIELD_SLOT 2u
#define RECORD_FIELD_COMMAND 4u
#define RECORD_FIELD_VALUE 8u
#define RECORD_CHECKSUM_BYTES 8u
#define RECORD_BYTES_MIN (2u + RECORD_CHECKSUM_BYTES) /* the size of a record without any field */
/* The largest header of a record has its type, a byte of flags, and varints: 4 of 64 bits and 3 of
 * 32. */
#define RECORD_HEADER_BYTES_MAX 57u
/* The largest size of a record, without its value. */
#define RECORD_BYTES_MAX (RECORD_HEADER_BYTES_MAX + RECORD_CHECKSUM_BYTES)

struct segment_header {
    uint32_t version;
    uint64_t incarnation;
    uint64_t number;
    uint64_t bytes;
};

struct disk_frame_header {
    uint32_t body_bytes;
    uint32_t record_count;
    uint64_t first_lsn;
    uint64_t synced;
    uint64_t previous;
};

static inline uint64_t position_make(uint64_t segment, uint64_t offset)
{
    return segment << 32 | offset;
}

static inline uint64_t position_segment(uint64_t position)
{
    return position >> 32;
}

static inline uint64_t position_offset(uint64_t position)
{
    return position & UINT32_MAX;
}

/* Returns the size of the table at the end of a reused segment; see REUSED SEGMENT above. */
static inline uint64_t segment_edges_bytes(uint64_t bytes)
{
    return bytes / SEGMENT_EDGE_UNIT + SEGMENT_EDGE_COUNT_BYTES;
}

static inline bool segment_is_reused(uint64_t file_bytes)
{
    return file_bytes % FRAME_ALIGNMENT == SEGMENT_EDGE_COUNT_BYTES;
}

/* Returns the length that a segment's header must state if its file has this size. That length
 * excludes the table at the end of a reused segment. */
static inline uint64_t segment_bytes_of(uint64_t file_bytes)
{
    return segment_is_reused(file_bytes) ? (file_bytes - SEGMENT_EDGE_COUNT_BYTES) /
                                               (SEGMENT_EDGE_UNIT + 1) * SEGMENT_EDGE_UNIT
                                         : file_bytes;
}

/* Returns the number that the checksum seeds of a segment's records are XORed with, so that old
 * records in a reused file fail their check. */
static inline uint64_t segment_salt(uint64_t number, bool is_reused)
{
    return is_reused ? position_make(number, 0) : 0;
}

/* Rounds an offset up to the next place where a frame may begin. */
static inline uint64_t frame_align(uint64_t offset)
{
    return (offset + FRAME_ALIGNMENT - 1) & ~(uint64_t)(FRAME_ALIGNMENT - 1);
}

/* The decoders return false if the bytes are invalid, and then write no output. */
void segment_header_encode(const struct segment_header *header, uint8_t *data);
bool segment_header_decode(const uint8_t *data, struct segment_header *ret_header);

void seal_encode(uint64_t incarnation, uint64_t segment, uint64_t synced, uint8_t *data);
bool seal_decode(uint64_t incarnation, uint64_t segment, const uint8_t *data, uint64_t *ret_synced);

/* Encodes a frame's header. Returns its checksum, which seeds the checksum of the frame's first
 * record. */
uint64_t frame_header_encode(const struct disk_frame_header *header, uint64_t incarnation,
                             uint64_t position, uint8_t *data);
bool frame_header_decode(const uint8_t *data, uint64_t incarnation, uint64_t position,
                         struct disk_frame_header *ret_header, uint64_t *ret_checksum);

#endif
