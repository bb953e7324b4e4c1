/* SPDX-License-Identifier: MIT */
/* slab_read.c -- see slab_read.h. */
#include "slab_read.h"

#include <string.h>

static int reread(struct slab_origin origin, const uint8_t *bytes, size_t size)
{
    const struct slab_disk *disk = origin.disk;

    return disk->reread == NULL ? 0 : disk->reread(disk->context, origin.file, bytes, size);
}

int slab_reread_table(struct slab_origin origin, const struct slab_table *table)
{
    return reread(origin, table->bytes, table->size);
}

int slab_read_item(struct slab_origin origin, const struct slab_table *table, uint32_t at,
                   struct slab_item *ret_item)
{
    int error;

    if (slab_table_read(table, at, ret_item))
        return 0;
    error = slab_reread_table(origin, table);
    return error != 0 || slab_table_read(table, at, ret_item) ? error : SLAB_BAD_SOURCE;
}

int slab_check_value(struct slab_origin origin, const struct slab_item *item)
{
    int error;

    if (slab_item_is_whole(item))
        return 0;
    error = reread(origin, item->record.value.data, item->record.value.size);
    return error != 0 || slab_item_is_whole(item) ? error : SLAB_BAD_SOURCE;
}

static bool has_header(const uint8_t *mapped)
{
    return memcmp(mapped, SLAB_FILE_HEADER, SLAB_FILE_HEADER_BYTES) == 0;
}

int slab_check_header(struct slab_origin origin, const uint8_t *mapped)
{
    int error;

    if (has_header(mapped))
        return 0;
    error = reread(origin, mapped, SLAB_FILE_HEADER_BYTES);
    return error != 0 || has_header(mapped) ? error : SLAB_BAD_SOURCE;
}

int slab_check_order(struct slab_origin origin, const struct slab_table *table)
{
    int error;

    if (slab_table_is_sorted(table))
        return 0;
    error = slab_reread_table(origin, table);
    return error != 0 || slab_table_is_sorted(table) ? error : SLAB_BAD_SOURCE;
}
