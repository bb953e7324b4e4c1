/* SPDX-License-Identifier: MIT */
/* user_node.c -- the user's machine as the guest of a simulated node: start, apply, stop. */
#include "user_run.h"

#include <inttypes.h>

void user_node_start(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct user_node *guest = &sim->nodes[node->id];

    assert(!guest->machine.is_open);
    sim->cluster = node->cluster;
    sim->place = (struct user_place){.node = node->id};
    *guest = (struct user_node){.host = sim_state_machine(node)};
    user_trace(sim, node->id, "open");
    user_machine_open(&guest->machine, sim, node->id);
    user_compare(&guest->machine, "after open", NULL);
}

void user_node_stop(void *context, struct sim_node *node)
{
    struct user_machine *machine = &((struct decree_sim *)context)->nodes[node->id].machine;

    user_machine_enter(machine);
    user_machine_close(machine);
}

/* Returns the cause of a wrong state, for the case that apply alone is deterministic. */
static const char *guest_suspect(const struct user_machine *machine)
{
    if (machine->has_loaded)
        return "this machine has loaded a state: apply uses a field that is not saved, or not "
               "rebuilt by the load, or the order of a hash table";
    if (machine->has_saved)
        return "apply works differently during or after a save, or uses the node's number";
    return NULL;
}

static void guest_apply_command(struct user_node *guest, decree_slot slot, const uint8_t *data,
                                uint32_t size)
{
    struct user_machine *machine = &guest->machine;
    struct decree_sim *sim = machine->sim;
    size_t step = machine->step + 1;
    char text[USER_COMMAND_TEXT_BYTES];

    user_machine_enter(machine);
    if (user_traces(sim))
        user_trace(sim, machine->node, "apply slot %" PRIu64 ": %s", slot,
                   user_describe(sim, data, size, text));
    sim->place.step = step;
    if (step == sim->step_count)
        user_reference_apply(sim, slot, data, size);
    assert(sim->steps[step].slot == slot); /* the checkers of the log have seen the slot */
    guest->result = user_machine_apply(machine);
    sim->result->applies++;
    sim->result->applies_during_saves += machine->save != NULL;
    user_compare(machine, "after apply", guest_suspect(machine));
    user_machine_check(machine);
}

static void *guest_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct user_node *guest = context;
    void *result = guest->host.apply(guest->host.context, slot, data, size);

    if (!user_failed(guest->machine.sim))
        guest_apply_command(guest, slot, data + SIM_MACHINE_COMMAND_BYTES,
                            size - SIM_MACHINE_COMMAND_BYTES);
    return result;
}

struct decree_machine user_node_machine(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct decree_machine machine = {.context = &sim->nodes[node->id], .apply = guest_apply};

    if (user_machine_can_save(&sim->reference))
        user_node_add_saving(&machine);
    return machine;
}
