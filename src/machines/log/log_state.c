/* SPDX-License-Identifier: MIT */
/* log_state.c -- saves and loads the ordered log; log_state.h defines the bytes.
 *
 * Items never change. So a save copies nothing at its beginning, and only notes which items
 * exist. The owner of the log must keep their bytes until they are saved; see log_save_lowest().
 */
#include "log_state.h"

#include <stdlib.h>

#include "log_items.h"
#include "state_stream.h"

#define MAGIC "DLOG"
#define VERSION 1u
/* One call of log_save_next() reads at most this much, which takes well below 1 ms. */
#define SLICE_BYTES_MAX (256u * 1024)

/* ---- saving ---- */

enum save_phase { SAVE_HEAD = 1, SAVE_ITEMS, SAVE_SUM, SAVE_DONE };

struct log_save {
    const struct ordered_log *log;
    struct state_writer state;
    enum save_phase phase;
    struct log_limits limits;
    uint64_t begin, first, last, next;
    /* The sum of the checksums of the items that are not saved yet. If it is not 0 at the end, an
     * item is corrupt. */
    uint64_t unsaved_sum;
};

struct log_save *log_save_new(const struct ordered_log *log)
{
    struct log_save *save = calloc(1, sizeof(*save));

    if (save == NULL)
        return NULL;
    save->log = log;
    save->phase = SAVE_HEAD;
    save->limits = ordered_log_limits(log);
    save->begin = ordered_log_begin(log);
    save->first = ordered_log_first(log);
    save->last = ordered_log_last(log);
    save->next = save->begin;
    save->unsaved_sum = ordered_log_sum(log);
    return save;
}

uint64_t log_save_lowest(const struct log_save *save)
{
    /* Keep the item before `next` too, because it may be only half written. */
    return save->next > save->begin ? save->next - 1 : save->begin;
}

static void save_head(struct log_save *save)
{
    struct writer head = state_head(&save->state);

    write_bytes(&head, MAGIC, 4);
    write_u8(&head, VERSION);
    write_varint(&head, save->first);
    write_varint(&head, save->last);
    write_varint(&head, save->begin);
    write_varint(&head, save->limits.items);
    write_varint(&head, save->limits.bytes);
    state_add(&save->state, &head, NULL, 0);
}

/* Adds an item to the saved state. Returns the number of bytes that it has read. */
static size_t save_item(struct log_save *save, uint64_t index)
{
    struct writer head = state_head(&save->state);
    struct log_remembered dropped;
    const uint8_t *command;
    uint32_t size;

    if (index >= save->first) {
        command = ordered_log_command(save->log, index, &size);
        save->unsaved_sum -= log_item_checksum(command, size, index);
        write_varint(&head, size);
        state_add(&save->state, &head, command, size);
        return size;
    }
    size = 0;
    dropped = ordered_log_remembered(save->log, index);
    /* If the item still has its bytes, its checksum was computed from them just now. Count these
     * bytes as work. */
    if (dropped.origin != 0 && index >= ordered_log_readable(save->log))
        (void)ordered_log_command(save->log, index, &size);
    write_varint(&head, dropped.origin);
    if (dropped.origin != 0) {
        write_varint(&head, dropped.request_id);
        write_u32(&head, dropped.checksum);
    }
    state_add(&save->state, &head, NULL, 0);
    return dropped.origin == 0 ? 0 : STATE_HEAD_BYTES_MAX + size;
}

/* Adds the next element to the saved state. Returns the number of bytes that it has read. */
static size_t save_element(struct log_save *save)
{
    switch (save->phase) {
    case SAVE_HEAD:
        save_head(save);
        save->phase = SAVE_ITEMS;
        break;
    case SAVE_ITEMS:
        if (save->next <= save->last)
            return save_item(save, save->next++);
        state_add_sum(&save->state);
        save->phase = SAVE_SUM;
        break;
    case SAVE_SUM:
        save->phase = SAVE_DONE;
        break;
    case SAVE_DONE:
        break;
    }
    return 0;
}

int log_save_next(struct log_save *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct writer output;
    size_t bytes = 0;

    writer_init(&output, data, size);
    while (save->phase != SAVE_DONE && bytes < SLICE_BYTES_MAX &&
           state_write(&save->state, &output))
        bytes += save_element(save);
    *ret_size = (size_t)(output.at - data);
    if (save->phase == SAVE_DONE && save->unsaved_sum != 0)
        return DECREE_CORRUPT;
    return save->phase == SAVE_DONE ? 0 : 1;
}

void log_save_free(struct log_save *save)
{
    free(save);
}

/* ---- loading ---- */

enum load_phase { LOAD_HEAD = 1, LOAD_DROPPED, LOAD_ITEMS, LOAD_SUM };

struct log_load {
    struct state_reader state;
    struct ordered_log *log;
    enum load_phase phase;
    uint64_t first, last, next;
};

struct log_load *log_load_new(void)
{
    struct log_load *load = calloc(1, sizeof(*load));

    if (load == NULL)
        return NULL;
    load->phase = LOAD_HEAD;
    load->log = ordered_log_new();
    if (load->log == NULL) {
        free(load);
        return NULL;
    }
    return load;
}

/* Sets what the loader expects next: a dropped item, a kept item, or the final checksum. */
static void advance(struct log_load *load)
{
    if (load->next < load->first)
        load->phase = LOAD_DROPPED;
    else if (load->next <= load->last)
        load->phase = LOAD_ITEMS;
    else
        load->phase = LOAD_SUM;
}

static int load_head(struct log_load *load, struct reader *input)
{
    const uint8_t *head = input->at;
    size_t available = reader_left(input);
    const uint8_t *magic = read_bytes(input, 4);
    uint8_t version = read_u8(input);
    struct log_limits limits;
    uint64_t begin;

    if (magic != NULL && memcmp(magic, MAGIC, 4) != 0)
        return DECREE_CORRUPT;
    if (!input->failed && version != VERSION)
        return DECREE_VERSION;
    load->first = read_varint(input);
    load->last = read_varint(input);
    begin = read_varint(input);
    limits.items = read_varint(input);
    limits.bytes = read_varint(input);
    if (input->failed)
        return state_incomplete(available);
    if (begin < 1 || begin > load->first || load->last < load->first - 1 ||
        load->last == UINT64_MAX || load->first - begin > DECREE_LOG_WINDOW || limits.items == 0 ||
        limits.bytes == 0)
        return DECREE_CORRUPT;
    state_sum(&load->state, head, available - reader_left(input));
    ordered_log_continue(load->log, begin, &limits);
    load->next = begin;
    return 0;
}

static int load_dropped(struct log_load *load, struct reader *input)
{
    const uint8_t *head = input->at;
    size_t available = reader_left(input);
    uint64_t origin = read_varint(input);
    struct log_remembered item = {0};

    if (!input->failed && origin > LOG_ORIGIN_MAX)
        return DECREE_CORRUPT;
    if (origin != 0) {
        item.origin = (decree_node_id)origin;
        item.request_id = read_varint(input);
        item.checksum = read_u32(input);
    }
    if (input->failed)
        return state_incomplete(available);
    if (origin != 0 && item.request_id == 0)
        return DECREE_CORRUPT;
    state_sum(&load->state, head, available - reader_left(input));
    load->next++;
    return ordered_log_restore_dropped(load->log, &item);
}

static int load_item(struct log_load *load, struct reader *input)
{
    const uint8_t *head = input->at, *command;
    size_t available = reader_left(input), head_size;
    uint64_t size = read_varint(input);

    if (input->failed)
        return state_incomplete(available);
    if (size == 0 || size > LOG_COMMAND_BYTES_MAX)
        return DECREE_CORRUPT;
    head_size = available - reader_left(input);
    if (reader_left(input) < size) {
        load->state.wanted = head_size + (size_t)size;
        return STATE_MORE;
    }
    command = read_bytes(input, (size_t)size);
    state_sum(&load->state, head, head_size);
    state_sum(&load->state, command, (size_t)size);
    load->next++;
    return ordered_log_restore(load->log, command, (size_t)size);
}

static int load_element(void *context, struct reader *input)
{
    struct log_load *load = context;
    int error = DECREE_CORRUPT;

    switch (load->phase) {
    case LOAD_HEAD:
        error = load_head(load, input);
        break;
    case LOAD_DROPPED:
        error = load_dropped(load, input);
        break;
    case LOAD_ITEMS:
        error = load_item(load, input);
        break;
    case LOAD_SUM:
        return state_take_sum(&load->state, input);
    }
    if (error == 0)
        advance(load);
    return error;
}

int log_load_next(struct log_load *load, const uint8_t *data, size_t size)
{
    return state_read(&load->state, data, size, load_element, load);
}

struct ordered_log *log_load_take(struct log_load *load)
{
    struct ordered_log *log = load->log;

    if (!state_is_whole(&load->state))
        return NULL;
    load->log = NULL;
    return log;
}

void log_load_free(struct log_load *load)
{
    state_reader_release(&load->state);
    ordered_log_free(load->log);
    free(load);
}
