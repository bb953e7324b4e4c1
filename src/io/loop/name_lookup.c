/* SPDX-License-Identifier: MIT */
/* name_lookup.c -- see name_lookup.h. */
#include "name_lookup.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "thread_util.h"

#define KNOWN_NAMES_MAX 32u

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

/* The last answers that threads have got. Nobody waits for the lock, because a forked child may
 * have inherited it in the locked state. */
static pthread_mutex_t known_lock = PTHREAD_MUTEX_INITIALIZER;
static struct known_name {
    char host[256];
    uint16_t port;
    struct address_list found;
} known_names[KNOWN_NAMES_MAX];
static unsigned known_count;

static struct known_name *known_find(const struct name_lookup *lookup)
{
    for (unsigned i = 0; i < known_count && i < KNOWN_NAMES_MAX; i++)
        if (known_names[i].port == lookup->port && strcmp(known_names[i].host, lookup->host) == 0)
            return &known_names[i];
    return NULL;
}

static void known_note(const struct name_lookup *lookup)
{
    struct known_name *known;

    if (pthread_mutex_trylock(&known_lock) != 0)
        return;
    known = known_find(lookup);
    if (known == NULL) {
        known = &known_names[known_count++ % KNOWN_NAMES_MAX];
        *known = (struct known_name){.port = lookup->port};
        (void)snprintf(known->host, sizeof(known->host), "%.255s", lookup->host);
    }
    if (lookup->error == 0)
        known->found = lookup->found;
    (void)pthread_mutex_unlock(&known_lock);
}

/* Answers a lookup that has got no thread. */
static int name_lookup_make_do(struct name_lookup *lookup)
{
    const struct known_name *known;

    if (lookup->port == 0 || pthread_mutex_trylock(&known_lock) != 0)
        return UV_EAGAIN;
    known = known_find(lookup);
    if (known != NULL)
        lookup->found = known->found;
    (void)pthread_mutex_unlock(&known_lock);
    if (known == NULL)
        return address_list_look_up(&lookup->found, lookup->host, lookup->port);
    return lookup->found.count > 0 ? 0 : UV_EAGAIN;
}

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
    known_note(lookup);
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
    if (!lookup->has_thread) {
        lookup->holders = 1;
        lookup->error = name_lookup_make_do(lookup);
        (void)uv_async_send(&lookup->ended);
    }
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
