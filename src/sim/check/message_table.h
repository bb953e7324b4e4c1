/* SPDX-License-Identifier: MIT */
/* message_table.h -- the hash table of the checkers: a number for each name and observer. The name is that of a
 * message or a command, or any other three numbers.
 */
#ifndef DECREE_SIM_MESSAGE_TABLE_H
#define DECREE_SIM_MESSAGE_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct message_name { /* who broadcast it, in which life, as which of its messages */
    uint64_t origin, incarnation, sequence;
};

struct message_entry;

struct message_table {             /* all zero: empty */
    struct message_entry *entries; /* open addressing; capacity is a power of two */
    uint64_t count, capacity;
};

void message_table_release(struct message_table *table);

/* The number kept for the message as that observer knows it, 0 at first. Valid until the next call. */
uint64_t *message_table_at(struct message_table *table, uint64_t observer,
                           const struct message_name *name);

#endif
