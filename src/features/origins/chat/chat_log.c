/* SPDX-License-Identifier: MIT */
/* chat_log.c -- keeps the chat log's texts in an array, with a hash table to find them. */
#include "chat_log.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "checksum.h"
#include "hash_table.h"
#include "state_stream.h"

#define ROOM_FIRST 64u
#define STATE_MAGIC "DCHT"
#define STATE_VERSION 1u

struct chat_text {
    struct hash_entry entry;
    decree_slot slot;
    uint32_t size;
    char bytes[] __attribute__((counted_by(size)));
};

struct chat_log {
    struct chat_text **texts;
    size_t count, room;
    struct hash_table table;
    size_t bytes;       /* the size of all texts */
    decree_slot answer; /* the result of the last apply() */
    uint64_t loads;     /* This counts the states that were loaded. Each replaces all texts. */
};

static bool chat_log_add(struct chat_log *log, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct chat_text *text;

    if (!ARRAY_RESERVE(log->texts, log->room, log->count + 1, ROOM_FIRST) ||
        !hash_table_reserve(&log->table, log->count + 1))
        return false;
    text = malloc(sizeof(*text) + size);
    if (text == NULL)
        return false;
    *text = (struct chat_text){{checksum(data, size, 0)}, slot, size};
    memcpy(text->bytes, data, size);
    hash_table_insert(&log->table, &text->entry);
    log->texts[log->count++] = text;
    log->bytes += size;
    return true;
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct chat_log *log = context;

    log->answer = chat_log_find(log, data, size);
    if (log->answer != 0)
        return &log->answer;
    if (!chat_log_add(log, slot, data, size)) {
        fprintf(stderr, "decree process: out of memory\n");
        exit(EXIT_FAILURE);
    }
    log->answer = slot;
    return &log->answer;
}

/* ---- saving: texts stay where they are, so their number at the beginning is enough ---- */

struct chat_save {
    struct state_writer state;
    size_t count, next;
    uint64_t loads;
    bool done;
};

static void *save_begin(void *context)
{
    const struct chat_log *log = context;
    struct chat_save *save = calloc(1, sizeof(*save));
    struct writer head;

    if (save == NULL)
        return NULL;
    save->count = log->count;
    save->loads = log->loads;
    head = state_head(&save->state);
    write_bytes(&head, STATE_MAGIC, 4);
    write_u8(&head, STATE_VERSION);
    write_varint(&head, save->count);
    state_add(&save->state, &head, NULL, 0);
    return save;
}

static void save_text(struct chat_save *save, const struct chat_text *text)
{
    struct writer head = state_head(&save->state);

    write_varint(&head, (uint64_t)text->slot);
    write_varint(&head, text->size);
    state_add(&save->state, &head, text->bytes, text->size);
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    const struct chat_log *log = context;
    struct chat_save *saving = save;
    struct writer output;
    bool written;

    if (saving->loads != log->loads)
        return DECREE_LOST;
    writer_init(&output, data, size);
    while ((written = state_write(&saving->state, &output)) && !saving->done) {
        if (saving->next < saving->count) {
            save_text(saving, log->texts[saving->next++]);
        } else {
            state_add_sum(&saving->state);
            saving->done = true;
        }
    }
    *ret_size = (size_t)(output.at - data);
    return written ? 0 : 1;
}

static void save_end(void *context, void *save)
{
    assert(context != NULL);
    free(save);
}

/* ---- loading ---- */

struct chat_load {
    struct state_reader state;
    struct chat_log *log;
    uint64_t left; /* the number of texts still to read */
    bool began;
};

static void *load_begin(void *context)
{
    struct chat_load *load = calloc(1, sizeof(*load));

    assert(context != NULL);
    if (load != NULL && chat_log_new(&load->log) != 0) {
        free(load);
        return NULL;
    }
    return load;
}

static int load_head(struct chat_load *load, struct reader *input)
{
    const uint8_t *head = input->at;
    size_t available = reader_left(input);
    const uint8_t *magic = read_bytes(input, 4);
    uint8_t version = read_u8(input);

    if (magic != NULL && memcmp(magic, STATE_MAGIC, 4) != 0)
        return DECREE_CORRUPT;
    if (!input->failed && version != STATE_VERSION)
        return DECREE_VERSION;
    load->left = read_varint(input);
    if (input->failed)
        return state_incomplete(available);
    state_sum(&load->state, head, available - reader_left(input));
    load->began = true;
    return 0;
}

static int load_text(struct chat_load *load, struct reader *input)
{
    const uint8_t *head = input->at, *text;
    size_t available = reader_left(input), head_size;
    uint64_t slot = read_varint(input), size = read_varint(input);

    if (input->failed)
        return state_incomplete(available);
    if (slot < 1 || slot > INT64_MAX || size > UINT32_MAX - 1)
        return DECREE_CORRUPT;
    head_size = available - reader_left(input);
    if (reader_left(input) < size) {
        load->state.wanted = head_size + (size_t)size;
        return STATE_MORE;
    }
    text = read_bytes(input, (size_t)size);
    state_sum(&load->state, head, head_size);
    state_sum(&load->state, text, (size_t)size);
    if (chat_log_find(load->log, text, (size_t)size) != 0)
        return DECREE_CORRUPT;
    if (!chat_log_add(load->log, (decree_slot)slot, text, (uint32_t)size))
        return DECREE_NOMEM;
    load->left--;
    return 0;
}

static int load_element(void *context, struct reader *input)
{
    struct chat_load *load = context;

    if (!load->began)
        return load_head(load, input);
    if (load->left > 0)
        return load_text(load, input);
    return state_take_sum(&load->state, input);
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct chat_load *loading = load;

    assert(context != NULL);
    return state_read(&loading->state, data, size, load_element, loading);
}

static int load_end(void *context, void *load, bool accept)
{
    struct chat_log *log = context, old = *log;
    struct chat_load *loading = load;
    bool complete = state_is_whole(&loading->state);

    if (accept && complete) {
        *log = *loading->log;
        log->loads = old.loads + 1;
        *loading->log = old;
    }
    chat_log_free(loading->log);
    state_reader_release(&loading->state);
    free(loading);
    return accept && !complete ? DECREE_CORRUPT : 0;
}

struct decree_machine chat_log_machine(struct chat_log *log)
{
    return (struct decree_machine){.context = log,
                                   .apply = apply,
                                   .save_begin = save_begin,
                                   .save_next = save_next,
                                   .save_end = save_end,
                                   .load_begin = load_begin,
                                   .load_next = load_next,
                                   .load_end = load_end};
}

/* ---- asking ---- */

decree_slot chat_log_find(const struct chat_log *log, const void *text, size_t size)
{
    uint64_t hash = checksum(text, size, 0);
    size_t place = hash_table_begin(&log->table, hash);
    const struct chat_text *found;

    while ((found = (struct chat_text *)hash_table_next(&log->table, hash, &place)) != NULL)
        if (found->size == size && memcmp(found->bytes, text, size) == 0)
            return found->slot;
    return 0;
}

char *chat_log_join(const struct chat_log *log, size_t *ret_size)
{
    char *joined = malloc(log->bytes + log->count + 1);
    size_t size = 0;

    if (joined == NULL)
        return NULL;
    for (size_t i = 0; i < log->count; i++) {
        if (i > 0)
            joined[size++] = ',';
        memcpy(joined + size, log->texts[i]->bytes, log->texts[i]->size);
        size += log->texts[i]->size;
    }
    assert(size <= log->bytes + log->count);
    *ret_size = size;
    return joined;
}

int chat_log_new(struct chat_log **ret_log)
{
    struct chat_log *log = calloc(1, sizeof(*log));

    if (log == NULL)
        return DECREE_NOMEM;
    *ret_log = log;
    return 0;
}

void chat_log_free(struct chat_log *log)
{
    if (log == NULL)
        return;
    for (size_t i = 0; i < log->count; i++)
        free(log->texts[i]);
    free(log->texts);
    hash_table_release(&log->table);
    free(log);
}
