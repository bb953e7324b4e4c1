/* SPDX-License-Identifier: MIT */
/* log_items.h -- the items of the ordered log in memory, by index.
 *
 *     begin          swept          first              last
 *       |  remembered  |  dropped     |  kept            |
 *       v              v              v                  v
 *       [id, checksum ][ bytes ......................... ]
 *
 * An item ages in three steps:
 *
 *   1. A command drops it from the log. That only advances `first`. The item's bytes stay, for readers
 *      that still use them.
 *   2. log_items_sweep() frees the bytes. Only the item's request id and a checksum remain.
 *   3. These are forgotten too, when the item leaves the window of remembered request ids.
 */
#ifndef DECREE_LOG_LOG_ITEMS_H
#define DECREE_LOG_LOG_ITEMS_H

#include "log_command.h"
#include "scrub.h"

struct log_item {
    union {
        const uint8_t *data; /* the bytes of the item's command */
        uint64_t request_id; /* replaces the command once log_items_sweep() has freed that */
    } u;
    uint32_t size; /* the size of the command; once that is freed, its checksum */
    uint32_t hash; /* the hash of the request id; 0 without an id */
    /* The distance in indexes to the previous item in the same hash bucket, or 0 if there is
     * none. */
    uint32_t back;
    uint32_t origin; /* the member that proposed it; 0 without a request id */
};

struct log_block;

struct log_chunk;

/* A list of chunks, in the order of their last items. The newest is being filled. */
struct log_chunks {
    struct log_chunk *oldest, *newest;
};

/* The progress of log_items_scrub(). It is all zero between two passes. */
struct log_scrub {
    uint64_t next, end; /* the items that the pass has yet to visit */
    uint64_t rest;      /* The checksums of the unvisited items must add up to this. */
};

struct log_items { /* initialise it with log_items_begin() */
    struct log_block **blocks;
    size_t block_count, block_capacity;
    /* The number of blocks[0], if all blocks since the log's first item are counted from 0. */
    uint64_t block_first;
    struct log_chunks shared, single;
    uint64_t begin, swept, first, last;
    uint64_t kept_bytes; /* the size of the items from `first` on */
    uint64_t memory_bytes;
    /* `sum` adds up the checksums of the items from `first` on, each computed when its item was
     * added. last_checksum is the checksum of the last item. */
    uint64_t sum, last_checksum;
    struct log_scrub scrub;
};

/* Initializes an empty log, whose next item has this index. */
void log_items_begin(struct log_items *items, uint64_t next);
void log_items_release(struct log_items *items);

/* Returns the item with this index, which must be from `begin` to `last`. */
struct log_item *log_items_at(const struct log_items *items, uint64_t index);

/* Adds an item, and copies its bytes. Without memory, this function and log_items_add_swept() add
 * nothing and return NULL. */
struct log_item *log_items_add(struct log_items *items, const uint8_t *data, size_t size);

/* Adds a dropped item whose command is already freed, while a log is loaded. The log must not have
 * items with commands yet. */
struct log_item *log_items_add_swept(struct log_items *items);

/* log_items_drop() drops the oldest items until the log is within its limits. One call drops at
 * most LOG_DROPS_MAX items, and never the newest one. */
#define LOG_DROPS_MAX 1024u
void log_items_drop(struct log_items *items, uint64_t items_max, uint64_t bytes_max);

/* Frees the memory of dropped items below this index, some at a time. */
void log_items_sweep(struct log_items *items, uint64_t below);

/* log_item_checksum() returns the checksum of these bytes as the item at `index`.
 * log_items_checksum() returns that of a stored item, whose bytes must not be freed yet. */
uint64_t log_item_checksum(const uint8_t *data, size_t size, uint64_t index);
uint64_t log_items_checksum(const struct log_items *items, uint64_t index);

/* Verifies the checksums of the next items, for about `work` bytes; see scrub.h. */
struct scrub_slice log_items_scrub(struct log_items *items, uint64_t work);

#endif
