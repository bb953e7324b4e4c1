/* SPDX-License-Identifier: MIT */
/* lease_list.c -- the handler of LeaseLeases, which lists all leases in the order of their ends.
 *
 *     copy the ids -> check each lease, and add it to a heap -> write the heap's first lease, until none is left
 *
 * The ids are copied at once, so that they belong to one state of the store. The rest takes far
 * longer, so a long list does it in slices, and counts as a large answer (answer.h).
 *
 * The caller needs READ on every key of every lease. Unless it may read all keys, each lease is
 * checked in a slice of its own.
 */
#include <assert.h>
#include <stdlib.h>

#include "answer.h"
#include "kept_call.h"
#include "kv_propose.h"
#include "lessor.h"
#include "method_table.h"
#include "read_shares.h"
#include "rights.h"
#include "rpc.pb-c.h"

/* A slice adds or writes this many leases, which takes about 0.1 ms. */
#define SLICE_LEASES 256u

struct listed {
    int64_t id;
    uint64_t ends_ms, stamp;
};

/* The state of a LeaseLeases call. */
struct listing {
    struct deferred_call deferred;
    /* The first heap_count leases are a binary heap. Those from `next` to `count` are not checked
     * yet. */
    struct listed *list;
    size_t heap_count, next, count;
    struct byte_buffer fields; /* the response without its header */
    enum etcd_error verdict;
    bool checks_rights;
};

_Static_assert(sizeof(struct listing) <= GRPC_STATE_BYTES, "a call has room for it");

/* ---- the heap ---- */

/* Orders leases by their end, as etcd lists them. Of two that end together, the older one comes
 * first. */
static bool comes_before(const struct listed *one, const struct listed *other)
{
    return one->ends_ms != other->ends_ms ? one->ends_ms < other->ends_ms
                                          : one->stamp < other->stamp;
}

static void listing_push(struct listing *listing, struct listed lease)
{
    size_t at = listing->heap_count++;

    assert(listing->heap_count <= listing->next);
    for (; at > 0 && comes_before(&lease, &listing->list[(at - 1) / 2]); at = (at - 1) / 2)
        listing->list[at] = listing->list[(at - 1) / 2];
    listing->list[at] = lease;
}

/* Removes the lease that ends first, and returns its id. */
static int64_t listing_pop(struct listing *listing)
{
    struct listed *heap = listing->list;
    size_t last = --listing->heap_count, at = 0;
    int64_t id = heap[0].id;

    for (size_t child = 1; child < last; child = 2 * at + 1) {
        if (child + 1 < last && comes_before(&heap[child + 1], &heap[child]))
            child++;
        if (!comes_before(&heap[child], &heap[last]))
            break;
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = heap[last];
    return id;
}

/* ---- slices ---- */

/* Adds the next lease to the heap. If rights are checked, a lease that has ended meanwhile is left
 * out, because its keys cannot be checked. */
static void listing_add_next(struct listing *listing)
{
    const struct grpc_call *call = listing->deferred.call;
    struct listed next = listing->list[listing->next++];
    struct kv_lease lease;

    if (listing->checks_rights) {
        listing->verdict = rights_on_lease(call, AUTH_READ, next.id);
        if (!kv_lease(call_kv(call), next.id, &lease))
            return;
    }
    next.ends_ms = lessor_ends_ms(call_services(call)->lessor, next.id);
    listing_push(listing, next);
}

static void listing_write_next(struct listing *listing)
{
    size_t begun = message_begin(&listing->fields, 2);

    number_write(&listing->fields, 1, (uint64_t)listing_pop(listing));
    message_end(&listing->fields, begun);
}

/* Does one slice of the work. Returns true if another one is needed. */
static bool listing_work(struct listing *listing)
{
    unsigned added_max = listing->checks_rights ? 1 : SLICE_LEASES;

    for (unsigned i = 0; i < added_max && listing->next < listing->count; i++)
        listing_add_next(listing);
    if (listing->verdict != ETCD_OK)
        return false;
    if (listing->next < listing->count)
        return true;
    for (unsigned i = 0; i < SLICE_LEASES && listing->heap_count > 0; i++)
        listing_write_next(listing);
    return listing->heap_count > 0;
}

/* ---- the call ---- */

static bool is_long(size_t count)
{
    return count > SLICE_LEASES;
}

/* Answers the call if its client still waits, and frees the listing. The listing is passed as a
 * copy, because the call may be gone when it is resumed. */
static void listing_end(struct listing listing, bool stop)
{
    struct grpc_call *call = listing.deferred.call;

    if (is_long(listing.count))
        large_answers_leave(call);
    if (listing.fields.failed)
        listing.verdict = ETCD_NO_MEMORY;
    if (deferred_call_resume(&listing.deferred, stop) && rights_enforce(call, listing.verdict)) {
        byte_buffer_append(kv_reply_begin(call, kv_revision(call_kv(call))), listing.fields.data,
                           listing.fields.size);
        grpc_reply_end(call);
    }
    byte_buffer_release(&listing.fields);
    free(listing.list);
}

static enum deferred_state listing_step(struct deferred_call *deferred, bool stop)
{
    struct listing *listing = list_owner(deferred, struct listing, deferred);

    while (!stop && listing_work(listing))
        if (!tasks_spend(call_tasks(deferred->call)))
            return DEFERRED_WORKS;
    listing_end(*listing, stop);
    return DEFERRED_DONE;
}

/* Returns the store's `count` leases in a new array, or NULL when out of memory. */
static struct listed *copy_leases(const struct kv *kv, size_t count)
{
    struct listed *list = malloc((count + 1) * sizeof(*list));
    struct kv_lease lease;
    size_t at = 0, copied = 0;

    if (list == NULL)
        return NULL;
    while (kv_next_lease(kv, &at, &lease))
        list[copied++] = (struct listed){.id = lease.id, .stamp = lease.stamp};
    assert(copied == count);
    return list;
}

static void listing_begin(struct grpc_call *call)
{
    /* A range whose key and end are both a zero byte means all keys. */
    const struct kv_bytes zero = {(const uint8_t *)"", 1};
    struct listing *listing = (struct listing *)(void *)call->state;
    struct kv_stats stats;
    size_t count;

    kv_stats(call_kv(call), &stats);
    count = (size_t)stats.leases;
    if (!rights_remain(call) || grpc_waits_for_reader(call, listing_begin) ||
        (is_long(count) && !large_answers_enter(call, listing_begin)))
        return;
    *listing = (struct listing){
        .deferred = {.call = call, .step = listing_step, .is_bulk = is_long(count)},
        .list = copy_leases(call_kv(call), count),
        .count = count,
        .checks_rights = rights_on_keys(call, AUTH_READ, zero, zero) != ETCD_OK};
    listing->verdict = listing->list != NULL ? ETCD_OK : ETCD_NO_MEMORY;
    grpc_keep(call);
    if (listing->list != NULL && listing_work(listing))
        deferred_call_add(&listing->deferred);
    else
        listing_end(*listing, false);
}

static void listing_on_read(struct grpc_call *call)
{
    read_shares_answer(call, listing_begin);
}

int lease_leases_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (grpc_decode(call, &etcdserverpb__lease_leases_request__descriptor, message, size) == NULL)
        return 0;
    return kept_call_read(call, listing_on_read);
}
