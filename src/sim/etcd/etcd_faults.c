/* SPDX-License-Identifier: MIT */
/* etcd_faults.c -- the faults that only members with etcd's services have; see etcd_members.h. */
#include "etcd_members.h"

#include <inttypes.h>

#include "random_range.h"
#include "services.h"
#include "watch_hub.h"

#define JUMP_MS_MAX 1000000u

/* ---- a leader that is deposed and does not know it ---- */

static void members_mend(void *context, uint64_t id, void *)
{
    struct etcd_members *members = context;

    for (unsigned other = 1; other <= members->cluster->node_count && !members->are_healed; other++)
        network_mend_both(&members->cluster->network, (unsigned)id, other, NETWORK_CUT_SCRIPT);
}

static void members_elect(void *context, uint64_t id, void *)
{
    struct etcd_members *members = context;

    if (!members->are_healed && etcd_member_serves(&members->all[id]))
        sim_node_campaign(members->all[id].node);
}

/* Cuts all links of `member`, which usually leads, for up to a second. A random other member
 * campaigns at once, so that `member` still believes that it leads when it has a successor. If the
 * other waited for an election timeout, `member` would have time to notice the cut. */
void etcd_member_depose(struct etcd_member *member)
{
    struct etcd_members *members = member->members;
    struct sim_cluster *cluster = members->cluster;
    unsigned id = member->node->id, count = cluster->node_count;

    if (members->options->depose == 0 || members->are_healed || count < 2)
        return;
    sim_trace_put(cluster->trace, member_now(member), id, "DEPOSED");
    for (unsigned other = 1; other <= cluster->node_count; other++)
        network_cut_both(&cluster->network, id, other, NETWORK_CUT_SCRIPT);
    world_at(cluster->world, member_now(member), members_elect, members,
             1 + (id + prng_below(&members->prng, count - 1)) % count, NULL);
    world_at(cluster->world, member_now(member) + random_between(&members->prng, 0, SIM_SECOND),
             members_mend, members, id, NULL);
    members->on_chance(members->context, id, 0);
}

/* ---- another store ---- */

static void member_reload(struct etcd_member *member)
{
    struct decree_machine store = kv_backend_machine(&member->backend);
    void *save = store.save_begin(store.context), *load = store.load_begin(store.context);
    uint8_t piece[4096];
    int more = 1, error = 0;
    size_t size;

    assert(save != NULL && load != NULL);
    while (more == 1 && error == 0) {
        more = store.save_next(store.context, save, piece, sizeof(piece), &size);
        assert(more >= 0);
        error = store.load_next(store.context, load, piece, size);
    }
    store.save_end(store.context, save);
    if (store.load_end(store.context, load, true) != 0)
        etcd_checks_fail(member->members->checks, "hashes",
                         "node %u refuses the image of its store; expected that it loads",
                         member->node->id);
}

/* Sometimes makes a running member save its store and load it again, as if a peer had sent a
 * checkpoint. It prefers moments when watches lag, or have got only a part of one revision's
 * events. Without this fault, a member would almost never load a checkpoint at such a moment. */
void etcd_member_try_reload(struct etcd_member *member)
{
    struct watch_stats stats;
    uint64_t received, bytes;

    if (!etcd_member_serves(member) || (!member->is_busy && member->turn_step == member->step))
        return;
    if (member->began_rotten)
        return; /* A damaged store cannot be saved. */
    if (member->members->options->exchange != 0 &&
        engine_transfer_progress(member->node->engine, &received, &bytes) != 0)
        return; /* The store may be receiving a peer's changes (a delta). */
    watch_hub_stats(etcd_services(member->etcd)->watch_hub, &stats);
    if (stats.watchers == 0 ||
        prng_below(&member->prng, member->is_busy && stats.behind > 0 ? 3 : 24) != 0)
        return;
    member->reloads = false;
    sim_trace_put(member->members->cluster->trace, member_now(member), member->node->id, "RELOADS");
    member_reload(member);
}

/* ---- the times of faults ---- */

enum member_fault { MEMBER_JUMP, MEMBER_STOP, MEMBER_DEPOSE, MEMBER_RELOAD };

static void members_on_fault(void *context, uint64_t fault, void *memory);

static void members_plan(struct etcd_members *members, enum member_fault fault)
{
    const struct sim_options *options = members->options;
    uint64_t every_ns = (const uint64_t[]){options->clock_jump, options->stop, options->depose,
                                           options->reload}[fault];
    struct world *world = members->cluster->world;

    if (every_ns != 0)
        world_at(world, world->now_ns + random_between(&members->prng, 0, 2 * every_ns),
                 members_on_fault, members, fault, NULL);
}

static void members_on_fault(void *context, uint64_t fault, void *)
{
    struct etcd_members *members = context;
    struct sim_cluster *cluster = members->cluster;
    unsigned id = fault == MEMBER_DEPOSE || prng_below(&members->prng, 2) == 0
                      ? sim_cluster_top_leader(cluster)
                      : 0;
    struct etcd_member *member =
        &members->all[id != 0 ? id : random_between(&members->prng, 1, cluster->node_count)];
    int64_t jump_ms = (int64_t)random_magnitude(&members->prng, 100, JUMP_MS_MAX);

    if (members->are_healed)
        return;
    members_plan(members, (enum member_fault)fault);
    if (fault == MEMBER_RELOAD) {
        members->all[random_between(&members->prng, 1, cluster->node_count)].reloads = true;
        return;
    }
    if (!etcd_member_serves(member))
        return;
    if (fault == MEMBER_DEPOSE) {
        etcd_member_depose(member);
        return;
    }
    if (fault == MEMBER_JUMP) {
        member->wall_offset_ms = prng_below(&members->prng, 2) == 0 ? jump_ms : -jump_ms;
        sim_trace_put(cluster->trace, member_now(member), member->node->id, "CLOCK %+" PRId64 " ms",
                      member->wall_offset_ms);
        return;
    }
    sim_trace_put(cluster->trace, member_now(member), member->node->id, "STOPS");
    member->is_stopping = true;
    etcd_stop(member->etcd, ETCD_STOP_GENTLY);
    etcd_member_wake(member);
}

void etcd_members_disturb(struct etcd_members *members, const struct admin *admin)
{
    members->admin = admin;
    members_plan(members, MEMBER_JUMP);
    members_plan(members, MEMBER_STOP);
    members_plan(members, MEMBER_DEPOSE);
    members_plan(members, MEMBER_RELOAD);
}

void etcd_members_heal(struct etcd_members *members)
{
    members->are_healed = true;
    for (unsigned id = 1; id <= members->cluster->node_count; id++) {
        struct etcd_member *member = &members->all[id];

        member->wall_offset_ms = 0;
        member->reloads = false;
        if (member->is_stopping)
            sim_node_crash(member->node, false);
    }
}
