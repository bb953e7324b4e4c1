/* SPDX-License-Identifier: MIT */
/* user_trials.c -- tests a machine's load function, by loading a saved state into spare
 * machines.
 *
 * When a node's load goes wrong, there are many possible causes. So each trial adds only one
 * difficulty to the trials before it, and the first trial that fails shows the cause.
 */
#include "user_run.h"

#include <inttypes.h>

#define OLDER_STEPS_MAX 24u
#define LAST_TRIES 100u

struct trial {
    bool split;   /* The bytes come in small portions. */
    bool older;   /* The machine has applied some commands before the load. */
    bool dropped; /* load_end is told to discard the loaded state. */
    bool cut;     /* The last bytes are missing. */
    bool is_old;  /* The machine belongs to the old program of an upgrade. */
    const char *name, *cause;
};

static const struct trial trials[] = {
    {.name = "a load into a new machine",
     .cause = "the save or the load forgets a field, or they disagree about the format"},
    {.split = true,
     .name = "a load in small portions",
     .cause = "load_next cannot take portions of any size; a portion may end within a field"},
    {.older = true,
     .name = "a load over an older state",
     .cause = "the load keeps a part of the present state; load_end must replace all of it"},
    {.older = true,
     .dropped = true,
     .name = "a dropped load",
     .cause =
         "the load changes the present state before load_end, or ignores that accept is false"},
    {.older = true,
     .cut = true,
     .name = "a load of incomplete bytes",
     .cause = "load_end changes the present state although it returns an error"},
    {.is_old = true,
     .name = "a load into the old program",
     .cause = "before the switch, the new program must save in the form that the old one loads"},
};

static int trial_load(const struct trial *trial, struct user_machine *spare,
                      const struct byte_buffer *bytes, size_t step)
{
    size_t size = bytes->size;
    int error, end_error;

    if (trial->cut && size > 0)
        size = (size_t)prng_below(&spare->sim->prng, size);
    spare->loading = spare->sim->steps[step].version;
    user_machine_load_begin(spare);
    error = user_machine_load_next(spare, bytes->data, size, trial->split);
    end_error = user_machine_load_end(spare, error == 0 && !trial->dropped, step);
    return error != 0 || trial->dropped ? error : end_error;
}

static void trial_run(const struct trial *trial, struct decree_sim *sim,
                      const struct byte_buffer *bytes, size_t step)
{
    size_t older_max = step < OLDER_STEPS_MAX ? step : OLDER_STEPS_MAX;
    size_t older = trial->older ? (size_t)prng_below(&sim->prng, older_max + 1) : 0;
    struct user_machine spare = {.sim = sim, .is_old = trial->is_old};
    char when[USER_TEXT_BYTES];
    int error;

    user_machine_make(&spare);
    for (size_t i = 0; i < older; i++)
        (void)user_machine_apply(&spare);
    error = trial_load(trial, &spare, bytes, step);
    snprintf(when, sizeof(when), "after %s", trial->name);
    if (error != 0 && !trial->cut)
        user_fail(sim, trial->cause, "%s returns %d (%s) for the %zu bytes that save_next wrote",
                  trial->name, error, decree_error_name(error), bytes->size);
    /* If the machine accepts a state that was cut short, the result is not compared, because the
     * remaining bytes may be a valid state by themselves. */
    else if (error != 0 || !trial->cut)
        user_compare(&spare, when, trial->cause);
    user_machine_close(&spare);
}

/* Returns true if the trial applies to this machine. A machine on disk is not tried with a state
 * that is cut short, because a real node checks the bytes before it passes them to such a
 * machine. */
static bool trial_is_due(const struct trial *trial, const struct user_machine *machine)
{
    const struct decree_sim *sim = machine->sim;

    if (trial->is_old)
        return sim->programs.old_newest < sim->programs.newest &&
               sim->steps[machine->step].version <= sim->programs.old_newest;
    return !trial->cut || !sim->is_on_disk;
}

void user_try_state(struct user_machine *machine)
{
    struct decree_sim *sim = machine->sim;
    struct byte_buffer bytes = {0};
    bool saved;

    user_trace(sim, machine->node, "spare machines load the state of slot %" PRIu64,
               sim->steps[machine->step].slot);
    saved = user_machine_save(machine, &bytes);
    user_compare(machine, "after a save", "saving changes the state");
    for (size_t i = 0; saved && i < sizeof(trials) / sizeof(trials[0]); i++)
        if (trial_is_due(&trials[i], machine))
            trial_run(&trials[i], sim, &bytes, machine->step);
    byte_buffer_release(&bytes);
}

/* A machine may refuse a save if it cannot save at that moment (node.h). In a short run, it may by
 * chance have refused all of the few saves. In that case a temporary instance of the machine goes
 * through the run's states, and tries to save each one. */
void user_try_at_end(struct decree_sim *sim)
{
    struct user_machine spare;

    user_try_state(&sim->reference);
    if (sim->complete_saves > 0)
        return;
    user_machine_open(&spare, sim, 0);
    for (size_t next = 1; next < sim->step_count + LAST_TRIES && sim->complete_saves == 0; next++) {
        if (next < sim->step_count)
            (void)user_machine_apply(&spare);
        user_try_state(&spare);
    }
    user_machine_close(&spare);
    if (sim->complete_saves == 0)
        user_fail(sim, "save_begin always returns NULL, or save_next an error",
                  "the machine refuses to save throughout the run");
}

void user_try_slow_save(struct decree_sim *sim, const struct byte_buffer *bytes, size_t step)
{
    char name[USER_COMMAND_TEXT_BYTES];
    struct trial trial = {
        .name = name,
        .cause = "later applies leak into the save; save_next must write the state as it was at "
                 "save_begin"};

    snprintf(name, sizeof(name), "a load of the save that began at slot %" PRIu64,
             sim->steps[step].slot);
    trial_run(&trial, sim, bytes, step);
}
