/* SPDX-License-Identifier: MIT */
/* sim_transport.c -- the transport of a simulated node. It encodes each message as on a real
 * wire, sends it as a packet of the simulated network, and decodes the packets that arrive.
 *
 * With the option `roster`, a node may run several members one after the other, so its address does
 * not identify a member. The ids of the sender and the receiver are then appended to each packet. A
 * real transport learns them when the connection opens.
 *
 * The trace, the drawing and the checker of proposals see each message before it is sent.
 */
#include "sim_transport.h"

#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "give_way.h"
#include "sim_describe.h"
#include "solo_transport.h"

/* ---- showing messages of the log ---- */

static bool message_is_heartbeat(const struct decree_message *message)
{
    return message->type == DECREE_HEARTBEAT || message->type == DECREE_HEARTBEAT_ACK;
}

/*
 * Prints the messages of the turn that has ended. Messages of the log that differ only in their
 * receiver are printed once.
 */
static void sim_sendings_flush(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;
    char text[SIM_TRACE_CELL_MAX], to[16];

    for (unsigned i = 0; i < node->sending_count; i++) {
        sim_describe_message(text, sizeof(text), &node->sendings[i].message);
        sim_describe_set(to, sizeof(to), node->sendings[i].to,
                         sim_cluster_everyone(cluster) & ~(1u << node->id));
        sim_trace_send(cluster->trace, cluster->world->now_ns, node->id, "%s >%s", text, to);
    }
    node->sending_count = 0;
}

static void note_message(struct sim_node *node, unsigned to, const struct decree_message *message)
{
    const struct sim_trace *trace = node->cluster->trace;

    if (trace->detail == SIM_TRACE_NOTHING ||
        (trace->detail == SIM_TRACE_EVENTS && message_is_heartbeat(message)))
        return;
    for (unsigned i = 0; i < node->sending_count; i++) {
        if (sim_describe_alike(&node->sendings[i].message, message)) {
            node->sendings[i].to |= 1u << to;
            return;
        }
    }
    if (node->sending_count == SIM_SENDINGS_MAX)
        sim_sendings_flush(node);
    node->sendings[node->sending_count] = (struct sim_sending){.message = *message, .to = 1u << to};
    node->sendings[node->sending_count++].message.pvalues = NULL;
}

static enum sim_svg_kind kind_of_message(enum decree_message_type type)
{
    switch (type) {
    case DECREE_P1A:
    case DECREE_P1B:
        return SIM_SVG_PHASE_1;
    case DECREE_P2A:
    case DECREE_P2B:
        return SIM_SVG_PHASE_2;
    case DECREE_DECISION:
        return SIM_SVG_DECISION;
    case DECREE_PROPOSE:
        return SIM_SVG_FORWARD;
    case DECREE_CATCH_UP:
    case DECREE_HEARTBEAT:
    case DECREE_HEARTBEAT_ACK:
    case DECREE_READ:
    case DECREE_READ_OK:
    case DECREE_HAND_OVER:
    case DECREE_CHECKPOINT:
    case DECREE_CHECKPOINT_ASK:
    case DECREE_SURVEY_ASK:
    case DECREE_SURVEY:
    case DECREE_MESSAGE_NONE:
    case DECREE_MESSAGE_TYPES:
        break;
    }
    return SIM_SVG_OTHER;
}

static void draw_message(const struct sim_node *node, unsigned to,
                         const struct decree_message *message)
{
    const struct sim_cluster *cluster = node->cluster;
    struct sim_svg_message drawn = {.number = cluster->network.sent + 1,
                                    .from = node->id,
                                    .to = to,
                                    .kind = kind_of_message(message->type)};

    if (cluster->trace->svg == NULL || message_is_heartbeat(message))
        return;
    sim_describe_message(drawn.text, sizeof(drawn.text), message);
    if (drawn.kind == SIM_SVG_PHASE_2) {
        size_t used = strlen(drawn.text);

        snprintf(drawn.text + used, sizeof(drawn.text) - used, " [%" PRIu64 ".n%u]",
                 message->ballot.round, message->ballot.node);
    }
    sim_svg_sent(cluster->trace->svg, cluster->world->now_ns, &drawn);
}

/* ---- showing messages of registers ---- */

static enum sim_svg_kind kind_of_register_message(enum decree_register_message_type type)
{
    switch (type) {
    case DECREE_REGISTER_PREPARE:
    case DECREE_REGISTER_PROMISE:
        return SIM_SVG_PHASE_1;
    case DECREE_REGISTER_ACCEPT:
    case DECREE_REGISTER_ACCEPTED:
    case DECREE_REGISTER_REFUSED:
        return SIM_SVG_PHASE_2;
    case DECREE_REGISTER_DECIDED:
        return SIM_SVG_DECISION;
    case DECREE_REGISTER_QUERY:
    case DECREE_REGISTER_STATE:
    case DECREE_REGISTER_COMPACT:
    case DECREE_REGISTER_PULL:
    case DECREE_REGISTER_PAGE:
    case DECREE_REGISTER_NONE:
    case DECREE_REGISTER_MESSAGE_TYPES:
        break;
    }
    return SIM_SVG_OTHER;
}

static void show_register_message(const struct sim_node *node, unsigned to,
                                  const struct decree_register_message *message)
{
    const struct sim_cluster *cluster = node->cluster;
    struct sim_svg_message drawn = {.number = cluster->network.sent + 1,
                                    .from = node->id,
                                    .to = to,
                                    .kind = kind_of_register_message(message->type)};

    if (!sim_trace_wants(cluster->trace))
        return;
    sim_describe_register_message(drawn.text, sizeof(drawn.text), message);
    sim_trace_send(cluster->trace, cluster->world->now_ns, node->id, "%s >%u", drawn.text, to);
    if (cluster->trace->svg != NULL)
        sim_svg_sent(cluster->trace->svg, cluster->world->now_ns, &drawn);
}

static void add_register_message(struct sim_node *node, unsigned to,
                                 const struct decree_register_message *message)
{
    struct sim_cluster *cluster = node->cluster;

    show_register_message(node, to, message);
    cluster->register_pages += message->type == DECREE_REGISTER_PAGE;
    proposals_on_message(&cluster->proposals, cluster->world->now_ns, node->life, message);
    if (cluster->verdict->failed)
        world_stop(cluster->world);
    if (message->type == DECREE_REGISTER_PROMISE && cluster->watch.on_register_promise != NULL)
        cluster->watch.on_register_promise(cluster->watch.context, node);
}

/* Notes are as frequent as heartbeats, and are shown only where those are. */
static void show_member_message(const struct sim_node *node, unsigned to,
                                const struct member_message *message)
{
    const struct sim_cluster *cluster = node->cluster;
    bool is_note = member_message_is_note(message);
    struct sim_svg_message drawn = {
        .number = cluster->network.sent + 1, .from = node->id, .to = to, .kind = SIM_SVG_OTHER};

    if (!sim_trace_wants(cluster->trace) || (is_note && cluster->trace->detail == SIM_TRACE_EVENTS))
        return;
    snprintf(drawn.text, sizeof(drawn.text), "%s", member_message_name(message->type));
    sim_trace_send(cluster->trace, cluster->world->now_ns, node->id, "%s >%u", drawn.text, to);
    if (cluster->trace->svg != NULL && !is_note)
        sim_svg_sent(cluster->trace->svg, cluster->world->now_ns, &drawn);
}

/* Shows an outgoing message to the checkers, the trace and the drawing. `to` is the number of the
 * receiving node. */
static void sim_sendings_add(struct sim_node *node, unsigned to, const struct peer_message *message)
{
    assert(peer_message_from(message) == node->member.id);
    sim_member_on_send(node, message);
    if (node->cluster->watch.on_send != NULL)
        node->cluster->watch.on_send(node->cluster->watch.context, node, message);
    switch (message->protocol) {
    case PEER_PAXOS:
        note_message(node, to, message->u.paxos);
        draw_message(node, to, message->u.paxos);
        return;
    case PEER_REGISTER:
        add_register_message(node, to, message->u.reg);
        return;
    case PEER_MEMBER:
        show_member_message(node, to, message->u.member);
        return;
    case PEER_SYNOD:
        break;
    }
    assert(false); /* simulated nodes have no synod */
}

/* ---- the port ---- */

static struct sim_node *node_of_transport(struct transport *transport)
{
    return (struct sim_node *)(void *)((char *)transport - offsetof(struct sim_node, transport));
}

/* Returns the node at which the sender expects the member with this id. */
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

/* Reports a link failure if the packet is too large for its link. A real transport would replace
 * such a connection, and report that. */
static void transport_report_failure(struct sim_node *node, unsigned to, decree_node_id member)
{
    const struct sim_cluster *cluster = node->cluster;
    uint32_t size_max = cluster->network.links[node->id][to].weather.size_max;

    if (size_max != 0 && cluster->wire.bytes.size > size_max)
        paxos_on_link_failure(engine_log_core(node->engine), member);
}

static void transport_send(struct transport *transport, const struct peer_message *message)
{
    struct sim_node *node = node_of_transport(transport);
    struct sim_cluster *cluster = node->cluster;
    unsigned to = transport_route(node, peer_message_to(message));

    assert(to >= 1 && to <= cluster->node_count);
    /* The receiver is another member with this node's own address: one of the two has taken it over
     * from the other. It cannot be reached, so the message is dropped. */
    if (to == node->id)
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
    transport_report_failure(node, to, peer_message_to(message));
    network_send(&cluster->network, node->id, to, peer_message_is_urgent(message),
                 cluster->wire.bytes.data, cluster->wire.bytes.size);
}

static void transport_flush(struct transport *transport)
{
    sim_sendings_flush(node_of_transport(transport));
}

const struct transport_ops sim_transport_ops = {
    .send = transport_send, .flush = transport_flush, .close = solo_close};

static bool transport_deliver(struct sim_node *node, decree_node_id from, const uint8_t *bytes,
                              size_t size)
{
    const struct transport_sink *sink = engine_transport_sink(node->engine);
    struct sim_cluster *cluster = node->cluster;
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
