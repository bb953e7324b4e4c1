/* SPDX-License-Identifier: MIT */
/* sim_state.c -- see sim_state.h. For each slot, a saved state has the origin, the incarnation, the
 * sequence, the size of the value plus one (0: no value), and the value. With the option `compare`,
 * the errors of sim_tally.h come first. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bytes.h"
#include "random_range.h"
#include "sim_cluster.h"
#include "sim_witness.h"

/* This is the size of an entry without its value. */
#define ENTRY_BYTES 24u

/* A saved state, and how far it has been read. */
struct sim_bytes {
    uint8_t *data;
    size_t size, at;
};

void sim_state_release(struct sim_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        decree_value_unref(state->decisions[i].value);
    free(state->decisions);
    *state = (struct sim_state){.count = 0};
}

void sim_state_add(struct sim_state *state, const struct decree_command *command)
{
    ARRAY_EXTEND(state->decisions, state->capacity, state->count + 1);
    decree_value_ref(command->value);
    state->decisions[state->count++] = *command;
}

/* ---- saving ---- */

static void write_decision(struct writer *writer, const struct decree_command *command)
{
    write_u32(writer, command->origin);
    write_u64(writer, command->incarnation);
    write_u64(writer, command->sequence);
    write_u32(writer, command->value == NULL ? 0 : command->value->size + 1);
    if (command->value != NULL)
        write_bytes(writer, command->value->data, command->value->size);
}

static void *save_begin(void *context)
{
    struct sim_node *node = context;
    const struct sim_state *state = &node->history;
    struct sim_bytes *bytes = calloc(1, sizeof(*bytes));
    struct writer writer;

    assert(bytes != NULL);
    bytes->size = node->cluster->options->compare != 0 ? SIM_TALLY_SAVED_BYTES : 0;
    for (size_t i = 0; i < state->count; i++)
        bytes->size += ENTRY_BYTES +
                       (state->decisions[i].value == NULL ? 0 : state->decisions[i].value->size);
    bytes->data = malloc(bytes->size + 1);
    assert(bytes->data != NULL);
    writer_init(&writer, bytes->data, bytes->size);
    if (node->cluster->options->compare != 0)
        sim_tally_save(node, &writer);
    for (size_t i = 0; i < state->count; i++)
        write_decision(&writer, &state->decisions[i]);
    assert(!writer.failed && writer.at == writer.end);
    sim_witness_state(node);
    return bytes;
}

/* Returns the next portion of the saved state. Portions have random sizes, and may be empty. */
static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct sim_node *node = context;
    struct sim_bytes *bytes = save;
    size_t part = (size_t)random_between(&node->prng, 0, 64 * 1024);

    part = part < size ? part : size;
    part = part < bytes->size - bytes->at ? part : bytes->size - bytes->at;
    memcpy(data, bytes->data + bytes->at, part);
    bytes->at += part;
    *ret_size = part;
    return bytes->at < bytes->size;
}

static void save_end(void *, void *save)
{
    struct sim_bytes *bytes = save;

    free(bytes->data);
    free(bytes);
}

/* ---- loading ---- */

static void *load_begin(void *)
{
    return calloc(1, sizeof(struct byte_buffer));
}

static int load_next(void *, void *load, const uint8_t *data, size_t size)
{
    struct byte_buffer *bytes = load;

    byte_buffer_append(bytes, data, size);
    assert(!bytes->failed);
    return 0;
}

static bool read_decision(struct reader *reader, struct decree_command *ret_command)
{
    struct decree_command command = {.origin = read_u32(reader)};
    uint32_t size;

    command.incarnation = read_u64(reader);
    command.sequence = read_u64(reader);
    size = read_u32(reader);
    if (size > 0) {
        const uint8_t *data = read_bytes(reader, size - 1);

        if (data == NULL)
            return false;
        command.value = decree_value_copy(data, size - 1);
        assert(command.value != NULL);
    }
    *ret_command = command;
    return !reader->failed;
}

/* Ends a load. An accepted state is shown to the checkers decision by decision, as after a
 * start. */
static int load_end(void *context, void *load, bool accept)
{
    struct sim_node *node = context;
    struct byte_buffer *bytes = load;
    struct reader reader;
    decree_slot slot = 0;
    int error = 0;

    reader_init(&reader, bytes->data, bytes->size);
    if (accept) {
        sim_state_release(&node->history);
        sim_witness_load(node);
        if (node->cluster->options->compare != 0)
            sim_tally_load(node, &reader);
        sim_witness_state(node);
    }
    while (accept && error == 0 && reader_left(&reader) > 0) {
        struct decree_command command;

        if (!read_decision(&reader, &command)) {
            error = DECREE_CORRUPT;
            break;
        }
        sim_witness_command(node, ++slot, &command);
        decree_value_unref(command.value);
    }
    byte_buffer_release(bytes);
    free(bytes);
    return error;
}

struct decree_machine sim_state_machine(struct sim_node *node)
{
    return (struct decree_machine){.context = node,
                                   .apply = sim_witness_apply,
                                   .save_begin = save_begin,
                                   .save_next = save_next,
                                   .save_end = save_end,
                                   .load_begin = load_begin,
                                   .load_next = load_next,
                                   .load_end = load_end};
}
