/* SPDX-License-Identifier: MIT */
/* lease.c -- the hash table of leases. It uses open addressing with linear probing, and a removal
 * moves the following entries back into the gap. */
#include "lease.h"

#include <assert.h>
#include <string.h>

#include "byte_order.h"
#include "checksum.h"

#define PLACES_MIN 16u
/* All clients wait while the table grows, so leases are prefetched this many places ahead. */
#define AHEAD_PLACES 32u

void leases_init(struct leases *leases, struct allocator *allocator, uint64_t seed)
{
    *leases = (struct leases){.allocator = allocator, .seed = seed};
}

static void free_lease(struct allocator *allocator, struct lease *lease)
{
    lease_keys_release(&lease->keys, allocator);
    allocator_free(allocator, lease, sizeof(*lease));
}

void leases_release(struct leases *leases)
{
    for (size_t i = 0; i < leases->place_count; i++)
        if (leases->places[i] != NULL)
            free_lease(leases->allocator, leases->places[i]);
    allocator_free(leases->allocator, leases->places,
                   leases->place_count * sizeof(leases->places[0]));
    leases_init(leases, leases->allocator, leases->seed);
}

bool leases_release_some(struct leases *leases, size_t *at, uint32_t budget)
{
    for (; *at < leases->place_count && budget > 0; ++*at, budget--) {
        struct lease *lease = leases->places[*at];

        if (lease == NULL)
            continue;
        if (lease_keys_release_some(&lease->keys, leases->allocator, &budget))
            return true;
        free_lease(leases->allocator, lease);
        leases->places[*at] = NULL;
        if (budget == 0)
            return true;
    }
    return *at < leases->place_count;
}

/* Returns the place that the id gets without a collision. */
static size_t home_of(const struct leases *leases, int64_t id)
{
    return (size_t)checksum(&(uint64_t){little_endian((uint64_t)id)}, sizeof(uint64_t),
                            leases->seed) &
           (leases->place_count - 1);
}

/* Returns the place of the id, or the free place where it would be. The table always has a free
 * place. */
static size_t place_of(const struct leases *leases, int64_t id)
{
    size_t at = home_of(leases, id);

    assert(leases->count < leases->place_count);
    while (leases->places[at] != NULL && leases->places[at]->id != id)
        at = (at + 1) & (leases->place_count - 1);
    return at;
}

struct lease *leases_find(const struct leases *leases, int64_t id)
{
    return leases->count == 0 ? NULL : leases->places[place_of(leases, id)];
}

static void grow(struct leases *leases)
{
    struct leases grown = {.allocator = leases->allocator,
                           .seed = leases->seed,
                           .place_count = leases->place_count == 0 ? PLACES_MIN
                                                                   : 2 * leases->place_count,
                           .count = leases->count};

    assert((grown.place_count & (grown.place_count - 1)) == 0);
    grown.places = allocator_new(grown.allocator, grown.place_count * sizeof(grown.places[0]));
    memset(grown.places, 0, grown.place_count * sizeof(grown.places[0]));
    for (size_t i = 0; i < leases->place_count; i++) {
        __builtin_prefetch(leases->places[(i + AHEAD_PLACES) & (leases->place_count - 1)]);
        if (leases->places[i] != NULL)
            grown.places[place_of(&grown, leases->places[i]->id)] = leases->places[i];
    }
    allocator_free(leases->allocator, leases->places,
                   leases->place_count * sizeof(leases->places[0]));
    *leases = grown;
}

struct lease *leases_add(struct leases *leases, int64_t id, int64_t seconds)
{
    struct lease *lease = allocator_new(leases->allocator, sizeof(*lease));
    size_t at;

    *lease = (struct lease){.id = id, .granted = seconds};
    if (2 * (leases->count + 1) > leases->place_count)
        grow(leases);
    at = place_of(leases, id);
    assert(leases->places[at] == NULL);
    leases->places[at] = lease;
    leases->count++;
    assert(2 * leases->count <= leases->place_count);
    return lease;
}

void leases_remove(struct leases *leases, struct lease *lease)
{
    size_t mask = leases->place_count - 1;
    size_t gap = place_of(leases, lease->id);

    assert(leases->count > 0);
    assert(leases->places[gap] == lease);
    for (size_t at = (gap + 1) & mask; leases->places[at] != NULL; at = (at + 1) & mask) {
        size_t home = home_of(leases, leases->places[at]->id);

        if (((at - home) & mask) >= ((at - gap) & mask)) {
            leases->places[gap] = leases->places[at];
            gap = at;
        }
    }
    leases->places[gap] = NULL;
    leases->count--;
    free_lease(leases->allocator, lease);
}

struct lease *leases_next(const struct leases *leases, size_t *at)
{
    while (*at < leases->place_count) {
        struct lease *lease = leases->places[(*at)++];

        if (lease != NULL)
            return lease;
    }
    return NULL;
}
