/* SPDX-License-Identifier: MIT */
/* user_disk.c -- makes all calls to a user's state machine that keeps its state on disk. An error
 * fails the run. So does an open that returns a position (struct decree_position, which names the
 * last applied slot) that the machine was never given.
 *
 * This file also wraps such a machine in the interface of an in-memory machine. So the comparisons
 * in user_compare.c and the tests of loads in user_trials.c can handle both kinds.
 */
#include "user_run.h"

#include <inttypes.h>

#define SPARE_OWNER UINT64_C(0x5eed5eed5eed5eed)

struct decree_position user_disk_position(const struct user_machine *machine, size_t step)
{
    const struct user_step *known = &machine->sim->steps[step];

    return (struct decree_position){known->slot, known->history, machine->owner};
}

static const struct decree_disk_machine *disk_enter(const struct user_machine *machine)
{
    user_folder_enter(machine->folder);
    return machine->given.disk;
}

/* Ends a call of the user's machine, and fails the run on an error. Returns 0, or CLOSED if the run
 * has failed. */
static int disk_leave(const struct user_machine *machine, const char *call, int error)
{
    struct decree_sim *sim = machine->sim;
    const char *reason = error != 0 && machine->given.disk->explain != NULL
                             ? machine->given.disk->explain(machine->state)
                             : NULL;

    user_folder_enter(NULL);
    if (machine->folder->mistake != NULL)
        user_fail(sim, NULL, "%s", machine->folder->mistake);
    if (error != 0)
        user_fail(sim, machine->cause, "%s%s returns %d (%s)", machine->when, call, error,
                  reason != NULL ? reason : decree_error_name(error));
    return user_failed(sim) ? DECREE_CLOSED : 0;
}

/* ---- open and close ---- */

static void disk_find_step(struct user_machine *machine, struct decree_position found)
{
    struct decree_sim *sim = machine->sim;
    struct decree_position known;
    size_t step = sim->step_count - 1;

    while (step > 0 && sim->steps[step].slot != found.slot)
        step--;
    known = user_disk_position(machine, step);
    machine->step = step;
    if (found.slot == 0 || memcmp(&found, &known, sizeof(known)) == 0)
        return;
    user_fail(
        sim,
        found.slot != known.slot ? machine->cause
        : found.history == known.history && found.owner != 0
            ? "the files have the position that came with a peer's bytes. Keep these bytes apart until load_end, and store the given position then"
            : "the machine stores only a part of the position; store all of its bytes. Or open trusts a torn write",
        "%sopen returns a position with slot %" PRIu64 " that the machine has never got",
        machine->when, found.slot);
}

int user_disk_open(struct user_machine *machine, struct decree_position *ret_position)
{
    int error;

    if (user_failed(machine->sim))
        return DECREE_CLOSED;
    *ret_position = (struct decree_position){.slot = 0};
    error = disk_enter(machine)->open(machine->state, ret_position);
    machine->has_files = error == 0;
    if (disk_leave(machine, "open", error) == 0)
        disk_find_step(machine, *ret_position);
    user_machine_name_version(machine);
    return user_failed(machine->sim) ? DECREE_CLOSED : 0;
}

void user_disk_close(struct user_machine *machine)
{
    if (machine->has_files && disk_enter(machine)->close != NULL)
        machine->given.disk->close(machine->state);
    user_folder_enter(NULL);
    machine->has_files = false;
}

/* ---- apply and sync ---- */

int user_disk_apply(struct user_machine *machine, struct decree_entry *entries, uint32_t count)
{
    struct decree_sim *sim = machine->sim;
    int error;

    if (user_failed(sim))
        return DECREE_CLOSED;
    assert(machine->step + count < sim->step_count);
    for (uint32_t i = 0; i < count; i++) {
        const struct decree_value *command = sim->steps[++machine->step].command;

        entries[i].position = user_disk_position(machine, machine->step);
        entries[i].data = user_lend(command->data, command->size);
        entries[i].size = command->size;
        entries[i].place = sim->steps[machine->step].place;
        entries[i].now_ms = user_machine_now_ms(machine, machine->step);
        entries[i].is_wake_up = sim->steps[machine->step].is_wake_up;
    }
    error = disk_enter(machine)->apply(machine->state, entries, count);
    for (uint32_t i = 0; i < count; i++)
        user_take_back((uint8_t *)entries[i].data, entries[i].size);
    return disk_leave(machine, "apply", error);
}

int user_disk_convert(struct user_machine *machine, uint32_t from, uint32_t to)
{
    struct decree_position position = user_disk_position(machine, machine->step);

    (void)disk_enter(machine);
    return disk_leave(machine, "convert",
                      machine->given.versions.convert(machine->state, from, to, &position));
}

int user_disk_recall(struct user_machine *machine, uint32_t place, void **ret_result)
{
    if (user_failed(machine->sim))
        return DECREE_CLOSED;
    return disk_leave(machine, "recall",
                      disk_enter(machine)->recall(machine->state, place, ret_result));
}

int user_disk_sync(struct user_machine *machine)
{
    if (user_failed(machine->sim))
        return DECREE_CLOSED;
    return disk_leave(
        machine, "sync",
        disk_enter(machine)->sync == NULL ? 0 : machine->given.disk->sync(machine->state));
}

/* ---- as a machine in memory; the context is the struct user_machine ---- */

static void *disk_save_begin(void *context)
{
    struct user_machine *machine = context;
    int error;

    machine->save_bytes = 0;
    error = disk_enter(machine)->save_begin(machine->state, &machine->save_bytes);
    (void)disk_leave(machine, "save_begin", 0);
    return error == 0 ? machine : NULL;
}

static int disk_save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct user_machine *machine = save;
    int more = disk_enter(machine)->save_next(machine->state, data, size, ret_size);

    (void)disk_leave(context, "save_next", 0);
    return more;
}

static void disk_save_end(void *context, void *save)
{
    disk_enter(save)->save_end(((struct user_machine *)save)->state);
    (void)disk_leave(context, "save_end", 0);
}

static void *disk_load_begin(void *context)
{
    struct user_machine *machine = context;
    int error = disk_enter(machine)->load_begin(machine->state);

    (void)disk_leave(machine, "load_begin", error);
    return error == 0 ? machine : NULL;
}

static int disk_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct user_machine *machine = load;
    int error = disk_enter(machine)->load_next(machine->state, data, size);

    (void)disk_leave(context, "load_next", 0);
    return error;
}

static int disk_load_end(void *context, void *load, bool accept)
{
    struct user_machine *machine = load;
    struct decree_position position = user_disk_position(machine, machine->load_step);
    int error = disk_enter(machine)->load_end(machine->state, accept ? &position : NULL);

    (void)disk_leave(context, "load_end", accept ? 0 : error);
    return error;
}

void user_disk_wrap(struct user_machine *machine)
{
    machine->owner = SPARE_OWNER;
    machine->when = "";
    machine->calls = (struct decree_machine){.context = machine,
                                             .save_begin = disk_save_begin,
                                             .save_next = disk_save_next,
                                             .save_end = disk_save_end,
                                             .load_begin = disk_load_begin,
                                             .load_next = disk_load_next,
                                             .load_end = disk_load_end};
}

void user_disk_make(struct user_machine *machine, struct user_folder *folder)
{
    machine->folder = folder;
    if (disk_leave(machine, "open", 0) == 0)
        (void)user_machine_obtain(machine);
}
