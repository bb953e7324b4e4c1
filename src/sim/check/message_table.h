/* SPDX-License-Identifier: MIT */
/* message_table.h -- the checkers' hash table, which maps an observer and a name to a number. The
 * observer is usually the node that has seen a message, or 0 for an entry about no particular node.
 * The name is a struct message_name, whose three numbers usually identify a message or a command. A
 * checker may also give them a meaning of its own. */
#ifndef DECREE_SIM_MESSAGE_TABLE_H
#define DECREE_SIM_MESSAGE_TABLE_H

#include <stddef.h>
#include <stdint.h>

/* Identifies a message by its sender, the sender's incarnation, and a sequence number. */
struct message_name {
    uint64_t origin, incarnation, sequence;
};

struct message_entry;

struct message_table {             /* A zeroed table is empty. */
    struct message_entry *entries; /* open addressing; capacity is a power of two */
    uint64_t count, capacity;
};

void message_table_release(struct message_table *table);

/* Returns a pointer to the number for this observer and name. A new entry is 0. The pointer is
 * valid until the next call. */
uint64_t *message_table_at(struct message_table *table, uint64_t observer,
                           const struct message_name *name);

#endif
