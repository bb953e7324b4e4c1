/* SPDX-License-Identifier: MIT */
/* delta.h -- the changes that lead from a store to a later state of the same history. The receiving store applies them in
 * place, while its readers continue.
 *
 *     writer:  new -> read ... read, until it is done -> free
 *     loader:   new -> add ... add -> check ... -> switch ... -> free
 *
 * A record never changes, but different members keep it in different slabs. So a delta identifies records by their
 * revisions. It contains the records after the receiver's revision.
 *
 * If the sender has compacted beyond the receiver's revision, the tombstones of some deletions may be gone. The delta
 * then also has a "kept" list, which names the older records that the sender still has, in about one byte each.
 *
 * THE LOADER applies a delta at the receiver. It works in three steps, and readers see the old state until the end of the
 * last one.
 *
 *     add      Appends the delta's records behind the store's own, without entering them into the index. Before them, it
 *              appends a tombstone for each key whose last record is not in the kept list. All these tombstones have the
 *              receiver's next main revision, and sub 0. That revision is compacted, so no reader ever sees them.
 *     check    Compares the sum of the records that would remain (slab_sums.h) with the sender's sum. Up to here, the
 *              loader can be freed, and the store is then as before.
 *     switch   Enters the records into the index. Readers ignore them meanwhile, as a read of a past revision ignores
 *              later records. The last slice sets the revision, the leases and the users, in about 100 ns for each
 *              lease. kv_tidy() then frees the records that are no longer needed.
 *
 * Numbers are little-endian. A delta has no checksums for its chunks; the stream that carries it has them. Commit a397091e
 * is the first that writes a delta.
 *
 * CHUNK, one after the other
 *      0  1  kind: 1 rest, 2 kept, 3 records, 4 end; in this order
 *      1  4  bytes of its contents, at least 1
 *      5     the contents
 *
 *     rest      the next part of a snapshot without records (snapshot.h)
 *     kept      whole runs of revisions, in their order; see RUN
 *     records   whole records (kv_record.h), in their order, without the compacted ones
 *     end       8 bytes: the sum of all records that the sender's store can read
 *
 * RUN, a sequence of successive revisions
 *     varint    2 * (its first main revision - the last main revision of the previous run), plus 1 if the next two
 *               varints follow. Without them, the run is a single record, whose sub is 0
 *     varint    the first sub
 *     varint    2 * the number of records, plus 1 if their subs rise instead of their main revisions
 */
#ifndef DECREE_KV_DELTA_H
#define DECREE_KV_DELTA_H

#include "kv.h"

struct delta_base { /* the state that the receiver has before the delta */
    int64_t revision, compacted;
    /* a checksum of the extension's state (kv_extension.h), which a delta does not carry */
    uint64_t extension;
};

/* Describes the store's state, so that a peer can write a delta that starts from it. Returns false
 * if the store needs a whole state instead: it is empty or incomplete, or its data are moving to or
 * from another master (kv_custody()). */
bool delta_base_of(const struct kv *kv, struct delta_base *ret_base);

/* ---- writing ---- */

/* Returns true if this store can write a delta for a receiver whose state is `base`. `base` is
 * untrusted. */
bool delta_can_write(const struct kv *kv, const struct delta_base *base);

/* These functions work like image_writer_new() and its companions in image.h. */
struct delta_writer;
struct delta_writer *delta_writer_new(const struct kv *kv, const struct delta_base *base);
void delta_writer_free(struct delta_writer *writer); /* NULL is fine */
bool delta_writer_read(struct delta_writer *writer, uint8_t *data, size_t size, size_t *ret_size);
bool delta_writer_is_done(const struct delta_writer *writer);

/* Estimates the size of the delta from this revision. With revision 0, that is the whole store. */
uint64_t delta_bytes(const struct kv *kv, int64_t revision);

/* ---- taking ---- */

/* Creates the loader, which applies a delta to the store. The store must get no command until the
 * loader is freed. Returns NULL when out of memory. */
struct delta_loader;
struct delta_loader *delta_loader_new(struct kv *kv);

/* Frees the loader. NULL is allowed. If the switch to the new state has begun and is not done, it is
 * completed first. */
void delta_loader_free(struct delta_loader *loader);

/* Takes the next untrusted bytes of the delta, or does a slice of work for earlier ones. Returns
 * how many bytes it took. */
size_t delta_loader_add(struct delta_loader *loader, const uint8_t *data, size_t size);

/* Call delta_loader_check() after the last byte, and delta_loader_switch() after a check without a
 * fault. Each does a slice of work, and returns true if there is more to do. */
bool delta_loader_check(struct delta_loader *loader);
bool delta_loader_switch(struct delta_loader *loader);

/* Returns what is wrong with the delta, or NULL if nothing is. After a fault the loader can only be
 * freed. */
const char *delta_loader_fault(const struct delta_loader *loader);

#endif
