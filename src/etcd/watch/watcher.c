/* SPDX-License-Identifier: MIT */
/* watcher.c -- see watcher.h. */
#include "watcher.h"

struct watcher *watcher_new(struct watch_stream *stream, const struct watch_request *request,
                            int64_t id, int64_t next)
{
    size_t size = request->key.size + request->range_end.size;
    struct watcher *watcher = malloc(sizeof(*watcher) + size);

    assert(request->key.size > 0);
    assert(size <= UINT32_MAX);
    if (watcher == NULL)
        return NULL;
    *watcher = (struct watcher){
        .stream = stream,
        .by_id.id = id,
        .next = next,
        .key_size = (uint32_t)request->key.size,
        .range_end_size = (uint32_t)request->range_end.size,
        .progress_notify = request->progress_notify,
        .prev_kv = request->prev_kv,
        .fragment = request->fragment,
        .no_put = request->no_put,
        .no_delete = request->no_delete,
    };
    list_init(&watcher->stream_link);
    list_init(&watcher->place_link);
    memcpy(watcher->bytes, request->key.data, request->key.size);
    if (request->range_end.size > 0)
        memcpy(watcher->bytes + request->key.size, request->range_end.data,
               request->range_end.size);
    return watcher;
}

struct watcher *watcher_ids_find(const struct id_table *ids, int64_t id)
{
    struct id_link *link = id_table_find(ids, id);

    return link != NULL ? list_owner(link, struct watcher, by_id) : NULL;
}

bool watcher_ids_add(struct id_table *ids, struct watcher *watcher)
{
    return id_table_add(ids, &watcher->by_id, NULL);
}

void watcher_ids_remove(struct id_table *ids, const struct watcher *watcher)
{
    id_table_remove(ids, &watcher->by_id);
    if (ids->count == 0)
        id_table_release(ids, NULL);
}
