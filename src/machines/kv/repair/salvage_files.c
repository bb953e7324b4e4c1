/* SPDX-License-Identifier: MIT */
/* salvage_files.c -- reads a slab file (slab_file.h) without the list that says where its parts
 * are.
 *
 * A table describes itself. Its entries end where its first item begins, which gives the number
 * of records. Its last item gives the end of the table.
 *
 * There are two ways to find a table's values. One counts back from the end of the file, where
 * the last table's values end. The other counts forward from the end of the tables. If the file
 * is truncated or a table is damaged, only one way may work. A record's sum shows which one
 * does.
 */
#include <stdlib.h>

#include "arithmetic.h"
#include "image_format.h"
#include "salvaged_records.h"
#include "slab_file.h"
#include "store.h"

#define ITEM_APART_BYTES 12u
#define BLOCK_BYTES_MAX (UINT64_C(1) << 24)

struct found_table {
    /* A table that was found. table.values points to the beginning of the file until the place of
     * the values is known. */
    struct slab_table table;
    uint64_t value_bytes;
};

struct file_scan {
    struct kv_bytes file;
    struct found_table *tables;
    size_t count, capacity;
    uint64_t tables_end, value_bytes;
    struct salvaged_records *records;
};

/* ---- tables ---- */

/* Returns true if a table begins at this offset. To count as a table, it must have an intact
 * first or last item. */
static bool table_at(struct kv_bytes file, size_t at, struct slab_table *ret_table)
{
    size_t left = (size_t)min_u64(file.size - at, UINT32_MAX);
    struct slab_table table = {file.data + at, file.data, (uint32_t)left,
                               UINT32_MAX,     0,         UINT32_MAX};
    uint32_t entry_bytes = left >= SLAB_ENTRY_BYTES ? image_get_u32(table.bytes + 4) : 0;
    struct slab_item item;
    uint64_t size;

    table.count = entry_bytes / SLAB_ENTRY_BYTES;
    if (entry_bytes % SLAB_ENTRY_BYTES != 0 || entry_bytes >= left || table.count == 0 ||
        table.count > STORE_SLAB_RECORDS_MAX)
        return false;
    if (slab_table_peek(&table, table.count - 1, &item.record)) {
        size = (uint64_t)(item.record.value.data - table.bytes) +
               (slab_item_is_apart(&item) ? ITEM_APART_BYTES : item.record.value.size);
        table.size = (uint32_t)min_u64(size, left);
        *ret_table = table;
        if (slab_table_read(&table, table.count - 1, &item))
            return true;
    }
    table.size = (uint32_t)min_u64(image_get_u32(table.bytes + entry_bytes - 4), left);
    *ret_table = table;
    return slab_table_read(&table, 0, &item);
}

static uint64_t table_value_bytes(const struct slab_table *table)
{
    struct slab_item item;

    for (uint32_t at = table->count; at-- > 0;)
        if (slab_table_read(table, at, &item) && slab_item_is_apart(&item))
            return (uint64_t)(item.record.value.data - table->values) + item.record.value.size;
    return 0;
}

/* Returns true if only zeros lie between the tables that were found and their values. */
static bool has_all_tables(const struct file_scan *scan)
{
    if (scan->count == 0 || scan->value_bytes > scan->file.size - scan->tables_end)
        return false;
    for (uint64_t at = scan->tables_end; at < scan->file.size - scan->value_bytes; at++)
        if (scan->file.data[at] != 0)
            return false;
    return true;
}

static void find_tables(struct file_scan *scan)
{
    struct found_table found;

    for (size_t at = SLAB_FILE_HEADER_BYTES; at < scan->file.size; at++) {
        if (!table_at(scan->file, at, &found.table))
            continue;
        if (at != scan->tables_end)
            salvaged_records_note_loss(scan->records, 1, INT64_MAX);
        scan->records->failed |= !ARRAY_RESERVE(scan->tables, scan->capacity, scan->count + 1, 16);
        if (scan->records->failed)
            return;
        found.value_bytes = table_value_bytes(&found.table);
        scan->tables[scan->count++] = found;
        scan->value_bytes += found.value_bytes;
        scan->tables_end = at + found.table.size;
        if (has_all_tables(scan))
            return;
        at = (size_t)scan->tables_end - 1;
    }
    salvaged_records_note_loss(scan->records, 1, INT64_MAX);
}

/* ---- records ---- */

/* Tries values_at as the offset of the table's values. If the item's value is intact there, it
 * points the item to it and returns true. */
static bool place_value(struct kv_bytes file, uint64_t values_at, struct slab_item *item)
{
    uint64_t at = values_at + (uint64_t)(item->record.value.data - file.data);
    struct slab_item placed = *item;

    if (values_at > file.size || at > file.size || item->record.value.size > file.size - at)
        return false;
    placed.record.value.data = file.data + at;
    if (!slab_item_is_whole(&placed))
        return false;
    *item = placed;
    return true;
}

/* Finds the item's value in the file, and returns true if it is intact. bytes_before is the size
 * of the values of all earlier tables. *values_at is the offset of this table's values. It is 0
 * at first, and is set when the first intact value is found. */
static bool find_value(const struct file_scan *scan, uint64_t bytes_before, uint64_t *values_at,
                       struct slab_item *item)
{
    uint64_t guess = scan->file.size - (scan->value_bytes - bytes_before), tried = guess;

    if (*values_at != 0)
        return place_value(scan->file, *values_at, item);
    for (uint64_t block = 1; !place_value(scan->file, guess, item); tried = guess) {
        for (; guess == tried && block <= BLOCK_BYTES_MAX; block *= 2)
            guess = (scan->tables_end + block - 1) / block * block + bytes_before;
        if (guess == tried)
            return false;
    }
    *values_at = guess;
    return true;
}

static void read_table(const struct file_scan *scan, const struct slab_table *table,
                       uint64_t bytes_before)
{
    uint64_t values_at = 0;
    struct slab_item item;
    int64_t last = 1;
    bool has_gap = false;

    for (uint32_t at = 0; at < table->count; at++) {
        bool has_value;

        if (!slab_table_read(table, at, &item)) {
            has_gap = true;
            continue;
        }
        if (has_gap)
            salvaged_records_note_loss(scan->records, last, item.record.revision.main);
        has_gap = false;
        last = item.record.revision.main;
        has_value = !slab_item_is_apart(&item) || find_value(scan, bytes_before, &values_at, &item);
        salvaged_records_add(scan->records, item.head.data, &item.record,
                             has_value ? SALVAGED_WHOLE : SALVAGED_WITHOUT_VALUE);
    }
    if (has_gap)
        salvaged_records_note_loss(scan->records, last, INT64_MAX);
}

void salvage_slab_file(struct kv_bytes file, struct salvaged_records *records)
{
    struct file_scan scan = {
        .file = file, .tables_end = SLAB_FILE_HEADER_BYTES, .records = records};
    uint64_t bytes_before = 0;

    find_tables(&scan);
    for (size_t i = 0; i < scan.count; i++) {
        read_table(&scan, &scan.tables[i].table, bytes_before);
        bytes_before += scan.tables[i].value_bytes;
    }
    free(scan.tables);
}
