/* SPDX-License-Identifier: MIT */
/* range_reader.h -- reads the pairs of a RangeRequest in slices, and in the requested order.
 *
 * One step is enough for a small range. If a step leaves more to do, the caller must pin the
 * store (kv.h) before the store can change.
 */
#ifndef DECREE_ETCD_RANGE_READER_H
#define DECREE_ETCD_RANGE_READER_H

#include "page_counts.h"
#include "range_sort.h"

struct range_reader {
    struct kv_reader reader;
    const struct range_request *request;
    struct range_sort sort;
    bool is_sorted, is_read, is_ordered;
    bool measures;              /* as in struct kv_reader; the caller sets it */
    size_t at;                  /* the number of sorted pairs that were visited */
    struct page_counts *counts; /* NULL unless this is a page of a paginated read */
    uint64_t store;
    int64_t revision; /* the revision of the page */
    /* If `revision` is in the past, this is the number of keys that the range had then, as an
     * earlier page has counted them. It is 0 while that is unknown. */
    uint64_t count;
};

/* Prepares a reader. `request` and its bytes are borrowed. For a range in a txn, `moment` is the
 * op's kv_op_result.unread, which selects the state that the op saw. Otherwise it is 0. Errors:
 * as kv_range(). */
enum kv_error range_reader_init(struct range_reader *reader, const struct kv *kv,
                                const struct range_request *request, uint64_t moment);

/* Sets the heap from which sorting takes its memory. Call this before the first step. */
void range_reader_sort_in(struct range_reader *reader, const struct allocator *heap);

/* Gives the reader the cache of page counts, for a paginated read. The reader may then derive
 * its count from an earlier page, and stores its count for later pages. Call this before the
 * first step, and not in a txn. */
void range_reader_count_in(struct range_reader *reader, struct page_counts *counts, uint64_t store);

/* Makes the next steps show the same pairs again, from the first one. kv_reader_rewind() has the
 * conditions. */
void range_reader_rewind(struct range_reader *reader);

/* Points the reader to a copy of its request. Call this when the request has moved to another
 * address. */
void range_reader_move(struct range_reader *reader, const struct range_request *request);

/* Visits the next slice of pairs. Returns true if there is more to do. */
bool range_reader_step(struct range_reader *reader, kv_visit *visit, void *context);

/* Gets the count and the flag `more`, after the last step. Returns false if there was no memory. */
bool range_reader_result(const struct range_reader *reader, struct kv_range_result *ret_result);
void range_reader_release(struct range_reader *reader);

/* These return how many pairs were visited, and about how many more will be. A reader that is all
 * zero has visited none. */
uint64_t range_reader_shown(const struct range_reader *reader);
uint64_t range_reader_guess_rest(const struct range_reader *reader);

/* Call this after a step that has left more to do. Returns true if the whole range may fit into 1
 * MiB, so that another step at once is worthwhile. step_bytes is what the visitor has written in
 * that step, and `bytes` is its total. */
bool range_reader_may_be_short(const struct range_reader *reader, size_t step_bytes, size_t bytes);

#endif
