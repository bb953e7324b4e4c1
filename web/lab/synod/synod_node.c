/* SPDX-License-Identifier: MIT */
/* synod_node.c -- runs one synod as a simulated node: gives it events, and carries out its
 * effects. */
#include "synod_cluster.h"

#define NEVER UINT64_MAX
#define ASK_AGAIN_NS (300 * SIM_MILLISECOND)

static void node_on_timer(void *context, uint64_t number, void *memory);

static uint64_t node_now_ns(const struct synod_node *node)
{
    return node->cluster->world.now_ns;
}

static void node_set_timer(struct synod_node *node, uint64_t *timer_ns, uint64_t at_ns)
{
    if (at_ns != *timer_ns && at_ns != NEVER && !node->cluster->setup->hold_timers)
        world_at(&node->cluster->world, at_ns, node_on_timer, node, 0, NULL);
    *timer_ns = at_ns;
}

static void node_send(struct synod_node *node, const struct decree_synod_message *message)
{
    struct sim_wire *wire = &node->cluster->wire;
    int error = sim_wire_write(wire,
                               &(struct peer_message){.protocol = PEER_SYNOD, .u.synod = message});

    assert(error == 0);
    network_send(&node->cluster->network, node->id, message->to, false, wire->bytes.data,
                 wire->bytes.size);
}

/* Ends all requests, with a value or with an error. */
static void node_answer(struct synod_node *node, const char *value, const char *error)
{
    for (unsigned i = 0; i < node->request_count; i++) {
        node->requests[i].value = value;
        node->requests[i].slot = value != NULL ? SYNOD_SLOT : 0;
        node->requests[i].error = error;
        lab_report_answer(node->cluster->lab, &node->requests[i]);
        node->requests[i].value = NULL; /* it is only borrowed */
    }
    node->request_count = 0;
    node->ask_at_ns = NEVER;
}

static int node_step(struct synod_node *node, struct decree_synod_event event)
{
    struct lab_node_state before = synod_view_node(node);
    struct decree_synod_effects effects;
    int error;

    assert(node->process == LAB_UP);
    event.now_ns = node_now_ns(node) + node->clock_ahead_ns;
    error = decree_synod_step(node->synod, &event);
    if (error != 0)
        return error;
    decree_synod_take(node->synod, &effects);
    if (effects.record != NULL)
        synod_disk_write(node, effects.record);
    if (event.type != DECREE_SYNOD_RESTORE)
        synod_view_step(node, &before, &event);
    for (uint32_t i = 0; i < effects.message_count; i++)
        node_send(node, &effects.messages[i]);
    node_set_timer(node, &node->wake_at_ns,
                   effects.wake_at_ns == NEVER ? NEVER : effects.wake_at_ns - node->clock_ahead_ns);
    if (effects.decided != NULL) {
        struct lab_vote decision = synod_view_node(node).acceptor.votes[0];

        lab_check_decision(node->cluster->lab, &decision);
        node_answer(node, decision.value, NULL);
    }
    return 0;
}

static void node_notify(struct synod_node *node, struct decree_synod_event event)
{
    int error = node_step(node, event);

    assert(error == 0);
}

/* --- timers --- */

static void node_ask(struct synod_node *node)
{
    node_set_timer(node, &node->ask_at_ns, node_now_ns(node) + ASK_AGAIN_NS);
    node_notify(node, (struct decree_synod_event){.type = DECREE_SYNOD_LEARN});
}

static void node_fire_timers(struct synod_node *node)
{
    if (node->ask_at_ns <= node_now_ns(node))
        node_ask(node);
    if (node->wake_at_ns <= node_now_ns(node))
        node_notify(node, (struct decree_synod_event){.type = DECREE_SYNOD_WAKE});
}

static void node_on_timer(void *context, uint64_t, void *)
{
    struct synod_node *node = context;

    if (node->process == LAB_UP)
        node_fire_timers(node);
}

const char *synod_node_timeout(struct synod_node *node)
{
    uint64_t now_ns = node_now_ns(node);

    if (node->wake_at_ns == NEVER && node->ask_at_ns == NEVER)
        return "nothing-to-retry";
    if (node->ask_at_ns != NEVER)
        node->ask_at_ns = now_ns;
    if (node->wake_at_ns != NEVER && node->wake_at_ns > now_ns) {
        node->clock_ahead_ns += node->wake_at_ns - now_ns;
        node->wake_at_ns = now_ns;
    }
    node_fire_timers(node);
    return NULL;
}

/* --- requests --- */

/* Adds a player's request, and returns true if it must wait. A node that knows the decision answers
 * at once. */
static bool node_add_request(struct synod_node *node, const char *request)
{
    assert(node->request_count < SYNOD_REQUESTS_MAX);
    node->requests[node->request_count++] = (struct lab_answer){
        .node = node->id, .request = request, .asked_ns = node_now_ns(node)};
    if (node->disk.latest.decision[0] != '\0')
        node_answer(node, node->disk.latest.decision, NULL);
    return node->request_count > 0;
}

const char *synod_node_propose(struct synod_node *node, const char *text)
{
    struct decree_synod_event event = {.type = DECREE_SYNOD_PROPOSE};
    int error;

    if (node->request_count == SYNOD_REQUESTS_MAX)
        return "too-many-requests";
    if (!node_add_request(node, "propose"))
        return NULL;
    event.u.propose = synod_value_new(text);
    error = node_step(node, event);
    decree_value_unref(event.u.propose);
    if (error == 0)
        return NULL;
    node->request_count--;
    return "already-proposed";
}

const char *synod_node_read(struct synod_node *node)
{
    if (node->request_count == SYNOD_REQUESTS_MAX)
        return "too-many-requests";
    if (node_add_request(node, "read"))
        node_ask(node);
    return NULL;
}

/* --- the network and the disk --- */

void synod_node_receive(struct synod_node *node, const struct decree_synod_message *message)
{
    switch (node->process) {
    case LAB_UP:
        node_notify(
            node, (struct decree_synod_event){.type = DECREE_SYNOD_MESSAGE, .u.message = *message});
        break;
    case LAB_FROZEN:
        decree_value_ref(message->value);
        byte_buffer_append(&node->inbox, message, sizeof(*message));
        assert(!node->inbox.failed);
        break;
    case LAB_DOWN:
        break;
    }
}

static void node_empty_inbox(struct synod_node *node)
{
    struct decree_synod_message message;

    assert(node->process != LAB_FROZEN);
    for (size_t at = 0; at < node->inbox.size; at += sizeof(message)) {
        memcpy(&message, node->inbox.data + at, sizeof(message));
        synod_node_receive(node, &message);
        decree_value_unref(message.value);
    }
    byte_buffer_release(&node->inbox);
}

void synod_node_synced(struct synod_node *node)
{
    if (node->process == LAB_UP)
        node_notify(node, (struct decree_synod_event){.type = DECREE_SYNOD_PERSISTED,
                                                      .u.persisted = node->disk.durable.version});
}

/* --- the process --- */

static int node_restore(struct synod_node *node)
{
    struct decree_synod_event event = {.type = DECREE_SYNOD_RESTORE,
                                       .u.restore = synod_disk_read(node)};
    int error = node_step(node, event);

    decree_value_unref(event.u.restore.value);
    if (error != 0)
        synod_node_crash(node);
    return error;
}

int synod_node_start(struct synod_node *node)
{
    static const decree_node_id ids[LAB_NODES_MAX] = {1, 2, 3, 4, 5, 6, 7};
    const struct lab_setup *setup = node->cluster->setup;
    struct decree_synod_config config = {.self = node->id,
                                         .members = ids,
                                         .member_count = setup->nodes,
                                         .prepare_quorum = setup->prepare_quorum,
                                         .vote_quorum = setup->vote_quorum,
                                         .seed = prng_next(&node->prng)};
    int error;

    assert(node->synod == NULL);
    error = decree_synod_open(&node->synod, &config);
    if (error != 0)
        return error;
    node->process = LAB_UP;
    node->wake_at_ns = node->ask_at_ns = NEVER;
    return node->disk.durable.version == 0 ? 0 : node_restore(node);
}

void synod_node_crash(struct synod_node *node)
{
    node->process = LAB_DOWN;
    node_answer(node, NULL, "lost");
    node_empty_inbox(node);
    synod_disk_crash(node);
    decree_synod_close(node->synod);
    node->synod = NULL;
}

void synod_node_thaw(struct synod_node *node)
{
    assert(node->process == LAB_FROZEN);
    node->process = LAB_UP;
    synod_node_synced(node);
    node_empty_inbox(node);
    if (!node->cluster->setup->hold_timers)
        node_fire_timers(node);
}
