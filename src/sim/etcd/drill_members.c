/* SPDX-License-Identifier: MIT */
/* drill_members.c -- a drill that replaces a member through gRPC; see drill.h. Its failures are
 * reported under the name "members".
 *
 * All answers are checked against the roster, which is the list of members in the log. An accepted
 * change must show in the roster, and an invalid change must be refused with its reason. The
 * answers of MemberList and of Members/Observe must agree with the roster. Finally, in some runs,
 * node 1 becomes the preferred leader, as with --lead, and must then take the lead.
 */
#include "drill.h"

#include "members.pb-c.h"

#define ETCD_PATH(method) "/etcdserverpb.Cluster/Member" method
#define DECREE_PATH(method) "/decree.v1.Members/" method

struct exchange {
    struct drill *drill;
    unsigned node;   /* the node whose member is replaced by a new one */
    uint64_t former; /* the old member's id as clients see it (roster_member.public_id) */
};

/* Returns the roster's member at this node that is not removed, replaced or leaving, or NULL. */
static const struct roster_member *exchange_member(const struct exchange *exchange)
{
    const struct roster *roster = &exchange->drill->cluster->roster;

    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].contact.port == exchange->node &&
            (roster->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED | ROSTER_LEAVING)) == 0)
            return &roster->members[i];
    return NULL;
}

static bool is_gone(const struct exchange *exchange, const struct roster_member *member)
{
    return member == NULL || member->public_id != exchange->former;
}

static bool is_new(const struct exchange *exchange, const struct roster_member *member)
{
    return member != NULL && is_gone(exchange, member);
}

static bool is_learner(const struct exchange *exchange, const struct roster_member *member)
{
    return is_new(exchange, member) && (member->flags & (ROSTER_VOTER | ROSTER_JOINING)) == 0;
}

static bool is_voter(const struct exchange *exchange, const struct roster_member *member)
{
    return is_new(exchange, member) && (member->flags & ROSTER_VOTER) != 0;
}

static bool has_two_urls(const struct exchange *, const struct roster_member *member)
{
    return member != NULL && strstr(member->contact.urls, ",https://[::1]:9") != NULL;
}

/* ---- calls ---- */

static struct drill_call *exchange_call(const struct exchange *exchange, const char *path)
{
    return drill_call(exchange->drill, drill_node(exchange->drill, exchange->node), path);
}

static void exchange_write_id(const struct exchange *exchange)
{
    const struct roster_member *member = exchange_member(exchange);

    pb_number(&exchange->drill->out, 1,
              (int64_t)(member != NULL ? member->public_id : exchange->former));
}

/* Repeats the call `path`, which changes the members, until is_done() finds the change in the
 * cluster's list of members. A member may refuse the call for a while. */
static void exchange_change(const struct exchange *exchange, const char *path,
                            bool (*is_done)(const struct exchange *, const struct roster_member *))
{
    struct drill *drill = exchange->drill;
    uint64_t since_ns = drill_now(drill);
    size_t size = drill->out.size;

    for (;;) {
        const struct drill_call *call = exchange_call(exchange, path);

        if (is_done(exchange, exchange_member(exchange)))
            return;
        drill_expect(drill, call->status != GRPC_OK,
                     "node %u accepts %s; expected that the roster shows the change",
                     call->check.node, path);
        drill_pause(drill, drill->cluster->options->heartbeat);
        if (!drill_waits(drill, since_ns, drill_text(drill, "%s without \"%s\"", path, call->text)))
            return;
        drill->out.size = size;
    }
}

static void exchange_await_rest(struct drill *drill)
{
    uint64_t since_ns = drill_now(drill);

    while (!roster_is_at_rest(&drill->cluster->roster) &&
           drill_waits(drill, since_ns, "the end of a change of members"))
        continue;
    drill_settle(drill);
}

/* ---- lists ---- */

static void exchange_check_list(const struct exchange *exchange)
{
    struct drill *drill = exchange->drill;
    const Etcdserverpb__MemberListResponse *list;
    bool is_right;

    pb_number(&drill->out, 1, true);
    list = drill_read(exchange_call(exchange, ETCD_PATH("List")),
                      &etcdserverpb__member_list_response__descriptor);
    is_right = list != NULL && list->n_members == drill->cluster->node_count;
    for (size_t i = 0; is_right && i < list->n_members; i++) {
        const Etcdserverpb__Member *listed = list->members[i];
        const struct roster_member *member = roster_find_public(&drill->cluster->roster,
                                                                listed->id);

        is_right = member != NULL && listed->n_peerurls > 0 &&
                   (listed->islearner != 0) == ((member->flags & ROSTER_VOTER) == 0) &&
                   strcmp(listed->peerurls[0],
                          drill_text(drill, "http://sim:%u", member->contact.port)) == 0;
    }
    drill_expect(drill, is_right, "a list has other members; expected those of the roster");
}

static bool observer_is_current(const struct drill_call *observer)
{
    const struct roster *roster = &observer->drill->cluster->roster;
    const Decree__V1__MembersReport *report = pb_read(&observer->drill->heap,
                                                      &decree__v1__members_report__descriptor,
                                                      observer->answer, observer->size);
    bool is_current = report != NULL && report->epoch == roster->epoch &&
                      report->n_members == roster->count;

    for (size_t i = 0; is_current && i < report->n_members; i++)
        is_current = report->members[i]->id == roster->members[i].public_id &&
                     strcmp(report->members[i]->role, "voter") == 0;
    return is_current;
}

/* ---- the drill ---- */

static void exchange_remove(const struct exchange *exchange)
{
    struct drill *drill = exchange->drill;
    const char *others = "";

    drill->stopped = 1u << exchange->node;
    if (drill_one_in(drill, 2)) {
        exchange_write_id(exchange);
        exchange_change(exchange, ETCD_PATH("Remove"), is_gone);
    } else {
        for (unsigned id = 1; id <= drill->cluster->node_count; id++)
            if (id != exchange->node)
                others = drill_text(drill, "%s,n%u=sim:%u", others, id, id);
        pb_string(&drill->out, 1, others + 1);
        exchange_change(exchange, DECREE_PATH("Set"), is_gone);
    }
    exchange_await_rest(drill);
    exchange_write_id(exchange);
    drill_expect_error(exchange_call(exchange, ETCD_PATH("Remove")), "member not found");
}

static void exchange_add_learner(const struct exchange *exchange)
{
    struct drill *drill = exchange->drill;
    const char *url = drill_text(drill, "http://sim:%u", exchange->node);
    bool as_etcd = drill_one_in(drill, 2);

    pb_string(&drill->out, 1, as_etcd ? url : drill_text(drill, "n%u=%s", exchange->node, url));
    pb_number(&drill->out, 2, true);
    exchange_change(exchange, as_etcd ? ETCD_PATH("Add") : DECREE_PATH("Add"), is_learner);
    exchange_write_id(exchange);
    pb_string(&drill->out, 2, url);
    pb_string(&drill->out, 2, "https://[::1]:9");
    exchange_change(exchange, ETCD_PATH("Update"), has_two_urls);
    exchange_check_list(exchange);
    pb_string(&drill->out, 1, drill_one_in(drill, 2) ? url : "https://[::1]:9");
    drill_expect_error(exchange_call(exchange, ETCD_PATH("Add")), "Peer URLs already exists");
    exchange_write_id(exchange);
    drill_expect_error(exchange_call(exchange, ETCD_PATH("Promote")), "in sync with leader");
}

static void exchange_start(const struct exchange *exchange)
{
    struct drill *drill = exchange->drill;
    const struct roster_member *member = exchange_member(exchange);

    if (member != NULL && drill_goes_on(drill))
        sim_member_assign(&drill->cluster->nodes[exchange->node], member->id);
    drill->stopped = 0;
}

static void exchange_run(struct exchange *exchange)
{
    struct drill *drill = exchange->drill;
    const struct roster_quorums quorums = drill->cluster->roster.quorums;
    struct drill_call *observer = drill_begin(drill, drill_node(drill, exchange->node),
                                              DECREE_PATH("Observe"));
    uint64_t since_ns;

    exchange->former = drill_member(drill, exchange->node)->backend.base.member_id;
    if (quorums.prepare != 0 || quorums.vote != 0 || drill_one_in(drill, 4)) {
        drill->stopped = 1u << exchange->node;
        exchange_write_id(exchange);
        exchange_change(exchange, DECREE_PATH("Replace"), is_new);
        exchange_start(exchange);
    } else {
        exchange_remove(exchange);
        exchange_add_learner(exchange);
        exchange_start(exchange);
        exchange_write_id(exchange);
        exchange_change(exchange, ETCD_PATH("Promote"), is_voter);
    }
    exchange_await_rest(drill);
    exchange_check_list(exchange);
    exchange_write_id(exchange);
    drill_expect_error(exchange_call(exchange, ETCD_PATH("Promote")), "only promote a learner");
    since_ns = drill_now(drill);
    while (observer->local != NULL && !observer_is_current(observer) &&
           drill_waits(drill, since_ns, "that an observer of the members gets the last roster"))
        continue;
    drill_cancel(observer);
}

static void members_rank(struct drill *drill)
{
    uint64_t since_ns = drill_now(drill);

    drill->etcd->run.options.ranks = 1;
    sim_node_crash(&drill->cluster->nodes[1], false);
    while (drill_waits(drill, since_ns, "that the member with the first rank leads") &&
           sim_cluster_leader(drill->cluster, sim_cluster_everyone(drill->cluster)) != 1)
        continue;
}

void drill_members(struct drill *drill)
{
    struct exchange exchange = {.drill = drill, .node = drill_node(drill, 0)};

    if (drill_can_spare_one(drill))
        exchange_run(&exchange);
    if (drill_one_in(drill, 3))
        members_rank(drill);
}
