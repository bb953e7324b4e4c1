/* SPDX-License-Identifier: MIT */
/* buffer_machine.c -- saves and loads a machine whose state fits into one buffer. DECREE_MACHINE()
 * uses the functions of this file. */
#include <decree/node.h>

#include "byte_buffer.h"
#include "checksum.h"

struct saved_buffer {
    void *data;
    size_t size, given;
};

void *decree_buffer_save(void *context, decree_save *save)
{
    struct saved_buffer *saved = calloc(1, sizeof(*saved));

    if (saved != NULL && save(context, &saved->data, &saved->size) == 0 &&
        (saved->data != NULL || saved->size == 0))
        return saved;
    free(saved);
    return NULL;
}

static int buffer_save_next(void *, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct saved_buffer *saved = save;
    size_t left = saved->size - saved->given;

    *ret_size = left < size ? left : size;
    if (left > 0)
        memcpy(data, (const uint8_t *)saved->data + saved->given, *ret_size);
    saved->given += *ret_size;
    return saved->given < saved->size;
}

static void buffer_save_end(void *, void *save)
{
    struct saved_buffer *saved = save;

    free(saved->data);
    free(saved);
}

/* Journals have these digests, so the function must never change. */
uint64_t decree_buffer_digest(void *context, decree_save *save)
{
    struct saved_buffer *saved = decree_buffer_save(context, save);
    uint64_t digest;

    if (saved == NULL)
        return 0;
    digest = checksum(saved->size > 0 ? saved->data : "", saved->size, 0) | 1;
    buffer_save_end(context, saved);
    return digest;
}

static void *buffer_load_begin(void *)
{
    return calloc(1, sizeof(struct byte_buffer));
}

static int buffer_load_next(void *, void *load, const uint8_t *data, size_t size)
{
    struct byte_buffer *bytes = load;

    byte_buffer_append(bytes, data, size);
    return bytes->failed ? DECREE_NOMEM : 0;
}

int decree_buffer_load(void *context, void *buffer, bool accept, decree_load *load)
{
    struct byte_buffer *bytes = buffer;
    int error = accept
                    ? load(context, bytes->size > 0 ? (const void *)bytes->data : "", bytes->size)
                    : 0;

    byte_buffer_release(bytes);
    free(bytes);
    return error > 0 ? DECREE_CORRUPT : error;
}

struct decree_machine decree_buffer_machine(
    void *context,
    void *(*apply)(void *context, decree_slot slot, const uint8_t *data, uint32_t size),
    void *(*save_begin)(void *context), int (*load_end)(void *context, void *buffer, bool accept))
{
    return (struct decree_machine){.context = context,
                                   .apply = apply,
                                   .save_begin = save_begin,
                                   .save_next = buffer_save_next,
                                   .save_end = buffer_save_end,
                                   .load_begin = buffer_load_begin,
                                   .load_next = buffer_load_next,
                                   .load_end = load_end};
}
