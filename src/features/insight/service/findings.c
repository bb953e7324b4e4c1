/* SPDX-License-Identifier: MIT */
/* findings.c -- finds what is wrong with the cluster and this member, and puts it into sentences. Causes come before their
 * effects.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "host_port.h"
#include "insight_inside.h"
#include "memory_budget.h"
#include "publisher.h"

/* A finding is reported when this many events of one kind have happened recently. The three limits
 * are for broken links, replaced connections, and starts of the member. */
#define BREAKS_MANY 3u
#define REPLACEMENTS_MANY 2u
#define STARTS_MANY 3u
/* Starts after clean stops give only a note, and only if there are this many. */
#define CLEAN_STARTS_MANY 8u
/* A disk is reported as slow only if its syncs take at least this long on average. A lower mean
 * would be printed as "10 ms", which is a healthy figure and would confuse the reader. */
#define DISK_NOTABLE_US 10500u
/* Below the limit for a warning, a disk gets a note from this mean on. A busy machine stays below. */
#define DISK_NOTE_US 18000u
/* A disk counts as stuck when a write has waited this long. */
#define DISK_STUCK_MS 500u
/* Commands that wait this long without any decision give a finding. */
#define UNDECIDED_MS 2000u
/* A link counts as slow if its round trip takes at least this long. */
#define LINK_SLOW_US 50000u
#define BEHIND_SLOTS 10000u
/* A member's own writes leave at least this much of its disk free, as room for the journal's next
 * file. The value matches FILE_BYTES_MIN in disk_guard.c. */
#define RESERVE_BYTES_MIN (UINT64_C(4) << 20)

#define FREE_SPACE \
    "Free space on that disk or enlarge it, but delete nothing in the data folder. The member then continues by itself. "

#define SEE_EVENTS CAUSE_UNKNOWN "`decree events` shows what came before."

#define START_OR_RECOVER                                                        \
    "Start the missing members, or fix the network. If a majority is lost for " \
    "good, compare the survivors with your backup; see `decree recover --help`."

#define ASK_THE_PEERS                                                       \
    "A peer takes its connections, but does not answer: " UNANSWERED_CAUSES \
    ". Read the logs of the peers."

#define CHECK_HOST "Its host may swap, lack CPU time, or pause the process."

#define CHECK_DISK \
    "Look for other writers on that disk with `iostat -x 1`, or give the member a faster one."

/* ---- the quorum ---- */

bool insight_is_counted(struct backend *backend, const struct roster_member *member)
{
    struct engine_progress progress = backend->ops->progress(backend, member->id);

    return (member->flags & ROSTER_VOTER) != 0 && progress.heard && !progress.needs_repair &&
           !progress.emptied;
}

bool insight_is_unfit(const struct insight *insight, const struct roster_member *member,
                      const struct backend_status *status)
{
    struct backend *backend = insight->services->backend;

    if (member->public_id == backend->member_id)
        return status->trouble != NULL && status->trouble != status->stall;
    return backend->ops->progress(backend, member->id).cannot_vote ||
           monitor_peer_is_stuck(&insight->monitor,
                                 &insight->monitor.peers[roster_seat(member->id)]);
}

struct quorum_view insight_quorum(const struct insight *insight,
                                  const struct backend_status *status)
{
    struct backend *backend = insight->services->backend;
    const struct roster *roster = backend->ops->roster(backend);
    struct quorum_view quorum = {.needed = 1, .needed_by_leader = 1};
    bool hears_peer = false;
    uint32_t fit = 0;

    for (uint32_t i = 0; roster != NULL && i < roster->count; i++) {
        quorum.voters += (roster->members[i].flags & ROSTER_VOTER) != 0;
        quorum.running += insight_is_counted(backend, &roster->members[i]);
        fit += insight_is_counted(backend, &roster->members[i]) &&
               !insight_is_unfit(insight, &roster->members[i], status);
        hears_peer = hears_peer || (roster->members[i].public_id != backend->member_id &&
                                    insight_is_counted(backend, &roster->members[i]));
    }
    if (quorum.voters > 0) {
        quorum.needed = roster_quorums_need(roster->quorums, quorum.voters);
        quorum.needed_by_leader = roster_quorum_sizes(roster->quorums, quorum.voters).vote;
    }
    quorum.survives = fit > quorum.needed ? fit - quorum.needed : 0;
    quorum.can_serve = quorum.running >= quorum.needed ||
                       (status->leader_id == backend->member_id
                            ? quorum.running >= quorum.needed_by_leader
                            : status->leader_id != 0 && hears_peer);
    return quorum;
}

void quorum_describe(struct quorum_view quorum, const char *self, char *text, size_t size)
{
    uint32_t spare = quorum.survives;

    if (!quorum.can_serve)
        (void)snprintf(text, size, "%s has no quorum: it reaches %u of %u voters, and needs %u.",
                       self, quorum.running, quorum.voters, quorum.needed);
    else if (quorum.running < quorum.needed)
        (void)snprintf(text, size, "%s reaches only %u of %u voters, and an election needs %u.",
                       self, quorum.running, quorum.voters, quorum.needed);
    else if (quorum.voters == 1)
        (void)snprintf(text, size, "The cluster has one voter, so it survives no failure.");
    else if (spare == 0)
        (void)snprintf(text, size, "%u of %u voters run: one more failure %s the cluster.",
                       quorum.running, quorum.voters,
                       quorum.running > quorum.needed ? "may stop" : "stops");
    else
        (void)snprintf(text, size, "%u of %u voters run: the cluster survives %u more failure%s.",
                       quorum.running, quorum.voters, spare, spare > 1 ? "s" : "");
}

/* Returns true if a running voter, which may be this member, is far behind another one. */
static bool voter_is_far_behind(struct backend *backend)
{
    const struct roster *roster = backend->ops->roster(backend);
    decree_slot least = UINT64_MAX, most = 0;

    for (uint32_t i = 0; roster != NULL && i < roster->count; i++) {
        decree_slot applied = backend->ops->progress(backend, roster->members[i].id).applied;

        if (!insight_is_counted(backend, &roster->members[i]))
            continue;
        least = applied < least ? applied : least;
        most = applied > most ? applied : most;
    }
    return most > least && most - least > BEHIND_SLOTS;
}

static const char *undecided_advice(struct backend *backend, const struct monitor *monitor)
{
    if (!monitor_may_catch_up(monitor) && voter_is_far_behind(backend))
        return "A voter is far behind. If it does not catch up, look for the cause in the other findings.";
    return monitor_may_catch_up(monitor)
               ? "Its disk was full until just now, so it may still be catching up. Look again in half a minute."
               : SEE_EVENTS;
}

/* Adds a finding if the cluster has no quorum or no leader, or decides nothing. A new member
 * that is still catching up reports only a missing quorum, because it learns of the leader only
 * once it has fetched a checkpoint. */
static void find_no_quorum(struct findings *findings, struct backend *backend,
                           const struct backend_status *status)
{
    const struct monitor *monitor = &findings->insight->monitor;
    struct quorum_view quorum = insight_quorum(findings->insight, status);
    uint64_t undecided_ms = monitor_undecided_ms(monitor);
    /* The cluster decides nothing if the node reports a stall, or if a command or probe has waited
     * too long. The wait shows the trouble sooner than status->stall does. */
    bool is_undecided = status->stall != NULL ||
                        (undecided_ms != 0 && monitor->now_ms - undecided_ms >= UNDECIDED_MS);
    char text[2 * SHOWN_BYTES];

    quorum_describe(quorum, findings->self.text, text, sizeof(text));
    if (!quorum.can_serve)
        findings_add(findings,
                     &(struct finding){
                         "no_quorum", status->is_unanswered ? ASK_THE_PEERS : START_OR_RECOVER,
                         SEVERITY_CRITICAL, backend->member_id, .since_ms = monitor->quorumless_ms},
                     "%s", text);
    else if (monitor_election_is_overdue(monitor) && status->write_reason == WRITE_FOR_FOUNDING)
        findings_add(findings,
                     &(struct finding){
                         "founding", "Start the missing founders with the same settings.",
                         SEVERITY_CRITICAL, backend->member_id, .since_ms = monitor->leaderless_ms},
                     "%s waits for the other founders.", findings->self.text);
    else if (monitor_election_is_overdue(monitor) && status->catching_up == NULL)
        findings_add(findings,
                     &(struct finding){"no_leader", SEE_EVENTS, SEVERITY_CRITICAL,
                                       backend->member_id, .since_ms = monitor->leaderless_ms},
                     "%s knows no leader, although it reaches a quorum.", findings->self.text);
    else if (is_undecided && status->leader_id != 0 && status->catching_up == NULL &&
             !status->is_disk_full && !monitor_disk_was_full(monitor))
        findings_add(
            findings,
            &(struct finding){"undecided", undecided_advice(backend, monitor), SEVERITY_CRITICAL,
                              backend->member_id, .since_ms = undecided_ms},
            "Writes through %s are not decided, although it knows a leader.", findings->self.text);
    else if (quorum.running < quorum.needed && !findings->insight->has_alarm &&
             !status->is_disk_full && !status->is_disk_low)
        findings_add(findings,
                     &(struct finding){"few_voters",
                                       "They stop if it loses the leader, and no other member "
                                       "can be elected.",
                                       SEVERITY_NOTICE, .subject = backend->member_id},
                     "%s Writes through it still work.", text);
}

/* ---- peers ---- */

static void find_in_link(struct findings *findings, const struct monitored_peer *peer,
                         uint64_t peer_id, const char *name)
{
    uint64_t self_id = findings->insight->services->backend->member_id;
    uint32_t breaks = occasions_recent(&peer->breaks, findings->insight->monitor.now_ms);
    uint32_t replacements = occasions_recent(&peer->replacements,
                                             findings->insight->monitor.now_ms);
    uint64_t low = self_id < peer_id ? self_id : peer_id, high = self_id ^ peer_id ^ low;

    if (breaks >= BREAKS_MANY)
        findings_add(findings,
                     &(struct finding){
                         "link_flaps",
                         CAUSE_UNKNOWN
                         "Check whether one of the two stalls, and then the network between them.",
                         SEVERITY_WARNING, low, high, .since_ms = peer->breaks.series_ms},
                     "The link between %s and %s flaps: it broke %s%u times within three minutes.",
                     findings->self.text, name, breaks == OCCASIONS_MAX ? "at least " : "", breaks);
    if (replacements >= REPLACEMENTS_MANY)
        findings_add(
            findings,
            &(struct finding){"link_stalls",
                              "Large packets may get lost. Check the MTU, and the proxies and "
                              "firewalls between the two.",
                              SEVERITY_WARNING, self_id, peer_id,
                              .since_ms = peer->replacements.series_ms},
            "The link from %s to %s passes heartbeats, but commands get stuck: its connection was "
            "replaced %s%u times within three minutes.",
            findings->self.text, name, replacements == OCCASIONS_MAX ? "at least " : "",
            replacements);
    if (peer->is_heard &&
        peer->round_trip_us >= LINK_SLOW_US + monitor_noise_us(&findings->insight->monitor))
        findings_add(findings,
                     &(struct finding){"link_slow",
                                       "Writes that need this link take as long. Between distant "
                                       "sites, raise --heartbeat-ms and --election-ms.",
                                       SEVERITY_NOTICE, low, .other = high},
                     "The link between %s and %s is slow: a round trip takes %s.",
                     findings->self.text, name, shown_time(peer->round_trip_us).text);
}

static void find_difference(struct findings *findings, uint64_t peer_id, const char *name)
{
    uint64_t self_id = findings->insight->services->backend->member_id;
    uint64_t low = self_id < peer_id ? self_id : peer_id;

    findings_add(
        findings,
        &(struct finding){
            "states_differ",
            "Start all members. If that does not settle it, stop the wrong one, and run "
            "`decree member replace` for it. If that keeps timing out, restart the right one.",
            SEVERITY_CRITICAL, low, .other = self_id ^ peer_id ^ low},
        "%s and %s have different states, so neither gives a checkpoint to a member that is behind.",
        findings->self.text, name);
}

static bool advertises_url(const struct kv_member *member, const void *url, size_t size)
{
    for (size_t i = 0; member != NULL && i < member->url_count; i++)
        if (member->urls[i].size == size && memcmp(member->urls[i].data, url, size) == 0)
            return true;
    return false;
}

static bool url_names_host(const char *url, const char *host)
{
    char part[ROSTER_HOST_BYTES + 16];
    size_t size = host_port_write(part, sizeof(part), "//", host, 0);

    part[size - 1] = '\0'; /* any port will do */
    return strstr(url, part) != NULL;
}

/* Reports a client URL that this member shares with a peer, if it names a member's host. Others
 * may be localhost or a balancer, and so may one that all members advertise. */
static void find_shared_url(struct findings *findings, const struct roster_member *peer,
                            const char *name)
{
    struct backend *backend = findings->insight->services->backend;
    const struct roster *roster = backend->ops->roster(backend);
    const struct kv *kv = backend->ops->kv(backend);
    const struct kv_member *own = publisher_find(kv, backend->member_id);

    for (size_t i = 0; own != NULL && i < own->url_count; i++) {
        const void *url = own->urls[i].data;
        size_t size = own->urls[i].size;
        struct shown shown = shown_bytes(url, size);
        bool is_of_all = true, is_of_member = false;

        if (!advertises_url(publisher_find(kv, peer->public_id), url, size))
            continue;
        for (size_t j = 0; j < roster->count; j++) {
            const struct kv_member *other = publisher_find(kv, roster->members[j].public_id);

            is_of_all = is_of_all && (other == NULL || advertises_url(other, url, size));
            is_of_member = is_of_member ||
                           url_names_host(shown.text, roster->members[j].contact.host);
        }
        if (is_of_member && !is_of_all)
            findings_add(findings,
                         &(struct finding){
                             "url_shared", "Give each member its own --advertise-client-urls.",
                             SEVERITY_WARNING, .subject = backend->member_id ^ peer->public_id},
                         "%s and %s both advertise %s to clients.", findings->self.text, name,
                         findings->audience != AUDIENCE_STRANGER ? shown.text : "one URL");
    }
}

static void find_in_peer(struct findings *findings, const struct roster_member *member,
                         const struct backend_status *status)
{
    struct backend *backend = findings->insight->services->backend;
    const struct monitored_peer *peer = &findings->insight->monitor.peers[roster_seat(member->id)];
    struct engine_progress progress = backend->ops->progress(backend, member->id);
    struct shown name = insight_member_name(backend, member->public_id, findings->audience);
    struct finding unfit = {"peer_unfit", "`decree member status` shows what to do.",
                            SEVERITY_WARNING, .subject = member->public_id};

    if (peer->id != member->id)
        return;
    find_in_link(findings, peer, member->public_id, name.text);
    if (member->public_id != backend->member_id && progress.heard)
        find_shared_url(findings, member, name.text);
    if (progress.differs)
        find_difference(findings, member->public_id, name.text);
    if (progress.emptied)
        findings_add(findings, &unfit, "%s has lost its data, and must be replaced.", name.text);
    else if (!progress.heard && roster_is_unstarted(member))
        findings_add(findings,
                     &(struct finding){"peer_lost", "`decree member status` shows how to start it.",
                                       SEVERITY_WARNING, member->public_id,
                                       .since_ms = peer->since_ms},
                     "%s was added, but has not joined yet.", name.text);
    else if (!progress.heard)
        findings_add(
            findings,
            &(struct finding){"peer_lost", PEER_LOST_ADVICE, SEVERITY_WARNING, member->public_id,
                              .since_ms = peer->is_heard ? peer->received_ms : peer->since_ms},
            "%s is down or cut off: %s does not hear it.", name.text, findings->self.text);
    else if (progress.needs_repair)
        findings_add(findings, &unfit, "%s repairs its data, and does not vote meanwhile.",
                     name.text);
    else if (monitor_peer_is_stuck(&findings->insight->monitor, peer))
        findings_add(
            findings, &unfit, "%s is behind: it has applied nothing for %s.", name.text,
            shown_time((findings->insight->monitor.now_ms - peer->applied_ms) * 1000).text);
    else if (!progress.caught_up && status->decided > progress.applied + BEHIND_SLOTS)
        findings_add(findings, &unfit, "%s is %" PRIu64 " slots of the log behind.", name.text,
                     status->decided - progress.applied);
}

/* ---- this member ---- */

/* Returns true if the disk lacks even the room that a member keeps free for deletions. */
static bool reserve_is_gone(const struct insight *insight)
{
    struct machine_figures machine = {0};

    if (insight->port.read_machine != NULL)
        insight->port.read_machine(insight->port.machine, &machine);
    return machine.disk_bytes > 0 && machine.disk_free_bytes < RESERVE_BYTES_MIN;
}

static void find_no_room(struct findings *findings, uint64_t self_id,
                         const struct backend_status *status)
{
    const char *full_advice = FREE_SPACE
        "Only if decree's own data fill the disk, you can instead delete keys at a member that still takes writes, "
        "and run `decree compact --all`.";
    const char *low_advice =
        "Free space on that disk. If decree's own data fill it, you can instead "
        "delete keys and run `decree compact --all`.";

    if (!status->is_disk_full && !status->is_disk_low)
        return;
    if (reserve_is_gone(findings->insight))
        full_advice = low_advice = FREE_SPACE
            "The disk lacks even the room that a deletion needs, so deleting keys may not help.";
    if (status->is_disk_full)
        findings_add(findings,
                     &(struct finding){"disk_full", full_advice, SEVERITY_CRITICAL, self_id,
                                       .since_ms = findings->insight->monitor.disk_waits_ms},
                     "The disk of %s is full, so it cannot keep up with the cluster.",
                     findings->self.text);
    else
        findings_add(
            findings,
            &(struct finding){"disk_low", low_advice, SEVERITY_CRITICAL, .subject = self_id},
            "%s refuses writes that add data, because its disk is nearly full.",
            findings->self.text);
}

static void find_in_disk(struct findings *findings, uint64_t self_id)
{
    const struct monitor *monitor = &findings->insight->monitor;
    struct disk_verdict disk = monitor_disk(monitor);
    struct finding slow = {"disk_slow", CHECK_DISK,
                           monitor->disk_slow_ms != 0 ? SEVERITY_WARNING : SEVERITY_NOTICE, self_id,
                           .since_ms = monitor->disk_slow_ms};

    if (monitor->last.write_fails) {
        findings_add(findings,
                     &(struct finding){"disk_stuck", "Fix the error that it reports.",
                                       SEVERITY_WARNING, self_id,
                                       .since_ms = monitor->disk_waits_ms},
                     "%s cannot write to its data folder.", findings->self.text);
        return;
    }
    if (monitor->disk_waits_ms != 0 && monitor->now_ms - monitor->disk_waits_ms >=
                                           DISK_STUCK_MS + monitor_noise_us(monitor) / 1000)
        findings_add(findings,
                     &(struct finding){"disk_stuck", CHECK_DISK, SEVERITY_WARNING, self_id,
                                       .since_ms = monitor->disk_waits_ms},
                     "The disk of %s is slow or stuck: a write has waited for %s.",
                     findings->self.text,
                     shown_time((monitor->now_ms - monitor->disk_waits_ms) * 1000).text);
    if (disk.mean_us >= DISK_NOTABLE_US &&
        (monitor->disk_slow_ms != 0 || (disk.mean_us >= DISK_NOTE_US + monitor_noise_us(monitor) &&
                                        disk.syncs > 2 && !disk.is_mostly_quick)))
        findings_add(findings, &slow,
                     "The disk of %s is slow: a sync takes %s, and should take 10 ms at most.",
                     findings->self.text, shown_time(disk.mean_us).text);
    else if (monitor->disk_slow_ms != 0)
        findings_add(findings, &slow,
                     "The disk of %s is slow at times: %" PRIu64
                     " syncs took more than %u ms within a minute.",
                     findings->self.text, disk.long_syncs, NODE_LONG_SYNC_MS);
}

static void find_in_process(struct findings *findings, uint64_t self_id)
{
    const struct insight *insight = findings->insight;
    const struct monitor *monitor = &insight->monitor;
    uint32_t stalls = occasions_recent(&monitor->stalls, monitor->now_ms);
    char times[24] = "once";
    bool crashes = insight->recent_starts >= insight->recent_stops + STARTS_MANY;

    if ((crashes || insight->recent_starts >= CLEAN_STARTS_MANY) &&
        monitor->now_ms - insight->started_ms < MONITOR_RECENT_MS)
        findings_add(findings,
                     &(struct finding){"restarts", "`decree events` shows how each run ended.",
                                       crashes ? SEVERITY_WARNING : SEVERITY_NOTICE,
                                       .subject = self_id},
                     "%s has started %u times within ten minutes.", findings->self.text,
                     insight->recent_starts);
    if (stalls > 1)
        (void)snprintf(times, sizeof(times), "%u times", stalls);
    if (monitor_host_is_busy(monitor))
        findings_add(
            findings,
            &(struct finding){
                "host_busy",
                "If requests are too slow, raise its CPU limit, or move other work off its host.",
                SEVERITY_NOTICE, .subject = self_id},
            "%s lacks CPU time: it often waits for a processor.", findings->self.text);
    if (monitor_paused_percent(monitor) > 0 && !monitor_host_is_busy(monitor))
        findings_add(findings,
                     &(struct finding){"paused", CHECK_HOST, SEVERITY_WARNING, .subject = self_id},
                     "%s stalls again and again: its process is held up for at least %" PRIu64
                     " %% of the time.",
                     findings->self.text, monitor_paused_percent(monitor));
    else if (stalls > 0)
        findings_add(findings,
                     &(struct finding){"stalled", CHECK_HOST,
                                       stalls > 1 ? SEVERITY_WARNING : SEVERITY_NOTICE, self_id,
                                       .since_ms = monitor->stalls.series_ms},
                     "%s has stalled %s within three minutes, %sfor %s.", findings->self.text,
                     times, stalls > 1 ? "last " : "",
                     shown_time(monitor->stall_length_ms * 1000).text);
}

static void find_trouble(struct findings *findings, struct backend *backend,
                         const struct backend_status *status)
{
    const char *outage = services_outage(findings->insight->services);
    const char *danger = services_danger(findings->insight->services);

    if (outage != NULL)
        findings_add(findings,
                     &(struct finding){"outage",
                                       "Start or fix the server that answers these calls.",
                                       SEVERITY_CRITICAL, .subject = backend->member_id},
                     "Calls to %s fail: %s.", findings->self.text, outage);
    if (danger != NULL)
        findings_add(findings,
                     &(struct finding){"danger", "Stop the other server, and keep its folders.",
                                       .severity = SEVERITY_CRITICAL},
                     "Writes may be lost: %s.", danger);
    if (status->trouble != NULL && status->trouble != status->stall)
        findings_add(findings,
                     &(struct finding){"trouble", "The member's log has more.", SEVERITY_WARNING,
                                       .subject = backend->member_id},
                     "%s reports: %s.", findings->self.text,
                     findings->audience == AUDIENCE_STRANGER ? "a problem, which users may read"
                                                             : status->trouble);
    if (member_memory_is_full(backend->memory))
        findings_add(
            findings,
            &(struct finding){
                "memory_full",
                "Delete keys and run `decree compact --all`, or raise its limit. `decree du` "
                "shows where the keys are.",
                SEVERITY_CRITICAL, .subject = backend->member_id},
            "%s refuses writes, because its memory is full.", findings->self.text);
}

/* The reasons of a log that stands still have findings of their own, with the same names. */
static void find_waiting_writes(struct findings *findings, uint64_t self_id,
                                const struct backend_status *status)
{
    enum write_reason reason = status->write_reason;

    if (reason == WRITE_ADMITTED || status->leader_id == 0 ||
        (reason >= WRITE_FOR_DISK_STUCK && reason <= WRITE_FOR_UNDECIDED))
        return;
    findings_add(findings,
                 &(struct finding){"writes_wait",
                                   "If that lasts, look for the cause in the other findings.",
                                   SEVERITY_WARNING, .subject = self_id},
                 "Writes through %s wait (%s): %s.", findings->self.text,
                 write_reason_row(reason)->name, write_reason_row(reason)->text);
}

/* ---- the store ---- */

static void find_in_store(struct findings *findings, struct backend *backend,
                          const struct backend_status *status)
{
    bool is_full = kv_has_alarm(backend->ops->kv(backend), ALARM_NOSPACE);
    uint64_t quota = status->storage_quota_bytes > 0 ? (uint64_t)status->storage_quota_bytes : 0;
    bool is_near = quota > 0 && status->storage_in_use_bytes >= quota / 5 * 4;
    char culprit[GROWTH_TEXT_BYTES + 1] = "", cause[SHOWN_BYTES] = "";

    if (findings->audience == AUDIENCE_ROOT && (is_full || is_near) &&
        growth_name_culprit(&findings->insight->growth, culprit + 1))
        culprit[0] = ' ';
    if (is_near)
        (void)snprintf(cause, sizeof(cause), ", and a write did not fit into its quota of %.16s",
                       shown_size(quota).text);
    if (is_full)
        findings_add(
            findings,
            &(struct finding){"alarm",
                              findings->insight->growth.has_shrunk
                                  ? "Run `decree alarm disarm`."
                                  : "`decree du` shows what fills it. Delete keys, and run "
                                    "`decree compact --all`, which includes `decree alarm disarm`.",
                              SEVERITY_CRITICAL, .subject = ALARM_NOSPACE},
            "Writes fail with the alarm NOSPACE; the store holds %s%s.%s",
            shown_size(status->storage_in_use_bytes).text, cause, culprit);
    else if (is_near)
        findings_add(findings,
                     &(struct finding){"quota_near", "`decree du` shows what fills it.",
                                       .severity = SEVERITY_WARNING},
                     "The store holds %s of its quota of %s.%s",
                     shown_size(status->storage_in_use_bytes).text, shown_size(quota).text,
                     culprit);
    if (kv_has_alarm(backend->ops->kv(backend), ALARM_CORRUPT))
        findings_add(findings,
                     &(struct finding){"alarm", "`decree hash --cluster` compares the members.",
                                       SEVERITY_CRITICAL, .subject = ALARM_CORRUPT},
                     "All changes fail with the alarm CORRUPT.");
}

void findings_judge(struct insight *insight, enum audience audience, bool with_watchers)
{
    struct findings *findings = &insight->findings;
    struct backend *backend = insight->services->backend;
    const struct roster *roster = backend->ops->roster(backend);
    uint32_t leaders = occasions_recent(&insight->monitor.leaders, insight->monitor.now_ms);
    struct backend_status status;

    backend->ops->status(backend, &status);
    findings->insight = insight;
    findings->audience = audience;
    findings->self = insight_member_name(backend, backend->member_id, audience);
    findings->count = 0;
    if (status.lost_file != NULL) { /* All else that this member sees follows from its silence. */
        findings_add(findings,
                     &(struct finding){"file_lost", LOST_FILE_ADVICE, SEVERITY_CRITICAL,
                                       .subject = backend->member_id},
                     "%s votes no more: %s.", findings->self.text,
                     audience == AUDIENCE_STRANGER ? "a file is lost" : status.lost_file);
        return;
    }
    find_no_quorum(findings, backend, &status);
    find_in_store(findings, backend, &status);
    find_no_room(findings, backend->member_id, &status);
    find_trouble(findings, backend, &status);
    find_waiting_writes(findings, backend->member_id, &status);
    findings_of_log(findings);
    if (!status.is_disk_full)
        find_in_disk(findings, backend->member_id);
    find_in_process(findings, backend->member_id);
    for (uint32_t i = 0; roster != NULL && i < roster->count; i++)
        find_in_peer(findings, &roster->members[i], &status);
    if (leaders >= LEADERS_MANY)
        findings_add(
            findings,
            &(struct finding){
                "leader_changes",
                SEE_EVENTS
                " A change by `decree move-leader` counts too if the former leader has restarted, or gives no answer.",
                SEVERITY_WARNING, .since_ms = insight->monitor.leaders.series_ms},
            "The leader has changed %u times within three minutes.", leaders);
    findings_of_upkeep(findings, &status);
    findings_end_episodes(insight);
    findings_of_calls(findings);
    if (audience != AUDIENCE_ROOT)
        return;
    findings_of_growth(findings, &status);
    findings_of_clients(findings, with_watchers);
}
