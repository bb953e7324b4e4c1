/* SPDX-License-Identifier: MIT */
/* sim_wire.c -- runs the shipped encoders and decoders on one message at a time; see sim_wire.h. */
#include "sim_wire.h"

#include <assert.h>

#define WIRE_FRAME 0u
#define KEPT_BYTES (1u << 20)

void sim_wire_init(struct sim_wire *wire, uint64_t kind, const struct sim_wire_ops *ops)
{
    assert(kind == WIRE_FRAME || (kind < SIM_WIRES && ops != NULL));
    *wire = (struct sim_wire){.kind = kind, .ops = ops};
    encoder_init(&wire->encoder, SIM_FRAME_BYTES_MAX);
    decoder_init(&wire->decoder);
    if (kind != WIRE_FRAME)
        ops->init(wire);
}

void sim_wire_release(struct sim_wire *wire)
{
    encoder_release(&wire->encoder);
    decoder_release(&wire->decoder);
    if (wire->kind != WIRE_FRAME)
        wire->ops->release(wire);
    byte_buffer_release(&wire->bytes);
}

static int write_frame(struct sim_wire *wire, const struct peer_message *message)
{
    struct frame *frame;
    uint8_t *space;
    int error = encoder_encode(&wire->encoder, message, &frame);

    if (error != 0)
        return error;
    space = byte_buffer_reserve(&wire->bytes, frame->size);
    if (space != NULL) {
        frame_copy(frame, space);
        byte_buffer_grew(&wire->bytes, frame->size);
    }
    frame_free(frame);
    return wire->bytes.failed ? DECREE_NOMEM : 0;
}

int sim_wire_write(struct sim_wire *wire, const struct peer_message *message)
{
    byte_buffer_reset(&wire->bytes, KEPT_BYTES);
    return wire->kind == WIRE_FRAME ? write_frame(wire, message) : wire->ops->write(wire, message);
}

static int read_frame(struct sim_wire *wire, decree_node_id from, decree_node_id to,
                      const uint8_t *bytes, size_t size, struct peer_letter *ret_letter)
{
    struct chunk *chunk = chunk_new(size);
    struct frame_header header;
    int error;

    assert(chunk != NULL);
    memcpy(chunk->data, bytes, size);
    error = frame_header_read(&header, chunk->data, SIM_FRAME_BYTES_MAX);
    if (error == 0 && (header.payload_size != size - FRAME_HEADER_BYTES ||
                       !frame_is_sound(&header, chunk->data + FRAME_HEADER_BYTES)))
        error = DECREE_CORRUPT;
    if (error == 0)
        error = decoder_decode(&wire->decoder, &header, chunk->data + FRAME_HEADER_BYTES, chunk,
                               from, to, ret_letter);
    if (error == 0)
        wire->frame = chunk;
    else
        chunk_unref(chunk);
    return error;
}

int sim_wire_read(struct sim_wire *wire, decree_node_id from, decree_node_id to,
                  const uint8_t *bytes, size_t size, struct peer_letter *ret_letter)
{
    assert(from != to);
    /* The caller must have freed the previous decoded message with sim_wire_drop(). */
    assert(wire->frame == NULL);
    return wire->kind == WIRE_FRAME ? read_frame(wire, from, to, bytes, size, ret_letter)
                                    : wire->ops->read(wire, from, to, bytes, size, ret_letter);
}

void sim_wire_drop(struct sim_wire *wire, const struct peer_letter *letter)
{
    if (wire->kind == WIRE_FRAME) {
        decoder_drop(&wire->decoder, letter);
        chunk_unref(wire->frame);
        wire->frame = NULL;
    } else {
        wire->ops->drop(wire, letter);
    }
}
