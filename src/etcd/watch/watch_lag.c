/* SPDX-License-Identifier: MIT */
/* watch_lag.c -- finds the watchers that lag most; see watch_lag.h. */
#include "watch_lag.h"

#include <string.h>

#include "grpc.h"
#include "watch_hub_inside.h"

/* The search looks only at the first watchers of each list. SEEN_OF_STREAM_MAX is the limit for
 * a stream's list of blocked watchers. SEEN_OF_PLACE_MAX is the limit for each of the hub's
 * lists of lagging watchers. */
#define SEEN_OF_STREAM_MAX 2u
#define SEEN_OF_PLACE_MAX 1024u

struct lag_search {
    struct watch_lag *lags;
    size_t count;
    int64_t revision;
};

static void lag_offer(struct lag_search *search, const struct watcher *watcher, int64_t next)
{
    uint64_t revisions = next <= search->revision ? (uint64_t)(search->revision - next) + 1 : 0;
    size_t at = search->count;

    if (watcher->stream->sink->call == NULL)
        return;
    if (revisions == 0 || (at == WATCH_LAGS_MAX && search->lags[at - 1].revisions >= revisions))
        return;
    search->count += at < WATCH_LAGS_MAX;
    for (at = search->count - 1; at > 0 && search->lags[at - 1].revisions < revisions; at--)
        search->lags[at] = search->lags[at - 1];
    search->lags[at] = (struct watch_lag){.call = watcher->stream->sink->call(watcher->stream),
                                          .key = watcher_key(watcher),
                                          .range_end = watcher_range_end(watcher),
                                          .revisions = revisions,
                                          .is_blocked = watcher->place == WATCHER_BLOCKED};
}

/* Examines the first watchers of a list. `next` is the next revision of their group. A watcher's
 * own `next` is not updated while its group advances, so the higher of the two counts. */
static void lag_search_in(struct lag_search *search, const struct list_link *place, int64_t next,
                          size_t seen_max)
{
    for (const struct list_link *at = place->next; at != place && seen_max-- > 0; at = at->next) {
        const struct watcher *watcher = list_owner(at, struct watcher, place_link);

        lag_offer(search, watcher, watcher->next > next ? watcher->next : next);
    }
}

size_t watch_hub_lags(const struct watch_hub *hub, struct watch_lag ret_lags[WATCH_LAGS_MAX])
{
    struct lag_search search = {ret_lags, 0, kv_revision(hub->backend->ops->kv(hub->backend))};

    for (const struct list_link *at = hub->streams.next; at != &hub->streams; at = at->next)
        lag_search_in(&search, &list_owner(at, struct watch_stream, hub_link)->blocked, 1,
                      SEEN_OF_STREAM_MAX);
    for (unsigned i = 0; i < HUB_BEHIND_GROUPS; i++) {
        lag_search_in(&search, &hub->behind[i].members, hub->behind[i].next, SEEN_OF_PLACE_MAX);
        lag_search_in(&search, &hub->behind[i].waiting, 1, SEEN_OF_PLACE_MAX);
    }
    lag_search_in(&search, &hub->large.watchers, 1, SEEN_OF_PLACE_MAX);
    return search.count;
}

static const char *stream_client(struct watch_stream *stream)
{
    return stream->sink->call != NULL ? grpc_call_peer(stream->sink->call(stream))->address : "";
}

/* This is Boyer and Moore's majority vote, which needs no table of the connections. */
const char *watch_hub_main_client(const struct watch_hub *hub, uint64_t *ret_count)
{
    const char *client = "";
    uint64_t lead = 0;

    for (struct list_link *at = hub->streams.next; at != &hub->streams; at = at->next) {
        struct watch_stream *stream = list_owner(at, struct watch_stream, hub_link);

        if (strcmp(stream_client(stream), client) == 0) {
            lead += stream->ids.count;
        } else if (lead >= stream->ids.count) {
            lead -= stream->ids.count;
        } else {
            lead = stream->ids.count - lead;
            client = stream_client(stream);
        }
    }
    *ret_count = 0;
    for (struct list_link *at = hub->streams.next; at != &hub->streams; at = at->next) {
        struct watch_stream *stream = list_owner(at, struct watch_stream, hub_link);

        *ret_count += strcmp(stream_client(stream), client) == 0 ? stream->ids.count : 0;
    }
    return client;
}
