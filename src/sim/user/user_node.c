/* SPDX-License-Identifier: MIT */
/* user_node.c -- runs a user's state machine in a simulated node (sim_app.h). A saved state is:
 *
 *     step u64 | size of the host's part u64 | the host's part | the user's part
 *
 * The host's part is the simulator's own state (sim_state.h).
 *
 * Commands should also be applied in the middle of a save. But a small state would be saved before
 * the next command comes. So a save pauses for some turns of the engine, until the machine has
 * applied a command.
 */
#include "user_run.h"

#include <inttypes.h>

#include "bytes.h"
#include "sim_witness.h"

#define HEADER_BYTES 16u
/* A save pauses until the machine applies more commands, to test applies in the middle of a save.
 * It pauses for at most this many turns in all. */
#define IDLE_TURNS_MAX 200u
/* A save begins with one call of save_next in each turn. After every SINGLE_CALLS calls, it makes
 * one more in each turn, so that a long save comes to an end. */
#define SINGLE_CALLS 16u

struct app_save {
    /* `head` has the first three fields of the saved state, as the top of this file shows them.
     * `user` has the fourth, which the user's machine writes. */
    struct byte_buffer head, user;
    size_t given; /* how many bytes of `head` and `user` the engine has got */
    size_t step, awaited_step;
    /* The save pauses until the machine has reached awaited_step, so that commands are applied in
     * its middle. It may pause for this many more turns. */
    uint64_t idle_turns;
    bool complete;
};

/* ---- saving ---- */

static void app_save_head(const struct user_node *app, struct byte_buffer *head)
{
    const struct decree_machine *host = &app->host;
    void *save = host->save_begin(host->context);
    struct writer writer;

    byte_buffer_append(head, (uint8_t[HEADER_BYTES]){0}, HEADER_BYTES);
    for (int more = 1; more == 1;) {
        uint8_t *dest = byte_buffer_reserve(head, USER_PORTION_BYTES);
        size_t size = 0;

        assert(dest != NULL);
        more = host->save_next(host->context, save, dest, USER_PORTION_BYTES, &size);
        byte_buffer_grew(head, size);
    }
    host->save_end(host->context, save);
    writer_init(&writer, head->data, HEADER_BYTES);
    write_u64(&writer, app->machine.step);
    write_u64(&writer, head->size - HEADER_BYTES);
}

static void *app_save_begin(void *context)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;
    struct app_save *save;

    user_machine_enter(machine);
    user_expect_version(app);
    user_try_state(machine);
    user_trace(sim, machine->node, "save_begin at slot %" PRIu64, sim->steps[machine->step].slot);
    machine->has_saved = true;
    app->refuses = !user_machine_save_begin(machine);
    if (app->refuses) {
        user_trace(sim, machine->node, "the machine refuses to save");
        return NULL;
    }
    save = malloc(sizeof(*save));
    assert(save != NULL);
    *save = (struct app_save){.step = machine->step, .idle_turns = IDLE_TURNS_MAX};
    save->awaited_step = machine->step + (size_t)prng_below(&sim->prng, 3);
    app_save_head(app, &save->head);
    return save;
}

/* Calls the user's save_next, and returns its result. But to have commands applied in the middle of
 * the save, this function may first pause: it returns 1 until the machine has reached awaited_step,
 * or idle_turns are used up. */
static int app_save_turn(struct user_machine *machine, struct app_save *save)
{
    int more = 1;

    if (machine->step < save->awaited_step && save->idle_turns > 0) {
        save->idle_turns--;
        return 1;
    }
    user_machine_enter(machine);
    user_trace(machine->sim, machine->node, "save_next from byte %zu", save->user.size);
    for (uint32_t calls = 1 + machine->save_calls / SINGLE_CALLS; calls > 0 && more == 1; calls--)
        more = user_machine_save_next(machine, &save->user);
    save->awaited_step = machine->step + (size_t)prng_below(&machine->sim->prng, 2);
    return more;
}

static size_t app_save_give(struct app_save *save, uint8_t *data, size_t size)
{
    bool in_head = save->given < save->head.size;
    const struct byte_buffer *bytes = in_head ? &save->head : &save->user;
    size_t at = in_head ? save->given : save->given - save->head.size;
    size_t part = bytes->size - at < size ? bytes->size - at : size;

    if (part > 0)
        memcpy(data, bytes->data + at, part);
    save->given += part;
    return part;
}

static int app_save_next(void *context, void *saving, uint8_t *data, size_t size, size_t *ret_size)
{
    struct user_node *app = context;
    struct app_save *save = saving;
    int more = save->complete ? 0 : app_save_turn(&app->machine, save);

    app->refuses = more < 0;
    if (more < 0)
        return more;
    save->complete = more == 0;
    *ret_size = app_save_give(save, data, size);
    return !save->complete || save->given < save->head.size + save->user.size;
}

static void app_save_end(void *context, void *saving)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;
    struct decree_sim *sim = machine->sim;
    struct app_save *save = saving;

    user_machine_enter(machine);
    user_trace(sim, machine->node, "save_end, %s with %zu bytes",
               save->complete ? "complete" : "abandoned", save->user.size);
    user_machine_save_end(machine);
    user_compare(
        machine, "after save_end",
        machine->has_loaded
            ? "applies during a save are lost, or use a field that the last load has not set"
            : "applies during a save are lost, work differently, or use the node's number");
    sim->result->saves += save->complete;
    if (save->complete && machine->step != save->step)
        user_try_slow_save(sim, &save->user, save->step);
    byte_buffer_release(&save->head);
    byte_buffer_release(&save->user);
    free(save);
}

static uint64_t app_save_size(void *context)
{
    const struct user_machine *machine = &((struct user_node *)context)->machine;

    if (machine->calls.save_size == NULL || user_failed(machine->sim))
        return 0;
    user_machine_enter(machine);
    return machine->calls.save_size(machine->calls.context);
}

/* ---- loading; the pointer of a load is a struct byte_buffer for the header and the host's part ---- */

#define LOAD_CAUSE \
    "the load depends on the present state, on applies between its calls, or on the sizes of portions"

static void app_load_judge(struct decree_sim *sim, const char *function, int error)
{
    if (error != 0)
        user_fail(sim, LOAD_CAUSE, "%s returns %d (%s) for bytes that save_next wrote", function,
                  error, decree_error_name(error));
}

static void *app_load_begin(void *context)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;
    struct byte_buffer *head = calloc(1, sizeof(*head));

    assert(head != NULL);
    user_machine_enter(machine);
    user_trace(machine->sim, machine->node, "load_begin");
    user_machine_load_begin(machine);
    return head;
}

static size_t app_head_missing(const struct byte_buffer *head)
{
    struct reader reader;

    if (head->size < HEADER_BYTES)
        return HEADER_BYTES - head->size;
    reader_init(&reader, head->data, head->size);
    (void)read_u64(&reader);
    return HEADER_BYTES + (size_t)read_u64(&reader) - head->size;
}

/* An error of the user's machine has already failed the run, so it is not returned to the
 * engine. */
static int app_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;
    struct byte_buffer *head = load;

    while (size > 0 && app_head_missing(head) > 0) {
        size_t missing = app_head_missing(head), part = missing < size ? missing : size;

        byte_buffer_append(head, data, part);
        assert(!head->failed);
        data += part;
        size -= part;
    }
    user_machine_enter(machine);
    app_load_judge(machine->sim, "load_next", user_machine_load_next(machine, data, size, true));
    return 0;
}

static int app_load_accept(struct user_node *app, const struct byte_buffer *head)
{
    const struct decree_machine *host = &app->host;
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;
    void *load = host->load_begin(host->context);
    struct reader reader;
    size_t step;

    reader_init(&reader, head->data, head->size);
    step = (size_t)read_u64(&reader);
    assert(load != NULL && app_head_missing(head) == 0 && step < sim->step_count);
    sim->place.step = step;
    user_trace(sim, machine->node, "load_end with the state of slot %" PRIu64,
               sim->steps[step].slot);
    app_load_judge(sim, "load_end", user_machine_load_end(machine, true, step));
    sim->result->loads++;
    user_compare(machine, "after a load", LOAD_CAUSE);
    user_machine_check(machine);
    if (head->size > HEADER_BYTES)
        (void)host->load_next(host->context, load, head->data + HEADER_BYTES,
                              head->size - HEADER_BYTES);
    return host->load_end(host->context, load, true);
}

static int app_load_end(void *context, void *load, bool accept)
{
    struct user_node *app = context;
    struct user_machine *machine = &app->machine;
    int error = 0;

    user_machine_enter(machine);
    if (accept) {
        error = app_load_accept(app, load);
    } else {
        user_trace(machine->sim, machine->node, "load_end, dropped");
        (void)user_machine_load_end(machine, false, 0);
        user_compare(machine, "after a dropped load",
                     "the load changes the present state, or loses applies between its calls");
    }
    byte_buffer_release(load);
    free(load);
    return error;
}

/* Sets the functions that save and load; the context is a struct user_node. */
static void user_node_add_saving(struct decree_machine *machine)
{
    machine->save_begin = app_save_begin;
    machine->save_next = app_save_next;
    machine->save_end = app_save_end;
    machine->save_size = app_save_size;
    machine->load_begin = app_load_begin;
    machine->load_next = app_load_next;
    machine->load_end = app_load_end;
}

/* ---- start, apply, stop ---- */

/* Checks that the machine's next command or version switch is the one that the reference machine
 * had in this slot. Otherwise it fails the run, and returns false. */
static bool app_expect_step(struct user_machine *machine, decree_slot slot, bool is_switch)
{
    const struct user_step *step = &machine->sim->steps[machine->step + 1];

    if (step->slot != slot || (step->command == NULL) != is_switch)
        user_fail(machine->sim, USER_CAUSE_DECREE, "the machine gets slot %" PRIu64 " out of turn",
                  slot);
    return !user_failed(machine->sim);
}

static int app_convert(void *context, uint32_t from, uint32_t to, const struct decree_position *)
{
    struct user_machine *machine = &((struct user_node *)context)->machine;
    struct decree_sim *sim = machine->sim;
    const struct sim_node *node = sim_cluster_node(sim->cluster, machine->node);
    decree_slot slot = engine_applied(node->engine) + 1;

    if (user_failed(sim))
        return 0;
    user_machine_enter(machine);
    user_trace(sim, machine->node, "convert at slot %" PRIu64 " from version %u to %u", slot, from,
               to);
    if (machine->save != NULL || from != sim->steps[machine->step].version)
        user_fail(sim, USER_CAUSE_DECREE,
                  "convert is called during a save, or from a wrong version");
    if (user_failed(sim))
        return 0;
    sim->place.step = machine->step + 1;
    if (machine->step + 1 == sim->step_count) {
        user_reference_switch(sim, slot, to);
        user_upgrade_on_switch(sim, node, to);
    }
    if (!app_expect_step(machine, slot, true))
        return 0;
    (void)user_machine_apply(machine);
    user_compare(machine, "after convert",
                 "convert uses a field that is not saved, or not rebuilt by a load");
    user_machine_check(machine);
    return 0;
}

void user_node_start(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct user_node *app = &sim->nodes[node->id];

    assert(!app->machine.is_open);
    sim->cluster = node->cluster;
    sim->place = (struct user_place){.node = node->id};
    *app = (struct user_node){.host = sim_state_machine(node)};
    app->machine = (struct user_machine){
        .sim = sim, .node = node->id, .is_old = user_upgrade_start(sim, node, app_convert)};
    user_trace(sim, node->id, "open");
    user_machine_make(&app->machine);
    user_compare(&app->machine, "after open", NULL);
}

void user_node_stop(void *context, struct sim_node *node)
{
    struct user_machine *machine = &((struct decree_sim *)context)->nodes[node->id].machine;

    user_machine_enter(machine);
    user_machine_close(machine);
}

/* Returns the likely cause of a wrong state, or NULL. It assumes that the user's apply function
 * is deterministic. */
static const char *app_suspect(const struct user_machine *machine)
{
    if (machine->has_loaded)
        return "this machine has loaded a state: apply uses a field that is not saved, or not "
               "rebuilt by the load, or the order of a hash table";
    if (machine->has_saved)
        return "apply works differently during or after a save, or uses the node's number";
    return NULL;
}

/* `data` is NULL for a wake-up. */
static void app_apply_command(struct user_node *app, decree_slot slot, const uint8_t *data,
                              uint32_t size)
{
    struct user_machine *machine = &app->machine;
    struct decree_sim *sim = machine->sim;
    size_t step = machine->step + 1;
    char text[USER_COMMAND_TEXT_BYTES];

    user_machine_enter(machine);
    if (user_traces(sim))
        user_trace(sim, machine->node, "apply slot %" PRIu64 ": %s", slot,
                   data != NULL ? user_describe(sim, data, size, text) : "a wake-up");
    sim->place.step = step;
    if (step == sim->step_count) {
        user_clock_on_decision(sim, sim_cluster_node(sim->cluster, machine->node), data == NULL);
        user_reference_apply(sim, slot, data != NULL ? data : (const uint8_t *)"", size, 0);
    }
    user_expect_version(app);
    if (!app_expect_step(machine, slot, false))
        return;
    user_clock_expect(machine, step, app->ticked_ms, data == NULL);
    app->ticked_ms = 0;
    app->result = user_machine_apply(machine);
    sim->result->applies++;
    sim->result->applies_during_saves += machine->save != NULL;
    user_compare(machine, "after apply", app_suspect(machine));
    user_machine_check(machine);
}

static void *app_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct user_node *app = context;
    void *result = app->host.apply(app->host.context, slot, data, size);

    if (!user_failed(app->machine.sim))
        app_apply_command(app, slot, data + SIM_MACHINE_COMMAND_BYTES,
                          size - SIM_MACHINE_COMMAND_BYTES);
    return user_machine_takes_requests(&app->machine.sim->reference)
               ? user_result_copy(app, *(const uint64_t *)result, slot)
               : result;
}

static void app_tick(void *context, uint64_t now_ms)
{
    struct user_node *app = context;
    struct decree_sim *sim = app->machine.sim;
    const struct sim_node *node = sim_cluster_node(sim->cluster, app->machine.node);

    app->ticked_ms = now_ms;
    if (!user_failed(sim) &&
        sim_witness_is_wake_up(node, &node->history.decisions[node->history.count - 1]))
        app_apply_command(app, engine_applied(node->engine), NULL, 0);
}

struct decree_machine user_node_machine(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct decree_machine machine = {.context = &sim->nodes[node->id], .apply = app_apply};

    if (user_machine_can_save(&sim->reference))
        user_node_add_saving(&machine);
    if (user_machine_takes_requests(&sim->reference))
        machine.result_size = user_result_copy_size;
    if (user_machine_uses_time(&sim->nodes[node->id].machine)) {
        machine.tick = app_tick;
        machine.wake_at = user_clock_wake_at;
    }
    return machine;
}
