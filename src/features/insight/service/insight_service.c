/* SPDX-License-Identifier: MIT */
/* insight_service.c -- answers the calls of decree.v1.Insight, except Login. Answers are written field by field, with the
 * numbers of insight.proto.
 */
#include <inttypes.h>
#include <stdio.h>

#include <decree/version.h>

#include "async_call.h"
#include "auth_state.h"
#include "insight.pb-c.h"
#include "insight_inside.h"
#include "insight_methods.h"
#include "judgement.h"
#include "kv_messages.h"
#include "kv_propose.h"
#include "publisher.h"
#include "rights.h"
#include "watch_lag.h"

METHODS_DECLARE(INSIGHT_METHODS)

#define LOAD_SECONDS_DEFAULT 10u
/* Answers leave out metrics that are older than this. */
#define FIGURES_KEPT_MS 3600000u
#define SCANS_MAX 8u
#define DEPTH_DEFAULT 3u
#define LIMIT_DEFAULT 30u
#define PREFIX_BYTES_MAX 65536u
/* The method Judge accepts at most this many findings in one diagnosis. */
#define JUDGED_FINDINGS_MAX 64u
#define JUDGED_BYTES_MAX 524288u

static void bytes_write(struct byte_buffer *out, uint32_t field, const void *data, size_t size)
{
    size_t begun;

    if (size == 0)
        return;
    begun = message_begin(out, field);
    byte_buffer_append(out, data, size);
    message_end(out, begun);
}

static void text_write(struct byte_buffer *out, uint32_t field, const char *text)
{
    bytes_write(out, field, text, strlen(text));
}

/* Returns the decoded request, or NULL if the call has been answered with an error. */
static const void *insight_request(struct grpc_call *call,
                                   const ProtobufCMessageDescriptor *descriptor,
                                   const uint8_t *message, size_t size)
{
    if (insight_of(call_services(call)) != NULL)
        return grpc_decode(call, descriptor, message, size);
    grpc_fail(call, GRPC_UNIMPLEMENTED, "decree: this member does not have the service Insight");
    return NULL;
}

/* Returns true if the call's token comes from a login that a member has checked alone, without a
 * quorum. Such a login may have used an outdated password. The answer must then not reveal even
 * the names of keys. */
static bool login_may_be_stale(const struct grpc_call *call)
{
    struct kv_bytes token;
    struct caller caller;

    token.size = grpc_call_token(call, &token.data);
    return !call_settings(call)->stale_logins &&
           auth_tokens_verify_alone(&call_services(call)->auth->tokens, token, &caller);
}

/* Decides how much the caller may see. Without authentication, every caller counts as root. The
 * exception is a member that is rebuilding its store: it passes through old states, in which
 * authentication may still have been off. */
static enum audience audience_of(const struct grpc_call *call)
{
    if (!kv_auth_is_enabled(call_kv(call)))
        return rights_barrier_is_rebuilding(call_backend(call)) ? AUDIENCE_USER : AUDIENCE_ROOT;
    if (rights_on_root(call) == ETCD_OK)
        return login_may_be_stale(call) ? AUDIENCE_USER : AUDIENCE_ROOT;
    return rights_on_user(call) == ETCD_OK ? AUDIENCE_USER : AUDIENCE_STRANGER;
}

static uint64_t quota_of(const struct backend_status *status)
{
    return status->storage_quota_bytes > 0 ? (uint64_t)status->storage_quota_bytes : 0;
}

/* ---- Diagnose ---- */

static void quorum_write(struct byte_buffer *out, const struct insight *insight,
                         struct quorum_view quorum)
{
    size_t begun = message_begin(out, 8);
    char text[2 * SHOWN_BYTES];

    quorum_describe(quorum, insight->findings.self.text, text, sizeof(text));
    number_write(out, 1, quorum.voters);
    number_write(out, 2, quorum.running);
    number_write(out, 3, quorum.needed);
    number_write(out, 4, quorum.survives);
    text_write(out, 5, text);
    number_write(out, 6, quorum.needed_by_leader);
    number_write(out, 7, insight_wall_ms(insight, insight->monitor.decided_ms));
    message_end(out, begun);
}

static void member_view_write(struct byte_buffer *out, const struct insight *insight,
                              const struct roster_member *member,
                              const struct backend_status *status, enum audience audience)
{
    struct backend *backend = insight->services->backend;
    const struct kv_member *published = publisher_find(backend->ops->kv(backend),
                                                       member->public_id);
    const struct monitored_peer *peer = &insight->monitor.peers[roster_seat(member->id)];
    struct engine_progress progress = backend->ops->progress(backend, member->id);
    size_t begun = message_begin(out, 9);

    number_write(out, 1, member->public_id);
    text_write(out, 2, insight_member_name(backend, member->public_id, audience).text);
    for (size_t i = 0;
         audience != AUDIENCE_STRANGER && published != NULL && i < published->url_count; i++)
        bytes_write(out, 3, published->urls[i].data, published->urls[i].size);
    number_write(out, 4, (member->flags & ROSTER_VOTER) != 0);
    number_write(out, 5, progress.heard);
    number_write(out, 6,
                 insight_wall_ms(insight, peer->id != 0 ? peer->since_ms : insight->started_ms));
    number_write(out, 7, progress.heard && !peer->is_broken ? peer->round_trip_us : 0);
    number_write(out, 8, insight_is_counted(backend, member));
    number_write(out, 9, insight_is_unfit(insight, member, status));
    number_write(out, 10, audience != AUDIENCE_STRANGER ? progress.run : 0);
    if (peer->id != 0)
        number_write(out, 11, peer->last.is_connected ? CONNECTION_OPEN : CONNECTION_NONE);
    message_end(out, begun);
}

static void finding_write(struct byte_buffer *out, const struct insight *insight,
                          const struct finding *finding)
{
    static const char *const SEVERITIES[] = {[SEVERITY_NOTICE] = "notice",
                                             [SEVERITY_WARNING] = "warning",
                                             [SEVERITY_CRITICAL] = "critical"};
    size_t begun = message_begin(out, 10);
    char key[FINDING_KEY_BYTES];

    (void)snprintf(key, sizeof(key), "%.16s-%" PRIx64 "-%" PRIx64, finding->kind, finding->subject,
                   finding->other);
    text_write(out, 1, finding->kind);
    text_write(out, 2, key);
    text_write(out, 3, SEVERITIES[finding->severity]);
    text_write(out, 4, finding->text);
    text_write(out, 5, finding->advice);
    number_write(out, 6, insight_wall_ms(insight, finding->since_ms));
    number_write(out, 7, finding->peer_id);
    message_end(out, begun);
}

/* Writes what a judgement compares: the identity, the leaders' rounds, the time of the backup, and the settings
 * that should be equal at all members. A text counts up to its first comma, because paths may follow.
 * number_write() has no fields above 15, so protobuf-c writes these. */
static void compared_fields_write(struct byte_buffer *out, struct insight *insight,
                                  uint64_t identity, enum audience audience)
{
    const struct settings *settings = insight->services->settings;
    const struct machine_figures machine = insight_read_machine(insight);
    const struct {
        const char *flag, *text;
        int64_t number;
    } rows[] = {
        {"transport", .text = settings->transport},
        {"heartbeat-ms", .number = settings->heartbeat_ms},
        {"election-ms", .number = settings->election_ms},
        {"quota-backend-bytes", .number = settings->quota_bytes},
        {"max-request-bytes", .number = settings->request_bytes_max},
        {"max-txn-ops", .number = settings->txn_ops_max},
        {"max-concurrent-streams", .number = settings->connection_streams_max},
        {"max-user-requests", .number = settings->user_requests_max},
        {"max-learners", .number = settings->learners_max},
        {"register-versions", .number = settings->register_versions},
        {"auto-compaction-mode", .text = settings->compaction_mode},
        {"auto-compaction-retention", .text = settings->retention},
        {"strict-reconfig-check", .text = settings->strict_changes ? "true" : "false"},
        {"auth-token", .text = settings->auth_token},
        {"auth-token-ttl", .number = settings->token_seconds},
        {"bcrypt-cost", .number = settings->bcrypt_cost},
        {"trusted-ca-file", .text = machine.tls[CERTIFICATE_FOR_CLIENTS].rotation.newest_ca},
        {"peer-trusted-ca-file", .text = machine.tls[CERTIFICATE_FOR_PEERS].rotation.newest_ca},
    };
    enum { COUNT = sizeof(rows) / sizeof(rows[0]) };
    Decree__V1__Diagnosis part = DECREE__V1__DIAGNOSIS__INIT;
    Decree__V1__MemberSetting told[COUNT], *list[COUNT];
    struct shown values[COUNT];
    uint64_t rounds[OCCASIONS_MAX];
    uint8_t *dest;

    for (size_t i = 0; i < COUNT; i++) {
        if (rows[i].text != NULL && setting_names_ca(rows[i].flag))
            values[i] = shown_text(rows[i].text);
        else if (rows[i].text != NULL)
            values[i] = shown_bytes(rows[i].text, strcspn(rows[i].text, ","));
        else
            (void)snprintf(values[i].text, SHOWN_BYTES, "%" PRId64, rows[i].number);
        told[i] = (Decree__V1__MemberSetting)DECREE__V1__MEMBER_SETTING__INIT;
        told[i].flag = (char *)(uintptr_t)rows[i].flag;
        told[i].value = values[i].text;
        list[i] = &told[i];
    }
    part.identity = identity;
    part.n_leader_rounds = monitor_leader_rounds(&insight->monitor, rounds);
    part.leader_rounds = rounds;
    part.n_moved_rounds = insight->moves < OCCASIONS_MAX ? (size_t)insight->moves : OCCASIONS_MAX;
    part.moved_rounds = insight->moved_rounds;
    if (audience != AUDIENCE_STRANGER) {
        part.n_settings = COUNT;
        part.settings = list;
        part.backup_at_ms = insight_wall_ms(insight, insight->services->backend->followed_ms);
    }
    dest = byte_buffer_reserve(out, protobuf_c_message_get_packed_size(&part.base));
    if (dest != NULL)
        byte_buffer_grew(out, protobuf_c_message_pack(&part.base, dest));
}

static void diagnosis_reply(struct grpc_call *call)
{
    static const char *const AUDIENCES[] = {
        [AUDIENCE_STRANGER] = "stranger", [AUDIENCE_USER] = "user", [AUDIENCE_ROOT] = "root"};
    struct insight *insight = insight_of(call_services(call));
    struct backend *backend = call_backend(call);
    const struct roster *roster = backend->ops->roster(backend);
    struct byte_buffer *out = grpc_reply_begin(call);
    enum audience audience = audience_of(call);
    struct backend_status status;

    insight_take_reading(insight);
    findings_judge(insight, audience, true);
    backend->ops->status(backend, &status);
    number_write(out, 1, backend->member_id);
    number_write(out, 2, backend->cluster_id);
    number_write(out, 3, status.leader_id);
    text_write(out, 4, AUDIENCES[audience]);
    text_write(out, 5, DECREE_VERSION_STRING);
    number_write(out, 6, etcd_wall_ms(insight->services->ports));
    number_write(out, 7, insight_wall_ms(insight, insight->started_ms));
    quorum_write(out, insight, insight_quorum(insight, &status));
    for (uint32_t i = 0; roster != NULL && i < roster->count; i++)
        if ((roster->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED)) == 0)
            member_view_write(out, insight, &roster->members[i], &status, audience);
    for (size_t i = 0; i < insight->findings.count; i++)
        finding_write(out, insight, &insight->findings.list[i]);
    number_write(out, 11, monitor_disk(&insight->monitor).mean_us);
    number_write(out, 12, monitor_disk(&insight->monitor).syncs);
    number_write(out, 13, status.storage_in_use_bytes);
    number_write(out, 14, quota_of(&status));
    number_write(out, 15, (uint64_t)kv_revision(call_kv(call)));
    compared_fields_write(out, insight, roster != NULL ? roster->identity : 0, audience);
    grpc_reply_end(call);
}

int insight_diagnose_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (insight_request(call, &decree__v1__diagnose_request__descriptor, message, size) != NULL)
        diagnosis_reply(call);
    return 0;
}

/* ---- Judge ---- */

static void member_verdicts_write(struct byte_buffer *out, const struct judgement *judgement)
{
    for (uint32_t i = 0; i < judgement->best->n_members && i < MARGIN_MEMBERS_MAX; i++) {
        size_t begun = message_begin(out, 5);

        number_write(out, 1, judgement->best->members[i]->id);
        text_write(out, 2, judgement_state(judgement, i));
        number_write(out, 3, judgement->failed_disks >> i & 1);
        message_end(out, begun);
    }
}

static void judgement_write(struct byte_buffer *out, const struct judgement *judgement)
{
    size_t begun = message_begin(out, 1);

    number_write(out, 1, judgement->best->quorum->voters);
    number_write(out, 2, judgement->margin.running);
    number_write(out, 3, judgement->best->quorum->needed);
    number_write(out, 4, judgement->margin.survives);
    text_write(out, 5, judgement->text);
    message_end(out, begun);
    text_write(out, 2, judgement->assumption);
    for (size_t i = 0; i < judgement->count; i++) {
        const struct judgement_finding *entry = &judgement->list[i];
        const char *const texts[] = {entry->kind, entry->key, entry->severity, entry->text,
                                     entry->advice};
        size_t outer = message_begin(out, 3), inner = message_begin(out, 1);

        for (uint32_t field = 0; field < sizeof(texts) / sizeof(texts[0]); field++)
            text_write(out, 1 + field, texts[field]);
        number_write(out, 6, entry->since_at_ms);
        message_end(out, inner);
        number_write(out, 2, entry->age_ms);
        message_end(out, outer);
    }
    text_write(out, 4, judgement->stop);
    member_verdicts_write(out, judgement);
}

/* Returns true if the request is within the limits. Anybody may make this call, so its work has to be small. */
static bool judge_request_fits(const Decree__V1__JudgeRequest *request)
{
    for (size_t i = 0; i < request->n_diagnoses; i++)
        if (request->diagnoses[i]->quorum == NULL ||
            request->diagnoses[i]->n_members > MARGIN_MEMBERS_MAX ||
            request->diagnoses[i]->n_leader_rounds > OCCASIONS_MAX ||
            request->diagnoses[i]->n_moved_rounds > OCCASIONS_MAX ||
            request->diagnoses[i]->n_findings > JUDGED_FINDINGS_MAX)
            return false;
    return request->n_diagnoses <= MARGIN_MEMBERS_MAX;
}

int insight_judge_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__JudgeRequest *request = insight_request(
        call, &decree__v1__judge_request__descriptor, message, size);
    struct judgement *judgement;
    struct byte_buffer *out;

    if (request == NULL)
        return 0;
    if (size > JUDGED_BYTES_MAX || !judge_request_fits(request)) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT,
                  "decree: send up to 32 diagnoses, as the members gave them, and up to 512 KiB");
        return 0;
    }
    judgement = malloc(sizeof(*judgement));
    if (judgement == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    judgement_of(judgement, request->diagnoses, request->n_diagnoses);
    out = grpc_reply_begin(call);
    if (judgement->best != NULL)
        judgement_write(out, judgement);
    grpc_reply_end(call);
    free(judgement);
    return 0;
}

/* ---- Probe ---- */

/* Completes a call of Probe, which has proposed a test command. Any result of that command proves
 * that it was decided. */
static void insight_on_probed(struct grpc_call *call, int error, const struct kv_result *)
{
    insight_of(call_services(call))->monitor.probe_ms = 0;
    if (!async_call_resume(call, error))
        return;
    (void)grpc_reply_begin(call);
    grpc_reply_end(call);
}

/* Answers the method Probe, which tests that the cluster decides commands. The test command
 * revokes the lease 0, which never exists. It changes nothing, but needs the written votes of a
 * quorum like any other command. */
int insight_probe_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const struct command revoke = {.op = COMMAND_LEASE_REVOKE};
    struct insight *insight = insight_of(call_services(call));
    int error;

    if (insight_request(call, &decree__v1__probe_request__descriptor, message, size) == NULL)
        return 0;
    error = kv_ask(call, &revoke, insight_on_probed);
    /* After DECREE_FULL, the call waits and is retried. That counts as a waiting probe too. */
    if ((error == 0 || error == DECREE_FULL) && insight->monitor.probe_ms == 0)
        insight->monitor.probe_ms = tasks_now_ms(call_tasks(call));
    return async_call_offered(call, error);
}

/* ---- Load ---- */

static void load_rows_write(struct byte_buffer *out, const struct load_meter *meter,
                            enum load_table which, uint32_t periods, bool shows_keys)
{
    const struct top_k *table = &meter->tables[which];

    for (uint32_t i = 0; i < table->count && (shows_keys || which != LOAD_PREFIXES); i++) {
        struct amounts sum = top_k_sum(table, &table->rows[i], periods);
        struct load_row texts;
        size_t begun;

        if (sum.of[LOAD_CALLS] + sum.of[LOAD_SENT] == 0)
            continue;
        texts = load_meter_row(which, &table->rows[i]);
        begun = message_begin(out, 2 + (uint32_t)which);
        text_write(out, 1, texts.client.text);
        text_write(out, 2, texts.user.text);
        text_write(out, 3, texts.method);
        text_write(out, 4, shows_keys ? texts.prefix.text : "");
        for (uint32_t amount = 0; amount < AMOUNTS; amount++)
            number_write(out, 5 + amount, sum.of[amount]);
        message_end(out, begun);
    }
}

static void slow_request_write(struct byte_buffer *out, const struct insight *insight,
                               const struct slow_request *request, bool shows_keys)
{
    size_t begun = message_begin(out, 9);

    text_write(out, 1, request->client);
    text_write(out, 2, shown_bytes(request->user, request->user_size).text);
    text_write(out, 3, request->method);
    if (shows_keys) {
        text_write(out, 4, shown_bytes(request->key, request->key_size).text);
        text_write(out, 5, shown_bytes(request->range_end, request->range_end_size).text);
    }
    number_write(out, 6, request->received_bytes);
    number_write(out, 7, request->sent_bytes);
    number_write(out, 8, request->ms);
    number_write(out, 9, insight_wall_ms(insight, request->ended_ms));
    text_write(out, 10, grpc_status_name(request->status));
    message_end(out, begun);
}

static void watchers_write(struct byte_buffer *out, const struct watch_hub *hub, bool shows_keys)
{
    struct watch_lag lags[WATCH_LAGS_MAX];
    size_t count = watch_hub_lags(hub, lags);
    struct watch_stats stats;

    for (size_t i = 0; i < count; i++) {
        size_t begun = message_begin(out, 10);

        text_write(out, 1, grpc_call_peer(lags[i].call)->address);
        text_write(out, 2, load_user_of(lags[i].call).text);
        if (shows_keys) {
            text_write(out, 3, shown_bytes(lags[i].key.data, lags[i].key.size).text);
            text_write(out, 4, shown_bytes(lags[i].range_end.data, lags[i].range_end.size).text);
        }
        number_write(out, 5, lags[i].revisions);
        number_write(out, 6, lags[i].is_blocked);
        message_end(out, begun);
    }
    watch_hub_stats(hub, &stats);
    number_write(out, 11, stats.watchers);
}

int insight_load_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__LoadRequest *request = insight_request(
        call, &decree__v1__load_request__descriptor, message, size);
    struct insight *insight = insight_of(call_services(call));
    struct byte_buffer *out;
    uint32_t periods;
    bool shows_keys;

    if (request == NULL)
        return 0;
    if (request->seconds > 60) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "decree: a member keeps its load for 60 seconds");
        return 0;
    }
    periods = ((request->seconds > 0 ? request->seconds : LOAD_SECONDS_DEFAULT) * 1000 + PERIOD_MS -
               1) /
              PERIOD_MS;
    shows_keys = audience_of(call) == AUDIENCE_ROOT;
    insight_take_reading(insight);
    out = grpc_reply_begin(call);
    number_write(out, 1, load_meter_covered_ms(&insight->meter, periods));
    for (enum load_table table = LOAD_TOTAL; table < LOAD_TABLES; table++)
        load_rows_write(out, &insight->meter, table, periods, shows_keys);
    for (uint32_t age = 0; age <= periods; age++)
        for (size_t i = 0; i < SLOWEST_PER_PERIOD; i++)
            if (load_meter_slowest(&insight->meter, age)[i].ms > 0)
                slow_request_write(out, insight, &load_meter_slowest(&insight->meter, age)[i],
                                   shows_keys);
    watchers_write(out, call_services(call)->watch_hub, shows_keys);
    number_write(out, 12, call_backend(call)->member_id);
    grpc_reply_end(call);
    return 0;
}

/* ---- Events ---- */

static bool event_names_keys(const struct event_log_entry *event)
{
    return strcmp(event->kind, "heavy_client") == 0 || strstr(event->kind, "_grows") != NULL ||
           strcmp(event->kind, "quota_near") == 0 || strcmp(event->kind, "alarm") == 0 ||
           strcmp(event->kind, "large_deletion") == 0 || strcmp(event->kind, "logged") == 0;
}

static void events_write(struct byte_buffer *out, const struct event_log *event_log,
                         uint64_t since_ms, enum audience audience)
{
    const struct event_log_entry *events[EVENT_LOG_PLACES];
    size_t count = event_log_list(event_log, events);

    for (size_t i = 0; i < count; i++) {
        const struct event_log_entry *event = events[i];
        size_t begun;

        if (event->last_at_ms < since_ms || (audience != AUDIENCE_ROOT && event_names_keys(event)))
            continue;
        begun = message_begin(out, 1);
        number_write(out, 1, event->last_at_ms);
        number_write(out, 2, event->first_at_ms);
        number_write(out, 3, event->count);
        text_write(out, 4,
                   event->level == DECREE_LOG_ERROR  ? "error"
                   : event->level == DECREE_LOG_WARN ? "warn"
                                                     : "info");
        text_write(out, 5, event->kind);
        text_write(out, 6, event->subject);
        text_write(out, 7, event->text);
        message_end(out, begun);
    }
}

static void figures_write(struct byte_buffer *out, const struct event_log *event_log,
                          uint64_t since_ms, uint64_t now_ms)
{
    for (uint32_t i = 0; i < EVENT_LOG_PLACES; i++) {
        const uint64_t *of =
            event_log->figures[(event_log->next_figures + i) % EVENT_LOG_PLACES].of;
        size_t begun;

        if (of[FIGURE_ENDED_AT_MS] < since_ms || now_ms - of[FIGURE_ENDED_AT_MS] > FIGURES_KEPT_MS)
            continue;
        begun = message_begin(out, 2);
        for (uint32_t figure = 0; figure < FIGURES; figure++)
            number_write(out, 1 + figure, of[figure]);
        message_end(out, begun);
    }
}

int insight_events_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__EventsRequest *request = insight_request(
        call, &decree__v1__events_request__descriptor, message, size);
    struct insight *insight = insight_of(call_services(call));
    const struct event_log *event_log;
    struct byte_buffer *out;
    enum audience audience;

    if (request == NULL)
        return 0;
    audience = audience_of(call);
    insight_take_reading(insight);
    out = grpc_reply_begin(call);
    event_log = insight_lock(insight);
    events_write(out, event_log, request->since_at_ms, audience);
    if (request->figures)
        figures_write(out, event_log, request->since_at_ms, etcd_wall_ms(insight->services->ports));
    insight_unlock(insight);
    number_write(out, 3, call_backend(call)->member_id);
    grpc_reply_end(call);
    return 0;
}

/* ---- Usage ---- */

/* The state of one call of the method Usage. */
struct usage_call {
    struct deferred_call deferred;
    struct usage_scan *scan;
};

static void usage_write(struct byte_buffer *out, uint32_t field, const struct usage_entry *entry)
{
    size_t begun = message_begin(out, field);

    bytes_write(out, 1, entry->name,
                entry->size < USAGE_NAME_BYTES ? entry->size : USAGE_NAME_BYTES);
    number_write(out, 2, entry->size > USAGE_NAME_BYTES);
    number_write(out, 3, entry->depth);
    number_write(out, 4, entry->usage.keys);
    number_write(out, 5, entry->usage.live_bytes);
    number_write(out, 6, entry->usage.history_bytes);
    number_write(out, 7, entry->usage.revisions);
    message_end(out, begun);
}

static enum etcd_error usage_verdict(const struct grpc_call *call, const struct usage_scan *scan)
{
    struct kv_bytes prefix = scan->options.prefix;

    return rights_on_keys(call, AUTH_READ,
                          prefix.size > 0 ? prefix : (struct kv_bytes){(const uint8_t *)"", 1},
                          scan->reader.range_end);
}

/* Sends the result of the scan. The caller's rights are checked again, because it may have lost them meanwhile. */
static void usage_reply(struct grpc_call *call, const struct usage_scan *scan)
{
    struct backend_status status;
    struct byte_buffer *out;

    if (!rights_enforce(call, scan->reader.key.failed ? ETCD_NO_MEMORY : usage_verdict(call, scan)))
        return;
    call_backend(call)->ops->status(call_backend(call), &status);
    out = grpc_reply_begin(call);
    usage_write(out, 1, &(struct usage_entry){.usage = scan->total});
    for (uint32_t i = 0; i < scan->folders.count; i++)
        usage_write(out, 2, &scan->folders.entries[i]);
    for (uint32_t order = 0; order < USAGE_ORDERS; order++)
        for (uint32_t i = 0; i < scan->keys[order].count; i++)
            usage_write(out, 3 + order, &scan->keys[order].entries[i]);
    bytes_write(out, 6, scan->reader.key.data, scan->reader.key.size);
    number_write(out, 7, (uint64_t)kv_revision(call_kv(call)));
    number_write(out, 8, status.storage_in_use_bytes);
    number_write(out, 9, quota_of(&status));
    number_write(out, 10, call_backend(call)->member_id);
    grpc_reply_end(call);
}

/* Continues the scan of the store's keys for a call of Usage. It pauses while its client has not
 * read earlier answers. */
static enum deferred_state usage_step(struct deferred_call *deferred, bool stop)
{
    struct usage_scan *scan = list_owner(deferred, struct usage_call, deferred)->scan;
    struct grpc_call *call = deferred->call;

    if (!stop && !grpc_may_answer(call))
        return DEFERRED_WAITS;
    for (unsigned steps = 1; !stop && usage_scan_step(scan, call_kv(call)); steps++)
        if (steps == 16 || !tasks_spend(call_tasks(call)))
            return DEFERRED_WORKS;
    insight_of(call_services(call))->scans--;
    if (deferred_call_resume(deferred, stop))
        usage_reply(call, scan);
    usage_scan_free(scan);
    return DEFERRED_DONE;
}

static void usage_begin(struct grpc_call *call, const struct usage_options *options)
{
    struct usage_call *usage = (struct usage_call *)(void *)call->state;
    struct insight *insight = insight_of(call_services(call));
    struct usage_scan *scan = usage_scan_new(options);

    _Static_assert(sizeof(*usage) <= GRPC_STATE_BYTES, "a call has room for it");
    if (scan == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
    } else if (!rights_pass(call, usage_verdict(call, scan))) {
        usage_scan_free(scan);
    } else if (insight->scans == SCANS_MAX) {
        usage_scan_free(scan);
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED,
                  "decree: this member runs eight scans already; try again later");
    } else {
        insight->scans++;
        *usage = (struct usage_call){{.call = call, .step = usage_step}, scan};
        grpc_keep(call);
        grpc_lift_own_deadline(call);
        deferred_call_add(&usage->deferred);
    }
}

int insight_usage_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__UsageRequest *request = insight_request(
        call, &decree__v1__usage_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (request->depth > USAGE_DEPTH_MAX || request->limit > USAGE_LIMIT_MAX ||
        request->separator.len > 1 || request->prefix.len > PREFIX_BYTES_MAX) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT,
                  "decree: the depth may be 16 at most, the limit 1000, the separator one byte, "
                  "and the prefix 64 KiB");
        return 0;
    }
    usage_begin(call,
                &(struct usage_options){
                    .prefix = {request->prefix.data, request->prefix.len},
                    .start = {request->start.data, request->start.len},
                    .separator = request->separator.len > 0 ? request->separator.data[0] : '/',
                    .depth = request->depth > 0 ? request->depth : DEPTH_DEFAULT,
                    .limit = request->limit > 0 ? request->limit : LIMIT_DEFAULT,
                    .lists = request->lists});
    return 0;
}
