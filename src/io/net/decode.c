/* SPDX-License-Identifier: MIT */
/* decode.c -- decodes a frame into a message. Frames come from the network and are not trusted.
 *
 * Runs are read first. The values are made only if all runs are complete and their sizes add up to the rest of the
 * payload; one block of memory holds all values of a message. If the values fill a large part of the chunk that they
 * were received in, they stay there and the block references the chunk. Otherwise they are copied into the block, so
 * that a small value does not keep a large chunk in memory.
 */
#include <assert.h>
#include <stdlib.h>

#include "bytes.h"
#include "codec_fields.h"
#include "value.h"
#include "value_block.h"

#define PVALUES_FIRST 16u
#define SIZE_NONE UINT32_MAX /* This size marks a pvalue without a value. */
/* Values are not copied out of the receive buffer if they fill at least 1 / BORROW_SHARE of it. */
#define BORROW_SHARE 4u

void decoder_init(struct decoder *decoder)
{
    *decoder = (struct decoder){0};
}

void decoder_release(struct decoder *decoder)
{
    free(decoder->pvalues);
    free(decoder->sizes);
    *decoder = (struct decoder){0};
}

static bool decoder_reserve(struct decoder *decoder, uint32_t count)
{
    uint32_t max = decoder->pvalues_max < PVALUES_FIRST ? PVALUES_FIRST : decoder->pvalues_max;
    struct decree_pvalue *pvalues;
    uint32_t *sizes;

    assert(count <= FRAME_PVALUES_MAX);
    if (count <= decoder->pvalues_max)
        return true;
    while (max < count)
        max *= 2;
    pvalues = realloc(decoder->pvalues, max * sizeof(*pvalues));
    if (pvalues == NULL)
        return false;
    decoder->pvalues = pvalues;
    sizes = realloc(decoder->sizes, max * sizeof(*sizes));
    if (sizes == NULL)
        return false;
    decoder->sizes = sizes;
    decoder->pvalues_max = max;
    return true;
}

static void read_fields(struct reader *reader, struct decree_message *message)
{
    uint8_t bits = read_u8(reader);

    if (bits & FIELD_BALLOT)
        message->ballot = read_ballot(reader);
    if (bits & FIELD_SLOT)
        message->slot = read_varint(reader);
    if (bits & FIELD_LAST)
        message->last = read_varint(reader);
    if (bits & FIELD_DECIDED)
        message->decided = read_varint(reader);
    if (bits & FIELD_ROUND)
        message->round = read_varint(reader);
    if (bits & FIELD_AGE)
        message->age_ns = read_varint(reader);
    if (bits & FIELD_COUNT)
        message->count = read_varint_u32(reader);
    if (bits & FIELD_PVALUES)
        message->pvalue_count = read_varint_u32(reader);
    if (message->pvalue_count > FRAME_PVALUES_MAX)
        reader->failed = true;
}

/* Reads the head of a run of pvalues (codec.h), and stores its fields in the run's first pvalue.
 * Returns the run's flags. */
static unsigned read_run_head(struct reader *reader, struct run_expected *expected,
                              struct decree_pvalue *ret_first, uint64_t *ret_count)
{
    uint64_t head = read_varint(reader);
    uint64_t count = head >> RUN_COUNT_SHIFT;
    struct decree_pvalue first = {0};
    uint64_t *incarnation, *sequence;

    first.ballot = head & RUN_BALLOT ? read_ballot(reader) : expected->ballot;
    first.slot = expected->slot + (head & RUN_SLOT ? unzigzag(read_varint(reader)) : 0);
    first.command.origin = head & RUN_ORIGIN ? read_varint_u32(reader) : expected->origin;
    incarnation = &expected->origins[first.command.origin % RUN_ORIGINS].incarnation;
    sequence = &expected->origins[first.command.origin % RUN_ORIGINS].sequence;
    *incarnation += head & RUN_INCARNATION ? unzigzag(read_varint(reader)) : 0;
    *sequence += head & RUN_SEQUENCE ? unzigzag(read_varint(reader)) : 0;
    first.command.incarnation = *incarnation;
    first.command.sequence = *sequence;
    expected->ballot = first.ballot;
    expected->slot = first.slot + count * run_step(first.slot);
    expected->origin = first.command.origin;
    *sequence += count * run_step(*sequence);
    *ret_first = first;
    *ret_count = count;
    return (unsigned)head & ((1u << RUN_COUNT_SHIFT) - 1);
}

static uint32_t read_size(struct reader *reader)
{
    uint32_t size = read_varint_u32(reader);

    if (size == SIZE_NONE)
        reader->failed = true;
    return size;
}

/* Expands a run (codec.h) into `count` pvalues, beginning with `first`. If with_values is set, it
 * reads the sizes of their values. */
static void read_run(struct reader *reader, struct decree_pvalue *pvalues, uint32_t *sizes,
                     const struct decree_pvalue *first, uint32_t count, bool with_values)
{
    struct decree_pvalue next = *first;
    uint64_t slot_step = run_step(first->slot), sequence_step = run_step(first->command.sequence);

    assert(count > 0);
    assert(first->command.value == NULL);
    for (uint32_t i = 0; i < count; i++) {
        pvalues[i] = next;
        sizes[i] = with_values ? read_size(reader) : SIZE_NONE;
        next.slot += slot_step;
        next.command.sequence += sequence_step;
    }
}

/* Reads runs of pvalues (codec.h) until `count` pvalues are decoded. Errors: CORRUPT, NOMEM. */
static int read_runs(struct decoder *decoder, struct reader *reader,
                     const struct decree_message *message)
{
    struct run_expected expected;
    struct decree_pvalue first;
    uint64_t count;

    if (message->pvalue_count > 0)
        run_expected_init(&expected, message->ballot, message->slot);
    for (uint32_t i = 0; i < message->pvalue_count; i += (uint32_t)count) {
        unsigned bits = read_run_head(reader, &expected, &first, &count);

        if (reader->failed || count == 0 || count > message->pvalue_count - i)
            return DECREE_CORRUPT;
        if (bits & RUN_VALUES && count > reader_left(reader))
            return DECREE_CORRUPT;
        if (!decoder_reserve(decoder, i + (uint32_t)count))
            return DECREE_NOMEM;
        read_run(reader, decoder->pvalues + i, decoder->sizes + i, &first, (uint32_t)count,
                 bits & RUN_VALUES);
    }
    return reader->failed ? DECREE_CORRUPT : 0;
}

/* Returns how many of the pvalues have a value, and the total size of these values in *ret_size. */
static uint32_t count_values(const struct decoder *decoder, uint32_t count, uint64_t *ret_size)
{
    uint32_t values = 0;
    uint64_t size = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (decoder->sizes[i] == SIZE_NONE)
            continue;
        values++;
        size += decoder->sizes[i];
    }
    *ret_size = size;
    return values;
}

/* Allocates a block for value_count values, whose `size` bytes are at `data` in the chunk. Returns
 * NULL when out of memory. */
static struct value_block *make_block(uint32_t value_count, struct chunk *chunk,
                                      const uint8_t *data, size_t size)
{
    bool borrow = chunk != NULL && size >= chunk->capacity / BORROW_SHARE;

    if (chunk == NULL)
        return value_block_new(value_count, size, NULL);
    assert(data >= chunk->data);
    assert(size <= (size_t)(chunk->data + chunk->capacity - data));
    return value_block_new(value_count, size, borrow ? chunk : NULL);
}

/* Makes the values of the pvalues from the bytes at `data`. `size` is the sum of their sizes. */
static int make_values(struct decoder *decoder, uint32_t pvalue_count, uint32_t value_count,
                       struct chunk *chunk, const uint8_t *data, size_t size)
{
    struct value_block *block = make_block(value_count, chunk, data, size);

    if (block == NULL)
        return DECREE_NOMEM;
    for (uint32_t i = 0; i < pvalue_count; i++) {
        if (decoder->sizes[i] == SIZE_NONE)
            continue;
        decoder->pvalues[i].command.value = value_block_add(block, data, decoder->sizes[i]);
        data += decoder->sizes[i];
    }
    return 0;
}

static int decode_paxos(struct decoder *decoder, struct reader *reader, struct chunk *chunk,
                        struct decree_message *message)
{
    uint32_t value_count;
    uint64_t values_size;
    int error;

    assert(message->pvalue_count == 0);
    read_fields(reader, message);
    if (reader->failed)
        return DECREE_CORRUPT;
    error = read_runs(decoder, reader, message);
    if (error != 0)
        return error;
    value_count = count_values(decoder, message->pvalue_count, &values_size);
    if (values_size != reader_left(reader))
        return DECREE_CORRUPT;
    if (value_count > 0)
        error = make_values(decoder, message->pvalue_count, value_count, chunk, reader->at,
                            (size_t)values_size);
    if (error != 0)
        return error;
    message->pvalues = message->pvalue_count > 0 ? decoder->pvalues : NULL;
    return 0;
}

/* Makes a value from the rest of the payload, if the message has one. */
static int decode_value(struct reader *reader, bool with_value, struct chunk *chunk,
                        struct decree_value **ret_value)
{
    const uint8_t *data = reader->at;
    size_t size = reader_left(reader);
    struct value_block *block;

    if (reader->failed || (!with_value && size > 0))
        return DECREE_CORRUPT;
    assert(size < UINT32_MAX);
    *ret_value = NULL;
    if (!with_value)
        return 0;
    block = make_block(1, chunk, data, size);
    if (block == NULL)
        return DECREE_NOMEM;
    *ret_value = value_block_add(block, data, (uint32_t)size);
    return 0;
}

static int decode_synod(struct reader *reader, struct chunk *chunk,
                        struct decree_synod_message *message)
{
    bool with_value = read_synod_fields(reader, message);

    return decode_value(reader, with_value, chunk, &message->value);
}

static int decode_register(struct reader *reader, struct chunk *chunk,
                           struct decree_register_message *message)
{
    bool with_value = read_register_fields(reader, message);

    return decode_value(reader, with_value, chunk, &message->value);
}

static int decode_member(struct decoder *decoder, struct reader *reader, struct chunk *chunk,
                         struct member_message *message)
{
    struct decree_message votes = {.pvalue_count = 0};
    int error;

    if (message->type == MEMBER_UNKNOWN)
        return 0;
    read_member_fields(reader, message);
    if (message->type != MEMBER_SURVEY)
        return decode_value(reader, reader_left(reader) > 0, chunk, &message->value);
    error = decode_paxos(decoder, reader, chunk, &votes);
    message->u.survey.vote_count = votes.pvalue_count;
    message->u.survey.votes = votes.pvalues;
    return error;
}

/* Fills in the message's protocol, type, sender and receiver. */
static void begin_decoded(struct peer_letter *decoded, unsigned type, decree_node_id from,
                          decree_node_id to)
{
    if (type > FRAME_HELLO && type < DECREE_MESSAGE_TYPES) {
        decoded->protocol = PEER_PAXOS;
        decoded->u.paxos = (struct decree_message){.type = type, .from = from, .to = to};
    } else if (type > FRAME_SYNOD && type < FRAME_SYNOD + PEER_SYNOD_TYPES) {
        decoded->protocol = PEER_SYNOD;
        decoded->u.synod = (struct decree_synod_message){
            .type = type - FRAME_SYNOD, .from = from, .to = to};
    } else if (type > FRAME_REGISTER && type < FRAME_REGISTER + DECREE_REGISTER_MESSAGE_TYPES) {
        decoded->protocol = PEER_REGISTER;
        decoded->u.reg = (struct decree_register_message){
            .type = type - FRAME_REGISTER, .from = from, .to = to};
    } else {
        bool is_known = type > FRAME_MEMBER && type < FRAME_MEMBER + MEMBER_MESSAGE_TYPES;

        decoded->protocol = PEER_MEMBER;
        decoded->u.member = (struct member_message){
            .type = is_known ? type - FRAME_MEMBER : MEMBER_UNKNOWN, .from = from, .to = to};
    }
}

int decoder_decode(struct decoder *decoder, const struct frame_header *header,
                   const uint8_t *payload, struct chunk *chunk, decree_node_id from,
                   decree_node_id to, struct peer_letter *ret_decoded)
{
    struct reader reader;

    assert(from != to);
    if (header->type == FRAME_HELLO)
        return DECREE_CORRUPT;
    begin_decoded(ret_decoded, header->type & ~FRAME_HAS_EXTRA, from, to);
    reader_init(&reader, payload, header->payload_size);
    ret_decoded->extra = (struct peer_extra){.greets = false};
    if ((header->type & FRAME_HAS_EXTRA) != 0)
        read_extra(&reader, &ret_decoded->extra);
    switch (ret_decoded->protocol) {
    case PEER_PAXOS:
        return decode_paxos(decoder, &reader, chunk, &ret_decoded->u.paxos);
    case PEER_SYNOD:
        return decode_synod(&reader, chunk, &ret_decoded->u.synod);
    case PEER_REGISTER:
        return decode_register(&reader, chunk, &ret_decoded->u.reg);
    case PEER_MEMBER:
        return decode_member(decoder, &reader, chunk, &ret_decoded->u.member);
    }
    return DECREE_CORRUPT;
}

void decoder_drop(struct decoder *decoder, const struct peer_letter *decoded)
{
    const struct decree_message *paxos = &decoded->u.paxos;

    switch (decoded->protocol) {
    case PEER_PAXOS:
        assert(paxos->pvalues == NULL || paxos->pvalues == decoder->pvalues);
        for (uint32_t i = 0; i < paxos->pvalue_count; i++)
            value_unref(decoder->pvalues[i].command.value);
        break;
    case PEER_SYNOD:
        value_unref(decoded->u.synod.value);
        break;
    case PEER_REGISTER:
        value_unref(decoded->u.reg.value);
        break;
    case PEER_MEMBER:
        member_message_drop(&decoded->u.member);
        break;
    }
}
