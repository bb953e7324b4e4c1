/* SPDX-License-Identifier: MIT */
/* segment_table.c -- the list of the journal's segments; see segment_table.h. */
#include "segment_table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "format.h"

void segment_table_release(struct segment_table *table)
{
    free(table->entries);
    *table = (struct segment_table){.entries = NULL};
}

bool segment_table_reserve(struct segment_table *table, uint64_t number)
{
    uint64_t needed = table->count == 0 ? 1 : number - table->first + 1;

    return needed <= UINT32_MAX &&
           ARRAY_RESERVE(table->entries, table->capacity, (size_t)needed, 16);
}

void segment_table_add(struct segment_table *table, uint64_t number, decree_lsn first_lsn,
                       uint64_t file_bytes)
{
    if (table->count == 0)
        table->first = number;
    assert(number >= table->first + table->count);
    while (table->first + table->count < number)
        table->entries[table->count++] = (struct segment_entry){.first_lsn = first_lsn};
    assert(table->count < table->capacity);
    table->entries[table->count++] = (struct segment_entry){first_lsn, segment_bytes_of(file_bytes),
                                                            segment_is_reused(file_bytes)};
}

void segment_table_drop_first(struct segment_table *table)
{
    assert(table->count > 1);
    table->count--;
    table->first++;
    memmove(table->entries, table->entries + 1, table->count * sizeof(*table->entries));
}

uint32_t segment_table_before(const struct segment_table *table, decree_lsn lsn)
{
    uint32_t count = 0;

    while (count + 1 < table->count && table->entries[count + 1].first_lsn <= lsn)
        count++;
    return count;
}

uint64_t segment_table_bytes(const struct segment_table *table, uint32_t count)
{
    uint64_t bytes = 0;

    assert(count <= table->count);
    for (uint32_t i = 0; i < count; i++)
        bytes += table->entries[i].bytes;
    return bytes;
}
