/* SPDX-License-Identifier: MIT */
/* buffer_machine.c -- see buffer_machine.h. The context of each function is the given machine. */
#include "buffer_machine.h"

#include "byte_buffer.h"
#include "checksum.h"

struct saved_buffer {
    void *data;
    size_t size, given;
};

static void *buffer_save_begin(void *context)
{
    const struct decree_machine *given = context;
    struct saved_buffer *saved = calloc(1, sizeof(*saved));

    if (saved != NULL && given->save(given->context, &saved->data, &saved->size) == 0 &&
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
static uint64_t buffer_digest_saved(void *context)
{
    struct saved_buffer *saved = buffer_save_begin(context);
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

static int buffer_load_end(void *context, void *buffer, bool accept)
{
    const struct decree_machine *given = context;
    struct byte_buffer *bytes = buffer;
    int error = accept ? given->load(given->context,
                                     bytes->size > 0 ? (const void *)bytes->data : "", bytes->size)
                       : 0;

    byte_buffer_release(bytes);
    free(bytes);
    return error > 0 ? DECREE_CORRUPT : error;
}

static void *buffer_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    const struct decree_machine *given = context;

    return given->apply(given->context, slot, data, size);
}

static size_t buffer_result_size(void *context, const void *result)
{
    const struct decree_machine *given = context;

    return given->result_size(given->context, result);
}

static void buffer_tick(void *context, uint64_t now_ms)
{
    const struct decree_machine *given = context;

    given->tick(given->context, now_ms);
}

static uint64_t buffer_wake_at(void *context)
{
    const struct decree_machine *given = context;

    return given->wake_at(given->context);
}

static uint64_t buffer_save_size(void *context)
{
    const struct decree_machine *given = context;

    return given->save_size(given->context);
}

static uint64_t buffer_digest(void *context)
{
    const struct decree_machine *given = context;

    return given->digest(given->context);
}

static void buffer_enter(void *context, uint32_t version)
{
    const struct decree_machine *given = context;

    given->versions.enter(given->context, version);
}

static int buffer_convert(void *context, uint32_t from, uint32_t to,
                          const struct decree_position *position)
{
    const struct decree_machine *given = context;

    return given->versions.convert(given->context, from, to, position);
}

static void buffer_loading(void *context, uint32_t version)
{
    const struct decree_machine *given = context;

    given->versions.loading(given->context, version);
}

struct decree_machine buffer_machine_streamed(struct decree_machine *given)
{
    struct decree_machine streamed = *given;

    if (given->save == nullptr)
        return streamed;
    streamed.context = given;
    streamed.apply = buffer_apply;
    streamed.result_size = given->result_size != nullptr ? buffer_result_size : nullptr;
    streamed.tick = given->tick != nullptr ? buffer_tick : nullptr;
    streamed.wake_at = given->wake_at != nullptr ? buffer_wake_at : nullptr;
    streamed.save = nullptr;
    streamed.load = nullptr;
    streamed.save_begin = buffer_save_begin;
    streamed.save_next = buffer_save_next;
    streamed.save_end = buffer_save_end;
    streamed.load_begin = buffer_load_begin;
    streamed.load_next = buffer_load_next;
    streamed.load_end = buffer_load_end;
    streamed.save_size = given->save_size != nullptr ? buffer_save_size : nullptr;
    streamed.digest = given->digest_saved_bytes  ? buffer_digest_saved
                      : given->digest != nullptr ? buffer_digest
                                                 : nullptr;
    streamed.digest_saved_bytes = false;
    streamed.versions.enter = given->versions.enter != nullptr ? buffer_enter : nullptr;
    streamed.versions.convert = given->versions.convert != nullptr ? buffer_convert : nullptr;
    streamed.versions.loading = given->versions.loading != nullptr ? buffer_loading : nullptr;
    return streamed;
}
