/* SPDX-License-Identifier: MIT */
/* message_table.c -- a hash table that only grows. */
#include "message_table.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>

struct message_key {
    uint64_t observer;
    struct message_name name;
};

struct message_entry {
    bool used;
    struct message_key key;
    uint64_t number;
};

void message_table_release(struct message_table *table)
{
    free(table->entries);
    *table = (struct message_table){.entries = NULL};
}

static bool key_same(const struct message_key *a, const struct message_key *b)
{
    return a->observer == b->observer && a->name.origin == b->name.origin &&
           a->name.incarnation == b->name.incarnation && a->name.sequence == b->name.sequence;
}

static uint64_t key_hash(const struct message_key *key)
{
    uint64_t sum = (key->observer << 48) + (key->name.origin << 32) + key->name.sequence +
                   key->name.incarnation * UINT64_C(0xd6e8feb86659fd93);

    return (sum ^ (sum >> 29)) * UINT64_C(0x9e3779b97f4a7c15) >> 32;
}

static struct message_entry *find(struct message_entry *entries, uint64_t capacity,
                                  const struct message_key *key)
{
    uint64_t index = key_hash(key) & (capacity - 1);

    while (entries[index].used && !key_same(&entries[index].key, key))
        index = (index + 1) & (capacity - 1);
    return &entries[index];
}

static void grow(struct message_table *table)
{
    uint64_t capacity = table->capacity == 0 ? 1024 : 2 * table->capacity;
    struct message_entry *entries = calloc((size_t)capacity, sizeof(*entries));

    assert(entries != NULL);
    for (uint64_t i = 0; i < table->capacity; i++)
        if (table->entries[i].used)
            *find(entries, capacity, &table->entries[i].key) = table->entries[i];
    free(table->entries);
    table->entries = entries;
    table->capacity = capacity;
}

uint64_t *message_table_at(struct message_table *table, uint64_t observer,
                           const struct message_name *name)
{
    struct message_key key = {observer, *name};
    struct message_entry *entry;

    if (2 * table->count >= table->capacity)
        grow(table);
    entry = find(table->entries, table->capacity, &key);
    if (!entry->used) {
        *entry = (struct message_entry){.used = true, .key = key};
        table->count++;
    }
    return &entry->number;
}
