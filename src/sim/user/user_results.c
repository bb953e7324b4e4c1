/* SPDX-License-Identifier: MIT */
/* user_results.c -- carries the results of a user's machine through requests (sim_requests.h), and compares them with
 * those of the reference machine. */
#include "user_run.h"

#include <inttypes.h>

#include "checksum.h"
#include "engine_annex.h"

#define RESULT_CAUSE \
    "result_size counts bytes that apply has not written, or the result holds a pointer, uninitialised padding or a text's old end, or depends on a clock, random numbers or the node"
#define RECALL_CAUSE \
    "apply must store the result of each entry with a place, awaited or not; it belongs to the state that is saved and synced"

bool user_machine_takes_requests(const struct user_machine *machine)
{
    return engine_takes_requests(&machine->given, machine->given.disk);
}

static size_t results_size(const struct user_machine *machine, const void *result)
{
    size_t size = result == nullptr || machine->given.result_size == nullptr
                      ? 0
                      : machine->given.result_size(machine->state, result);

    if (size <= DECREE_RESULT_BYTES_MAX)
        return size;
    user_fail(machine->sim, nullptr, "result_size returns %zu, but a node keeps at most %u bytes",
              size, DECREE_RESULT_BYTES_MAX);
    return 0;
}

static uint64_t results_sum(const void *result, size_t size)
{
    return result == nullptr ? 0 : checksum(result, size, 0);
}

uint64_t user_result_sum(const struct user_machine *machine, const void *result)
{
    return user_machine_takes_requests(machine) && !user_failed(machine->sim)
               ? results_sum(result, results_size(machine, result))
               : 0;
}

struct user_answer user_answer_of(const struct user_machine *machine, size_t step, void *result)
{
    const struct user_step *known = &machine->sim->steps[step];

    if (user_result_sum(machine, result) != known->result_sum) {
        machine->sim->place = (struct user_place){machine->node, step};
        user_fail(machine->sim, RESULT_CAUSE,
                  "the result differs from that of a machine that has applied the same commands");
    }
    return (struct user_answer){{known->previous, known->slot}, .step = step, .result = result};
}

/* ---- a machine in memory ---- */

void *user_result_copy(struct user_node *app, uint64_t previous, decree_slot slot)
{
    struct user_machine *machine = &app->machine;
    struct user_answer answer = {};
    uint8_t *dest;

    if (!user_failed(machine->sim)) {
        answer = user_answer_of(machine, machine->step, app->result);
        answer.size = results_size(machine, app->result);
    }
    answer.head = (struct sim_answer){previous, slot};
    byte_buffer_reset(&machine->sim->answer_bytes, SIZE_MAX);
    dest = byte_buffer_reserve(&machine->sim->answer_bytes, sizeof(answer) + answer.size);
    assert(dest != nullptr);
    memcpy(dest, &answer, sizeof(answer));
    if (answer.size > 0)
        memcpy(dest + sizeof(answer), app->result, answer.size);
    /* The pointer must not get into a checkpoint, whose bytes decide what a fault hits. */
    ((struct user_answer *)(void *)dest)->is_copied = app->result != nullptr;
    ((struct user_answer *)(void *)dest)->result = nullptr;
    return dest;
}

size_t user_result_copy_size(void *, const void *result)
{
    return sizeof(struct user_answer) + ((const struct user_answer *)result)->size;
}

/* ---- a machine on disk ---- */

int user_result_recall(void *context, uint32_t place, void **ret_result)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;
    size_t step = machine->step;
    void *result = nullptr;

    while (step > 0 && sim->steps[step].place != place)
        step--;
    sim->place = (struct user_place){machine->node, step};
    user_trace(sim, machine->node, "recall at place %" PRIu32, place);
    machine->cause = RECALL_CAUSE;
    if (user_disk_recall(machine, place, &result) == 0 &&
        user_result_sum(machine, result) != sim->steps[step].result_sum)
        user_fail(sim, RECALL_CAUSE, "recall returns another result than apply has");
    machine->cause = nullptr;
    if (user_failed(sim))
        return DECREE_CLOSED;
    app->disk.recalled = user_answer_of(machine, step, result);
    *ret_result = &app->disk.recalled;
    return 0;
}

/* ---- clients ---- */

void user_result_arrives(void *context, unsigned node, const struct sim_answer *head)
{
    struct decree_sim *sim = context;
    const struct user_answer *answer = (const struct user_answer *)(const void *)head;

    sim->answer = answer->is_copied ? (void *)(uintptr_t)(answer + 1) : answer->result;
    if (user_failed(sim))
        return;
    sim->place = (struct user_place){node, answer->step};
    sim->result->repeated += sim->steps[answer->step].is_answered;
    sim->steps[answer->step].is_answered = true;
    if (!sim->is_on_disk &&
        results_sum(sim->answer, answer->size) != sim->steps[answer->step].result_sum)
        user_fail(sim, USER_CAUSE_DECREE, "a client gets other bytes than apply has returned");
}
