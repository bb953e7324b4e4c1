/* SPDX-License-Identifier: MIT */
/* rights_barrier.c -- holds a request until this member knows the cluster's users and roles; see
 * rights_barrier.h. */
#include "rights_barrier.h"

#include <assert.h>
#include <stdlib.h>

#include "async_call.h"
#include "kv_auth.h"
#include "services.h"

/* The short waits of enum rights_wait last this long. */
#define BRIEF_MS 1000u
/* At most this many calls to the registers wait at the barrier. The registers themselves take no
 * more requests than this, so further calls are refused as overload. */
#define REGISTER_WAITERS_MAX 4096u

/* grpc_call.waits has a bit for each enum rights_wait that the request has passed, and the bit
 * IS_WAITING. */
#define IS_WAITING 1u
#define PASSED_ALL 0xfeu

struct rights_waiter {
    struct list_link link;
    struct grpc_call *call; /* the call, kept with grpc_keep() */
    enum rights_wait wait;
    uint64_t read; /* the number of the first read that begins after the request came */
    uint64_t since_ms;
};

/* ---- whether this member lags, by the heartbeats of the others ---- */

struct barrier_view {
    bool hears_quorum;
    /* This member hears from a quorum of voters, and none of them has reported being ahead of it in
     * the log. */
    bool is_level;
    bool may_lag;
};

/* Returns true if this member has caught up with the log since it joined the cluster. The sign
 * is that the store has the name that this member published at its first start (publisher.h).
 * For a founder the result is always true. */
static bool barrier_has_arrived(const struct kv *kv, const struct roster_member *self)
{
    size_t count;
    const struct kv_member *members = kv_members(kv, &count);

    for (size_t i = 0; i < count; i++)
        if (members[i].id == self->public_id)
            return true;
    return roster_added_in(self->id) == 0;
}

bool rights_barrier_is_rebuilding(struct backend *backend)
{
    const struct roster_member *self = backend_find_member(backend, backend->member_id);
    struct engine_progress own;

    if (self == NULL)
        return true;
    own = backend->ops->progress(backend, self->id);
    return own.needs_repair || own.is_founding ||
           !barrier_has_arrived(backend->ops->kv(backend), self);
}

/* Compares this member's progress with that of the others. The member is up to date if a prepare
 * quorum of voters has applied no more slots than it has. That is enough, because a prepare quorum
 * overlaps every quorum that has decided a slot. */
static struct barrier_view barrier_view_of(struct backend *backend)
{
    const struct roster *roster = backend->ops->roster(backend);
    const struct roster_member *self = backend_find_member(backend, backend->member_id);
    uint32_t voters = 0, heard = 0, level = 0, quorum;
    struct engine_progress own;
    bool may_lag;

    if (self == NULL)
        return (struct barrier_view){.may_lag = true};
    own = backend->ops->progress(backend, self->id);
    may_lag = rights_barrier_is_rebuilding(backend);
    for (uint32_t i = 0; i < roster->count; i++) {
        struct engine_progress other = backend->ops->progress(backend, roster->members[i].id);
        bool is_voter = (roster->members[i].flags & ROSTER_VOTER) != 0;

        may_lag = may_lag || (other.heard && other.applied > own.applied);
        voters += is_voter;
        heard += is_voter && other.heard;
        level += is_voter && other.heard && !other.needs_repair && other.applied <= own.applied;
    }
    quorum = roster_quorum_sizes(roster->quorums, voters).prepare;
    return (struct barrier_view){heard >= quorum, level >= quorum, may_lag};
}

/* Returns true if this member is up to date with a quorum. Every call of a register needs this
 * check, so a good result is cached for the current millisecond. */
static bool barrier_is_level(struct rights_barrier *barrier)
{
    uint64_t now_ms = tasks_now_ms(barrier->tasks);

    if (barrier->level_ms != now_ms && barrier_view_of(barrier->backend).is_level)
        barrier->level_ms = now_ms;
    return barrier->level_ms == now_ms;
}

/* Returns true if a call with RIGHTS_WAIT_VOTE need not wait. That is so if this member is up to
 * date with a quorum, or if it has never had users and shows no sign of lagging. The second case
 * is for paxoskv. Its proposers are clients that gather their own quorums, so it must work even
 * if the members cannot reach each other. */
static bool barrier_may_vote(struct rights_barrier *barrier)
{
    struct backend *backend = barrier->backend;

    return barrier_is_level(barrier) ||
           (kv_auth_revision(backend->ops->kv(backend)) == 1 && !barrier_view_of(backend).may_lag);
}

static bool barrier_knows_leader(const struct rights_barrier *barrier)
{
    struct backend_status status;

    barrier->backend->ops->status(barrier->backend, &status);
    return status.leader_id != 0;
}

/* ---- the end of a wait ---- */

/* Ends a call's wait. Unless the call has ended, its request is then tried again. */
static void waiter_release(struct rights_waiter *waiter, unsigned passed)
{
    struct grpc_call *call = waiter->call;

    list_remove(&waiter->link);
    free(waiter);
    call->waits = (uint8_t)((call->waits | passed) & ~IS_WAITING);
    if (!grpc_resume(call))
        return;
    if (call->opened)
        grpc_stream_resume(call);
    else
        grpc_offer_again(call);
}

/* Returns true if a waiting call may continue although the linearizable read has not completed.
 *
 * With RIGHTS_WAIT_OR_ALONE, even a lagging member lets the call continue if authentication is on
 * in its store. Serving an old state is acceptable then, because the member still checks the
 * caller's token or certificate. */
static bool waiter_may_go_on(const struct rights_waiter *waiter, const struct barrier_view *view,
                             uint64_t waited_ms)
{
    if (waiter->wait == RIGHTS_WAIT_QUORUM || waiter->wait == RIGHTS_WAIT_VOTE)
        return view->is_level;
    if (waited_ms < BRIEF_MS)
        return false;
    if (waiter->wait == RIGHTS_WAIT_OR_ALONE)
        return !view->may_lag || kv_auth_is_enabled(call_kv(waiter->call));
    return waiter->wait == RIGHTS_WAIT_BRIEFLY;
}

static void barrier_fail_unhealthy(struct grpc_call *call)
{
    if (call_method(call)->wording == RIGHTS_OWN)
        grpc_fail(
            call, GRPC_UNAVAILABLE,
            "decree: this member hears no quorum, and a change needs one; start the missing members, or see `decree recover --help`");
    else
        etcd_fail(call, ETCD_UNHEALTHY);
}

static void waiter_fail_if_late(const struct rights_waiter *waiter, const struct barrier_view *view,
                                uint64_t waited_ms)
{
    struct grpc_call *call = waiter->call;

    if (waiter->wait == RIGHTS_WAIT_QUORUM && async_call_quorum_ms(call) == 0)
        grpc_fail(call, GRPC_DEADLINE_EXCEEDED, ASYNC_CALL_NO_QUORUM_TEXT);
    else if (waiter->wait == RIGHTS_WAIT_HEALTHY && waited_ms >= BRIEF_MS && !view->hears_quorum)
        barrier_fail_unhealthy(call);
    else if (waiter->wait == RIGHTS_WAIT_OR_ALONE && waited_ms >= 3 * BRIEF_MS)
        grpc_fail(call, GRPC_UNAVAILABLE,
                  "decree: this member has not caught up with the cluster; ask another member");
    else if (waited_ms >= call_services(call)->request_timeout_ms)
        etcd_fail(call, ETCD_TIMEOUT);
}

static void waiter_check(struct rights_waiter *waiter, const struct barrier_view *view,
                         uint64_t waited_ms)
{
    bool goes_on = waiter_may_go_on(waiter, view, waited_ms);

    if (!goes_on && grpc_is_awaited(waiter->call))
        waiter_fail_if_late(waiter, view, waited_ms);
    if (goes_on || !grpc_is_awaited(waiter->call))
        waiter_release(waiter, 1u << waiter->wait);
}

static void barrier_check_waiters(struct task *task)
{
    struct rights_barrier *barrier = list_owner(task, struct rights_barrier, check);
    struct barrier_view view = barrier_view_of(barrier->backend);
    uint32_t registers = 0;

    for (struct list_link *at = barrier->waiters.next, *next; at != &barrier->waiters; at = next) {
        struct rights_waiter *waiter = list_owner(at, struct rights_waiter, link);

        next = at->next;
        if ((waiter->wait == RIGHTS_WAIT_QUORUM || waiter->wait == RIGHTS_WAIT_VOTE) &&
            ++registers > REGISTER_WAITERS_MAX && grpc_is_awaited(waiter->call) &&
            !async_call_may_wait(waiter->call))
            async_call_refuse_flood(waiter->call);
        if (waiter->read > barrier->read_done)
            waiter_check(waiter, &view, tasks_now_ms(barrier->tasks) - waiter->since_ms);
    }
    if (list_alone(&barrier->waiters))
        return;
    tasks_poll(barrier->tasks, task);
    tasks_add(barrier->tasks, &barrier->turn);
}

/* ---- reads ---- */

static struct rights_waiter *barrier_oldest(const struct rights_barrier *barrier)
{
    return list_owner(barrier->waiters.next, struct rights_waiter, link);
}

static void barrier_on_read(void *argument, int error, decree_slot, void *)
{
    struct rights_barrier *barrier = argument;

    assert(barrier->is_reading);
    barrier->is_reading = false;
    if (error != 0 || list_alone(&barrier->waiters))
        return;
    barrier->read_done = barrier->reads_begun;
    tasks_add(barrier->tasks, &barrier->turn);
}

/* Lets the calls continue whose linearizable read has completed, and starts the next read. If the
 * backend takes no read now, the next periodic check tries again. */
static void barrier_turn(struct task *task)
{
    struct rights_barrier *barrier = list_owner(task, struct rights_barrier, turn);
    struct backend *backend = barrier->backend;

    while (!list_alone(&barrier->waiters) && barrier_oldest(barrier)->read <= barrier->read_done)
        waiter_release(barrier_oldest(barrier), PASSED_ALL);
    if (list_alone(&barrier->waiters) || barrier->is_reading)
        return;
    barrier->reads_begun++;
    barrier->is_reading = backend->ops->read(backend, barrier_on_read, barrier) == 0;
}

/* ---- the barrier ---- */

static void barrier_add(struct rights_barrier *barrier, struct grpc_call *call,
                        enum rights_wait wait)
{
    struct rights_waiter *waiter = malloc(sizeof(*waiter));

    if (waiter == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    *waiter = (struct rights_waiter){.call = call,
                                     .wait = wait,
                                     .read = barrier->reads_begun + 1,
                                     .since_ms = tasks_now_ms(barrier->tasks)};
    list_init(&waiter->link);
    list_append(&barrier->waiters, &waiter->link);
    grpc_keep(call);
    call->waits |= IS_WAITING;
    tasks_add(barrier->tasks, &barrier->turn);
    if (!task_is_queued(&barrier->check))
        tasks_poll(barrier->tasks, &barrier->check);
}

bool rights_barrier_holds(struct rights_barrier *barrier, struct grpc_call *call,
                          enum rights_wait wait)
{
    assert(wait != RIGHTS_WAIT_NEVER);
    if ((call->waits & 1u << wait) != 0 ||
        (wait == RIGHTS_WAIT_QUORUM && barrier_is_level(barrier)) ||
        (wait == RIGHTS_WAIT_VOTE && barrier_may_vote(barrier)) ||
        (wait == RIGHTS_WAIT_BRIEFLY && !barrier_knows_leader(barrier)))
        return false;
    if (!rights_barrier_has(call))
        barrier_add(barrier, call, wait);
    return true;
}

bool rights_barrier_has(const struct grpc_call *call)
{
    return (call->waits & IS_WAITING) != 0;
}

bool rights_barrier_has_read(const struct grpc_call *call)
{
    return call->waits == PASSED_ALL;
}

void rights_barrier_reset(struct grpc_call *call)
{
    call->waits &= IS_WAITING;
}

void rights_barrier_init(struct rights_barrier *barrier, struct tasks *tasks,
                         struct backend *backend)
{
    *barrier = (struct rights_barrier){.tasks = tasks, .backend = backend};
    list_init(&barrier->waiters);
    task_init(&barrier->turn, barrier_turn, NULL);
    task_init(&barrier->check, barrier_check_waiters, NULL);
}

void rights_barrier_close(struct rights_barrier *barrier)
{
    while (!list_alone(&barrier->waiters))
        waiter_release(barrier_oldest(barrier), 0);
}
