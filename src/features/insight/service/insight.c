/* SPDX-License-Identifier: MIT */
/* insight.c -- monitors a member's load, the growth of its store, its links and its disk, for
 * decree.v1.Insight. New findings go to the log and to the history of events (event_log.h). All
 * this takes less than a MiB.
 *
 * An idle member must not write to its disk. So the history's metrics are written only when an
 * event or the journal is written too, and no event is recorded when a load ends.
 */
#include <inttypes.h>
#include <stdio.h>

#include "arithmetic.h"
#include "byte_order.h"
#include "checksum.h"
#include "grpc_counters.h"
#include "grpc_meter.h"
#include "insight_inside.h"
#include "request_keys.h"
#include "rights.h"
#include "watch_hub.h"

/* Findings are computed at this interval, or at each tick during an alarm. */
#define JUDGE_MS 1000u
/* A finding that disappears and returns within this time does not count as new. */
#define FORGET_MS 30000u
/* Findings of one kind are logged at most once in this time. */
#define RECORD_MS 10000u
#define LARGE_DELETION_KEYS 100u
/* Starts of the member within this time count as recent. */
#define STARTS_MS 600000u

static void insight_record(struct insight *insight, const struct event_log_news *news)
{
    uint64_t at_ms = etcd_wall_ms(insight->services->ports);

    event_log_add(insight_lock(insight), at_ms, news);
    insight_unlock(insight);
}

/* ---- large deletions ---- */

/* Records an event if a call has deleted many keys. The event names the client and the first
 * key, unless the client has already left. Its subject is the revision. That keeps two deletions
 * apart, because the history merges events that have the same subject. */
static void insight_note_deletion(const struct grpc_call *call, int64_t revision, uint64_t keys)
{
    struct insight *insight = insight_of(call_services(call));
    char subject[24], text[4 * SHOWN_BYTES];
    struct kv_bytes request = {0};
    struct shown user, key = {""};
    const char *client;

    if (keys < LARGE_DELETION_KEYS)
        return;
    client = grpc_call_peer(call)->address;
    user = load_user_of(call);
    if (client[0] != '\0')
        request.size = grpc_request_head(call, &request.data);
    if (request.size > 0)
        request = request_keys_deleted(call_method(call)->keys, request);
    if (request.size > 0)
        key = shown_bytes(request.data, request.size);
    (void)snprintf(subject, sizeof(subject), "%" PRId64, revision);
    (void)snprintf(text, sizeof(text),
                   "%s%s%s has deleted %" PRIu64 " keys at revision %" PRId64 ", with %s%s%s%s.",
                   client[0] != '\0' ? client : "A client that has gone",
                   user.text[0] != '\0' ? " as user " : "", user.text, keys, revision,
                   strrchr(call_method(call)->path, '/') + 1, request.size > 0 ? " from \"" : "",
                   key.text, request.size > 0 ? "\"" : "");
    insight_record(insight,
                   &(struct event_log_news){DECREE_LOG_INFO, "large_deletion", subject, text});
    log_info(insight->meter.logger, "large_deletion",
             "keys=%" PRIu64 " revision=%" PRId64 " client=\"%s\" user=\"%s\" key=\"%s\"", keys,
             revision, client, user.text, key.text);
}

/* ---- links, disk and leaders ---- */

/* Call this when a slow disk has recovered. Returns true if the recovery should be recorded as an
 * event, which is so only if the slowness was recorded too. In that case the finding disk_slow is
 * also forgotten, so that it counts as new if it returns. */
static bool insight_end_slow_disk(struct insight *insight)
{
    const struct event_log *event_log = insight_lock(insight);
    bool was_recorded = event_log_is_open(event_log, "disk_slow", "disk_recovered") ||
                        event_log_is_open(event_log, "disk_stuck", "disk_recovered");

    insight_unlock(insight);
    for (size_t i = 0; i < FINDINGS_MAX && was_recorded; i++)
        if (insight->known[i].kind != NULL && strcmp(insight->known[i].kind, "disk_slow") == 0)
            insight->known[i].kind = NULL;
    return was_recorded;
}

static void insight_on_change(void *context, enum monitor_change change, uint32_t seat, uint64_t ms)
{
    static const struct {
        const char *kind, *words;
        bool is_bad, has_time;
    } ROWS[] = {
        [MONITOR_PEER_LOST] = {"peer_lost", "does not answer", true, false},
        [MONITOR_PEER_BACK] = {"peer_back", "answers again, after ", false, true},
        [MONITOR_LINK_REPLACED] =
            {"link_replaced", "answers heartbeats but no commands, so the connection is replaced",
             true, false},
        [MONITOR_QUORUM_LOST] = {"quorum_lost", "has no quorum", true, false},
        [MONITOR_QUORUM_BACK] = {"quorum_back", "has a quorum again, after ", false, true},
        [MONITOR_LEADER_LOST] = {"leader_lost", "has lost its leader", true, false},
        [MONITOR_DISK_RECOVERED] = {"disk_recovered", "has a quick disk again, after ", false,
                                    true},
        [MONITOR_STALLED] = {"stalled", "has stalled for ", true, true},
    };
    struct insight *insight = context;
    struct backend *backend = insight->services->backend;
    const struct roster_member *peer = seat == 0 ? NULL
                                                 : roster_find(backend->ops->roster(backend),
                                                               insight->monitor.peers[seat].id);
    struct shown name = insight_member_name(
        backend, peer != NULL ? peer->public_id : backend->member_id, AUDIENCE_ROOT);
    char text[EVENT_LOG_TEXT_BYTES];

    if (change == MONITOR_DISK_RECOVERED && !insight_end_slow_disk(insight))
        return;
    (void)snprintf(text, sizeof(text), "%s %s%.16s.", name.text, ROWS[change].words,
                   ROWS[change].has_time ? shown_time(ms * 1000).text : "");
    insight_record(insight,
                   &(struct event_log_news){ROWS[change].is_bad ? DECREE_LOG_WARN : DECREE_LOG_INFO,
                                            ROWS[change].kind, name.text, text});
}

static void insight_note_move(const struct services *services)
{
    struct insight *insight = insight_of(services);
    struct backend_status status;

    services->backend->ops->status(services->backend, &status);
    insight->moved_rounds[insight->moves++ % OCCASIONS_MAX] = status.term;
}

static void read_for_monitor(struct insight *insight, const struct backend_status *status)
{
    struct backend *backend = insight->services->backend;
    const struct roster *roster = backend->ops->roster(backend);
    const struct event_log *event_log;
    struct monitor_reading reading = {.now_ms = tasks_now_ms(insight->services->tasks),
                                      .due_ms = insight->tick_due_ms,
                                      .round = status->term,
                                      .has_leader = status->leader_id != 0,
                                      .has_quorum = insight_quorum(insight, status).can_serve,
                                      .is_disk_low = status->is_disk_low,
                                      .is_disk_full = status->is_disk_full};

    if (roster == NULL || !insight->port.read_node(backend, &reading.node))
        return;
    if (insight->port.cpu_waited_ms != NULL && reading.now_ms >= reading.due_ms + MONITOR_DELAY_MS)
        reading.cpu_waited_ms = insight->port.cpu_waited_ms();
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        struct engine_progress progress = backend->ops->progress(backend, member->id);

        if (member->public_id == backend->member_id ||
            (member->flags & (ROSTER_REMOVED | ROSTER_REPLACED)) != 0)
            continue;
        reading.peers[roster_seat(member->id)] = member->id;
        reading.runs[roster_seat(member->id)] = progress.run;
        reading.applied[roster_seat(member->id)] = progress.applied;
        if (progress.heard)
            reading.heard |= roster_seat_bit(member->id);
    }
    event_log = insight_lock(insight);
    memcpy(reading.link_breaks, event_log->link_breaks, sizeof(reading.link_breaks));
    memcpy(reading.link_replacements, event_log->link_replacements,
           sizeof(reading.link_replacements));
    insight_unlock(insight);
    monitor_take(&insight->monitor, &reading);
}

/* ---- figures ---- */

/* Returns the member's counters since its start, indexed by enum figure. */
static struct figures read_sums(const struct insight *insight)
{
    const struct grpc_method_counters *method;
    struct figures sums = {{[FIGURE_SLOW_REQUESTS] = insight->meter.slow_count,
                            [FIGURE_RECEIVED_BYTES] = insight->meter.sums.of[LOAD_RECEIVED],
                            [FIGURE_SENT_BYTES] = insight->meter.sums.of[LOAD_SENT],
                            [FIGURE_SYNCS] = insight->monitor.last.syncs,
                            [FIGURE_SYNC_US] = insight->monitor.last.sync_ns / 1000}};

    for (size_t i = 0; (method = grpc_method_counters(insight->calls, i)) != NULL; i++) {
        if (method_table[i].metric != METHOD_READS && method_table[i].metric != METHOD_WRITES)
            continue;
        sums.of[method_table[i].metric == METHOD_READS ? FIGURE_READS : FIGURE_WRITES] +=
            method->started;
        sums.of[FIGURE_FAILURES] += method->handled[GRPC_CANCELLED] +
                                    method->handled[GRPC_DEADLINE_EXCEEDED] +
                                    method->handled[GRPC_UNAVAILABLE];
    }
    return sums;
}

static void end_figures(struct insight *insight, const struct backend_status *status,
                        uint64_t now_ms)
{
    struct backend *backend = insight->services->backend;
    struct figures sums = read_sums(insight), *figures = &insight->figures;
    struct kv_stats stats;

    kv_stats(backend->ops->kv(backend), &stats);
    for (size_t i = 0; i < FIGURES; i++)
        figures->of[i] += sums.of[i] - insight->sums.of[i];
    figures->of[FIGURE_SYNC_US] /= figures->of[FIGURE_SYNCS] + (figures->of[FIGURE_SYNCS] == 0);
    figures->of[FIGURE_ENDED_AT_MS] = insight_wall_ms(insight, now_ms);
    figures->of[FIGURE_MS] = now_ms - insight->figures_ms;
    figures->of[FIGURE_STORE_BYTES] = status->storage_in_use_bytes;
    figures->of[FIGURE_KEYS] = stats.keys;
    event_log_add_figures(insight_lock(insight), figures);
    insight_unlock(insight);
    *figures = (struct figures){{0}};
    insight->sums = sums;
    insight->figures_ms = now_ms;
}

static void gather_figures(struct insight *insight, const struct backend_status *status,
                           uint64_t passed_ms)
{
    uint64_t *of = insight->figures.of, now_ms = insight->meter.now_ms, lost = 0;

    for (size_t i = 0; i < ROSTER_SEATS; i++) {
        const struct monitored_peer *peer = &insight->monitor.peers[i];

        lost += peer->id != 0 && !peer->is_heard;
        if (peer->round_trip_us > of[FIGURE_ROUND_TRIP_US])
            of[FIGURE_ROUND_TRIP_US] = peer->round_trip_us;
    }
    of[FIGURE_PEERS_LOST] = lost > of[FIGURE_PEERS_LOST] ? lost : of[FIGURE_PEERS_LOST];
    of[FIGURE_LEADERLESS_MS] += status->leader_id == 0 ? passed_ms : 0;
    if (now_ms - insight->figures_ms >= FIGURES_MS)
        end_figures(insight, status, now_ms);
    if (status->applied != insight->applied) {
        struct event_log *event_log = insight_lock(insight);

        event_log->is_due = event_log->changed_pages != 0;
        insight_unlock(insight);
    }
    insight->applied = status->applied;
}

/* Updates the counts of failed calls for each method. The calls of the diagnostic tools are left out, because their
 * failures are no client's trouble. */
static void follow_calls(struct insight *insight, uint64_t now_ms)
{
    const struct grpc_method_counters *method;

    for (size_t i = 0; (method = grpc_method_counters(insight->calls, i)) != NULL; i++)
        if (!method_table[i].observes && method->started > 0)
            call_failures_take(&insight->failures[i], method, method_table[i].stream != NULL,
                               now_ms);
}

/* ---- findings that begin ---- */

/* Returns true if the finding should become an event of `decree events`. */
static bool is_recorded(const struct insight *insight, const struct finding *finding)
{
    if (strcmp(finding->kind, "alarm") == 0)
        return finding->subject != ALARM_NOSPACE || insight->growth.has_scanned;
    return finding->severity >= SEVERITY_WARNING &&
           (findings_are_logged(finding->kind) || strcmp(finding->kind, "certificate") == 0 ||
            strcmp(finding->kind, "logged") == 0);
}

/* Returns the entry that remembers this finding, or NULL if there is no room for a new one. */
static struct known_finding *know_finding(struct insight *insight, const struct finding *finding,
                                          uint64_t now_ms)
{
    struct known_finding *unused = NULL;

    for (size_t i = 0; i < FINDINGS_MAX; i++) {
        struct known_finding *known = &insight->known[i];

        if (known->kind == NULL)
            unused = known;
        else if (strcmp(known->kind, finding->kind) == 0 && known->subject == finding->subject &&
                 known->other == finding->other)
            return known;
    }
    if (unused != NULL)
        *unused = (struct known_finding){finding->kind, finding->subject, finding->other,
                                         .since_ms = now_ms};
    return unused;
}

/* Returns true unless a finding of this kind was logged within RECORD_MS. The rate is limited, because clients can cause
 * findings. */
static bool may_record(const struct insight *insight, const char *kind, uint64_t now_ms)
{
    for (size_t i = 0; i < FINDINGS_MAX; i++) {
        const struct known_finding *known = &insight->known[i];

        if (known->kind != NULL && known->recorded_ms != 0 &&
            now_ms - known->recorded_ms < RECORD_MS && strcmp(known->kind, kind) == 0)
            return false;
    }
    return true;
}

static void record_finding(struct insight *insight, const struct finding *finding)
{
    enum decree_log_level level = finding->severity == SEVERITY_CRITICAL ? DECREE_LOG_ERROR
                                                                         : DECREE_LOG_WARN;
    char subject[FINDING_KEY_BYTES], text[FINDING_TEXT_BYTES];

    (void)snprintf(subject, sizeof(subject), "%" PRIx64 "-%" PRIx64, finding->subject,
                   finding->other);
    insight_record(insight, &(struct event_log_news){level, finding->kind, subject, finding->text});
    if (!findings_are_logged(finding->kind)) /* The log has a line already. */
        return;
    memcpy(text, finding->text, sizeof(text));
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;)
        *quote = '\''; /* a double quote would end reason="..." in the log */
    logger_write(insight->logger, level, finding->kind, "reason=\"%s\" hint=\"%s\"", text,
                 finding->advice);
}

static void follow_findings(struct insight *insight, uint64_t now_ms)
{
    for (size_t i = 0; i < FINDINGS_MAX; i++) {
        struct known_finding *known = &insight->known[i];

        if (known->kind != NULL && (now_ms - known->seen_ms > FORGET_MS ||
                                    (!insight->has_alarm && strcmp(known->kind, "alarm") == 0)))
            known->kind = NULL;
    }
    findings_judge(insight, AUDIENCE_ROOT, false);
    for (size_t i = 0; i < insight->findings.count; i++) {
        const struct finding *finding = &insight->findings.list[i];
        struct known_finding *known = know_finding(insight, finding, now_ms);

        if (known == NULL)
            continue;
        known->seen_ms = now_ms;
        if (known->since_ms == 0)
            known->since_ms = now_ms;
        if (known->recorded_ms == 0 && is_recorded(insight, finding) &&
            may_record(insight, finding->kind, now_ms)) {
            known->recorded_ms = now_ms;
            record_finding(insight, finding);
        }
    }
}

/* Updates insight->has_alarm. Returns true if the first alarm was raised, or the last one was
 * disarmed. */
static bool follow_alarms(struct insight *insight)
{
    struct backend *backend = insight->services->backend;
    bool had_alarm = insight->has_alarm;
    size_t count;

    (void)kv_alarms(backend->ops->kv(backend), &count);
    insight->has_alarm = count > 0;
    if (had_alarm && count == 0)
        insight_record(insight, &(struct event_log_news){DECREE_LOG_INFO, "alarm_disarmed", "",
                                                         "The alarms are disarmed."});
    return had_alarm != insight->has_alarm;
}

/* ---- ticks ---- */

static void follow_watches(struct insight *insight, uint64_t now_ms)
{
    struct watch_stats stats;

    if (now_ms - insight->watches_ms < PERIOD_MS)
        return;
    watch_hub_stats(insight->services->watch_hub, &stats);
    /* A rise must exceed 1 %, which the coming and going of clients rarely does for long. */
    insight->watch_rises = stats.watchers > insight->watches + insight->watches / 100
                               ? insight->watch_rises + 1
                               : 0;
    insight->watches = stats.watchers;
    insight->watches_ms = now_ms;
}

/* Counts the recent starts or stops. A stop after a failure has a subject, and is left out. */
static uint32_t count_recent(const struct insight *insight, const char *kind)
{
    const struct event_log *event_log = insight_lock(insight);
    uint64_t now_ms = etcd_wall_ms(insight->services->ports);
    uint32_t count = 0;

    for (size_t i = 0; i < EVENT_LOG_PLACES; i++) {
        const struct event_log_entry *event = &event_log->events[i];

        if (event->number != 0 && strcmp(event->kind, kind) == 0 && event->subject[0] == '\0' &&
            now_ms - event->last_at_ms <
                STARTS_MS) /* Merged starts are at most five minutes apart. */
            count += now_ms - event->first_at_ms < STARTS_MS || event->count < 3 ? event->count : 3;
    }
    insight_unlock(insight);
    return count;
}

/* Returns how far the leader has got, for growth_follow_cluster(). */
static uint64_t read_cluster_slot(struct backend *backend, const struct backend_status *status)
{
    const struct roster_member *leader = backend_find_member(backend, status->leader_id);
    struct engine_progress progress = {};

    if (leader != nullptr)
        progress = backend->ops->progress(backend, leader->id);
    return progress.heard ? max_u64(progress.applied, status->decided) : GROWTH_SLOT_UNKNOWN;
}

void insight_take_reading(struct insight *insight)
{
    struct backend *backend = insight->services->backend;
    uint64_t now_ms = tasks_now_ms(insight->services->tasks);
    uint64_t passed_ms = now_ms - insight->meter.now_ms;
    struct backend_status status;

    if (insight->first_reading_ms == 0) {
        insight->first_reading_ms = now_ms;
        insight->recent_starts = count_recent(insight, "started");
        insight->recent_stops = count_recent(insight, "stopped");
    }
    recent_warnings_tick(&insight_lock(insight)->warnings, now_ms);
    insight_unlock(insight);
    backend->ops->status(backend, &status);
    load_meter_tick(&insight->meter, now_ms);
    growth_follow_cluster(&insight->growth, status.applied, read_cluster_slot(backend, &status));
    growth_tick(&insight->growth, kv_has_alarm(backend->ops->kv(backend), ALARM_NOSPACE));
    read_for_monitor(insight, &status);
    follow_calls(insight, now_ms);
    follow_watches(insight, now_ms);
    gather_figures(insight, &status, passed_ms);
    if (follow_alarms(insight) || now_ms - insight->judged_ms >= JUDGE_MS ||
        (insight->has_alarm && now_ms - insight->judged_ms >= MONITOR_TICK_MS)) {
        insight->judged_ms = now_ms;
        follow_findings(insight, now_ms);
    }
}

static void insight_on_tick(struct task *task)
{
    struct insight *insight = list_owner(task, struct insight, tick);
    uint64_t now_ms = tasks_now_ms(insight->services->tasks), wait_ms = MONITOR_TICK_MS;

    if (insight->port.varies_ticks)
        wait_ms = MONITOR_TICK_MS / 2 +
                  checksum(&(uint64_t){little_endian(now_ms)}, sizeof(uint64_t), 0) %
                      MONITOR_TICK_MS;
    tasks_add_in(insight->services->tasks, task, wait_ms);
    insight_take_reading(insight);
    insight->tick_due_ms = task->latest_ms;
}

/* ---- opening ---- */

/* If a lack of disk space has caused the error NOSPACE, this writes a hint that says so, and
 * returns true. The hint names no prefix as the cause, because other programs may have filled
 * the disk. Only root learns the size of the store. */
static bool hint_at_disk(struct backend *backend, bool is_root, char ret_hint[GRPC_HINT_BYTES])
{
    struct backend_status status;
    char size[40] = "";

    backend->ops->status(backend, &status);
    if ((!status.is_disk_low && !status.is_disk_full) ||
        kv_has_alarm(backend->ops->kv(backend), ALARM_NOSPACE))
        return false;
    if (is_root)
        (void)snprintf(size, sizeof(size), " Its store holds %.16s.",
                       shown_size(status.storage_in_use_bytes).text);
    (void)snprintf(
        ret_hint, GRPC_HINT_BYTES,
        "The disk of this member is nearly full.%s Members with more room may still take writes.",
        size);
    return true;
}

/* Supplies a hint on the cause of the error NOSPACE. The cause cannot go into the error's text,
 * because clients recognize the error by that exact text. Every caller learns of a full disk, so
 * that it can try another member. Only root learns which prefix has grown. */
static bool insight_hint(const struct grpc_call *call, const char *text,
                         char ret_hint[GRPC_HINT_BYTES])
{
    bool is_root;

    _Static_assert(GROWTH_TEXT_BYTES <= GRPC_HINT_BYTES, "a hint has room for the sentence");
    if (strcmp(text, etcd_error_text(ETCD_NO_SPACE)) != 0)
        return false;
    is_root = rights_on_root(call) == ETCD_OK;
    return hint_at_disk(call_services(call)->backend, is_root, ret_hint) ||
           (is_root && growth_name_culprit(&insight_of(call_services(call))->growth, ret_hint));
}

/* Creates the service's state. Returns NULL when out of memory. */
static struct insight *insight_new(const struct services *services, struct grpc_server *calls,
                                   const struct insight_port *port, const struct logger *logger)
{
    uint64_t now_ms = tasks_now_ms(services->tasks);
    struct insight *insight;
    size_t methods = 0;

    while (method_table[methods].path != NULL)
        methods++;
    insight = calloc(1, sizeof(*insight) + methods * sizeof(insight->failures[0]));
    if (insight != NULL && port->lock == NULL)
        insight->own_event_log = calloc(1, sizeof(*insight->own_event_log));
    if (insight == NULL || (port->lock == NULL && insight->own_event_log == NULL)) {
        free(insight);
        return NULL;
    }
    insight->services = services;
    insight->calls = calls;
    insight->port = *port;
    insight->logger = logger;
    insight->started_ms = insight->figures_ms = now_ms;
    insight->monitor.on_change = insight_on_change;
    insight->monitor.context = insight;
    monitor_init(&insight->monitor, services->settings->heartbeat_ms,
                 services->settings->election_ms);
    load_meter_init(&insight->meter, services->settings, logger, now_ms);
    growth_init(&insight->growth, services->backend, services->tasks,
                services->settings->quota_bytes);
    grpc_set_meter(calls, &(struct grpc_meter){&insight->meter, load_meter_count, insight_hint});
    task_init(&insight->tick, insight_on_tick, NULL);
    tasks_add(services->tasks, &insight->tick);
    return insight;
}

static void insight_free(void *context)
{
    struct insight *insight = context;

    assert(insight->scans == 0 && !task_is_queued(&insight->tick));
    growth_release(&insight->growth);
    free(insight->own_event_log);
    free(insight);
}

/* Returns how often the link to this member has broken, that is, its connection has ended or the
 * member has been silent long enough to count as lost. */
static uint64_t insight_link_breaks(const struct services *services, uint64_t member_id)
{
    const struct insight *insight = insight_of(services);
    const struct roster_member *member = backend_find_member(services->backend, member_id);
    const struct monitored_peer *peer = member != NULL
                                            ? &insight->monitor.peers[roster_seat(member->id)]
                                            : NULL;

    return peer != NULL && peer->id == member->id ? peer->breaks.count : 0;
}

static uint64_t insight_slow_requests(const struct services *services)
{
    return insight_of(services)->meter.slow_count;
}

static int insight_open(const struct service_parts *parts, void **ret_insight)
{
    if (parts->port == NULL)
        return 0;
    *ret_insight = insight_new(parts->services, parts->calls, parts->port, parts->logger);
    if (*ret_insight == NULL)
        return DECREE_NOMEM;
    parts->hooks->on_deletion = insight_note_deletion;
    parts->hooks->on_lead_moved = insight_note_move;
    parts->hooks->slow_requests = insight_slow_requests;
    parts->hooks->link_breaks = insight_link_breaks;
    return 0;
}

const struct service_feature insight_services = {.open = insight_open, .free = insight_free};
