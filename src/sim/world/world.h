/* SPDX-License-Identifier: MIT */
/* world.h -- runs events in virtual time. Events run in the order of their times, and for equal
 * times in the order in which they were scheduled.
 *
 *     world_at(world, at_ns, action, ...) --> heap --world_run_until()--> action(...)
 *
 * A whole cluster runs in one thread, without a real clock, so the same seed gives the same run,
 * byte for byte. Nothing in a run may depend on an address, on the machine's clock or on another
 * run. `digest` is a checksum of the run: two runs with equal digests did the same things in the
 * same order.
 */
#ifndef DECREE_SIM_WORLD_H
#define DECREE_SIM_WORLD_H

#include <stddef.h>
#include <stdint.h>

#define SIM_MICROSECOND UINT64_C(1000)
#define SIM_MILLISECOND UINT64_C(1000000)
#define SIM_SECOND UINT64_C(1000000000)

/* The function that an event runs. It gets the arguments of world_at(). The world frees `memory`
 * after the call. */
typedef void world_action(void *context, uint64_t number, void *memory);

struct world_event;

struct world {
    uint64_t now_ns;
    uint64_t seed;
    uint64_t digest;
    uint64_t happened; /* events run so far */
    uint64_t asked;    /* events scheduled so far; this orders events with equal times */
    struct world_event *events;
    size_t count, capacity;
    /* The heap's root is vacant. That is so during an action, until the action schedules an
     * event. */
    bool root_is_free;
    bool stopped;
    /* If this hook is set, world_run_until() calls it to run the events. The hook can then act
     * between two events. */
    void (*driver)(void *context, uint64_t until_ns);
    void *driver_context;
};

void world_init(struct world *world, uint64_t seed);
void world_release(struct world *world);

/* Returns a seed for one part of the world, so that the parts draw their random numbers
 * independently. */
uint64_t world_seed(const struct world *world, const char *part, uint64_t number);

/* Schedules a call of `action` at at_ns, or now if that time has passed. `memory` is NULL or comes
 * from malloc(), and the world takes ownership of it. */
void world_at(struct world *world, uint64_t at_ns, world_action *action, void *context,
              uint64_t number, void *memory);

/* Runs all events up to until_ns, and sets the time to until_ns. It returns earlier if world_stop()
 * is called. */
void world_run_until(struct world *world, uint64_t until_ns);

/* These are for the hook `driver`. world_next_ns() returns the time of the next event, or
 * UINT64_MAX. world_step() runs that event. */
uint64_t world_next_ns(const struct world *world);
void world_step(struct world *world);

/* Stops the world for good, so that no further event runs. Checkers call this after a failure. */
void world_stop(struct world *world);

/* Mixes a number into the run's digest. */
void world_note(struct world *world, uint64_t what);

#endif
