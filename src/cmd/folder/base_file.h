/* SPDX-License-Identifier: MIT */
/* base_file.h -- writes the store that a new data folder begins with, its "base".
 *
 *     base_file_open() -> base_file_take_store()  --> base_file_sum() -> base_file_write() -> base_file_name()
 *                      -> base_file_add() ...     -/
 *                      -> base_file_copy_store()  -/
 *
 * The base consists of slab files, and of the file base.snapshot, which lists them (base_image.h). The values go to slab files
 * while the store is built, so they are written once. The list is named base.snapshot.part at first. That name exists whenever
 * slab files do, and stays after a failure, so that no member takes the folder for a new one. After a failure, the slab files
 * are deleted. Errors, with a sentence: IO, NOMEM.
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
int base_file_open(struct base_file **ret_file, const char *folder,
                   const struct memory_limit *limit, const struct logger *logger, char *sentence);

/* Returns the options for a store that writes its slab files to the folder. The caller frees that
 * store before the file is closed, or passes its ownership on with base_file_take_store(). */
const struct kv_options *base_file_options(const struct base_file *file);
void base_file_take_store(struct base_file *file, struct kv *kv);

/* Returns the memory that is reserved for that store's index. The store may skip its index
 * (kv_build.h), and use this memory otherwise. */
uint64_t base_file_index_bytes(const struct base_file *file);

/*
 * These build the store from the bytes of a snapshot, without its SHA-256. The first function
 * announces how many bytes will come, for the progress report. The second can also return CORRUPT.
 */
void base_file_expect(struct base_file *file, const char *work, uint64_t bytes);
int base_file_add(struct base_file *file, const uint8_t *data, size_t size);

/* Builds the store as a copy of one that has its files elsewhere. */
int base_file_copy_store(struct base_file *file, const struct kv *kv);

/*
 * Computes the SHA-256 of the store's snapshot, and the size of snapshot and sum together.
 * ret_bytes may be NULL. A caller that already knows the sum can skip this step. It can also return
 * CORRUPT.
 */
int base_file_sum(struct base_file *file, uint8_t ret_sum[static SHA256_BYTES],
                  uint64_t *ret_bytes);

/* Makes the slab files and their list durable, and deletes the slab files of earlier attempts. */
int base_file_write(struct base_file *file, const uint8_t sum[static SHA256_BYTES]);
void base_file_close(struct base_file *file); /* NULL is fine */

int base_file_name(const char *folder, char *sentence);

/* Both delete base.snapshot and its slab files, in a folder where no member has started.
 * base_file_empty() leaves an empty base.snapshot.part, for a new attempt. A file that cannot be
 * removed stays. */
void base_file_empty(const char *folder);
void base_file_remove(const char *folder);

/* While `minds` is true, SIGINT and SIGTERM delete the slab files of an unfinished base before they
 * end the process. */
void base_file_mind_signals(bool minds);

#endif
