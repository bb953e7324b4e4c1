/* SPDX-License-Identifier: MIT */
/* lock_queues.c -- see lock_queues.h. */
#include "lock_queues.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "index_leaf.h"
#include "kv_repair.h"
#include "kv_walk.h"

/* A lock gets a queue if the number of its keys lies between these. */
constexpr uint64_t QUEUED_KEYS_MIN = 8;
constexpr uint64_t QUEUED_KEYS_MAX = 65536;
constexpr size_t QUEUES_BYTES_MAX = 4 << 20;
constexpr size_t QUEUED_TAIL_BYTES = 19;
static_assert(QUEUED_TAIL_BYTES >= LOCK_LEASE_DIGITS);

struct queued_key {
    int64_t made;
    uint32_t gone; /* This many keys, from this one backwards, are known to be deleted. */
    uint8_t tail_size;
    uint8_t tail[QUEUED_TAIL_BYTES]; /* what follows the prefix */
};

struct lock_queue {
    struct id_link by_name;
    struct list_link by_use;
    struct lock_queues *queues;
    uint64_t store_changes;
    int64_t revision; /* `keys` has all present keys that were made up to this revision. */
    /* A key had a longer tail, which no contender makes, or found no room. `keys` means nothing then. */
    bool is_spoiled;
    struct queued_key *keys; /* by age, then by name; those before `first` are deleted */
    size_t first, count, capacity;
    size_t prefix_size;
    uint8_t key[]; /* the prefix, and room for a tail */
};

static const struct kv *queues_kv(const struct lock_queues *queues)
{
    return queues->backend->ops->kv(queues->backend);
}

/* Visits the keys of a lock without their values, unless `visit` is NULL. Returns their number. */
static uint64_t queues_read(struct lock_queues *queues, const struct lock_prefix *prefix,
                            kv_visit *visit, void *context)
{
    const struct kv_range_request request = {.key = {prefix->begin, prefix->size},
                                             .range_end = {prefix->end, prefix->size},
                                             .keys_only = true,
                                             .count_only = visit == nullptr};
    struct kv_range_result result = {};

    (void)kv_range(queues_kv(queues), &request, visit, context, &result);
    queues->reads += visit != nullptr ? result.count : 0;
    return result.count;
}

/* ---- without a queue ---- */

struct lock_key_search {
    struct kv_pair best;
    int64_t before; /* only keys made before this revision; 0: any */
    bool found;
};

static void look_at(void *context, const struct kv_pair *pair)
{
    struct lock_key_search *search = context;
    /* Keys come in ascending order, so of two equally old keys, the higher one counts as later. */
    bool later = pair->create_revision >= search->best.create_revision;

    if (search->before != 0 && pair->create_revision >= search->before)
        return;
    if (search->found && later != (search->before != 0))
        return;
    search->best = *pair;
    search->found = true;
}

/* ---- filling a queue ---- */

static int queued_compare(const void *left, const void *right)
{
    const struct queued_key *a = left, *b = right;

    if (a->made != b->made)
        return a->made < b->made ? -1 : 1;
    return key_compare((struct kv_bytes){a->tail, a->tail_size},
                       (struct kv_bytes){b->tail, b->tail_size});
}

static void queue_append(void *context, const struct kv_pair *pair)
{
    struct lock_queue *queue = context;
    size_t size = pair->key.size - queue->prefix_size;
    struct queued_key *key;

    queue->is_spoiled |= size > QUEUED_TAIL_BYTES || queue->count == queue->capacity;
    if (queue->is_spoiled)
        return;
    key = &queue->keys[queue->count++];
    *key = (struct queued_key){.made = pair->create_revision, .tail_size = (uint8_t)size};
    memcpy(key->tail, pair->key.data + queue->prefix_size, size);
}

static void queue_sort_from(struct lock_queue *queue, size_t first)
{
    if (!queue->is_spoiled)
        qsort(queue->keys + first, queue->count - first, sizeof(*queue->keys), queued_compare);
    queue->revision = kv_revision(queues_kv(queue->queues));
}

/* Appends the keys that were made since the queue's revision. Returns false if that fails, or takes
 * longer than to read the lock's key_count keys. */
static bool queue_catch_up(struct lock_queue *queue, uint64_t key_count)
{
    const struct kv *kv = queues_kv(queue->queues);
    size_t old_count = queue->count;
    struct kv_change change;
    struct kv_walk walk;

    if (queue->revision < kv_forgotten(kv) || kv_settled(kv) < kv_revision(kv) ||
        (uint64_t)(kv_revision(kv) - queue->revision) > key_count)
        return false;
    (void)kv_walk_init(&walk, kv, 0);
    kv_walk_seek(&walk, queue->revision + 1);
    for (uint64_t left = key_count; kv_walk_next_head(&walk, &change); left--) {
        const struct kv_pair *pair = &change.pair;

        if (left == 0)
            return false;
        queue->queues->reads++;
        if (!change.deleted && pair->version == 1 && pair->key.size >= queue->prefix_size &&
            memcmp(pair->key.data, queue->key, queue->prefix_size) == 0)
            queue_append(queue, pair);
    }
    queue_sort_from(queue, old_count);
    return !queue->is_spoiled;
}

static size_t queue_bytes(size_t prefix_size, size_t capacity)
{
    return sizeof(struct lock_queue) + prefix_size + QUEUED_TAIL_BYTES +
           capacity * sizeof(struct queued_key);
}

static void queue_free(struct lock_queue *queue)
{
    queue->queues->bytes -= queue_bytes(queue->prefix_size, queue->capacity);
    id_table_remove(&queue->queues->by_name, &queue->by_name);
    list_remove(&queue->by_use);
    free(queue->keys);
    free(queue);
}

static void queues_shrink(struct lock_queues *queues, size_t bytes)
{
    while (queues->bytes > bytes)
        queue_free(list_owner(queues->by_use.next, struct lock_queue, by_use));
}

/* Makes a queue with room for half as many keys again. Returns NULL if there is no memory for it. */
static struct lock_queue *queue_new(struct lock_queues *queues, const struct lock_prefix *prefix,
                                    int64_t id, size_t key_count)
{
    size_t capacity = key_count + key_count / 2, bytes = queue_bytes(prefix->size, capacity);
    struct lock_queue *queue;

    if (bytes > QUEUES_BYTES_MAX)
        return nullptr;
    queues_shrink(queues, QUEUES_BYTES_MAX - bytes);
    queue = malloc(queue_bytes(prefix->size, 0));
    if (queue == nullptr)
        return nullptr;
    *queue = (struct lock_queue){.by_name.id = id,
                                 .queues = queues,
                                 .store_changes = queues->backend->store_changes,
                                 .keys = malloc(capacity * sizeof(*queue->keys)),
                                 .capacity = capacity,
                                 .prefix_size = prefix->size};
    if (queue->keys == nullptr || !id_table_add(&queues->by_name, &queue->by_name, nullptr)) {
        free(queue->keys);
        free(queue);
        return nullptr;
    }
    memcpy(queue->key, prefix->begin, prefix->size);
    list_init(&queue->by_use);
    queues->bytes += bytes;
    (void)queues_read(queues, prefix, queue_append, queue);
    queue_sort_from(queue, 0);
    return queue;
}

/* Returns the lock's queue, with all keys that were made up to this revision. Returns NULL if the
 * lock has none. A store that is repaired or copied gets keys of old revisions, so it has no queues. */
static struct lock_queue *queues_get(struct lock_queues *queues, const struct lock_prefix *prefix,
                                     int64_t revision)
{
    const struct kv *kv = queues_kv(queues);
    int64_t id = (int64_t)checksum(prefix->begin, prefix->size, queues->by_name.seed);
    struct id_link *link = id_table_find(&queues->by_name, id);
    struct lock_queue *queue = link != nullptr ? list_owner(link, struct lock_queue, by_name)
                                               : nullptr;
    uint64_t count = queues_read(queues, prefix, nullptr, nullptr);
    bool is_wanted = count >= QUEUED_KEYS_MIN && count <= QUEUED_KEYS_MAX && kv_is_complete(kv) &&
                     !kv_custody(kv)->has_other_master;

    if (queue != nullptr &&
        (!is_wanted || queue->store_changes != queues->backend->store_changes ||
         queue->prefix_size != prefix->size ||
         memcmp(queue->key, prefix->begin, prefix->size) != 0 ||
         (queue->revision < revision && (queue->is_spoiled || !queue_catch_up(queue, count))))) {
        queue_free(queue);
        queue = nullptr;
    }
    if (queue == nullptr && is_wanted)
        queue = queue_new(queues, prefix, id, (size_t)count);
    if (queue == nullptr)
        return nullptr;
    list_remove(&queue->by_use);
    list_append(&queues->by_use, &queue->by_use);
    return queue->is_spoiled ? nullptr : queue;
}

/* ---- asking a queue ---- */

/* Returns true if the key at this index still exists. */
static bool queue_has(struct lock_queue *queue, size_t at, struct kv_pair *ret_pair)
{
    const struct queued_key *key = &queue->keys[at];
    struct kv_pair pair;

    if (key->gone > 0)
        return false;
    memcpy(queue->key + queue->prefix_size, key->tail, key->tail_size);
    queue->queues->reads++;
    if (!lock_key_get(queues_kv(queue->queues),
                      (struct kv_bytes){queue->key, queue->prefix_size + key->tail_size}, false,
                      &pair) ||
        pair.create_revision != key->made)
        return false;
    *ret_pair = pair;
    return true;
}

static size_t queue_count_before(const struct lock_queue *queue, int64_t revision)
{
    size_t low = queue->first, high = queue->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (queue->keys[middle].made < revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static size_t queue_skip(const struct lock_queue *queue, size_t end)
{
    return end - (queue->keys[end - 1].gone > 0 ? queue->keys[end - 1].gone : 1);
}

/* All deleted keys on the way learn where the search has ended, so the next one passes them at once. */
static bool queue_before(struct lock_queue *queue, int64_t revision, struct kv_pair *ret_pair)
{
    size_t start = queue_count_before(queue, revision), end = start;

    while (end > queue->first && !queue_has(queue, end - 1, ret_pair))
        end = queue_skip(queue, end);
    for (size_t at = start, next; at > end; at = next) {
        next = queue_skip(queue, at);
        queue->keys[at - 1].gone = (uint32_t)(at - end);
    }
    return end > queue->first;
}

static bool queue_first(struct lock_queue *queue, struct kv_pair *ret_pair)
{
    while (queue->first < queue->count && !queue_has(queue, queue->first, ret_pair))
        queue->first++;
    return queue->first < queue->count;
}

bool lock_first(struct lock_queues *queues, const struct lock_prefix *prefix,
                struct kv_pair *ret_pair)
{
    struct lock_queue *queue = queues_get(queues, prefix, 0);
    struct lock_key_search search = {};

    /* A queue that lacks the latest keys is good enough while one of its own keys exists. */
    if (queue != nullptr && !queue_first(queue, &search.best))
        queue = queues_get(queues, prefix, kv_revision(queues_kv(queues)));
    if (queue != nullptr)
        search.found = queue_first(queue, &search.best);
    else
        (void)queues_read(queues, prefix, look_at, &search);
    return search.found && lock_key_get(queues_kv(queues), search.best.key, true, ret_pair);
}

bool lock_before(struct lock_queues *queues, const struct lock_prefix *prefix, int64_t revision,
                 struct kv_pair *ret_pair)
{
    struct lock_queue *queue = queues_get(queues, prefix, revision - 1);
    struct lock_key_search search = {.before = revision};

    assert(revision > 0);
    if (queue != nullptr)
        return queue_before(queue, revision, ret_pair);
    (void)queues_read(queues, prefix, look_at, &search);
    if (search.found)
        *ret_pair = search.best;
    return search.found;
}

void lock_queues_init(struct lock_queues *queues, struct backend *backend, uint64_t seed)
{
    *queues = (struct lock_queues){.backend = backend, .by_name.seed = seed};
    list_init(&queues->by_use);
}

void lock_queues_release(struct lock_queues *queues)
{
    queues_shrink(queues, 0);
    id_table_release(&queues->by_name, nullptr);
}
