/* SPDX-License-Identifier: MIT */
/* etcd_outage.c -- checks what `decree diagnose` says about a lasting outage (the checker
 * "margin"); see etcd_run.h.
 *
 * Some nodes stop, and some links are cut. After a while the real code of judgement.h combines
 * the diagnoses of the running members, as `decree diagnose` does. Its verdict says whether the
 * cluster works, and how many more failures it survives.
 *
 * The verdict is checked in two ways. First, a search through all subsets of the nodes must give
 * the same result. Second, that many more nodes are really stopped, and the others must still
 * accept a write.
 */
#include "etcd_run.h"

#include "insight_port.h"
#include "judgement.h"
#include "sim_feature.h"

#define SETTLE_ELECTIONS 6u
/* If the diagnosis says that the cluster cannot decide, the running nodes are offered writes for
 * this many election timeouts. None may succeed. */
#define REFUSAL_ELECTIONS 2u

struct outage {
    struct etcd_run *etcd;
    unsigned running; /* the set of the running nodes */
    struct model_heap heap;
    Decree__V1__Diagnosis *diagnoses[SIM_NODES_MAX];
    size_t count;
    struct judgement judgement;
};

/* ---- the truth ---- */

/* Returns true if these nodes can elect a leader and decide slots. For that, one node must have
 * links in both directions to enough others to form a quorum. */
static bool truth_can_decide(const struct sim_cluster *cluster, unsigned set)
{
    uint32_t needed = roster_quorums_need(cluster->roster.quorums, cluster->node_count);

    for (unsigned id = 1; id <= cluster->node_count; id++) {
        uint32_t reached = 0;

        for (unsigned other = 1; other <= cluster->node_count; other++)
            reached += (set >> id & set >> other & 1) != 0 &&
                       (id == other || (!network_is_cut(&cluster->network, id, other) &&
                                        !network_is_cut(&cluster->network, other, id)));
        if (reached >= needed)
            return true;
    }
    return false;
}

/* Returns the least number of nodes in `running` whose failure leaves the rest unable to decide. */
static uint32_t truth_fatal_failures(const struct sim_cluster *cluster, unsigned running)
{
    uint32_t least = membership_size(running);

    for (unsigned left = running; left != 0; left = (left - 1) & running)
        if (!truth_can_decide(cluster, left) && membership_size(running & ~left) < least)
            least = membership_size(running & ~left);
    return least;
}

/* ---- the outage ---- */

static void outage_stop_one(struct outage *outage)
{
    struct sim_cluster *cluster = &outage->etcd->run.cluster;
    unsigned id = sim_cluster_draw_used(cluster, outage->running, &outage->etcd->members.prng);

    sim_node_crash(&cluster->nodes[id], false);
    outage->running &= ~(1u << id);
}

static void outage_begin(struct outage *outage)
{
    struct sim_cluster *cluster = &outage->etcd->run.cluster;
    struct prng *prng = &outage->etcd->members.prng;

    while (membership_size(outage->running) > 1 && prng_below(prng, 3) == 0)
        outage_stop_one(outage);
    for (uint64_t cuts = prng_below(prng, cluster->node_count + 1); cuts > 0; cuts--) {
        unsigned from = (unsigned)random_between(prng, 1, cluster->node_count);
        unsigned to = (unsigned)random_between(prng, 1, cluster->node_count);

        if (from == to)
            continue;
        sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "CUT %u>%u", from, to);
        network_cut(&cluster->network, from, to, NETWORK_CUT_SCRIPT);
        if (prng_below(prng, 3) == 0)
            continue;
        sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "CUT %u>%u", to, from);
        network_cut(&cluster->network, to, from, NETWORK_CUT_SCRIPT);
    }
}

static void outage_on_diagnosis(void *context, enum grpc_status status, const char *,
                                const uint8_t *message, size_t size)
{
    struct outage *outage = context;

    if (status == GRPC_OK)
        outage->diagnoses[outage->count++] = pb_read(
            &outage->heap, &decree__v1__diagnosis__descriptor, message, size);
}

/* Asks each running member for its diagnosis. Returns false if the run has failed. No call is open
 * afterwards. */
static bool outage_diagnose(struct outage *outage)
{
    struct etcd_run *etcd = outage->etcd;
    const struct grpc_local_request request = {
        .path = "/decree.v1.Insight/Diagnose", .done = outage_on_diagnosis, .context = outage};

    for (unsigned id = 1; id <= etcd->run.cluster.node_count; id++) {
        struct etcd_member *member = &etcd->members.all[id];

        if (etcd_member_serves(member) && grpc_local_call(etcd_calls(member->etcd), &request) == 0)
            etcd_member_wake(member);
    }
    sim_run_for(&etcd->run, etcd->run.options.heartbeat);
    if (!etcd->run.world.stopped && outage->count != membership_size(outage->running))
        etcd_checks_fail(&etcd->checks, "margin",
                         "%zu members give a diagnosis; expected all %u that run", outage->count,
                         membership_size(outage->running));
    while (etcd->run.world.stopped && outage->running != 0)
        outage_stop_one(outage);
    return !etcd->run.world.stopped;
}

/* ---- the checker ---- */

static void outage_check_states(struct outage *outage)
{
    const struct sim_cluster *cluster = &outage->etcd->run.cluster;
    const struct judgement *judgement = &outage->judgement;

    for (uint32_t i = 0; i < judgement->best->n_members; i++) {
        unsigned id =
            roster_find_public(&cluster->roster, judgement->best->members[i]->id)->contact.port;

        if ((judgement->alive >> i & 1) != (outage->running >> id & 1))
            etcd_checks_fail(&outage->etcd->checks, "margin",
                             "the judge gives node %u the state \"%s\"; expected the opposite", id,
                             judgement_state(judgement, i));
    }
}

static void outage_check_margin(struct outage *outage)
{
    const struct sim_cluster *cluster = &outage->etcd->run.cluster;
    const struct judgement *judgement = &outage->judgement;
    uint32_t fatal = truth_fatal_failures(cluster, outage->running);

    sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "JUDGED: %s", judgement->text);
    if (fatal != (judgement->margin.works ? judgement->margin.survives + 1 : 0))
        etcd_checks_fail(
            &outage->etcd->checks, "margin",
            "the judge says \"%.200s\"; expected that %u more failures stop the cluster",
            judgement->text, fatal);
}

/* Tests the diagnosis by experiment. If it says that the cluster survives N more failures, N more
 * nodes are stopped, and a write must succeed. If it says that the cluster has stopped, writes must
 * fail.
 *
 * There is a third case: no election could succeed, but the present leader may still have its
 * quorum. The diagnosis then promises neither outcome, so nothing is tested. */
static void outage_try_verdict(struct outage *outage)
{
    struct etcd_run *etcd = outage->etcd;
    const struct judgement *judgement = &outage->judgement;
    bool works = judgement->margin.works;

    if (!works && judgement->stop[0] == '\0')
        return;
    for (uint32_t i = 0; works && i < judgement->margin.survives; i++)
        outage_stop_one(outage);
    if (etcd_run_takes_writes(etcd, outage->running,
                              works ? etcd_run_limit_ns(etcd)
                                    : REFUSAL_ELECTIONS * etcd->run.options.election) != works &&
        !etcd->run.world.stopped)
        etcd_checks_fail(&etcd->checks, "margin",
                         "the nodes %#x take %s write; expected what the judge reports: \"%.200s\"",
                         outage->running >> 1, works ? "no" : "a", judgement->text);
}

static void outage_run(struct etcd_run *etcd)
{
    struct outage *outage = calloc(1, sizeof(*outage));

    assert(outage != NULL);
    outage->etcd = etcd;
    outage->running = sim_cluster_everyone(&etcd->run.cluster);
    outage_begin(outage);
    sim_run_for(&etcd->run, SETTLE_ELECTIONS * etcd->run.options.election);
    if (outage_diagnose(outage)) {
        judgement_of(&outage->judgement, outage->diagnoses, outage->count);
        outage_check_states(outage);
        outage_check_margin(outage);
    }
    if (!etcd->run.world.stopped)
        outage_try_verdict(outage);
    model_heap_release(&outage->heap);
    free(outage);
}

/* ---- what a simulated member measures for its diagnosis ---- */

/* Reports the node's metrics. The simulated network counts no bytes for each link, so each packet
 * counts as one byte. */
static bool port_read_node(struct backend *backend, struct node_figures *ret_figures)
{
    const struct etcd_member *member = list_owner(backend, struct etcd_member, backend.base);
    const struct sim_cluster *cluster = member->members->cluster;
    const struct roster *roster = backend->ops->roster(backend);

    if (roster == NULL)
        return false;
    *ret_figures = (struct node_figures){.durable = member->status.persisted,
                                         .waits_for_disk = member->status.held > 0,
                                         .decided = member->status.decided,
                                         .has_proposals = member->status.proposals > 0,
                                         .leader_changes = member->leader_changes};
    for (uint32_t i = 0; i < roster->count; i++)
        ret_figures->links[roster_seat(roster->members[i].id)].received_bytes =
            cluster->network.links[roster->members[i].contact.port][member->node->id].delivered;
    return true;
}

static void port_add(struct etcd_options *options)
{
    static const struct insight_port port = {.read_node = port_read_node};

    options->feature_ports[service_feature_place(&insight_services)] = &port;
}

const struct sim_diagnosis insight_sim = {.add_port = port_add, .run_outage = outage_run};
