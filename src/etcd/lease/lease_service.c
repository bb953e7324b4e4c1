/* SPDX-License-Identifier: MIT */
/* lease_service.c -- the handlers of etcdserverpb.Lease: grant, revoke, time to live, keep-alive and list. */
#include <assert.h>

#include <stdlib.h>

#include "answer.h"
#include "async_call.h"
#include "kv_propose.h"
#include "lease_id.h"
#include "lessor.h"
#include "method_table.h"
#include "read_shares.h"
#include "rights.h"
#include "rpc.pb-c.h"
#include "write_shares.h"

/* ---- LeaseGrant ---- */

/* The state of a LeaseGrant call. */
struct grant {
    int64_t id, seconds;
};

_Static_assert(sizeof(struct grant) <= GRPC_STATE_BYTES, "a call has room for it");

static struct grant *grant_of(struct grpc_call *call)
{
    return (struct grant *)(void *)call->state;
}

static void grant_done(struct grpc_call *call, const struct kv_result *outcome)
{
    struct byte_buffer *out;

    out = kv_reply_begin(call, outcome->revision);
    number_write(out, 2, (uint64_t)grant_of(call)->id);
    number_write(out, 3, (uint64_t)grant_of(call)->seconds);
    grpc_reply_end(call);
}

int lease_grant_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const struct services *services = grpc_context(call);
    const Etcdserverpb__LeaseGrantRequest *request = grpc_decode(
        call, &etcdserverpb__lease_grant_request__descriptor, message, size);
    struct command command = {.op = COMMAND_LEASE_GRANT};
    int64_t seconds;

    if (request == NULL)
        return 0;
    seconds = request->ttl;
    if (seconds > KV_LEASE_SECONDS_MAX) {
        etcd_fail(call, ETCD_LEASE_TTL_TOO_LARGE);
        return 0;
    }
    if (seconds < services->lease_seconds_min)
        seconds = services->lease_seconds_min;
    *grant_of(call) = (struct grant){
        request->id != 0 ? request->id : lease_id_choose(services->ports, call_kv(call)), seconds};
    command.u.lease_grant = (struct command_lease_grant){grant_of(call)->id, (uint64_t)seconds};
    return kv_propose(call, &command, grant_done);
}

/* ---- LeaseRevoke ---- */

int lease_revoke_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseRevokeRequest *request = grpc_decode(
        call, &etcdserverpb__lease_revoke_request__descriptor, message, size);
    struct command command = {.op = COMMAND_LEASE_REVOKE};

    if (request == NULL)
        return 0;
    command.u.lease_revoke = request->id;
    return kv_propose_deletion(call, &command, NULL);
}

/* ---- LeaseTimeToLive ---- */

/* The state of a LeaseTimeToLive call. */
struct question {
    int64_t id;
    /* The lessor has reported this remaining time. It is -1 if the lease does not exist. */
    int64_t seconds;
    bool with_keys;
};

_Static_assert(sizeof(struct question) <= GRPC_STATE_BYTES, "a call has room for it");

static struct question *question_of(struct grpc_call *call)
{
    return (struct question *)(void *)call->state;
}

static void write_key(void *context, struct kv_bytes key)
{
    size_t begun = message_begin(context, 5);

    byte_buffer_append(context, key.data, key.size);
    message_end(context, begun);
}

/* Checks the caller's rights for LeaseTimeToLive. Returns false if the call was refused. */
static bool question_is_permitted(struct grpc_call *call)
{
    const struct question *question = question_of(call);

    return rights_enforce(call, question->with_keys ? rights_on_lease(call, AUTH_READ, question->id)
                                                    : rights_on_user(call));
}

static void reply_time_to_live(struct grpc_call *call)
{
    const struct question *question = question_of(call);
    const struct kv *kv = call_kv(call);
    struct byte_buffer *out;
    struct kv_lease lease;
    bool found = question->seconds >= 0 && kv_lease(kv, question->id, &lease);

    if (!question_is_permitted(call) ||
        (question->with_keys && grpc_waits_for_reader(call, reply_time_to_live)))
        return;
    out = kv_reply_begin(call, kv_revision(kv));
    number_write(out, 2, (uint64_t)question->id);
    number_write(out, 3, (uint64_t)(found ? question->seconds : -1));
    if (found)
        number_write(out, 4, (uint64_t)lease.granted);
    if (found && question->with_keys)
        kv_lease_keys(kv, question->id, write_key, out);
    grpc_reply_end(call);
}

struct asked { /* a call that waits for a lease's remaining time */
    struct lease_question question;
    struct grpc_call *call;
};

static void on_told(struct lease_question *question, int error, int64_t seconds)
{
    struct asked *asked = list_owner(question, struct asked, question);

    if (error == LESSOR_LATE) {
        if (grpc_resume(asked->call))
            etcd_fail(asked->call, ETCD_TIMEOUT);
    } else if (async_call_resume(asked->call, error)) {
        question_of(asked->call)->seconds = seconds;
        if (question_of(asked->call)->with_keys) /* The keys may be many. */
            read_shares_answer(asked->call, reply_time_to_live);
        else
            reply_time_to_live(asked->call);
    }
    free(asked);
}

/* Continues LeaseTimeToLive after its linearizable read. Only the leader knows how much time is
 * left, so this asks through lessor.h. */
static void time_to_live_done(struct grpc_call *call)
{
    struct asked *asked;

    if (!question_is_permitted(call))
        return;
    asked = malloc(sizeof(*asked));
    if (asked == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    grpc_keep(call);
    *asked = (struct asked){.question = {.id = question_of(call)->id, .done = on_told},
                            .call = call};
    lessor_ask(call_services(call)->lessor, &asked->question);
}

int lease_time_to_live_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request = grpc_decode(
        call, &etcdserverpb__lease_time_to_live_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    *question_of(call) = (struct question){.id = request->id, .with_keys = request->keys};
    return async_call_read(call, time_to_live_done);
}

/* ---- LeaseKeepAlive ----
 *
 * The client sends a stream of renewals, and gets a response for each.
 *
 * A stream has a bounded number of renewals under way. While responses wait for the client to read,
 * its next requests wait too.
 *
 * A renewal needs WRITE on all keys of its lease. That is checked when it arrives, and again when
 * it is done, because this member may have lagged. A refusal ends the stream, as in etcd. Only a
 * new stream needs a valid token: a short lease could end while its client logs in again.
 */

#define RENEWALS_MAX 1024u /* A keep-alive stream has at most this many unanswered renewals. */

struct keep_alive {
    struct lease_renewal renewal;
    struct list_link link;  /* in lease_stream.under_way or lease_stream.answers */
    struct grpc_call *call; /* NULL: the call has ended */
    int64_t revision;       /* the revision of the store before the renewal */
    int64_t seconds;        /* the granted time; 0 if there is no such lease */
};

/* The state of a LeaseKeepAlive stream. */
struct lease_stream {
    struct list_link under_way, answers;
    uint32_t count;
    bool request_waits, half_closed;
    /* The last lease that has passed the check of rights, with the store's revision and
     * rights_version() at that time. This cache saves repeating the check, which must look at
     * every key of the lease. */
    int64_t permitted_id, permitted_revision;
    uint64_t permitted_version;
};

_Static_assert(sizeof(struct lease_stream) <= GRPC_STATE_BYTES, "a call has room for its stream");

static struct lease_stream *lease_stream_of(struct grpc_call *call)
{
    return (struct lease_stream *)(void *)call->state;
}

static enum etcd_error keep_alive_judge(struct grpc_call *call, int64_t id)
{
    struct lease_stream *stream = lease_stream_of(call);
    const struct kv *kv = call_kv(call);
    enum etcd_error verdict;

    if (!kv_auth_is_enabled(kv) ||
        (stream->permitted_id == id && stream->permitted_revision == kv_revision(kv) &&
         stream->permitted_version == rights_version(kv)))
        return ETCD_OK;
    verdict = rights_on_lease(call, AUTH_WRITE, id);
    if (verdict == ETCD_OK) {
        stream->permitted_id = id;
        stream->permitted_revision = kv_revision(kv);
        stream->permitted_version = rights_version(kv);
    }
    return verdict;
}

/* Checks the rights for a renewal. Returns false if the request waits, or the stream was ended. */
static bool keep_alive_admit(struct grpc_call *call, int64_t id)
{
    struct lease_stream *stream = lease_stream_of(call);
    enum etcd_error verdict;

    /* Checking the token again extends the life of a simple token. It also finds the user of a
     * stream that began without one. */
    if (kv_auth_is_enabled(call_kv(call)) && call_proof_error(call) == ETCD_OK)
        (void)call_check_proof(call);
    verdict = keep_alive_judge(call, id);
    if (verdict != ETCD_OK && stream->count > 0) { /* the earlier renewals are answered first */
        stream->request_waits = true;
        return false;
    }
    if (!rights_pass(call, verdict))
        return false;
    rights_barrier_reset(call);
    return true;
}

static int keep_alive_answer(const struct keep_alive *keep_alive)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(keep_alive->call, keep_alive->revision);
    Etcdserverpb__LeaseKeepAliveResponse response = ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;

    response.header = &header;
    response.id = keep_alive->renewal.id;
    response.ttl = keep_alive->seconds;
    return grpc_stream_send_message(keep_alive->call, &response.base);
}

static void keep_alive_drop(struct keep_alive *keep_alive)
{
    if (keep_alive->call != NULL) {
        list_remove(&keep_alive->link);
        lease_stream_of(keep_alive->call)->count--;
    }
    free(keep_alive);
}

static void send_answers(struct grpc_call *call)
{
    struct lease_stream *stream = lease_stream_of(call);

    while (!list_alone(&stream->answers)) {
        struct keep_alive *first = list_owner(stream->answers.next, struct keep_alive, link);
        int error = keep_alive_answer(first);

        if (error == DECREE_FULL)
            return;
        if (error == DECREE_NOMEM)
            etcd_fail(call, ETCD_NO_MEMORY);
        keep_alive_drop(first);
    }
    (void)grpc_hold(call, stream->count * sizeof(struct keep_alive));
    if (stream->request_waits) {
        stream->request_waits = false;
        grpc_stream_resume(call);
    } else if (stream->half_closed && stream->count == 0) {
        grpc_stream_end(call, GRPC_OK, "");
    }
}

static void keep_alive_done(struct lease_renewal *renewal, int error, int64_t seconds)
{
    struct keep_alive *keep_alive = list_owner(renewal, struct keep_alive, renewal);
    struct grpc_call *call = keep_alive->call;

    if (call == NULL) {
        free(keep_alive);
        return;
    }
    if (error != 0) {
        etcd_fail(call, error == DECREE_NOMEM ? ETCD_NO_MEMORY : ETCD_STOPPED);
        keep_alive_drop(keep_alive);
        return;
    }
    if (keep_alive_judge(call, renewal->id) != ETCD_OK) {
        rights_end_stream(call);
        keep_alive_drop(keep_alive);
        return;
    }
    keep_alive->seconds = seconds;
    list_remove(&keep_alive->link);
    list_append(&lease_stream_of(call)->answers, &keep_alive->link);
    send_answers(call);
}

static void keep_alive_late(struct lease_renewal *renewal)
{
    const struct keep_alive *keep_alive = list_owner(renewal, struct keep_alive, renewal);

    if (keep_alive->call != NULL)
        grpc_stream_end(keep_alive->call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
}

static void keep_alive_open(struct grpc_call *call)
{
    list_init(&lease_stream_of(call)->under_way);
    list_init(&lease_stream_of(call)->answers);
}

static_assert(sizeof(struct keep_alive) <= BUDGET_FREE_BYTES, "one renewal never waits for memory");

static int keep_alive_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct lease_stream *stream = lease_stream_of(call);
    struct keep_alive *keep_alive;
    const Etcdserverpb__LeaseKeepAliveRequest *request;

    if (stream->count >= RENEWALS_MAX || !list_alone(&stream->answers) ||
        !grpc_hold(call, (stream->count + 1) * sizeof(*keep_alive))) {
        stream->request_waits = true;
        return DECREE_FULL;
    }
    request = grpc_decode(call, &etcdserverpb__lease_keep_alive_request__descriptor, message, size);
    if (request == NULL)
        return 0;
    if (rights_barrier_has(call) || !keep_alive_admit(call, request->id))
        return DECREE_FULL;
    keep_alive = calloc(1, sizeof(*keep_alive));
    if (keep_alive == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    keep_alive->call = call;
    keep_alive->revision = kv_revision(call_kv(call));
    keep_alive->renewal.id = request->id;
    keep_alive->renewal.done = keep_alive_done;
    keep_alive->renewal.late = keep_alive_late;
    list_init(&keep_alive->link);
    list_append(&stream->under_way, &keep_alive->link);
    stream->count++;
    write_shares_note_neighbour(call);
    lessor_renew(call_services(call)->lessor, &keep_alive->renewal);
    return 0;
}

static void keep_alive_half_close(struct grpc_call *call)
{
    lease_stream_of(call)->half_closed = true;
    send_answers(call);
}

static void keep_alive_writable(struct grpc_call *call)
{
    send_answers(call);
}

/* Cleans up when the stream has ended. Renewals that are under way complete later, and are freed
 * then. */
static void keep_alive_gone(struct grpc_call *call)
{
    struct lease_stream *stream = lease_stream_of(call);

    while (!list_alone(&stream->answers))
        keep_alive_drop(list_owner(stream->answers.next, struct keep_alive, link));
    while (!list_alone(&stream->under_way)) {
        struct keep_alive *first = list_owner(stream->under_way.next, struct keep_alive, link);

        list_remove(&first->link);
        first->call = NULL;
    }
}

const struct grpc_stream_handler lease_keep_alive_handler = {
    .counts_memory = true,
    .open = keep_alive_open,
    .message = keep_alive_message,
    .half_close = keep_alive_half_close,
    .writable = keep_alive_writable,
    .gone = keep_alive_gone,
};

/* ---- LeaseLeases ----
 *
 * The handler of LeaseLeases, which lists all leases in the order of their ends.
 *
 *     copy the ids -> check each lease, and add it to a heap -> write the heap's first lease, until none is left
 *
 * A kv_lease_walk() copies the ids, so they belong to one state of the store. A long list does all
 * steps in slices, and counts as a large answer (answer.h).
 *
 * The caller needs READ on every key of every lease. Unless it may read all keys, each lease is
 * checked in a slice of its own.
 */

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
    size_t heap_count, next, copied, count;
    struct lease_walk *walk;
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

    if (lease_walk_some(listing->walk))
        return true;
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

    lease_walk_free(listing.walk);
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

static void listing_copy(void *context, const struct kv_lease *lease)
{
    struct listing *listing = context;

    assert(listing->copied < listing->count);
    listing->list[listing->copied++] = (struct listed){.id = lease->id, .stamp = lease->stamp};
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
        .list = malloc((count + 1) * sizeof(struct listed)),
        .walk = kv_lease_walk(call_kv(call), listing_copy, listing),
        .count = count,
        .checks_rights = rights_on_keys(call, AUTH_READ, zero, zero) != ETCD_OK};
    listing->verdict = listing->list != NULL && listing->walk != NULL ? ETCD_OK : ETCD_NO_MEMORY;
    grpc_keep(call);
    if (listing->verdict == ETCD_OK && listing_work(listing))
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
    return async_call_read(call, listing_on_read);
}
