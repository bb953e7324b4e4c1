/* SPDX-License-Identifier: MIT */
/* index_inner.h -- an inner node of the index. It has children, separators between them, and the
 * number of live keys under each.
 *
 * Child i holds the keys from separator i up to, but not including, separator i + 1. Child 0 has no
 * lower bound. A separator is the shortest key that divides two children, and has its own
 * allocation. As in leaves, the node stores the length of the common prefix, and a hint for each
 * separator. Hints have eight bytes here, and decide most comparisons. There is only one separator
 * for about 40 keys, so the size of inner nodes hardly matters.
 */
#ifndef DECREE_KV_INDEX_INNER_H
#define DECREE_KV_INDEX_INNER_H

#include <stdint.h>

#include "allocator.h"
#include "command.h"

#define INNER_CHILDREN_MAX 128u
#define INNER_SPLIT_MIN 8u /* a node with fewer children cannot be split */

struct separator;

struct inner {
    uint32_t count;  /* the number of children */
    uint32_t prefix; /* the length of the prefix that all separators share */
    uint64_t hints[INNER_CHILDREN_MAX];
    uint64_t alive[INNER_CHILDREN_MAX];               /* the number of live keys under each child */
    struct separator *separators[INNER_CHILDREN_MAX]; /* the first is NULL */
    void *children[INNER_CHILDREN_MAX];               /* either all leaves or all inner nodes */
};

/* Makes a separator from a copy of the bytes. */
struct separator *separator_new(struct allocator *allocator, struct kv_bytes bytes);

/* Makes a node with one child. */
struct inner *inner_new(struct allocator *allocator, void *child, uint64_t alive);

/* Frees the node and its separators, but not its children. */
void inner_free(struct inner *inner, struct allocator *allocator);

/* Returns the separator before child `at`, which must not be the first. */
struct kv_bytes inner_separator(const struct inner *inner, unsigned at);

/* Prefetches the parts of a node that a search will read. */
void inner_prefetch(const struct inner *inner);

/* Returns the child that has the key, if the index has it at all. */
unsigned inner_search(const struct inner *inner, struct kv_bytes key);

/* Adds a child at place `at`, which must not be 0. Takes ownership of the separator. The node must
 * have room. */
void inner_insert(struct inner *inner, unsigned at, struct separator *separator, void *child,
                  uint64_t alive);

/* Removes a child of a node that has several, together with its separator. If it is the first
 * child, the separator of the second is removed. */
void inner_remove(struct inner *inner, struct allocator *allocator, unsigned at);

/* Returns where to split a full node: near the middle, at the shortest separator. The keys differ
 * earliest there, so each half keeps a longer common prefix, and its hints decide more
 * comparisons. */
unsigned inner_middle(const struct inner *inner);

/* Moves the child with the index `at`, and all later ones, to a new node, and returns that node.
 * *ret_separator gets the separator key between the two nodes. */
struct inner *inner_split(struct inner *inner, struct allocator *allocator, unsigned at,
                          struct separator **ret_separator);

/* Returns the number of live keys under the first `end` children. */
uint64_t inner_alive(const struct inner *inner, unsigned end);

#endif
