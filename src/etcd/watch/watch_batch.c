/* SPDX-License-Identifier: MIT */
/* watch_batch.c -- see watch_batch.h. */
#include "watch_batch.h"

#include <assert.h>
#include <stdlib.h>

#include "array.h"

#define CHANGES_MAX 4096u
#define HITS_MAX (64u * 1024)
/* A batch may end once it has EVENT_BYTES_MAX of events. But it goes on until it also has
 * LARGE_EVENTS_MAX events, or HIT_BYTES_MAX to send to all watchers together. So a few watchers get
 * as many large events at once as etcd would send them. */
#define EVENT_BYTES_MAX (256u * 1024)
#define LARGE_EVENTS_MAX 16u
#define HIT_BYTES_MAX (16u * 1024 * 1024)
#define BATCH_KEPT_BYTES (1024u * 1024) /* This much memory is kept from one batch to the next. */

static void reset(struct watch_batch *batch)
{
    if (batch->event_capacity * sizeof(*batch->events) > BATCH_KEPT_BYTES) {
        free(batch->events);
        batch->events = NULL;
        batch->event_capacity = 0;
    }
    if (batch->hit_capacity * sizeof(*batch->hits) > BATCH_KEPT_BYTES) {
        free(batch->hits);
        batch->hits = NULL;
        batch->hit_capacity = 0;
    }
    byte_buffer_reset(&batch->bytes, BATCH_KEPT_BYTES);
    batch->event_count = batch->seen_count = batch->seen_bytes = batch->hit_bytes = 0;
    batch->hit_count = 1;
    batch->touched = NULL;
    batch->touched_end = &batch->touched;
}

struct concern {
    struct watch_batch *batch;
    const struct kv_change *change;
};

static bool add_event(struct watch_batch *batch, const struct kv_change *change)
{
    bool room = batch->event_count < UINT32_MAX - 1 &&
                ARRAY_RESERVE(batch->events, batch->event_capacity, batch->event_count + 1, 64);

    if (!room)
        return false;
    batch->event = (uint32_t)batch->event_count;
    batch->events[batch->event_count++] = (struct watch_event){.change = *change};
    batch->seen_bytes += change->pair.key.size + change->pair.value.size;
    return true;
}

static bool add_hit(struct watch_batch *batch, struct watcher *watcher)
{
    bool room = batch->hit_count < UINT32_MAX &&
                (batch->hit_count < HITS_MAX || watcher == batch->touched) &&
                ARRAY_RESERVE(batch->hits, batch->hit_capacity, batch->hit_count + 1, 64);
    uint32_t hit = (uint32_t)batch->hit_count;
    const struct kv_pair *pair = &batch->events[batch->event].change.pair;

    if (!room)
        return false;
    batch->hit_bytes += pair->key.size + pair->value.size;
    batch->hits[batch->hit_count++] = (struct watch_hit){.event = batch->event};
    if (watcher->first_hit == 0)
        watcher->first_hit = hit;
    else
        batch->hits[watcher->last_hit].next = hit;
    watcher->last_hit = hit;
    return true;
}

static void on_concerned(void *context, struct watch *watch)
{
    struct concern *concern = context;
    struct watch_batch *batch = concern->batch;
    struct watcher *watcher = list_owner(watch, struct watcher, watch);

    if (watcher->missed || !watcher_wants(watcher, concern->change))
        return;
    if (!watcher->touched) {
        watcher->touched = true;
        watcher->touched_next = NULL;
        watcher->first_hit = watcher->last_hit = 0;
        *batch->touched_end = watcher;
        batch->touched_end = &watcher->touched_next;
    }
    if (batch->event == UINT32_MAX && !add_event(batch, concern->change))
        watcher->missed = true;
    else
        watcher->missed = !add_hit(batch, watcher);
}

static bool is_full(const struct watch_batch *batch)
{
    if (batch->seen_count >= CHANGES_MAX || batch->hit_count >= HITS_MAX ||
        batch->seen_bytes >= batch->bytes_max)
        return true;
    return batch->seen_bytes >= EVENT_BYTES_MAX &&
           (batch->event_count >= LARGE_EVENTS_MAX || batch->hit_bytes >= HIT_BYTES_MAX);
}

static bool on_change(void *context, const struct kv_change *change)
{
    struct watch_batch *batch = context;
    struct concern concern = {batch, change};

    if (change->pair.mod_revision != batch->last && is_full(batch))
        return false;
    batch->last = change->pair.mod_revision;
    batch->seen_count++;
    batch->event = UINT32_MAX;
    watch_visit(batch->set, change->pair.key, on_concerned, &concern);
    return true;
}

void watch_batch_collect(struct watch_batch *batch, const struct kv *kv,
                         const struct watch_set *set, int64_t first, int64_t last)
{
    assert(first <= last);
    reset(batch);
    batch->kv = kv;
    batch->set = set;
    batch->first = batch->last = first;
    kv_changes(kv, first, last, on_change, batch);
    if (!is_full(batch))
        batch->last = last;
    batch->set = NULL;
}

/* ---- bytes of events ---- */

struct with_previous {
    struct byte_buffer *out;
    const struct kv_change *change;
    bool found;
};

static void on_previous(void *context, const struct kv_pair *pair)
{
    struct with_previous *with = context;

    with->found = true;
    watch_event_write(with->out, with->change, pair);
}

void watch_event_write_whole(struct byte_buffer *out, const struct kv *kv,
                             const struct kv_change *change, bool prev_kv)
{
    struct with_previous with = {out, change, false};
    struct kv_range_request request = {.key = change->pair.key,
                                       .revision = change->pair.mod_revision - 1};
    struct kv_range_result result;
    bool was_there = change->deleted || change->pair.create_revision != change->pair.mod_revision;

    assert(request.revision > 0);
    if (prev_kv && was_there) {
        (void)kv_range(kv, &request, on_previous, &with, &result);
        kv_expect_previous(kv);
    }
    if (!with.found)
        watch_event_write(out, change, NULL);
}

/* Drops the encoded events if they take too much memory; they are encoded again when needed. The
 * previous values of a single revision can be as large as the whole store. */
static void forget_bytes_if_many(struct watch_batch *batch)
{
    if (batch->bytes.size <= 2 * BATCH_KEPT_BYTES + 4 * batch->bytes_max)
        return;
    batch->bytes.size = 0;
    for (size_t i = 0; i < batch->event_count; i++)
        batch->events[i].end[0] = batch->events[i].end[1] = 0;
}

struct kv_bytes watch_batch_event(struct watch_batch *batch, uint32_t number, bool prev_kv)
{
    struct watch_event *event = &batch->events[number];
    size_t which = prev_kv ? 1 : 0;

    assert(number < batch->event_count);
    if (event->end[which] == 0) {
        forget_bytes_if_many(batch);
        event->begin[which] = batch->bytes.size;
        watch_event_write_whole(&batch->bytes, batch->kv, &event->change, prev_kv);
        if (batch->bytes.failed)
            return (struct kv_bytes){NULL, 0};
        event->end[which] = batch->bytes.size;
    }
    return (struct kv_bytes){batch->bytes.data + event->begin[which],
                             event->end[which] - event->begin[which]};
}

void watch_batch_release(struct watch_batch *batch)
{
    free(batch->events);
    free(batch->hits);
    byte_buffer_release(&batch->bytes);
}
