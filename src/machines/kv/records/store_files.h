/* SPDX-License-Identifier: MIT */
/* store_files.h -- the slabs of a store that are in files, and those on their way there. Only machines/kv/ includes it.
 *
 *     store_move.c     when slabs move from memory to a file, or from files with much waste to a new one
 *     store_filed.c    a slab in a file: its records, its waste, its damage
 *
 * A record keeps its position when its slab moves. So the index does not notice a move, and no pin delays one. Only the
 * waste is gone afterwards, and bytes borrowed before are invalid.
 */
#ifndef DECREE_KV_STORE_FILES_H
#define DECREE_KV_STORE_FILES_H

#include "store.h"

/* ---- store_move.c; only between commands ---- */

/* Moves the slabs of a finished write to their file, and starts writing the next full slabs before
 * `end` if they are due. It blocks and repeats this while the slabs in memory exceed their limit.
 */
void store_move_slabs(struct store *store, uint32_t end);

/* Moves the newest slab, which has just been loaded with these damaged values, to a file at once.
 * Only a file has a checksum for each record, so only there can the slab count as damaged. Waits
 * for the disk. Returns false if that fails; then nobody may read the store. */
bool store_file_lost_values(struct store *store, const struct lost_value *lost, size_t count);

/* Moves the slabs of a finished rewrite to their new file. With may_begin, it starts the next
 * rewrite if one is worth its cost. */
void store_tend_files(struct store *store, bool may_begin);

/* Has a worker read the files' tables, if they are small, so that a compaction does not wait for
 * the disk. Returns true when that is done, until store->is_warm is reset. */
bool store_warm(struct store *store);
bool store_end_warming(struct store *store, bool wait);

/* Begins to check the records of slabs in files, from this one on and for about so many bytes. Returns the number after the
 * last slab. store_end_check() notes the damage, and returns false while the check is under way. */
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

/* Marks the record with this number as dead. The item is that of slab_table_read(). The caller empties a slab without
 * live records. */
void store_kill(struct store *store, struct slab *slab, uint32_t at, const struct slab_item *item);

/* Records damage, which a reader may do on a const store. SLAB_UNDAMAGED clears it. */
void store_note_damage(const struct store *store, const struct slab *slab, enum slab_damage damage);

/* Works like store_note_damage(), and also records the cause. read_error is the errno if the disk
 * cannot read the bytes, or 0 if their checksum is wrong. */
void store_note_fault(const struct store *store, const struct slab *slab, enum slab_damage damage,
                      int read_error);

/* These read from a slab in a file, and end the process if its table is damaged. The first two read
 * the record at the offset `name`, which must exist. The third reads the first live record from
 * that offset on, and returns false if no such record exists. */
const uint8_t *store_filed_head(const struct store *store, const struct slab *slab, uint32_t name);
uint32_t store_filed_item(const struct store *store, const struct slab *slab, uint32_t name,
                          struct slab_item *ret_item);
bool store_filed_next(const struct store *store, const struct slab *slab, uint32_t name,
                      struct slab_item *ret_item);

/* Prefetches one value for a reader that does not want its neighbours. It does so only if the files
 * are not in the page cache. */
void store_filed_expect(const struct store *store, const struct slab *slab, uint32_t name);

/* Checks the item's value, and returns true if it is intact. A damaged one is counted in
 * slab_folder.spoiled_reads. */
bool store_check_value(const struct store *store, const struct slab *slab,
                       const struct slab_item *item);

/* Copies bytes of successive live records, as they were in memory; the offset may be inside a record. With checks_values,
 * a value is checked before it is copied, and again at its end if it takes several calls. Returns false if one is damaged. */
bool store_filed_copy(const struct store *store, const struct slab *slab, uint32_t offset,
                      uint8_t *data, uint32_t size, bool checks_values);

#endif
