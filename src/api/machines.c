/* SPDX-License-Identifier: MIT */
/* machines.c -- from the first byte to the machine. */
#include "machines.h"

#include <assert.h>

#include "machines_state.h"

void machines_init(struct machines *machines)
{
    *machines = (struct machines){0};
}

void machines_add(struct machines *machines, uint8_t byte, const struct decree_machine *machine)
{
    assert(byte != 0);
    assert(machine->apply != NULL);
    assert(machines->by_byte[byte].apply == NULL);
    machines->by_byte[byte] = *machine;
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct machines *machines = context;
    const struct decree_machine *machine = &machines->by_byte[size > 0 ? data[0] : 0];

    if (machine->apply == NULL) { /* no machine has the byte 0 */
        machines->unknown++;
        return NULL;
    }
    return machine->apply(machine->context, slot, data, size);
}

bool machines_is_complete(const struct decree_machine *machine)
{
    bool saves = machine->save_begin != NULL;

    return saves == (machine->save_next != NULL) && saves == (machine->save_end != NULL) &&
           saves == (machine->load_begin != NULL) && saves == (machine->load_next != NULL) &&
           saves == (machine->load_end != NULL);
}

static bool can_save(const struct machines *machines)
{
    for (unsigned byte = 0; byte < 256; byte++)
        if (machines->by_byte[byte].apply != NULL && machines->by_byte[byte].save_begin == NULL)
            return false;
    return true;
}

struct decree_machine machines_all(struct machines *machines)
{
    struct decree_machine all = {.context = machines, .apply = apply};

    if (!can_save(machines))
        return all;
    all.save_begin = machines_save_begin;
    all.save_next = machines_save_next;
    all.save_end = machines_save_end;
    all.load_begin = machines_load_begin;
    all.load_next = machines_load_next;
    all.load_end = machines_load_end;
    all.save_size = machines_save_size;
    return all;
}
