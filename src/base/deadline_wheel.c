/* SPDX-License-Identifier: MIT */
/* deadline_wheel.c -- see deadline_wheel.h. */
#include "deadline_wheel.h"

void deadline_wheel_init(struct deadline_wheel *wheel, uint64_t now_ms)
{
    for (unsigned i = 0; i < DEADLINE_SLOTS; i++)
        list_init(&wheel->slots[i]);
    list_init(&wheel->unvisited);
    wheel->tick = now_ms / DEADLINE_TICK_MS;
    wheel->count = 0;
}

uint64_t deadline_arm(struct deadline_wheel *wheel, struct deadline *deadline, uint64_t at_ms)
{
    uint64_t tick = at_ms / DEADLINE_TICK_MS + 1;

    deadline_disarm(wheel, deadline);
    if (tick <= wheel->tick)
        tick = wheel->tick + 1;
    deadline->at_ms = at_ms;
    list_append(&wheel->slots[tick % DEADLINE_SLOTS], &deadline->link);
    wheel->count++;
    return tick * DEADLINE_TICK_MS;
}

void deadline_disarm(struct deadline_wheel *wheel, struct deadline *deadline)
{
    if (list_alone(&deadline->link))
        return;
    assert(wheel->count > 0);
    list_remove(&deadline->link);
    wheel->count--;
}

/* Reports the first unvisited deadline if it has expired. A slot also holds deadlines for later
 * revolutions of the wheel, which go back into it. */
static void visit_deadline(struct deadline_wheel *wheel, uint64_t now_ms,
                           void (*expired)(void *context, struct deadline *deadline), void *context)
{
    struct deadline *deadline = list_owner(wheel->unvisited.next, struct deadline, link);

    list_remove(&deadline->link);
    if (deadline->at_ms > now_ms) {
        list_append(&wheel->slots[wheel->tick % DEADLINE_SLOTS], &deadline->link);
        return;
    }
    assert(wheel->count > 0);
    wheel->count--;
    expired(context, deadline);
}

bool deadline_wheel_turn_some(struct deadline_wheel *wheel, uint64_t now_ms, uint32_t budget,
                              void (*expired)(void *context, struct deadline *deadline),
                              void *context)
{
    uint64_t last = now_ms / DEADLINE_TICK_MS;

    for (;;) {
        for (; !list_alone(&wheel->unvisited); budget--) {
            if (budget == 0)
                return true;
            visit_deadline(wheel, now_ms, expired, context);
        }
        if (wheel->tick >= last)
            return false;
        if (last > wheel->tick + DEADLINE_SLOTS)
            wheel->tick = last - DEADLINE_SLOTS;
        list_move_all(&wheel->unvisited, &wheel->slots[++wheel->tick % DEADLINE_SLOTS]);
    }
}

void deadline_wheel_turn(struct deadline_wheel *wheel, uint64_t now_ms,
                         void (*expired)(void *context, struct deadline *deadline), void *context)
{
    while (deadline_wheel_turn_some(wheel, now_ms, UINT32_MAX, expired, context))
        continue;
}

uint64_t deadline_wheel_next_ms(const struct deadline_wheel *wheel)
{
    uint64_t tick = wheel->tick + 1;

    assert(wheel->count > 0);
    assert(list_alone(&wheel->unvisited));
    while (tick < wheel->tick + DEADLINE_SLOTS && list_alone(&wheel->slots[tick % DEADLINE_SLOTS]))
        tick++;
    return tick * DEADLINE_TICK_MS;
}
