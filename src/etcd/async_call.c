/* SPDX-License-Identifier: MIT */
/* async_call.c -- resumes and answers calls that have outlived their handler; see async_call.h. */
#include "async_call.h"

#include <assert.h>

#include "kv_auth.h"
#include "services.h"

#define QUORUM_MS_DEFAULT 5000u
/* The member limits the number of open requests to registers. A further call waits at most this
 * long for room. A burst reaches the limit only briefly, so a longer wait means overload. Large
 * requests may wait longer: flow control admits only a few of them, so they cannot pile up. */
#define FULL_WAIT_MS 1000u
#define LARGE_BYTES 65536u

enum etcd_error etcd_error_of_backend(int error)
{
    if (error == DECREE_TOO_LARGE)
        return ETCD_TOO_LARGE;
    if (error == DECREE_NOMEM)
        return ETCD_NO_MEMORY;
    if (error == BACKEND_NO_SPACE)
        return ETCD_NO_SPACE;
    if (error == BACKEND_MEMORY_FULL)
        return ETCD_MEMORY_FULL;
    if (error == DECREE_CORRUPT)
        return ETCD_DAMAGED;
    return ETCD_STOPPED;
}

enum async_call_state async_call_settle(struct grpc_call *call, int error)
{
    bool has_client;

    if (error == 0)
        return ASYNC_CALL_WAITS;
    has_client = grpc_resume(call);
    assert(has_client); /* the call was kept just now */
    return error == DECREE_FULL ? ASYNC_CALL_FULL : ASYNC_CALL_REFUSED;
}

int async_call_offered(struct grpc_call *call, int error)
{
    if (error == ASYNC_CALL_NOT_OFFERED)
        return 0;
    switch (async_call_settle(call, error)) {
    case ASYNC_CALL_WAITS:
        return 0;
    case ASYNC_CALL_FULL:
        return DECREE_FULL;
    case ASYNC_CALL_REFUSED:
        break;
    }
    etcd_fail(call, etcd_error_of_backend(error));
    return 0;
}

int async_call_offered_change(struct grpc_call *call, int error)
{
    if (async_call_offered(call, error) == 0)
        return 0;
    grpc_log_refused(call, "too many changes of members are open");
    etcd_fail(call, ETCD_NO_MEMORY); /* The client sees this as etcd's error "too many requests". */
    return 0;
}

bool async_call_follows_store(struct grpc_call *call)
{
    if (!kv_custody(call_kv(call))->has_other_master || call->is_own ||
        !method_moves_with_store(call_method(call)))
        return false;
    if (call_method(call)->stream == NULL)
        grpc_offer_again(call);
    else
        etcd_fail(call, ETCD_NOT_MASTER);
    return true;
}

/* A member looks for a call's user only while authentication is on. One that catches up may learn
 * during the read that it is on, and must then admit the call anew. Returns true if it does so. */
static bool async_call_meets_users(struct grpc_call *call)
{
    if (call->has_admission || call->is_own || call_method(call)->stream != NULL ||
        !kv_auth_is_enabled(call_kv(call)))
        return false;
    grpc_offer_again(call);
    return true;
}

static void async_call_on_read(void *argument, int error, decree_slot, void *)
{
    struct grpc_call *call = argument;

    if (async_call_resume(call, error) && !async_call_follows_store(call) &&
        !async_call_meets_users(call))
        call->then.read(call);
}

int async_call_read(struct grpc_call *call, async_call_then *then)
{
    struct backend *backend = call_backend(call);

    call->then.read = then;
    grpc_keep(call);
    return async_call_offered(call, backend->ops->read(backend, async_call_on_read, call));
}

bool async_call_resume(struct grpc_call *call, int error)
{
    if (!grpc_resume(call))
        return false;
    if (error == 0)
        return true;
    etcd_fail(call, etcd_error_of_backend(error));
    return false;
}

uint64_t async_call_quorum_ms(const struct grpc_call *call)
{
    uint64_t timeout_ms = call->has_timeout ? call->timeout_ms : QUORUM_MS_DEFAULT;
    uint64_t age_ms = grpc_age_ms(call);

    timeout_ms -= timeout_ms / 8;
    return timeout_ms > age_ms ? timeout_ms - age_ms : 0;
}

uint64_t async_call_register_ms(const struct grpc_call *call)
{
    return call->has_timeout ? async_call_quorum_ms(call)
                             : QUORUM_MS_DEFAULT - QUORUM_MS_DEFAULT / 8;
}

/* A call waits for at most half of its timeout, so that the registers have the other half to answer
 * it. */
bool async_call_may_wait(const struct grpc_call *call)
{
    uint64_t age_ms = grpc_age_ms(call);

    return (age_ms < FULL_WAIT_MS || call->in->size >= LARGE_BYTES) &&
           (!call->has_timeout || age_ms < call->timeout_ms / 2);
}

void async_call_refuse_flood(struct grpc_call *call)
{
    grpc_log_refused(call, "too many calls of registers are open");
    grpc_fail(call, GRPC_RESOURCE_EXHAUSTED,
              "too many requests; nothing was done, so try again later");
}

/* ---- calls that run in several steps ---- */

static void deferred_call_drop(struct task *task)
{
    struct deferred_call *deferred = list_owner(task, struct deferred_call, task);
    enum deferred_state state = deferred->step(deferred, true);

    assert(state == DEFERRED_DONE);
}

static void deferred_call_run(struct task *task)
{
    struct deferred_call *deferred = list_owner(task, struct deferred_call, task);
    enum deferred_state state;

    if (!grpc_is_awaited(deferred->call)) {
        deferred_call_drop(task);
        return;
    }
    if (deferred->is_bulk) {
        tasks_note_bulk(call_tasks(deferred->call), (uint64_t)kv_revision(call_kv(deferred->call)));
        tasks_shorten_turn(call_tasks(deferred->call));
    }
    state = deferred->step(deferred, false);
    if (state == DEFERRED_WORKS)
        tasks_add(call_tasks(deferred->call), task);
    else if (state == DEFERRED_WAITS)
        tasks_poll(call_tasks(deferred->call), task);
}

void deferred_call_add(struct deferred_call *deferred)
{
    assert(deferred->step != NULL);
    task_init(&deferred->task, deferred_call_run, deferred_call_drop);
    tasks_add(call_tasks(deferred->call), &deferred->task);
}

bool deferred_call_resume(struct deferred_call *deferred, bool late)
{
    bool waiting = grpc_resume(deferred->call);

    if (waiting && late)
        etcd_fail(deferred->call, ETCD_TIMEOUT);
    return waiting && !late;
}
