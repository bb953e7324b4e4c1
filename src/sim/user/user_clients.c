/* SPDX-License-Identifier: MIT */
/* user_clients.c -- connects the simulated clients (workload.h) with the user's callbacks.
 * `command` and `query` supply the bytes of each request, and `done` gets its outcome. */
#include "user_run.h"

#include <inttypes.h>

static const char *request_describe(const struct decree_sim *sim,
                                    const struct user_request *request, char *text)
{
    if (!request->is_query)
        return user_describe(sim, request->bytes.data, request->bytes.size, text);
    if (request->bytes.size == 0)
        return "the state";
    return user_describe_bytes(request->bytes.data, request->bytes.size, text);
}

const struct byte_buffer *user_client_request(void *context, unsigned client, bool is_read)
{
    struct decree_sim *sim = context;
    const struct decree_sim_options *options = sim->options;
    struct user_request *request = &sim->requests[client - 1];
    size_t room = options->command_bytes_max, size;
    char text[USER_COMMAND_TEXT_BYTES];
    uint8_t *data;

    request->is_query = is_read;
    request->least_step = sim->seen_step;
    request->began_ms = is_read ? 0 : user_clock_request_ms(sim);
    byte_buffer_reset(&request->bytes, SIZE_MAX);
    data = byte_buffer_reserve(&request->bytes, room);
    assert(data != NULL);
    memset(data, 0, room);
    sim->place = (struct user_place){0};
    size = (is_read ? options->query : options->command)(options->context, sim, client - 1, data,
                                                         room);
    if (size <= room)
        byte_buffer_grew(&request->bytes, size);
    else
        user_fail(sim, "the size is wrong, or the option command_bytes_max is too small",
                  "%s returns %zu bytes, but has room for %zu", is_read ? "query" : "command", size,
                  room);
    if (user_traces(sim))
        user_trace(sim, 0, "client %u %s %s", client - 1, is_read ? "reads" : "proposes",
                   request_describe(sim, request, text));
    return &request->bytes;
}

static void outcome_record(struct decree_sim *sim, const struct decree_sim_outcome *outcome)
{
    if (outcome->error == 0) {
        sim->result->queries += outcome->is_query;
        sim->result->commands += !outcome->is_query;
        user_trace(sim, outcome->node, "client %" PRIu32 " is answered at slot %" PRIu64,
                   outcome->client, outcome->slot);
        return;
    }
    sim->result->unknown += outcome->error == DECREE_LOST && !outcome->is_query;
    user_trace(sim, outcome->node, "client %" PRIu32 " gives up: %s", outcome->client,
               outcome->error == DECREE_LOST ? "outcome unknown" : "no node takes its request");
}

static void *outcome_result(const struct user_node *app, decree_slot slot)
{
    if (user_machine_takes_requests(&app->machine))
        return app->machine.sim->answer;
    for (size_t i = 0; i < app->disk.entry_count; i++)
        if (app->disk.entries[i].position.slot == slot && app->disk.entries[i].is_awaited)
            return app->disk.entries[i].result;
    if (app->disk.node != NULL)
        user_fail(app->machine.sim, USER_CAUSE_DECREE, "a completion does not follow its apply");
    return app->result;
}

void user_client_outcome(void *context, unsigned client, unsigned node, int error, decree_slot slot)
{
    struct decree_sim *sim = context;
    const struct user_request *request = &sim->requests[client - 1];
    struct user_machine *machine = &sim->nodes[node].machine;
    struct decree_sim_outcome outcome = {.error = error,
                                         .client = client - 1,
                                         .node = node,
                                         .is_query = request->is_query,
                                         .data = request->bytes.data,
                                         .size = request->bytes.size};

    if (user_failed(sim))
        return;
    sim->place = (struct user_place){.node = node};
    if (error == 0) {
        user_machine_enter(machine);
        outcome.slot = slot;
        outcome.result = request->is_query ? NULL : outcome_result(&sim->nodes[node], slot);
        outcome.state = machine->state;
        if (sim->is_on_disk && machine->step < request->least_step)
            user_fail(sim, USER_CAUSE_DECREE,
                      "a client sees an older state than an earlier client");
        user_clock_on_outcome(machine, request->began_ms);
        if (sim->seen_step < machine->step)
            sim->seen_step = machine->step;
    }
    outcome_record(sim, &outcome);
    if (sim->options->done == NULL || user_failed(sim))
        return;
    sim->options->done(sim->options->context, sim, &outcome);
    if (error == 0)
        user_compare(machine, "after done", "reading the state changes it; only apply may do that");
}
