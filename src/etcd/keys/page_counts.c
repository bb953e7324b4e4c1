/* SPDX-License-Identifier: MIT */
/* page_counts.c -- caches the key counts of lists that clients read in pages; see page_counts.h. */
#include "page_counts.h"

#include <assert.h>
#include <string.h>

#include "index_leaf.h"

/* Deriving a page's count from an earlier page means counting the keys between the two. That is
 * given up after this many slices. */
#define GAP_SLICES_MAX 64u

static struct kv_bytes page_key(const struct page_count *page)
{
    return (struct kv_bytes){page->bytes, page->key_size};
}

/* Returns the nearest cached page of the same listing that begins at or before the requested key.
 * Returns NULL if there is none. */
static struct page_count *page_before(struct page_counts *counts, uint64_t store,
                                      const struct kv_range_request *request)
{
    struct page_count *best = NULL;

    assert(request->revision > 0);
    for (struct page_count *page = counts->pages; page < counts->pages + PAGE_COUNTS_MAX; page++) {
        struct kv_bytes end = {page->bytes + page->key_size, page->end_size};

        if (page->revision == request->revision && page->store == store &&
            key_compare(end, request->range_end) == 0 &&
            key_compare(page_key(page), request->key) <= 0 &&
            (best == NULL || key_compare(page_key(page), page_key(best)) > 0))
            best = page;
    }
    return best;
}

void page_counts_note(struct page_counts *counts, uint64_t store,
                      const struct kv_range_request *request, uint64_t count)
{
    size_t key_size = request->key.size, end_size = request->range_end.size;
    struct page_count *page;

    if (count < PAGE_COUNT_MIN || key_size == 0 || key_size + end_size > PAGE_COUNT_KEY_BYTES)
        return;
    page = page_before(counts, store, request);
    if (page == NULL)
        page = &counts->pages[counts->next++ % PAGE_COUNTS_MAX];
    *page = (struct page_count){store, request->revision, count, key_size, end_size, {0}};
    memcpy(page->bytes, request->key.data, key_size);
    memcpy(page->bytes + key_size, request->range_end.data, end_size);
}

/* The keys between the two pages are counted as a range, `gap`, which ends at the requested key.
 * As a range_end, an empty key or a single zero byte would have a special meaning. But no key
 * sorts before those two, so the earlier page then begins at the same key, and `gap` is not
 * read. */
bool page_counts_find(struct page_counts *counts, uint64_t store, const struct kv *kv,
                      const struct kv_range_request *request, uint64_t *ret_count)
{
    const struct page_count *page = page_before(counts, store, request);
    struct kv_range_request gap = {
        .range_end = request->key, .revision = request->revision, .count_only = true};
    struct kv_reader reader;
    uint64_t between;

    if (page == NULL)
        return false;
    gap.key = page_key(page);
    if (key_compare(gap.key, request->key) == 0) {
        *ret_count = page->count;
        return true;
    }
    if (kv_reader_init(&reader, kv, &gap) != KV_OK)
        return false;
    for (unsigned slices = 1; kv_reader_step(&reader, NULL, NULL); slices++)
        if (slices == GAP_SLICES_MAX)
            return false;
    between = kv_reader_result(&reader).count;
    if (between >= page->count) /* the requested page may begin after the end of the range */
        return false;
    *ret_count = page->count - between;
    return true;
}
