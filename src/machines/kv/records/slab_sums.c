/* SPDX-License-Identifier: MIT */
/* slab_sums.c -- see slab_sums.h. */
#include "slab_sums.h"

#include <assert.h>

#include "quick_checksum.h"
#include "scrub.h"

uint64_t slab_join_sums(uint64_t head_sum, uint64_t value_sum)
{
    uint64_t sum = (head_sum ^ value_sum) * SLAB_ODD_FACTOR;

    return sum ^ sum >> 32;
}

uint64_t slab_apart_sum(struct kv_bytes head, struct kv_bytes value)
{
    return slab_join_sums(quick_checksum(head.data, head.size),
                          quick_checksum(value.data, value.size));
}

uint64_t slab_record_sum(const uint8_t *bytes, size_t size, const struct record *record)
{
    size_t head = size - record->value.size;

    if (record->value.size <= SLAB_NEAR_VALUE_BYTES_MAX)
        return quick_checksum(bytes, size);
    return slab_apart_sum((struct kv_bytes){bytes, head},
                          (struct kv_bytes){bytes + head, record->value.size});
}

uint64_t slab_sum_record(struct slab *slab, uint32_t offset, const struct record *record)
{
    uint64_t sum = slab_record_sum(slab->bytes + offset, slab->used - offset, record);

    slab->sum += sum;
    return sum;
}

void slab_sum_records(struct slab *slab)
{
    const uint8_t *end = slab->bytes + slab->used;
    struct record record;

    assert(slab->sum == 0);
    for (const uint8_t *at = slab->bytes, *next; at < end; at = next) {
        next = kv_record_read(at, &record);
        slab->sum += slab_record_sum(at, (size_t)(next - at), &record);
    }
}

bool slab_sum_waste(struct slab *slab, uint64_t *work_left)
{
    for (; *work_left > 0 && slab->wasted_summed < slab->wasted_count; slab->wasted_summed++) {
        const uint8_t *at = slab->bytes + slab->wasted[slab->wasted_summed];
        struct record record;
        const uint8_t *next = kv_record_check(at, slab->bytes + slab->used, &record);
        size_t size = next == NULL ? 0 : (size_t)(next - at);

        slab->waste_sum += next == NULL ? 0 : slab_record_sum(at, size, &record);
        *work_left -= size + SCRUB_RECORD_WORK < *work_left ? size + SCRUB_RECORD_WORK : *work_left;
    }
    return slab->wasted_summed == slab->wasted_count;
}

enum slab_step slab_walk_next(struct slab_walk *walk, const struct slab *slab,
                              struct record *ret_record)
{
    const uint8_t *at, *next;

    assert(walk->offset <= slab->used);
    if (walk->offset == slab->used)
        return walk->sum == slab->sum ? SLAB_WHOLE : SLAB_ROTTEN;
    at = slab->bytes + walk->offset;
    next = kv_record_check(at, slab->bytes + slab->used, ret_record);
    if (next == NULL)
        return SLAB_ROTTEN;
    walk->sum += slab_record_sum(at, (size_t)(next - at), ret_record);
    walk->offset += (uint32_t)(next - at);
    return SLAB_RECORD;
}

bool slab_is_whole(const struct slab *slab)
{
    struct slab_walk walk = {.offset = 0};
    struct record record;
    enum slab_step step;

    do
        step = slab_walk_next(&walk, slab, &record);
    while (step == SLAB_RECORD);
    return step == SLAB_WHOLE;
}
