/* SPDX-License-Identifier: MIT */
/* etcd_slabs.c -- keeps a simulated member's slab files on its node's disk; see etcd_members.h. */
#include "etcd_members.h"

#include "folder_damage.h"
#include "kv_digest.h"
#include "random_range.h"

#define SLAB_JOB_MS_MAX 40u
/* A job of the slab files' workers (struct slab_job) makes about this many calls that change the
 * disk. A crash cuts the job off after 0 to JOB_CHANGES - 1 of them, at random. */
#define JOB_CHANGES 6u

static bool others_are_a_quorum(const struct roster *roster)
{
    uint32_t voters = membership_size(roster_set(roster, ROSTER_VOTER));

    return roster_quorums_need(roster->quorums, voters) < voters;
}

/* Returns true if a fault may damage a slab file of this member now. That is allowed only if a
 * repair is sure to be possible, in one of two ways. In the first, another member is undamaged, has
 * applied all commands, and has made its journal durable. It then has all records of the damaged
 * file, or a later state of the store. In the second, all other members are undamaged. They can
 * then get the last slots from this member's journal or from their own votes (vote_pause.h).
 *
 * Runs with even seeds never damage the first node, so that all other nodes can often be damaged at
 * once. If there are other faults of the data, or a change of members, the damage counts as the
 * loss of a member, and the quorums must tolerate that loss. */
static bool slabs_may_rot(const struct etcd_member *member)
{
    const struct etcd_members *members = member->members;
    bool spares_first = members->cluster->world->seed % 2 == 0;
    bool are_all_whole = !spares_first, has_keeper = false;

    if (!admin_has_only_rot(members->admin) && !admin_survives_loss(members->admin, member->node))
        return false;
    for (unsigned id = 1; id <= (spares_first ? 1 : members->cluster->node_count); id++) {
        const struct sim_node *node = sim_cluster_node(members->cluster, id);
        bool is_whole = !node->member.has_rot;

        if (node == member->node)
            continue;
        are_all_whole &= is_whole;
        has_keeper |= is_whole && node->state == SIM_NODE_UP &&
                      sim_journal_is_durable(&node->journal) &&
                      engine_applied(node->engine) >= model_now(&members->checks->model)->slot;
    }
    return others_are_a_quorum(&members->cluster->roster)
               ? has_keeper || are_all_whole
               : has_keeper && members->options->tail_bytes != 0;
}

static void slabs_rot(struct etcd_member *member)
{
    const struct etcd_members *members = member->members;
    uint64_t number;

    if (members->options->slab_rot == 0 || members->are_healed || members->admin == NULL ||
        member->rotten.count == ETCD_ROTTEN_FILES_MAX || !slabs_may_rot(member) ||
        !prng_chance(&member->prng, (uint32_t)members->options->slab_rot))
        return;
    number = folder_damage_slabs(member->node->disk, &member->prng);
    if (number == 0)
        return;
    sim_trace_put(members->cluster->trace, member_now(member), member->node->id, "SLABS ROT");
    member->rotten.numbers[member->rotten.count++] = number;
}

/* A member that has taken damaged values from a peer counts as damaged too. */
static void slabs_inherit_rot(struct etcd_member *member)
{
    struct sim_slabs *slabs = &member->slabs;

    member->began_rotten |= slabs->inherited_count > 0;
    while (slabs->inherited_count > 0 && member->rotten.count < ETCD_ROTTEN_FILES_MAX)
        member->rotten.numbers[member->rotten.count++] = slabs->inherited[--slabs->inherited_count];
}

/* Forgets the damaged slab files that the store has dropped. The store keeps a file until no
 * durable checkpoint names it. */
static void slabs_forget_rot(struct etcd_member *member)
{
    for (unsigned i = member->rotten.count; i > 0; i--) {
        const struct slab_file *file = slab_folder_next(&member->folder, NULL);

        while (file != NULL && file->number != member->rotten.numbers[i - 1])
            file = slab_folder_next(&member->folder, file);
        if (file == NULL)
            member->rotten.numbers[i - 1] = member->rotten.numbers[--member->rotten.count];
    }
}

struct slab_folder *etcd_slabs_open(struct etcd_member *member)
{
    uint64_t bytes = member->members->options->slab_bytes;
    struct prng *prng = &member->prng;
    struct slab_limits limits = {.held = bytes};

    if (bytes == 0)
        return NULL;
    /* Forget the list of damaged files if the node has got another data directory. That is so for a
     * new member, whose has_rot is false, and after the disk was wiped. */
    if (!member->node->member.has_rot || member->node->member.folder == SIM_FOLDER_EMPTIED)
        member->rotten.count = 0;
    slabs_rot(member);
    member->began_rotten = member->node->member.has_rot = member->rotten.count > 0;
    limits.most = prng_below(prng, 4) == 0 ? 2 * bytes : 0;
    limits.file = random_magnitude(prng, 256, 1u << 14);
    limits.small = prng_below(prng, 4) == 0 ? 1024 : 0;
    limits.slack = random_magnitude(prng, 64, 1u << 14);
    limits.block = 16u << prng_below(prng, 3);
    sim_slabs_init(&member->slabs, disk_fs(member->node->disk), SIM_FOLDER);
    member->slabs.is_cold = member->node->life % 4 == 1;
    member->slabs.lacks_holes = prng_below(prng, 8) == 0;
    slab_folder_init(&member->folder, &member->slabs.disk, &limits, prng_next(prng));
    member->folder.must_sweep = true;
    return &member->folder;
}

void etcd_slabs_check(struct etcd_member *member)
{
    const unsigned *events = member->slabs.events;

    slabs_inherit_rot(member);
    member->node->member.has_rot = member->rotten.count > 0;
    if (!member->began_rotten &&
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
    /* A store may refuse a peer's state if it has failed to write the slab file for that state's
     * damaged values; see app_explains_refusal(). Such a failure counts only within its turn. */
    member->slabs.has_failed_to_inherit = false;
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
            *due_ms = now_ms + random_magnitude(&member->prng, 1, SLAB_JOB_MS_MAX);
        if (*due_ms != 0 && *due_ms < next_ms)
            next_ms = *due_ms;
    }
    slabs_forget_rot(member);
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
