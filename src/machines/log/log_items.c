/* SPDX-License-Identifier: MIT */
/* log_items.c -- stores the items of the ordered log in blocks, and their bytes in chunks.
 *
 *     blocks:  [*][*][*]            pointers, a growing array; the oldest are freed
 *               |
 *               v
 *     block:   item x 4096          by index
 *                 |
 *                 v
 *     chunk:   ... the bytes of the command ...
 *
 * A large command gets a chunk of its own, so that it does not keep a chunk of small commands from
 * being freed.
 */
#include "log_items.h"

#include <stdlib.h>

#include "array.h"
#include "checksum.h"
#include "quick_checksum.h"

#define BLOCK_ITEMS 4096u
#define BLOCKS_FIRST 64u
#define CHUNK_BYTES (UINT32_C(1) << 20)
/* One call of log_items_sweep() ends when it has computed checksums over this many bytes. */
#define SWEEP_BYTES_MAX (UINT32_C(4) << 20)

struct log_block {
    struct log_item items[BLOCK_ITEMS];
};

struct log_chunk {
    struct log_chunk *next;
    uint64_t last; /* the index of the newest item that has bytes in this chunk */
    size_t size, used;
    uint8_t bytes[] __attribute__((counted_by(size)));
};

void log_items_begin(struct log_items *items, uint64_t next)
{
    assert(next >= 1);
    *items = (struct log_items){.block_first = (next - 1) / BLOCK_ITEMS,
                                .begin = next,
                                .swept = next,
                                .first = next,
                                .last = next - 1};
}

/* ---- blocks ---- */

struct log_item *log_items_at(const struct log_items *items, uint64_t index)
{
    assert(index >= items->begin);
    assert(index <= items->last);
    return &items->blocks[(index - 1) / BLOCK_ITEMS - items->block_first]
                ->items[(index - 1) % BLOCK_ITEMS];
}

static bool add_block(struct log_items *items)
{
    struct log_block *block;

    if (!ARRAY_RESERVE(items->blocks, items->block_capacity, items->block_count + 1, BLOCKS_FIRST))
        return false;
    block = calloc(1, sizeof(*block));
    if (block == NULL)
        return false;
    items->blocks[items->block_count++] = block;
    items->memory_bytes += sizeof(*block);
    return true;
}

/* Makes sure that the next item has a block. Returns false without memory. */
static bool reserve_item(struct log_items *items)
{
    return items->last / BLOCK_ITEMS - items->block_first < items->block_count || add_block(items);
}

/* Frees the blocks whose items are all below this index. */
static void free_blocks(struct log_items *items, uint64_t below)
{
    size_t count = 0;

    while (count < items->block_count && (items->block_first + count + 1) * BLOCK_ITEMS < below)
        free(items->blocks[count++]);
    if (count == 0)
        return;
    items->block_count -= count;
    items->block_first += count;
    memmove(items->blocks, items->blocks + count, items->block_count * sizeof(*items->blocks));
    items->memory_bytes -= count * sizeof(struct log_block);
    items->begin = items->block_first * BLOCK_ITEMS + 1;
}

/* ---- chunks ---- */

static bool add_chunk(struct log_items *items, struct log_chunks *chunks, size_t size)
{
    struct log_chunk *chunk = malloc(sizeof(*chunk) + size);

    if (chunk == NULL)
        return false;
    *chunk = (struct log_chunk){.size = size};
    items->memory_bytes += sizeof(*chunk) + size;
    if (chunks->newest == NULL)
        chunks->oldest = chunk;
    else
        chunks->newest->next = chunk;
    chunks->newest = chunk;
    return true;
}

static void free_chunks(struct log_items *items, struct log_chunks *chunks, uint64_t below)
{
    while (chunks->oldest != NULL && chunks->oldest->last < below) {
        struct log_chunk *chunk = chunks->oldest;

        chunks->oldest = chunk->next;
        if (chunks->oldest == NULL)
            chunks->newest = NULL;
        items->memory_bytes -= sizeof(*chunk) + chunk->size;
        free(chunk);
    }
}

/* Copies the bytes of the next item. Returns NULL without memory. */
static const uint8_t *keep_bytes(struct log_items *items, const uint8_t *data, size_t size)
{
    bool is_single = size > CHUNK_BYTES / 4;
    struct log_chunks *chunks = is_single ? &items->single : &items->shared;
    bool fits = !is_single && chunks->newest != NULL &&
                chunks->newest->size - chunks->newest->used >= size;
    uint8_t *bytes;

    if (!fits && !add_chunk(items, chunks, is_single ? size : CHUNK_BYTES))
        return NULL;
    bytes = chunks->newest->bytes + chunks->newest->used;
    chunks->newest->used += size;
    chunks->newest->last = items->last + 1;
    memcpy(bytes, data, size);
    return bytes;
}

/* ---- checksums ---- */

uint64_t log_item_checksum(const uint8_t *data, size_t size, uint64_t index)
{
    return quick_checksum(data, size) * (2 * index + 1);
}

uint64_t log_items_checksum(const struct log_items *items, uint64_t index)
{
    const struct log_item *item = log_items_at(items, index);

    assert(index >= items->swept);
    return log_item_checksum(item->u.data, item->size, index);
}

static void log_items_sum_last(struct log_items *items)
{
    items->last_checksum = log_items_checksum(items, items->last);
    items->sum += items->last_checksum;
}

/* Prepares to drop the first item: subtracts its checksum from items->sum. If a running scrub
 * has not reached the item yet, this subtracts it from scrub->rest too. */
static void log_items_unsum_first(struct log_items *items)
{
    struct log_scrub *scrub = &items->scrub;
    uint64_t sum = log_items_checksum(items, items->first);

    items->sum -= sum;
    if (scrub->next == items->first && scrub->next < scrub->end) {
        scrub->rest -= sum;
        scrub->next++;
    }
}

/* ---- adding and dropping ---- */

struct log_item *log_items_add(struct log_items *items, const uint8_t *data, size_t size)
{
    const uint8_t *bytes = reserve_item(items) ? keep_bytes(items, data, size) : NULL;
    struct log_item *item;

    assert(size > 0);
    if (bytes == NULL)
        return NULL;
    item = log_items_at(items, ++items->last);
    *item = (struct log_item){.u.data = bytes, .size = (uint32_t)size};
    items->kept_bytes += size;
    log_items_sum_last(items);
    return item;
}

struct log_item *log_items_add_swept(struct log_items *items)
{
    assert(items->first == items->last + 1);
    if (!reserve_item(items))
        return NULL;
    items->first++;
    items->swept++;
    return log_items_at(items, ++items->last);
}

void log_items_drop(struct log_items *items, uint64_t items_max, uint64_t bytes_max)
{
    for (uint32_t i = 0; i < LOG_DROPS_MAX && items->first < items->last; i++) {
        if (items->last - items->first < items_max && items->kept_bytes <= bytes_max)
            return;
        items->kept_bytes -= log_items_at(items, items->first)->size;
        log_items_unsum_first(items);
        items->first++;
    }
}

/* Replaces an item's command by its request id and checksum. Returns the number of bytes that it
 * has read. */
static size_t sweep_item(struct log_item *item)
{
    struct log_command command;
    size_t size = item->size;

    if (item->hash == 0)
        return 0;
    (void)log_command_decode(item->u.data, size, &command);
    item->size = (uint32_t)checksum(item->u.data, size, 0);
    item->u.request_id = command.request_id;
    return size;
}

void log_items_sweep(struct log_items *items, uint64_t below)
{
    uint64_t window = items->last < DECREE_LOG_WINDOW ? 1 : items->last - DECREE_LOG_WINDOW + 1;
    size_t bytes = 0;

    if (below > items->first)
        below = items->first;
    for (uint32_t i = 0; i < 2 * LOG_DROPS_MAX && items->swept < below; i++) {
        if (bytes > SWEEP_BYTES_MAX)
            break;
        bytes += sweep_item(log_items_at(items, items->swept));
        items->swept++;
    }
    free_chunks(items, &items->shared, items->swept);
    free_chunks(items, &items->single, items->swept);
    if (below > items->swept)
        below = items->swept;
    free_blocks(items, below < window ? below : window);
}

void log_items_release(struct log_items *items)
{
    for (size_t i = 0; i < items->block_count; i++)
        free(items->blocks[i]);
    free_chunks(items, &items->shared, UINT64_MAX);
    free_chunks(items, &items->single, UINT64_MAX);
    free(items->blocks);
    items->blocks = NULL;
    items->block_count = 0;
}

/* Checks the kept items against the sum of their checksums. A pass begins with a copy of that
 * sum. It subtracts the checksum of each item that it visits, and of each item that is dropped
 * before the pass reaches it. The result must be 0. */
struct scrub_slice log_items_scrub(struct log_items *items, uint64_t work)
{
    struct log_scrub *scrub = &items->scrub;
    struct scrub_slice slice = {.done = 0};

    if (scrub->end == 0)
        *scrub = (struct log_scrub){items->first, items->last + 1, items->sum};
    for (; slice.done < work && scrub->next < scrub->end; scrub->next++) {
        scrub->rest -= log_items_checksum(items, scrub->next);
        slice.done += log_items_at(items, scrub->next)->size + SCRUB_RECORD_WORK;
    }
    if (scrub->next < scrub->end)
        slice.left = (scrub->end - scrub->next) *
                     (SCRUB_RECORD_WORK + items->kept_bytes / (items->last - items->first + 1));
    else if (scrub->rest != 0)
        slice.rot = "items of the log in memory have a wrong checksum";
    else
        scrub->end = 0;
    return slice;
}
