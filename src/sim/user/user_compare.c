/* SPDX-License-Identifier: MIT */
/* user_compare.c -- compares a user's state machines with a reference, which applies each command
 * once and never restarts. */
#include "user_run.h"

#include "array.h"
#include "checksum.h"

/* All commands are replayed on a new machine up to this many times. One replay is not enough,
 * because a machine that uses random numbers may reach the expected states by chance. */
#define REPLAYS 4u

static uint64_t fingerprint_unordered(const struct byte_buffer *bytes)
{
    uint32_t counts[256] = {0};

    for (size_t at = 0; at < bytes->size; at++)
        counts[bytes->data[at]]++;
    return checksum(counts, sizeof(counts), 0);
}

/* Takes a fingerprint of the machine's state, from its digest or else from a save. During a save or
 * a load only a digest can be used, because a real node never begins a save then. */
static struct user_fingerprint fingerprint_take(struct user_machine *machine)
{
    struct user_fingerprint fingerprint = {.known = false};
    struct byte_buffer bytes = {0};

    if (user_failed(machine->sim))
        return fingerprint;
    if (machine->given.digest != NULL) {
        fingerprint.value = machine->given.digest(machine->state);
        fingerprint.known = fingerprint.value != 0;
    } else if (user_machine_can_save(machine) && machine->save == NULL && machine->load == NULL &&
               user_machine_save(machine, &bytes)) {
        fingerprint.known = true;
        fingerprint.value = checksum(bytes.data, bytes.size, 0);
        fingerprint.unordered = fingerprint_unordered(&bytes);
    }
    byte_buffer_release(&bytes);
    return fingerprint;
}

static bool fingerprints_differ(struct user_fingerprint a, struct user_fingerprint b)
{
    return a.known && b.known && a.value != b.value;
}

/* ---- the reference ---- */

static struct user_step *reference_add_step(struct decree_sim *sim)
{
    ARRAY_EXTEND(sim->steps, sim->step_capacity, sim->step_count + 1);
    sim->steps[sim->step_count] = (struct user_step){.slot = 0};
    return &sim->steps[sim->step_count++];
}

/* Takes the reference machine's fingerprint twice, and fails the run if the two differ. If an
 * unstable fingerprint went unnoticed here, the next comparison would fail and report a wrong
 * cause. */
static struct user_fingerprint reference_fingerprint(struct decree_sim *sim)
{
    struct user_fingerprint first = fingerprint_take(&sim->reference);

    if (!fingerprints_differ(first, fingerprint_take(&sim->reference)))
        return first;
    if (sim->reference.given.digest != NULL)
        user_fail(sim, "digest changes the state, or depends on more than the state",
                  "two digests in a row differ");
    else
        user_fail(
            sim,
            "saving changes the state, or writes a time or uninitialised padding. If the bytes may differ, set the machine's digest",
            "two saves in a row differ");
    return first;
}

void user_reference_open(struct decree_sim *sim)
{
    struct user_step *step = reference_add_step(sim);

    sim->reference = (struct user_machine){.sim = sim};
    if (user_machine_obtain(&sim->reference)) {
        sim->is_on_disk = sim->reference.given.disk != NULL;
        user_programs_read(sim);
        step->version = sim->programs.oldest;
        user_machine_begin(&sim->reference);
    }
    step->fingerprint = reference_fingerprint(sim);
    user_clock_note_step(sim);
}

void user_reference_apply(struct decree_sim *sim, decree_slot slot, const uint8_t *data,
                          uint32_t size, uint32_t place)
{
    struct user_step *step = reference_add_step(sim);

    step->slot = slot;
    step->version = step[-1].version;
    step->history = sim->next_history;
    step->now_ms = sim->clock.next_ms;
    step->is_wake_up = sim->clock.next_is_wake_up;
    step->command = decree_value_copy(data, size);
    assert(step->command != NULL);
    step->place = place;
    step->result_sum = user_result_sum(&sim->reference, user_machine_apply(&sim->reference));
    step->fingerprint = reference_fingerprint(sim);
    user_clock_note_step(sim);
}

void user_reference_switch(struct decree_sim *sim, decree_slot slot, uint32_t version)
{
    struct user_step *step = reference_add_step(sim);

    *step = (struct user_step){.slot = slot, .version = version, .history = sim->next_history};
    (void)user_machine_apply(&sim->reference);
    step->fingerprint = reference_fingerprint(sim);
    user_clock_note_step(sim);
}

void user_reference_close(struct decree_sim *sim)
{
    user_machine_close(&sim->reference);
    for (size_t i = 0; i < sim->step_count; i++)
        decree_value_unref(sim->steps[i].command);
    free(sim->steps);
}

/* ---- comparisons ---- */

/* Replays the run's commands up to `step` on new machines, without any load or restart. Returns
 * true if all their states equal those of sim->reference, the machine that defines the expected
 * states. */
static bool compare_replays_match(struct decree_sim *sim, size_t step)
{
    bool differs = false;

    for (unsigned i = 0; i < REPLAYS && !differs; i++) {
        struct user_machine spare;

        user_machine_open(&spare, sim, 0);
        while (!user_failed(sim)) {
            differs = fingerprints_differ(fingerprint_take(&spare),
                                          sim->steps[spare.step].fingerprint);
            if (differs || spare.step == step)
                break;
            (void)user_machine_apply(&spare);
        }
        user_machine_close(&spare);
    }
    return !differs;
}

static const char *compare_blame(const struct user_machine *machine, const char *cause)
{
    bool is_switch = machine->step > 0 && machine->sim->steps[machine->step].command == NULL;

    if (machine->is_old && compare_replays_match(machine->sim, machine->step))
        return "this machine is of the old program. Under that program's versions, the new one must apply, save and digest exactly as the old one does";
    if (cause != NULL && compare_replays_match(machine->sim, machine->step))
        return cause;
    if (is_switch)
        return "convert is not deterministic: it uses a clock, random numbers, an address, the node's number, a global variable or uninitialised memory";
    if (machine->step == 0)
        return "open makes different first states: they hold a time, a random number, an address, "
               "the node's number, a global variable or uninitialised memory";
    return "apply is not deterministic: it uses a clock, random numbers, an address, the node's "
           "number, a global variable or uninitialised memory";
}

void user_compare(struct user_machine *machine, const char *when, const char *cause)
{
    struct decree_sim *sim = machine->sim;
    struct user_fingerprint found = fingerprint_take(machine);
    struct user_fingerprint expected = sim->steps[machine->step].fingerprint;
    bool by_digest = sim->reference.given.digest != NULL;
    char text[USER_TEXT_BYTES];

    sim->result->comparisons += found.known && expected.known;
    if (!fingerprints_differ(found, expected)) {
        user_clock_compare(machine, when);
        return;
    }
    snprintf(text, sizeof(text), "%s%s",
             !by_digest && found.unordered == expected.unordered
                 ? "the same bytes are saved in another order. If the order means nothing, as in a "
                   "hash table, set the machine's digest. Otherwise, "
                 : "",
             compare_blame(machine, cause));
    user_fail(sim, text, "%s, the %s of a machine that has applied the same commands", when,
              by_digest ? "digest differs from that" : "saved bytes differ from those");
}

void user_try_later(struct decree_sim *sim)
{
    struct user_machine spare;

    if (user_failed(sim))
        return;
    user_clock_await_second();
    user_machine_open(&spare, sim, 0);
    while (!user_failed(sim) && spare.step + 1 < sim->step_count) {
        (void)user_machine_apply(&spare);
        user_machine_enter(&spare);
        if (fingerprints_differ(fingerprint_take(&spare), sim->steps[spare.step].fingerprint))
            user_fail(
                sim,
                "the machine reads a clock of its own; take the time from tick, or on disk from the entries",
                "a replay in a later second ends in another state");
    }
    user_machine_close(&spare);
}
