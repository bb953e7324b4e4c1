/* SPDX-License-Identifier: MIT */
/* world.c -- see world.h. The events are in a binary heap, whose root is the next one to happen. */
#include "world.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "byte_order.h"
#include "checksum.h"

struct world_event {
    uint64_t at_ns, order;
    world_action *action;
    void *context;
    uint64_t number;
    void *memory;
};

void world_init(struct world *world, uint64_t seed)
{
    assert(world != NULL);
    *world = (struct world){.seed = seed, .digest = seed};
}

void world_release(struct world *world)
{
    assert(world != NULL);
    assert(world->count <= world->capacity);
    for (size_t i = 0; i < world->count; i++)
        free(world->events[i].memory);
    free(world->events);
    *world = (struct world){0};
}

uint64_t world_seed(const struct world *world, const char *part, uint64_t number)
{
    assert(part != NULL);
    number = little_endian(number);
    return checksum(part, strlen(part), checksum(&number, sizeof(number), world->seed));
}

/* Returns true if event a happens before b. It has no branches, because a processor could not
 * predict them here. */
static bool event_before(const struct world_event *a, const struct world_event *b)
{
    unsigned earlier = a->at_ns < b->at_ns, equal = a->at_ns == b->at_ns;

    return (earlier | (equal & (a->order < b->order))) != 0;
}

/* Puts an event into the heap at the free index, or further up if it is earlier than its
 * parents. */
static void heap_up(struct world_event *events, size_t index, const struct world_event *event)
{
    while (index > 0 && event_before(event, &events[(index - 1) / 2])) {
        events[index] = events[(index - 1) / 2];
        index = (index - 1) / 2;
    }
    events[index] = *event;
}

/* Replaces the root by this event, which sinks to its place in the heap. */
static inline void heap_down(struct world_event *events, size_t count,
                             const struct world_event *event)
{
    size_t index = 0;

    for (size_t child = 1; child < count; child = 2 * index + 1) {
        if (child + 1 < count)
            child += event_before(&events[child + 1], &events[child]);
        if (!event_before(&events[child], event))
            break;
        events[index] = events[child];
        index = child;
    }
    events[index] = *event;
}

void world_at(struct world *world, uint64_t at_ns, world_action *action, void *context,
              uint64_t number, void *memory)
{
    struct world_event event = {
        .at_ns = at_ns < world->now_ns ? world->now_ns : at_ns,
        .order = world->asked++,
        .action = action,
        .context = context,
        .number = number,
        .memory = memory,
    };

    assert(action != NULL);
    if (world->root_is_free) {
        world->root_is_free = false;
        heap_down(world->events, world->count, &event);
        return;
    }
    ARRAY_EXTEND(world->events, world->capacity, world->count + 1);
    heap_up(world->events, world->count++, &event);
}

/* Runs the next event, which is the root of the heap. Its place is left free while its action
 * runs. Most actions schedule a new event that is due soon. That event takes the free place, and
 * need not sink far. If the action schedules nothing, the heap's last event takes the place, and
 * sinks through the whole heap. */
static inline void world_run_next(struct world *world)
{
    struct world_event event = world->events[0];

    assert(event.at_ns >= world->now_ns);
    assert(!world->root_is_free); /* An event's action must not run the world itself. */
    world->root_is_free = true;
    world->now_ns = event.at_ns;
    world->happened++;
    world_note(world, event.at_ns ^ event.order);
    event.action(event.context, event.number, event.memory);
    if (world->root_is_free) {
        world->root_is_free = false;
        world->count--;
        heap_down(world->events, world->count, &world->events[world->count]);
    }
    free(event.memory);
}

uint64_t world_next_ns(const struct world *world)
{
    assert(!world->root_is_free);
    return world->count > 0 ? world->events[0].at_ns : UINT64_MAX;
}

void world_step(struct world *world)
{
    assert(world->count > 0);
    assert(!world->stopped);
    world_run_next(world);
}

void world_run_until(struct world *world, uint64_t until_ns)
{
    assert(until_ns >= world->now_ns);
    if (world->driver != NULL) {
        world->driver(world->driver_context, until_ns);
        return;
    }
    while (!world->stopped && world->count > 0 && world->events[0].at_ns <= until_ns)
        world_run_next(world);
    if (!world->stopped)
        world->now_ns = until_ns;
}

void world_stop(struct world *world)
{
    world->stopped = true;
}

void world_note(struct world *world, uint64_t what)
{
    uint64_t mixed = (world->digest ^ what) * 0x9e3779b97f4a7c15u;

    world->digest = mixed ^ (mixed >> 29);
}
