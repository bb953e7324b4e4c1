/* SPDX-License-Identifier: MIT */
/* base_image.h -- reads the file base.snapshot in a data directory that was restored from a snapshot.
 * The restore has put the store's records into slab files beside it, so the first start need not
 * write the values again. The file has:
 *
 *     an image (image.h): a list of the slab files, or the records themselves if they are few
 *     8 bytes    checksum of the next 32 bytes: XXH3, seed 0, little-endian
 *     32 bytes   the SHA-256 of the snapshot that the store came from, which identifies the cluster (snapshot_file.h)
 *
 * Commit eadb766e is the first that writes this form. Until release 0.3.0, the file was that snapshot
 * itself. Both forms end with the same SHA-256, so members with either form can share a cluster.
 *
 * An image that lists slab files acts as the member's first checkpoint. These files may be deleted as
 * soon as a later checkpoint is durable, so the image must not be loaded after that.
 */
#ifndef DECREE_SERVER_BASE_IMAGE_H
#define DECREE_SERVER_BASE_IMAGE_H

#include "image.h"
#include "sha256.h"

#define SNAPSHOT_BASE_NAME "base.snapshot"
#define BASE_IMAGE_TAIL_BYTES (8u + SHA256_BYTES)

enum base_form { BASE_IS_OTHER = 1, BASE_IS_IMAGE, BASE_IS_LIST };

/* Returns the form of base.snapshot, judging by its first bytes. The result is BASE_IS_OTHER if the
 * file is missing or unreadable, was shrunk to its checksum, or is a plain snapshot. */
enum base_form base_image_form(const char *data_dir);

/* Returns true if the file at `path` begins like a saved store (image.h), whatever its name is. */
bool base_image_is_at(const char *path);

void base_image_write_tail(const uint8_t sum[static SHA256_BYTES],
                           uint8_t ret_tail[static BASE_IMAGE_TAIL_BYTES]);

/* Returns true if the contents of a file end like base.snapshot, with a SHA-256 that matches the
 * checksum before it. */
bool base_image_has_tail(const uint8_t *data, size_t size);

/* Loads the store from the file at `path`. `options` must name the slab files of data_dir. Errors:
 * IO, NOMEM, VERSION, and CORRUPT, also if a slab file is missing or has a damaged table. The
 * error's explanation needs a buffer of SENTENCE_BYTES. */
[[nodiscard]] int base_image_load(const char *path, const char *data_dir,
                                  const struct kv_options *options, struct kv **ret_kv,
                                  uint8_t ret_sum[static SHA256_BYTES], char *error_text);

#endif
