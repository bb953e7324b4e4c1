/* SPDX-License-Identifier: MIT */
/* flawed_machine.c -- see flawed_machine.h. The state is an array of cells. Cell 0 counts the
 * commands, and the commands' bytes are mixed into the other cells. A saved state has one record
 * for each cell, and each portion of a save carries one record. */
#include "flawed_machine.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"

#define CELLS 4u
/* A large state has this many more portions after its records. */
#define FILLERS 3u

#define HAS(owner, name) ((owner)->test->flaw == (name))
#define EXPECT(test, condition) \
    ((condition) ? (void)0 : decree_sim_fail((test)->sim, "%s", #condition))

struct machine {
    struct flawed_test *test;
    uint32_t node;
    uint64_t cells[CELLS];
    uint64_t cache; /* a copy of cell 0 */
    uint64_t last_checksum;
    bool busy; /* a save or a load is under way */
};

struct record {
    uint64_t index, value;
};

struct transfer {
    uint64_t cells[CELLS];        /* the cells that are being saved */
    struct record records[CELLS]; /* the records that are being loaded */
    size_t at;
};

static void count_call(struct flawed_test *test)
{
    if (++test->calls == test->fail_at)
        decree_sim_fail(test->sim, "on\npurpose \033[2J");
}

static void *object_new(struct flawed_test *test, size_t size)
{
    void *object = calloc(1, size);

    assert(object != NULL);
    count_call(test);
    test->objects++;
    return object;
}

static void object_free(void *context, void *object)
{
    struct flawed_test *test = context;

    count_call(test);
    test->objects--;
    free(object);
}

/* ---- the machine ---- */

static void *flawed_apply(void *state, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct machine *machine = state;
    uint64_t *cell = &machine->cells[1 + slot % (CELLS - 1)];

    count_call(machine->test);
    machine->last_checksum = checksum(data, size, 0);
    *cell = checksum(data, size, *cell + machine->cache);
    *cell += HAS(machine, FLAW_GLOBAL) ? machine->test->calls : 0;
    *cell += HAS(machine, FLAW_ADDRESS) ? (uintptr_t)machine : 0;
    *cell += HAS(machine, FLAW_NODE_NUMBER) ? machine->node : 0;
    machine->cache = ++machine->cells[0];
    return &machine->last_checksum;
}

static struct transfer *transfer_begin(struct machine *machine)
{
    struct transfer *transfer = object_new(machine->test, sizeof(*transfer));

    EXPECT(machine->test, !machine->busy);
    machine->busy = true;
    memcpy(transfer->cells, machine->cells, sizeof(transfer->cells));
    return transfer;
}

static void *flawed_save_begin(void *state)
{
    struct machine *machine = state;

    if (HAS(machine, FLAW_NEVER_SAVES) ||
        (HAS(machine, QUIRK_SOMETIMES_REFUSES) && decree_sim_random(machine->test->sim, 4) == 0))
        return NULL;
    machine->cells[1] += HAS(machine, FLAW_SAVE_CHANGES);
    return transfer_begin(machine);
}

static int flawed_save_next(void *state, void *saving, uint8_t *data, size_t size, size_t *ret_size)
{
    struct machine *machine = state;
    struct transfer *save = saving;
    size_t index = (save->at + (HAS(machine, QUIRK_ANY_ORDER) ? machine->node : 0)) % CELLS;
    struct record record;

    count_call(machine->test);
    EXPECT(machine->test, size >= 128u << 10);
    if (HAS(machine, FLAW_SAVE_FAILS) ||
        (HAS(machine, QUIRK_SOMETIMES_REFUSES) && decree_sim_random(machine->test->sim, 20) == 0))
        return DECREE_NOMEM;
    if (HAS(machine, FLAW_SAVE_RESULT) || HAS(machine, FLAW_SAVE_ENDLESS))
        return HAS(machine, FLAW_SAVE_RESULT) ? 16 : 1;
    if (HAS(machine, save->at == 0 ? FLAW_SAVE_LEAKS : FLAW_SAVE_LEAKS_LATER))
        memcpy(save->cells, machine->cells, sizeof(save->cells));
    record = (struct record){index, save->cells[index]};
    memcpy(data, &record, sizeof(record));
    *ret_size = HAS(machine, FLAW_SAVE_SIZE) ? SIZE_MAX : save->at < CELLS ? sizeof(record) : size;
    return ++save->at < CELLS + (HAS(machine, QUIRK_LARGE_STATE) ? FILLERS : 0);
}

static void flawed_save_end(void *state, void *save)
{
    struct machine *machine = state;

    if (HAS(machine, FLAW_SAVE_LOSES_APPLIES))
        memcpy(machine->cells, ((struct transfer *)save)->cells, sizeof(machine->cells));
    machine->busy = false;
    object_free(machine->test, save);
}

static void *flawed_load_begin(void *state)
{
    struct machine *machine = state;

    return HAS(machine, FLAW_LOAD_NULL) ? NULL : transfer_begin(machine);
}

static int flawed_load_next(void *state, void *loading, const uint8_t *data, size_t size)
{
    struct machine *machine = state;
    struct transfer *load = loading;
    size_t room = sizeof(load->records) - load->at, part = size < room ? size : room;

    count_call(machine->test);
    if ((HAS(machine, FLAW_LOAD_WHOLE_RECORDS) && size % sizeof(struct record) != 0) ||
        (HAS(machine, FLAW_LOAD_FAILS_AT_NODES) && machine->node != 0))
        return DECREE_CORRUPT;
    memcpy((uint8_t *)load->records + load->at, data, part);
    load->at += part;
    return HAS(machine, FLAW_LOAD_RESULT) ? (int)size : 0;
}

static int flawed_load_end(void *state, void *loading, bool accept)
{
    struct machine *machine = state;
    struct transfer *load = loading;
    bool complete = load->at == sizeof(load->records);

    if ((accept || HAS(machine, FLAW_LOAD_IGNORES_ACCEPT)) &&
        (complete || HAS(machine, FLAW_LOAD_REFUSES_LATE))) {
        if (!HAS(machine, FLAW_LOAD_MERGES))
            memset(machine->cells, 0, sizeof(machine->cells));
        for (size_t i = HAS(machine, FLAW_LOAD_FORGETS); i < CELLS; i++)
            machine->cells[load->records[i].index] += load->records[i].value;
        if (!HAS(machine, FLAW_LOAD_FORGETS_CACHE))
            machine->cache = machine->cells[0];
    }
    machine->busy = false;
    object_free(machine->test, load);
    return complete ? 0 : DECREE_CORRUPT;
}

static uint64_t flawed_digest(void *context)
{
    const struct machine *machine = context;

    count_call(machine->test);
    return checksum(machine->cells, sizeof(machine->cells), 0);
}

/* ---- the callbacks of the options ---- */

static int flawed_open(void *context, struct decree_sim *sim, uint32_t node,
                       struct decree_machine *ret_machine)
{
    struct flawed_test *test = context;
    struct machine *machine = test->first_state;

    EXPECT(test, sim == test->sim && node <= DECREE_SIM_NODES_MAX);
    if (test->flaw == FLAW_OPEN_FAILS ||
        (test->flaw == FLAW_REOPEN_FAILS && node != 0 && test->confirmed > 0))
        return DECREE_IO;
    if (machine == NULL || test->flaw != FLAW_SHARED_STATE)
        machine = object_new(test, sizeof(*machine));
    if (test->first_state == NULL)
        test->first_state = machine;
    *machine = (struct machine){.test = test, .node = node};
    machine->cells[1] = HAS(machine, FLAW_FIRST_STATE) ? test->calls : 0;
    ret_machine->context = machine;
    ret_machine->digest = test->has_digest ? flawed_digest : NULL;
    ret_machine->apply = HAS(machine, FLAW_NO_APPLY) ? NULL : flawed_apply;
    if (HAS(machine, QUIRK_NO_SAVES) || (HAS(machine, FLAW_UNLIKE_MACHINES) && node != 0))
        return 0;
    ret_machine->save_begin = flawed_save_begin;
    ret_machine->save_next = flawed_save_next;
    ret_machine->save_end = HAS(machine, FLAW_SOME_FUNCTIONS) ? NULL : flawed_save_end;
    ret_machine->load_begin = flawed_load_begin;
    ret_machine->load_next = flawed_load_next;
    ret_machine->load_end = flawed_load_end;
    return 0;
}

static size_t flawed_request(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                             size_t size)
{
    struct flawed_test *test = context;
    unsigned number = (unsigned)decree_sim_random(sim, 100);
    size_t used = (size_t)snprintf((char *)data, size, "mix %u", number);

    count_call(test);
    if (number < 10)
        used = 0;
    if (number >= 90 && test->flaw == QUIRK_LARGE_COMMANDS)
        used = size;
    EXPECT(test, !test->clients[client].waits);
    test->clients[client].waits = true;
    test->clients[client].highest = test->highest;
    test->clients[client].checksum = checksum(data, used, 0);
    return test->flaw == FLAW_COMMAND_SIZE ? size + 1 : used;
}

static void flawed_done(void *context, struct decree_sim *sim,
                        const struct decree_sim_outcome *outcome)
{
    struct flawed_test *test = context;
    struct machine *machine = outcome->state;
    uint64_t sent = test->clients[outcome->client].checksum;

    count_call(test);
    EXPECT(test, test->clients[outcome->client].waits);
    EXPECT(test, checksum(outcome->data, outcome->size, 0) == sent);
    test->clients[outcome->client].waits = false;
    test->unknown += outcome->error == DECREE_LOST && !outcome->is_query;
    if (outcome->error != 0) {
        EXPECT(test, machine == NULL && outcome->result == NULL);
        return;
    }
    decree_sim_note(sim, "the count is %u", (unsigned)machine->cells[0]);
    EXPECT(test, machine->node == outcome->node);
    EXPECT(test, machine->cells[0] >= test->clients[outcome->client].highest);
    EXPECT(test,
           outcome->is_query ? outcome->result == NULL : *(uint64_t *)outcome->result == sent);
    test->confirmed += !outcome->is_query;
    if (test->highest < machine->cells[0])
        test->highest = machine->cells[0];
    machine->cells[1] += HAS(machine, FLAW_READ_CHANGES) && outcome->is_query;
}

static void flawed_check(void *context, struct decree_sim *sim, uint32_t node, decree_slot slot,
                         void *state)
{
    struct flawed_test *test = context;
    const struct machine *machine = state;

    count_call(test);
    test->checks++;
    EXPECT(test, sim == test->sim && node == machine->node && slot >= machine->cells[0]);
}

static void flawed_begin(void *context, struct decree_sim *sim, uint64_t seed)
{
    struct flawed_test *test = context;

    test->sim = sim;
    test->begun++;
    test->confirmed = test->unknown = test->highest = 0;
    test->first_state = NULL;
    count_call(test);
    EXPECT(test, seed != 0 && test->objects == 0);
}

static void flawed_end(void *context, struct decree_sim *, void *state)
{
    struct flawed_test *test = context;
    const struct machine *machine = state;

    test->ended++;
    count_call(test);
    if (machine == NULL)
        return;
    EXPECT(test, machine->cells[0] >= test->confirmed);
    EXPECT(test, machine->cells[0] <= test->confirmed + test->unknown);
    for (unsigned client = 0; client < DECREE_SIM_CLIENTS_MAX; client++)
        EXPECT(test, !test->clients[client].waits);
}

static void flawed_log(void *context, const char *line)
{
    struct flawed_test *test = context;

    test->lines++;
    test->lines_checksum = checksum(line, strlen(line), test->lines_checksum);
    test->found = test->found || (test->wanted != NULL && strstr(line, test->wanted) != NULL);
}

struct decree_sim_options flawed_options(struct flawed_test *test, bool with_digest)
{
    test->has_digest = with_digest;
    return (struct decree_sim_options){.context = test,
                                       .open = flawed_open,
                                       .close = object_free,
                                       .command = flawed_request,

                                       .check = flawed_check,
                                       .query = flawed_request,
                                       .done = flawed_done,
                                       .begin = flawed_begin,
                                       .end = flawed_end,
                                       .log = flawed_log};
}
