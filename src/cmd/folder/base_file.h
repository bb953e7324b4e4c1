/* SPDX-License-Identifier: MIT */
/* base_file.h -- writes the store that a new data folder begins with, its "base".
 *
 *     base_file_open() -> base_file_take_store()  --> base_file_sum() -> base_file_write() -> base_file_name()
 *                      -> base_file_add() ...     -/
 *                      -> base_file_copy_store()  -/
 *
 * The base consists of slab files, and of the file base.snapshot, which lists them (base_image.h). The values go to
 * slab files while the store is built, so they are written only once.
 *
 * The list is named base.snapshot.part until the base is complete. That file is created before any
 * slab file. After a failure, the slab files are deleted, but base.snapshot.part stays, so that no
 * member mistakes the folder for a new one. The functions fail with IO or NOMEM, and write the
 * reason to the buffer `error_text` that base_file_open() was given.
 */
#ifndef DECREE_CMD_BASE_FILE_H
#define DECREE_CMD_BASE_FILE_H

#include "memory_limit.h"
#include "snapshot_file.h"

#define BASE_PART_NAME SNAPSHOT_BASE_NAME ".part"

struct base_file;

/* Begins to write the first store ("base") of a folder that has no base.snapshot. All pointers are
 * borrowed until base_file_close(), which is needed after an error too. If there is a logger,
 * progress is logged there instead of printed. */
[[nodiscard]] int base_file_open(struct base_file **ret_file, const char *folder,
                                 const struct memory_limit *limit, const struct logger *logger,
                                 char *error_text);

/* Returns the options for a store that writes its slab files to the folder. The caller must
 * either free that store before base_file_close(), or hand it over with base_file_take_store(). */
const struct kv_options *base_file_options(const struct base_file *file);
void base_file_take_store(struct base_file *file, struct kv *kv);

/* Returns how many bytes of memory are reserved for the index of the new store. A store that is
 * built without its index (kv_build.h) may use them for other purposes. */
uint64_t base_file_index_bytes(const struct base_file *file);

/* These build the store from the bytes of a snapshot, without its SHA-256. base_file_expect()
 * announces how many bytes will come, for the progress report. base_file_add() takes the next
 * bytes, and can also fail with CORRUPT. */
void base_file_expect(struct base_file *file, const char *work, uint64_t bytes);
[[nodiscard]] int base_file_add(struct base_file *file, const uint8_t *data, size_t size);

/* Builds the new store by copying `kv`, whose own files are in another place. */
[[nodiscard]] int base_file_copy_store(struct base_file *file, const struct kv *kv);

/* Computes the SHA-256 of the store's snapshot. *ret_bytes gets the size of the snapshot
 * including that SHA-256; ret_bytes may be NULL. This function can also fail with CORRUPT. A
 * caller that already knows the SHA-256 need not call it. */
[[nodiscard]] int base_file_sum(struct base_file *file, uint8_t ret_sum[static SHA256_BYTES],
                                uint64_t *ret_bytes);

/* Makes the slab files and their list durable, and deletes the slab files of earlier attempts. */
[[nodiscard]] int base_file_write(struct base_file *file, const uint8_t sum[static SHA256_BYTES]);
void base_file_close(struct base_file *file); /* NULL is fine */

[[nodiscard]] int base_file_name(const char *folder, char *error_text);

/* Both delete base.snapshot and its slab files, in a folder where no member has started.
 * base_file_empty() leaves an empty base.snapshot.part, for a new attempt. A file that cannot be
 * removed stays. */
void base_file_empty(const char *folder);
void base_file_remove(const char *folder);

/* While `minds` is true, SIGINT and SIGTERM delete the slab files of an unfinished base before they
 * end the process. */
void base_file_mind_signals(bool minds);

#endif
