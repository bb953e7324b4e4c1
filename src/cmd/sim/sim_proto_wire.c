/* SPDX-License-Identifier: MIT */
/* sim_proto_wire.c -- encodes simulated messages as protobuf or JSON; see sim_proto_wire.h. */
#include "sim_proto_wire.h"

#include "arena.h"
#include "peer_proto.h"
#include "protobuf_json.h"

#define WIRE_PROTOBUF 1u
#define WIRE_CLUSTER 1u
#define ARENA_BYTES_MAX (64u << 20)

struct proto_arenas {
    struct arena sending, receiving;
};

static void proto_wire_init(struct sim_wire *wire)
{
    struct proto_arenas *arenas = malloc(sizeof(*arenas));

    assert(arenas != NULL);
    arena_init(&arenas->sending, ARENA_BYTES_MAX);
    arena_init(&arenas->receiving, ARENA_BYTES_MAX);
    wire->state = arenas;
}

static void proto_wire_release(struct sim_wire *wire)
{
    struct proto_arenas *arenas = wire->state;

    arena_release(&arenas->sending);
    arena_release(&arenas->receiving);
    free(arenas);
}

static int proto_wire_write(struct sim_wire *wire, const struct peer_message *message)
{
    struct proto_arenas *arenas = wire->state;
    const Decree__V1__Message *wrapped = peer_proto_wrap(&arenas->sending, WIRE_CLUSTER, message);
    size_t size;
    uint8_t *space;

    if (wrapped == NULL)
        return DECREE_NOMEM;
    if (wire->kind == WIRE_PROTOBUF) {
        size = protobuf_c_message_get_packed_size(&wrapped->base);
        space = byte_buffer_reserve(&wire->bytes, size);
        if (space != NULL)
            byte_buffer_grew(&wire->bytes, protobuf_c_message_pack(&wrapped->base, space));
    } else {
        protobuf_json_write(&wire->bytes, &wrapped->base);
    }
    arena_reset(&arenas->sending);
    return wire->bytes.failed ? DECREE_NOMEM : 0;
}

static int proto_wire_read(struct sim_wire *wire, decree_node_id from, decree_node_id to,
                           const uint8_t *bytes, size_t size, struct peer_letter *ret_letter)
{
    struct proto_arenas *arenas = wire->state;
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES];
    ProtobufCMessage *message = NULL;
    const Decree__V1__Message *wrapped;

    if (wire->kind == WIRE_PROTOBUF)
        message = protobuf_c_message_unpack(&decree__v1__message__descriptor,
                                            &arenas->receiving.allocator, size, bytes);
    else
        (void)protobuf_json_read(&message, (const char *)bytes, size, NULL,
                                 &decree__v1__message__descriptor, &arenas->receiving, error_text);
    wrapped = (const Decree__V1__Message *)message;
    if (wrapped == NULL || wrapped->cluster_id != WIRE_CLUSTER || wrapped->sender != from ||
        wrapped->receiver != to)
        return DECREE_CORRUPT;
    return peer_proto_unwrap(&arenas->receiving, wrapped, ret_letter) == NULL ? 0 : DECREE_CORRUPT;
}

static void proto_wire_drop(struct sim_wire *wire, const struct peer_letter *letter)
{
    struct proto_arenas *arenas = wire->state;

    peer_proto_drop(letter);
    arena_reset(&arenas->receiving);
}

const struct sim_wire_ops sim_proto_wire = {.init = proto_wire_init,
                                            .release = proto_wire_release,
                                            .write = proto_wire_write,
                                            .read = proto_wire_read,
                                            .drop = proto_wire_drop};
