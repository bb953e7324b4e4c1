/* SPDX-License-Identifier: MIT */
/* monitor.c -- see monitor.h. */
#include "monitor.h"

#include <string.h>

#include "arithmetic.h"

/* A gap of this length between two measurements counts as a stall of the member. */
#define STALL_MS 1500u
/* A gap of this length between two measurements means that this member itself was held up. The
 * silence of its peers is then ignored for a while. */
#define LATE_MS 450u
/* A lost leader is reported only if none is found within this time. The same time applies to a link
 * that has just come back: if its old connection ends that soon, this is not counted as another
 * break. */
#define SETTLE_MS 1000u
/* A disk still counts as short of space for this long after the shortage has ended. */
#define ROOM_SETTLE_MS 5000u
/* After a full disk, a member may need this long to write a checkpoint and to fetch what it has missed. */
#define CATCH_UP_MS 30000u
#define SYNCS_ENOUGH 5u
/* This many long syncs within a minute make a disk count as slow. */
#define LONG_SYNCS_MANY 3u
/* This is above the mean sync time of a busy machine, where a warning would otherwise never end. */
#define DISK_RECOVERED_US 20000u
/* One sync or round trip includes about this many waits for a processor. */
#define WAITS_OF_MEASUREMENT 4u
/* A leader that stops hands over the lead at most this long before its links end. */
#define HAND_OVER_MS 10000u

enum { SYNC_COUNT = 0, SYNC_NS, SYNC_LONG, SYNC_QUICK };

static uint64_t occasions_last(const struct occasions *occasions)
{
    return occasions->times_ms[(occasions->count - 1) % OCCASIONS_MAX];
}

static void occasions_add(struct occasions *occasions, uint64_t now_ms)
{
    if (occasions->count == 0 || now_ms - occasions_last(occasions) > MONITOR_RECENT_MS)
        occasions->series_ms = now_ms;
    occasions->times_ms[occasions->count++ % OCCASIONS_MAX] = now_ms;
}

static bool occasion_is_recent(uint64_t time_ms, uint64_t now_ms)
{
    return time_ms != 0 && now_ms - time_ms <= MONITOR_RECENT_MS;
}

uint32_t occasions_recent(const struct occasions *occasions, uint64_t now_ms)
{
    uint32_t count = 0;

    for (size_t i = 0; i < OCCASIONS_MAX && i < occasions->count; i++)
        count += occasion_is_recent(occasions->times_ms[i], now_ms);
    return count;
}

static void occasions_forget(struct occasions *occasions, uint64_t near_ms)
{
    for (size_t i = 0; i < OCCASIONS_MAX; i++)
        if (occasions->times_ms[i] + HAND_OVER_MS >= near_ms &&
            occasions->times_ms[i] <= near_ms + HAND_OVER_MS)
            occasions->times_ms[i] = 0;
}

/* ---- peers ---- */

/* A restart of a peer explains its last break, and the elections around it. If the peer has
 * crashed, it reports that itself. */
static void follow_run(struct monitor *monitor, struct monitored_peer *peer, uint64_t run)
{
    if (run == 0 || run == peer->run)
        return;
    if (peer->run != 0 && peer->breaks.count > 0) {
        occasions_forget(&monitor->leaders, occasions_last(&peer->breaks));
        occasions_forget(&peer->breaks, occasions_last(&peer->breaks));
    }
    peer->run = run;
}

bool monitor_peer_is_stuck(const struct monitor *monitor, const struct monitored_peer *peer)
{
    return peer->is_heard && monitor->now_ms - peer->applied_ms >= monitor->grace_ms;
}

/* Counts the breaks of the link to a peer. One outage can show twice: first the peer falls
 * silent, and the old connection ends only when the peer is back. Such an outage counts as one
 * break. */
static void follow_link(const struct monitor *monitor, struct monitored_peer *peer, bool has_ended,
                        bool has_received)
{
    peer->is_silent = !peer->is_heard || monitor->now_ms - peer->received_ms > monitor->silence_ms;
    if (peer->is_broken && has_received && !peer->is_silent) {
        peer->is_broken = false;
        peer->restored_ms = monitor->now_ms;
    } else if (!peer->is_broken &&
               (!peer->is_heard ||
                (has_ended && monitor->now_ms - peer->restored_ms >= SETTLE_MS))) {
        peer->is_broken = true;
        occasions_add(&peer->breaks, monitor->now_ms);
    }
}

/* Reports when a peer is lost or back. The members of a cluster do not all start at the same
 * instant, so a peer that was never heard gets a grace period. */
static void follow_contact(struct monitor *monitor, uint32_t seat, bool is_heard)
{
    struct monitored_peer *peer = &monitor->peers[seat];
    uint64_t lasted_ms = monitor->now_ms - peer->since_ms;

    if (is_heard != peer->is_heard)
        peer->since_ms = is_heard ? monitor->now_ms : peer->received_ms;
    peer->is_heard = is_heard;
    peer->was_heard = peer->was_heard || is_heard;
    if (is_heard != peer->is_reported || (!peer->was_heard && lasted_ms < monitor->grace_ms))
        return;
    peer->is_reported = !is_heard;
    monitor->on_change(monitor->context, is_heard ? MONITOR_PEER_BACK : MONITOR_PEER_LOST, seat,
                       lasted_ms);
}

static void follow_peer(struct monitor *monitor, const struct monitor_reading *reading,
                        uint32_t seat)
{
    struct monitored_peer *peer = &monitor->peers[seat];
    const struct link_figures *link = &reading->node.links[seat];
    bool has_received = link->received_bytes != peer->last.received_bytes;
    bool has_ended = reading->link_breaks[seat] != peer->link_breaks;
    bool was_replaced = reading->link_replacements[seat] != peer->link_replacements;

    if (peer->id != reading->peers[seat])
        *peer = (struct monitored_peer){.id = reading->peers[seat],
                                        .is_broken = true,
                                        .since_ms = monitor->now_ms,
                                        .received_ms = monitor->now_ms,
                                        .period_start = *link};
    if (peer->id == 0)
        return;
    peer->last = *link;
    peer->link_breaks = reading->link_breaks[seat];
    peer->link_replacements = reading->link_replacements[seat];
    if (has_received)
        peer->received_ms = monitor->now_ms;
    if (reading->applied[seat] != peer->applied || peer->applied >= reading->node.decided ||
        !peer->is_heard || !reading->has_leader || monitor->now_ms < monitor->blind_until_ms)
        peer->applied_ms = monitor->now_ms;
    peer->applied = reading->applied[seat];
    if (monitor->now_ms < monitor->blind_until_ms)
        return;
    follow_contact(monitor, seat, (reading->heard >> seat & 1) != 0);
    /* Count a replaced connection only while the peer is otherwise heard. A silent peer is
     * reported as lost instead. */
    if (was_replaced && !peer->is_broken && !peer->is_silent) {
        occasions_add(&peer->replacements, monitor->now_ms);
        monitor->on_change(monitor->context, MONITOR_LINK_REPLACED, seat, 0);
    }
    follow_link(monitor, peer, has_ended, has_received);
    follow_run(monitor, peer, reading->runs[seat]);
}

static void end_period(struct monitor *monitor)
{
    monitor->period = (monitor->period + 1) % PERIODS;
    monitor->syncs[monitor->period] = (struct amounts){{0}};
    monitor->delays[monitor->period] = (struct delays){0};
    for (size_t i = 0; i < ROSTER_SEATS; i++) {
        struct monitored_peer *peer = &monitor->peers[i];
        uint64_t count = peer->last.round_trips - peer->period_start.round_trips;
        uint64_t ns = peer->last.round_trip_ns - peer->period_start.round_trip_ns;

        peer->round_trip_us = count > 0 ? ns / count / 1000 : 0;
        peer->period_start = peer->last;
    }
}

/* ---- the process ---- */

static void follow_delay(struct monitor *monitor, uint64_t delay_ms, uint64_t cpu_waited_ms)
{
    struct delays *delays = &monitor->delays[monitor->period];

    delays->count++;
    delays->ms += delay_ms;
    delays->longest_ms = max_u64(delays->longest_ms, delay_ms);
    if (cpu_waited_ms > monitor->cpu_waited_ms) {
        delays->cpu_ms += min_u64(delay_ms, cpu_waited_ms - monitor->cpu_waited_ms);
        monitor->cpu_waited_ms = cpu_waited_ms;
    }
}

/* Adds up the delays of this period and the two before it. */
static struct delays recent_delays(const struct monitor *monitor)
{
    struct delays sum = {0};

    for (uint32_t age = 0; age <= 2; age++) {
        const struct delays *delays = &monitor->delays[(monitor->period + PERIODS - age) % PERIODS];

        sum.count += delays->count;
        sum.ms += delays->ms;
        sum.cpu_ms += delays->cpu_ms;
        sum.longest_ms = max_u64(sum.longest_ms, delays->longest_ms);
    }
    return sum;
}

/* Long pauses show in the sum of the delays, and short ones in the share of the delayed readings. */
uint64_t monitor_paused_percent(const struct monitor *monitor)
{
    uint64_t covered_ms = UINT64_C(2) * PERIOD_MS + monitor->now_ms - monitor->period_ms, percent;
    struct delays late = recent_delays(monitor);

    /* A single stall has a finding of its own. */
    if (late.longest_ms >= STALL_MS && late.ms - late.longest_ms < STALL_MS)
        late.ms -= late.longest_ms;
    percent = late.ms * 100 / covered_ms;
    if (percent < 25 && 3 * late.count * MONITOR_TICK_MS >= covered_ms - late.ms)
        return 25;
    if (late.count < 2 || percent < (late.count < 5 ? 40 : 25))
        return 0;
    return percent < 99 ? percent : 99;
}

bool monitor_host_is_busy(const struct monitor *monitor)
{
    struct delays late = recent_delays(monitor);
    uint64_t percent = monitor_paused_percent(monitor);

    return percent > 0 && percent < 50 && 4 * late.cpu_ms >= 3 * late.ms;
}

uint64_t monitor_noise_us(const struct monitor *monitor)
{
    uint64_t worst_ms = 0;

    /* The longest delay of each period is left out, so that a single one hides nothing. */
    for (const struct delays *late = monitor->delays; late < monitor->delays + PERIODS; late++)
        worst_ms = max_u64(worst_ms, min_u64(late->cpu_ms, late->ms - late->longest_ms));
    return worst_ms * 1000 * WAITS_OF_MEASUREMENT * MONITOR_TICK_MS / PERIOD_MS;
}

/* ---- the disk ---- */

struct disk_verdict monitor_disk(const struct monitor *monitor)
{
    struct disk_verdict verdict = {0};
    uint64_t ns = 0, quick_percents = 0;

    for (uint32_t age = 0; age < PERIODS; age++) {
        const struct amounts *period = &monitor->syncs[(monitor->period + PERIODS - age) % PERIODS];
        uint64_t count = period->of[SYNC_COUNT];

        verdict.long_syncs += period->of[SYNC_LONG];
        if (verdict.syncs >= SYNCS_ENOUGH || count == 0)
            continue;
        if (verdict.syncs > 0 && count > SYNCS_ENOUGH - verdict.syncs)
            count = SYNCS_ENOUGH -
                    verdict.syncs; /* Many old syncs must not outweigh the recent ones. */
        verdict.syncs += count;
        quick_percents += period->of[SYNC_QUICK] * 100 / period->of[SYNC_COUNT] * count;
        ns += period->of[SYNC_NS] / period->of[SYNC_COUNT] * count;
    }
    verdict.mean_us = verdict.syncs > 0 ? ns / verdict.syncs / 1000 : 0;
    verdict.is_mostly_quick = quick_percents > 60 * verdict.syncs;
    return verdict;
}

/* Decides whether the disk is slow, and reports its recovery. If there is only one recent sync,
 * it must have taken NODE_LONG_SYNC_MS. A slow disk has recovered only when its mean sync time
 * is below DISK_RECOVERED_US. */
static void judge_disk(struct monitor *monitor)
{
    struct disk_verdict disk = monitor_disk(monitor);
    uint64_t limit_us = disk.syncs < 2               ? NODE_LONG_SYNC_MS * UINT64_C(1000)
                        : monitor->disk_slow_ms != 0 ? DISK_RECOVERED_US
                                                     : DISK_SLOW_US;
    uint64_t noise_us = monitor_noise_us(monitor);

    if ((disk.mean_us >= limit_us + noise_us && !disk.is_mostly_quick) ||
        (disk.long_syncs >= LONG_SYNCS_MANY && noise_us < NODE_LONG_SYNC_MS * 1000 / 4)) {
        monitor->disk_slow_ms = monitor->disk_slow_ms != 0 ? monitor->disk_slow_ms
                                                           : monitor->now_ms;
        return;
    }
    if (monitor->disk_slow_ms != 0 && monitor->syncs[monitor->period].of[SYNC_COUNT] > 0)
        monitor->on_change(monitor->context, MONITOR_DISK_RECOVERED, 0,
                           monitor->now_ms - monitor->disk_slow_ms);
    monitor->disk_slow_ms = 0;
}

static void follow_disk(struct monitor *monitor, const struct node_figures *node, bool has_stalled)
{
    const struct amounts more = {{node->syncs - monitor->last.syncs,
                                  node->sync_ns - monitor->last.sync_ns,
                                  node->long_syncs - monitor->last.long_syncs,
                                  node->quick_syncs - monitor->last.quick_syncs}};

    /* A pause of the process looks like a long sync. So a single sync during a stall is ignored.
     * While pauses repeat, all syncs are ignored, unless the pauses are short waits for a processor.
     * judge_disk() allows for those. */
    if (monitor_paused_percent(monitor) > 0 && !monitor_host_is_busy(monitor))
        memset(monitor->syncs, 0, sizeof(monitor->syncs));
    else if (!has_stalled || more.of[SYNC_COUNT] > 1)
        amounts_add(&monitor->syncs[monitor->period], &more);
    if (!node->waits_for_disk)
        monitor->disk_waits_ms = 0;
    else if (monitor->disk_waits_ms == 0 || node->durable != monitor->last.durable || has_stalled)
        monitor->disk_waits_ms = monitor->now_ms;
    judge_disk(monitor);
}

static bool is_unsettled(const struct monitor *monitor, uint64_t last_ms)
{
    return last_ms != 0 && monitor->now_ms - last_ms < ROOM_SETTLE_MS;
}

bool monitor_disk_was_full(const struct monitor *monitor)
{
    return is_unsettled(monitor, monitor->last_full_ms);
}

bool monitor_may_catch_up(const struct monitor *monitor)
{
    return monitor->last_full_ms != 0 && monitor->now_ms - monitor->last_full_ms < CATCH_UP_MS;
}

bool monitor_disk_lacked_room(const struct monitor *monitor)
{
    return is_unsettled(monitor, monitor->last_low_ms) || monitor_disk_was_full(monitor);
}

static void follow_room(struct monitor *monitor, const struct monitor_reading *reading)
{
    if (reading->is_disk_low)
        monitor->last_low_ms = monitor->now_ms;
    if (reading->is_disk_full)
        monitor->last_full_ms = monitor->now_ms;
}

/* ---- the cluster ---- */

static void follow_quorum(struct monitor *monitor, bool has_quorum)
{
    uint64_t lasted_ms = monitor->now_ms - monitor->quorumless_ms;

    if (!has_quorum)
        monitor->last_quorumless_ms = monitor->now_ms;
    if (has_quorum && monitor->is_quorum_reported)
        monitor->on_change(monitor->context, MONITOR_QUORUM_BACK, 0, lasted_ms);
    if (has_quorum || monitor->quorumless_ms == 0)
        monitor->quorumless_ms = has_quorum ? 0 : monitor->now_ms;
    if (has_quorum || monitor->now_ms - monitor->began_ms < monitor->grace_ms) {
        monitor->is_quorum_reported = false;
    } else if (!monitor->is_quorum_reported) {
        monitor->is_quorum_reported = true;
        monitor->on_change(monitor->context, MONITOR_QUORUM_LOST, 0, 0);
    }
}

/* Tracks the loss and the changes of the leader. The elections at a start do not count. A loss is reported only if it
 * lasts, so a quick election gives only one event. */
static void follow_leader(struct monitor *monitor, const struct monitor_reading *reading)
{
    if (reading->has_leader || monitor->leaderless_ms == 0)
        monitor->leaderless_ms = reading->has_leader ? 0 : monitor->now_ms;
    if (reading->has_leader) {
        monitor->was_led = true;
    } else if (monitor->was_led && monitor->now_ms - monitor->leaderless_ms >= SETTLE_MS &&
               monitor->now_ms >= monitor->blind_until_ms) {
        monitor->was_led = false;
        monitor->on_change(monitor->context, MONITOR_LEADER_LOST, 0, 0);
    }
    if (reading->node.leader_changes != monitor->last.leader_changes &&
        monitor->now_ms - monitor->began_ms >= monitor->grace_ms) {
        monitor->leader_rounds[monitor->leaders.count % OCCASIONS_MAX] = reading->round;
        occasions_add(&monitor->leaders, monitor->now_ms);
    }
}

size_t monitor_leader_rounds(const struct monitor *monitor, uint64_t ret_rounds[OCCASIONS_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < OCCASIONS_MAX; i++)
        if (occasion_is_recent(monitor->leaders.times_ms[i], monitor->now_ms))
            ret_rounds[count++] = monitor->leader_rounds[i];
    return count;
}

bool monitor_election_is_overdue(const struct monitor *monitor)
{
    return monitor->leaderless_ms != 0 &&
           monitor->now_ms - monitor->leaderless_ms >= monitor->grace_ms &&
           monitor->now_ms - monitor->last_quorumless_ms >= monitor->grace_ms;
}

/* Tracks how long this member's commands have waited without a decision. The count starts again
 * during an election, a stall of this member or a full disk, because each of these explains the
 * wait. */
static void follow_decisions(struct monitor *monitor, const struct monitor_reading *reading)
{
    bool is_explained = !reading->has_leader || monitor->now_ms < monitor->blind_until_ms ||
                        reading->node.leader_changes != monitor->last.leader_changes ||
                        monitor_disk_was_full(monitor);

    if (!is_explained && reading->node.decided != monitor->last.decided)
        monitor->decided_ms = monitor->now_ms;
    if (!reading->node.has_proposals) {
        monitor->undecided_ms = monitor->probe_ms = 0;
        return;
    }
    if (is_explained || monitor->undecided_ms == 0 ||
        reading->node.decided != monitor->last.decided)
        monitor->undecided_ms = monitor->now_ms;
    if (is_explained && monitor->probe_ms != 0)
        monitor->probe_ms = monitor->now_ms;
}

uint64_t monitor_undecided_ms(const struct monitor *monitor)
{
    return monitor->probe_ms != 0 && monitor->probe_ms < monitor->undecided_ms
               ? monitor->probe_ms
               : monitor->undecided_ms;
}

void monitor_take(struct monitor *monitor, const struct monitor_reading *reading)
{
    uint64_t gap_ms, periods;

    if (monitor->began_ms == 0) {
        monitor->began_ms = monitor->now_ms = monitor->period_ms = reading->now_ms;
        monitor->last = reading->node;
    }
    gap_ms = reading->now_ms - monitor->now_ms;
    monitor->now_ms = reading->now_ms;
    periods = (monitor->now_ms - monitor->period_ms) / PERIOD_MS;
    monitor->period_ms += periods * PERIOD_MS;
    for (uint64_t i = 0; i < periods && i < PERIODS; i++)
        end_period(monitor);
    if (reading->due_ms >= monitor->now_ms - gap_ms &&
        monitor->now_ms >= reading->due_ms + MONITOR_DELAY_MS)
        follow_delay(monitor, monitor->now_ms - reading->due_ms, reading->cpu_waited_ms);
    if (gap_ms >= LATE_MS)
        monitor->blind_until_ms = monitor->now_ms + monitor->silence_ms;
    if (gap_ms >= STALL_MS) {
        monitor->stall_length_ms = gap_ms;
        occasions_add(&monitor->stalls, monitor->now_ms);
        monitor->on_change(monitor->context, MONITOR_STALLED, 0, gap_ms);
    }
    for (uint32_t seat = 0; seat < ROSTER_SEATS; seat++)
        if (reading->peers[seat] != 0 || monitor->peers[seat].id != 0)
            follow_peer(monitor, reading, seat);
    if (monitor->now_ms >= monitor->blind_until_ms)
        follow_quorum(monitor, reading->has_quorum);
    follow_leader(monitor, reading);
    follow_room(monitor, reading);
    follow_decisions(monitor, reading);
    follow_disk(monitor, &reading->node, gap_ms >= STALL_MS);
    monitor->last = reading->node;
}

void monitor_init(struct monitor *monitor, uint32_t heartbeat_ms, uint32_t election_ms)
{
    monitor->silence_ms = heartbeat_ms > 100 ? 4 * (uint64_t)heartbeat_ms : 400;
    monitor->grace_ms = 2000 + (uint64_t)election_ms;
}
