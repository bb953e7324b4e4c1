/* SPDX-License-Identifier: MIT */
/* faults.c -- injects the simulator's faults, with one function for each kind. Each fault heals by
 * itself after a random time. */
#include "faults.h"

#include <assert.h>
#include <stddef.h>

#include "arithmetic.h"
#include "folder_damage.h"
#include "random_range.h"

static uint64_t faults_now(const struct faults *faults)
{
    return faults->cluster->world->now_ns;
}

/* Returns a random time with this mean, at most twice the mean. */
static uint64_t faults_time(struct faults *faults, uint64_t mean_ns)
{
    return random_between(&faults->prng, 0, 2 * mean_ns);
}

/* Returns a random node, the leader more often than others. */
static struct sim_node *faults_pick_node(struct faults *faults)
{
    unsigned top = sim_cluster_top_leader(faults->cluster);

    if (top != 0 && prng_below(&faults->prng, 3) == 0)
        return sim_cluster_node(faults->cluster, top);
    return sim_cluster_node(
        faults->cluster, (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count));
}

/* ---- disks that are slow, full, or fail ---- */

static void fault_stall(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    sim_trace_put(faults->cluster->trace, faults_now(faults), node->id, "DISK STALLS");
    sim_journal_stall(&node->journal,
                      faults_now(faults) +
                          faults_time(faults, faults->cluster->options->stall_time));
}

static void on_space(void *context, uint64_t, void *)
{
    struct sim_node *node = context;

    disk_faults(node->disk)->full = false;
}

/* Makes the disk of this node full for a random time. */
static void faults_fill_disk(struct faults *faults, struct sim_node *node)
{
    uint64_t full_ns = faults_time(faults, faults->cluster->options->disk_full_time);

    disk_faults(node->disk)->full = true;
    world_at(faults->cluster->world, faults_now(faults) + full_ns, on_space, node, 0, NULL);
}

static void fault_disk_full(struct faults *faults)
{
    faults_fill_disk(faults, faults_pick_node(faults));
}

/* Sets the chances that calls of the disks fail: to those of the options, or to 0 if `calm` is
 * set. */
static void faults_set_disks(struct faults *faults, bool calm)
{
    const struct sim_options *options = faults->cluster->options;
    struct disk_faults moods = {.full = false};

    if (!calm) {
        moods.write_fails = (uint32_t)options->write_fails;
        moods.write_short = (uint32_t)options->write_short;
        moods.sync_fails = (uint32_t)options->sync_fails;
        moods.medium_fails = (uint32_t)options->medium_fails;
    }
    for (unsigned id = 1; id <= faults->cluster->node_count; id++)
        *disk_faults(sim_cluster_node(faults->cluster, id)->disk) = moods;
}

/* ---- partitions, and single links that fall silent ---- */

static void on_partition_over(void *context, uint64_t, void *)
{
    struct faults *faults = context;

    if (faults->ended)
        return;
    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "partition over");
}

/* Cuts the network in two. `side` is the set of nodes on one side. With one_way, only messages from
 * that side to the other are lost. */
static void partition_sides(struct faults *faults, unsigned side, bool one_way)
{
    struct network *network = &faults->cluster->network;

    for (unsigned from = 1; from <= network->node_count; from++) {
        for (unsigned to = 1; to <= network->node_count; to++) {
            bool out = (side >> from & 1) != 0 && (side >> to & 1) == 0;

            if (out)
                network_cut(network, from, to, NETWORK_CUT_PARTITION);
            if (out && !one_way)
                network_cut(network, to, from, NETWORK_CUT_PARTITION);
        }
    }
    sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "%s %#x",
                  one_way ? "one way" : "partition", side >> 1);
}

/* Cuts random single links. That can leave nodes connected only through one other node, or through
 * a chain. */
static void partition_links(struct faults *faults, bool one_way)
{
    struct network *network = &faults->cluster->network;

    for (unsigned from = 1; from <= network->node_count; from++) {
        for (unsigned to = 1; to <= network->node_count; to++) {
            if (from == to || prng_below(&faults->prng, 4) != 0)
                continue;
            sim_trace_put(faults->cluster->trace, faults_now(faults), 0, "cut %u-%u", from, to);
            network_cut(network, from, to, NETWORK_CUT_PARTITION);
            if (!one_way)
                network_cut(network, to, from, NETWORK_CUT_PARTITION);
        }
    }
}

/* Ends the current partition, and cuts this node off. */
static void faults_isolate(struct faults *faults, const struct sim_node *node)
{
    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    partition_sides(faults, 1u << node->id, false);
}

static void end_partition_later(struct faults *faults)
{
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, faults->cluster->options->partition_time),
             on_partition_over, faults, 0, NULL);
}

/* Works like faults_isolate(), for this node together with another one, and for a random time. */
static void faults_isolate_pair(struct faults *faults, const struct sim_node *node)
{
    unsigned other = (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count);

    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    partition_sides(faults, 1u << node->id | 1u << other, false);
    end_partition_later(faults);
}

static void fault_partition(struct faults *faults)
{
    const struct sim_options *options = faults->cluster->options;
    bool one_way = prng_chance(&faults->prng, (uint32_t)options->one_way);
    unsigned everyone = sim_cluster_everyone(faults->cluster);

    network_mend_all(&faults->cluster->network, NETWORK_CUT_PARTITION);
    switch (prng_below(&faults->prng, 3)) {
    case 0:
        partition_sides(faults, 1u << faults_pick_node(faults)->id, one_way);
        break;
    case 1:
        partition_sides(faults, (unsigned)prng_next(&faults->prng) & everyone, one_way);
        break;
    default:
        partition_links(faults, one_way);
        break;
    }
    faults->partitions += faults->cluster->node_count > 1;
    end_partition_later(faults);
}

static void on_unclog(void *context, uint64_t number, void *)
{
    struct faults *faults = context;

    network_mend(&faults->cluster->network, (unsigned)(number / 16), (unsigned)(number % 16),
                 NETWORK_CUT_CLOG);
}

/* Cuts one direction of one link for a random time. */
static void fault_clog(struct faults *faults)
{
    struct network *network = &faults->cluster->network;
    unsigned from = (unsigned)random_between(&faults->prng, 1, network->node_count);
    unsigned to = (unsigned)random_between(&faults->prng, 1, network->node_count);

    network_cut(network, from, to, NETWORK_CUT_CLOG);
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, faults->cluster->options->clog_time),
             on_unclog, faults, from * 16 + to, NULL);
}

/* ---- nodes that crash, freeze, or are asked to hand over the lead ---- */

/* Encodes a node and the number of its present start (`life`) in one number, for events that must
 * be ignored after a restart. */
static uint64_t life_of(const struct sim_node *node)
{
    return node->life * 16 + node->id;
}

/* Returns the node that life_of() has encoded, or NULL if it has restarted since, or the faults
 * have ended. */
static struct sim_node *node_in_life(struct faults *faults, uint64_t life)
{
    struct sim_node *node = sim_cluster_node(faults->cluster, (unsigned)(life % 16));

    return !faults->ended && life_of(node) == life ? node : NULL;
}

static void on_restart(void *context, uint64_t life, void *)
{
    struct sim_node *node = node_in_life(context, life);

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

/* Ends the node's process, and starts it again after a random time with this mean. */
static void faults_crash_node(struct faults *faults, struct sim_node *node, uint64_t mean_ns)
{
    crash_for(faults, node, false, faults_time(faults, mean_ns));
}

static void fault_crash(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state != SIM_NODE_DOWN)
        crash(faults, node, prng_below(&faults->prng, 2) == 0);
}

static void blink(struct faults *faults, struct sim_node *node);

static void on_blink(void *context, uint64_t life, void *)
{
    struct sim_node *node = node_in_life(context, life);

    if (node != NULL)
        blink(context, node);
}

/* Crashes the node and restarts it so quickly that the others do not notice. They simply repeat
 * their unanswered messages to it. In one of three cases it soon crashes again. That tests that two
 * starts from the same state on disk do not reuse numbers, such as those of ballots. */
static void blink(struct faults *faults, struct sim_node *node)
{
    uint64_t down_ns = random_between(&faults->prng, 0, SIM_MILLISECOND);
    uint64_t soon_ns = down_ns + faults_time(faults, faults->cluster->options->heartbeat / 4);

    crash_for(faults, node, true, down_ns);
    /* The second crash must hit the node after its restart. Adding 16 gives the value that
     * life_of() will have then. */
    if (prng_below(&faults->prng, 3) == 0)
        world_at(faults->cluster->world, faults_now(faults) + soon_ns, on_blink, faults,
                 life_of(node) + 16, NULL);
}

/* Crashes a node very briefly, sometimes twice in a row. */
static void fault_blink(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state != SIM_NODE_DOWN)
        blink(faults, node);
}

/* All nodes lose power. */
static void fault_power(struct faults *faults)
{
    for (unsigned id = 1; id <= faults->cluster->node_count; id++)
        crash(faults, sim_cluster_node(faults->cluster, id), true);
}

static void on_promise_crash(void *context, uint64_t life, void *)
{
    struct faults *faults = context;
    struct sim_node *node = node_in_life(faults, life);
    uint64_t down_ns = faults_time(faults, faults->cluster->options->heartbeat / 4);

    if (node != NULL)
        crash_for(faults, node, true, down_ns);
}

/* May cut a node's power right after its promise, to test that the node does not forget the
 * promise. A forgotten promise does harm if the node returns and votes for the old leader, who
 * has not heard of the new one yet. To make that likely, the node's links to the others are
 * mended. In half of the cases, the new leader is also cut off from all nodes but this one. */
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

/* May crash a node right after its promise for a register, while messages of lower ballots are
 * still on their way to it. The chance is lower than in on_promised(), because a node sends many
 * promises for registers. */
static void on_register_promise(void *context, struct sim_node *node)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;

    if (!faults->ended && prng_chance(&faults->prng, (uint32_t)options->promise_crash / 8))
        world_at(faults->cluster->world, faults_now(faults) + faults_time(faults, options->delay),
                 on_blink, faults, life_of(node), NULL);
}

/* May crash the node, or fill its disk, while it writes a checkpoint or loads a peer's state. A
 * crash at any point must leave either the old state or the new one. With a full disk, the node
 * must go on with its old checkpoint file, even if its machine already has the new state. */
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

/* After a node has loaded a peer's state, this may cut it off together with another node. The other
 * node can then ask only this one for the slots that it lacks. */
static void on_transfer(void *context, struct sim_node *node)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;

    if (!faults->ended && prng_chance(&faults->prng, (uint32_t)options->checkpoint_crash))
        faults_isolate_pair(faults, node);
}

static void on_thaw(void *context, uint64_t life, void *)
{
    struct sim_node *node = node_in_life(context, life);

    if (node != NULL)
        sim_node_thaw(node);
}

static void fault_pause(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);
    uint64_t frozen_ns = faults_time(faults, faults->cluster->options->pause_time);

    if (node->state != SIM_NODE_UP)
        return;
    sim_node_freeze(node);
    world_at(faults->cluster->world, faults_now(faults) + frozen_ns, on_thaw, faults, life_of(node),
             NULL);
}

/* Returns a node that believes that it leads, although another node leads in a higher ballot.
 * Returns 0 if there is none. */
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

/* Asks a node to hand over the lead. The new leader may be any node, also the asked one or one that
 * is down. Some requests come twice. */
static void fault_hand_over(struct faults *faults)
{
    struct sim_node *node = pick_asked(faults);
    uint64_t count = prng_below(&faults->prng, 3) == 0 ? 2 : 1;

    for (; count > 0; count--)
        sim_node_hand_over(node,
                           (unsigned)random_between(&faults->prng, 1, faults->cluster->node_count));
}

static void on_leader_loss(void *context, uint64_t life, void *)
{
    struct faults *faults = context;
    struct sim_node *node = node_in_life(faults, life);

    if (node == NULL)
        return;
    if (prng_below(&faults->prng, 2) == 0) {
        crash(faults, node, prng_below(&faults->prng, 2) == 0);
        return;
    }
    faults_isolate(faults, node);
}

/* May crash or isolate a new leader soon. Two leaders in a row that leave half-accepted values
 * behind are the hard case of phase 1. */
static void on_adopted(struct faults *faults, struct sim_node *node)
{
    const struct sim_options *options = faults->cluster->options;
    uint64_t soon_ns = random_magnitude(&faults->prng, options->delay,
                                        max_u64(options->delay, 4 * options->heartbeat));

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

/* May inject a fault at a node that has just got a new roster, or begins or ends a repair.
 * Either the node soon loses power, perhaps before the event is durable. Or it is cut off from
 * the cluster together with one other node. */
static void on_member_event(void *context, struct sim_node *node, const struct engine_event *event)
{
    struct faults *faults = context;
    const struct sim_options *options = faults->cluster->options;
    uint64_t chance = node->member.kept_needs_repair ? options->change_crash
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

static void faults_on_send(void *context, struct sim_node *node, const struct peer_message *message)
{
    second_run_on_send(&((struct faults *)context)->second, node, message);
}

/* Sets the hooks that crash or isolate a node right after it does something, such as a promise or
 * becoming leader. */
static void faults_watch_nodes(struct faults *faults)
{
    faults->cluster->watch = (struct sim_watch){.context = faults,
                                                .on_trace = on_trace,
                                                .on_send = faults_on_send,
                                                .on_register_promise = on_register_promise,
                                                .on_checkpoint = on_checkpoint,
                                                .on_transfer = on_transfer,
                                                .on_event = on_member_event};
}

/* ---- operators who change the voters, and the sizes of quorums ----
 *
 * All nodes stay members, so the others are learners. */

/* Draws any set of voters but the empty one, in any order, with any quorums that fit. */
static void draw_members(struct faults *faults, struct decree_members *members)
{
    uint32_t count = faults->cluster->node_count, voters = 0;
    uint32_t all = (1u << count) - 1;

    *members = (struct decree_members){.count = count};
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place = (uint32_t)random_between(&faults->prng, 0, i);

        members->ids[i] = members->ids[place];
        members->ids[place] = i + 1;
    }
    while (voters == 0)
        voters = (uint32_t)prng_next(&faults->prng) & all;
    members->learners = all & ~voters;
    if (prng_below(&faults->prng, 2) == 0)
        return;
    count = (uint32_t)__builtin_popcount(voters);
    members->vote_quorum = (uint32_t)random_between(&faults->prng, 1, count);
    members->prepare_quorum = count + 1 - members->vote_quorum;
}

/* Asks for a random change of the voters. Sometimes two operators ask at the same time. */
static void fault_members(struct faults *faults)
{
    uint64_t count = prng_below(&faults->prng, 3) == 0 ? 2 : 1;

    for (; count > 0; count--) {
        struct decree_members members;

        draw_members(faults, &members);
        sim_node_configure(faults_pick_node(faults), &members);
    }
}

/* ---- operators who ask any node for any change of the roster ---- */

/* Returns a random node whose address no member has in the latest list of members; 0: none. */
static unsigned changes_draw_unused(struct faults *faults)
{
    const struct sim_cluster *cluster = faults->cluster;
    unsigned set = sim_cluster_everyone(cluster), id = 0;

    for (uint32_t i = 0; i < cluster->roster.count; i++)
        set &= ~(1u << cluster->roster.members[i].contact.port);
    while (set != 0 && (set >> id & 1) == 0)
        id = (unsigned)random_between(&faults->prng, 1, cluster->node_count);
    return id;
}

/* Draws a change to any non-empty set of voters, with any quorums that fit. Large sets are more
 * likely, because they tolerate faults. */
static void changes_draw_set(struct faults *faults, struct roster_change *change)
{
    struct roster_quorums quorums = {0, 0};
    unsigned set = 0;

    while (set == 0 || prng_below(&faults->prng, 3) != 0)
        set |= (unsigned)prng_next(&faults->prng) & sim_cluster_everyone(faults->cluster);
    if (prng_below(&faults->prng, 4) == 0) {
        quorums.vote = (uint32_t)random_between(&faults->prng, 1, membership_size(set));
        quorums.prepare = membership_size(set) + 1 - quorums.vote;
    }
    admin_draft_set(set, quorums, change);
}

static void changes_draw(struct faults *faults, struct roster_change *change)
{
    const struct roster_member *target = roster_find(&faults->cluster->roster,
                                                     faults_pick_node(faults)->member.id);
    unsigned unused = changes_draw_unused(faults);
    uint64_t choice = prng_below(&faults->prng, 8);

    *change = (struct roster_change){.target = target == NULL ? 0 : target->public_id,
                                     .count = unused != 0};
    change->strict = prng_below(&faults->prng, 2) == 0;
    change->contacts[0] = sim_member_contact(unused);
    if (target != NULL && (target->flags & ROSTER_VOTER) == 0 && choice < 5) {
        change->kind = ROSTER_PROMOTE;
    } else if (unused != 0 && choice < 3) {
        change->kind = ROSTER_ADD;
        change->learner = choice == 1;
        change->auto_promote = choice == 2;
    } else if (target == NULL || choice < 2 || choice == 7) {
        changes_draw_set(faults, change);
    } else if (choice % 3 == 2) {
        change->kind = ROSTER_REMOVE;
    } else {
        change->kind = ROSTER_REPLACE;
        change->count = unused != 0 && choice != 3;
    }
}

/* Asks for a random change of the roster that the cluster can survive. Sometimes two operators ask
 * at the same time. */
static void fault_change(struct faults *faults)
{
    struct sim_cluster *cluster = faults->cluster;

    for (unsigned count = prng_below(&faults->prng, 4) == 0 ? 2 : 1; count > 0; count--) {
        unsigned asked = sim_cluster_draw_used(cluster, sim_cluster_everyone(cluster),
                                               &faults->prng);
        struct roster_change change;

        changes_draw(faults, &change);
        if (admin_survives_change(&faults->admin, &change))
            admin_ask(&faults->admin, sim_cluster_node(cluster, asked), &change);
    }
}

/* ---- data folders that are wiped or damaged, as far as the cluster can survive it ---- */

/* fault_damage() sometimes crashes a second node besides the damaged one, for this many election
 * timeouts on average. That node cannot answer the damaged one meanwhile. The time is long enough
 * for the kind of repair that needs a leader, but not all members (a "renewal"). */
#define AWAY_ELECTIONS 4u

/* Returns the founder that has never started, if the others wait for it. Otherwise returns nullptr. */
static struct sim_node *faults_awaited_founder(const struct faults *faults)
{
    struct sim_cluster *cluster = faults->cluster;
    struct sim_node *last = sim_cluster_node(cluster, cluster->roster.founders);

    return cluster->options->roster != 0 && cluster->options->by_quorum == 0 && last->life == 0
               ? last
               : nullptr;
}

static void on_late_founder(void *context, uint64_t, void *)
{
    struct faults *faults = context;
    struct sim_node *node = faults_awaited_founder(faults);

    if (node != nullptr && !faults->ended)
        sim_node_restart(node);
}

/* Until the last founder starts, any other may lose its folder, and is then as good as new. Its peers
 * stop too, so that none remembers an answer from the old folder. The checker of broadcasts cannot tell
 * the two folders apart, because they have the same member's id. */
static void faults_wipe_founder(struct faults *faults, struct sim_node *node)
{
    struct sim_cluster *cluster = faults->cluster;

    sim_member_assign(node, node->id);
    cluster->counts.wipes++;
    for (unsigned id = 1; id < cluster->roster.founders; id++)
        faults_crash_node(faults, sim_cluster_node(cluster, id), cluster->options->election);
}

static void fault_wipe(struct faults *faults)
{
    struct sim_cluster *cluster = faults->cluster;
    struct sim_node *node = faults_pick_node(faults);

    if (faults_awaited_founder(faults) != nullptr && node->id < cluster->roster.founders &&
        cluster->options->broadcast == 0)
        faults_wipe_founder(faults, node);
    if (sim_member_is_lost(&node->member) || !sim_member_is_known(cluster, &node->member) ||
        !admin_survives_loss(&faults->admin, node))
        return;
    faults_crash_node(faults, node, cluster->options->heartbeat);
    sim_member_wipe(node);
}

/* Crashes a node, and damages its data folder.
 *
 * The node needs its end marker to notice that the end of its journal is lost. That marker records
 * how far the journal was durable (journal/end_marker.h). Two precautions keep it up to date.
 * First, the crash is never a loss of power, because the marker is written after each sync but is
 * usually not synced itself. Second, in runs where a write of the marker may fail unnoticed, the
 * journal is closed in an orderly way before the crash, which writes the marker again. */
static void fault_damage(struct faults *faults)
{
    static const char *const texts[] = {"", "SEGMENT ROTS", "CHECKPOINT ROTS", "SEGMENT DELETED",
                                        "END OVERWRITTEN"};
    const struct sim_options *options = faults->cluster->options;
    struct sim_node *node = faults_pick_node(faults), *other = faults_pick_node(faults);
    enum folder_damage damage = (enum folder_damage)random_between(
        &faults->prng, FOLDER_SEGMENT_ROTS, FOLDER_END_OVERWRITTEN);

    if (node->state == SIM_NODE_DOWN || node->member.folder != SIM_FOLDER_WHOLE ||
        !node->member.can_repair || sim_journal_owes_members(&node->journal) ||
        !admin_survives_loss(&faults->admin, node))
        return;
    if (options->write_fails != 0 || options->disk_full != 0 || options->checkpoint_crash != 0)
        sim_journal_close(&node->journal);
    faults_crash_node(faults, node, options->heartbeat);
    folder_damage(node->disk, damage, &faults->prng);
    node->member.folder = SIM_FOLDER_DAMAGED;
    sim_trace_put(faults->cluster->trace, faults_now(faults), node->id, "%s", texts[damage]);
    if (other != node && prng_below(&faults->prng, 4) == 0)
        faults_crash_node(faults, other, AWAY_ELECTIONS * options->election);
}

/* ---- an operator copies the disk of a running node, and later puts the copy back ----
 *
 * The copy returns only when each other member has seen a later state, because a copy and members that were away
 * may be a quorum that no protocol can stop (member/peers/rollback_check.h). Then the others may lose power or
 * freeze, and the copy may start many times before it meets one of them. */

/* A node on an old copy of its disk starts up to this many times before it meets a peer. The
 * number is large enough to overflow the member's list of its earlier starts. */
#define LONELY_STARTS_MAX 40u

/* Returns true if a copy of the node's present disk is fit to be put back later. The node must then
 * need its peers for a quorum, because only a peer can notice that the copy is out of date. A node
 * that is a quorum by itself would ask nobody. */
static bool copy_needs_peers(const struct sim_node *node)
{
    return node->member.can_repair && node->member.kept_epoch == node->cluster->roster.epoch;
}

static bool copy_is_refuted_by(const struct sim_node *node, const struct sim_node *other)
{
    const struct sim_member *member = &node->member;
    struct engine_witness seen;

    if (other->state == SIM_NODE_DOWN || other->member.folder != SIM_FOLDER_WHOLE ||
        roster_find(&node->cluster->roster, other->member.id) == NULL)
        return false;
    seen = engine_witness(other->engine, member->id);
    return seen.is_durable && seen.incarnation == sim_node_status(node).incarnation &&
           (seen.incarnation > member->copy_incarnation || seen.lsn > member->copy_lsn);
}

static bool copy_may_return(const struct faults *faults, const struct sim_node *node)
{
    const struct sim_cluster *cluster = faults->cluster;
    uint32_t witnesses = 0;

    if (node->member.copy_incarnation == 0 || !node->member.can_repair ||
        !roster_is_at_rest(&cluster->roster) || !admin_survives_loss(&faults->admin, node))
        return false;
    for (unsigned i = 0; i < ADMIN_REQUESTS_MAX; i++)
        if (admin_is_pending(&faults->admin, &faults->admin.requests[i]))
            return false;
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        const struct sim_node *other = &cluster->nodes[id];

        if (other == node || other->member.id == 0)
            continue;
        if (!copy_is_refuted_by(node, other))
            return false;
        witnesses++;
    }
    return witnesses > 0 && witnesses + 1 == cluster->roster.count;
}

static void copy_return(struct faults *faults, struct sim_node *node)
{
    uint64_t starts = prng_below(&faults->prng, 2) == 0
                          ? random_magnitude(&faults->prng, 1, LONELY_STARTS_MAX)
                          : 0;

    sim_member_return_copy(node);
    for (; starts > 0; starts--) {
        sim_node_restart(node);
        if (node->state != SIM_NODE_DOWN)
            sim_journal_close(&node->journal);
        sim_node_crash(node, false);
    }
    if (prng_below(&faults->prng, 2) == 0)
        fault_power(faults);
    else if (prng_below(&faults->prng, 2) == 0)
        fault_pause(faults);
    faults_crash_node(faults, node, faults->cluster->options->heartbeat);
}

/* Saves a copy of a random node's disk, or replaces that disk with a copy that was saved
 * earlier. */
static void fault_old_copy(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);

    if (node->state == SIM_NODE_DOWN || node->member.folder != SIM_FOLDER_WHOLE ||
        node->member.has_rot || node->member.fate != ENGINE_FATE_NONE ||
        sim_tally_has_suspects(faults->cluster))
        return;
    if (copy_may_return(faults, node))
        copy_return(faults, node);
    else if (copy_needs_peers(node) &&
             (node->member.copy_incarnation == 0 || prng_below(&faults->prng, 8) == 0))
        sim_member_copy(node);
}

/* ---- a job handles the files of one running node, or of all at once ---- */

static void on_files_back(void *context, uint64_t life, void *)
{
    struct faults *faults = context;
    struct sim_node *node = sim_cluster_node(faults->cluster, (unsigned)(life % 16));

    if (life_of(node) != life)
        return;
    sim_trace_put(faults->cluster->trace, faults_now(faults), node->id, "files back");
    disk_put_back(node->disk);
    if (prng_below(&faults->prng, 2) == 0)
        disk_renumber(node->disk);
}

/* A hidden folder returns after a while. A node has to write a small file again by itself. */
static void fault_files(struct faults *faults)
{
    static const char *const paths[] = {SIM_FOLDER "/lock", SIM_FOLDER "/identity",
                                        SIM_FOLDER "/members", SIM_FOLDER "/synced"};
    struct sim_cluster *cluster = faults->cluster;
    const struct sim_node *only = prng_below(&faults->prng, 2) == 0 ? faults_pick_node(faults)
                                                                    : NULL;
    uint64_t job = prng_below(&faults->prng, 8), now_ns = faults_now(faults);

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = sim_cluster_node(cluster, id);

        if (node->state == SIM_NODE_DOWN || (only != NULL && only != node))
            continue;
        if (job < 4) {
            sim_trace_put(cluster->trace, now_ns, id, "FILE DELETED: %s", paths[job]);
            disk_take(node->disk, paths[job]);
        } else if (job < 6) {
            sim_trace_put(cluster->trace, now_ns, id, "FILES COPIED");
            disk_renumber(node->disk);
        } else {
            sim_trace_put(cluster->trace, now_ns, id, "FILES LOST");
            disk_hide(node->disk);
            world_at(cluster->world, now_ns + faults_time(faults, cluster->options->election),
                     on_files_back, faults, life_of(node), NULL);
        }
    }
}

/* ---- the state of one node becomes wrong, if the others can repair it; see sim_tally.h ---- */

static void fault_diverge(struct faults *faults)
{
    struct sim_node *node = faults_pick_node(faults);
    enum tally_fault fault = (enum tally_fault)random_between(&faults->prng, TALLY_WRONG_APPLY,
                                                              TALLY_OTHER_COMMANDS);

    if (sim_tally_has_suspects(faults->cluster) || node->state == SIM_NODE_DOWN ||
        node->member.folder != SIM_FOLDER_WHOLE || node->member.fate != ENGINE_FATE_NONE ||
        !node->member.can_repair || !admin_survives_loss(&faults->admin, node))
        return;
    sim_tally_spoil(node, fault);
    if (fault == TALLY_OTHER_COMMANDS)
        faults_crash_node(faults, node, faults->cluster->options->heartbeat);
}

/* ---- the table of the kinds, with the settings that say how often each comes ---- */

typedef void fault_action(struct faults *faults);

struct fault_kind {
    fault_action *action;
    size_t every; /* the offset in struct sim_options of the mean time between two such faults */
};

static const struct fault_kind fault_kinds[] = {
    {fault_crash, offsetof(struct sim_options, crash)},
    {fault_blink, offsetof(struct sim_options, crash)},
    {fault_power, offsetof(struct sim_options, power)},
    {fault_pause, offsetof(struct sim_options, pause)},
    {fault_hand_over, offsetof(struct sim_options, hand_over)},
    {fault_members, offsetof(struct sim_options, members)},
    {fault_stall, offsetof(struct sim_options, stall)},
    {fault_disk_full, offsetof(struct sim_options, disk_full)},
    {fault_partition, offsetof(struct sim_options, partition)},
    {fault_clog, offsetof(struct sim_options, clog)},
    {fault_change, offsetof(struct sim_options, change)},
    {fault_wipe, offsetof(struct sim_options, wipe)},
    {fault_damage, offsetof(struct sim_options, damage)},
    {fault_old_copy, offsetof(struct sim_options, old_copy)},
    {fault_diverge, offsetof(struct sim_options, diverge)},
    {fault_files, offsetof(struct sim_options, files)},
};

#define KIND_COUNT (sizeof(fault_kinds) / sizeof(fault_kinds[0]))

static uint64_t kind_every_ns(const struct faults *faults, size_t kind)
{
    return *(const uint64_t *)(const void *)((const char *)faults->cluster->options +
                                             fault_kinds[kind].every);
}

static void on_fault(void *context, uint64_t kind, void *)
{
    struct faults *faults = context;

    assert(kind < KIND_COUNT);
    if (faults->ended)
        return;
    fault_kinds[kind].action(faults);
    world_at(faults->cluster->world,
             faults_now(faults) + faults_time(faults, kind_every_ns(faults, (size_t)kind)),
             on_fault, faults, kind, NULL);
}

void faults_init(struct faults *faults, struct sim_cluster *cluster)
{
    const struct sim_options *options = cluster->options;
    struct network_weather weather = {
        .loss = (uint32_t)options->loss,
        .duplicate = (uint32_t)options->duplicate,
        .reorder = (uint32_t)options->reorder,
        .spike = (uint32_t)options->spike,
        .spike_ns = options->spike_time,
        .delay_ns = options->delay,
        .delay_spread_ns = options->delay_spread,
        .size_max = (uint32_t)options->packet_max,
        .bandwidth = options->bandwidth,
    };

    *faults = (struct faults){.cluster = cluster};
    prng_init(&faults->prng, world_seed(cluster->world, "faults", 0));
    network_set_weather(&cluster->network, &weather);
    faults_set_disks(faults, false);
    admin_init(&faults->admin, cluster);
}

void faults_start(struct faults *faults)
{
    faults_watch_nodes(faults);
    if (faults->cluster->options->roster != 0)
        admin_start(&faults->admin);
    if (faults_awaited_founder(faults) != nullptr)
        world_at(faults->cluster->world,
                 faults_now(faults) +
                     random_between(&faults->prng, 0, faults->cluster->options->seconds / 3),
                 on_late_founder, faults, 0, NULL);
    second_run_start(&faults->second, faults->cluster);
    for (size_t kind = 0; kind < KIND_COUNT; kind++)
        if (kind_every_ns(faults, kind) > 0)
            world_at(faults->cluster->world,
                     faults_now(faults) + faults_time(faults, kind_every_ns(faults, kind)),
                     on_fault, faults, kind, NULL);
}

static void faults_bench(struct faults *faults, struct sim_node *node)
{
    switch (node->state == SIM_NODE_DOWN ? 0 : prng_below(&faults->prng, 3)) {
    case 0:
        sim_node_crash(node, true); /* a node that is down stops trying to start */
        return;
    case 1:
        sim_node_freeze(node);
        return;
    default:
        for (unsigned other = 1; other <= faults->cluster->node_count; other++)
            network_cut_both(&faults->cluster->network, node->id, other, NETWORK_CUT_SCRIPT);
        return;
    }
}

void faults_end(struct faults *faults, unsigned set)
{
    struct sim_cluster *cluster = faults->cluster;
    uint64_t spread_ns = cluster->options->delay_spread, well_ns = cluster->options->heartbeat / 4;
    /* On a healed network, a round trip is much shorter than the heartbeat interval. */
    struct network_weather calm = {.delay_ns = cluster->options->delay,
                                   .delay_spread_ns = spread_ns < well_ns ? spread_ns : well_ns};

    faults->ended = true;
    network_set_weather(&cluster->network, &calm);
    network_mend_all(&cluster->network, NETWORK_CUT_PARTITION);
    network_mend_all(&cluster->network, NETWORK_CUT_CLOG);
    network_mend_all(&cluster->network, NETWORK_CUT_SCRIPT);
    faults_set_disks(faults, true);
    sim_trace_put(cluster->trace, faults_now(faults), 0, "HEALED %#x", set >> 1);
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = sim_cluster_node(cluster, id);

        sim_journal_stall(&node->journal, 0);
        if ((set >> id & 1) == 0) {
            faults_bench(faults, node);
            continue;
        }
        sim_node_thaw(node);
        sim_node_restart(node);
    }
}
