/* SPDX-License-Identifier: MIT */
/* drill_disks.c -- a drill in which one member's disk runs out of room; see drill.h. Its failures
 * are reported under the name "disks".
 *
 * The shipped disk_guard.h judges the disk, and disk_pressure.h decides how the member treats its
 * peers' commands. This file stands in for the server's disk_watch.c. The small disk has only the
 * slab files, as if the journal had a large disk of its own.
 *
 * The member must refuse puts. It must also drop the large commands of its peers, unless they need
 * its vote for a quorum. When enough keys have been deleted through the peers, the member must
 * catch up without getting any more room.
 */
#include "drill.h"

#include "arithmetic.h"
#include "disk_guard.h"
#include "engine_room.h"
#include "folder_damage.h"
#include "kv_files.h"

/* The disk guard's thresholds are in MiB, but simulated files are small. So the guard sees each
 * simulated byte as this many bytes. */
#define SCALE UINT64_C(64)
#define SEGMENT_BYTES (UINT64_C(4) << 20)
#define AMPLE_BYTES (UINT64_C(1) << 40)
#define KEYS 8u

struct small_disk {
    struct drill *drill;
    unsigned node;
    uint64_t bytes; /* the size of the disk as disk_guard.h sees it, that is, times SCALE */
    /* Another program has filled the disk, except for the room for the journal's next segment and a
     * checkpoint. */
    bool is_squeezed;
    /* The member has deleted its slab files, to make room on the disk for a peer's state (step 3 in
     * disk_pressure.h). */
    bool has_given_up;
    struct disk_guard guard;
};

/* ---- the member's owner ---- */

static struct disk_facts disk_measure(struct small_disk *disk)
{
    const struct etcd_member *member = drill_member(disk->drill, disk->node);
    const struct kv *kv = member->backend.stores.kv;
    uint64_t used = SCALE * kv_files_disk_bytes(kv);
    struct kv_stats stats;

    kv_stats(kv, &stats);
    if (disk->is_squeezed)
        disk->bytes = used + SEGMENT_BYTES + SCALE * kv_files_checkpoint_bytes(&stats);
    return (struct disk_facts){
        .room = disk->bytes - min_u64(used, disk->bytes),
        .journal_room = AMPLE_BYTES,
        .is_journal_apart = true,
        .segment = SEGMENT_BYTES,
        .unfiled = SCALE * kv_files_checkpoint_bytes(&stats),
        .largest_file = SCALE * member->folder.largest_bytes,
        .tombstones = SCALE * stats.keys * kv_files_sample_tombstone_bytes(kv),
        .freeable = SCALE * member->folder.freeable_bytes,
        .voted = SCALE * engine_disk_pressure(member->node->engine).voted_bytes,
        .filed = member->folder.has_lists ? used : 0,
        .missing = SCALE * member->folder.missing_bytes};
}

static void disk_give_up(struct small_disk *disk)
{
    struct drill *drill = disk->drill;
    struct etcd_member *member = drill_member(drill, disk->node);
    uint32_t keepers = 0, count = drill->cluster->node_count;

    for (unsigned id = 1; id <= count; id++)
        keepers += id != disk->node && etcd_member_serves(drill_member(drill, id));
    drill_expect(drill, keepers >= roster_quorums_need(drill->cluster->roster.quorums, count),
                 "node %u gives up its store while %u others run; expected a quorum of them",
                 disk->node, keepers);
    sim_trace_put(drill->cluster->trace, drill_now(drill), disk->node, "GIVES UP ITS STORE");
    sim_node_crash(member->node, false);
    for (uint64_t number; (number = folder_delete_slabs(member->node->disk)) != 0;)
        if (member->rotten.count < ETCD_ROTTEN_FILES_MAX)
            member->rotten.numbers[member->rotten.count++] = number;
    member->node->member.has_rot = true;
    disk->has_given_up = true;
    disk->guard = (struct disk_guard){.is_low = false};
    sim_node_restart(member->node);
}

static void disk_look(void *context)
{
    struct small_disk *disk = context;
    struct etcd_member *member = drill_member(disk->drill, disk->node);
    struct disk_facts facts;
    struct disk_orders orders;

    if (etcd_member_serves(member) && engine_disk_pressure(member->node->engine).gives_up)
        disk_give_up(disk);
    if (member->node->state != SIM_NODE_UP)
        return;
    /* A member that has used up its memory for votes cannot replace the stopped peer in a quorum.
     * It must report is_left_behind, and the drill then lets that peer start again. */
    if (disk->drill->cluster->options->vote_bytes_max != 0 &&
        engine_disk_pressure(member->node->engine).is_left_behind)
        disk->drill->stopped = 0;
    facts = disk_measure(disk);
    orders = disk_guard_judge(&disk->guard, &facts, drill_now(disk->drill));
    member->backend.quota.is_disk_low = disk->guard.is_low;
    member->backend.undecided_bytes_max = (orders.undecided_bytes + SCALE - 1) / SCALE;
    member->folder.is_tight = orders.is_tight;
    member->folder.rewrite_bytes_max = orders.rewrite_bytes / SCALE;
    sim_node_set_now(member->node);
    engine_note_room(member->node->engine,
                     &(struct disk_room){.command_bytes = orders.peer_bytes / SCALE,
                                         .beside_bytes = orders.beside_bytes / SCALE,
                                         .instead_bytes = orders.instead_bytes / SCALE,
                                         .whole_bytes = orders.whole_bytes / SCALE,
                                         .is_tight = orders.is_tight},
                     engine_disk_pressure(member->node->engine).admitted_bytes);
}

/* ---- the drill ---- */

/* Puts values so large that the allowance for small commands on a full disk does not cover them. */
static void disks_fill(struct drill *drill, unsigned node)
{
    for (unsigned key = 0; key < KEYS; key++)
        drill_perform(drill, node,
                      drill_put(drill, drill_text(drill, "b%u", key), DRILL_VALUE_BYTES));
}

static void disk_lose_peer(struct small_disk *disk)
{
    struct drill *drill = disk->drill;
    unsigned peer = drill_node(drill, disk->node);

    drill->stopped = 1u << peer;
    sim_node_crash(&drill->cluster->nodes[peer], false);
    drill_pause(drill, 2 * drill->cluster->options->election);
}

static void disk_outgrow(struct small_disk *disk)
{
    struct drill *drill = disk->drill;
    const struct etcd_member *member = drill_member(drill, disk->node);
    const char *first_deleted = drill_text(drill, "b%u", (unsigned)prng_below(&drill->prng, 5));
    uint64_t since_ns;
    size_t step;

    disks_fill(drill, drill_node(drill, disk->node));
    drill_expect(drill, member->step < drill->model->step || disk->has_given_up,
                 "node %u applies all writes of its peers; expected that it has no room for them",
                 disk->node);
    if (drill_one_in(drill, 2))
        disk_lose_peer(disk);
    drill_clear(drill, drill_node(drill, disk->node), first_deleted);
    if (drill->stopped != 0)
        drill_pause(drill, DISK_PRESSURE_WAIT_NS);
    drill->stopped = 0;
    since_ns = drill_now(drill);
    step = drill->model->step;
    while (drill_waits(drill, since_ns, "that the member with the small disk catches up") &&
           member->step < step)
        continue;
}

void drill_disks(struct drill *drill)
{
    struct small_disk disk = {.drill = drill, .node = drill_node(drill, 0), .is_squeezed = true};

    drill_clear(drill, disk.node, "a");
    drill_upgrade(drill);
    disks_fill(drill, disk.node);
    if (!drill_settle(drill))
        return;
    sim_trace_put(drill->cluster->trace, drill_now(drill), disk.node, "DISK SHRINKS");
    drill->on_tick = disk_look;
    drill->context = &disk;
    disk_look(&disk);
    drill_expect(drill, !drill_try(drill, disk.node, drill_put(drill, "c", 2000)),
                 "node %u takes a put into the reserve of its disk; expected a refusal", disk.node);
    disk.is_squeezed = false;
    if (drill_can_spare_one(drill) && !drill_one_in(drill, 4))
        disk_outgrow(&disk);
    else
        drill_clear(drill, disk.node, "a");
    disk.bytes = AMPLE_BYTES;
    drill_pause(drill, drill->cluster->options->heartbeat);
    drill_settle(drill);
    drill_perform(drill, disk.node, drill_put(drill, "c", DRILL_VALUE_BYTES));
    drill->on_tick = NULL;
    drill->context = NULL;
}
