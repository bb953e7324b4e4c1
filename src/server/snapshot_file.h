/* SPDX-License-Identifier: MIT */
/* snapshot_file.h -- reads a native snapshot from a file. The file is the concatenation of the blobs
 * that the call Maintenance/Snapshot has sent:
 *
 *     the bytes of snapshot.h, a multiple of 512
 *     their SHA-256, 32 bytes
 *
 * A restored data directory keeps the snapshot, or an image of it (base_image.h), as base.snapshot.
 * The member's store begins with that state, and the log continues from there. Members that were
 * restored from different snapshots must not work together, so the SHA-256 becomes a part of the
 * cluster's token.
 */
#ifndef DECREE_SERVER_SNAPSHOT_FILE_H
#define DECREE_SERVER_SNAPSHOT_FILE_H

#include "base_image.h"
#include "logger.h"
#include "sentence.h"
#include "sha256.h"
#include "snapshot.h"

#define SNAPSHOT_TOKEN_BYTES 256u

struct snapshot_summary {
    struct snapshot_header header;
    uint64_t file_bytes;
    uint8_t sum[SHA256_BYTES];
};

/* Reads the whole file, and checks it as far as possible without building a store. Errors:
 * NOT_FOUND, IO, NOMEM, INVALID (it is no native snapshot), VERSION, CORRUPT. An error is explained
 * in `sentence`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int snapshot_file_check(const char *path, struct snapshot_summary *ret_summary,
                                      char *sentence);

/* Works like snapshot_file_check(), and also builds a store from the file. */
[[nodiscard]] int snapshot_file_load(const char *path, const struct kv_options *options,
                                     struct kv **ret_kv, struct snapshot_summary *ret_summary,
                                     char *sentence);

/* Derives the token of a restored cluster from the user's token and the snapshot's SHA-256, `sum`.
 * If `sum` is NULL, the cluster began empty, and `token` is only copied. ret_token has
 * SNAPSHOT_TOKEN_BYTES. Errors: INVALID, if the result is too long. */
[[nodiscard]] int snapshot_base_token(const char *token, const uint8_t *sum, char *ret_token,
                                      char *sentence);

/* Sets *ret_found if the data directory was restored from a snapshot. Writes the cluster token to
 * ret_token: snapshot_base_token() derives it from the user's `token` and that snapshot, if there
 * is one. Errors: INVALID, IO, CORRUPT. */
[[nodiscard]] int snapshot_base_find(const char *data_dir, const char *token, char *ret_token,
                                     bool *ret_found, char *sentence);

/* This file of a restored data directory has the SHA-256 that ends the restored snapshot, and nothing else. It proves
 * to `decree snapshot save` that the store continues that snapshot. Only releases from 0.7.0 on write it. */
#define SNAPSHOT_SOURCE_NAME "base.source"

/* Reads the SHA-256 at this offset of a file. Returns false if it cannot. */
bool snapshot_sum_read(const char *path, uint64_t at, uint8_t ret_sum[SHA256_BYTES]);

/* Returns the first 8 bytes of a SHA-256 as a number. */
uint64_t snapshot_sum_shorten(const uint8_t sum[SHA256_BYTES]);

/* Returns the shortened sum in the directory's SNAPSHOT_SOURCE_NAME, or 0. */
uint64_t snapshot_base_source(const char *data_dir);

/* Returns true if the data directory has a base.snapshot that ends with this SHA-256. */
bool snapshot_base_has_sum(const char *data_dir, const uint8_t *sum);

/* Shrinks base.snapshot to its SHA-256, after a checkpoint has replaced it. The cluster's token
 * still needs that sum. Errors: IO; then the file stays as it is. */
[[nodiscard]] int snapshot_base_shrink(const char *data_dir);
bool snapshot_base_is_shrunk(const char *data_dir);

/* Loads base.snapshot, the store that a restored data directory begins with. Errors: as
 * snapshot_file_load(). */
[[nodiscard]] int snapshot_base_load(const char *data_dir, const struct kv_options *options,
                                     const struct logger *logger, struct kv **ret_kv,
                                     char *sentence);

#endif
