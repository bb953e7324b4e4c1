/* SPDX-License-Identifier: MIT */
/* joint_exchange.c -- transfers the store and a second state machine in one stream; see
 * joint_exchange.h. */
#include "joint_exchange.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"

#define SIZE_BYTES 4u
#define PORTION_BYTES (128u << 10) /* save_next gets at least this much room */

enum joint_hint { JOINT_STATE = 0, JOINT_PART = 1 };

struct joint_stream {
    /* The handles that the store and the other state machine have for this stream. `other` is NULL if
     * only a part of the store is sent. It also becomes NULL once the other machine is saved. */
    void *store, *other;
    /* The sender's buffer. It holds a portion of the other machine's state with its size, and
     * perhaps the four zeros that end that state. */
    uint8_t *bytes;
    /* At the sender, `size` is the number of bytes in the buffer, and `at` is the next one to
     * send. At the receiver, `at` is the number of bytes of `head` that have arrived, and `size`
     * is the number of bytes that the current portion still lacks. */
    size_t at, size;
    uint8_t head[SIZE_BYTES];
    bool has_other; /* the receiver has the other machine's whole state */
};

static void *joint_local_begin(void *context)
{
    const struct joint_exchange *joint = context;

    return joint->local_begin(joint->owner);
}

static void joint_on_checkpoint(void *context)
{
    const struct joint_exchange *joint = context;

    if (joint->store.on_checkpoint != NULL)
        joint->store.on_checkpoint(joint->store.context);
}

static bool joint_wants_checkpoint(void *context)
{
    const struct joint_exchange *joint = context;

    return joint->store.wants_checkpoint != NULL &&
           joint->store.wants_checkpoint(joint->store.context);
}

/* ---- the sender ---- */

static void joint_give_end(void *context, void *give)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = give;

    if (stream->store != NULL)
        joint->store.give_end(joint->store.context, stream->store);
    if (stream->other != NULL)
        joint->other.save_end(joint->other.context, stream->other);
    free(stream->bytes);
    free(stream);
}

static void *joint_give_begin(void *context, const struct exchange_hint *hint)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = calloc(1, sizeof(*stream));
    struct exchange_hint inner = {.size = hint->size > 0 ? hint->size - 1 : 0};
    bool is_part = hint->size > 0 && hint->bytes[0] == JOINT_PART;

    if (stream == NULL)
        return NULL;
    memcpy(inner.bytes, hint->bytes + 1, inner.size);
    stream->store = joint->store.give_begin(joint->store.context, &inner);
    if (stream->store != NULL && !is_part &&
        (stream->bytes = malloc(PORTION_BYTES + 2 * SIZE_BYTES)) != NULL)
        stream->other = joint->other.save_begin(joint->other.context);
    if (stream->store != NULL && (is_part || stream->other != NULL))
        return stream;
    joint_give_end(context, stream);
    return NULL;
}

static int joint_save_portion(const struct joint_exchange *joint, struct joint_stream *stream)
{
    size_t size = 0;
    int more = joint->other.save_next(joint->other.context, stream->other,
                                      stream->bytes + SIZE_BYTES, PORTION_BYTES, &size);
    struct writer writer;

    if (more < 0)
        return more;
    writer_init(&writer, stream->bytes, PORTION_BYTES + 2 * SIZE_BYTES);
    if (size > 0)
        write_u32(&writer, (uint32_t)size);
    (void)write_space(&writer, size);
    if (more == 0) {
        write_u32(&writer, 0);
        joint->other.save_end(joint->other.context, stream->other);
        stream->other = NULL;
    }
    stream->at = 0;
    stream->size = (size_t)(writer.at - stream->bytes);
    return 0;
}

static int joint_give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = give;
    int error;

    if (stream->at == stream->size && stream->other == NULL)
        return joint->store.give_next(joint->store.context, stream->store, data, size, ret_size);
    if (stream->at == stream->size && (error = joint_save_portion(joint, stream)) != 0)
        return error;
    *ret_size = size < stream->size - stream->at ? size : stream->size - stream->at;
    memcpy(data, stream->bytes + stream->at, *ret_size);
    stream->at += *ret_size;
    return EXCHANGE_MORE;
}

static uint64_t joint_give_size(void *context, void *give)
{
    const struct joint_exchange *joint = context;

    return joint->store.give_size(joint->store.context, ((struct joint_stream *)give)->store);
}

/* ---- the receiver ---- */

static void joint_take_end(void *context, void *take)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = take;

    if (stream->store != NULL)
        joint->store.take_end(joint->store.context, stream->store);
    if (stream->other != NULL)
        (void)joint->other.load_end(joint->other.context, stream->other, false);
    free(stream);
}

/* Allocates the receiver's state for a stream. `store` is the store's own handle for the stream.
 * Returns NULL if `store` is NULL, or when out of memory. */
static void *joint_take(void *context, void *store, enum joint_hint kind,
                        struct exchange_hint *hint)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = store == NULL ? NULL : calloc(1, sizeof(*stream));

    if (stream == NULL) {
        if (store != NULL)
            joint->store.take_end(joint->store.context, store);
        return NULL;
    }
    stream->store = store;
    stream->has_other = kind == JOINT_PART;
    if (kind == JOINT_STATE &&
        (stream->other = joint->other.load_begin(joint->other.context)) == NULL) {
        joint_take_end(context, stream);
        return NULL;
    }
    assert(hint->size < EXCHANGE_HINT_BYTES_MAX);
    if (hint->size > 0) {
        memmove(hint->bytes + 1, hint->bytes, hint->size++);
        hint->bytes[0] = (uint8_t)kind;
    }
    return stream;
}

static void *joint_take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    return joint_take(context, store->take_begin(store->context, wants_all, hint), JOINT_STATE,
                      hint);
}

static bool joint_take_spare(void *context, void *take, const uint8_t *command, size_t size)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    return store->take_spare(store->context, ((struct joint_stream *)take)->store, command, size);
}

static void *joint_repair_part_begin(void *context, struct exchange_hint *hint)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    return joint_take(context, store->repair_part_begin(store->context, hint), JOINT_PART, hint);
}

static void joint_prefetch(void *context, const struct decree_value *const *commands,
                           uint32_t count)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    store->prefetch(store->context, commands, count);
}

static bool joint_is_damaged(void *context)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    return store->is_damaged(store->context);
}

static bool joint_lacks_state(void *context)
{
    const struct machine_exchange *store = &((struct joint_exchange *)context)->store;

    return store->lacks_state(store->context);
}

static int joint_take_next(void *context, void *take, const uint8_t *data, size_t size,
                           size_t *ret_taken)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = take;
    struct reader reader;
    int error;

    if (stream->has_other)
        return joint->store.take_next(joint->store.context, stream->store, data, size, ret_taken);
    for (*ret_taken = 0; stream->size == 0 && *ret_taken < size && !stream->has_other;) {
        stream->head[stream->at++] = data[(*ret_taken)++];
        if (stream->at < SIZE_BYTES)
            continue;
        reader_init(&reader, stream->head, SIZE_BYTES);
        stream->at = 0;
        stream->size = read_u32(&reader);
        stream->has_other = stream->size == 0;
    }
    size = size - *ret_taken < stream->size ? size - *ret_taken : stream->size;
    error = size == 0 ? 0
                      : joint->other.load_next(joint->other.context, stream->other,
                                               data + *ret_taken, size);
    *ret_taken += size;
    stream->size -= size;
    return error != 0 ? error : EXCHANGE_MORE;
}

static int joint_take_finish(void *context, void *take)
{
    const struct joint_exchange *joint = context;
    const struct joint_stream *stream = take;

    return stream->has_other ? joint->store.take_finish(joint->store.context, stream->store)
                             : DECREE_CORRUPT;
}

static int joint_take_switch(void *context, void *take, decree_slot slot)
{
    const struct joint_exchange *joint = context;
    struct joint_stream *stream = take;
    int step = joint->store.take_switch(joint->store.context, stream->store, slot);
    void *other = stream->other;

    if (step != EXCHANGE_DONE)
        return step;
    stream->other = NULL;
    return joint->other.load_end(joint->other.context, other, true);
}

struct machine_exchange joint_exchange_port(struct joint_exchange *joint)
{
    return (struct machine_exchange){
        .context = joint,
        .prefetch = joint->store.prefetch != NULL ? joint_prefetch : NULL,
        .recovery_command = joint->store.recovery_command,
        .local_begin = joint_local_begin,
        .on_checkpoint = joint_on_checkpoint,
        .wants_checkpoint = joint_wants_checkpoint,
        .give_begin = joint_give_begin,
        .give_next = joint_give_next,
        .give_size = joint_give_size,
        .give_end = joint_give_end,
        .take_begin = joint_take_begin,
        .take_spare = joint->store.take_spare != NULL ? joint_take_spare : NULL,
        .take_next = joint_take_next,
        .take_finish = joint_take_finish,
        .take_switch = joint_take_switch,
        .take_end = joint_take_end,
        .is_damaged = joint->store.is_damaged != NULL ? joint_is_damaged : NULL,
        .lacks_state = joint->store.lacks_state != NULL ? joint_lacks_state : NULL,
        .repair_part_begin = joint->store.repair_part_begin != NULL ? joint_repair_part_begin
                                                                    : NULL};
}
