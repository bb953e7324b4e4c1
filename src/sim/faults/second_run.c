/* SPDX-License-Identifier: MIT */
/* second_run.c -- see second_run.h. */
#include "second_run.h"

#include <assert.h>
#include <stdlib.h>

#include "random_range.h"
#include "sim_node_inside.h"

/* A second run lasts for at most this many election timeouts. */
#define SECOND_RUN_ELECTIONS 16u

struct second_letter {
    struct decree_message answer; /* without a type, the greeting is sent instead */
    struct greeting greeting;
};

static void second_run_begin(void *context, uint64_t number, void *memory)
{
    struct second_run *second = context;
    struct sim_cluster *cluster = second->cluster;
    struct prng *prng = &second->prng;
    const struct sim_node *node = &cluster->nodes[random_between(prng, 1, cluster->node_count)];
    uint64_t now_ns = cluster->world->now_ns;

    (void)number, (void)memory;
    if (now_ns >= cluster->options->seconds)
        return;
    world_at(cluster->world, now_ns + random_between(prng, 1, 2 * cluster->options->clone),
             second_run_begin, second, 0, NULL);
    if (now_ns < second->until_ns || node->state != SIM_NODE_UP)
        return;
    second->member = node->member.id;
    second->new_run = prng_below(prng, 2) == 0 ? prng_next(prng) | 1 : 0;
    second->until_ns = now_ns +
                       random_between(prng, 0, SECOND_RUN_ELECTIONS * cluster->options->election);
    second->greeting.position.run = 0;
    cluster->cloned_seats |= roster_seat_bit(node->member.id);
    sim_trace_put(cluster->trace, now_ns, node->id, "CLONED");
}

void second_run_start(struct second_run *second, struct sim_cluster *cluster)
{
    second->cluster = cluster;
    prng_init(&second->prng, world_seed(cluster->world, "clones", 0));
    if (cluster->options->roster != 0 && cluster->options->clone != 0)
        second_run_begin(second, 0, NULL);
}

/* Only a peer that has seen a later state of the member gets the message, because no protocol can
 * protect the others. */
static void second_run_deliver(void *context, uint64_t life, void *memory)
{
    struct sim_node *peer = context;
    const struct second_letter *letter = memory;
    decree_node_id member = letter->answer.from;
    struct peer_letter sent = {.protocol = PEER_PAXOS,
                               .u.paxos = letter->answer,
                               .extra.stamp = stamp_of_position(letter->greeting.position)};
    const struct transport_sink *sink;
    struct peer_message message;

    if (life != peer->life || peer->state != SIM_NODE_UP ||
        roster_find(engine_roster(peer->engine), member) == NULL ||
        engine_witness(peer->engine, member).incarnation <= letter->greeting.position.incarnation)
        return;
    if (letter->answer.type == DECREE_MESSAGE_NONE) {
        sent = letter_of(MEMBER_GREETING, peer->member.id,
                         greeting_encode(&letter->greeting, NULL));
        sent.u.member.from = member;
        sent.u.member.u.greeting.protocol = PROTOCOL_OWN;
    }
    message = peer_letter_message(&sent);
    sim_node_set_now(peer);
    sink = engine_transport_sink(peer->engine);
    sink->message(sink->context, &message);
    if (sent.protocol == PEER_MEMBER)
        member_message_drop(&sent.u.member);
    sim_node_turn_soon(peer);
}

static void second_run_answer(const struct second_run *second, struct sim_node *peer,
                              const struct decree_message *asked)
{
    struct second_letter *letter = malloc(sizeof(*letter));
    struct sim_cluster *cluster = peer->cluster;

    assert(letter != NULL);
    *letter = (struct second_letter){
        {.type = asked->type == DECREE_P2A ? DECREE_P2B : DECREE_MESSAGE_NONE,
         .from = asked->to,
         .to = asked->from,
         .ballot = asked->ballot,
         .slot = asked->slot,
         .count = asked->pvalue_count},
        second->greeting};
    letter->greeting.recognises = second->new_run == 0;
    letter->greeting.asks = second->new_run != 0;
    if (second->new_run != 0) {
        letter->greeting.position = (struct journal_position){.run = second->new_run};
        letter->greeting.your_run = 0;
    }
    world_at(cluster->world, cluster->world->now_ns + cluster->options->delay, second_run_deliver,
             peer, peer->life, letter);
}

void second_run_on_send(struct second_run *second, struct sim_node *sender,
                        const struct peer_message *message)
{
    struct greeting greeting;
    struct roster roster;

    if (sender->cluster->world->now_ns >= second->until_ns)
        return;
    if (second->greeting.position.run != 0) {
        if (message->protocol == PEER_PAXOS && message->u.paxos->to == second->member &&
            (message->u.paxos->type == DECREE_P2A || message->u.paxos->type == DECREE_HEARTBEAT))
            second_run_answer(second, sender, message->u.paxos);
    } else if (peer_message_is(message, MEMBER_GREETING) &&
               message->u.member->from == second->member &&
               greeting_decode(message->u.member->value, &greeting, &roster) &&
               greeting.position.incarnation != 0 && greeting.identity != 0) {
        second->greeting = greeting;
    }
}
