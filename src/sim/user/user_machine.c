/* SPDX-License-Identifier: MIT */
/* user_machine.c -- makes all calls to a user's state machine. A wrong answer fails the run. */
#include "user_run.h"

#include "buffer_machine.h"
#include "engine_machine.h"
#include "random_range.h"
#include "sentence.h"

#define SAVE_BYTES_MAX (16u << 20)
#define SAVE_CALLS_MAX 1000000u

bool user_machine_can_save(const struct user_machine *machine)
{
    return machine->calls.save_begin != NULL;
}

static const char *machine_find_mistake(const struct user_machine *machine)
{
    const struct user_machine *reference = &machine->sim->reference;
    bool is_on_disk = machine->given.disk != NULL;

    if (is_on_disk != (reference->given.disk != NULL))
        return "open makes machines in memory and on disk; make all alike";
    if (is_on_disk != (machine->folder != NULL))
        return "open must call decree_sim_folder() exactly for a machine on disk, which keeps its files there";
    if (is_on_disk && machine->given.digest == NULL)
        return "a machine on disk needs a digest";
    if (user_machine_can_save(machine) != user_machine_can_save(reference))
        return "open makes machines with and without save functions; make all alike";
    if (user_machine_takes_requests(machine) != user_machine_takes_requests(reference))
        return "open makes machines with and without result_size or recall; make all alike";
    return NULL;
}

static bool machine_shares_state(const struct user_machine *machine)
{
    const struct decree_sim *sim = machine->sim;

    for (unsigned id = 0; id <= SIM_NODES_MAX && machine->state != NULL; id++) {
        const struct user_machine *other = id == 0 ? &sim->reference : &sim->nodes[id].machine;

        if (other->is_open && other->state == machine->state)
            return true;
    }
    return false;
}

const char *decree_sim_folder(struct decree_sim *sim)
{
    struct user_machine *machine = sim->opening;

    if (machine == NULL) {
        user_fail(sim, NULL, "decree_sim_folder() is called outside of open");
        return "";
    }
    if (machine->folder == NULL) {
        machine->folder = malloc(sizeof(*machine->folder));
        assert(machine->folder != NULL);
        user_folder_open(machine->folder);
        machine->owns_folder = true;
    }
    if (machine->folder->mistake != NULL)
        user_fail(sim, NULL, "%s", machine->folder->mistake);
    return machine->folder->path;
}

bool user_machine_obtain(struct user_machine *machine)
{
    struct decree_sim *sim = machine->sim;
    char error_text[SENTENCE_BYTES];
    int error;

    if (user_failed(sim))
        return false;
    sim->opening = machine;
    error = sim->options->open(sim->options->context, sim, machine->node, &machine->given);
    sim->opening = NULL;
    machine->state = machine->given.context;
    if (error != 0) {
        user_fail(sim, NULL, "open returns %d (%s)", error, decree_error_name(error));
        return false;
    }
    if (machine_shares_state(machine)) {
        user_fail(sim, "the state is a global or local variable; allocate one in each call",
                  "open gives two machines the same context");
        return false;
    }
    machine->is_open = true;
    if (engine_check_machine(&machine->given, error_text) != 0) {
        user_fail(sim, NULL, "open makes an invalid machine: %s", error_text);
        return false;
    }
    if (machine->given.disk != NULL)
        user_disk_wrap(machine);
    else
        machine->calls = buffer_machine_streamed(&machine->given);
    if (machine_find_mistake(machine) != NULL)
        user_fail(sim, NULL, "%s", machine_find_mistake(machine));
    return !user_failed(sim);
}

void user_machine_begin(struct user_machine *machine)
{
    struct decree_position position;

    if (machine->given.disk != NULL)
        (void)user_disk_open(machine, &position);
    else
        user_machine_name_version(machine);
}

void user_machine_open(struct user_machine *machine, struct decree_sim *sim, uint32_t node)
{
    *machine = (struct user_machine){.sim = sim, .node = node};
    user_machine_make(machine);
}

void user_machine_make(struct user_machine *machine)
{
    if (user_machine_obtain(machine))
        user_machine_begin(machine);
}

void user_machine_close(struct user_machine *machine)
{
    const struct decree_sim_options *options = machine->sim->options;

    assert(machine->save == NULL && machine->load == NULL);
    user_disk_close(machine);
    if (machine->is_open && options->close != NULL)
        options->close(options->context, machine->state);
    if (machine->owns_folder) {
        user_folder_close(machine->folder);
        free(machine->folder);
    }
    machine->is_open = machine->owns_folder = false;
}

void user_machine_enter(const struct user_machine *machine)
{
    machine->sim->place = (struct user_place){machine->node, machine->step};
}

static void machine_convert(struct user_machine *machine)
{
    const struct decree_machine_versions *versions = &machine->given.versions;
    const struct user_step *step = &machine->sim->steps[++machine->step];
    int error = 0;

    if (machine->sim->is_on_disk)
        (void)user_disk_convert(machine, step[-1].version, step->version);
    else if (versions->convert != NULL)
        error = versions->convert(machine->state, step[-1].version, step->version, NULL);
    if (error != 0)
        user_fail(machine->sim, NULL, "convert returns %d (%s)", error, decree_error_name(error));
    user_machine_name_version(machine);
}

void *user_machine_apply(struct user_machine *machine)
{
    struct decree_entry entry = {.is_awaited = user_machine_takes_requests(machine)};
    const struct user_step *step;
    uint8_t *copy;
    void *result;

    if (user_failed(machine->sim))
        return NULL;
    assert(machine->step + 1 < machine->sim->step_count);
    if (machine->sim->steps[machine->step + 1].command == NULL) {
        machine_convert(machine);
        return NULL;
    }
    if (machine->sim->is_on_disk)
        return user_disk_apply(machine, &entry, 1) == 0 ? entry.result : NULL;
    step = &machine->sim->steps[++machine->step];
    if (user_machine_now_ms(machine, machine->step) != 0)
        machine->calls.tick(machine->calls.context, step->now_ms);
    if (step->is_wake_up)
        return NULL;
    copy = user_lend(step->command->data, step->command->size);
    result = machine->calls.apply(machine->calls.context, step->slot, copy, step->command->size);
    user_take_back(copy, step->command->size);
    return result;
}

void user_machine_check(const struct user_machine *machine)
{
    struct decree_sim *sim = machine->sim;

    if (sim->options->check != NULL && !user_failed(sim))
        sim->options->check(sim->options->context, sim, machine->node,
                            sim->steps[machine->step].slot, machine->state);
}

/* ---- saving ---- */

bool user_machine_save_begin(struct user_machine *machine)
{
    if (user_failed(machine->sim))
        return false;
    assert(machine->save == NULL && machine->load == NULL);
    machine->save = machine->calls.save_begin(machine->calls.context);
    machine->save_calls = 0;
    return machine->save != NULL;
}

int user_machine_save_next(struct user_machine *machine, struct byte_buffer *bytes)
{
    struct decree_sim *sim = machine->sim;
    size_t size = 0;
    int more;

    if (user_failed(sim))
        return DECREE_CLOSED;
    more = machine->calls.save_next(machine->calls.context, machine->save, sim->portion,
                                    USER_PORTION_BYTES, &size);
    if (more < 0)
        return more;
    if (more > 1)
        user_fail(sim, NULL, "save_next returns %d; it must return 1, 0 or an error", more);
    else if (size > USER_PORTION_BYTES)
        user_fail(sim, NULL, "save_next reports %zu bytes, but has room for %u", size,
                  USER_PORTION_BYTES);
    else if (bytes->size + size > SAVE_BYTES_MAX || ++machine->save_calls > SAVE_CALLS_MAX)
        user_fail(sim, "save_next never returns 0, or the state is too large for the simulator",
                  "a save does not end within 16 MiB and a million calls");
    if (user_failed(sim))
        return DECREE_CLOSED;
    byte_buffer_append(bytes, sim->portion, size);
    assert(!bytes->failed);
    memset(sim->portion, 0, size); /* The next save must not find these bytes in the buffer. */
    sim->complete_saves += more == 0;
    return more;
}

void user_machine_save_end(struct user_machine *machine)
{
    assert(machine->save != NULL);
    machine->calls.save_end(machine->calls.context, machine->save);
    machine->save = NULL;
}

bool user_machine_save(struct user_machine *machine, struct byte_buffer *bytes)
{
    int more = 1;

    if (!user_machine_save_begin(machine))
        return false;
    while (more == 1)
        more = user_machine_save_next(machine, bytes);
    user_machine_save_end(machine);
    return more == 0;
}

/* ---- loading ---- */

void user_machine_load_begin(struct user_machine *machine)
{
    if (user_failed(machine->sim))
        return;
    assert(machine->save == NULL && machine->load == NULL);
    if (machine->given.versions.loading != NULL)
        machine->given.versions.loading(machine->state, machine->loading);
    machine->load = machine->calls.load_begin(machine->calls.context);
    if (machine->load == NULL)
        user_fail(machine->sim, NULL, "load_begin returns NULL, which means that it has no memory");
}

int user_machine_load_next(struct user_machine *machine, const uint8_t *data, size_t size,
                           bool split)
{
    int error = 0;

    for (size_t at = 0; at < size && error == 0 && !user_failed(machine->sim);) {
        size_t part = split ? (size_t)random_magnitude(&machine->sim->prng, 1, size / 2 + 1) : size;
        uint8_t *copy;

        part = part < size - at ? part : size - at;
        copy = user_lend(data + at, part);
        error = machine->calls.load_next(machine->calls.context, machine->load, copy, part);
        user_take_back(copy, part);
        at += part;
    }
    if (error > 0)
        user_fail(machine->sim, NULL, "load_next returns %d; it must return 0 or an error", error);
    return user_failed(machine->sim) ? DECREE_CLOSED : error;
}

int user_machine_load_end(struct user_machine *machine, bool accept, size_t step)
{
    int error;

    if (machine->load == NULL)
        return DECREE_CLOSED;
    machine->load_step = step;
    if (accept && machine->sim->programs.newest > 1 &&
        machine->loading != machine->sim->steps[step].version)
        user_fail(machine->sim, USER_CAUSE_DECREE,
                  "a state of version %u is loaded as one of version %u",
                  machine->sim->steps[step].version, machine->loading);
    accept = accept && !user_failed(machine->sim);
    error = machine->calls.load_end(machine->calls.context, machine->load, accept);
    machine->load = NULL;
    if (accept && error == 0) {
        assert(step < machine->sim->step_count);
        machine->step = step;
        machine->has_loaded = true;
        user_machine_name_version(machine);
    }
    return user_failed(machine->sim) ? DECREE_CLOSED : error;
}
