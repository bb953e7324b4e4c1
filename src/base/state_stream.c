/* SPDX-License-Identifier: MIT */
/* state_stream.c -- writes and reads a machine's saved state in portions; state_stream.h defines
 * the bytes. */
#include "state_stream.h"

#include <decree/error.h>

#include "checksum.h"

/* ---- writing ---- */

struct writer state_head(struct state_writer *state)
{
    struct writer head;

    assert(state->head_at == state->head_size);
    assert(state->body_size == 0);
    writer_init(&head, state->head, sizeof(state->head));
    return head;
}

void state_add(struct state_writer *state, const struct writer *head, const void *body, size_t size)
{
    assert(!head->failed);
    assert(head->at >= state->head);
    state->head_at = 0;
    state->head_size = (size_t)(head->at - state->head);
    state->body = body;
    state->body_size = size;
    state->sum = checksum(state->head, state->head_size, state->sum);
    if (size > 0)
        state->sum = checksum(body, size, state->sum);
}

void state_add_format(struct state_writer *state, const char magic[static 4], uint8_t version)
{
    struct writer head = state_head(state);

    write_bytes(&head, magic, 4);
    write_u8(&head, version);
    state_add(state, &head, NULL, 0);
}

void state_add_sum(struct state_writer *state)
{
    struct writer head = state_head(state);

    write_u64(&head, state->sum);
    state->head_at = 0;
    state->head_size = STATE_SUM_BYTES;
}

static size_t write_some(struct writer *output, const uint8_t *data, size_t size)
{
    size_t room = (size_t)(output->end - output->at);
    size_t count = size < room ? size : room;

    write_bytes(output, data, count);
    return count;
}

bool state_write(struct state_writer *state, struct writer *output)
{
    size_t count;

    state->head_at += write_some(output, state->head + state->head_at,
                                 state->head_size - state->head_at);
    if (state->head_at < state->head_size)
        return false;
    count = write_some(output, state->body, state->body_size);
    state->body_size -= count;
    if (count > 0)
        state->body += count;
    return state->body_size == 0;
}

/* ---- reading ---- */

static int read_elements(struct state_reader *state, const uint8_t *data, size_t size,
                         state_take *take, void *context)
{
    struct reader input;
    int error = 0;

    byte_buffer_append(&state->bytes, data, size);
    if (state->bytes.failed)
        return DECREE_NOMEM;
    if (state->bytes.size < state->wanted)
        return 0;
    reader_init(&input, state->bytes.data, state->bytes.size);
    while (error == 0 && reader_left(&input) > 0) {
        struct reader element = input;

        state->wanted = 0;
        error = state->has_ended ? DECREE_CORRUPT : take(context, &element);
        if (error == 0)
            input = element;
    }
    state->bytes.size = reader_left(&input);
    memmove(state->bytes.data, input.at, state->bytes.size);
    return error == STATE_MORE ? 0 : error;
}

int state_read(struct state_reader *state, const uint8_t *data, size_t size, state_take *take,
               void *context)
{
    if (state->error == 0)
        state->error = read_elements(state, data, size, take, context);
    return state->error;
}

int state_incomplete(size_t available)
{
    return available < STATE_HEAD_BYTES_MAX ? STATE_MORE : DECREE_CORRUPT;
}

void state_sum(struct state_reader *state, const uint8_t *data, size_t size)
{
    if (size > 0)
        state->sum = checksum(data, size, state->sum);
}

int state_take_format(struct state_reader *state, struct reader *input, const char magic[static 4],
                      uint8_t version)
{
    const uint8_t *head = read_bytes(input, 5);

    if (head == NULL)
        return STATE_MORE;
    if (memcmp(head, magic, 4) != 0)
        return DECREE_CORRUPT;
    if (head[4] != version)
        return DECREE_VERSION;
    state_sum(state, head, 5);
    return 0;
}

int state_take_sum(struct state_reader *state, struct reader *input)
{
    if (reader_left(input) < STATE_SUM_BYTES)
        return STATE_MORE;
    state->has_ended = read_u64(input) == state->sum;
    return state->has_ended ? 0 : DECREE_CORRUPT;
}

void state_reader_release(struct state_reader *state)
{
    byte_buffer_release(&state->bytes);
    *state = (struct state_reader){0};
}
