/* SPDX-License-Identifier: MIT */
/* etcd_writer.h -- writes a store as a database of etcd (etcd_database.h, extras.h), in slices while the store keeps changing.
 *
 *     new -> measure ... measure -> read ... read -> free
 *
 * The file shows the store as it was at etcd_writer_new(). That call copies the users and alarms, and
 * begins a kv_lease_walk(). The history is not copied, so the store frees no memory until the writer is freed.
 * The writer walks the history twice: without the values to measure the file, and with them to write it.
 *
 * Besides the copies, the writer needs half a MiB for a store of any size. Stores that have applied
 * the same commands give the same bytes.
 */
#ifndef DECREE_ETCD_ETCD_WRITER_H
#define DECREE_ETCD_ETCD_WRITER_H

#include "extras.h"

struct etcd_writer;

/* Makes a writer. kv and extras are borrowed until etcd_writer_free(); extras may be NULL. Returns
 * NULL without memory. */
struct etcd_writer *etcd_writer_new(const struct kv *kv, const struct extras_source *extras);
void etcd_writer_free(struct etcd_writer *writer); /* NULL is fine */

/* Adds the identity of the cluster to the file, unless it is 0. Call this before the first pass. */
void etcd_writer_name_cluster(struct etcd_writer *writer, uint64_t identity);

/* Does a slice of the first pass, which computes the size of the file. Returns EXTRAS_MORE,
 * EXTRAS_WAITS, or 0 when the size is known. Errors: those of extras_source.read(). */
[[nodiscard]] int etcd_writer_measure(struct etcd_writer *writer);

/* Returns extras_are_confirmed() for the file. It is valid once measuring has finished. */
bool etcd_writer_is_confirmed(const struct etcd_writer *writer);

/* Returns the number of bytes that remain to be read. It is valid once measuring has finished. */
uint64_t etcd_writer_left(const struct etcd_writer *writer);

/* Copies the next bytes of the file to `data`, at most `size` of them. A call does only one slice
 * of work, so it may return no bytes. Errors: those of extras_source.read(). */
[[nodiscard]] int etcd_writer_read(struct etcd_writer *writer, uint8_t *data, size_t size,
                                   size_t *ret_size);

#endif
