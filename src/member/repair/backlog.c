/* SPDX-License-Identifier: MIT */
/* backlog.c -- queues decided commands until a damaged machine is repaired; see backlog.h. */
#include "backlog.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"

#define COMMAND_BYTES 128u /* A queued command takes this much memory besides its value. */
#define TURN_BYTES (UINT64_C(1) << 18) /* One turn applies about this many bytes. */
/* A command that the machine cannot apply yet is tried again after this time. */
#define AGAIN_NS UINT64_C(10000000)

void backlog_add(struct backlog *backlog, decree_slot slot, struct decree_value *value)
{
    assert(backlog->view->held_slot != 0);
    assert(backlog->first == backlog->end || backlog->commands[backlog->end - 1].slot < slot);
    if (backlog->first > backlog->end / 2) {
        backlog->end -= backlog->first;
        memmove(backlog->commands, backlog->commands + backlog->first,
                backlog->end * sizeof(*backlog->commands));
        backlog->first = 0;
    }
    if (!ARRAY_RESERVE(backlog->commands, backlog->capacity, backlog->end + 1, 64)) {
        backlog->has_failed = true;
        return;
    }
    backlog->commands[backlog->end++] = (struct held_command){slot, decree_value_ref(value)};
    backlog->bytes += COMMAND_BYTES + value->size;
}

decree_slot backlog_turn(struct backlog *backlog)
{
    const struct decree_machine *machine = backlog->machine;
    uint64_t before = backlog->bytes;

    assert(!backlog->has_failed);
    assert(backlog->first < backlog->end);
    assert(backlog->commands[backlog->first].slot == backlog->view->held_slot);
    backlog->next_ns = stream_next_ns(backlog->view, EXCHANGE_MORE);
    for (; backlog->first < backlog->end; backlog->first++) {
        const struct held_command *command = &backlog->commands[backlog->first];

        if (before - backlog->bytes >= TURN_BYTES)
            return command->slot;
        if (command->slot > backlog->view->machine_slot &&
            machine->apply(machine->context, command->slot, command->value->data,
                           command->value->size) == EXCHANGE_HELD) {
            backlog->next_ns = backlog->view->now_ns + AGAIN_NS;
            return command->slot;
        }
        backlog->bytes -= COMMAND_BYTES + command->value->size;
        decree_value_unref(command->value);
    }
    assert(backlog->bytes == 0);
    backlog_release(backlog);
    return 0;
}

void backlog_release(struct backlog *backlog)
{
    for (; backlog->first < backlog->end; backlog->first++)
        decree_value_unref(backlog->commands[backlog->first].value);
    free(backlog->commands);
    *backlog = (struct backlog){.view = backlog->view, .machine = backlog->machine};
}
