/* SPDX-License-Identifier: MIT */
/* name_lookup.c -- see name_lookup.h. */
#include "name_lookup.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "thread_util.h"

struct name_lookup {
    uv_async_t ended;
    pthread_t thread;
    bool has_thread;
    /* This is a reference count. The thread and the handle `ended` have one reference each.
     * Whichever drops its reference last frees the lookup. */
    atomic_uint holders;
    pthread_mutex_t lock; /* keeps the thread from waking a handle that is being closed */
    bool is_cancelled;
    name_lookup_done *done;
    void *context;
    struct address_list found;
    int error;
    uint16_t port;
    char host[];
};

static void name_lookup_let_go(struct name_lookup *lookup)
{
    if (atomic_fetch_sub(&lookup->holders, 1) > 1)
        return;
    (void)pthread_mutex_destroy(&lookup->lock);
    free(lookup);
}

static void *name_lookup_run(void *argument)
{
    struct name_lookup *lookup = argument;

    lookup->error = address_list_look_up(&lookup->found, lookup->host, lookup->port);
    (void)pthread_mutex_lock(&lookup->lock);
    if (!lookup->is_cancelled)
        (void)uv_async_send(&lookup->ended);
    (void)pthread_mutex_unlock(&lookup->lock);
    name_lookup_let_go(lookup);
    return NULL;
}

static void name_lookup_on_closed(uv_handle_t *ended)
{
    name_lookup_let_go(ended->data);
}

static void name_lookup_on_ended(uv_async_t *ended)
{
    struct name_lookup *lookup = ended->data;

    if (lookup->has_thread)
        (void)pthread_join(lookup->thread, NULL);
    uv_close((uv_handle_t *)ended, name_lookup_on_closed);
    lookup->done(lookup->context, lookup->error, &lookup->found);
}

struct name_lookup *name_lookup_start(uv_loop_t *loop, const char *host, uint16_t port,
                                      name_lookup_done *done, void *context)
{
    size_t size = strlen(host) + 1;
    struct name_lookup *lookup = calloc(1, sizeof(*lookup) + size);
    int error;

    if (lookup == NULL || pthread_mutex_init(&lookup->lock, NULL) != 0) {
        free(lookup);
        return NULL;
    }
    error = uv_async_init(loop, &lookup->ended, name_lookup_on_ended);
    assert(error == 0); /* uv_async_init() needs no new descriptor */
    lookup->ended.data = lookup;
    atomic_init(&lookup->holders, 2);
    lookup->done = done;
    lookup->context = context;
    lookup->port = port;
    memcpy(lookup->host, host, size);
    lookup->has_thread = thread_start(&lookup->thread, "name_lookup", name_lookup_run, lookup) == 0;
    if (!lookup->has_thread)
        (void)name_lookup_run(lookup);
    return lookup;
}

void name_lookup_cancel(struct name_lookup *lookup)
{
    (void)pthread_mutex_lock(&lookup->lock);
    lookup->is_cancelled = true;
    (void)pthread_mutex_unlock(&lookup->lock);
    if (lookup->has_thread)
        (void)pthread_detach(lookup->thread);
    uv_close((uv_handle_t *)&lookup->ended, name_lookup_on_closed);
}
