/* SPDX-License-Identifier: MIT */
/* sim_node_open.c -- the simulator's side of start.h: a node's list of members, its peers' answers, and failures of power. */
#include "sim_node_inside.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "random_range.h"
#include "sim_settings.h"
#include "sim_witness.h"

#define SET_ASIDE_OPERATIONS 36u   /* of the disk, about, while a journal is set aside */
#define RECORD_OVERHEAD_BYTES 128u /* the most that a record has beside the padding of its value */

struct node_start {
    struct sim_node *node;
    struct cluster_spec listed;
    struct start run;
};

/* ---- the port of the start ---- */

static struct sim_node *node_of(void *context)
{
    return ((struct node_start *)context)->node;
}

/* Where members change or lose folders at random, only some peers answer, so that greetings must do their part.
 * Elsewhere a founder gets no answer. A peer that has not heard of this member yet is silent: with an earlier member at
 * this address in its roster, the two would be like an emptied member and a peer that has never met it. */
static bool node_ask(void *context, struct start_peers *peers, unsigned attempt)
{
    const struct start_settings *settings = &((struct node_start *)context)->run.settings;
    const struct sim_node *node = node_of(context);
    struct sim_cluster *cluster = node->cluster;
    bool is_random = cluster->options->change != 0 || cluster->options->wipe != 0;
    struct prng prng;

    prng_init(&prng, world_seed(cluster->world, "answers", node->id * 100000 + node->life));
    for (unsigned id = 1; attempt == 0 && id <= settings->cluster->count; id++) {
        const struct sim_node *other = &cluster->nodes[id];

        if ((is_random ? prng_below(&prng, settings->join ? 2 : 4) == 0 : settings->join) &&
            other->state == SIM_NODE_UP && !network_is_cut(&cluster->network, id, node->id) &&
            engine_roster(other->engine)->epoch >= roster_added_in(node->member.id))
            start_hear(settings, engine_roster(other->engine), peers);
    }
    return attempt == 0;
}

static int node_begin_replay(void *context)
{
    struct node_start *start = context;

    if (start->node->power_lost)
        return DECREE_IO;
    sim_settings_open_engine(start->node, &start->run);
    return 0;
}

static int node_salvage(void *context, const struct decree_record *record)
{
    return engine_salvage(node_of(context)->engine, record);
}

static int node_load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    assert(size <= bytes);
    return sim_tally_load_piece(node_of(context), data, size);
}

static int node_restore(void *context, const struct decree_record *record)
{
    sim_witness_record(node_of(context), record);
    return engine_restore(node_of(context)->engine, record);
}

/* The power may fail after any step that sets files aside. Only a folder that a fault has damaged may need a repair,
 * so that a repair hides no mistake of the journal. */
static void node_on_start_event(void *context, enum start_event event, uint64_t count)
{
    struct sim_node *node = node_of(context);

    (void)count;
    if (event == START_LOADED)
        sim_tally_on_loaded(node);
    if (event != START_SETS_DAMAGE_ASIDE && event != START_SETS_ALL_ASIDE)
        return;
    if (event == START_SETS_DAMAGE_ASIDE && node->member.folder == SIM_FOLDER_DAMAGED)
        sim_trace_put(node->cluster->trace, node->cluster->world->now_ns, node->id, "IN DOUBT");
    else if (event == START_SETS_DAMAGE_ASIDE)
        sim_member_on_refusal(node, &((struct node_start *)context)->run.plan.refusal);
    node->power_lost = prng_chance(&node->prng, (uint32_t)node->cluster->options->change_crash / 2);
    if (node->power_lost)
        disk_allow(node->disk, (unsigned)random_between(&node->prng, 0, SET_ASIDE_OPERATIONS));
}

static void node_on_kept(void *context, const struct decree_value *standing)
{
    sim_member_on_kept(node_of(context), standing);
}

/* ---- the start ---- */

/* A founder lists the founders, and a member that joins lists all nodes. A sole founder that has lost its folder joins
 * too, because its first settings would found another cluster. */
static void node_describe_start(struct sim_node *node, struct node_start *start)
{
    static const struct start_port port = {node_ask,    node_begin_replay, node_salvage,
                                           node_load,   node_restore,      node_on_start_event,
                                           node_on_kept};
    const struct sim_options *options = node->cluster->options;
    const struct roster *roster = &node->cluster->roster;
    bool joins = roster_added_in(node->member.id) != 0 ||
                 (roster->founders == 1 && sim_member_is_lost(&node->member));

    start->node = node;
    start->listed.count = joins ? node->cluster->node_count : roster->founders;
    for (uint32_t i = 0; i < start->listed.count; i++) {
        struct roster_contact contact = sim_member_contact(i + 1);

        memcpy(start->listed.members[i].name, contact.name, sizeof(contact.name));
        memcpy(start->listed.members[i].host, contact.host, sizeof(contact.host));
        start->listed.members[i].port = contact.port;
    }
    start->run = (struct start){
        .settings = {.cluster = &start->listed,
                     .self = node->id,
                     .name = start->listed.members[node->id - 1].name,
                     .token = "decree",
                     .folder = SIM_FOLDER,
                     .quorums = roster_quorum_sizes(roster->first_quorums, roster->founders),
                     .can_ask = true,
                     .can_change = options->roster != 0,
                     .join = joins,
                     .force_new_cluster = node->member.recovers},
        .files = {.fs = disk_fs(node->disk),
                  .segment_bytes = options->segment_bytes,
                  .value_bytes_max = (uint32_t)options->value_bytes + RECORD_OVERHEAD_BYTES},
        .port = &port,
        .context = start,
        .can_load = true,
        .disk = &node->journal.journal,
        .engine = &node->engine};
    sim_settings_of_journal(node, &start->run.files);
}

/* With an empty folder, the node takes the place of a member that has replaced its own. */
static int node_run_start(struct sim_node *node, struct start *run)
{
    const struct standing *standing = &run->plan.standing;
    struct sim_member *member = &node->member;
    int error = start_find(run);

    if (error == 0 && run->plan.is_new && standing->self > member->id)
        sim_member_become(node, standing->self);
    if (error != 0 || (error = start_read(run)) != 0)
        return error;
    assert(standing->self == member->id);
    member->in_doubt = standing->doubt != 0;
    if (member->folder == SIM_FOLDER_DAMAGED ||
        (member->folder == SIM_FOLDER_OUTDATED && standing->doubt > member->copy_incarnation))
        member->folder = SIM_FOLDER_WHOLE;
    sim_journal_start(&node->journal, engine_journal_sink(node->engine));
    return 0;
}

int sim_node_open(struct sim_node *node)
{
    struct node_start *start = calloc(1, sizeof(*start));
    int error;

    assert(start != NULL && node->engine == NULL);
    node_describe_start(node, start);
    sim_journal_begin(&node->journal);
    error = node_run_start(node, &start->run);
    if (error != 0) {
        sim_member_on_refusal(node, &start->run.plan.refusal);
        sim_journal_kill(&node->journal);
        engine_close(node->engine);
        node->engine = NULL;
    }
    free(start);
    return error;
}
