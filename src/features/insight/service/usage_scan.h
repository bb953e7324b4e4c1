/* SPDX-License-Identifier: MIT */
/* usage_scan.h -- sums up the keys of a prefix by folders, in one pass and in memory that does not depend on them.
 *
 * Keys come in order, so only the folders of the present key are open. A folder that ends is kept if it is among the
 * largest so far. A parent is never smaller than its child and wins a tie, so the folders that remain form a tree.
 */
#ifndef DECREE_ETCD_USAGE_SCAN_H
#define DECREE_ETCD_USAGE_SCAN_H

#include "kv_usage.h"

#define USAGE_NAME_BYTES 512u
#define USAGE_DEPTH_MAX 16u
#define USAGE_LIMIT_MAX 1000u
#define USAGE_KEYS_LISTED 10u

struct usage_options {
    struct kv_bytes prefix, start; /* copied; start may be empty */
    uint8_t separator;
    uint32_t depth, limit; /* from 1 to their maximum */
    bool lists;       /* the first entries of one level, keys too, instead of the largest folders */
    int64_t revision; /* folders are ranked by the bytes that are newer */
};

struct usage_entry {
    struct kv_usage usage;
    uint64_t rank;
    uint32_t depth; /* 0: a key */
    size_t size;    /* of the whole name */
    uint8_t name[USAGE_NAME_BYTES];
};

struct usage_list {
    struct usage_entry *entries;
    uint32_t count, limit;
    uint32_t least; /* the entry with the lowest rank, once the list is full */
};

enum usage_order { USAGE_LARGEST = 0, USAGE_MOST_REWRITTEN, USAGE_MOST_HISTORY, USAGE_ORDERS };

struct usage_scan {
    struct usage_options options;
    struct kv_usage_reader reader; /* at the end, its key is that of the next page */
    struct kv_usage total;
    struct usage_list folders;            /* at the end, in the order of names */
    struct usage_list keys[USAGE_ORDERS]; /* at the end, the highest first */
    uint32_t open_count;
    struct usage_entry open[USAGE_DEPTH_MAX];
    struct usage_entry entries[]; /* of the lists; then the prefix and the end of its range */
};

/* Returns NULL when out of memory. */
struct usage_scan *usage_scan_new(const struct usage_options *options);
void usage_scan_free(struct usage_scan *scan); /* NULL is fine */

/* Returns true if there is more to do. Otherwise the scan is complete, unless reader.key has failed. */
bool usage_scan_step(struct usage_scan *scan, const struct kv *kv);

#endif
