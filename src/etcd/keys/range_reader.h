/* SPDX-License-Identifier: MIT */
/* range_reader.h -- reads what a RangeRequest asks for, in slices, in its order.
 *
 * One step is enough for a small range. After a step that leaves more to do, the caller pins the
 * store (kv.h) before anything else happens to it.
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
    size_t at;                  /* sorted pairs that were visited */
    struct page_counts *counts; /* NULL: this is no page of a list */
    uint64_t store;
    int64_t revision; /* of the page */
    uint64_t count;   /* of the range at a past revision; 0: not known yet */
};

/* request, and its bytes, are borrowed. moment is that of kv_range_request, or 0. Errors: as
 * kv_range(). */
enum kv_error range_reader_init(struct range_reader *reader, const struct kv *kv,
                                const struct range_request *request, uint64_t moment);

/* Before the first step: a heap for the memory that sorting takes. */
void range_reader_sort_in(struct range_reader *reader, const struct allocator *heap);

/* Before the first step, and not in a txn: a page takes its count from an earlier one, and leaves it for later ones. */
void range_reader_count_in(struct range_reader *reader, struct page_counts *counts, uint64_t store);

/* As kv_reader_rewind(). */
void range_reader_rewind(struct range_reader *reader);

/* The request has moved. */
void range_reader_move(struct range_reader *reader, const struct range_request *request);

/* Returns true if there is more to do. Pairs have their values, also for requests without them. */
bool range_reader_step(struct range_reader *reader, kv_visit *visit, void *context);

/* After the last step. Returns false if there was no memory. */
bool range_reader_result(const struct range_reader *reader, struct kv_range_result *ret_result);
void range_reader_release(struct range_reader *reader);

/* After a step that has left more: returns true if all of the range may have at most 1 MiB, and so is worth another step at
 * once. The arguments are what the visitor has written in that step, and in all. */
bool range_reader_may_be_short(const struct range_reader *reader, size_t step_bytes, size_t bytes);

#endif
