/* SPDX-License-Identifier: MIT */
/* sim_tally.c -- keeps each node's tally, and injects errors into it; see sim_tally.h. */
#include "sim_tally.h"

#include <assert.h>
#include <inttypes.h>

#include "loader.h"
#include "sim_node_inside.h"

#define ODD_FACTOR UINT64_C(0x9e3779b97f4a7c15)
/* A checkpoint begins with a checksum over all commands that were decided after some slot, the
 * "base". This is the offset of the base in the checkpoint; see loader.h. */
#define SUM_BASE_AT 8u

/* ---- the machine ---- */

/* Returns the machine's digest. Now and then it returns 0 for "unknown", as a store does during
 * a compaction. ODD_FACTOR is added so that the digest of an empty log is not 0. */
static uint64_t tally_digest(void *context)
{
    struct sim_node *node = context;

    /* A start that finds damage opens a second engine, but this machine keeps the commands that the
     * first one has replayed; see node_on_decision(). Until the second engine has caught up, a
     * digest would belong to a later slot than the engine's. So it is unknown. */
    if (node->cluster->options->slab_rot != 0 && node->replayed > engine_applied(node->engine))
        return 0;
    node->tally.digests++;
    if (node->state == SIM_NODE_DOWN) /* The node checks its replay. */
        return ODD_FACTOR + node->tally.sum + node->tally.error;
    return prng_below(&node->prng, 8) == 0 ? 0 : ODD_FACTOR + node->tally.sum + node->tally.error;
}

/* Digests are free at some starts, and at others so slow that their budget runs out. */
static uint64_t tally_clock_ns(void *context)
{
    static const uint64_t costs_ns[] = {0, SIM_MILLISECOND, 0, 50 * SIM_MILLISECOND, 0};
    const struct sim_node *node = context;

    return node->tally.digests * costs_ns[(node->id + node->life) % 5];
}

static struct scrub_slice tally_scrub(void *context, uint64_t work)
{
    const struct sim_node *node = context;

    return (struct scrub_slice){.rot = node->tally.is_rotten ? "a bit has flipped" : NULL,
                                .done = work};
}

struct engine_checks sim_tally_checks(struct sim_node *node)
{
    if (node->cluster->options->changed_apply != 0)
        return (struct engine_checks){
            .context = node, .digest = tally_digest, .clock_ns = tally_clock_ns};
    return (struct engine_checks){.context = node, .digest = tally_digest, .scrub = tally_scrub};
}

void sim_tally_apply(struct sim_node *node, decree_slot slot, uint64_t operation)
{
    struct sim_tally *tally = &node->tally;
    uint64_t effect = (slot << 32 ^ operation) * ODD_FACTOR;

    tally->sum += effect;
    if (tally->next == 0)
        return;
    tally->wrong_slot = slot;
    tally->error += tally->next == TALLY_SKIP ? -effect : prng_next(&node->prng) | 1;
    tally->next = 0;
}

void sim_tally_save(const struct sim_node *node, struct writer *writer)
{
    write_u64(writer, node->tally.error);
    write_u64(writer, node->tally.other);
}

static bool tally_is_wrong(const struct sim_tally *tally)
{
    return tally->error != 0 || tally->other != 0;
}

void sim_tally_load(struct sim_node *node, struct reader *reader)
{
    node->tally = (struct sim_tally){.error = read_u64(reader),
                                     .other_before_load = node->tally.other,
                                     .delivered = node->tally.delivered};
    node->tally.other = read_u64(reader) ^ node->member.edited_bits;
    node->member.edited_bits = 0;
    if (!tally_is_wrong(&node->tally))
        return;
    node->cluster->has_spread = node->cluster->has_spread || !node->member.is_suspect;
    node->member.is_suspect = true;
}

/* ---- faults ---- */

void sim_tally_spoil(struct sim_node *node, enum tally_fault fault)
{
    static const char *const texts[] = {"",          "APPLIES WRONGLY", "SKIPS A COMMAND",
                                        "BIT FLIPS", "MEMORY ROTS",     "OTHER COMMANDS"};
    struct sim_cluster *cluster = node->cluster;

    assert(node->state != SIM_NODE_DOWN);
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%s", texts[fault]);
    cluster->counts.spoiled++;
    node->member.is_suspect = true;
    if (fault == TALLY_FLIP)
        node->tally.error ^= UINT64_C(1) << prng_below(&node->prng, 64);
    else if (fault == TALLY_ROT)
        node->tally.is_rotten = true;
    else if (fault == TALLY_OTHER_COMMANDS)
        node->member.edits_checkpoint = true;
    else
        node->tally.next = fault;
}

/* Returns true if this run sometimes removes the checksum over the decided commands from a
 * checkpoint that a node loads. That simulates an upgrade from a release that does not write this
 * checksum. In the other runs, faults make the checksum wrong instead. No run does both, because a
 * wrong checksum would be forgotten as soon as a node lost its checksum and began a new one. */
static bool tally_upgrades(const struct sim_cluster *cluster)
{
    return cluster->options->seed % 2 == 0;
}

int sim_tally_load_piece(struct sim_node *node, const uint8_t *data, size_t size)
{
    uint8_t head[LOADER_SUM_BYTES];
    bool edits = node->member.edits_checkpoint && node->member.folder == SIM_FOLDER_WHOLE;
    int error = 0;

    node->member.edits_checkpoint = false;
    loader_write_sum(&(struct command_sum){.base = 0}, head);
    if (size < sizeof(head) || memcmp(data, head, SUM_BASE_AT + sizeof(uint64_t)) != 0)
        return engine_load(node->engine, data, size);
    memcpy(head, data, sizeof(head));
    if (edits && !tally_upgrades(node->cluster)) {
        node->member.edited_bits = (uint8_t)(1u << prng_below(&node->prng, 8));
        head[sizeof(head) - 1] ^= node->member.edited_bits;
    }
    if (!tally_upgrades(node->cluster) || prng_below(&node->prng, 2) == 0)
        error = engine_load(node->engine, head, sizeof(head));
    return error != 0 ? error : engine_load(node->engine, data + sizeof(head), size - sizeof(head));
}

void sim_tally_on_loaded(struct sim_node *node)
{
    node->tally.other_before_load = node->tally.other;
    if (engine_comparison(node->engine).base != 0)
        node->cluster->has_lacked_sum = true;
}

/* A member with a damaged state machine may load a peer's state for a slot that its Paxos core has
 * already delivered. Only the machine is replaced then. The engine keeps its own checksum over the
 * commands, so any error that was injected into that checksum stays too. */
void sim_tally_on_taken(struct sim_node *node, decree_slot slot)
{
    if (node->tally.delivered >= slot)
        node->tally.other = node->tally.other_before_load;
}

/* ---- the checker ---- */

bool sim_tally_deserves(const struct sim_node *node, enum engine_fate fate)
{
    if (fate == ENGINE_FATE_ROTTEN)
        return node->tally.is_rotten;
    return node->member.is_suspect || node->cluster->has_spread;
}

void sim_tally_on_event(struct sim_node *node, const struct engine_event *event)
{
    struct sim_cluster *cluster = node->cluster;

    if (event->type != ENGINE_EVENT_PEER_DIFFERS && event->type != ENGINE_EVENT_DISPUTE)
        return;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%s %u at %" PRIu64,
                  event->type == ENGINE_EVENT_DISPUTE ? "DISPUTE with" : "outvotes", event->peer,
                  event->slot);
    if (cluster->counts.spoiled > 0)
        return;
    verdict_fail(cluster->verdict, "divergence", cluster->world->now_ns,
                 "node %u: member %u differs at slot %" PRIu64
                 "; expected no alarm without a fault",
                 node->id, event->peer, event->slot);
    world_stop(cluster->world);
}

static bool tally_runs(const struct sim_node *node)
{
    uint64_t received, bytes;

    return node->state == SIM_NODE_UP && node->member.fate == ENGINE_FATE_NONE &&
           engine_transfer_progress(node->engine, &received, &bytes) == 0;
}

bool sim_tally_has_suspects(struct sim_cluster *cluster)
{
    bool has_suspects = false;

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = &cluster->nodes[id];
        const struct sim_tally *tally = &node->tally;

        if (tally_runs(node) && !tally_is_wrong(tally) && !tally->is_rotten && tally->next == 0 &&
            !node->member.edits_checkpoint)
            node->member.is_suspect = false;
        has_suspects = has_suspects || node->member.is_suspect;
    }
    return has_suspects;
}

/* Acts as the operator when nodes differ and no side has a majority. It picks a node with a wrong
 * state, and ends it with engine_concede(). That node's next start discards its state and its
 * decisions, and fetches them from the peers. Only one node is ended at a time, so that the others
 * still have all decisions. */
static void tally_decide_dispute(struct sim_cluster *cluster)
{
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (cluster->nodes[id].member.fate == ENGINE_FATE_DIVERGED)
            return;
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = &cluster->nodes[id];

        if (tally_runs(node) && tally_is_wrong(&node->tally) &&
            engine_comparison(node->engine).is_disputed) {
            engine_concede(node->engine);
            cluster->counts.conceded++;
            return;
        }
    }
}

/* Returns true if two nodes have the same injected errors.
 *
 * There is an exception for tally.other, the error in the engine's checksum over the decided
 * commands. If sim_tally_load_piece() has removed that checksum from a checkpoint, tally.other may
 * show an error that no longer exists. It is then enough that each of the two nodes has agreed with
 * a majority in a comparison. */
static bool tally_is_like(const struct sim_node *node, const struct sim_node *other)
{
    return node->tally.error == other->tally.error &&
           (node->tally.other == other->tally.other ||
            (node->cluster->has_lacked_sum && engine_comparison(node->engine).agreed != 0 &&
             engine_comparison(other->engine).agreed != 0));
}

/* Returns true if the node has no unresolved difference with a voter. Such a difference (an
 * "objection" in engine_compare.h) stays on record after a repair, until the members compare their
 * states again. Meanwhile the node offers no checkpoint. So the run must not freeze that voter yet,
 * or a lagging node could not catch up. */
static bool tally_is_trusted(const struct sim_node *node)
{
    struct engine_comparison comparison = engine_comparison(node->engine);

    return !comparison.is_disputed && !comparison.is_contradicted;
}

bool sim_tally_settle(struct sim_cluster *cluster)
{
    const struct sim_node *first = NULL;
    bool is_settled = true;

    if (cluster->counts.spoiled == 0)
        return true;
    tally_decide_dispute(cluster);
    for (unsigned id = 1; id <= cluster->node_count; id++) {
        struct sim_node *node = &cluster->nodes[id];

        node->tally.next = 0;
        node->member.edits_checkpoint = false;
        if (node->member.id == 0)
            continue;
        first = first == NULL ? node : first;
        is_settled = is_settled && tally_runs(node) && !node->tally.is_rotten &&
                     tally_is_like(node, first) && tally_is_trusted(node);
    }
    return is_settled;
}
