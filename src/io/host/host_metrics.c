/* SPDX-License-Identifier: MIT */
/* host_metrics.c -- see host_metrics.h. */
#include "host_metrics.h"

#include <stdio.h>
#include <string.h>

#include "ballot.h"
#include "engine_clock.h"
#include "host_inside.h"
#include "peer_links.h"

#define TURN_FIRST_NS UINT64_C(10000)
#define TURN_BOUNDS 18u

void host_metrics_init(struct host *host)
{
    histogram_init(&host->turn_ns, TURN_FIRST_NS, 2, TURN_BOUNDS);
    /* The events that were counted while the journal was replayed are dropped. */
    memset(host->traces, 0, sizeof(host->traces));
    host->votes = 0;
    host->leader_changes = 0;
    host->last_leader = (struct decree_ballot){0};
}

/* Each change of the members ends the leader's ballot, and the leader then wins a new one. That is
 * no change of the leader, and must not raise alerts about frequent elections. */
static void count_leader(struct host *host, struct decree_ballot ballot)
{
    if (!host->is_reconfigured || ballot.node != host->last_leader.node)
        host->leader_changes++;
    if (!ballot_equal(ballot, host->last_leader))
        host->is_reconfigured = false;
    host->last_leader = ballot;
}

void host_count_trace(struct host *host, const struct decree_trace *trace)
{
    assert(trace->type > 0);
    assert((int)trace->type < HOST_TRACES);
    host->traces[trace->type]++;
    if (trace->type == DECREE_TRACE_ACCEPTED)
        host->votes += trace->count;
    if (trace->type == DECREE_TRACE_CONFIGURED)
        host->is_reconfigured = true;
    if (trace->type == DECREE_TRACE_ADOPTED || trace->type == DECREE_TRACE_FOLLOWING)
        count_leader(host, trace->ballot);
}

/* Returns true if a member is not heard, and the log has no better reason for that. */
static bool host_finds_silent(const struct host *host, decree_node_id member)
{
    struct engine_progress progress = host_progress(host, member);

    return !progress.heard && !progress.emptied && !progress.is_old_release;
}

void host_missing_members(const struct host *host, bool are_connected, char *ret_text, size_t size)
{
    const struct roster *roster = host_roster(host);
    size_t used = 0;

    ret_text[0] = '\0';
    for (uint32_t i = 0; i < roster->count && host->peers != NULL; i++) {
        decree_node_id id = roster->members[i].id;
        struct peer_traffic traffic;

        peer_links_traffic(host->peers, id, &traffic);
        if (id == host->self || traffic.connected != are_connected || used >= size ||
            (are_connected && !host_finds_silent(host, id)) ||
            (roster->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED)) != 0)
            continue;
        used += (size_t)snprintf(ret_text + used, size - used, "%s%s", used == 0 ? "" : ", ",
                                 host_name_of(host, id));
    }
}

void host_disk_bytes(const struct host *host, uint64_t *ret_journal, uint64_t *ret_checkpoint)
{
    *ret_journal = *ret_checkpoint = 0;
    if (host->common.journal_thread != NULL)
        journal_thread_sizes(host->common.journal_thread, ret_journal, ret_checkpoint);
}

void host_metrics(const struct host *host, struct host_metrics *ret_metrics)
{
    const struct roster *roster = host_roster(host);
    struct engine_progress own = host_progress(host, host->self);
    uint64_t received, bytes;

    *ret_metrics = (struct host_metrics){.votes = host->votes,
                                         .registers_behind = own.side.behind,
                                         .registers_lost = own.side.lost,
                                         .leader_changes = host->leader_changes,
                                         .status = host->status,
                                         .write_fails = host->trouble_errno != 0,
                                         .turn_ns = host->turn_ns,
                                         .member_count = roster->count};
    engine_counters(host->engine, &ret_metrics->engine);
    ret_metrics->write_reason = engine_write_reason(host->engine);
    ret_metrics->clock_error_ms = engine_clock_error_ms(host->engine);
    ret_metrics->comparison = host_comparison(host);
    ret_metrics->receiving = engine_transfer_progress(host->engine, &received, &bytes) != 0;
    memcpy(ret_metrics->traces, host->traces, sizeof(host->traces));
    if (host->common.journal_thread != NULL) {
        ret_metrics->has_journal = true;
        journal_thread_metrics(host->common.journal_thread, &ret_metrics->journal);
    } else if (host->common.carrier != NULL) {
        ret_metrics->has_journal = true;
        host->common.carrier->measure(host->common.carrier, &ret_metrics->journal);
    }
    for (uint32_t i = 0; i < roster->count; i++) {
        decree_node_id id = roster->members[i].id;

        ret_metrics->public_ids[i] = roster->members[i].public_id;
        ret_metrics->round_trips[i] = *engine_round_trips(host->engine, id);
        if (host->peers != NULL)
            peer_links_traffic(host->peers, id, &ret_metrics->traffic[i]);
    }
}
