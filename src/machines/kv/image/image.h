/* SPDX-License-Identifier: MIT */
/* image.h -- the format in which a member saves its whole store. It is quick to write while the
 * store is in use, and quick to load.
 *
 *     writer:  new -> read ... read, until it is done -> free
 *     loader:  new -> add ... add -> finish -> a kv
 *
 * A snapshot (snapshot.h) is for users: its format is independent of the layout in memory, and each
 * record is decoded and looked up when it is loaded. An image is for decree itself. It has the bytes
 * of the slabs, and the leaves of the index in the order of keys. So the loader copies the records,
 * and builds the tree from left to right without a search.
 *
 * An image shows the store as it is when image_writer_new() returns, whatever commands are applied
 * later. It leaves out the records that are compacted by then. Until the writer is freed,
 * compaction frees no memory.
 *
 * A "list" is a kind of image without records and leaves. Instead it names the slab files (slab_file.h) that have the
 * records, so it is of use only in its own data directory. The loader builds the index from the tables of these files.
 *
 * Numbers are little-endian; a checksum is XXH3, 64 bits; a varint has 7 bits a byte, lowest first.
 *
 * HEADER
 *      0  8  "decreeI\n"
 *      8  4  version of the format, which is the first of these that applies:
 *                3  it is a list                 (first written by commit 04db365e)
 *                4  it may have damaged values   (commit decdb127)
 *                2  it has a chunk of kind 6     (in this form, commit feb1b02f)
 *                1  any other image
 *     12  4  zero
 *     16  8  checksum of bytes 0 to 15; seed 0
 *
 * CHUNK, one after the other until the end
 *      0  4  bytes of its contents, at least 1
 *      4  1  kind: 1 rest, 2 slab, 3 records, 4 leaves, 5 end, 6 extension, 7 list
 *      5  3  zero
 *      8  8  checksum of bytes 0 to 7 and of the contents. Its seed is the checksum of the previous chunk,
 *            or that of the header for the first chunk
 *     16     the contents
 *
 * CONTENTS, in this order
 *     rest      the next part of a snapshot (snapshot.h) that has everything but the records. That includes the
 *               users, so a build without users refuses the image because of the snapshot's version
 *     extension the extension's section (kv_extension.h), in one chunk; only if the custody has an era. The image
 *               then also has the records that the custody holds back from compaction
 *     slab      4 bytes: size of the next slab. Chunks with its records follow, until it is full. In version 4, the size is
 *               followed by an entry for each value that the writer has not checked, in the order of revisions: 8 bytes each
 *               for main, sub, and the sum of the true record (slab_sums.h). An entry that matches no record is ignored
 *     records   the next part of the slab: records (kv_record.h) by revision, without gaps. A record
 *               may begin in one chunk and end in another
 *     leaves    entries, without gaps: a leaf of the index, or revisions of the last leaf's keys
 *     list      only in a list, instead of slab, records and leaves: entries FILE and SLAB, without gaps
 *     end       8 bytes number of records, 8 bytes number of keys. In a list, the second number is a revision instead:
 *               compaction had removed its obsolete records from the index only up to that revision
 *
 * FILE, before its first slab
 *     byte 1; 8 bytes its number; varints: its size, and the offset of its first value
 *
 * SLAB, in the order of revisions
 *     byte 2
 *     varints   its file, counted from 0 in this list
 *               the offset of its table, and the table's size
 *               the offset of its values, and their size
 *               the number of its records
 *               the end of their names
 *               main and sub of the first revision
 *               the last main less the first
 *               the last sub
 *               the number of dead records
 *     8 bytes   the sum of the live records (slab_sums.h)
 *     if any is dead: a bit for each record, lowest first, in whole bytes; 1 is dead
 *
 * LEAF
 *      0  1  number of keys, 1 to 64
 *      1  4  size of the separator
 *      5  4  size of the prefix that all its keys share, at least
 *      9  8  the last 8 bytes of the prefix; if it is shorter, all of it and then any bytes
 *     17     the separator: a key above all of earlier leaves, and not above those of this one; empty
 *            in the first leaf
 *            for each key, 4 bytes: its hint, see index_leaf.h
 *            for each key, 8 bytes: its only revision; or, if it has several, their number << 2,
 *            plus 1, plus 2 if the latest is a tombstone
 *
 * REVISIONS, oldest first, of the keys that have several, in the order of keys
 *      0  1  zero
 *      1  4  number of revisions, at least 1
 *      5     for each revision, 8 bytes
 *
 * A revision is the place of its record: bits 35 to 63 number of the slab, from 0, bits 3 to 34
 * offset in it; bit 1 is set for a tombstone, and bits 0 and 2 are clear.
 *
 * DAMAGE. A store with damaged values must still be able to write an image. Otherwise a peer that needs its state could never
 * vote. So version 4 copies the large values of damaged slabs unchecked, each with the sum that it had when it was written.
 * The loader checks each such value against its sum. If they differ, it takes an intact copy from the store that it is
 * replacing, or from the commands that this store has not applied (spare_values.h).
 * Otherwise the value stays damaged, as in the writer's store: each read of it fails, the digests
 * of both stores are equal, and any peer with an intact copy can repair it (kv_repair.h).
 *
 * TRUST. An image may come over a network. The loader checks the checksums; all sizes, numbers and
 * places; each record by itself; and that each record is in the index once. It does not check
 * whether the index has the right keys for the records, because it would have to read all records
 * at random places. The checksums show accidental damage there. An image that is forged with right
 * checksums may make a store that fails later; members trust each other not to do that.
 */
#ifndef DECREE_KV_IMAGE_H
#define DECREE_KV_IMAGE_H

#include "snapshot.h"

/* ---- writing ---- */

struct image_writer;

/* Begins an image of the store as it is now. kv is borrowed until image_writer_free(). Copies the
 * leases, which takes some 30 ns for each. Returns NULL when out of memory. */
struct image_writer *image_writer_new(const struct kv *kv);

/* Works like image_writer_new(), for a store that has damaged values; see DAMAGE at the top of this
 * file. Also returns NULL if the table of a slab file is damaged. */
struct image_writer *image_writer_new_with_damage(const struct kv *kv);

/* Makes a writer for a list of slab files, and seals the newest slab. The writer returns no bytes
 * until kv_tidy() has moved all slabs up to that one into durable files. It fails if a file cannot
 * be written. */
struct image_writer *image_writer_new_list(struct kv *kv);

/* Returns true if a checkpoint should save a list of slab files. It is false for a store without a
 * folder, and for a small one without files, whose full image is quicker. */
bool image_should_be_list(const struct kv *kv);

void image_writer_free(struct image_writer *writer); /* NULL is fine */

/* Writes the next bytes, up to size. A call works for half a millisecond at most, so fewer bytes,
 * or none, are no sign of the end. Returns false when out of memory, or if the store is corrupt
 * (kv_digest.h). */
bool image_writer_read(struct image_writer *writer, uint8_t *data, size_t size, size_t *ret_size);

/* Returns true if all bytes have been read. */
bool image_writer_is_done(const struct image_writer *writer);

/* ---- loading ---- */

struct image_loader;

/* Creates a loader. The options are for the new store. If they have a folder, older slabs move to
 * files while the store is loaded, so it may be larger than the memory. Returns NULL when out of
 * memory. */
struct image_loader *image_loader_new(const struct kv_options *options);
void image_loader_free(struct image_loader *loader); /* NULL is fine */

/* Names the store that the new one will replace, so that the loader can take intact copies of
 * damaged values from it. `spares` has more such copies, or is NULL. Call this before the first
 * bytes. Both pointers are borrowed, and read at each use. */
struct spare_values;
void image_loader_replace(struct image_loader *loader, struct kv *const *present,
                          struct spare_values *spares);

/* Frees the loader before its end, or after an error. Returns the partly loaded store, or NULL.
 * The caller may only free that store, with kv_free_some(). */
struct kv *image_loader_abandon(struct image_loader *loader);

/* Takes the next bytes, which are untrusted, in portions of any size; 64 KiB take less than half a
 * millisecond, unless the loader has to wait for the disk. After an error nothing more is taken. */
enum snapshot_error image_loader_add(struct image_loader *loader, const uint8_t *data, size_t size);

/* Completes the store, after the last bytes. Writes *ret_kv only on success. If the image is a
 * list of slab files, this reads the tables of all those files. If a table is damaged, the
 * resulting store is incomplete (kv_repair.h). */
enum snapshot_error image_loader_finish(struct image_loader *loader, struct kv **ret_kv);

/* After an error, this returns what is wrong, and the offset of the header or chunk where it was
 * found. */
const char *image_loader_reason(const struct image_loader *loader, uint64_t *ret_offset);

#endif
