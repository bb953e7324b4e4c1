/* SPDX-License-Identifier: MIT */
/* bolt.h -- reads the database file of etcd, which has the format of bbolt. The bytes are
 * untrusted.
 *
 * The file is an array of pages. Numbers are little-endian; a file from a big-endian machine is refused.
 *
 * PAGE
 *      0  8  its own number
 *      8  2  kind: 1 branch, 2 leaf, 4 meta, 16 list of free pages
 *     10  2  number of elements
 *     12  4  number of following pages that belong to this one
 *     16     elements of 16 bytes, then their keys and values
 *
 * META, pages 0 and 1. Of those that are whole, the one with the higher transaction counts.
 *     16  4  0xED0CDAED
 *     20  4  version, 2
 *     24  4  bytes of a page
 *     32  8  root page of the tree that lists the buckets
 *     56  8  number of pages
 *     64  8  transaction
 *     72  8  FNV-1a of bytes 16 to 71
 *
 * ELEMENT; the place of its key counts from the element's first byte, and a value follows its key
 *     leaf     4 flags (1: the value is a bucket), 4 place, 4 size of the key, 4 size of the value
 *     branch   4 place, 4 size of the key, 8 child page
 *
 * BUCKET
 *      0  8  root page; 0: a leaf follows at byte 16
 *
 * Free pages hold old entries that look valid, so the reader only follows the trees. Its memory is
 * one bit for each page of the file, and the pages on one path from a root to a leaf.
 */
#ifndef DECREE_ETCD_BOLT_H
#define DECREE_ETCD_BOLT_H

#include "command.h"

struct bolt_file {
    void *context;
    uint64_t size;
    /* Reads exactly `size` bytes at the offset `at`. Returns 0, or an error that ends the walk. */
    int (*read)(void *context, uint64_t at, uint8_t *data, size_t size);
};

/* The callbacks of bolt_walk(). Their bytes are borrowed for the call. An error ends the walk. */
struct bolt_visitor {
    void *context;
    /* Called before each bucket. If it returns false, the bucket is skipped. */
    bool (*enters)(void *context, struct kv_bytes bucket);
    int (*entry)(void *context, struct kv_bytes key, struct kv_bytes value);
};

struct bolt {
    struct bolt_file file;
    uint32_t page_bytes;
    uint64_t page_count, root;
    uint64_t at; /* the offset of the page that was read last */
    /* While an entry is visited, this is the copy of its page, which begins at the offset `at`. */
    const uint8_t *page;
    const char *reason; /* the reason for CORRUPT or VERSION */
    /* An optional hint for prefetching: the walk will soon read at this offset, far from the
     * previous page. It gets the file's context. bolt_open() sets it to NULL. */
    void (*expect)(void *context, uint64_t at);
};

/* Reads and checks the file's meta pages. Errors: INVALID (the file is something else), VERSION,
 * CORRUPT, and those of read. */
[[nodiscard]] int bolt_open(struct bolt *bolt, struct bolt_file file);

/* Visits the buckets in the order of their names, and the entries of each in the order of their keys. Errors: CORRUPT, NOMEM,
 * and those of read and of the visitor. */
[[nodiscard]] int bolt_walk(struct bolt *bolt, const struct bolt_visitor *visitor);

#endif
