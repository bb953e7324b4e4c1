/* SPDX-License-Identifier: MIT */
/* lease_list.c -- etcdserverpb.Lease/LeaseLeases: the ids of all leases.
 *
 * The caller needs READ on every key of every lease. Unless it may read all keys, the leases are judged
 * in slices between turns of the loop.
 */
#include <assert.h>
#include <stdlib.h>

#include "kept_call.h"
#include "kv_propose.h"
#include "lessor.h"
#include "rights.h"

struct listed {
    int64_t id;
    uint64_t ends_ms, stamp;
};

/* The lease that ends first comes first, as in etcd; of two that end together, the older one
 * does. */
static int compare_listed(const void *a, const void *b)
{
    const struct listed *one = a, *other = b;

    if (one->ends_ms != other->ends_ms)
        return one->ends_ms < other->ends_ms ? -1 : 1;
    return (one->stamp > other->stamp) - (one->stamp < other->stamp);
}

/* Returns NULL when out of memory. */
static struct listed *list_leases(struct grpc_call *call, size_t *ret_count)
{
    const struct kv *kv = call_kv(call);
    struct kv_stats stats;
    struct listed *list;
    struct kv_lease lease;
    size_t at = 0, count = 0;

    kv_stats(kv, &stats);
    list = malloc((stats.leases + 1) * sizeof(*list));
    if (list == NULL)
        return NULL;
    while (kv_next_lease(kv, &at, &lease))
        list[count++] = (struct listed){
            lease.id, lessor_ends_ms(call_services(call)->lessor, lease.id), lease.stamp};
    assert(count == stats.leases);
    qsort(list, count, sizeof(*list), compare_listed);
    *ret_count = count;
    return list;
}

static void reply_leases(struct grpc_call *call, const struct listed *list, size_t count)
{
    struct byte_buffer *out = kv_reply_begin(call, kv_revision(call_kv(call)));

    for (size_t i = 0; i < count; i++) {
        size_t begun = message_begin(out, 2);

        number_write(out, 1, (uint64_t)list[i].id);
        message_end(out, begun);
    }
    grpc_reply_end(call);
}

struct listing {
    struct deferred_call deferred;
    struct listed *list; /* the permitted leases move to its front */
    size_t count, judged, permitted;
};

/* A lease that has ended meanwhile is left out, because its keys cannot be judged. */
static enum etcd_error listing_judge_next(struct listing *listing)
{
    const struct grpc_call *call = listing->deferred.call;
    struct listed next = listing->list[listing->judged++];
    struct kv_lease lease;

    if (kv_lease(call_kv(call), next.id, &lease))
        listing->list[listing->permitted++] = next;
    return rights_on_lease(call, AUTH_READ, next.id);
}

static enum deferred_state listing_step(struct deferred_call *deferred, bool stop)
{
    struct listing *listing = list_owner(deferred, struct listing, deferred);
    enum etcd_error verdict = ETCD_OK;

    while (!stop && verdict == ETCD_OK && listing->judged < listing->count) {
        verdict = listing_judge_next(listing);
        if (verdict == ETCD_OK && !tasks_spend(call_tasks(deferred->call)))
            return DEFERRED_WORKS;
    }
    if (deferred_call_resume(deferred, stop) && rights_enforce(deferred->call, verdict))
        reply_leases(deferred->call, listing->list, listing->permitted);
    free(listing->list);
    free(listing);
    return DEFERRED_DONE;
}

/* Takes the list. */
static void listing_begin(struct grpc_call *call, struct listed *list, size_t count)
{
    struct listing *listing = malloc(sizeof(*listing));

    if (listing == NULL) {
        free(list);
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    *listing = (struct listing){
        .deferred = {.call = call, .step = listing_step}, .list = list, .count = count};
    grpc_keep(call);
    deferred_call_add(&listing->deferred);
}

static void leases_done(void *argument, int error, decree_slot slot, void *result)
{
    const struct kv_bytes zero = {(const uint8_t *)"", 1}; /* as key and end: all keys */
    struct grpc_call *call = argument;
    struct listed *list;
    size_t count;

    (void)slot;
    (void)result;
    if (!rights_resume(call, error))
        return;
    list = list_leases(call, &count);
    if (list == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
    } else if (rights_on_keys(call, AUTH_READ, zero, zero) != ETCD_OK) {
        listing_begin(call, list, count);
    } else {
        reply_leases(call, list, count);
        free(list);
    }
}

int lease_leases_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (grpc_decode(call, &etcdserverpb__lease_leases_request__descriptor, message, size) == NULL)
        return 0;
    return kept_call_read(call, leases_done);
}
