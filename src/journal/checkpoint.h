/* SPDX-License-Identifier: MIT */
/* checkpoint.h -- a file with the whole state of a node. It replaces the journal's records before a certain
 * lsn, so those records can be deleted.
 *
 *     0000000007.checkpoint    the latest number counts; older ones are worthless
 *     checkpoint.new           being written; worthless after a crash
 *
 * Numbers are little-endian; a checksum is XXH3, 64 bits.
 *
 *     byte 0      header
 *                   0  8  "decreeC\n"
 *                   8  4  version of this format: 2 if the contents have the marker of a local checkpoint
 *                         (member/checkpoint/loader.h), else 1. Earlier releases would take the marker for damage.
 *                         Commit c55b588e is the first that writes version 2
 *                  12  4  zero
 *                  16  8  incarnation of the directory, as in its identity
 *                  24  8  number of the checkpoint, as in its name
 *                  32  8  first: the journal's records from this lsn on are needed with it
 *                  40  8  bytes of the contents
 *                  48  8  digest of the contents: the checksum that ends the last piece
 *                  56  8  checksum of bytes 0 to 55; seed 0
 *                 All versions have bytes 0 to 11 and this checksum, so that a damaged version number is not
 *                 mistaken for a later version.
 *     byte 64     8 bytes of zeros, which are the checksum before the first piece
 *     byte 72     pieces: 131072 bytes of the contents each, the last may be shorter; behind each the
 *                 checksum of these bytes, seeded with the 8 bytes before the piece
 *
 * So each piece can be checked alone, and equal contents have equal digests in all directories. The code in
 * journal/ does not interpret the contents, except that it looks for the marker of a local checkpoint.
 *
 * A checkpoint gets its name when it is durable and was read back without an error. The rename is the
 * one step that makes it count.
 */
#ifndef DECREE_JOURNAL_CHECKPOINT_H
#define DECREE_JOURNAL_CHECKPOINT_H

#include <decree/paxos.h>

#include "fs.h"
#include "store_error.h"

#define CHECKPOINT_ENDING ".checkpoint"
#define CHECKPOINT_VERSION 1u
#define CHECKPOINT_VERSION_LOCAL 2u
#define CHECKPOINT_HEADER_BYTES 64u
#define CHECKPOINT_SUM_BYTES 8u
#define CHECKPOINT_PIECES_AT (CHECKPOINT_HEADER_BYTES + CHECKPOINT_SUM_BYTES)
#define CHECKPOINT_PIECE_BYTES (UINT32_C(128) << 10)
/* A higher first lsn counts as damage. Lsns count up from one, so no journal reaches this limit, and
 * the lsns that follow it do not overflow. */
#define CHECKPOINT_LSN_MAX (UINT64_MAX / 2)

struct checkpoint_header {
    uint64_t incarnation, number;
    decree_lsn first_lsn;
    uint64_t bytes, digest;
    bool is_local;
};

/* The place where checkpoints are stored. fs and directory are borrowed. */
struct checkpoint_place {
    struct fs *fs;
    const char *directory;
    uint64_t incarnation;
};

/* Writes the name of a checkpoint's file into name[FS_NAME_MAX]. */
void checkpoint_name(char *name, uint64_t number);

/* Finds the number of the latest checkpoint, which is 0 if there is none. Errors: IO. */
[[nodiscard]] int checkpoint_find(struct fs *fs, const char *directory, uint64_t *ret_number,
                                  struct store_error *ret_error);

/* Deletes what a crash may have left of an unfinished checkpoint. */
void checkpoint_remove_unfinished(struct fs *fs, const char *directory);

/* ---- reading ---- */

/* A reader of a checkpoint file. It is all zero while no file is open. */
struct checkpoint_reader {
    struct fs *fs;
    bool is_open;
    int file;
    char path[4096]; /* the file's path, for error messages */
    struct checkpoint_header header;
    uint8_t *piece; /* a buffer for one piece, with the checksums before and behind it */
};

/* Opens a checkpoint and checks its header. It stays readable if it is deleted meanwhile. Errors: IO,
 * NOMEM, CORRUPT, VERSION, IDENTITY. */
[[nodiscard]] int checkpoint_reader_open(struct checkpoint_reader *reader,
                                         const struct checkpoint_place *place, uint64_t number,
                                         struct store_error *ret_error);

/* Reads and checks the piece with this index, from 0. The size is 0 if there is no such piece. data
 * is valid until the next call. Errors: IO, CORRUPT. */
[[nodiscard]] int checkpoint_reader_piece(struct checkpoint_reader *reader, uint64_t index,
                                          const uint8_t **ret_data, size_t *ret_size,
                                          struct store_error *ret_error);

void checkpoint_reader_close(struct checkpoint_reader *reader);

/* ---- writing ---- */

/* The stage says what a writer's next step does. */
enum checkpoint_stage {
    CHECKPOINT_NONE = 0,
    /* Contents can be added in this stage. The next step writes the header, and syncs. */
    CHECKPOINT_COMPLETE,
    CHECKPOINT_CHECK, /* The next step reads a part of the file back, to verify it. */
    CHECKPOINT_NAME,
    /* The file has its final name, so a start would load it. The next step deletes the names of
     * older checkpoints. */
    CHECKPOINT_REMOVE,
    CHECKPOINT_FREE /* The next step frees a part of the previous checkpoint's disk space. */
};

/* A writer of a checkpoint file. It is all zero while nothing is being written. */
struct checkpoint_writer {
    uint64_t
        previous; /* The new number is higher than this. The caller may set it after the open. */
    struct checkpoint_place place;
    enum checkpoint_stage stage;
    /* The new file. In the stage CHECKPOINT_FREE, it is the previous checkpoint's file. */
    int file;
    uint64_t file_id;
    uint8_t *piece; /* the next piece, and room for its checksum */
    size_t filled;
    uint64_t at;     /* where the next piece is written */
    uint64_t cached; /* the written bytes that are only in the page cache */
    struct checkpoint_header header;
    struct checkpoint_reader check;
    uint64_t checked; /* the number of pieces that were read back */
};

/* Begins a file. After an error of this function or the following ones, call
 * checkpoint_writer_abandon(). Errors: IO, NOMEM. */
[[nodiscard]] int checkpoint_writer_open(struct checkpoint_writer *writer,
                                         const struct checkpoint_place *place,
                                         struct store_error *ret_error);

/* Adds contents in portions of any size. Whole pieces are the fastest. */
[[nodiscard]] int checkpoint_writer_add(struct checkpoint_writer *writer, const uint8_t *data,
                                        size_t size, struct store_error *ret_error);

/* Does the next step of finishing the file. After the last step the stage is CHECKPOINT_NONE,
 * and the caller may delete the records before first_lsn.
 *
 * read_number is the number of an older checkpoint that a reader has open. The writer does not
 * shrink that checkpoint's file. UINT64_MAX means that a reader may have any older checkpoint open.
 */
[[nodiscard]] int checkpoint_writer_step(struct checkpoint_writer *writer, decree_lsn first_lsn,
                                         uint64_t read_number, struct store_error *ret_error);

/* Does all remaining steps of checkpoint_writer_step() at once. */
[[nodiscard]] int checkpoint_writer_finish(struct checkpoint_writer *writer, decree_lsn first_lsn,
                                           struct checkpoint_header *ret_header,
                                           struct store_error *ret_error);

/* Abandons the checkpoint that is being written, if any. The file is deleted unless it has its
 * final name. */
void checkpoint_writer_abandon(struct checkpoint_writer *writer);

#endif
