/* SPDX-License-Identifier: MIT */
/* mover_thread.c -- see mover_thread.h. The mover's thread passes one request at a time to the
 * member's event loop, under the mutex, and waits until is_done is set. */
#include "mover_thread.h"

#include <pthread.h>

#include "etcd_link.h"
#include "kv_propose.h"
#include "memory_budget.h"
#include "thread_util.h"

#define STACK_BYTES ((size_t)1 << 20)
#define FULL_RETRY_MS 5u

enum errand_kind { ERRAND_NONE = 0, ERRAND_LOOK, ERRAND_CONFIRM, ERRAND_PROPOSE, ERRAND_END };

struct errand {
    enum errand_kind kind;
    member_look *look;
    void *argument;
    const struct command *command;
    int error;
    enum kv_error outcome;
};

struct mover_thread {
    struct mover_thread_options options;
    pthread_t id;
    struct etcd_link *link, *second_link;
    struct mover *mover;
    uv_async_t call;
    pthread_mutex_t mutex;
    enum errand_kind posted;
    struct errand errand;
    atomic_bool is_done;
    /* Only the member's loop uses these fields, never the mover's thread. */
    bool is_stopping, is_at_backend, is_closed;
};

/* ---- on the thread ---- */

static void post(struct mover_thread *thread, struct errand errand)
{
    atomic_store(&thread->is_done, false);
    pthread_mutex_lock(&thread->mutex);
    thread->errand = errand;
    thread->posted = errand.kind;
    pthread_mutex_unlock(&thread->mutex);
    (void)uv_async_send(&thread->call);
}

static int run_errand(struct mover_thread *thread, struct errand errand)
{
    for (;; etcd_link_port(thread->link).rest(thread->link, FULL_RETRY_MS)) {
        post(thread, errand);
        etcd_link_await(thread->link, &thread->is_done);
        if (thread->errand.error != DECREE_FULL)
            return thread->errand.error;
    }
}

static bool member_look_at(void *context, member_look *look, void *argument)
{
    return run_errand(context, (struct errand){
                                   .kind = ERRAND_LOOK, .look = look, .argument = argument}) == 0;
}

static int member_confirm(void *context)
{
    return run_errand(context, (struct errand){.kind = ERRAND_CONFIRM});
}

static int member_propose(void *context, const struct command *command, enum kv_error *ret_error)
{
    struct mover_thread *thread = context;
    int error = run_errand(thread, (struct errand){.kind = ERRAND_PROPOSE, .command = command});

    *ret_error = thread->errand.outcome;
    return error;
}

static void *thread_main(void *argument)
{
    struct mover_thread *thread = argument;

    while (thread->options.step(thread->mover)) {}
    post(thread, (struct errand){.kind = ERRAND_END});
    return NULL;
}

/* ---- on the loop ---- */

static void finish_errand(struct mover_thread *thread, int error)
{
    thread->errand.error = error;
    atomic_store(&thread->is_done, true);
    etcd_link_wake(thread->link);
}

static void thread_free(struct mover_thread *thread)
{
    mover_free(thread->mover);
    etcd_link_free(thread->link);
    etcd_link_free(thread->second_link);
    pthread_mutex_destroy(&thread->mutex);
    free(thread);
}

/* Passes the result of a read or command to the mover's thread. A thread that is stopping has
 * already got LOST from mover_thread_stop(). */
static void on_backend_done(void *argument, int error, decree_slot, void *result)
{
    struct mover_thread *thread = argument;

    thread->is_at_backend = false;
    if (thread->is_closed) {
        thread_free(thread);
    } else if (!thread->is_stopping) {
        if (error == 0 && thread->errand.kind == ERRAND_PROPOSE)
            thread->errand.outcome = ((const struct kv_result *)result)->error;
        finish_errand(thread, error);
    }
}

static void show_member(const struct mover_thread *thread)
{
    struct backend *backend = thread->options.backend;
    const struct roster *roster = backend->ops->roster(backend);
    const struct member_memory *memory = backend->memory;
    struct backend_status status;

    backend->ops->status(backend, &status);
    thread->errand.look(
        thread->errand.argument,
        &(struct member_view){
            .kv = backend->ops->kv(backend),
            .users = thread->options.users,
            .cluster_id = backend->cluster_id,
            .identity = roster != NULL ? roster->identity : 0,
            .former_identity = roster != NULL ? roster->former : 0,
            .leads = status.leader_id != 0 && status.leader_id == backend->member_id,
            .has_leader = status.leader_id != 0,
            .quota_bytes = status.storage_quota_bytes,
            .is_memory_tight = memory != NULL && memory->state_bytes > memory->budget.state / 3 * 2,
            .is_memory_full = member_memory_is_full(memory)});
}

static int ask_backend(struct mover_thread *thread)
{
    struct backend *backend = thread->options.backend;

    if (thread->is_stopping)
        return DECREE_LOST;
    return thread->errand.kind == ERRAND_CONFIRM
               ? backend->ops->read(backend, on_backend_done, thread)
               : kv_offer(backend, thread->errand.command, on_backend_done, thread);
}

static void on_call_closed(uv_handle_t *handle)
{
    struct mover_thread *thread = handle->data;
    struct loop_part *owner = thread->options.owner;

    thread->is_closed = true;
    if (!thread->is_at_backend)
        thread_free(thread);
    loop_part_let_go(owner);
}

static void on_errand(uv_async_t *call)
{
    struct mover_thread *thread = call->data;
    enum errand_kind kind;
    int error;

    pthread_mutex_lock(&thread->mutex);
    kind = thread->posted;
    thread->posted = ERRAND_NONE;
    pthread_mutex_unlock(&thread->mutex);
    if (kind == ERRAND_END) {
        (void)pthread_join(thread->id, NULL);
        uv_close((uv_handle_t *)call, on_call_closed);
    } else if (kind == ERRAND_LOOK) {
        show_member(thread);
        finish_errand(thread, thread->is_stopping ? DECREE_LOST : 0);
    } else if (kind != ERRAND_NONE) {
        error = ask_backend(thread);
        thread->is_at_backend |= error == 0;
        if (error != 0)
            finish_errand(thread, error);
    }
}

struct mover_thread *mover_thread_start(const struct mover_thread_options *options)
{
    struct mover_thread *thread = calloc(1, sizeof(*thread));
    const struct member_port member = {thread, member_look_at, member_confirm, member_propose};
    struct link_port link, second_link;

    if (thread == NULL)
        return NULL;
    thread->options = *options;
    pthread_mutex_init(&thread->mutex, NULL);
    thread->link = etcd_link_new(options->folder);
    link = etcd_link_port(thread->link);
    thread->second_link = etcd_link_new(options->folder);
    second_link = etcd_link_port(thread->second_link);
    if (thread->link != NULL && thread->second_link != NULL)
        thread->mover = mover_new(&link, &second_link, &member, options->logger);
    if (thread->mover == NULL || uv_async_init(options->loop, &thread->call, on_errand) != 0) {
        thread_free(thread);
        return NULL;
    }
    thread->call.data = thread;
    loop_part_hold(options->owner);
    if (thread_start_with_stack(&thread->id, "decree-mover", STACK_BYTES, thread_main, thread) == 0)
        return thread;
    uv_close((uv_handle_t *)&thread->call, on_call_closed);
    return NULL;
}

void mover_thread_bring_news(struct mover_thread *thread)
{
    etcd_link_bring_news(thread->link);
}

void mover_thread_stop(struct mover_thread *thread)
{
    thread->is_stopping = true;
    etcd_link_stop(thread->link);
    etcd_link_stop(thread->second_link);
    if (thread->is_at_backend)
        finish_errand(thread, DECREE_LOST);
}
