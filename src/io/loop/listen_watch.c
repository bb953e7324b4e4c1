/* SPDX-License-Identifier: MIT */
/* listen_watch.c -- see listen_watch.h. */
#include "listen_watch.h"

#include <stdlib.h>
#include <string.h>

#include "listen_address.h"
#include "name_lookup.h"

#define LOOK_EVERY_MS 5000u
#define WARN_EVERY_MS 15000u

struct listen_watch {
    uv_timer_t timer;
    struct listen_watch *next;
    struct name_lookup *lookup;
    const struct logger *logger;
    uint64_t warn_at_ms;
    struct address_list own;
    char name[];
};

static void listen_watch_on_found(void *context, int error, const struct address_list *found)
{
    struct listen_watch *watch = context;
    uint64_t now_ms = uv_now(watch->timer.loop);
    char own[LISTEN_ADDRESSES_TEXT_BYTES], present[LISTEN_ADDRESSES_TEXT_BYTES];

    watch->lookup = NULL;
    /* A full list may have had no room for the address. */
    if (error != 0 || found->count == ADDRESS_LIST_MAX || now_ms < watch->warn_at_ms)
        return;
    for (uint32_t i = 0; i < found->count; i++)
        for (uint32_t k = 0; k < watch->own.count; k++)
            if (listen_address_covers(&watch->own.list[k], &found->list[i]))
                return;
    listen_address_write(&watch->own, own);
    listen_address_write(found, present);
    watch->warn_at_ms = now_ms + WARN_EVERY_MS;
    log_warn(
        watch->logger, "listen_address_stale",
        "host=%s reason=\"the member listens on %s, but %s now stands for %s\" "
        "hint=\"restart the member, or correct the name; if addresses change, listen on 0.0.0.0\"",
        watch->name, own, watch->name, present);
}

static void listen_watch_on_timer(uv_timer_t *timer)
{
    struct listen_watch *watch = timer->data;

    if (watch->lookup == NULL)
        watch->lookup = name_lookup_start(timer->loop, watch->name, 0, listen_watch_on_found,
                                          watch);
}

void listen_watch_add(struct listen_watch **list, uv_loop_t *loop, const char *name,
                      const struct address_list *own, const struct logger *logger)
{
    size_t size = strlen(name) + 1;
    struct address_list numeric;
    struct listen_watch *watch;

    if (listen_address_is_loopback(name) || address_list_parse(&numeric, name, 0))
        return;
    watch = calloc(1, sizeof(*watch) + size);
    if (watch == NULL)
        return;
    memcpy(watch->name, name, size);
    watch->own = *own;
    for (uint32_t i = 0; i < own->count; i++)
        listen_address_set_port(&watch->own.list[i], 0);
    watch->logger = logger;
    watch->next = *list;
    *list = watch;
    (void)uv_timer_init(loop, &watch->timer);
    watch->timer.data = watch;
    (void)uv_timer_start(&watch->timer, listen_watch_on_timer, LOOK_EVERY_MS, LOOK_EVERY_MS);
}

static void listen_watch_on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void listen_watch_close_all(struct listen_watch **list)
{
    for (; *list != NULL; *list = (*list)->next) {
        if ((*list)->lookup != NULL)
            name_lookup_cancel((*list)->lookup);
        uv_close((uv_handle_t *)&(*list)->timer, listen_watch_on_closed);
    }
}
