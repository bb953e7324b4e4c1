/* SPDX-License-Identifier: MIT */
/* sim_sendings.c -- see sim_sendings.h. */
#include "sim_sendings.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim_describe.h"

/* --- messages of the log --- */

static bool message_is_heartbeat(const struct decree_message *message)
{
    return message->type == DECREE_HEARTBEAT || message->type == DECREE_HEARTBEAT_ACK;
}

void sim_sendings_flush(struct sim_node *node)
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

/* --- messages of registers --- */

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

void sim_sendings_add(struct sim_node *node, unsigned to, const struct peer_message *message)
{
    assert(peer_message_from(message) == node->member.id);
    sim_member_on_send(node, message);
    switch (message->protocol) {
    case PEER_PAXOS:
        note_message(node, to, message->u.paxos);
        draw_message(node, to, message->u.paxos);
        return;
    case PEER_REGISTER:
        add_register_message(node, to, message->u.reg);
        return;
    case PEER_SYNOD:
        break;
    }
    assert(false); /* simulated nodes have no synod */
}
