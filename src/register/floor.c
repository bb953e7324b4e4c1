/* SPDX-License-Identifier: MIT */
/* floor.c -- replaces the promises of many absent keys by one; see floor.h. */
#include "floor.h"

#include <assert.h>

#include "ballot.h"
#include "registers_core.h"

/* floor_sweep() has to visit all cells. So it runs only when it could free at least the fraction
 * 1 / SWEEP_PARTS of them. */
#define SWEEP_PARTS 8u

static struct decree_register_key floor_key(void)
{
    return (struct decree_register_key){(const uint8_t *)FLOOR_KEY, sizeof(FLOOR_KEY) - 1};
}

static bool floor_can_replace(const struct cell *cell)
{
    return cell->count == 0 && !ballot_is_bottom(cell->promised) &&
           cell->promised.round < FLOOR_ROUNDS && !cell_has_name(cell, floor_key());
}

void floor_apply(struct decree_registers *registers, struct cell *cell,
                 const struct decree_register_message *message)
{
    bool asks = message->type == DECREE_REGISTER_PREPARE || message->type == DECREE_REGISTER_ACCEPT;
    const struct cell *floor = asks && message->ballot.round < FLOOR_ROUNDS
                                   ? registers_find_cell(registers, floor_key())
                                   : NULL;
    struct decree_ballot highest = {FLOOR_ROUNDS - 1, UINT32_MAX};

    if (floor == NULL)
        return;
    /* Apply the floor's promise, but keep its round below FLOOR_ROUNDS. FLOOR_KEY has a higher
     * promise only if a client uses that key as an ordinary register. */
    cell_promise(cell, NULL, true,
                 floor->promised.round < FLOOR_ROUNDS ? floor->promised : highest);
    if (floor->record > cell->record)
        cell->record = floor->record;
}

void floor_count(struct decree_registers *registers, const struct cell *cell)
{
    registers->floor_counted += floor_can_replace(cell);
}

static bool floor_is_being_copied(const struct decree_registers *registers)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (registers->move_sources[i].cell != NULL || registers->repair_sources[i].cell != NULL)
            return true;
    return false;
}

/* Promises this ballot for all keys. Returns false if memory runs out. */
static bool floor_raise(struct decree_registers *registers, struct decree_ballot ballot)
{
    struct cell *floor = register_outbox_reserve(&registers->outbox)
                             ? registers_cell(registers, floor_key())
                             : NULL;
    struct register_record promise = {
        .kind = REGISTER_PROMISE, .key = floor_key(), .ballot = ballot};
    int error;

    assert(!ballot_is_bottom(ballot) && ballot.round < FLOOR_ROUNDS);
    if (floor == NULL)
        return false;
    error = register_acceptor_adopt(&registers->acceptor, floor, &promise);
    registers_tidy_cell(registers, floor);
    return error == 0;
}

void floor_sweep(struct decree_registers *registers)
{
    struct decree_ballot highest = {0};
    uint64_t count = 0;

    if (registers->floor_counted < FLOOR_CELLS_MIN + registers->cells.count / SWEEP_PARTS ||
        floor_is_being_copied(registers))
        return;
    registers->floor_counted = 0;
    for (const struct cell *cell = registers->newest_cell; cell != NULL; cell = cell->next) {
        if (!floor_can_replace(cell))
            continue;
        count++;
        if (ballot_compare(cell->promised, highest) > 0)
            highest = cell->promised;
    }
    if (count < FLOOR_CELLS_MIN || !floor_raise(registers, highest))
        /* Too few cells can be freed to be worth a new floor, or memory has run out. */
        return;
    for (struct cell *cell = registers->newest_cell, *next; cell != NULL; cell = next) {
        next = cell->next;
        if (!floor_can_replace(cell))
            continue;
        cell->promised = (struct decree_ballot){0};
        registers_tidy_cell(registers, cell);
    }
}
