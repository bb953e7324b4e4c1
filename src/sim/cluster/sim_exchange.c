/* SPDX-License-Identifier: MIT */
/* sim_exchange.c -- streams a simulated node's state to a peer; see sim_exchange.h. */
#include "sim_exchange.h"

#include "arithmetic.h"
#include "bytes.h"
#include "random_range.h"
#include "sim_cluster.h"

#define HINT_BYTES 8u

struct sim_stream {
    /* The saved state of this stream's own node, which is the sender or the receiver. A saved state
     * is the list of all decisions so far. So a receiver can keep its own, and append the decisions
     * that arrive. */
    struct byte_buffer state;
    /* `at` is the position in `state`. `known` is the size of the state that the receiver already
     * has. Of that part, only the first tally_bytes() are sent. They hold the errors that faults
     * have injected (sim_tally.h), and so may differ between the two nodes. */
    size_t at, known;
    /* The receiver's number of decisions when the transfer began. */
    size_t decisions;
};

/* Returns the size of the tally (sim_tally.h) in a saved state. The tally comes first, and is
 * the only part that is ever overwritten. The rest only grows. */
static size_t tally_bytes(const struct sim_node *node)
{
    return node->cluster->options->compare != 0 ? SIM_TALLY_SAVED_BYTES : 0;
}

static int draw_step(struct sim_node *node)
{
    return prng_below(&node->prng, 4) == 0 ? EXCHANGE_WAIT : EXCHANGE_MORE;
}

static struct sim_stream *stream_new(struct sim_node *node)
{
    struct decree_machine machine = sim_state_machine(node);
    struct sim_stream *stream;
    size_t part;
    void *save;

    if (prng_below(&node->prng, 16) == 0)
        return NULL;
    stream = calloc(1, sizeof(*stream));
    assert(stream != NULL);
    save = machine.save_begin(node);
    for (int more = 1; more == 1; byte_buffer_grew(&stream->state, part))
        more = machine.save_next(node, save, byte_buffer_reserve(&stream->state, 1u << 16),
                                 1u << 16, &part);
    machine.save_end(node, save);
    stream->decisions = node->history.count;
    return stream;
}

static void stream_free(void *, void *stream)
{
    byte_buffer_release(&((struct sim_stream *)stream)->state);
    free(stream);
}

static void *local_begin(void *context)
{
    return sim_state_machine(context).save_begin(context);
}

/* ---- the sender ---- */

static void *give_begin(void *context, const struct exchange_hint *hint)
{
    struct sim_stream *stream = stream_new(context);
    size_t tally = tally_bytes(context);
    struct reader reader;

    if (stream == NULL || hint->size == 0)
        return stream;
    reader_init(&reader, hint->bytes, hint->size);
    stream->known = (size_t)min_u64(read_u64(&reader), stream->state.size);
    stream->at = stream->known - tally;
    memmove(stream->state.data + stream->at, stream->state.data, tally);
    return stream;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct sim_node *node = context;
    struct sim_stream *stream = give;
    size_t left = stream->state.size - stream->at;

    *ret_size = (size_t)min_u64(min_u64(size, left),
                                random_magnitude(&node->prng, 0, 1024 + stream->state.size));
    memcpy(data, stream->state.data + stream->at, *ret_size);
    stream->at += *ret_size;
    return *ret_size == left && prng_below(&node->prng, 2) == 0 ? EXCHANGE_DONE : draw_step(node);
}

static uint64_t give_size(void *, void *give)
{
    const struct sim_stream *stream = give;

    return stream->state.size - stream->known;
}

/* ---- the receiver ---- */

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    struct sim_node *node = context;
    struct sim_stream *stream = stream_new(node);
    struct writer writer;

    if (stream == NULL)
        return NULL;
    if (wants_all || prng_below(&node->prng, 4) == 0)
        stream->state.size = tally_bytes(node);
    writer_init(&writer, hint->bytes, HINT_BYTES);
    write_u64(&writer, stream->state.size);
    hint->size = stream->state.size > tally_bytes(node) ? HINT_BYTES : 0;
    return stream;
}

static int take_next(void *context, void *take, const uint8_t *data, size_t size, size_t *ret_taken)
{
    struct sim_node *node = context;
    struct sim_stream *stream = take;

    *ret_taken = (size_t)min_u64(size, random_between(&node->prng, 0, 3 * size));
    for (size = *ret_taken; size > 0 && stream->at < tally_bytes(node); size--)
        stream->state.data[stream->at++] = *data++;
    byte_buffer_append(&stream->state, data, size);
    return draw_step(node);
}

static int take_finish(void *context, void *)
{
    struct sim_node *node = context;

    return prng_below(&node->prng, 2) == 0 ? EXCHANGE_DONE : draw_step(node);
}

static int take_switch(void *context, void *take, decree_slot slot)
{
    struct sim_node *node = context;
    struct decree_machine machine = sim_state_machine(node);
    struct sim_stream *stream = take;
    void *load;
    int error;

    if (prng_below(&node->prng, 2) == 0)
        return draw_step(node);
    if (stream->decisions != node->history.count || slot <= stream->decisions)
        return DECREE_MISUSE;
    load = machine.load_begin(node);
    (void)machine.load_next(node, load, stream->state.data, stream->state.size);
    error = machine.load_end(node, load, true);
    return error == 0 && node->history.count != slot ? DECREE_CORRUPT : error;
}

struct machine_exchange sim_exchange(void)
{
    return (struct machine_exchange){.local_begin = local_begin,
                                     .give_begin = give_begin,
                                     .give_next = give_next,
                                     .give_size = give_size,
                                     .give_end = stream_free,
                                     .take_begin = take_begin,
                                     .take_next = take_next,
                                     .take_finish = take_finish,
                                     .take_switch = take_switch,
                                     .take_end = stream_free};
}
