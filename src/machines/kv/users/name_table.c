/* SPDX-License-Identifier: MIT */
/* name_table.c -- see name_table.h. */
#include "name_table.h"

#include "index_leaf.h"

/* Returns true if the table has the name. Sets *at to the index where it is, or would be. */
static bool name_table_seek(const struct name_table *table, struct kv_bytes name, size_t *at)
{
    size_t low = 0, high = table->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = key_compare(table->names[middle], name);

        if (order == 0) {
            *at = middle;
            return true;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = low;
    return false;
}

bool name_table_has(const struct name_table *table, struct kv_bytes name)
{
    size_t at;

    return name_table_seek(table, name, &at);
}

void *name_table_get(const struct name_table *table, struct kv_bytes name)
{
    size_t at;

    return name_table_seek(table, name, &at) ? table->values[at] : NULL;
}

static void name_table_shift(struct name_table *table, size_t to, size_t from)
{
    memmove(table->names + to, table->names + from,
            (table->count - from) * sizeof(table->names[0]));
    memmove(table->values + to, table->values + from,
            (table->count - from) * sizeof(table->values[0]));
    table->count = table->count - from + to;
}

void name_table_add(struct name_table *table, struct allocator *allocator, struct kv_bytes name,
                    void *value)
{
    size_t at, capacity = table->capacity;
    bool found = name_table_seek(table, name, &at);

    assert(!found);
    if (table->count == capacity) {
        table->names = allocator_grow(allocator, table->names, &capacity, sizeof(name));
        table->values = allocator_grow(allocator, table->values, &table->capacity, sizeof(value));
    }
    name_table_shift(table, at + 1, at);
    table->names[at] = name;
    table->values[at] = value;
}

/* The limits on grants count only those that exist, so the room of the others must be freed. */
static void name_table_shrink(struct name_table *table, struct allocator *allocator)
{
    size_t old = table->capacity;

    table->capacity /= 2;
    table->names = allocator_resize(allocator, table->names, old * sizeof(table->names[0]),
                                    table->capacity * sizeof(table->names[0]));
    table->values = allocator_resize(allocator, table->values, old * sizeof(table->values[0]),
                                     table->capacity * sizeof(table->values[0]));
}

bool name_table_remove(struct name_table *table, struct allocator *allocator, struct kv_bytes name)
{
    size_t at;

    if (!name_table_seek(table, name, &at))
        return false;
    name_table_shift(table, at, at + 1);
    if (table->count < table->capacity / 4)
        name_table_shrink(table, allocator);
    return true;
}

void name_table_release(struct name_table *table, struct allocator *allocator)
{
    allocator_free(allocator, table->names, table->capacity * sizeof(table->names[0]));
    allocator_free(allocator, table->values, table->capacity * sizeof(table->values[0]));
    *table = (struct name_table){0};
}
