/* SPDX-License-Identifier: MIT */
/* fault_nodes.c -- nodes that crash, freeze, or are asked to hand over the lead. */
#include "fault_kinds.h"

#include "random_range.h"

/* Names a node and its present life, for events that are void in its next one. */
static uint64_t life_of(const struct sim_node *node)
{
    return node->life * 16 + node->id;
}

/* Returns the node; NULL if that life is over, or if all faults are. */
static struct sim_node *node_in_life(struct faults *faults, uint64_t life)
{
    struct sim_node *node = sim_cluster_node(faults->cluster, (unsigned)(life % 16));

    return !faults->ended && life_of(node) == life ? node : NULL;
}

static void on_restart(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = node_in_life(context, life);

    (void)memory;
    if (node != NULL)
        sim_node_restart(node);
}

static void crash_for(struct faults *faults, struct sim_node *node, bool power_lost,
                      uint64_t down_ns)
{
    sim_node_crash(node, power_lost);
    world_at(faults->cluster->world, faults_now(faults) + down_ns, on_restart, faults,
             life_of(node), NULL);
}

static void crash(struct faults *faults, struct sim_node *node, bool power_lost)
{
    crash_for(faults, node, power_lost, faults_time(faults, faults->cluster->options->crash_time));
}

void faults_crash_node(struct faults *faults, struct sim_node *node, uint64_t mean_ns)
{
    crash_for(faults, node, false, faults_time(faults, mean_ns));
}

void fault_crash(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state != SIM_NODE_DOWN)
        crash(faults, node, prng_below(&faults->prng, 2) == 0);
}

static void blink(struct faults *faults, struct sim_node *node);

static void on_blink(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = node_in_life(context, life);

    (void)memory;
    if (node != NULL)
        blink(context, node);
}

/* The node is back before others have noticed, so they repeat their questions to it. In one of three
 * cases it crashes again soon: two runs that begin alike must not use the same numbers. */
static void blink(struct faults *faults, struct sim_node *node)
{
    uint64_t down_ns = random_between(&faults->prng, 0, SIM_MILLISECOND);
    uint64_t soon_ns = down_ns + faults_time(faults, faults->cluster->options->heartbeat / 4);

    crash_for(faults, node, true, down_ns);
    if (prng_below(&faults->prng, 3) == 0) /* its next life has the next number */
        world_at(faults->cluster->world, faults_now(faults) + soon_ns, on_blink, faults,
                 life_of(node) + 16, NULL);
}

void fault_blink(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state != SIM_NODE_DOWN)
        blink(faults, node);
}

void fault_power(struct faults *faults)
{
    for (unsigned id = 1; id <= faults->cluster->node_count; id++)
        crash(faults, sim_cluster_node(faults->cluster, id), true);
}

static void on_promise_crash(void *context, uint64_t life, void *memory)
{
    struct faults *faults = context;
    struct sim_node *node = node_in_life(faults, life);
    uint64_t down_ns = faults_time(faults, faults->cluster->options->heartbeat / 4);

    (void)memory;
    if (node != NULL)
        crash_for(faults, node, true, down_ns);
}

/* A node that forgets a promise breaks it most easily if it loses power before the record is
 * durable, and returns before the old leader has heard of the new one. So the node is connected to
 * all others, and in half of the cases it is the only one that reaches the new leader. */
static void on_promised(struct faults *faults, struct sim_node *node, unsigned to)
{
    const struct sim_options *options = faults->cluster->options;
    struct network *network = &faults->cluster->network;
    bool bridge;

    if (to == 0 || to == node->id || !prng_chance(&faults->prng, (uint32_t)options->promise_crash))
        return;
    bridge = prng_below(&faults->prng, 2) == 0;
    for (unsigned other = 1; other <= options->nodes; other++) {
        if (other == to || other == node->id)
            continue;
        network_mend_both(network, node->id, other, NETWORK_CUT_PARTITION);
        if (bridge)
            network_cut_both(network, to, other, NETWORK_CUT_PARTITION);
    }
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, options->sync_time / 2), on_promise_crash,
             faults, life_of(node), NULL);
}

/* The same for a register, while messages in lower ballots are still on their way. A node sends many
 * such promises, so only a part of the crashes follows. */
static void on_register_promise(void *context, struct sim_node *node)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;

    if (!faults->ended && prng_chance(&faults->prng, (uint32_t)options->promise_crash / 8))
        world_at(faults->cluster->world, faults_now(faults) + faults_time(faults, options->delay),
                 on_blink, faults, life_of(node), NULL);
}

/* A crash between two steps of a checkpoint or a load must leave the old state or the new one. If the disk
 * is full, the node must go on with the old file, though its machine may have the new state. */
static void on_checkpoint(void *context, struct sim_node *node)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;

    if (faults->ended || !prng_chance(&faults->prng, (uint32_t)options->checkpoint_crash))
        return;
    if (prng_below(&faults->prng, 3) == 0)
        faults_fill_disk(faults, node);
    else
        world_at(faults->cluster->world,
                 faults_now(faults) + faults_time(faults, 5 * options->sync_time), on_blink, faults,
                 life_of(node), NULL);
}

/* Another node then has only this one to ask for what it lacks. */
static void on_transfer(void *context, struct sim_node *node)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;

    if (!faults->ended && prng_chance(&faults->prng, (uint32_t)options->checkpoint_crash))
        faults_isolate_pair(faults, node);
}

static void on_thaw(void *context, uint64_t life, void *memory)
{
    struct sim_node *node = node_in_life(context, life);

    (void)memory;
    if (node != NULL)
        sim_node_thaw(node);
}

void fault_pause(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);
    uint64_t frozen_ns = faults_time(faults, faults->cluster->options->pause_time);

    if (node->state != SIM_NODE_UP)
        return;
    sim_node_freeze(node);
    world_at(faults->cluster->world, faults_now(faults) + frozen_ns, on_thaw, faults, life_of(node),
             NULL);
}

/* Returns a node that leads as far as it knows, though another leads in a higher ballot; 0: none. */
static unsigned deposed_leader(const struct sim_cluster *cluster)
{
    unsigned top = sim_cluster_top_leader(cluster);

    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (id != top && sim_node_status(&cluster->nodes[id]).leading)
            return id;
    return 0;
}

/* Returns the node that an operator asks to hand over: mostly one that leads, or believes so. */
static struct sim_node *pick_asked(struct faults *faults)
{
    unsigned top = sim_cluster_top_leader(faults->cluster);
    unsigned deposed = deposed_leader(faults->cluster);

    if (deposed != 0 && prng_below(&faults->prng, 2) == 0)
        return sim_cluster_node(faults->cluster, deposed);
    if (top != 0 && prng_below(&faults->prng, 4) != 0)
        return sim_cluster_node(faults->cluster, top);
    return faults_pick_node(faults);
}

/* The new leader may be any node, also the asked one or one that is down. Some requests come twice. */
void fault_hand_over(struct faults *faults)
{
    struct sim_node *node = pick_asked(faults);
    uint64_t count = prng_below(&faults->prng, 3) == 0 ? 2 : 1;

    for (; count > 0; count--)
        sim_node_hand_over(node,
                           (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count));
}

static void on_leader_loss(void *context, uint64_t life, void *memory)
{
    struct faults *faults = context;
    struct sim_node *node = node_in_life(faults, life);

    (void)memory;
    if (node == NULL)
        return;
    if (prng_below(&faults->prng, 2) == 0) {
        crash(faults, node, prng_below(&faults->prng, 2) == 0);
        return;
    }
    faults_isolate(faults, node);
}

/* Two leaders in a row that leave half-accepted values behind are the hard case of phase 1. */
static void on_adopted(struct faults *faults, struct sim_node *node)
{
    const struct sim_options *options = faults->cluster->options;
    uint64_t soon_ns = random_magnitude(&faults->prng, options->delay, 4 * options->heartbeat);

    if (prng_chance(&faults->prng, (uint32_t)options->leader_loss))
        world_at(faults->cluster->world, faults_now(faults) + soon_ns, on_leader_loss, faults,
                 life_of(node), NULL);
}

static void on_trace(void *context, struct sim_node *node, const struct decree_trace *trace)
{
    struct faults *faults = context;

    if (faults->ended)
        return;
    if (trace->type == DECREE_TRACE_PROMISED)
        on_promised(faults, node, sim_cluster_node_of(faults->cluster, trace->ballot.node));
    if (trace->type == DECREE_TRACE_ADOPTED)
        on_adopted(faults, node);
}

/* A node has a new roster, begins a repair or ends one. It loses power before that is durable, or it is cut
 * off together with the only other node that knows. */
static void on_member_event(void *context, struct sim_node *node, const struct engine_event *event)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;
    uint64_t chance = node->member.kept_doubt ? options->change_crash
                                              : options->change_crash / (2 * options->nodes);

    if (faults->ended || event->type == ENGINE_EVENT_PEERS ||
        !prng_chance(&faults->prng, (uint32_t)chance))
        return;
    if (prng_below(&faults->prng, 3) == 0)
        faults_isolate_pair(faults, node);
    else
        world_at(faults->cluster->world,
                 faults_now(faults) +
                     random_magnitude(&faults->prng, SIM_MICROSECOND * 50, 4 * options->heartbeat),
                 on_blink, faults, life_of(node), NULL);
}

void faults_watch_nodes(struct faults *faults)
{
    faults->cluster->watch = (struct sim_watch){.context = faults,
                                                .on_trace = on_trace,
                                                .on_register_promise = on_register_promise,
                                                .on_checkpoint = on_checkpoint,
                                                .on_transfer = on_transfer,
                                                .on_event = on_member_event};
}
