/* SPDX-License-Identifier: MIT */
/* sim_node_turns.c -- a node's clock, and what it does while it is up: turns of the engine, and
 * packets. */
#include "sim_node_inside.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "random_range.h"
#include "sim_transport.h"

/* From an input to the turn that deals with it, at most. */
#define NODE_TURN_SPREAD_NS (20 * SIM_MICROSECOND)

#define NODE_RESTLESS_TURNS_MAX 2000u

struct sim_packet {
    struct sim_packet *next;
    unsigned from;
    size_t size;
    uint8_t bytes[];
};

/* --- the clock --- */

void sim_node_set_clock(struct sim_node *node)
{
    uint64_t skew = node->cluster->options->clock_skew;

    node->boot_ns = node->cluster->world->now_ns;
    node->clock_offset_ns = random_between(&node->prng, 1, 1000) * SIM_SECOND;
    node->clock_skew = (int64_t)random_between(&node->prng, 0, 2 * skew) - (int64_t)skew;
}

uint64_t sim_node_time(const struct sim_node *node, uint64_t world_ns)
{
    uint64_t passed = world_ns - node->boot_ns;
    /* The node's nanoseconds in a millisecond of the world. */
    uint64_t rate = (uint64_t)(1000000 + node->clock_skew);

    assert(world_ns >= node->boot_ns);
    return node->clock_offset_ns + passed / 1000000 * rate + passed % 1000000 * rate / 1000000;
}

static uint64_t node_clock(const struct sim_node *node)
{
    return sim_node_time(node, node->cluster->world->now_ns);
}

void sim_node_set_now(struct sim_node *node)
{
    engine_set_now(node->engine, node_clock(node));
}

/* The world's time at which the node's clock will have passed clock_ns. */
static uint64_t node_world_time(const struct sim_node *node, uint64_t clock_ns)
{
    uint64_t passed = clock_ns - node->clock_offset_ns;

    if (clock_ns <= node_clock(node))
        return node->cluster->world->now_ns;
    return node->boot_ns + (uint64_t)((double)passed * 1e6 / (double)(1000000 + node->clock_skew)) +
           1000;
}

/* --- turns ---
 *
 * Each packet moves the next turn to an earlier time, and each turn moves it back to the next timer.
 * So most of the world's events would be for turns that have moved. An event is added only if no
 * earlier one is due: that one looks when the turn is now, and adds an event for it if necessary. */

static void node_turn(void *context, uint64_t life, void *memory);

/* Makes sure that an event is due by the time of the next turn. */
static void node_add_event(struct sim_node *node)
{
    unsigned count = node->turn_event_count;

    if (node->turn_at_ns == UINT64_MAX ||
        (count > 0 && node->turn_events[count - 1] <= node->turn_at_ns))
        return;
    if (count < SIM_TURN_EVENTS_MAX) /* an event that is not noted is superfluous at worst */
        node->turn_events[node->turn_event_count++] = node->turn_at_ns;
    world_at(node->cluster->world, node->turn_at_ns, node_turn, node, node->life, NULL);
}

static void node_ask_turn(struct sim_node *node, uint64_t at_ns)
{
    if (node->state != SIM_NODE_UP || at_ns >= node->turn_at_ns)
        return;
    node->turn_at_ns = at_ns;
    node_add_event(node);
}

void sim_node_turn_soon(struct sim_node *node)
{
    node_ask_turn(node, node->cluster->world->now_ns +
                            random_between(&node->prng, 0, NODE_TURN_SPREAD_NS));
}

/* An engine that is always due would keep a real processor busy. */
static void node_check_rest(struct sim_node *node, bool rests)
{
    struct sim_cluster *cluster = node->cluster;

    node->restless_turns = rests ? 0 : node->restless_turns + 1;
    if (node->restless_turns < NODE_RESTLESS_TURNS_MAX)
        return;
    verdict_fail(cluster->verdict, "busy-loop", cluster->world->now_ns,
                 "node %u: %u turns without a pause; expected that it waits for something",
                 node->id, node->restless_turns);
    world_stop(cluster->world);
}

static void node_turn(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = context;
    const struct sim_guest *guest = node->cluster->options->guest;
    uint64_t now_ns = node->cluster->world->now_ns, wake_ns, guest_ns = UINT64_MAX;

    (void)memory;
    if (life != node->life)
        return;
    while (node->turn_event_count > 0 && node->turn_events[node->turn_event_count - 1] <= now_ns)
        node->turn_event_count--;
    if (now_ns != node->turn_at_ns) {
        node_add_event(node);
        return;
    }
    node->turn_at_ns = UINT64_MAX;
    sim_node_set_now(node);
    engine_turn(node->engine);
    if (guest != NULL && guest->turn != NULL)
        guest_ns = guest->turn(guest->context, node);
    wake_ns = engine_wake_at(node->engine);
    wake_ns = guest_ns < wake_ns ? guest_ns : wake_ns;
    node_check_rest(node, wake_ns > node_clock(node));
    if (wake_ns == UINT64_MAX)
        return;
    wake_ns = node_world_time(node, wake_ns);
    node_ask_turn(node, wake_ns > now_ns ? wake_ns : now_ns + SIM_MICROSECOND);
}

/* --- packets --- */

static void node_take_in(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size)
{
    sim_node_set_now(node);
    if (sim_transport_receive(node, from, bytes, size))
        sim_node_turn_soon(node);
}

static void node_keep_packet(struct sim_node *node, unsigned from, const uint8_t *bytes,
                             size_t size)
{
    struct sim_packet *packet = malloc(sizeof(*packet) + size);

    assert(packet != NULL);
    packet->next = NULL;
    packet->from = from;
    packet->size = size;
    memcpy(packet->bytes, bytes, size);
    *node->waiting_end = packet;
    node->waiting_end = &packet->next;
}

void sim_node_take_packets(struct sim_node *node)
{
    for (struct sim_packet *packet = node->waiting; packet != NULL; packet = packet->next)
        node_take_in(node, packet->from, packet->bytes, packet->size);
    sim_node_drop_packets(node);
}

void sim_node_drop_packets(struct sim_node *node)
{
    while (node->waiting != NULL) {
        struct sim_packet *next = node->waiting->next;

        free(node->waiting);
        node->waiting = next;
    }
    node->waiting_end = &node->waiting;
}

void sim_node_receive(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size)
{
    switch (node->state) {
    case SIM_NODE_DOWN:
        return;
    case SIM_NODE_FROZEN:
        node_keep_packet(node, from, bytes, size);
        return;
    case SIM_NODE_UP:
        node_take_in(node, from, bytes, size);
        return;
    }
}
