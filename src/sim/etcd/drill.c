/* SPDX-License-Identifier: MIT */
/* drill.c -- starts the drill, a scripted scenario at the end of a run, and advances the virtual
 * time while the drill waits; see drill.h. */
#include "drill.h"

#include <stdarg.h>
#include <stdio.h>

#include "arithmetic.h"

#define TICKS_PER_HEARTBEAT 8u

/* The option `drill` counts these rows from 1. */
static const struct {
    const char *checker;
    void (*run)(struct drill *drill);
    bool makes_calls;
} drills[] = {{"disks", drill_disks, true},        {"quotas", drill_quotas, true},
              {"members", drill_members, true},    {"txns", drill_lists, true},
              {"locks", drill_elections, true},    {"requests", drill_requests, true},
              {"restores", drill_snapshots, true}, {"salvage", drill_salvage, false},
              {"journals", drill_journals, false}, {"tails", drill_tails, false},
              {"loads", drill_loads, false}};

_Static_assert(sizeof(drills) / sizeof(drills[0]) == SIM_DRILLS, "each drill has a number");

bool drill_expect(struct drill *drill, bool condition, const char *format, ...)
{
    char text[VERDICT_TEXT_MAX];
    va_list arguments;

    if (condition || !drill_goes_on(drill))
        return drill_goes_on(drill);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    etcd_checks_fail(&drill->etcd->checks, drill->checker, "%s", text);
    return false;
}

const char *drill_text(struct drill *drill, const char *format, ...)
{
    char text[VERDICT_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return model_string(&drill->heap, text, strlen(text));
}

/* ---- nodes ---- */

static unsigned drill_running(const struct drill *drill)
{
    unsigned set = 0;

    for (unsigned id = 1; id <= drill->cluster->node_count; id++)
        set |= (unsigned)(drill->cluster->nodes[id].member.id != 0) << id;
    return set & ~drill->stopped;
}

unsigned drill_node(struct drill *drill, unsigned except)
{
    return sim_cluster_draw_used(drill->cluster, drill_running(drill) & ~(1u << except),
                                 &drill->prng);
}

bool drill_can_spare_one(const struct drill *drill)
{
    uint32_t voters = drill->cluster->node_count;

    return roster_quorums_need(drill->cluster->roster.quorums, voters) < voters;
}

/* ---- time ---- */

static void drill_restart(struct drill *drill)
{
    for (unsigned id = 1; id <= drill->cluster->node_count && drill_goes_on(drill); id++)
        if ((drill->stopped >> id & 1) == 0)
            sim_node_restart(&drill->cluster->nodes[id]);
}

bool drill_waits(struct drill *drill, uint64_t since_ns, const char *expected)
{
    if (!drill_expect(drill, drill_now(drill) - since_ns < etcd_run_limit_ns(drill->etcd),
                      "the operator waits in vain; expected %s", expected))
        return false;
    drill_restart(drill);
    sim_run_for(&drill->etcd->run, drill->cluster->options->heartbeat / TICKS_PER_HEARTBEAT);
    if (drill->on_tick != NULL && drill_goes_on(drill))
        drill->on_tick(drill->context);
    return drill_goes_on(drill);
}

void drill_pause(struct drill *drill, uint64_t pause_ns)
{
    uint64_t until_ns = drill_now(drill) + pause_ns;

    while (drill_now(drill) < until_ns && drill_waits(drill, drill_now(drill), ""))
        continue;
}

static bool drill_is_settled(struct drill *drill)
{
    for (unsigned id = 1; id <= drill->cluster->node_count; id++) {
        const struct etcd_member *member = drill_member(drill, id);

        if ((drill_running(drill) >> id & 1) != 0 &&
            (!etcd_member_serves(member) || member->step != drill->model->step ||
             member->status.leader == 0 || member->backend.base.role == BACKEND_IN_DOUBT))
            return false;
    }
    for (unsigned id = 1; id <= drill->cluster->node_count; id++)
        if ((drill_running(drill) >> id & 1) != 0 && etcd_run_is_damaged(drill_member(drill, id)))
            return false;
    return true;
}

bool drill_settle(struct drill *drill)
{
    struct etcd_run *etcd = drill->etcd;
    uint64_t since_ns = drill_now(drill);

    drill_restart(drill);
    drill_expect(drill, etcd_run_takes_writes(etcd, drill_running(drill), etcd_run_limit_ns(etcd)),
                 "no write is decided; expected that the cluster serves");
    while (!drill_is_settled(drill) && drill_waits(drill, since_ns, "that all members catch up"))
        continue;
    return drill_goes_on(drill);
}

/* Restarts all nodes with options that suit large values and slab files.
 *
 * value_bytes is larger than the values need, because the simulator may lower a node's limit on
 * the size of a value by up to half.
 *
 * slab_rot must not be 0, or the simulator would not let a store delay commands until it is
 * repaired. This option damages nothing once the run has stopped injecting faults.
 *
 * log_slots_max must not be tiny, because a lagging member can vote only within its window of
 * slots. */
bool drill_upgrade(struct drill *drill)
{
    struct sim_options *options = &drill->etcd->run.options;

    for (unsigned id = 1; id <= drill->cluster->node_count; id++)
        sim_node_crash(&drill->cluster->nodes[id], false);
    options->value_bytes = max_u64(options->value_bytes, 64u << 10);
    options->segment_bytes = max_u64(options->segment_bytes, 2 * options->value_bytes);
    options->checkpoint_bytes = 64u << 10;
    options->slab_bytes = 64u << 10;
    options->exchange = options->slab_rot = RANDOM_MILLION;
    options->log_slots_max = max_u64(options->log_slots_max, 256);
    drill->etcd->members.options = options;
    drill->etcd->members.has_usual_turns = true;
    return drill_settle(drill);
}

void etcd_run_drill(struct etcd_run *etcd)
{
    size_t row = (size_t)etcd->run.options.drill - 1;
    struct drill *drill = model_new(&etcd->checks.model.heap, sizeof(*drill));

    *drill = (struct drill){.etcd = etcd,
                            .cluster = &etcd->run.cluster,
                            .model = &etcd->checks.model,
                            .checker = "liveness"};
    prng_init(&drill->prng, world_seed(&etcd->run.world, "drill", 0));
    sim_trace_put(drill->cluster->trace, drill_now(drill), 0, "DRILL %zu", row + 1);
    if (drills[row].makes_calls && drill_settle(drill)) {
        drill->checker = "rights";
        drill_root(drill);
    }
    drill->checker = drills[row].checker;
    if (drill_goes_on(drill))
        drills[row].run(drill);
    byte_buffer_release(&drill->out);
    model_heap_release(&drill->heap);
}
