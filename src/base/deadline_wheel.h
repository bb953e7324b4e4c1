/* SPDX-License-Identifier: MIT */
/* deadline_wheel.h -- keeps very many deadlines, nearly all of which are cancelled before they
 * expire.
 *
 * This is a hashed timing wheel: slot n holds the deadlines whose tick is n modulo DEADLINE_SLOTS.
 * Arming and disarming change only a few pointers. deadline_wheel_turn() visits the slots of the
 * ticks that have passed. A deadline is reported up to one tick late, but never early.
 */
#ifndef DECREE_BASE_DEADLINE_WHEEL_H
#define DECREE_BASE_DEADLINE_WHEEL_H

#include <stdint.h>

#include "linked_list.h"

#define DEADLINE_TICK_MS 32u
#define DEADLINE_SLOTS 256u

struct deadline {
    /* The owner initialises this link. It is in no list while the deadline is not armed. */
    struct list_link link;
    uint64_t at_ms;
};

struct deadline_wheel {
    struct list_link slots[DEADLINE_SLOTS];
    uint64_t tick;              /* the last tick whose slot was visited */
    struct list_link unvisited; /* the deadlines of that slot that are left for the next call */
    uint32_t count;
};

void deadline_wheel_init(struct deadline_wheel *wheel, uint64_t now_ms);

/* Arms the deadline, or moves it if it is armed already. Returns the time from which
 * deadline_wheel_turn() reports it. */
uint64_t deadline_arm(struct deadline_wheel *wheel, struct deadline *deadline, uint64_t at_ms);
/* Does nothing if the deadline is not armed. */
void deadline_disarm(struct deadline_wheel *wheel, struct deadline *deadline);

/* Disarms each deadline that has expired by now_ms, and calls expired() for it. That callback may
 * arm and disarm any deadline. */
void deadline_wheel_turn(struct deadline_wheel *wheel, uint64_t now_ms,
                         void (*expired)(void *context, struct deadline *deadline), void *context);

/* Works like deadline_wheel_turn(), but looks at no more than `budget` deadlines. Returns true if
 * the next call has to continue. */
bool deadline_wheel_turn_some(struct deadline_wheel *wheel, uint64_t now_ms, uint32_t budget,
                              void (*expired)(void *context, struct deadline *deadline),
                              void *context);

/* Returns a time before which deadline_wheel_turn() reports nothing, so the owner may sleep until
 * then. At least one deadline must be armed, and the last turn must be complete. */
uint64_t deadline_wheel_next_ms(const struct deadline_wheel *wheel);

#endif
