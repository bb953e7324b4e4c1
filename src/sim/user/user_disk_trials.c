/* SPDX-License-Identifier: MIT */
/* user_disk_trials.c -- tests a user's machine on disk by means of spare instances of it. A
 * spare instance opens the files that a crash would leave, or applies commands during a save. */
#include "user_run.h"

#include <inttypes.h>

#define CAUSE_NO_FSYNC                                                                            \
    "no fsync has reached the simulator. Call it, and define fsync and fdatasync in the test as " \
    "decree/sim.h shows"
#define CAUSE_NOT_DURABLE                                                                        \
    "sync leaves something out: bytes in a buffer, a file without fsync, or the folder without " \
    "fsync after a file was made or renamed. Or the position is not stored with each command. "  \
    "Or open trusts a torn write, or leaves it in place"
#define CAUSE_NOT_ATOMIC                                                                          \
    "state and position are not stored in one atomic step, or open trusts a torn write. A crash " \
    "keeps any part of what was written since the last fsync, also of a file that was renamed"
#define CAUSE_NOT_CLEANED \
    "open leaves the remains of a crash in place, or keeps a field of the open before"

int user_disk_reopen(struct user_machine *machine, size_t durable_step, const char *when,
                     struct decree_position *ret_position)
{
    struct decree_sim *sim = machine->sim;
    const char *cause = machine->cause != NULL ? machine->cause : CAUSE_NOT_ATOMIC;
    char text[USER_TEXT_BYTES];
    uint64_t fsyncs = 0;

    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        fsyncs += sim->nodes[id].disk.folder.fsyncs;
    (void)snprintf(text, sizeof(text), "%s, ", when);
    machine->when = text;
    machine->cause = cause;
    if (user_disk_open(machine, ret_position) == 0 && machine->step < durable_step)
        user_fail(sim, fsyncs == 0 ? CAUSE_NO_FSYNC : CAUSE_NOT_DURABLE,
                  "%s, open returns slot %" PRIu64 ", but slot %" PRIu64 " was synced", when,
                  ret_position->slot, sim->steps[durable_step].slot);
    machine->when = "";
    machine->cause = NULL;
    user_compare(machine, when, cause);
    return user_failed(sim) ? DECREE_CLOSED : 0;
}

/* Opens `files`, which a crash has left, in a temporary instance of the user's machine. One open
 * does not show that the machine has cleaned up after the crash. So the instance must then apply a
 * command, close, and open its files a second time. */
void user_try_crash(const struct user_machine *machine, struct folder_model *files,
                    size_t durable_step, const char *when)
{
    struct decree_sim *sim = machine->sim;
    struct user_machine spare = {.sim = sim};
    struct decree_position position;
    struct user_folder folder;

    user_folder_open(&folder);
    user_folder_restore(&folder, files);
    user_disk_make(&spare, &folder);
    spare.owner = machine->owner;
    if (user_disk_reopen(&spare, durable_step, when, &position) == 0 &&
        spare.step + 1 < sim->step_count) {
        (void)user_machine_apply(&spare);
        (void)user_disk_sync(&spare);
        user_disk_close(&spare);
        spare.cause = CAUSE_NOT_CLEANED;
        (void)user_disk_reopen(&spare, 0, "at the second start after a crash", &position);
        if (!user_failed(sim) && position.slot == 0)
            user_fail(sim, CAUSE_NOT_CLEANED, "the second start after a crash finds nothing");
    }
    user_machine_close(&spare);
    user_folder_close(&folder);
}

/* Saves a spare machine while it applies commands. The nodes' own saves seldom test this,
 * because they mostly end before the next command comes. */
void user_try_busy_save(struct decree_sim *sim)
{
    size_t step = (size_t)prng_below(&sim->prng, sim->step_count);
    struct byte_buffer bytes = {0};
    struct user_machine spare;
    int more = DECREE_CLOSED;

    user_machine_open(&spare, sim, 0);
    while (spare.step < step && !user_failed(sim))
        (void)user_machine_apply(&spare);
    if (user_machine_save_begin(&spare)) {
        do {
            for (unsigned i = 0; i < 3 && spare.step + 1 < sim->step_count &&
                                 sim->steps[spare.step + 1].command != NULL;
                 i++)
                (void)user_machine_apply(&spare);
            (void)user_disk_sync(&spare);
        } while ((more = user_machine_save_next(&spare, &bytes)) == 1);
        user_machine_save_end(&spare);
        user_compare(&spare, "after save_end", "applies during a save are lost");
    }
    user_machine_close(&spare);
    if (more == 0)
        user_try_slow_save(sim, &bytes, step);
    byte_buffer_release(&bytes);
}
