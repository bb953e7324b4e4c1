/* SPDX-License-Identifier: MIT */
/* sim_wire.h -- encodes and decodes messages in the format of each real transport. There are three
 * kinds:
 *
 *     0  frames of io/net/codec.h, as over tcp
 *     1  protobuf, as over grpc
 *     2  JSON, as over http
 */
#ifndef DECREE_SIM_SIM_WIRE_H
#define DECREE_SIM_SIM_WIRE_H

#include "byte_buffer.h"
#include "codec.h"

#define SIM_FRAME_BYTES_MAX (8u << 20)
#define SIM_WIRES 3u

struct sim_wire;

/* The functions for the wire formats protobuf (kind 1) and JSON (kind 2). Each works like the
 * sim_wire_ function of the same name. */
struct sim_wire_ops {
    void (*init)(struct sim_wire *wire);
    void (*release)(struct sim_wire *wire);
    int (*write)(struct sim_wire *wire, const struct peer_message *message);
    int (*read)(struct sim_wire *wire, decree_node_id from, decree_node_id to, const uint8_t *bytes,
                size_t size, struct peer_letter *ret_letter);
    void (*drop)(struct sim_wire *wire, const struct peer_letter *letter);
};

struct sim_wire {
    uint64_t kind;
    struct encoder encoder;
    struct decoder decoder;
    /* The frame that was read last. The key of the decoded message points into it. */
    struct chunk *frame;
    const struct sim_wire_ops *ops;
    void *state;              /* the private state of `ops` */
    struct byte_buffer bytes; /* the encoding of the message that was written last */
};

void sim_wire_init(struct sim_wire *wire, uint64_t kind, const struct sim_wire_ops *ops);
void sim_wire_release(struct sim_wire *wire);

/* Encodes the message into wire->bytes. Errors: as encoder_encode(). */
[[nodiscard]] int sim_wire_write(struct sim_wire *wire, const struct peer_message *message);

/* Decodes the bytes into *ret_letter, a message with its storage. Free it with sim_wire_drop()
 * before the next read. Errors: CORRUPT. */
[[nodiscard]] int sim_wire_read(struct sim_wire *wire, decree_node_id from, decree_node_id to,
                                const uint8_t *bytes, size_t size, struct peer_letter *ret_letter);
void sim_wire_drop(struct sim_wire *wire, const struct peer_letter *letter);

#endif
