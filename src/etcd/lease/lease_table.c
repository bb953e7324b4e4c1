/* SPDX-License-Identifier: MIT */
/* lease_table.c -- makes and frees the entries of the table; see lease_table.h. */
#include "lease_table.h"

#include <assert.h>
#include <stdlib.h>

struct lease_entry *lease_table_add(struct id_table *table, int64_t id)
{
    struct lease_entry *entry = calloc(1, sizeof(*entry));

    if (entry == NULL)
        return NULL;
    entry->by_id.id = id;
    list_init(&entry->deadline.link);
    if (id_table_add(table, &entry->by_id, NULL))
        return entry;
    free(entry);
    return NULL;
}

void lease_table_remove(struct id_table *table, struct lease_entry *entry)
{
    assert(list_alone(&entry->deadline.link));
    id_table_remove(table, &entry->by_id);
    free(entry);
}

void lease_table_release(struct id_table *table)
{
    for (size_t i = 0; i < table->bucket_count; i++)
        for (struct id_link *link = id_table_chain(table, i), *next; link != NULL; link = next) {
            next = link->next;
            free(lease_entry_of(link));
        }
    id_table_release(table, NULL);
}
