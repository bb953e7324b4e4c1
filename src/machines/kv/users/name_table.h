/* SPDX-License-Identifier: MIT */
/* name_table.h -- a sorted array that maps names to pointers. The table owns neither the names'
 * bytes nor what the pointers refer to. */
#ifndef DECREE_KV_NAME_TABLE_H
#define DECREE_KV_NAME_TABLE_H

#include "allocator.h"
#include "command.h"

struct name_table { /* all zero: empty */
    struct kv_bytes *names;
    void **values;
    size_t count, capacity;
};

bool name_table_has(const struct name_table *table, struct kv_bytes name);

/* Returns the pointer that belongs to the name, or NULL if the name is missing. */
void *name_table_get(const struct name_table *table, struct kv_bytes name);

/* Adds a name. The name must be new. Its bytes are borrowed until it is removed. */
void name_table_add(struct name_table *table, struct allocator *allocator, struct kv_bytes name,
                    void *value);

/* Removes a name. Returns false if it is missing. */
bool name_table_remove(struct name_table *table, struct allocator *allocator, struct kv_bytes name);

void name_table_release(struct name_table *table, struct allocator *allocator);

#endif
