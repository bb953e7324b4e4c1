/* SPDX-License-Identifier: MIT */
/* sim_node_open.c -- starts a simulated node through start.h. It supplies the settings, the list of
 * members and the peers' answers, and may cut the power during the start. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "engine_registers.h"
#include "random_range.h"
#include "replay_check.h"
#include "sim_exchange.h"
#include "sim_node_inside.h"
#include "sim_witness.h"
#include "start.h"
#include "versions.h"
#include "wrapper.h"

/* ---- the settings of the engine and the journal ----
 *
 * With the chance that the option `unequal` gives, a starting node draws its own settings, near
 * those of the run. The draws depend on the seed, the node and the number of its start alone. */

#define REGISTER_REQUESTS_MAX 512u
#define NEAR_THE_END 64u
#define REQUESTS_END (UINT64_C(1) << 40)

/* Seeds the generator that varies this node's settings. Returns true if they are to be varied in
 * this start, and false if the node uses the run's common settings. */
static bool settings_begin(const struct sim_node *node, struct prng *ret_prng)
{
    prng_init(ret_prng,
              world_seed(node->cluster->world, "settings", node->id * 100000 + node->life));
    return prng_chance(ret_prng, (uint32_t)node->cluster->options->unequal);
}

/* Returns a random value between a quarter of the number and four times it. */
static uint64_t settings_around(struct prng *prng, uint64_t number)
{
    return number == 0 ? 0 : random_magnitude(prng, (number + 3) / 4, 4 * number);
}

/* Varies the node's limits and timeouts at random, with three restrictions. The largest value that
 * the node accepts shrinks by at most half of the option value_bytes. Timeouts only grow, so that
 * network delays stay short compared with the heartbeat interval. The node may keep a register's
 * versions longer than the checker expects, but never shorter. */
static void settings_vary_cores(const struct sim_node *node, struct decree_config *core,
                                struct decree_registers_config *registers)
{
    uint64_t value_bytes = node->cluster->options->value_bytes;
    uint64_t message_bytes;
    struct prng prng;

    if (node->slowness > 0) {
        core->heartbeat_every_ns *= node->slowness;
        core->suspect_after_ns *= node->slowness;
    }
    if (!settings_begin(node, &prng))
        return;
    core->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    registers->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    message_bytes = settings_around(&prng, core->message_bytes_max);
    core->message_bytes_max = (uint32_t)(message_bytes < UINT32_MAX ? message_bytes : UINT32_MAX);
    core->proposal_bytes_max = settings_around(&prng, core->proposal_bytes_max);
    core->log_bytes_max = settings_around(&prng, core->log_bytes_max);
    if (core->reads_max > 1 && prng_below(&prng, 2) == 0)
        core->reads_max /= 2;
    core->heartbeat_every_ns += random_between(&prng, 0, core->heartbeat_every_ns / 2);
    core->suspect_after_ns += random_between(&prng, 0, core->suspect_after_ns / 2);
    if (core->suspect_after_ns <= core->heartbeat_every_ns)
        core->suspect_after_ns = core->heartbeat_every_ns + 1;
    registers->keep_versions *= random_between(&prng, 0, 3);
}

static struct decree_config core_config(struct sim_node *node, const decree_node_id *members)
{
    const struct sim_options *options = node->cluster->options;

    return (struct decree_config){
        .self = node->id,
        .members = members,
        .member_count = node->cluster->node_count,
        .prepare_quorum = (uint32_t)options->prepare_quorum,
        .vote_quorum = (uint32_t)options->vote_quorum,
        .proposals_max = (uint32_t)options->proposals_max,
        .log_slots_max = (uint32_t)options->log_slots_max,
        .reads_max = (uint32_t)options->reads_max,
        .message_bytes_max = (uint32_t)options->message_bytes_max,
        .value_bytes_max = (uint32_t)options->value_bytes + SIM_COMMAND_BYTES,
        .proposal_bytes_max = options->proposal_bytes_max,
        .log_bytes_max = options->log_bytes_max,
        .heartbeat_every_ns = options->heartbeat,
        .suspect_after_ns = options->election,
        .seed = world_seed(node->cluster->world, "core", node->id * 100000 + node->life),
        .trace = sim_witness_trace,
        .context = node};
}

static struct decree_registers_config registers_config(const struct sim_node *node,
                                                       const decree_node_id *members)
{
    const struct sim_options *options = node->cluster->options;

    return (struct decree_registers_config){
        .self = node->id,
        .members = members,
        .member_count = node->cluster->node_count,
        .prepare_quorum = (uint32_t)options->prepare_quorum,
        .vote_quorum = (uint32_t)options->vote_quorum,
        .value_bytes_max = (uint32_t)options->value_bytes + SIM_REGISTER_BYTES,
        .requests_max = options->roster != 0 ? REGISTER_REQUESTS_MAX : 0,
        .keep_versions = options->keep_versions,
        .retry_after_ns = sim_cluster_retry_ns(node->cluster),
        .seed = world_seed(node->cluster->world, "registers", node->id * 100000 + node->life)};
}

static struct decree_machine node_machine(struct sim_node *node)
{
    const struct sim_app *app = node->cluster->options->app;

    return app != NULL ? app->machine(app->context, node) : sim_state_machine(node);
}

/* Returns the functions that stream the node's state, or none. A node that starts without them
 * behaves like one of an earlier release. */
static struct machine_exchange node_exchange(struct sim_node *node)
{
    const struct sim_options *options = node->cluster->options;
    const struct sim_app *app = options->app;

    if (options->exchange == 0 || (app != NULL && app->exchange == NULL) ||
        !prng_chance(&node->prng, (uint32_t)options->exchange))
        return (struct machine_exchange){.local_begin = NULL};
    return app != NULL ? app->exchange(app->context, node) : sim_exchange();
}

static enum engine_rank node_rank(const struct sim_node *node)
{
    if (node->cluster->options->ranks == 0)
        return ENGINE_RANK_NORMAL;
    if (node->id == 1)
        return ENGINE_RANK_FIRST;
    return node->id == node->cluster->node_count ? ENGINE_RANK_LAST : ENGINE_RANK_NORMAL;
}

/* Returns the node's limit on the memory for votes. The limits differ between the nodes, and every
 * third node has none. */
static uint64_t node_vote_bytes_max(const struct sim_node *node)
{
    return node->cluster->options->vote_bytes_max * (node->id % 3);
}

/* Chooses the initial values of a starting engine's counters. Normally they are small, which
 * makes a trace easier to read. They are random in runs that put back old copies of disks. With
 * the option `counters`, some begin near their maximum. */
static struct engine_numbers node_numbers(const struct sim_node *node,
                                          const struct member_metadata *metadata)
{
    const struct sim_options *options = node->cluster->options;
    struct engine_numbers drawn = engine_numbers_draw(
        world_seed(node->cluster->world, "numbers", node->id * 100000 + node->life));
    struct engine_numbers numbers = {.sequences = 0};

    if (options->old_copy != 0)
        numbers = drawn;
    if (options->counters != 0 && metadata->roster.identity != 0 &&
        node->member.folder == SIM_FOLDER_WHOLE && drawn.ballots % 2 == 0) {
        numbers.rounds = UINT32_MAX - drawn.rounds % NEAR_THE_END;
        numbers.requests = REQUESTS_END - 1 - drawn.requests % NEAR_THE_END;
    }
    return numbers;
}

/* Passes a decision to the checkers.
 *
 * With --etcd, a node has two state machines: the store, and a test machine (sim_machine.h) that
 * the checkers observe. Normally both apply a command together. The option slab_rot damages the
 * store's files, so the store may delay commands until it is repaired. With that option, this
 * function applies each command to the test machine at once.
 *
 * A node that finds damage in its journal while starting opens its engine a second time. That
 * engine reports the delayed commands again, and this function skips them. */
static void node_on_decision(void *context, decree_slot slot, const struct decree_command *command)
{
    struct sim_node *node = context;

    node->tally.delivered = slot;
    if (node->cluster->options->slab_rot == 0)
        sim_witness_decision(context, slot, command);
    else if (slot > node->replayed || slot > node->history.count)
        sim_witness_command(context, slot, command);
}

static void sim_settings_open_engine(struct sim_node *node, const struct start *start)
{
    const struct sim_app *app = node->cluster->options->app;
    decree_node_id members[SIM_NODES_MAX] = {0};
    struct side_config side = {registers_config(node, members),
                               node->cluster->options->without_catch_up};
    struct roster_contact contact = sim_member_contact(node->id);
    struct engine_members_config roster = {.metadata = &start->plan.metadata,
                                           .contact = &contact,
                                           .folder = disk_journal_folder_id(*start->disk),
                                           .numbers = node_numbers(node, &start->plan.metadata),
                                           .machine_slot = start->machine_slot,
                                           .rank = node_rank(node),
                                           .founds_by_quorum = node->cluster->options->by_quorum !=
                                                               0,
                                           .keeps_term = node->cluster->options->terms != 0,
                                           .compares = node->cluster->options->compare != 0,
                                           .on_event = sim_member_on_event,
                                           .context = node};
    struct engine_checks checks = sim_tally_checks(node);
    struct engine_config config = {.core = core_config(node, members),
                                   .side = &side,
                                   .members = start->settings.can_change ? &roster : NULL,
                                   .vote_bytes_max = node_vote_bytes_max(node),
                                   .machine = node_machine(node),
                                   .exchange = node_exchange(node),
                                   .versions = node->versions,
                                   .hooks = {.context = node,
                                             .on_decision = node_on_decision,
                                             .on_trouble = sim_witness_trouble,
                                             .on_checkpoint = sim_witness_checkpoint,
                                             .on_transfer = sim_witness_transfer}};
    int error;

    for (unsigned i = 0; i < node->cluster->node_count; i++)
        members[i] = i + 1;
    settings_vary_cores(node, &config.core, &side.registers);
    config.announces_promptly = settings_begin(node, &(struct prng){0}) && node->id % 2 == 0;
    if (app != NULL)
        config.sessions_max = app->sessions_max;
    if (app != NULL && app->configure != NULL)
        app->configure(app->context, node, &config, &checks);
    if (config.sessions_max != 0 || config.wall.offset_us != NULL)
        config.core.value_bytes_max += WRAPPER_HEAD_BYTES_MAX;
    node->paused_ns = 0;
    error = engine_open(&node->engine, &config);
    assert(error == 0);
    if (start->settings.can_change)
        engine_set_checks(node->engine, &checks);
    sim_node_set_now(node);
}

/* Gives the journal the run's settings, or this node's own variation of them. */
static void sim_settings_of_journal(struct sim_node *node, struct disk_journal_options *disk)
{
    const struct sim_options *options = node->cluster->options;
    struct sim_journal *journal = &node->journal;
    struct prng prng;

    journal->checkpoint_bytes = options->checkpoint_bytes;
    journal->tail_bytes = options->tail_bytes;
    if (!settings_begin(node, &prng))
        return;
    prng_init(&prng, prng_next(&prng));
    disk->segment_bytes += random_between(&prng, 0, disk->segment_bytes);
    journal->checkpoint_bytes += random_between(&prng, 0, 2 * options->checkpoint_bytes);
    journal->tail_bytes = settings_around(&prng, options->tail_bytes);
}

/* ---- the callbacks of start.h ---- */

/* Moving a damaged journal out of the way takes about this many operations on the disk. */
#define SET_ASIDE_OPERATIONS 36u
/* A record has at most this many bytes beside the padding of its value. */
#define RECORD_OVERHEAD_BYTES 128u

struct node_start {
    struct sim_node *node;
    struct cluster_spec listed;
    struct start run;
    bool changes_apply; /* The first command of the journal is yet to get a wrong effect. */
    decree_slot noted;  /* the last slot with a note in the journal */
};

static struct sim_node *node_of(void *context)
{
    return ((struct node_start *)context)->node;
}

/* Simulates the peers' answers to a starting node that asks for their list of members. In runs
 * where members change or lose folders, only some peers answer. So an emptied folder sometimes
 * passes the start, and must be caught by the first messages between running members, the
 * "greetings". In other runs only a node that joins gets answers.
 *
 * A peer that has not heard of this member yet does not answer, because its list may still have an
 * earlier member at this address. With such an answer, the starting node would be mistaken for that
 * earlier member with an emptied folder.
 */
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
    for (unsigned id = 1; start_awaits_callers(settings) && id <= cluster->node_count; id++)
        if (cluster->nodes[id].state == SIM_NODE_UP && node->member.keeps_flags)
            start_hear_caller(settings, engine_roster(cluster->nodes[id].engine), peers);
    return attempt == 0;
}

static int node_begin_replay(void *context)
{
    struct node_start *start = context;

    if (start->node->power_lost)
        return DECREE_IO;
    start->node->replayed = start->node->history.count;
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
    struct node_start *start = context;

    if (start->changes_apply)
        start->node->tally.next = TALLY_WRONG_APPLY;
    start->changes_apply = false;
    start->noted = max_u64(start->noted, digest_note_read(record).slot);
    sim_witness_record(node_of(context), record);
    return engine_restore(node_of(context)->engine, record);
}

/* Handles an event of the start. When the start sets files aside, the power may fail after any
 * step of that.
 *
 * The run fails if the start finds damage that no fault has made. Otherwise a repair could hide
 * a bug in the journal.
 */
static void node_on_start_event(void *context, enum start_event event, uint64_t)
{
    struct sim_node *node = node_of(context);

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

static void node_on_kept(void *context, const struct decree_value *metadata)
{
    sim_member_on_kept(node_of(context), metadata);
}

/* ---- the start ---- */

/* Fills in the settings of the start. The list of addresses has only the founders if this member
 * is one, and all nodes if it joins. A sole founder that has lost its folder is started as a
 * joining member, because it would found a second cluster while faults keep all its peers away. */
static void node_describe_start(struct sim_node *node, struct node_start *start)
{
    static const struct start_port port = {node_ask,    node_begin_replay, node_salvage,
                                           node_load,   node_restore,      node_on_start_event,
                                           node_on_kept};
    const struct sim_options *options = node->cluster->options;
    const struct roster *roster = &node->cluster->roster;
    bool joins = !node->member.keeps_flags &&
                 (roster_added_in(node->member.id) != 0 ||
                  (roster->founders == 1 && sim_member_is_lost(&node->member)));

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
                     .versions = versions_range(&node->versions),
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

/* Runs the steps of start.h. If the folder is empty and the node's member has been replaced, the
 * node becomes the replacement. */
static int node_run_start(struct sim_node *node, struct start *run)
{
    const struct member_metadata *metadata = &run->plan.metadata;
    struct sim_member *member = &node->member;
    int error = start_find(run);

    if (error == 0 && run->plan.is_new && metadata->self > member->id)
        sim_member_become(node, metadata->self);
    if (error != 0 || (error = start_read(run)) != 0)
        return error;
    assert(metadata->self == member->id);
    member->needs_repair = metadata->repair_incarnation != 0;
    if (member->folder == SIM_FOLDER_DAMAGED ||
        (member->folder == SIM_FOLDER_OUTDATED &&
         metadata->repair_incarnation > member->copy_incarnation))
        member->folder = SIM_FOLDER_WHOLE;
    sim_journal_start(&node->journal, engine_journal_sink(node->engine));
    return 0;
}

/* Returns true if this start runs a program whose apply has changed by mistake. */
static bool node_changes_apply(const struct sim_node *node)
{
    const struct sim_cluster *cluster = node->cluster;
    struct prng prng;

    prng_init(&prng, world_seed(cluster->world, "program", node->id * 100000 + node->life));
    return cluster->world->now_ns < cluster->options->seconds &&
           node->member.folder == SIM_FOLDER_WHOLE && !node->member.needs_repair &&
           prng_chance(&prng, (uint32_t)cluster->options->changed_apply);
}

/* A wrong replay must be refused if a note covers it. In any case the operator takes the program back. */
static int node_judge_wrong_replay(const struct node_start *start, int error)
{
    const struct sim_node *node = start->node;
    struct sim_cluster *cluster = node->cluster;

    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "WRONG REPLAY%s",
                  error != 0 ? " refused" : "");
    if (error == 0 && start->noted >= node->tally.wrong_slot) {
        verdict_fail(cluster->verdict, "divergence", cluster->world->now_ns,
                     "node %u: starts after a wrong replay of slot %" PRIu64
                     "; expected a refusal by the note of slot %" PRIu64,
                     node->id, node->tally.wrong_slot, start->noted);
        world_stop(cluster->world);
    }
    return DECREE_IO;
}

int sim_node_open(struct sim_node *node)
{
    struct node_start *start = calloc(1, sizeof(*start));
    int error;

    assert(start != NULL && node->engine == NULL);
    node_describe_start(node, start);
    sim_journal_begin(&node->journal);
    start->changes_apply = node_changes_apply(node);
    error = node_run_start(node, &start->run);
    node->tally.next = 0;
    if (node->tally.wrong_slot != 0)
        error = node_judge_wrong_replay(start, error);
    else if (error != 0)
        sim_member_on_refusal(node, &start->run.plan.refusal);
    if (error != 0) {
        sim_journal_kill(&node->journal);
        engine_close(node->engine);
        node->engine = NULL;
    }
    free(start);
    return error;
}
