/* SPDX-License-Identifier: MIT */
/* holder.c -- queues decided commands until a damaged machine is repaired; see holder.h. */
#include "holder.h"

#include <stdlib.h>
#include <string.h>

#include "array.h"

#define COMMAND_BYTES 128u /* A queued command takes this much memory besides its value. */
#define TURN_BYTES (UINT64_C(1) << 18) /* One turn applies about this many bytes. */
/* A command that the machine cannot apply yet is tried again after this time. */
#define AGAIN_NS UINT64_C(10000000)

void holder_add(struct holder *holder, decree_slot slot, struct decree_value *value)
{
    if (holder->first > holder->end / 2) {
        holder->end -= holder->first;
        memmove(holder->commands, holder->commands + holder->first,
                holder->end * sizeof(*holder->commands));
        holder->first = 0;
    }
    if (!ARRAY_RESERVE(holder->commands, holder->room, holder->end + 1, 64)) {
        holder->has_failed = true;
        return;
    }
    holder->commands[holder->end++] = (struct held_command){slot, decree_value_ref(value)};
    holder->bytes += COMMAND_BYTES + value->size;
}

decree_slot holder_turn(struct holder *holder)
{
    const struct decree_machine *machine = holder->machine;
    uint64_t before = holder->bytes;

    assert(!holder->has_failed);
    holder->next_ns = stream_next_ns(holder->view, EXCHANGE_MORE);
    for (; holder->first < holder->end; holder->first++) {
        const struct held_command *command = &holder->commands[holder->first];

        if (before - holder->bytes >= TURN_BYTES)
            return command->slot;
        if (command->slot > holder->view->machine_slot &&
            machine->apply(machine->context, command->slot, command->value->data,
                           command->value->size) == EXCHANGE_HELD) {
            holder->next_ns = holder->view->now_ns + AGAIN_NS;
            return command->slot;
        }
        holder->bytes -= COMMAND_BYTES + command->value->size;
        decree_value_unref(command->value);
    }
    holder_release(holder);
    return 0;
}

void holder_release(struct holder *holder)
{
    for (; holder->first < holder->end; holder->first++)
        decree_value_unref(holder->commands[holder->first].value);
    free(holder->commands);
    *holder = (struct holder){.view = holder->view, .machine = holder->machine};
}
