/* SPDX-License-Identifier: MIT */
/* sim_transport.c -- the transport port of a node in the simulator: each message becomes the bytes
 * that it has on a real wire, and a packet of the network; and back. With a roster, a packet ends
 * with the ids of its sender and its receiver, which a real connection knows from its beginning.
 */
#include "sim_transport.h"

#include <assert.h>
#include <stddef.h>

#include "bytes.h"
#include "sim_sendings.h"

static struct sim_node *node_of_transport(struct transport *transport)
{
    return (struct sim_node *)(void *)((char *)transport - offsetof(struct sim_node, transport));
}

/* The node at which the sender expects that member. */
static unsigned transport_route(const struct sim_node *node, decree_node_id member)
{
    const struct roster_contact *contact;
    decree_node_id peer;

    if (node->cluster->options->roster == 0)
        return member;
    for (uint32_t i = 0; (peer = engine_peer(node->engine, i, &contact)) != 0; i++)
        if (peer == member)
            return contact->port;
    return 0;
}

static void transport_append_ids(struct byte_buffer *packet, const struct peer_message *message)
{
    uint8_t *space = byte_buffer_reserve(packet, SIM_PACKET_IDS_BYTES);
    struct writer writer;

    assert(space != NULL);
    writer_init(&writer, space, SIM_PACKET_IDS_BYTES);
    write_u32(&writer, peer_message_from(message));
    write_u32(&writer, peer_message_to(message));
    byte_buffer_grew(packet, SIM_PACKET_IDS_BYTES);
}

static void transport_send(struct transport *transport, const struct peer_message *message)
{
    struct sim_node *node = node_of_transport(transport);
    struct sim_cluster *cluster = node->cluster;
    unsigned to = transport_route(node, peer_message_to(message));

    assert(to >= 1 && to <= cluster->node_count);
    if (to == node->id) /* another member has, or had, this address */
        return;
    if (peer_message_is_again(message) && network_waiting(&cluster->network, node->id, to) > 0)
        return;
    sim_sendings_add(node, to, message);
    if (sim_wire_write(&cluster->wire, message) != 0) {
        verdict_fail(cluster->verdict, "codec", cluster->world->now_ns,
                     "node %u: cannot encode a message of %s", node->id,
                     peer_protocol_name(message->protocol));
        world_stop(cluster->world);
        return;
    }
    if (cluster->options->roster != 0)
        transport_append_ids(&cluster->wire.bytes, message);
    if (cluster->observer.takes_packet != NULL &&
        cluster->observer.takes_packet(cluster->observer.context, node, to, message))
        return;
    network_send(&cluster->network, node->id, to, peer_message_is_urgent(message),
                 cluster->wire.bytes.data, cluster->wire.bytes.size);
}

static void transport_flush(struct transport *transport)
{
    sim_sendings_flush(node_of_transport(transport));
}

static void transport_close(struct transport *transport, void (*closed)(void *context),
                            void *context)
{
    (void)transport;
    closed(context);
}

const struct transport_ops sim_transport_ops = {
    .send = transport_send, .flush = transport_flush, .close = transport_close};

static bool transport_deliver(struct sim_node *node, decree_node_id from, const uint8_t *bytes,
                              size_t size)
{
    struct sim_cluster *cluster = node->cluster;
    const struct transport_sink *sink = engine_transport_sink(node->engine);
    struct peer_message message;
    struct peer_letter letter;
    int error = sim_wire_read(&cluster->wire, from, node->member.id, bytes, size, &letter);

    if (error != 0) {
        verdict_fail(cluster->verdict, "codec", cluster->world->now_ns,
                     "node %u: a message from node %u does not decode: %s; expected what was sent",
                     node->id, from, decree_error_name(error));
        world_stop(cluster->world);
        return false;
    }
    message = peer_letter_message(&letter);
    sink->message(sink->context, &message);
    sim_wire_drop(&cluster->wire, &letter);
    return true;
}

bool sim_transport_receive(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size)
{
    struct reader ids;
    decree_node_id sender;

    if (node->cluster->options->roster == 0)
        return transport_deliver(node, from, bytes, size);
    assert(size > SIM_PACKET_IDS_BYTES);
    reader_init(&ids, bytes + size - SIM_PACKET_IDS_BYTES, SIM_PACKET_IDS_BYTES);
    sender = read_u32(&ids);
    return read_u32(&ids) == node->member.id &&
           transport_deliver(node, sender, bytes, size - SIM_PACKET_IDS_BYTES);
}
