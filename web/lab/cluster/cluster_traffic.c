/* SPDX-License-Identifier: MIT */
/* cluster_traffic.c -- filters out the packets that the player should not see.
 *
 * A calm cluster (lab_cluster.h) shows either the log or the registers, but a change of members
 * needs both. Packets of the protocol that is not shown arrive at once and unseen, unless their
 * link is cut.
 *
 * While the player holds a request or its answer, repetitions of that request are dropped. A
 * real transport does the same on a slow link.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "lab_cluster.h"

struct unseen_packet {
    unsigned from;
    uint8_t bytes[];
};

struct exchange {
    uint64_t question; /* the request's type; 0: the message is never repeated */
    uint64_t round, slot;
    bool answers;
};

static struct exchange traffic_log_exchange(const struct decree_message *message)
{
    enum decree_message_type type = message->type;

    if (type == DECREE_P1A || type == DECREE_P1B)
        return (struct exchange){DECREE_P1A, message->ballot.round, 0, type == DECREE_P1B};
    if (type == DECREE_P2A || type == DECREE_P2B)
        return (struct exchange){DECREE_P2A, message->ballot.round, message->slot,
                                 type == DECREE_P2B};
    if (type == DECREE_READ || type == DECREE_READ_OK)
        return (struct exchange){DECREE_READ, 0, 0, type == DECREE_READ_OK};
    if (type == DECREE_CATCH_UP || (type == DECREE_DECISION && message->pvalue_count > 0))
        return (struct exchange){DECREE_CATCH_UP, 0, 0, type == DECREE_DECISION};
    if (type == DECREE_PROPOSE && message->pvalue_count > 0) {
        const struct decree_command *last = &message->pvalues[message->pvalue_count - 1].command;

        return (struct exchange){DECREE_PROPOSE, last->incarnation ^ (uint64_t)last->origin << 32,
                                 last->sequence, false};
    }
    return (struct exchange){.question = 0};
}

static struct exchange traffic_register_exchange(const struct decree_register_message *message)
{
    enum decree_register_message_type type = message->type;
    bool asks = type == DECREE_REGISTER_QUERY || type == DECREE_REGISTER_PREPARE ||
                type == DECREE_REGISTER_ACCEPT || type == DECREE_REGISTER_COMPACT ||
                type == DECREE_REGISTER_PULL;

    return (struct exchange){message->number != 0 ? DECREE_MESSAGE_TYPES : 0, message->number, 0,
                             !asks};
}

static struct exchange traffic_exchange(const struct peer_message *message)
{
    if (message->protocol == PEER_MEMBER)
        return (struct exchange){.question = 0};
    return message->protocol == PEER_PAXOS ? traffic_log_exchange(message->u.paxos)
                                           : traffic_register_exchange(message->u.reg);
}

uint64_t cluster_topic(unsigned from, unsigned to, const struct peer_message *message)
{
    struct exchange exchange = traffic_exchange(message);
    uint64_t fields[] = {exchange.question, exchange.round, exchange.slot,
                         exchange.answers ? to : from, exchange.answers ? from : to};

    return exchange.question == 0 ? 0 : checksum(fields, sizeof(fields), 0) | 1;
}

static void traffic_arrive(void *context, uint64_t size, void *memory)
{
    const struct unseen_packet *packet = memory;

    sim_node_receive(context, packet->from, packet->bytes, (size_t)size);
}

static void traffic_send_unseen(struct sim_cluster *simulated, unsigned from, unsigned to)
{
    const struct byte_buffer *bytes = &simulated->wire.bytes;
    struct unseen_packet *packet;

    if (network_is_cut(&simulated->network, from, to))
        return;
    packet = malloc(sizeof(*packet) + bytes->size);
    assert(packet != NULL);
    packet->from = from;
    memcpy(packet->bytes, bytes->data, bytes->size);
    world_at(simulated->world, simulated->world->now_ns, traffic_arrive,
             sim_cluster_node(simulated, to), bytes->size, packet);
}

/* Returns true if the player has asked for this repeated message. With held timers that is so,
 * because they expire only at the player's action "timeout". The exceptions are the messages for
 * catching up and for pulling registers, whose timers are not held. */
static bool traffic_is_wanted(const struct lab_cluster *cluster, const struct peer_message *message)
{
    return cluster->setup->hold_timers &&
           (message->protocol == PEER_PAXOS ? message->u.paxos->type != DECREE_CATCH_UP
                                            : message->u.reg->type != DECREE_REGISTER_PULL);
}

bool cluster_takes_packet(void *context, struct sim_node *node, unsigned to,
                          const struct peer_message *message)
{
    struct lab_cluster *cluster = context;
    struct exchange exchange = traffic_exchange(message);

    if (!cluster->is_seeded && cluster->shows_registers != (message->protocol == PEER_REGISTER)) {
        traffic_send_unseen(node->cluster, node->id, to);
        return true;
    }
    return exchange.question != 0 && !exchange.answers && !traffic_is_wanted(cluster, message) &&
           lab_holds(cluster->lab, cluster_topic(node->id, to, message));
}
