/* SPDX-License-Identifier: MIT */
/* applier_state.c -- saves, sends and loads the state of a machine on disk; see applier_state.h. */
#include "applier_state.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "loader.h"

#define HEAD_MAGIC "DPOS"

void applier_write_head(struct decree_position position, uint8_t *head)
{
    struct writer writer;

    writer_init(&writer, head, APPLIER_HEAD_BYTES);
    write_bytes(&writer, HEAD_MAGIC, 4);
    write_u64(&writer, position.slot);
    write_u64(&writer, position.history);
}

/* Decodes the machine's position from the first bytes of a saved state. Errors: VERSION, if a
 * machine of another kind has saved the state. */
static int head_read(const uint8_t *head, size_t size, struct decree_position *ret_position)
{
    struct reader reader;

    if (size != APPLIER_HEAD_BYTES || memcmp(head, HEAD_MAGIC, 4) != 0)
        return DECREE_VERSION;
    reader_init(&reader, head + 4, APPLIER_HEAD_BYTES - 4);
    *ret_position = (struct decree_position){.slot = read_u64(&reader)};
    ret_position->history = read_u64(&reader);
    return 0;
}

/* Copies `size` bytes, but at most `room`. Returns how many it has copied. */
static size_t copy_some(uint8_t *to, size_t room, const uint8_t *from, size_t size)
{
    size = size < room ? size : room;
    if (size > 0)
        memcpy(to, from, size);
    return size;
}

/* ---- checkpoints ---- */

static void *local_begin(void *context)
{
    struct applier *applier = context;

    if (applier->lacks_state || !applier_push(applier, (struct apply_item){.kind = JOB_SYNC}))
        return NULL;
    applier->syncs++;
    applier->synced = applier->last;
    return applier;
}

static int local_next(void *context, void *, uint8_t *data, size_t size, size_t *ret_size)
{
    const struct applier *applier = context;

    assert(size >= APPLIER_HEAD_BYTES);
    *ret_size = 0;
    if (applier->syncs > 0)
        return applier->has_failed ? DECREE_CLOSED : 1;
    applier_write_head(applier->synced, data);
    *ret_size = APPLIER_HEAD_BYTES;
    return 0;
}

static void local_end(void *context, void *save)
{
    (void)context, (void)save;
}

static void *local_load_begin(void *context)
{
    ((struct applier *)context)->head_at = 0;
    return context;
}

static int local_load_next(void *context, void *, const uint8_t *data, size_t size)
{
    struct applier *applier = context;

    if (size > APPLIER_HEAD_BYTES - applier->head_at)
        return DECREE_VERSION;
    applier->head_at += copy_some(applier->head + applier->head_at, size, data, size);
    return 0;
}

static int local_load_end(void *context, void *, bool accept)
{
    struct applier *applier = context;
    struct decree_position position;
    int error = accept ? head_read(applier->head, applier->head_at, &position) : 0;

    if (!accept || error != 0)
        return error;
    if (applier->view->is_started &&
        (position.slot < applier->last.slot || position.slot > applier->synced_for_peer))
        return DECREE_CORRUPT;
    applier_on_checkpoint(applier, position);
    return applier->view->is_started && applier->has_failed ? DECREE_CLOSED : 0;
}

bool applier_prepare_checkpoint(struct applier *applier, const uint8_t *data, size_t size)
{
    struct decree_position position;

    if (!loader_peek_annex(data, size, &position.slot) &&
        (size < APPLIER_HEAD_BYTES ||
         head_read(data + size - APPLIER_HEAD_BYTES, APPLIER_HEAD_BYTES, &position) != 0))
        return false;
    if (!applier_is_whole(applier) || applier->machine_slot < position.slot)
        return false;
    if (applier->synced_for_peer >= position.slot)
        return applier->syncs == 0;
    applier->syncs += applier_push(applier, (struct apply_item){.kind = JOB_SYNC});
    applier->synced_for_peer = applier->machine_slot;
    return false;
}

/* ---- streams ---- */

static void *stream_begin(struct applier *applier, enum stream_state state)
{
    uint8_t *buffer = applier->stream.state == STREAM_NONE ? malloc(JOB_BUFFER_BYTES) : NULL;

    if (buffer == NULL)
        return NULL;
    applier->stream = (struct applier_stream){.state = state, .buffer = buffer};
    return &applier->stream;
}

/* Begins to send the state to a peer. This fails while the machine's files are ahead of the log.
 * The peer needs the state at the slot that the Paxos core has reached, and the machine is past
 * that slot. */
static void *give_begin(void *context, const struct exchange_hint *)
{
    struct applier *applier = context;
    struct applier_stream *stream = applier->lacks_state || applier->found.slot != 0
                                        ? NULL
                                        : stream_begin(applier, STREAM_GIVE_WAITS);

    if (stream == NULL)
        return NULL;
    applier_write_head(applier->last, stream->head);
    (void)applier_push(applier, (struct apply_item){.kind = JOB_SAVE_BEGIN});
    return stream;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct applier_stream *stream = give;
    size_t head, body;

    assert(stream->state >= STREAM_GIVE_WAITS && stream->state <= STREAM_GIVEN);
    assert(!stream->is_ended);
    assert(stream->at <= stream->size);
    *ret_size = 0;
    if (((struct applier *)context)->has_failed)
        return DECREE_CLOSED;
    if (stream->state == STREAM_GIVE_WAITS || stream->is_lent)
        return EXCHANGE_WAIT;
    if (stream->error != 0)
        return stream->error;
    head = copy_some(data, size, stream->head + stream->head_at,
                     APPLIER_HEAD_BYTES - stream->head_at);
    body = copy_some(data + head, size - head, stream->buffer + stream->at,
                     stream->size - stream->at);
    stream->head_at += head;
    stream->at += body;
    *ret_size = head + body;
    if (stream->at < stream->size)
        return EXCHANGE_MORE;
    return stream->state == STREAM_GIVEN ? EXCHANGE_DONE : EXCHANGE_WAIT;
}

static uint64_t give_size(void *, void *give)
{
    const struct applier_stream *stream = give;

    return stream->bytes == 0 ? 0 : stream->bytes + APPLIER_HEAD_BYTES;
}

static void give_end(void *, void *give)
{
    ((struct applier_stream *)give)->is_ended = true;
}

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    (void)wants_all, (void)hint;
    return stream_begin(context, STREAM_TAKES);
}

/* Queues a job that loads the buffered bytes into the machine. The load begins only when the first
 * bytes have come, because the peer may have no state to send. */
static void take_lend(struct applier *applier)
{
    struct applier_stream *stream = &applier->stream;

    assert(stream->state == STREAM_TAKES);
    assert(!stream->is_lent);
    if (!stream->is_begun)
        (void)applier_push(applier, (struct apply_item){.kind = JOB_LOAD_BEGIN,
                                                        .version = applier->versions->loading});
    if (stream->size > 0)
        (void)applier_push(applier, (struct apply_item){.kind = JOB_LOAD_NEXT});
    stream->is_begun = true;
    stream->is_lent = stream->size > 0;
}

/* Buffers the next bytes of a peer's state. If the stream begins with an invalid header, no byte of
 * the stream reaches the machine. */
static int take_next(void *context, void *take, const uint8_t *data, size_t size, size_t *ret_taken)
{
    struct applier_stream *stream = take;
    struct decree_position position;
    size_t head, body;

    assert(stream->state == STREAM_TAKES);
    assert(stream->is_lent || stream->size < JOB_BUFFER_BYTES);
    *ret_taken = 0;
    if (stream->is_lent && ((struct applier *)context)->has_failed)
        return DECREE_CLOSED;
    if (stream->is_lent)
        return EXCHANGE_WAIT;
    head = copy_some(stream->head + stream->head_at, APPLIER_HEAD_BYTES - stream->head_at, data,
                     size);
    stream->head_at += head;
    if (head < size && head_read(stream->head, stream->head_at, &position) != 0)
        return DECREE_VERSION;
    body = copy_some(stream->buffer + stream->size, JOB_BUFFER_BYTES - stream->size, data + head,
                     size - head);
    stream->size += body;
    *ret_taken = head + body;
    if (stream->size == JOB_BUFFER_BYTES)
        take_lend(context);
    return EXCHANGE_MORE;
}

static int take_finish(void *context, void *take)
{
    const struct applier_stream *stream = take;

    if (!stream->is_lent)
        take_lend(context);
    return EXCHANGE_DONE;
}

static int take_switch(void *context, void *take, decree_slot slot)
{
    struct applier *applier = context;
    struct applier_stream *stream = take;
    struct decree_position position;
    int error = head_read(stream->head, stream->head_at, &position);

    assert(stream->state == STREAM_TAKES);
    assert(stream->is_begun);
    if (error != 0)
        return error;
    if (position.slot > slot || position.slot < applier->last.slot)
        return DECREE_CORRUPT;
    if (!applier_push(applier, (struct apply_item){.kind = JOB_LOAD_END,
                                                   .slot = position.slot,
                                                   .number = position.history,
                                                   .version = applier->versions->loading}))
        return DECREE_CLOSED;
    stream->state = STREAM_TAKEN;
    applier->last = position;
    applier->found = (struct decree_position){.slot = 0};
    applier->lacks_state = false;
    applier->synced_for_peer = 0;
    return EXCHANGE_DONE;
}

static void take_end(void *context, void *take)
{
    struct applier_stream *stream = take;

    assert(stream->state == STREAM_TAKES || stream->state == STREAM_TAKEN);
    if (!stream->is_begun)
        applier_end_stream(context);
    else if (stream->state == STREAM_TAKES)
        (void)applier_push(context, (struct apply_item){.kind = JOB_LOAD_DROP});
}

static bool lacks_state(void *context)
{
    return ((const struct applier *)context)->lacks_state;
}

struct decree_machine applier_machine(struct applier *applier)
{
    return (struct decree_machine){.context = applier,
                                   .save_next = local_next,
                                   .save_end = local_end,
                                   .load_begin = local_load_begin,
                                   .load_next = local_load_next,
                                   .load_end = local_load_end};
}

struct machine_exchange applier_exchange(struct applier *applier)
{
    return (struct machine_exchange){.context = applier,
                                     .local_begin = local_begin,
                                     .give_begin = give_begin,
                                     .give_next = give_next,
                                     .give_size = give_size,
                                     .give_end = give_end,
                                     .take_begin = take_begin,
                                     .take_next = take_next,
                                     .take_finish = take_finish,
                                     .take_switch = take_switch,
                                     .take_end = take_end,
                                     .is_damaged = lacks_state,
                                     .lacks_state = lacks_state};
}
