/* SPDX-License-Identifier: MIT */
/* etcd_slabs.c -- the slab files of a member, on its node's disk; see etcd_members.h. */
#include "etcd_members.h"

#include "folder_damage.h"
#include "kv_digest.h"
#include "random_range.h"

#define JOB_MS_MAX 40u
#define JOB_CHANGES 6u /* of the disk, about */

/* The first node has all records, or a later state. So the others can always be mended, and any of them may rot. */
static void slabs_rot(struct etcd_member *member)
{
    const struct etcd_members *members = member->members;
    const struct sim_node *first = sim_cluster_node(members->cluster, 1);

    if (members->options->slab_rot == 0 || members->are_healed || first->state != SIM_NODE_UP ||
        member->node == first ||
        engine_applied(first->engine) < model_now(&members->checks->model)->slot ||
        !prng_chance(&member->prng, (uint32_t)members->options->slab_rot))
        return;
    sim_trace_put(members->cluster->trace, member_now(member), member->node->id, "SLABS ROT");
    folder_damage_slabs(member->node->disk, &member->prng);
}

struct slab_folder *etcd_slabs_open(struct etcd_member *member)
{
    uint64_t bytes = member->members->options->slab_bytes;
    struct prng *prng = &member->prng;
    struct slab_limits limits = {.held = bytes};

    if (bytes == 0)
        return NULL;
    slabs_rot(member);
    limits.most = prng_below(prng, 4) == 0 ? 2 * bytes : 0;
    limits.file = random_magnitude(prng, 256, 1u << 14);
    limits.small = prng_below(prng, 4) == 0 ? 1024 : 0;
    limits.slack = random_magnitude(prng, 64, 1u << 14);
    limits.block = 16u << prng_below(prng, 3);
    sim_slabs_init(&member->slabs, disk_fs(member->node->disk), SIM_FOLDER);
    member->slabs.lacks_holes = prng_below(prng, 8) == 0;
    slab_folder_init(&member->folder, &member->slabs.disk, &limits, prng_next(prng));
    member->folder.must_sweep = true;
    return &member->folder;
}

void etcd_slabs_check(struct etcd_member *member)
{
    const unsigned *events = member->slabs.events;

    if ((member->members->options->slab_rot == 0 || member->node->id == 1) &&
        events[SLAB_FILE_FLAWED] + events[SLAB_VALUE_DAMAGED] + events[SLAB_TABLE_DAMAGED] > 0)
        etcd_checks_fail(member->members->checks, "hashes",
                         "node %u finds a slab file damaged or missing; expected that a crash "
                         "leaves all that its checkpoint names",
                         member->node->id);
}

uint64_t etcd_slabs_turn(struct etcd_member *member, uint64_t now_ms)
{
    uint64_t next_ms = UINT64_MAX;
    const char *rot = NULL;

    if (member->backend.stores.port.folder == NULL)
        return next_ms;
    if (prng_below(&member->prng, 16) == 0)
        rot = kv_scrub(member->backend.stores.kv, 4096).rot;
    if (rot != NULL)
        etcd_checks_fail(member->members->checks, "hashes",
                         "node %u reports that %s; expected no rot", member->node->id, rot);
    for (unsigned i = 0; i < 2; i++) {
        uint64_t *due_ms = &member->slab_job_ms[i];

        if (*due_ms != 0 && *due_ms <= now_ms) {
            (void)sim_slabs_run(&member->slabs, i != 0);
            *due_ms = 0;
        }
        if (*due_ms == 0 && member->slabs.queues[i] != NULL)
            *due_ms = now_ms + random_magnitude(&member->prng, 1, JOB_MS_MAX);
        if (*due_ms != 0 && *due_ms < next_ms)
            next_ms = *due_ms;
    }
    etcd_slabs_check(member);
    return next_ms;
}

void etcd_slabs_halt(struct etcd_member *member)
{
    if (member->backend.stores.port.folder == NULL || member->slabs.changes_left == 0)
        return;
    member->slabs.changes_left = prng_below(&member->prng, JOB_CHANGES);
    (void)sim_slabs_run(&member->slabs, prng_below(&member->prng, 2) == 0);
    member->slabs.changes_left = 0;
}
