/* SPDX-License-Identifier: MIT */
/* slab_file.c -- see slab_file.h. */
#include "slab_file.h"

#include <assert.h>

#include "image_format.h"
#include "quick_checksum.h"
#include "slab_sums.h"

#define CHECK_BYTES 4u
#define APART_BYTES 12u
/* The attempt to reconstruct a damaged value gives up after checksumming about this many bytes. */
#define SEARCHED_BYTES_MAX (UINT64_C(1) << 29)

uint32_t slab_item_table_bytes(const struct slab_item *item)
{
    return SLAB_ENTRY_BYTES + CHECK_BYTES + (uint32_t)item->head.size +
           (slab_item_is_apart(item) ? APART_BYTES : 0);
}

uint32_t slab_item_file_bytes(const struct slab_item *item)
{
    return slab_item_table_bytes(item) + item->size - (uint32_t)item->head.size;
}

/* ---- searching ---- */

uint32_t slab_table_name(const struct slab_table *table, uint32_t at)
{
    return image_get_u32(table->bytes + (size_t)at * SLAB_ENTRY_BYTES);
}

bool slab_table_is_sorted(const struct slab_table *table)
{
    for (uint32_t at = 1; at < table->count; at++)
        if (slab_table_name(table, at - 1) >= slab_table_name(table, at))
            return false;
    return true;
}

/* Guesses a record's index in the table from its offset in the slab, since the records of a slab
 * mostly have similar sizes. */
static uint32_t table_guess(const struct slab_table *table, uint32_t name)
{
    assert(name < table->end);
    return (uint32_t)((uint64_t)name * table->count / table->end);
}

/* An exponential search from the guess finds the bounds, and a binary search finds the record. */
uint32_t slab_table_search(const struct slab_table *table, uint32_t name)
{
    uint32_t low, high, step;

    if (name >= table->end)
        return table->count;
    low = high = table_guess(table, name);
    for (step = 1; high < table->count && slab_table_name(table, high) < name; step *= 2) {
        low = high + 1;
        high = step < table->count - high ? high + step : table->count;
    }
    for (step = 1; low > 0 && slab_table_name(table, low - 1) >= name; step *= 2) {
        high = low - 1;
        low = step < low ? low - step : 0;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (slab_table_name(table, middle) < name)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void slab_table_prefetch(const struct slab_table *table, uint32_t name)
{
    __builtin_prefetch(table->bytes + (size_t)table_guess(table, name) * SLAB_ENTRY_BYTES);
}

void slab_table_prefetch_item(const struct slab_table *table, uint32_t name)
{
    uint32_t at = slab_table_search(table, name), begin;

    if (at == table->count)
        return;
    begin = image_get_u32(table->bytes + (size_t)at * SLAB_ENTRY_BYTES + 4);
    if (begin < table->size)
        __builtin_prefetch(table->bytes + begin);
    if ((uint64_t)begin + KV_RECORD_USUAL_HEAD_BYTES < table->size)
        __builtin_prefetch(table->bytes + begin + KV_RECORD_USUAL_HEAD_BYTES);
}

/* ---- reading ---- */

static uint32_t item_check(uint64_t checksum, uint32_t name, uint32_t at)
{
    return (uint32_t)((checksum ^ ((uint64_t)name << 32 | at)) * SLAB_ODD_FACTOR >> 32);
}

/* Checks the item at the index `at`, and gets its bytes after the check field. Returns false if
 * the item is damaged, or is not that of the record `name`. */
static inline bool table_item(const struct slab_table *table, uint32_t at, uint32_t name,
                              struct kv_bytes *ret_bytes, uint64_t *ret_checksum)
{
    const uint8_t *entry = table->bytes + (size_t)at * SLAB_ENTRY_BYTES;
    uint32_t begin = image_get_u32(entry + 4);
    uint32_t end = at + 1 < table->count ? image_get_u32(entry + SLAB_ENTRY_BYTES + 4)
                                         : table->size;

    if (end > table->size || begin >= end || end - begin <= CHECK_BYTES)
        return false;
    *ret_bytes = (struct kv_bytes){table->bytes + begin + CHECK_BYTES, end - begin - CHECK_BYTES};
    *ret_checksum = quick_checksum(ret_bytes->data, ret_bytes->size);
    return image_get_u32(table->bytes + begin) == item_check(*ret_checksum, name, at);
}

const uint8_t *slab_table_head(const struct slab_table *table, uint32_t name)
{
    uint32_t at = slab_table_search(table, name);
    struct kv_bytes bytes;
    uint64_t checksum;

    return at < table->count && table_item(table, at, name, &bytes, &checksum) ? bytes.data : NULL;
}

bool slab_table_read(const struct slab_table *table, uint32_t at, struct slab_item *ret_item)
{
    struct kv_bytes *value = &ret_item->record.value, bytes;
    const uint8_t *rest, *end;
    uint32_t offset;

    assert(at < table->count);
    ret_item->name = slab_table_name(table, at);
    if (!table_item(table, at, ret_item->name, &bytes, &ret_item->sum))
        return false;
    end = bytes.data + bytes.size;
    rest = kv_record_check_head(bytes.data, end, &ret_item->record);
    if (rest == NULL ||
        (size_t)(end - rest) != (slab_item_is_apart(ret_item) ? APART_BYTES : value->size))
        return false;
    ret_item->head = bytes;
    ret_item->size = (uint32_t)((size_t)(rest - bytes.data) + value->size);
    if (slab_item_is_apart(ret_item)) {
        offset = image_get_u32(rest);
        if (value->size > table->value_bytes || offset > table->value_bytes - value->size)
            return false;
        value->data = table->values + offset;
        ret_item->head.size -= APART_BYTES;
        ret_item->sum = image_get_u64(rest + 4);
    }
    return (uint64_t)ret_item->name + ret_item->size <= table->end;
}

bool slab_item_is_whole(const struct slab_item *item)
{
    return !slab_item_is_apart(item) || slab_apart_sum(item->head, item->record.value) == item->sum;
}

/* ---- reading damaged records ---- */

bool slab_item_find_value(const struct slab_item *item, uint8_t *ret_value)
{
    const struct kv_bytes value = {ret_value, item->record.value.size};

    assert(slab_item_is_apart(item));
    memcpy(ret_value, item->record.value.data, value.size);
    for (size_t at = 0; at < value.size && at <= SEARCHED_BYTES_MAX / 256 / value.size; at++) {
        for (unsigned i = 0; i < 256; i++) { /* the 256th step restores the original byte */
            ret_value[at]++;
            if (slab_apart_sum(item->head, value) == item->sum)
                return true;
        }
    }
    return false;
}

static uint32_t item_offset(const struct slab_table *table, uint32_t at)
{
    return image_get_u32(table->bytes + (size_t)at * SLAB_ENTRY_BYTES + 4);
}

bool slab_table_peek(const struct slab_table *table, uint32_t at, struct record *ret_record)
{
    uint64_t begin = item_offset(table, at);

    assert(at < table->count);
    return begin >= (uint64_t)table->count * SLAB_ENTRY_BYTES &&
           begin + CHECK_BYTES < table->size &&
           kv_record_check_head(table->bytes + begin + CHECK_BYTES, table->bytes + table->size,
                                ret_record) != NULL;
}

bool slab_table_shares_item(const struct slab_table *table, uint32_t at)
{
    uint32_t begin = item_offset(table, at);

    /* In an intact table, each entry has a higher offset than the one before. So an offset between
     * those of its two neighbours cannot belong to another record. */
    if ((at == 0 || item_offset(table, at - 1) < begin) &&
        (at + 1 == table->count || begin < item_offset(table, at + 1)))
        return false;
    for (uint32_t other = 0; other < table->count; other++)
        if (other != at && item_offset(table, other) == begin)
            return true;
    return false;
}

/* ---- writing ---- */

void slab_table_add(struct slab_table_writer *writer, const struct slab_item *item)
{
    uint32_t begin = writer->count * SLAB_ENTRY_BYTES + writer->item_bytes;
    uint32_t size = slab_item_table_bytes(item) - SLAB_ENTRY_BYTES - CHECK_BYTES;
    uint8_t *entry = writer->bytes + (size_t)writer->written * SLAB_ENTRY_BYTES;
    uint8_t *rest = writer->bytes + begin + CHECK_BYTES;
    /* The record's sum is also the checksum of its item, unless the value is stored outside the
     * table. */
    uint64_t checksum = item->sum;

    assert(writer->written < writer->count);
    image_put_u32(entry, item->name);
    image_put_u32(entry + 4, begin);
    memcpy(rest, item->head.data, item->head.size);
    if (slab_item_is_apart(item)) {
        image_put_u32(rest + item->head.size, writer->value_bytes);
        image_put_u64(rest + item->head.size + 4, item->sum);
        writer->value_bytes += (uint32_t)item->record.value.size;
        checksum = quick_checksum(rest, size);
    }
    image_put_u32(writer->bytes + begin, item_check(checksum, item->name, writer->written++));
    writer->item_bytes += CHECK_BYTES + size;
}
