/* SPDX-License-Identifier: MIT */
/* key_states.c -- see key_states.h. The table has open addressing. Its places are in the order of
 * the hashes, so growing reads and writes memory from front to back. */
#include "key_states.h"

#include <string.h>

#include "arithmetic.h"
#include "checksum.h"

/* This flag means that the key's history must not end with the change that was seen last; see
 * is_last_forbidden. */
#define TAG_IS_OPEN UINT64_C(1)
#define TAG_IS_USED UINT64_C(2)
#define FIRST_PLACES_MAX 64u
#define GROWTH 4u
/* Each step is queued until this many later ones have come. Meanwhile the processor prefetches
 * the step's place in the table. */
#define WAITING_STEPS 16u
#define PLACES_PER_CACHE_LINE 4u

struct place {
    /* The key's hash with the flags TAG_IS_OPEN and TAG_IS_USED, or 0 in a free place. */
    uint64_t tag;
    uint64_t state;
};

struct waiting_step {
    uint64_t before;
    struct place after;
};

struct key_states {
    struct key_states_memory memory;
    uint64_t seed;
    struct place *places;
    size_t place_count, used;
    uint64_t open_count;
    bool has_given_up;
    uint64_t added, taken; /* the number of steps that have entered the queue, and left it */
    struct waiting_step waiting[WAITING_STEPS];
};

static void *resize(const struct key_states *states, void *block, size_t size)
{
    return states->memory.resize(states->memory.context, block, size);
}

static size_t home_of(const struct key_states *states, uint64_t tag)
{
    return (size_t)((tag >> 32) * states->place_count >> 32);
}

/* Returns the key's place, or the free one that it would get. */
static struct place *find_place(const struct key_states *states, uint64_t tag)
{
    size_t at = home_of(states, tag);

    while (states->places[at].tag != 0 && (states->places[at].tag ^ tag) > TAG_IS_OPEN)
        at = at + 1 < states->place_count ? at + 1 : 0;
    return &states->places[at];
}

/* Returns the number of places that the table should grow to, or 0 if it cannot grow. While it
 * grows, the old and the new table exist together. So the largest size is chosen such that both
 * fit into the memory limit. Each smaller size is the next larger one divided by GROWTH. */
static size_t next_place_count(const struct key_states *states)
{
    uint64_t most = min_u64(states->memory.bytes_max, SIZE_MAX) / sizeof(struct place);
    uint64_t count = min_u64(most / (GROWTH + 1) * GROWTH, UINT32_MAX);

    while (count > FIRST_PLACES_MAX && count / GROWTH > states->place_count)
        count /= GROWTH;
    return count > states->place_count ? (size_t)count : 0;
}

static void drop_places(struct key_states *states, struct place *places)
{
    if (places != NULL)
        (void)resize(states, places, 0);
}

static bool grow(struct key_states *states)
{
    size_t old_count = states->place_count, count = next_place_count(states);
    struct place *old = states->places;
    struct place *places = count > 0 ? resize(states, NULL, count * sizeof(*places)) : NULL;

    if (places == NULL)
        return false;
    states->places = memset(places, 0, count * sizeof(*places));
    states->place_count = count;
    for (size_t i = 0; i < old_count; i++)
        if (old[i].tag != 0)
            *find_place(states, old[i].tag) = old[i];
    drop_places(states, old);
    return true;
}

/* Applies the oldest waiting step. Returns false if the key's state is not the one that the step
 * expects, or if the table is full. */
static bool take_step(struct key_states *states)
{
    const struct waiting_step *step = &states->waiting[states->taken++ % WAITING_STEPS];
    struct place *place;

    while (states->used >= states->place_count / 4 * 3)
        if (!grow(states))
            return false;
    place = find_place(states, step->after.tag);
    if (step->before == KEY_STATE_ANY ? place->state == 0 : place->state != step->before)
        return false;
    states->used += place->tag == 0;
    states->open_count += (step->after.tag & TAG_IS_OPEN) - (place->tag & TAG_IS_OPEN);
    *place = step->after;
    return true;
}

static void take_steps(struct key_states *states, uint64_t left_max)
{
    while (!states->has_given_up && states->added - states->taken > left_max)
        states->has_given_up = !take_step(states);
    if (!states->has_given_up)
        return;
    drop_places(states, states->places);
    states->places = NULL;
}

struct key_states *key_states_new(struct key_states_memory memory, uint64_t seed)
{
    struct key_states *states = memory.resize(memory.context, NULL, sizeof(*states));

    if (states != NULL)
        *states = (struct key_states){.memory = memory, .seed = seed};
    return states;
}

void key_states_free(struct key_states *states)
{
    if (states == NULL)
        return;
    drop_places(states, states->places);
    (void)resize(states, states, 0);
}

void key_states_add(struct key_states *states, struct kv_bytes key, struct key_step step)
{
    uint64_t tag;

    if (states == NULL || states->has_given_up)
        return;
    tag = (checksum(key.data, key.size, states->seed) & ~TAG_IS_OPEN) | TAG_IS_USED;
    if (home_of(states, tag) + PLACES_PER_CACHE_LINE < states->place_count) {
        __builtin_prefetch(&states->places[home_of(states, tag)]);
        __builtin_prefetch(&states->places[home_of(states, tag) + PLACES_PER_CACHE_LINE]);
    }
    states->waiting[states->added++ % WAITING_STEPS] = (struct waiting_step){
        step.before, {tag | (step.is_last_forbidden ? TAG_IS_OPEN : 0), step.after}};
    take_steps(states, WAITING_STEPS - 1);
}

bool key_states_confirm(struct key_states *states)
{
    if (states == NULL)
        return false;
    take_steps(states, 0);
    return !states->has_given_up && states->open_count == 0;
}
