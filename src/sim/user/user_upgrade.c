/* SPDX-License-Identifier: MIT */
/* user_upgrade.c -- simulates a rolling upgrade. An operator restarts nodes with the new and the
 * old program, and asks for the switch to the new version. A run has these phases:
 *
 *     from time 0        all nodes run the old program
 *     from begins_ns     nodes are upgraded and rolled back
 *     from asks_ns       that goes on, and nodes ask for the switch
 *     after the faults   all nodes run the new program, and ask for the switch
 *
 * Rollbacks are most frequent while the members agree to a switch, because that is the dangerous moment.
 */
#include "user_run.h"

#include <inttypes.h>

#include "engine_machine.h"
#include "random_range.h"
#include "sim_node_inside.h"
#include "versions.h"

/* Once all nodes run the new program, a patient operator waits this many heartbeats before it asks
 * the cluster to switch to the new version. That is enough for the last upgraded node to greet its
 * peers, which tells them the versions that it supports. */
#define PATIENT_TICKS 3u

static bool upgrade_is_planned(const struct decree_sim *sim)
{
    return sim->programs.newest > sim->programs.old_newest;
}

static struct version_range programs_range(const struct user_machine *machine)
{
    return versions_range(&(struct engine_versions){.machine = machine->given.versions});
}

void user_programs_read(struct decree_sim *sim)
{
    struct version_range latest = programs_range(&sim->reference), older = latest;
    struct user_machine old = {.sim = sim, .is_old = true};

    if (latest.newest > latest.oldest && user_machine_obtain(&old))
        older = programs_range(&old);
    if (older.oldest != latest.oldest || older.newest > latest.newest)
        user_fail(
            sim, NULL,
            "the old program must have the same oldest version as the new one, and no higher newest");
    sim->programs = (struct user_programs){
        .oldest = latest.oldest,
        .newest = latest.newest,
        .old_newest = older.newest < latest.newest ? older.newest : latest.oldest,
        .switches_by_itself = sim->reference.given.versions.switches_by_itself,
        .old_switches_by_itself = old.given.versions.switches_by_itself};
    user_machine_close(&old);
}

bool decree_sim_is_old(struct decree_sim *sim)
{
    return sim->opening != NULL && sim->opening->is_old;
}

void user_machine_name_version(struct user_machine *machine)
{
    const struct decree_machine_versions *versions = &machine->given.versions;

    if (versions->enter != NULL && !user_failed(machine->sim))
        versions->enter(machine->state, machine->sim->steps[machine->step].version);
}

/* ---- the operator ---- */

static void upgrade_restart(struct decree_sim *sim, struct sim_node *node, bool is_old)
{
    sim->upgrade.hosts[node->id].wants_old = is_old;
    sim->upgrade.hosts[node->id].wants_new = !is_old;
    sim_node_crash(node, (sim->options->without & DECREE_SIM_CRASHES) == 0 &&
                             prng_below(&sim->upgrade.prng, 2) == 0);
    sim_node_restart(node);
}

static bool upgrade_asks(struct user_upgrade *upgrade)
{
    return upgrade->is_patient ? upgrade->new_ticks >= PATIENT_TICKS
                               : prng_below(&upgrade->prng, 2) == 0;
}

/* Counts for how many heartbeats all nodes have run the new program. From PATIENT_TICKS on, the
 * operator may ask the cluster to switch to the new version. Just when the count reaches
 * PATIENT_TICKS, this function may roll one node back, while the others still believe that the node
 * runs the new program. */
static void upgrade_be_patient(struct decree_sim *sim)
{
    struct user_upgrade *upgrade = &sim->upgrade;
    struct sim_cluster *cluster = sim->cluster;
    struct sim_node *node = sim_cluster_node(
        cluster, 1 + (unsigned)prng_below(&upgrade->prng, cluster->node_count));

    upgrade->new_ticks++;
    for (unsigned id = 1; id <= cluster->node_count; id++)
        if (cluster->nodes[id].member.id != 0 &&
            (upgrade->hosts[id].runs_old || cluster->nodes[id].state != SIM_NODE_UP))
            upgrade->new_ticks = 0;
    if (upgrade->new_ticks == PATIENT_TICKS && node->state == SIM_NODE_UP &&
        prng_below(&upgrade->prng, 4) != 0)
        upgrade_restart(sim, node, true);
}

static void upgrade_tend(struct decree_sim *sim, struct sim_node *node)
{
    struct user_upgrade *upgrade = &sim->upgrade;
    const struct roster *roster = engine_roster(node->engine);
    bool has_faults = user_has_faults(sim);
    uint64_t heartbeats = sim->cluster->options->seconds / sim->cluster->options->heartbeat + 1;

    if (upgrade->hosts[node->id].runs_old) {
        if (!has_faults || prng_below(&upgrade->prng, heartbeats / 16 + 1) == 0)
            upgrade_restart(sim, node, false);
    } else if (has_faults &&
               prng_below(&upgrade->prng,
                          sim->cluster->node_count *
                              (roster->next_version != 0 ? 3 : heartbeats / 4 + 1)) == 0) {
        upgrade_restart(sim, node, true);
    } else if (upgrade->is_asked && !sim->programs.switches_by_itself) {
        engine_await(node->engine, !has_faults || upgrade_asks(upgrade) ? sim->programs.newest : 0,
                     false);
        sim_node_turn_soon(node);
    }
}

static void upgrade_tick(void *context, uint64_t number, void *memory)
{
    struct decree_sim *sim = context;
    struct sim_cluster *cluster = sim->cluster;

    (void)number, (void)memory;
    if (cluster->world->now_ns >= sim->upgrade.asks_ns)
        sim->upgrade.is_asked = true;
    if (sim->upgrade.is_asked && sim->upgrade.is_patient && user_has_faults(sim))
        upgrade_be_patient(sim);
    for (unsigned id = 1; id <= cluster->node_count && !user_failed(sim); id++) {
        struct sim_node *node = sim_cluster_node(cluster, id);

        node->may_be_unfit = sim->upgrade.is_asked && sim->upgrade.hosts[id].runs_old;
        if (node->state == SIM_NODE_UP && node->member.fate == ENGINE_FATE_NONE)
            upgrade_tend(sim, node);
    }
    world_at(cluster->world, cluster->world->now_ns + cluster->options->heartbeat, upgrade_tick,
             sim, 0, NULL);
}

static void upgrade_begin(struct decree_sim *sim)
{
    struct user_upgrade *upgrade = &sim->upgrade;
    struct world *world = sim->cluster->world;
    uint64_t quarter_ns = sim->cluster->options->seconds / 4;

    upgrade->has_begun = true;
    prng_init(&upgrade->prng, world_seed(world, "upgrade", 0));
    upgrade->begins_ns = world->now_ns + random_between(&upgrade->prng, 1, quarter_ns + 1);
    upgrade->asks_ns = upgrade->begins_ns;
    upgrade->is_patient = prng_below(&upgrade->prng, 3) != 0;
    if (!sim->programs.switches_by_itself)
        upgrade->asks_ns += random_between(&upgrade->prng, 0, quarter_ns);
    world_at(world, upgrade->begins_ns, upgrade_tick, sim, 0, NULL);
}

/* ---- starts ---- */

/* Returns true if the node starts with the old program. Once the switch has been requested, a
 * node with an old copy of its data directory always gets the new program. The copy does not
 * know of the switch, so nothing would stop the old program from opening the machine's converted
 * files. It could then fail in any way, and that would be no bug. */
static bool upgrade_chooses_old(struct decree_sim *sim, const struct sim_node *node)
{
    struct user_host *host = &sim->upgrade.hosts[node->id];

    if (node->member.folder == SIM_FOLDER_OUTDATED || node->member.folder == SIM_FOLDER_FOREIGN)
        host->was_set_back = host->was_set_back || sim->upgrade.is_asked;
    if (sim->cluster->world->now_ns < sim->upgrade.begins_ns)
        return true;
    if (!user_has_faults(sim) || host->was_set_back || host->wants_new)
        return false;
    return host->wants_old || prng_below(&sim->upgrade.prng, host->has_run_new ? 8 : 2) == 0;
}

static void app_enter(void *context, uint32_t version)
{
    ((struct user_node *)context)->entered = version;
}

static void app_loading(void *context, uint32_t version)
{
    ((struct user_node *)context)->machine.loading = version;
}

bool user_upgrade_start(struct decree_sim *sim, struct sim_node *node,
                        int (*convert)(void *, uint32_t, uint32_t, const struct decree_position *))
{
    const struct user_programs *programs = &sim->programs;
    struct user_host *host = &sim->upgrade.hosts[node->id];

    if (upgrade_is_planned(sim) && !sim->upgrade.has_begun)
        upgrade_begin(sim);
    host->runs_old = upgrade_is_planned(sim) && upgrade_chooses_old(sim, node);
    host->wants_old = false;
    /* If this start is refused, the next one uses the new program. */
    host->wants_new = host->runs_old && sim->upgrade.is_asked;
    node->may_be_unfit = host->runs_old && sim->upgrade.is_asked;
    if (programs->newest == 1)
        return false;
    node->versions.machine = (struct decree_machine_versions){
        .oldest = programs->oldest,
        .newest = host->runs_old ? programs->old_newest : programs->newest,
        .switches_by_itself = host->runs_old ? programs->old_switches_by_itself
                                             : programs->switches_by_itself,
        .enter = app_enter,
        .convert = convert,
        .loading = app_loading};
    if (upgrade_is_planned(sim))
        user_trace(sim, node->id, "runs the %s program", host->runs_old ? "old" : "new");
    return host->runs_old;
}

/* ---- checks ---- */

/* Fails the run if the node runs the old program, although it was a member when the cluster
 * switched to the new version of the user's machine. The member has recorded on disk that it agreed
 * to that switch, so a start of the old program must be refused. */
static void upgrade_expect_new(struct decree_sim *sim, const struct sim_node *node)
{
    const struct user_host *host = &sim->upgrade.hosts[node->id];

    if (host->runs_old && host->switched_as == node->member.id &&
        node->member.folder != SIM_FOLDER_EMPTIED)
        user_fail(sim, USER_CAUSE_DECREE,
                  "the cluster has switched, and its member %u runs the old program", node->id);
}

void user_upgrade_started(void *context, struct sim_node *node)
{
    struct decree_sim *sim = context;
    struct user_host *host = &sim->upgrade.hosts[node->id];

    sim->result->rollbacks += host->runs_old && host->has_run_new;
    host->has_run_new = !host->runs_old;
    upgrade_expect_new(sim, node);
}

void user_upgrade_on_switch(struct decree_sim *sim, const struct sim_node *node, uint32_t version)
{
    const struct roster *roster = engine_roster(node->engine);

    user_trace(sim, node->id, "the cluster switches to version %" PRIu32, version);
    if (version <= sim->programs.old_newest)
        return;
    sim->result->switches++;
    if (!sim->upgrade.is_asked)
        user_fail(sim, USER_CAUSE_DECREE, "the cluster switches before anybody has asked");
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct sim_node *other = sim_cluster_node(sim->cluster, member->contact.port);

        if ((member->flags & (ROSTER_REPLACED | ROSTER_STARTED)) != ROSTER_STARTED)
            continue;
        sim->upgrade.hosts[other->id].switched_as = member->id;
        if (other->state != SIM_NODE_DOWN)
            upgrade_expect_new(sim, other);
    }
}

void user_expect_version(const struct user_node *app)
{
    struct decree_sim *sim = app->machine.sim;
    uint32_t in_force = sim->steps[app->machine.step].version;

    if (sim->programs.newest > 1 && app->entered != in_force)
        user_fail(sim, USER_CAUSE_DECREE,
                  "the machine runs under version %" PRIu32 ", but version %" PRIu32 " is in force",
                  app->entered, in_force);
}
