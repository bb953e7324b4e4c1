/* SPDX-License-Identifier: MIT */
/* sim_node.c -- a simulated node: its clock, turns and packets; start, freeze and crash; requests of clients and
 * operators. */
#include "sim_node_inside.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine_registers.h"
#include "random_range.h"
#include "sim_transport.h"
#include "sim_witness.h"

/* A node runs its next turn at most this long after an input has arrived. */
#define NODE_TURN_SPREAD_NS (20 * SIM_MICROSECOND)

#define NODE_RESTLESS_TURNS_MAX 2000u
#define NODE_RESTART_RETRY_NS (50 * SIM_MILLISECOND)

struct sim_packet {
    struct sim_packet *next;
    unsigned from;
    size_t size;
    uint8_t bytes[] __attribute__((counted_by(size)));
};

/* --- the clock --- */

/* Gives the node's clock a new random offset and rate, when the node starts. */
static void sim_node_set_clock(struct sim_node *node)
{
    uint64_t skew = node->cluster->options->clock_skew;

    node->boot_ns = node->cluster->world->now_ns;
    node->clock_offset_ns = random_between(&node->prng, 1, 1000) * SIM_SECOND;
    node->clock_skew = (int64_t)random_between(&node->prng, 0, 2 * skew) - (int64_t)skew;
}

uint64_t sim_node_time(const struct sim_node *node, uint64_t world_ns)
{
    uint64_t passed = world_ns - node->boot_ns;
    /* The node's clock advances by this many nanoseconds in one simulated millisecond. */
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
    engine_set_now(node->engine, node_clock(node) + node->paused_ns);
}

/* Returns the world's time at which the node's clock will have passed clock_ns. */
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

/* Schedules an event for the node's next turn, at node->turn_at_ns. It does nothing if an event is
 * already scheduled for that time or an earlier one. */
static void node_add_event(struct sim_node *node)
{
    unsigned count = node->turn_event_count;

    if (node->turn_at_ns == UINT64_MAX ||
        (count > 0 && node->turn_events[count - 1] <= node->turn_at_ns))
        return;
    /* If the list is full, the event is not noted. At worst, a redundant event is scheduled
     * later. */
    if (count < SIM_TURN_EVENTS_MAX)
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

/* Fails the run if the engine asks for too many turns in a row without a pause. On a real
 * processor, that would be a busy loop. */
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

static void node_turn(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;
    const struct sim_app *app = node->cluster->options->app;
    uint64_t now_ns = node->cluster->world->now_ns, wake_ns, guest_ns = UINT64_MAX;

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
    if (app != NULL && app->turn != NULL)
        guest_ns = app->turn(app->context, node);
    wake_ns = node->cluster->options->timer_slack != 0 ? engine_sleep_until(node->engine)
                                                       : engine_wake_at(node->engine);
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

static void sim_node_drop_packets(struct sim_node *node)
{
    while (node->waiting != NULL) {
        struct sim_packet *next = node->waiting->next;

        free(node->waiting);
        node->waiting = next;
    }
    node->waiting_end = &node->waiting;
}

/* Hands the engine the packets that arrived while the node was frozen. */
static void sim_node_take_packets(struct sim_node *node)
{
    for (struct sim_packet *packet = node->waiting; packet != NULL; packet = packet->next)
        node_take_in(node, packet->from, packet->bytes, packet->size);
    sim_node_drop_packets(node);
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

/* --- reports of the journal --- */

static void node_notify(void *context)
{
    sim_node_turn_soon(context);
}

static void node_on_synced(void *context)
{
    const struct sim_node *node = context;
    const struct sim_cluster *cluster = node->cluster;

    if (cluster->trace->svg != NULL)
        sim_svg_mark(cluster->trace->svg, cluster->world->now_ns, node->id, SIM_MARK_SYNCED, "");
}

static void node_on_fatal_later(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;

    if (life != node->life)
        return;
    sim_node_crash(node, prng_below(&node->prng, 2) == 0);
    sim_node_restart(node);
}

/* Simulates the end of the process after a failed sync. The node is restarted later. */
static void node_on_fatal(void *context, const char *)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    cluster->disk_errors++;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "SYNC FAILS");
    world_at(cluster->world, cluster->world->now_ns, node_on_fatal_later, node, node->life, NULL);
}

/* --- life and death --- */

static void node_release_machines(struct sim_node *node)
{
    const struct sim_app *app = node->cluster->options->app;

    sim_machine_release(&node->machine);
    sim_state_release(&node->history);
    node->tally = (struct sim_tally){.sum = 0};
    node->member.edited_bits = 0;
    if (app != NULL)
        app->stop(app->context, node);
}

static void node_on_restart(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;

    if (life == node->life)
        sim_node_restart(node);
}

void sim_node_restart(struct sim_node *node)
{
    struct sim_cluster *cluster = node->cluster;
    const struct sim_app *app = cluster->options->app;
    int error;

    if (node->state != SIM_NODE_DOWN || node->member.id == 0)
        return;
    if (node->power_lost)
        disk_crash(node->disk);
    else
        disk_restart(node->disk);
    node->power_lost = false;
    node->life++;
    node->turn_at_ns = UINT64_MAX;
    node->turn_event_count = 0;
    node->member.fate = ENGINE_FATE_NONE;
    node->member.has_spoken = false;
    sim_node_set_clock(node);
    apply_order_on_boot(&cluster->apply_order, node->id);
    durability_on_boot(&cluster->durability, node->id);
    broadcasts_on_boot(&cluster->broadcasts, node->id);
    if (app != NULL)
        app->start(app->context, node);
    error = sim_node_open(node);
    if (error != 0) {
        node_release_machines(node);
        if (error == DECREE_IO || (error == DECREE_VERSION && node->may_be_unfit))
            world_at(cluster->world, cluster->world->now_ns + NODE_RESTART_RETRY_NS,
                     node_on_restart, node, node->life, NULL);
        return;
    }
    sim_trace_mark(cluster->trace, cluster->world->now_ns, node->id, SIM_MARK_UP,
                   "start, log %" PRIu64, engine_applied(node->engine));
    node->state = SIM_NODE_UP;
    node->transport.ops = &sim_transport_ops;
    engine_start(node->engine, node->journal.port, &node->transport);
    if (app != NULL && app->started != NULL)
        app->started(app->context, node);
    sim_node_turn_soon(node);
}

void sim_node_crash(struct sim_node *node, bool power_lost)
{
    struct sim_cluster *cluster = node->cluster;

    node->power_lost = node->power_lost || power_lost;
    node->life++;
    if (node->state == SIM_NODE_DOWN)
        return;
    sim_trace_mark(cluster->trace, cluster->world->now_ns, node->id, SIM_MARK_DOWN, "%s",
                   power_lost ? "POWER LOST" : "CRASH");
    cluster->crashes++;
    node->state = SIM_NODE_DOWN;
    if (cluster->options->app != NULL && cluster->options->app->halt != NULL)
        cluster->options->app->halt(cluster->options->app->context, node);
    sim_journal_kill(&node->journal);
    engine_close(node->engine);
    node->engine = NULL;
    node_release_machines(node);
    sim_node_drop_packets(node);
    node->sending_count = 0;
}

void sim_node_freeze(struct sim_node *node)
{
    if (node->state != SIM_NODE_UP)
        return;
    sim_trace_mark(node->cluster->trace, node->cluster->world->now_ns, node->id, SIM_MARK_FROZEN,
                   "FREEZE");
    node->state = SIM_NODE_FROZEN;
    node->turn_at_ns = UINT64_MAX;
    sim_journal_freeze(&node->journal);
}

void sim_node_thaw(struct sim_node *node)
{
    if (node->state != SIM_NODE_FROZEN)
        return;
    sim_trace_mark(node->cluster->trace, node->cluster->world->now_ns, node->id, SIM_MARK_UP,
                   "thaw");
    node->state = SIM_NODE_UP;
    sim_journal_thaw(&node->journal);
    sim_node_take_packets(node);
    sim_node_turn_soon(node);
}

void sim_node_init(struct sim_node *node, struct sim_cluster *cluster, unsigned id)
{
    struct sim_journal_owner owner = {.context = node,
                                      .notify = node_notify,
                                      .synced = node_on_synced,
                                      .fatal = node_on_fatal,
                                      .kept = sim_member_on_kept,
                                      .appended = sim_witness_record};
    int error;

    *node = (struct sim_node){.cluster = cluster, .id = id, .state = SIM_NODE_DOWN};
    node->member = (struct sim_member){.id = id <= cluster->roster.founders ? id : 0,
                                       .folder = SIM_FOLDER_WHOLE};
    node->waiting_end = &node->waiting;
    prng_init(&node->prng, world_seed(cluster->world, "node", id));
    error = disk_new(&node->disk, world_seed(cluster->world, "disk", id));
    assert(error == 0);
    error = disk_new(&node->copy, 0);
    assert(error == 0);
    (void)error;
    sim_journal_init(&node->journal, cluster->world, node->disk,
                     world_seed(cluster->world, "journal", id), cluster->options, &owner);
}

void sim_node_release(struct sim_node *node)
{
    sim_node_crash(node, false);
    sim_journal_release(&node->journal);
    disk_free(node->disk);
    disk_free(node->copy);
}

/* --- requests of clients and operators --- */

int sim_node_propose(struct sim_node *node, struct decree_value *value, decree_done *done,
                     void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_propose(node->engine, value, done, argument);
    sim_node_turn_soon(node);
    return error;
}

int sim_node_read(struct sim_node *node, decree_done *done, void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_read(node->engine, done, argument);
    sim_node_turn_soon(node);
    return error;
}

int sim_node_register(struct sim_node *node, const struct decree_register_request *request,
                      decree_register_done *done, void *argument)
{
    struct decree_register_request request_here = *request;
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    if (request->deadline_ns != 0)
        request_here.deadline_ns = sim_node_time(node, request->deadline_ns);
    sim_node_set_now(node);
    error = engine_register(node->engine, &request_here, done, argument);
    sim_node_turn_soon(node);
    return error;
}

void sim_node_hand_over(struct sim_node *node, unsigned to)
{
    assert(to >= 1 && to <= node->cluster->node_count);
    if (node->state != SIM_NODE_UP)
        return;
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "asked for n%u",
                  to);
    sim_node_set_now(node);
    engine_hand_over(node->engine, node->cluster->nodes[to].member.id);
    sim_node_turn_soon(node);
}

void sim_node_campaign(struct sim_node *node)
{
    assert(node->state == SIM_NODE_UP);
    sim_node_set_now(node);
    engine_campaign(node->engine);
    sim_node_turn_soon(node);
}

void sim_node_wake(struct sim_node *node)
{
    assert(node->state == SIM_NODE_UP);
    sim_node_set_now(node);
    engine_wake_cores(node->engine);
    sim_node_turn_soon(node);
}

static void on_configured(void *, int, decree_slot, void *) {}

void sim_node_configure(struct sim_node *node, struct decree_members *members)
{
    struct decree_value *value;
    struct decree_members now;

    if (node->state != SIM_NODE_UP)
        return;
    engine_members(node->engine, &now);
    members->epoch = now.epoch + 1;
    value = decree_members_encode(members);
    assert(value != NULL);
    sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id,
                  "members #%" PRIu64 "?", members->epoch);
    sim_node_set_now(node);
    (void)engine_configure(node->engine, value, on_configured, NULL);
    decree_value_unref(value);
    sim_node_turn_soon(node);
}

int sim_node_change(struct sim_node *node, const struct roster_change *change, uint64_t timeout_ns,
                    engine_changed *done, void *argument)
{
    int error;

    if (node->state != SIM_NODE_UP)
        return DECREE_CLOSED;
    sim_node_set_now(node);
    error = engine_change(node->engine, change, timeout_ns, done, argument);
    sim_node_turn_soon(node);
    return error;
}

struct decree_status sim_node_status(const struct sim_node *node)
{
    struct decree_status status = {.leader = 0};

    if (node->state != SIM_NODE_DOWN)
        engine_status(node->engine, &status);
    return status;
}
