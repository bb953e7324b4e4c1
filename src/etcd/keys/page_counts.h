/* SPDX-License-Identifier: MIT */
/* page_counts.h -- remembers the counts of the lists that clients read in pages.
 *
 * The response for each page has a count: the number of keys from the page's first key to the
 * end of the range, at the list's revision. The index can count keys quickly only at the current
 * revision. At a past revision it must visit each key, so listing n keys in pages would take
 * time in proportion to n squared.
 *
 * But the count of a range at a given revision never changes. So a page's count is computed as
 * that of an earlier page, minus the keys between the two. The earlier page need not be the
 * previous one, because clients spread their requests over all members.
 */
#ifndef DECREE_ETCD_PAGE_COUNTS_H
#define DECREE_ETCD_PAGE_COUNTS_H

#include "kv.h"

#define PAGE_COUNTS_MAX 32u
/* The first key and the end of a range may have this many bytes together. The count of a longer
 * range is not cached. */
#define PAGE_COUNT_KEY_BYTES 512u
#define PAGE_COUNT_MIN 1000u /* A range with fewer keys than this is not worth caching. */

struct page_count {
    uint64_t store;
    int64_t revision; /* 0 marks an unused entry */
    uint64_t count;
    size_t key_size, end_size;
    uint8_t bytes[PAGE_COUNT_KEY_BYTES];
};

struct page_counts { /* all zero at first */
    struct page_count pages[PAGE_COUNTS_MAX];
    uint32_t next; /* the entry that the next new listing replaces */
};

/* Remembers how many keys a page's range has. `store` is a number that changes whenever the
 * member's store is replaced. Of the request, only the two ends and the revision matter. */
void page_counts_note(struct page_counts *counts, uint64_t store,
                      const struct kv_range_request *request, uint64_t count);

/* Derives a page's count from an earlier page. Returns false if no earlier page is known, or none
 * is near enough to count from it in a few milliseconds. */
bool page_counts_find(struct page_counts *counts, uint64_t store, const struct kv *kv,
                      const struct kv_range_request *request, uint64_t *ret_count);

#endif
