/* SPDX-License-Identifier: MIT */
/* machines.c -- passes each command to the machine that its first byte selects, and saves the
 * states of all machines as one. */
#include "machines.h"

#include <assert.h>
#include <stdlib.h>

#include "state_stream.h"

#define MAGIC "DMCH"
#define VERSION 1u
#define PORTION_BYTES_MAX (256u * 1024)

static bool has_machine(const struct machines *machines, unsigned byte)
{
    return machines->by_byte[byte].apply != NULL;
}

/* ---- saving ---- */

struct machines_save {
    void *parts[256];
    struct state_writer state;
    /* The machine that is being saved, as an index into machines->by_byte. 256 or more means
     * that all machines are saved. */
    unsigned byte;
    bool named; /* The number in the field `byte` has been written to the saved state. */
    bool done;
    uint8_t portion[PORTION_BYTES_MAX];
};

static void machines_save_end(void *context, void *save)
{
    const struct machines *machines = context;
    struct machines_save *saving = save;

    for (unsigned byte = 0; byte < 256; byte++)
        if (saving->parts[byte] != NULL)
            machines->by_byte[byte].save_end(machines->by_byte[byte].context, saving->parts[byte]);
    free(saving);
}

static void *machines_save_begin(void *context)
{
    struct machines *machines = context;
    struct machines_save *save;

    if (machines->unknown > 0)
        return NULL; /* Commands of an unknown machine were skipped, so the state is incomplete. */
    save = calloc(1, sizeof(*save));
    if (save == NULL)
        return NULL;
    for (unsigned byte = 0; byte < 256; byte++) {
        const struct decree_machine *machine = &machines->by_byte[byte];

        if (machine->apply == NULL)
            continue;
        save->parts[byte] = machine->save_begin(machine->context);
        if (save->parts[byte] == NULL) {
            machines_save_end(machines, save);
            return NULL;
        }
    }
    state_add_format(&save->state, MAGIC, VERSION);
    return save;
}

static uint64_t machines_save_size(void *context)
{
    const struct machines *machines = context;
    uint64_t sum = 0;

    for (unsigned byte = 0; byte < 256; byte++) {
        const struct decree_machine *machine = &machines->by_byte[byte];
        uint64_t size = machine->save_size != NULL ? machine->save_size(machine->context) : 0;

        if (machine->apply != NULL && size == 0)
            return 0;
        sum += size;
    }
    return sum;
}

static void add_byte(struct machines_save *save, unsigned byte)
{
    struct writer head = state_head(&save->state);

    write_u8(&head, (uint8_t)byte);
    state_add(&save->state, &head, NULL, 0);
}

static void add_portion(struct machines_save *save, size_t size)
{
    struct writer head = state_head(&save->state);

    write_u32(&head, (uint32_t)size);
    state_add(&save->state, &head, save->portion, size);
}

/* Asks the machine that is being saved for the next portion of its state. */
static int save_portion(struct machines *machines, struct machines_save *save, size_t size)
{
    const struct decree_machine *machine = &machines->by_byte[save->byte];
    size_t count = 0;
    int result = machine->save_next(machine->context, save->parts[save->byte], save->portion,
                                    size < PORTION_BYTES_MAX ? size : PORTION_BYTES_MAX, &count);

    if (result < 0)
        return result;
    if (count > 0)
        add_portion(save, count);
    if (result == 0) {
        machine->save_end(machine->context, save->parts[save->byte]);
        save->parts[save->byte] = NULL;
    }
    return 0;
}

/* Adds the next element to the saved state (machines.h has the format). *ret_asked is set if a
 * machine was called, which may have taken some time. */
static int save_element(struct machines *machines, struct machines_save *save, size_t size,
                        bool *ret_asked)
{
    while (save->byte < 256 && !has_machine(machines, save->byte))
        save->byte++;
    if (save->byte == 256) {
        add_byte(save, 0);
        save->byte++;
    } else if (save->byte > 256) {
        save->done = true;
        state_add_sum(&save->state);
    } else if (!save->named) {
        add_byte(save, save->byte);
        save->named = true;
    } else if (save->parts[save->byte] != NULL) {
        *ret_asked = true;
        return save_portion(machines, save, size);
    } else {
        add_portion(save, 0);
        save->named = false;
        save->byte++;
    }
    return 0;
}

static int machines_save_next(void *context, void *save, uint8_t *data, size_t size,
                              size_t *ret_size)
{
    struct machines_save *saving = save;
    struct writer output;
    bool asked = false;
    int error = 0;

    writer_init(&output, data, size);
    while (error == 0 && state_write(&saving->state, &output)) {
        if (saving->done || asked)
            break;
        error = save_element(context, saving, size, &asked);
    }
    *ret_size = (size_t)(output.at - data);
    if (error != 0)
        return error;
    return saving->done && state_write(&saving->state, &output) ? 0 : 1;
}

/* ---- loading ---- */

enum load_phase { LOAD_HEAD = 1, LOAD_BYTE, LOAD_PORTION, LOAD_SUM };

struct machines_load {
    struct machines *machines;
    void *parts[256];
    struct state_reader state;
    enum load_phase phase;
    unsigned byte;
};

static void *machines_load_begin(void *context)
{
    struct machines_load *load = calloc(1, sizeof(*load));

    if (load == NULL)
        return NULL;
    load->machines = context;
    load->phase = LOAD_HEAD;
    return load;
}

static int load_head(struct machines_load *load, struct reader *input)
{
    int result = state_take_format(&load->state, input, MAGIC, VERSION);

    if (result == 0)
        load->phase = LOAD_BYTE;
    return result;
}

static int load_byte(struct machines_load *load, struct reader *input)
{
    const uint8_t *head = input->at;
    unsigned byte = read_u8(input);
    const struct decree_machine *machine = &load->machines->by_byte[byte];

    state_sum(&load->state, head, 1);
    if (byte == 0) {
        load->phase = LOAD_SUM;
        return 0;
    }
    if (machine->apply == NULL)
        return DECREE_VERSION;
    if (byte <= load->byte)
        return DECREE_CORRUPT;
    load->byte = byte;
    load->phase = LOAD_PORTION;
    load->parts[byte] = machine->load_begin(machine->context);
    return load->parts[byte] == NULL ? DECREE_NOMEM : 0;
}

static int load_portion(struct machines_load *load, struct reader *input)
{
    const struct decree_machine *machine = &load->machines->by_byte[load->byte];
    const uint8_t *head = input->at, *portion;
    uint32_t size;

    if (reader_left(input) < 4)
        return STATE_MORE;
    size = read_u32(input);
    if (size > PORTION_BYTES_MAX)
        return DECREE_CORRUPT;
    if (reader_left(input) < size) {
        load->state.wanted = 4 + (size_t)size;
        return STATE_MORE;
    }
    portion = read_bytes(input, size);
    state_sum(&load->state, head, 4);
    state_sum(&load->state, portion, size);
    if (size == 0) {
        load->phase = LOAD_BYTE;
        return 0;
    }
    return machine->load_next(machine->context, load->parts[load->byte], portion, size);
}

static int load_element(void *context, struct reader *input)
{
    struct machines_load *load = context;

    switch (load->phase) {
    case LOAD_HEAD:
        return load_head(load, input);
    case LOAD_BYTE:
        return load_byte(load, input);
    case LOAD_PORTION:
        return load_portion(load, input);
    case LOAD_SUM:
        break;
    }
    return state_take_sum(&load->state, input);
}

static int machines_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct machines_load *loading = load;

    assert(context == loading->machines);
    return state_read(&loading->state, data, size, load_element, loading);
}

static int machines_load_end(void *context, void *load, bool accept)
{
    struct machines *machines = context;
    struct machines_load *loading = load;
    bool complete = state_is_whole(&loading->state);
    int error = accept && !complete ? DECREE_CORRUPT : 0;

    for (unsigned byte = 0; byte < 256; byte++) {
        const struct decree_machine *machine = &machines->by_byte[byte];
        int result;

        if (loading->parts[byte] == NULL)
            continue;
        result = machine->load_end(machine->context, loading->parts[byte], accept && error == 0);
        if (error == 0)
            error = result;
    }
    state_reader_release(&loading->state);
    free(loading);
    return error;
}

/* ---- commands ---- */

void machines_init(struct machines *machines)
{
    *machines = (struct machines){0};
}

void machines_add(struct machines *machines, uint8_t byte, const struct decree_machine *machine)
{
    assert(byte != 0);
    assert(machine->apply != NULL);
    assert(machines->by_byte[byte].apply == NULL);
    machines->by_byte[byte] = *machine;
}

static void *apply_to_machine(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct machines *machines = context;
    const struct decree_machine *machine = &machines->by_byte[size > 0 ? data[0] : 0];

    if (machine->apply == NULL) { /* also for an empty command, because by_byte[0] is never used */
        machines->unknown++;
        return NULL;
    }
    return machine->apply(machine->context, slot, data, size);
}

static bool can_save(const struct machines *machines)
{
    for (unsigned byte = 0; byte < 256; byte++)
        if (machines->by_byte[byte].apply != NULL && machines->by_byte[byte].save_begin == NULL)
            return false;
    return true;
}

struct decree_machine machines_all(struct machines *machines)
{
    struct decree_machine all = {.context = machines, .apply = apply_to_machine};

    if (!can_save(machines))
        return all;
    all.save_begin = machines_save_begin;
    all.save_next = machines_save_next;
    all.save_end = machines_save_end;
    all.load_begin = machines_load_begin;
    all.load_next = machines_load_next;
    all.load_end = machines_load_end;
    all.save_size = machines_save_size;
    return all;
}
