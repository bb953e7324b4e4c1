/* SPDX-License-Identifier: MIT */
/* store_files.h -- the slabs of a store that are in files, and those on their way there. Only machines/kv/ includes it.
 *
 *     store_move.c     moves slabs from memory to a file, and from files with much waste to a new one
 *     store_filed.c    reads a slab in a file, and tracks its waste and its damage
 *
 * A record keeps its position when its slab moves. So the index need not change, and slabs may move
 * while the store is pinned. A move drops the slab's waste, and invalidates the bytes borrowed from it.
 */
#ifndef DECREE_KV_STORE_FILES_H
#define DECREE_KV_STORE_FILES_H

#include "store.h"

/* ---- store_move.c; only between commands ---- */

/* Drives the writing of slabs to files. If a write has finished, its slabs move to the new file.
 * If more full slabs before `end` are due, the next write starts. While the slabs in memory
 * exceed their limit, this blocks and repeats both steps. */
void store_move_slabs(struct store *store, uint32_t end);

/* Writes the newest slab to a file, and waits for the disk. The slab has just been loaded, and
 * `lost` lists its damaged values. It cannot stay in memory, because only a file has a checksum
 * for each record, by which readers notice the damage. Returns false if the write fails; then
 * nobody may read the store. */
bool store_file_lost_values(struct store *store, const struct lost_value *lost, size_t count);

/* Moves the slabs of a finished rewrite to their new file. With may_begin, it starts the next
 * rewrite if one is worth its cost. */
void store_tend_files(struct store *store, bool may_begin);

/* store_warm() has a worker read the files' tables into the page cache, so that a compaction
 * does not wait for the disk. Tables that are a large part of their file are skipped. It returns
 * true once the worker is done, and starts no new one until store->is_warm is reset. */
bool store_warm(struct store *store);
bool store_end_warming(struct store *store, bool wait);

/* store_begin_check() starts a job that checks slabs in files. The job begins with the slab
 * `first`, and covers about `bytes` bytes. The function returns the number of the first slab
 * that is not covered. store_end_check() returns false while the job runs, and afterwards
 * records the damage that it has found. */
uint32_t store_begin_check(struct store *store, uint32_t first, uint64_t bytes);
bool store_end_check(struct store *store);

/* Begins to check the slabs that the disk has failed to read, unless a check is under way. */
void store_check_unread(struct store *store);

/* Returns true if no job is under way. With `wait`, it waits for that. */
bool store_end_jobs(struct store *store, bool wait);

/* ---- store_filed.c ---- */

/* Makes an empty slab refer to the records at this place in the file. No record is dead at first.
 * The caller sets the slab's sum and waste. */
struct filed_slab *store_attach(struct store *store, uint32_t number, struct slab_file *file,
                                const struct slab_layout *layout);

/* Detaches the slab from its file, and frees its filed_slab. */
void store_detach(struct store *store, struct slab *slab);

/* Marks the record with the index `at` in the slab's table as dead. `item` is what
 * slab_table_read() has returned for it. If no live record is left, the caller must empty the
 * slab. */
void store_kill(struct store *store, struct slab *slab, uint32_t at, const struct slab_item *item);

/* Records that the slab is damaged, or clears the damage with SLAB_UNDAMAGED. Readers may call this
 * although their store is const. */
void store_note_damage(const struct store *store, const struct slab *slab, enum slab_damage damage);

/* Works like store_note_damage(), and also records the cause. read_error is the errno if the disk
 * cannot read the bytes, or 0 if their checksum is wrong. */
void store_note_fault(const struct store *store, const struct slab *slab, enum slab_damage damage,
                      int read_error);

/* These read from a slab in a file, and end the process if its table is damaged.
 * store_filed_head() and store_filed_item() read the record at the offset `name`, which must
 * exist. store_filed_next() reads the first live record at or after that offset, and returns
 * false if there is none. */
const uint8_t *store_filed_head(const struct store *store, const struct slab *slab, uint32_t name);
uint32_t store_filed_item(const struct store *store, const struct slab *slab, uint32_t name,
                          struct slab_item *ret_item);
bool store_filed_next(const struct store *store, const struct slab *slab, uint32_t name,
                      struct slab_item *ret_item);

/* Prefetches a single value, for a reader that will not read the values next to it. Does nothing
 * while the files are in the page cache. */
void store_filed_expect(const struct store *store, const struct slab *slab, uint32_t name);

/* Checks the item's value, and returns true if it is intact. A damaged one is counted in
 * slab_folder.damaged_reads. */
bool store_check_value(const struct store *store, const struct slab *slab,
                       const struct slab_item *item);

/* Copies `size` bytes of successive live records, laid out as they were in memory. `offset` may
 * be inside a record.
 *
 * With checks_values, each value is checked before it is copied, and a damaged one makes this
 * return false. A value whose copy takes several calls is checked again after its last byte.
 */
bool store_filed_copy(const struct store *store, const struct slab *slab, uint32_t offset,
                      uint8_t *data, uint32_t size, bool checks_values);

#endif
