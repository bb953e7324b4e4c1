/* SPDX-License-Identifier: MIT */
/* synod_cluster.c -- the protocol "synod" of the lab: connects the nodes, and passes actions to them. */
#include "synod_cluster.h"

/* Decodes a packet. The caller owns a reference to the message's value. */
static struct decree_synod_message synods_decode(struct synod_cluster *cluster, unsigned from,
                                                 unsigned to, const uint8_t *bytes, size_t size)
{
    struct peer_letter letter;
    int error = sim_wire_read(&cluster->wire, from, to, bytes, size, &letter);

    assert(error == 0);
    assert(letter.protocol == PEER_SYNOD);
    decree_value_ref(letter.u.synod.value);
    sim_wire_drop(&cluster->wire, &letter);
    return letter.u.synod;
}

static void synods_deliver(void *context, unsigned from, unsigned to, const uint8_t *bytes,
                           size_t size)
{
    struct synod_cluster *cluster = context;
    struct decree_synod_message message = synods_decode(cluster, from, to, bytes, size);

    synod_node_receive(&cluster->nodes[to], &message);
    decree_value_unref(message.value);
}

static void synods_describe(void *context, unsigned from, unsigned to, const uint8_t *bytes,
                            size_t size, struct lab_message *message)
{
    struct decree_synod_message sent = synods_decode(context, from, to, bytes, size);

    synod_view_message(&sent, message);
    decree_value_unref(sent.value);
}

static void synods_observe(void *context)
{
    struct synod_cluster *cluster = context;

    lab_report_members(cluster->lab, &cluster->members);
    for (unsigned id = 1; id <= cluster->setup->nodes; id++) {
        struct lab_node_state state = synod_view_node(&cluster->nodes[id]);

        lab_report_node(cluster->lab, &state);
    }
}

static const char *synods_act(void *context, const struct lab_action *action)
{
    struct synod_cluster *cluster = context;
    struct synod_node *node = &cluster->nodes[action->node];

    switch (action->verb) {
    case LAB_PROPOSE:
        return synod_node_propose(node, action->value);
    case LAB_READ:
        return synod_node_read(node);
    case LAB_TIMEOUT:
        return synod_node_timeout(node);
    case LAB_CRASH:
        synod_node_crash(node);
        break;
    case LAB_RESTART:
        return synod_node_start(node) == 0 ? NULL : "corrupt-record";
    case LAB_FREEZE:
        node->process = LAB_FROZEN;
        break;
    case LAB_THAW:
        synod_node_thaw(node);
        break;
    case LAB_STALL:
        return synod_disk_set_stalled(node, true) ? NULL : "disk-stalled";
    case LAB_UNSTALL:
        return synod_disk_set_stalled(node, false) ? NULL : "disk-not-stalled";
    case LAB_WIPE:
        synod_node_crash(node);
        synod_disk_wipe(node);
        break;
    case LAB_ADD:
    case LAB_REMOVE:
    case LAB_REPLACE:
        return "synod-members";
    }
    return NULL;
}

static void synods_close(void *context)
{
    struct synod_cluster *cluster = context;

    for (unsigned id = 1; id <= cluster->setup->nodes; id++)
        synod_node_crash(&cluster->nodes[id]);
    sim_wire_release(&cluster->wire);
    world_release(&cluster->world);
    free(cluster);
}

static const char *synods_start(struct synod_cluster *cluster)
{
    if (cluster->setup->founders != cluster->setup->nodes)
        return "synod-members";
    for (unsigned id = 1; id <= cluster->setup->nodes; id++) {
        struct synod_node *node = &cluster->nodes[id];

        *node = (struct synod_node){.cluster = cluster, .id = id};
        prng_init(&node->prng, world_seed(&cluster->world, "node", id));
        prng_init(&node->disk.prng, world_seed(&cluster->world, "disk", id));
        cluster->members.voters |= 1u << id;
        if (synod_node_start(node) != 0)
            return "quorums";
    }
    return NULL;
}

static void *synods_open(struct lab *lab, const struct lab_setup *setup)
{
    struct synod_cluster *cluster = calloc(1, sizeof(*cluster));
    unsigned majority = setup->nodes / 2 + 1;
    const char *reason;

    assert(cluster != NULL);
    cluster->lab = lab;
    cluster->setup = setup;
    cluster->members.prepare_quorum = setup->prepare_quorum != 0 ? setup->prepare_quorum : majority;
    cluster->members.vote_quorum = setup->vote_quorum != 0 ? setup->vote_quorum : majority;
    world_init(&cluster->world, setup->seed);
    network_init(&cluster->network, &cluster->world, setup->nodes, synods_deliver, cluster);
    sim_wire_init(&cluster->wire, 0, NULL);
    reason = synods_start(cluster);
    if (reason != NULL) {
        lab_report_refused(lab, reason, NULL);
        synods_close(cluster);
        return NULL;
    }
    lab_attach(lab, &cluster->network);
    return cluster;
}

const struct lab_protocol lab_synod_protocol = {.open = synods_open,
                                                .act = synods_act,
                                                .observe = synods_observe,
                                                .describe = synods_describe,
                                                .close = synods_close};
