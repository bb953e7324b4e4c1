/* SPDX-License-Identifier: MIT */
/* ordered_log.c -- the ordered log, with a hash table that finds an item by its request id.
 *
 *     buckets: hash of <origin, request id>  ->  newest item  -> back -> ... -> too old: the end
 *
 * Each bucket is a chain of items, newest first, linked by their field `back`. A search ends at the
 * first item that is older than the window of remembered ids (DECREE_LOG_WINDOW). So no item ever has
 * to be removed from its chain.
 */
#include "ordered_log.h"

#include <stdlib.h>

#include "checksum.h"
#include "log_items.h"

#define BUCKETS_FIRST 1024u
#define RUN_IDS 512u
/* The hash table grows to at most this size. Half of the buckets stay empty, which makes misses
 * quick. */
#define BUCKETS_MAX (2 * DECREE_LOG_WINDOW)

struct ordered_log {
    struct log_items items;
    uint64_t *buckets;     /* the index of the newest item for each hash, or 0 */
    uint64_t bucket_count; /* a power of two */
    struct log_limits limits;
    uint64_t repeated, conflicts, malformed;
};

/* ---- items by id ---- */

/* Hashes a request id. Each group of RUN_IDS consecutive ids gets neighbouring buckets, so that
 * they share a page of memory. The first bucket of each group is pseudo-random. The hash is
 * never 0. */
static uint32_t hash_of(decree_node_id origin, uint64_t request_id)
{
    uint64_t run = request_id / RUN_IDS ^ (uint64_t)origin << 56;
    uint64_t mixed = run * UINT64_C(0x9e3779b97f4a7c15);
    uint32_t hash = (uint32_t)(mixed >> 32 ^ mixed >> 16) + (uint32_t)(request_id % RUN_IDS);

    return hash != 0 ? hash : 1;
}

static bool is_forgotten(const struct ordered_log *log, uint64_t index)
{
    return log->items.last - index >= DECREE_LOG_WINDOW;
}

static void chain(struct ordered_log *log, uint64_t index)
{
    struct log_item *item = log_items_at(&log->items, index);
    uint64_t *bucket = &log->buckets[item->hash & (log->bucket_count - 1)];
    uint64_t back = *bucket == 0 ? 0 : index - *bucket;

    item->back = back < DECREE_LOG_WINDOW ? (uint32_t)back : 0;
    *bucket = index;
}

/* Doubles the buckets, and adds every id that is remembered. Returns false without memory. */
static bool add_buckets(struct ordered_log *log)
{
    uint64_t count = log->bucket_count == 0 ? BUCKETS_FIRST : 2 * log->bucket_count;
    uint64_t *buckets = calloc((size_t)count, sizeof(*buckets));

    if (buckets == NULL)
        return false;
    free(log->buckets);
    log->buckets = buckets;
    log->items.memory_bytes += (count - log->bucket_count) * sizeof(*log->buckets);
    log->bucket_count = count;
    for (uint64_t index = log->items.begin; index <= log->items.last; index++)
        if (!is_forgotten(log, index) && log_items_at(&log->items, index)->hash != 0)
            chain(log, index);
    return true;
}

/* Makes room in the hash table for the id of the next item. Returns false without memory. */
static bool reserve_id(struct ordered_log *log)
{
    uint64_t count = log->items.last + 2 - log->items.begin;

    return log->bucket_count >= BUCKETS_MAX || 2 * count <= log->bucket_count || add_buckets(log);
}

static bool has_id(const struct ordered_log *log, uint64_t index, decree_node_id origin,
                   uint64_t request_id)
{
    const struct log_item *item = log_items_at(&log->items, index);
    struct log_command command;

    if (item->origin != origin)
        return false;
    if (index < log->items.swept)
        return item->u.request_id == request_id;
    return log_command_decode(item->u.data, item->size, &command) &&
           command.request_id == request_id;
}

uint64_t ordered_log_find(const struct ordered_log *log, decree_node_id origin, uint64_t request_id)
{
    uint32_t hash = hash_of(origin, request_id);
    uint64_t index;

    if (request_id == 0 || log->bucket_count == 0)
        return 0;
    index = log->buckets[hash & (log->bucket_count - 1)];
    while (index != 0 && !is_forgotten(log, index)) {
        const struct log_item *item = log_items_at(&log->items, index);

        if (item->hash == hash && has_id(log, index, origin, request_id))
            return index;
        index = item->back == 0 ? 0 : index - item->back;
    }
    return 0;
}

/* ---- the machine ---- */

/* Returns true if the item at this index has the same bytes as the command. If its bytes are freed,
 * the checksums are compared. */
static bool is_repeated(const struct ordered_log *log, uint64_t index, const uint8_t *command,
                        size_t size)
{
    const struct log_item *item = log_items_at(&log->items, index);

    if (index < log->items.swept)
        return item->size == (uint32_t)checksum(command, size, 0);
    return item->size == size && memcmp(item->u.data, command, size) == 0;
}

/* Adds the newest item's request id to the hash table. */
static void add_id(struct ordered_log *log, struct log_item *item, decree_node_id origin,
                   uint64_t request_id)
{
    if (request_id != 0) {
        item->origin = origin;
        item->hash = hash_of(origin, request_id);
    }
    if (item->hash != 0)
        chain(log, log->items.last);
}

/* Appends an item to the log. Returns false without memory. */
static bool enter(struct ordered_log *log, const uint8_t *data, size_t size,
                  const struct log_command *command)
{
    struct log_item *item = reserve_id(log) ? log_items_add(&log->items, data, size) : NULL;

    if (item != NULL)
        add_id(log, item, command->origin, command->request_id);
    return item != NULL;
}

static bool apply_limits(struct ordered_log *log, const uint8_t *data, size_t size)
{
    struct log_limits limits;

    if (!log_limits_decode(data, size, &limits))
        return false;
    if (limits.items != 0)
        log->limits.items = limits.items;
    if (limits.bytes != 0)
        log->limits.bytes = limits.bytes;
    log_items_drop(&log->items, log->limits.items, log->limits.bytes);
    return true;
}

struct ordered_log_result ordered_log_apply(struct ordered_log *log, const uint8_t *data,
                                            size_t size)
{
    struct ordered_log_result result = {0};
    struct log_command command;

    if (!log_command_decode(data, size, &command)) {
        if (apply_limits(log, data, size)) {
            result.index = log->items.last;
        } else {
            log->malformed++;
            result.error = DECREE_INVALID;
        }
        return result;
    }
    result.index = ordered_log_find(log, command.origin, command.request_id);
    if (result.index == 0) {
        if (!enter(log, data, size, &command))
            return (struct ordered_log_result){.error = DECREE_NOMEM};
        log_items_drop(&log->items, log->limits.items, log->limits.bytes);
        result.index = log->items.last;
        result.entered = true;
    } else if (is_repeated(log, result.index, data, size)) {
        log->repeated++;
    } else {
        log->conflicts++;
        result.error = DECREE_CONFLICT;
    }
    return result;
}

void ordered_log_sweep(struct ordered_log *log, uint64_t below)
{
    if (log->items.first > 1)
        log_items_sweep(&log->items, below);
}

/* ---- reading ---- */

uint64_t ordered_log_first(const struct ordered_log *log)
{
    return log->items.first;
}

uint64_t ordered_log_readable(const struct ordered_log *log)
{
    return log->items.swept;
}

uint64_t ordered_log_last(const struct ordered_log *log)
{
    return log->items.last;
}

struct log_limits ordered_log_limits(const struct ordered_log *log)
{
    return log->limits;
}

const uint8_t *ordered_log_command(const struct ordered_log *log, uint64_t index,
                                   uint32_t *ret_size)
{
    const struct log_item *item = log_items_at(&log->items, index);

    assert(index >= log->items.swept);
    *ret_size = item->size;
    return item->u.data;
}

struct log_command ordered_log_item(const struct ordered_log *log, uint64_t index,
                                    size_t *ret_bytes)
{
    struct log_command command;
    uint32_t size;
    const uint8_t *data = ordered_log_command(log, index, &size);
    bool readable = log_command_decode(data, size, &command);

    assert(readable);
    (void)readable;
    if (ret_bytes != NULL)
        *ret_bytes = size;
    return command;
}

void ordered_log_stats(const struct ordered_log *log, struct ordered_log_stats *ret_stats)
{
    *ret_stats = (struct ordered_log_stats){.first = log->items.first,
                                            .last = log->items.last,
                                            .item_bytes = log->items.kept_bytes,
                                            .memory_bytes = log->items.memory_bytes,
                                            .repeated = log->repeated,
                                            .conflicts = log->conflicts,
                                            .malformed = log->malformed};
}

uint64_t ordered_log_digest(const struct ordered_log *log)
{
    return log->items.last_checksum << 1;
}

struct scrub_slice ordered_log_scrub(struct ordered_log *log, uint64_t work)
{
    return log_items_scrub(&log->items, work);
}

/* ---- saving and loading ---- */

uint64_t ordered_log_sum(const struct ordered_log *log)
{
    return log->items.sum;
}

uint64_t ordered_log_begin(const struct ordered_log *log)
{
    uint64_t last = log->items.last;
    uint64_t begin = last < DECREE_LOG_WINDOW ? 1 : last - DECREE_LOG_WINDOW + 1;

    /* A log that was loaded from a saved state may remember fewer items than the window allows. */
    if (begin < log->items.begin)
        begin = log->items.begin;
    return begin < log->items.first ? begin : log->items.first;
}

struct log_remembered ordered_log_remembered(const struct ordered_log *log, uint64_t index)
{
    const struct log_item *item = log_items_at(&log->items, index);
    struct log_remembered remembered = {.origin = item->origin};
    struct log_command command;

    if (item->hash == 0)
        return remembered;
    if (index < log->items.swept) {
        remembered.request_id = item->u.request_id;
        remembered.checksum = item->size;
        return remembered;
    }
    command = ordered_log_item(log, index, NULL);
    remembered.request_id = command.request_id;
    remembered.checksum = (uint32_t)checksum(item->u.data, item->size, 0);
    return remembered;
}

void ordered_log_continue(struct ordered_log *log, uint64_t next, const struct log_limits *limits)
{
    uint64_t memory_bytes = log->items.memory_bytes;

    assert(log->items.last == 0);
    log_items_begin(&log->items, next);
    log->items.memory_bytes = memory_bytes;
    log->limits = *limits;
}

int ordered_log_restore_dropped(struct ordered_log *log, const struct log_remembered *remembered)
{
    struct log_item *item = reserve_id(log) ? log_items_add_swept(&log->items) : NULL;

    if (item == NULL)
        return DECREE_NOMEM;
    item->u.request_id = remembered->request_id;
    item->size = remembered->checksum;
    add_id(log, item, remembered->origin, remembered->request_id);
    return 0;
}

int ordered_log_restore(struct ordered_log *log, const uint8_t *data, size_t size)
{
    struct log_command command;

    if (!log_command_decode(data, size, &command))
        return DECREE_CORRUPT;
    return enter(log, data, size, &command) ? 0 : DECREE_NOMEM;
}

/* ---- lifetime ---- */

struct ordered_log *ordered_log_new(void)
{
    struct ordered_log *log = calloc(1, sizeof(*log));

    if (log == NULL)
        return NULL;
    log_items_begin(&log->items, 1);
    log->items.memory_bytes = sizeof(*log);
    log->limits = (struct log_limits){.items = UINT64_MAX, .bytes = UINT64_MAX};
    return log;
}

void ordered_log_free(struct ordered_log *log)
{
    if (log == NULL)
        return;
    log_items_release(&log->items);
    free(log->buckets);
    free(log);
}
