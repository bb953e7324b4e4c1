/* SPDX-License-Identifier: MIT */
/* lease.c -- the table of leases, and walks over it.
 *
 * A walk visits whole buckets, in their order. But before a bucket changes, it is visited out of
 * turn by each walk that still lacks it. A bucket that is appended during a walk needs no visit: its
 * leases come from a bucket that was split, and so has changed.
 */
#include "lease.h"

#include <assert.h>
#include <stdlib.h>

#include "kv.h"

#define WALK_SLICE_BUCKETS 512u

static struct lease *lease_of(struct id_link *link)
{
    return (struct lease *)link;
}

struct kv_lease lease_describe(const struct lease *lease)
{
    return (struct kv_lease){.id = lease->by_id.id,
                             .granted = lease->granted,
                             .remaining = lease->remaining,
                             .stamp = lease->stamp};
}

/* ---- walks ---- */

struct lease_walk {
    struct leases *leases; /* NULL once all leases are visited */
    struct lease_walk *next;
    void (*visit)(void *context, const struct kv_lease *lease);
    void *context;
    size_t bucket, bucket_count; /* the next bucket in turn; the buckets at the beginning */
    uint8_t visited[];           /* a bit for each of these */
};

struct lease_walk *leases_walk(struct leases *leases,
                               void (*visit)(void *context, const struct kv_lease *lease),
                               void *context)
{
    size_t bucket_count = leases->table.bucket_count;
    struct lease_walk *walk = calloc(1, sizeof(*walk) + bucket_count / 8 + 1);

    if (walk == NULL)
        return NULL;
    walk->leases = leases;
    walk->next = leases->walks;
    walk->visit = visit;
    walk->context = context;
    walk->bucket_count = bucket_count;
    leases->walks = walk;
    return walk;
}

static void visit_bucket(struct lease_walk *walk, size_t bucket)
{
    uint8_t bit = (uint8_t)(1u << bucket % 8);

    if (bucket >= walk->bucket_count || (walk->visited[bucket / 8] & bit) != 0)
        return;
    walk->visited[bucket / 8] |= bit;
    for (struct id_link *link = id_table_chain(&walk->leases->table, bucket); link != NULL;
         link = link->next) {
        struct kv_lease lease = lease_describe(lease_of(link));

        walk->visit(walk->context, &lease);
    }
}

static void detach_walk(struct lease_walk *walk)
{
    struct lease_walk **at = &walk->leases->walks;

    while (*at != walk)
        at = &(*at)->next;
    *at = walk->next;
    walk->leases = NULL;
}

bool lease_walk_some(struct lease_walk *walk)
{
    for (unsigned i = 0; i < WALK_SLICE_BUCKETS && walk->bucket < walk->bucket_count; i++)
        visit_bucket(walk, walk->bucket++);
    if (walk->leases != NULL && walk->bucket == walk->bucket_count)
        detach_walk(walk);
    return walk->leases != NULL;
}

void lease_walk_free(struct lease_walk *walk)
{
    if (walk != NULL && walk->leases != NULL)
        detach_walk(walk);
    free(walk);
}

void leases_finish_walks(struct leases *leases)
{
    while (leases->walks != NULL)
        (void)lease_walk_some(leases->walks);
}

/* Call this before the lease with this id is added, changed or removed. */
static void announce_change(struct leases *leases, int64_t id)
{
    if (leases->table.bucket_count == 0)
        return;
    for (struct lease_walk *walk = leases->walks; walk != NULL; walk = walk->next) {
        visit_bucket(walk, id_table_bucket_of(&leases->table, id));
        visit_bucket(walk, id_table_next_split(&leases->table));
    }
}

/* ---- the table ---- */

void leases_init(struct leases *leases, struct allocator *allocator, uint64_t seed)
{
    *leases = (struct leases){.allocator = allocator, .table.seed = seed};
}

void leases_release(struct leases *leases)
{
    size_t at = 0;

    while (leases_release_some(leases, &at, UINT32_MAX))
        continue;
    id_table_release(&leases->table, leases->allocator);
}

bool leases_release_some(struct leases *leases, size_t *at, uint32_t budget)
{
    leases_finish_walks(leases);
    while (leases->table.count > 0 && budget > 0) {
        struct lease *lease = lease_of(id_table_chain(&leases->table, *at));

        budget--;
        if (lease == NULL)
            ++*at;
        else if (!lease_keys_release_some(&lease->keys, leases->allocator, &budget))
            leases_remove(leases, lease);
    }
    return leases->table.count > 0;
}

struct lease *leases_find(const struct leases *leases, int64_t id)
{
    return lease_of(id_table_find(&leases->table, id));
}

struct lease *leases_change(struct leases *leases, int64_t id)
{
    announce_change(leases, id);
    return leases_find(leases, id);
}

struct lease *leases_add(struct leases *leases, int64_t id, int64_t seconds)
{
    struct lease *lease = allocator_new(leases->allocator, sizeof(*lease));

    *lease = (struct lease){.by_id.id = id, .granted = seconds};
    announce_change(leases, id);
    (void)id_table_add(&leases->table, &lease->by_id, leases->allocator); /* never fails */
    return lease;
}

void leases_remove(struct leases *leases, struct lease *lease)
{
    announce_change(leases, lease->by_id.id);
    id_table_remove(&leases->table, &lease->by_id);
    lease_keys_release(&lease->keys, leases->allocator);
    allocator_free(leases->allocator, lease, sizeof(*lease));
}

/* *at is a bucket, plus the number of buckets for each of its leases that was returned already. */
struct lease *leases_next(const struct leases *leases, size_t *at)
{
    size_t bucket_count = leases->table.bucket_count;

    while (bucket_count > 0) {
        size_t bucket = *at % bucket_count;
        struct id_link *link = id_table_chain(&leases->table, bucket);

        for (size_t skipped = *at / bucket_count; skipped > 0; skipped--)
            link = link->next;
        if (link != NULL) {
            *at += bucket_count;
            return lease_of(link);
        }
        if (bucket + 1 == bucket_count)
            break;
        *at = bucket + 1;
    }
    return NULL;
}
