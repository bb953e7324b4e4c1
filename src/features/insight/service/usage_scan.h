/* SPDX-License-Identifier: MIT */
/* usage_scan.h -- sums up the keys of a prefix by folders, in one pass and with a fixed amount of
 * memory.
 *
 * Keys come in order, so only the folders of the present key are open. A folder that ends is kept if it is among the
 * largest so far. A parent is never smaller than its child and wins a tie, so the folders that remain form a tree.
 */
#ifndef DECREE_INSIGHT_USAGE_SCAN_H
#define DECREE_INSIGHT_USAGE_SCAN_H

#include "kv_usage.h"

#define USAGE_NAME_BYTES 512u
#define USAGE_DEPTH_MAX 16u
#define USAGE_LIMIT_MAX 1000u
#define USAGE_KEYS_LISTED 10u

struct usage_options {
    struct kv_bytes prefix, start; /* The scan copies both. `start` may be empty. */
    uint8_t separator;
    /* `depth` is from 1 to USAGE_DEPTH_MAX, and `limit` from 1 to USAGE_LIMIT_MAX. */
    uint32_t depth, limit;
    /* If this is set, the scan lists the first folders and keys of one level, instead of the
     * largest folders. */
    bool lists;
    int64_t revision; /* Folders are ranked by their bytes that are newer than this revision. */
};

struct usage_entry {
    struct kv_usage usage;
    uint64_t rank;
    uint32_t depth; /* 0 if the entry is a key */
    size_t size;    /* the size of the name before it was cut */
    uint8_t name[USAGE_NAME_BYTES];
};

struct usage_list {
    struct usage_entry *entries;
    uint32_t count, limit;
    uint32_t least; /* the index of the entry with the lowest rank, once the list is full */
};

enum usage_order { USAGE_LARGEST = 0, USAGE_MOST_REWRITTEN, USAGE_MOST_HISTORY, USAGE_ORDERS };

struct usage_scan {
    struct usage_options options;
    /* When the scan has ended, reader.key is the key at which the next page of results begins. */
    struct kv_usage_reader reader;
    struct kv_usage total;
    struct usage_list folders; /* When the scan has ended, these are sorted by name. */
    /* When the scan has ended, each list has its highest rank first. */
    struct usage_list keys[USAGE_ORDERS];
    uint32_t open_count;
    struct usage_entry open[USAGE_DEPTH_MAX];
    /* This is the storage of the lists. The prefix and the end of its range follow it. */
    struct usage_entry entries[];
};

/* Creates a scan. Returns NULL when out of memory. */
struct usage_scan *usage_scan_new(const struct usage_options *options);
void usage_scan_free(struct usage_scan *scan); /* NULL is fine */

/* Does a slice of the scan. Returns true if there is more to do. Otherwise the scan is complete,
 * unless memory has run out, which sets reader.key.failed. */
bool usage_scan_step(struct usage_scan *scan, const struct kv *kv);

#endif
