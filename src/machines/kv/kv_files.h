/* SPDX-License-Identifier: MIT */
/* kv_files.h -- queries about a store's slab files: their size, their damage, and how fast they can
 * be written.
 *
 * They also work for a store without files. Call them only between commands.
 */
#ifndef DECREE_KV_KV_FILES_H
#define DECREE_KV_KV_FILES_H

#include "command.h"
#include "kv.h"

/* Returns the disk space that all slab files in the store's folder take. That includes files that
 * wait for their deletion, and the files of other stores. */
uint64_t kv_files_disk_bytes(const struct kv *kv);

/* Estimates how many bytes a checkpoint of a store with these statistics writes: the files for its
 * slabs in memory, and the list of all files. */
uint64_t kv_files_checkpoint_bytes(const struct kv_stats *stats);

/* Returns an upper bound of the bytes that the tombstones of all present keys would take in files. */
uint64_t kv_files_tombstone_bytes_max(const struct kv_stats *stats);

/* Estimates the bytes that the tombstone of a present key would take in a file, on average. It
 * reads some keys from all parts of the index. Returns 0 if the store has no keys, while the index
 * is being built, or while a delta is being applied. */
uint64_t kv_files_sample_tombstone_bytes(const struct kv *kv);

/* Returns true if the next checkpoint would fail as the last one did, because slab files that it
 * needs could not be written. The store then retries these files. */
bool kv_files_lag(struct kv *kv);

/* Lets a checkpoint fail if it still waits for this store's slab files. Call it when the store is
 * replaced, because nobody writes these files then. */
void kv_files_abandon(struct kv *kv);

/* Returns true if the command's effect may depend on a damaged value (kv_repair.h). The command is
 * not encoded yet.
 *
 * A comparison for equality reads a damaged value too, but the record's size and checksum can
 * decide it. So such a comparison counts only if counts_equality is set.
 */
bool kv_files_meets_damage(const struct kv *kv, const struct command *command,
                           bool counts_equality);

/* Works like kv_files_meets_damage(), for a command from command_decode(). Comparisons for equality are
 * ignored. */
bool kv_files_decoded_meets_damage(const struct kv *kv, const struct command *command);

/* Returns the limit on the rate of writes, in bytes per second. It is UINT64_MAX, unless the disk
 * frees space more slowly than writes use it up. */
uint64_t kv_files_write_rate(const struct kv *kv);

#endif
