/* SPDX-License-Identifier: MIT */
/* holdback_state.c -- saves and loads the held-back messages; holdback_state.h defines the
 * bytes.
 *
 * Saving first makes a list of all elements at once, with references to the messages. That list
 * is short, because a message is held back only while an earlier one from the same origin is
 * missing.
 */
#include "holdback_state.h"

#include <stdlib.h>

#include "state_stream.h"

#define MAGIC "DHLD"
#define VERSION 1u

/* ---- saving ---- */

struct saved {             /* one element of the saved state */
    decree_node_id origin; /* 0 for a held message, or for the end of a list */
    uint64_t incarnation, next;
    uint64_t distance; /* a held message's sequence minus its origin's `next` */
    struct early_message *held;
};

struct holdback_save {
    struct state_writer state;
    size_t count, at;
    bool began, done;
    struct saved elements[] __attribute__((counted_by(count)));
};

static struct saved *list_origin(struct saved *element, const struct holdback_origin *origin,
                                 decree_node_id id)
{
    uint32_t left = origin->count;

    *element++ = (struct saved){
        .origin = id, .incarnation = origin->incarnation, .next = origin->next};
    for (uint64_t distance = 1; left > 0; distance++) {
        struct early_message *held =
            origin->ring[(origin->next + distance) & (HOLDBACK_WINDOW - 1)];

        assert(distance < HOLDBACK_WINDOW);
        if (held == NULL)
            continue;
        held->refs++;
        *element++ = (struct saved){.distance = distance, .held = held};
        left--;
    }
    *element++ = (struct saved){0};
    return element;
}

struct holdback_save *holdback_save_new(const struct holdback *holdback)
{
    size_t count = 1;
    struct holdback_save *save;
    struct saved *element;

    assert(holdback->current == 0);
    for (decree_node_id id = 1; id <= DECREE_MEMBERS_MAX; id++)
        if (holdback->origins[id].incarnation != 0)
            count += 2 + holdback->origins[id].count;
    save = calloc(1, sizeof(*save) + count * sizeof(struct saved));
    if (save == NULL)
        return NULL;
    save->count = count;
    element = save->elements;
    for (decree_node_id id = 1; id <= DECREE_MEMBERS_MAX; id++)
        if (holdback->origins[id].incarnation != 0)
            element = list_origin(element, &holdback->origins[id], id);
    /* The last element stays zero, which marks the end of the origins. */
    assert(element == save->elements + count - 1);
    return save;
}

static void save_element(struct holdback_save *save)
{
    const struct saved *element = &save->elements[save->at++];
    struct writer head = state_head(&save->state);

    if (element->origin != 0) {
        write_varint(&head, element->origin);
        write_varint(&head, element->incarnation);
        write_varint(&head, element->next);
    } else {
        write_varint(&head, element->distance);
        if (element->held != NULL)
            write_varint(&head, element->held->size);
    }
    if (element->held != NULL)
        state_add(&save->state, &head, element->held->message, element->held->size);
    else
        state_add(&save->state, &head, NULL, 0);
}

static void save_next(struct holdback_save *save)
{
    if (!save->began) {
        state_add_format(&save->state, MAGIC, VERSION);
        save->began = true;
    } else if (save->at < save->count) {
        save_element(save);
    } else {
        state_add_sum(&save->state);
        save->done = true;
    }
}

int holdback_save_next(struct holdback_save *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct writer output;
    bool written;

    writer_init(&output, data, size);
    while ((written = state_write(&save->state, &output)) && !save->done)
        save_next(save);
    *ret_size = (size_t)(output.at - data);
    return written ? 0 : 1;
}

void holdback_save_free(struct holdback_save *save)
{
    for (size_t i = 0; i < save->count; i++)
        early_message_unref(save->elements[i].held);
    free(save);
}

/* ---- loading ---- */

enum load_phase { LOAD_HEAD = 1, LOAD_ORIGIN, LOAD_HELD, LOAD_SUM };

struct holdback_load {
    struct state_reader state;
    struct holdback holdback;
    enum load_phase phase;
    decree_node_id origin;
    uint64_t distance; /* the last message's sequence minus its origin's `next` */
};

struct holdback_load *holdback_load_new(void)
{
    struct holdback_load *load = calloc(1, sizeof(*load));

    if (load == NULL)
        return NULL;
    holdback_init(&load->holdback);
    load->phase = LOAD_HEAD;
    return load;
}

static int load_head(struct holdback_load *load, struct reader *input)
{
    int result = state_take_format(&load->state, input, MAGIC, VERSION);

    if (result == 0)
        load->phase = LOAD_ORIGIN;
    return result;
}

static int load_origin(struct holdback_load *load, struct reader *input)
{
    const uint8_t *head = input->at;
    size_t available = reader_left(input);
    uint64_t origin = read_varint(input), incarnation = 1, next = 1;

    if (origin != 0) {
        incarnation = read_varint(input);
        next = read_varint(input);
    }
    if (input->failed)
        return state_incomplete(available);
    state_sum(&load->state, head, available - reader_left(input));
    if (origin == 0) {
        load->phase = LOAD_SUM;
        return 0;
    }
    if (origin <= load->origin || origin > DECREE_MEMBERS_MAX || incarnation == 0 || next == 0 ||
        next > UINT64_MAX - HOLDBACK_WINDOW)
        return DECREE_CORRUPT;
    load->origin = (decree_node_id)origin;
    load->distance = 0;
    load->phase = LOAD_HELD;
    holdback_restore(&load->holdback, load->origin, incarnation, next);
    return 0;
}

static int load_held(struct holdback_load *load, struct reader *input)
{
    const struct holdback_origin *origin = &load->holdback.origins[load->origin];
    const uint8_t *head = input->at;
    size_t available = reader_left(input), head_size;
    uint64_t distance = read_varint(input), size = distance == 0 ? 0 : read_varint(input);
    struct envelope message = {.origin = load->origin, .incarnation = origin->incarnation};

    if (input->failed)
        return state_incomplete(available);
    if (distance != 0 && (distance <= load->distance || distance >= HOLDBACK_WINDOW ||
                          size > UINT32_MAX - ENVELOPE_BYTES_MAX))
        return DECREE_CORRUPT;
    head_size = available - reader_left(input);
    if (reader_left(input) < size) {
        load->state.wanted = head_size + (size_t)size;
        return STATE_MORE;
    }
    message.sequence = origin->next + distance;
    message.message = read_bytes(input, (size_t)size);
    message.size = (uint32_t)size;
    state_sum(&load->state, head, head_size);
    state_sum(&load->state, message.message, message.size);
    load->distance = distance;
    if (distance == 0)
        load->phase = LOAD_ORIGIN;
    else if (!holdback_restore_held(&load->holdback, &message))
        return DECREE_NOMEM;
    return 0;
}

static int load_element(void *context, struct reader *input)
{
    struct holdback_load *load = context;

    switch (load->phase) {
    case LOAD_HEAD:
        return load_head(load, input);
    case LOAD_ORIGIN:
        return load_origin(load, input);
    case LOAD_HELD:
        return load_held(load, input);
    case LOAD_SUM:
        break;
    }
    return state_take_sum(&load->state, input);
}

int holdback_load_next(struct holdback_load *load, const uint8_t *data, size_t size)
{
    return state_read(&load->state, data, size, load_element, load);
}

int holdback_load_apply(struct holdback_load *load, struct holdback *holdback)
{
    assert(holdback->current == 0);
    if (!state_is_whole(&load->state))
        return DECREE_CORRUPT;
    holdback_release(holdback);
    *holdback = load->holdback;
    holdback_init(&load->holdback);
    return 0;
}

void holdback_load_free(struct holdback_load *load)
{
    state_reader_release(&load->state);
    holdback_release(&load->holdback);
    free(load);
}
