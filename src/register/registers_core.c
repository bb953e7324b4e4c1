/* SPDX-License-Identifier: MIT */
/* registers_core.c -- has the functions that all parts of a register core share. They find the
 * state of a key, append records, and raise the fence, which makes the node ignore requests from
 * earlier eras. */
#include "registers_core.h"

#include <assert.h>

#include "checksum.h"

/* --- cells --- */

static struct cell *registers_find_hashed(const struct decree_registers *registers,
                                          struct decree_register_key key, uint64_t hash)
{
    size_t place = hash_table_begin(&registers->cells, hash);
    struct cell *cell;

    do
        cell = (struct cell *)(void *)hash_table_next(&registers->cells, hash, &place);
    while (cell != NULL && !cell_has_name(cell, key));
    return cell;
}

struct cell *registers_find_cell(const struct decree_registers *registers,
                                 struct decree_register_key key)
{
    return registers_find_hashed(registers, key,
                                 checksum(key.data, key.size, registers->hash_seed));
}

struct cell *registers_cell(struct decree_registers *registers, struct decree_register_key key)
{
    uint64_t hash = checksum(key.data, key.size, registers->hash_seed);
    struct cell *cell = registers_find_hashed(registers, key, hash);

    if (cell != NULL)
        return cell;
    if (!hash_table_reserve(&registers->cells, registers->cells.count + 1))
        return NULL;
    cell = cell_new(key, hash, &registers->kept_bytes);
    if (cell == NULL)
        return NULL;
    hash_table_insert(&registers->cells, &cell->entry);
    cell->next = registers->newest_cell;
    if (cell->next != NULL)
        cell->next->previous = cell;
    registers->newest_cell = cell;
    return cell;
}

void registers_tidy_cell(struct decree_registers *registers, struct cell *cell)
{
    if (!cell_is_empty(cell))
        return;
    assert(cell->getting == NULL && cell->get_next == NULL);
    assert((cell->previous == NULL) == (registers->newest_cell == cell));
    hash_table_remove(&registers->cells, &cell->entry);
    if (registers->rewrite.cell == cell)
        registers->rewrite = (struct rewrite){.cell = cell->next};
    if (cell->next != NULL)
        cell->next->previous = cell->previous;
    if (cell->previous != NULL)
        cell->previous->next = cell->next;
    else
        registers->newest_cell = cell->next;
    cell_free(cell);
}

void registers_move_cursor(struct decree_registers *registers, struct cell **cursor,
                           struct cell *cell)
{
    struct cell *left = *cursor;

    *cursor = cell;
    if (cell != NULL)
        cell->cursors++;
    if (left == NULL)
        return;
    assert(left->cursors > 0);
    left->cursors--;
    registers_tidy_cell(registers, left);
}

/* --- records, and the fence --- */

bool registers_append(struct decree_registers *registers, const struct register_record *record)
{
    struct decree_value *bytes = register_record_encode(record);

    if (bytes == NULL)
        return false;
    (void)register_outbox_record(&registers->outbox, bytes);
    return true;
}

bool registers_append_fence(struct decree_registers *registers)
{
    struct register_record record = {.kind = REGISTER_FENCE, .era = registers->fence};

    assert(registers->fence_recorded <= registers->fence);
    if (!register_outbox_reserve(&registers->outbox) || !registers_append(registers, &record))
        return false;
    registers->fence_recorded = registers->fence;
    return true;
}

bool registers_raise_fence(struct decree_registers *registers, uint64_t era)
{
    assert(registers->started);
    if (era > registers->fence)
        registers->fence = era;
    return registers->fence == registers->fence_recorded || registers_append_fence(registers);
}

bool registers_may_answer(const struct decree_registers *registers,
                          const struct decree_register_message *request)
{
    bool repairs = request->from != 0 && request->next == REGISTER_FOR_REPAIR;

    if (!registers_is_member(registers) || (registers->acceptor.needs_repair && !repairs))
        return false;
    return request->from == 0 || request->first >= registers->fence;
}
