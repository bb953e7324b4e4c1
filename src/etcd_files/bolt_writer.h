/* SPDX-License-Identifier: MIT */
/* bolt_writer.h -- writes a file of bbolt (bolt.h) as a stream, with 400 KiB of memory however large the file is.
 *
 * The caller passes all entries twice, because the file begins with its size and the number of its
 * last page. The first pass only measures the entries, and the second writes them.
 *
 *     new -> (bucket -> add ... add) ... -> end -> (bucket -> add, value ... add, value) ... -> end -> free
 *
 * Pages have 4096 bytes, and none is free:
 *
 *     0, 1   meta, with the transactions 1 and 0
 *     2      the list of free pages, which is empty
 *     3 ...  the tree of each bucket; a branch follows its last child. An empty bucket is a leaf without elements
 *     last   the leaf that lists the buckets
 *
 * The writer keeps two rules of bbolt that etcd's tools do not check. A file that breaks them fails
 * only after later writes.
 *
 * - In a branch, the key of each element is the first key of that element's child.
 * - Each branch has at least two children.
 */
#ifndef DECREE_ETCD_BOLT_WRITER_H
#define DECREE_ETCD_BOLT_WRITER_H

#include "command.h"

#define BOLT_PAGE_BYTES 4096u
/* A leaf larger than this has only one entry. */
#define BOLT_LEAF_BYTES (16u * BOLT_PAGE_BYTES)
#define BOLT_HEAD_BYTES 16u /* the size of a page's header, and of an element's */
#define BOLT_WRITTEN_KEY_BYTES_MAX 256u
#define BOLT_WRITTEN_BUCKETS_MAX 16u

struct bolt_writer;

struct bolt_writer *bolt_writer_new(void);         /* NULL: no memory */
void bolt_writer_free(struct bolt_writer *writer); /* NULL is fine */

/* Begins the next bucket. Buckets may come in any order. The name is borrowed until the end of the
 * pass. */
void bolt_writer_bucket(struct bolt_writer *writer, const char *name);

/* Adds an entry, whose key must be greater than all earlier keys of the bucket. In the second pass,
 * the value follows in parts of BOLT_LEAF_BYTES at most. */
void bolt_writer_add(struct bolt_writer *writer, struct kv_bytes key, size_t value_bytes);
void bolt_writer_value(struct bolt_writer *writer, struct kv_bytes part);

/* Ends a pass. Returns the size of the file. */
uint64_t bolt_writer_end(struct bolt_writer *writer);

/* Moves finished bytes of the file to `data`, and returns their number. The caller must take all of
 * them before it adds more entries. */
size_t bolt_writer_take(struct bolt_writer *writer, uint8_t *data, size_t size);
bool bolt_writer_has_bytes(const struct bolt_writer *writer);

#endif
