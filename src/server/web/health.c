/* SPDX-License-Identifier: MIT */
/* health.c -- answers /health, /livez and /readyz; see health.h. A request names the checks that it
 * wants. They run one after another, and each adds a line to the answer.
 *
 *     serializable_read   this member reads its own store
 *     linearizable_read   this member reads what the cluster has decided, and commands are being decided
 *     data_corruption     no alarm says that the members' stores differ
 *     non_learner         this member has a vote
 *
 * /health makes only one check. It also fails while an alarm is set, unless the request has
 * exclude=NOSPACE or exclude=CORRUPT for that alarm.
 *
 * If this member refuses writes for lack of disk or memory, /health treats that like the alarm
 * NOSPACE. It does not with serializable=true, because liveness probes use that option. A failed
 * probe would restart the member, and a restart frees no room.
 */
#include "health.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etcd_errors.h"
#include "json_writer.h"
#include "memory_budget.h"
#include "metrics_text.h"
#include "services.h"
#include "web.h"

#define PLAIN_TEXT "text/plain; charset=utf-8"

/* The read of a health check times out after this time. A member notices most problems by itself
 * within six seconds, and checks then fail at once. A check that began just before that still
 * fails within ten seconds of the problem. */
#define READ_TIMEOUT_MS 4000u

enum check { SERIALIZABLE_READ = 1, LINEARIZABLE_READ, DATA_CORRUPTION, NON_LEARNER };

static const char *const CHECK_NAMES[] = {
    [SERIALIZABLE_READ] = "serializable_read",
    [LINEARIZABLE_READ] = "linearizable_read",
    [DATA_CORRUPTION] = "data_corruption",
    [NON_LEARNER] = "non_learner",
};

/* The state of one request while its checks run. */
struct examination {
    struct web *web;
    struct http_call *call;
    enum check checks[HEALTH_CHECKS + 1]; /* ends with 0 */
    unsigned at;                          /* the index of the current check */
    bool as_json;                         /* /health answers in JSON, the others in text */
    struct health_tally *tallies;         /* the counters of its path; NULL for /health */
    bool verbose, failed;
    char lines[1024];
};

/* Returns true if the query has a parameter of this name. Unless `value` is NULL, it must also have
 * this value. */
static bool query_has(const char *query, const char *name, const char *value)
{
    size_t name_size = strlen(name);

    for (const char *at = query; *at != '\0';) {
        size_t size = strcspn(at, "&");

        if (size >= name_size && memcmp(at, name, name_size) == 0) {
            const char *rest = at + name_size;
            size_t rest_size = size - name_size;

            if (value == NULL && (rest_size == 0 || *rest == '='))
                return true;
            if (value != NULL && rest_size == strlen(value) + 1 && *rest == '=' &&
                memcmp(rest + 1, value, rest_size - 1) == 0)
                return true;
        }
        at += size;
        at += *at == '&' ? 1 : 0;
    }
    return false;
}

static void add_line(struct examination *examination, const char *format, const char *name,
                     const char *reason)
{
    size_t used = strlen(examination->lines);

    snprintf(examination->lines + used, sizeof(examination->lines) - used, format, name, reason);
}

/* ---- answering ---- */

static void answer_json(struct examination *examination)
{
    struct json_writer json = {};

    if (examination->failed)
        examination->web->health_failures++;
    else
        examination->web->health_successes++;
    json_begin_object(&json, NULL);
    json_put_text(&json, "health", examination->failed ? "false" : "true");
    json_put_text(&json, "reason", examination->lines);
    json_end_object(&json);
    if (json.text.failed)
        http_call_fail(examination->call, 503, "out of memory");
    else
        http_call_answer(examination->call, examination->failed ? 503 : 200, "application/json",
                         json.text.data, json.text.size);
    byte_buffer_release(&json.text);
}

static void answer_text(struct examination *examination)
{
    bool show = examination->verbose || examination->failed;

    if (!examination->failed)
        add_line(examination, "%s%s", "ok\n", "");
    http_call_add_header(examination->call,
                         (struct http_field){"X-Content-Type-Options", "nosniff"});
    http_call_answer(examination->call, examination->failed ? 503 : 200, PLAIN_TEXT,
                     show ? examination->lines : "ok\n", show ? strlen(examination->lines) : 3);
}

static void finish(struct examination *examination)
{
    if (examination->as_json)
        answer_json(examination);
    else
        answer_text(examination);
    free(examination);
}

/* ---- metrics ---- */

static void tally_add(struct health_tally *tally, bool has_passed)
{
    tally->successes += has_passed;
    tally->failures += !has_passed;
    tally->has_passed = has_passed;
}

static void put_last_outcomes(const struct health_tally *tallies, const char *type,
                              struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    for (unsigned i = 0; i < HEALTH_CHECKS; i++) {
        if (tallies[i].successes + tallies[i].failures == 0)
            continue;
        (void)snprintf(labels, sizeof(labels), "name=\"%s\",type=\"%s\"", CHECK_NAMES[i + 1], type);
        metrics_number(out, "etcd_server_healthcheck", labels, tallies[i].has_passed);
    }
}

static void put_totals(const struct health_tally *tallies, const char *type,
                       struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    for (unsigned i = 0; i < HEALTH_CHECKS; i++) {
        const uint64_t counts[] = {tallies[i].successes, tallies[i].failures};

        for (unsigned j = 0; j < 2 && counts[0] + counts[1] > 0; j++) {
            (void)snprintf(labels, sizeof(labels), "name=\"%s\",status=\"%s\",type=\"%s\"",
                           CHECK_NAMES[i + 1], j == 0 ? "success" : "error", type);
            metrics_number(out, "etcd_server_healthchecks_total", labels, counts[j]);
        }
    }
}

void health_put_metrics(const struct health_tallies *tallies, struct byte_buffer *out)
{
    metrics_family(out, "etcd_server_healthcheck", "gauge",
                   "1 if the check of /livez or /readyz passed the last time, otherwise 0.");
    put_last_outcomes(tallies->livez, "livez", out);
    put_last_outcomes(tallies->readyz, "readyz", out);
    metrics_family(out, "etcd_server_healthchecks_total", "counter",
                   "Total number of checks of /livez and /readyz, by their outcome.");
    put_totals(tallies->livez, "livez", out);
    put_totals(tallies->readyz, "readyz", out);
}

/* ---- checks ---- */

static void note(struct examination *examination, const char *reason)
{
    enum check check = examination->checks[examination->at++];
    const char *name = CHECK_NAMES[check];

    if (examination->tallies != NULL)
        tally_add(&examination->tallies[check - 1], reason == NULL);
    if (reason != NULL)
        examination->failed = true;
    if (examination->as_json) {
        if (reason != NULL)
            add_line(examination, "%s%s", "RANGE ERROR:", reason);
    } else if (reason != NULL) {
        add_line(examination, "[-]%s failed: %s\n", name, reason);
    } else {
        add_line(examination, "[+]%s ok%s\n", name, "");
    }
}

static void go_on(struct examination *examination);

static void on_read(void *context, enum grpc_status status, const char *text, const uint8_t *,
                    size_t)
{
    struct examination *examination = context;

    if (!http_call_resume(examination->call)) {
        free(examination);
        return;
    }
    note(examination, status == GRPC_OK ? NULL : text);
    go_on(examination);
}

/* Begins a read of one key, as a client would. Returns false if the call could not be started. */
static bool read_as_client(struct examination *examination, bool serializable)
{
    /* A RangeRequest: key = "health", limit = 1, serializable = true. */
    static const uint8_t MESSAGE[] = {0x0a, 6, 'h', 'e', 'a', 'l', 't', 'h', 0x18, 1, 0x38, 1};
    struct grpc_local_request request = {
        .path = "/etcdserverpb.KV/Range",
        .message = MESSAGE,
        .size = serializable ? sizeof(MESSAGE) : sizeof(MESSAGE) - 2,
        .timeout_ms = READ_TIMEOUT_MS,
        .is_own = true,
        .done = on_read,
        .context = examination,
    };

    if (grpc_local_call(examination->web->grpc, &request) != 0)
        return false;
    http_call_keep(examination->call);
    return true;
}

static bool is_corrupt(const struct examination *examination)
{
    struct backend *backend = examination->web->backend;

    return kv_has_alarm(backend->ops->kv(backend), ALARM_CORRUPT);
}

/* Returns the reason why a linearizable check must fail, or NULL if only a read can tell. The
 * check fails at once without a leader, or while a checkpoint arrives, because a read would only
 * wait. It also fails if the member's commands are not being decided, which a read would not
 * show.
 *
 * A full disk is a reason too, except for /health. That path treats a full disk as an alarm, so
 * that a probe can exclude it.
 */
static const char *known_failure(const struct examination *examination)
{
    struct backend *backend = examination->web->backend;
    const char *outage = services_outage(examination->web->services);
    struct backend_status status;

    if (outage != NULL)
        return outage;
    backend->ops->status(backend, &status);
    if (status.lost_file != NULL)
        return status.leaderless_reason;
    if (status.is_disk_full && !examination->as_json)
        return "the disk of this member is full, so it cannot keep up with the cluster";
    if (status.catching_up != NULL)
        return status.catching_up;
    return status.expects_leader ? status.stall : etcd_error_text(ETCD_NO_LEADER);
}

/* Begins the read of a health check, and returns true. If the check fails at once, it records the
 * failure and returns false. */
static bool read_is_begun(struct examination *examination, bool serializable)
{
    const char *reason = serializable ? NULL : known_failure(examination);

    if (reason == NULL && read_as_client(examination, serializable))
        return true;
    note(examination, reason != NULL ? reason : "out of memory");
    return false;
}

/* Runs the remaining health checks of a request, until one has to wait. */
static void go_on(struct examination *examination)
{
    while (examination->checks[examination->at] != 0) {
        switch (examination->checks[examination->at]) {
        case SERIALIZABLE_READ:
        case LINEARIZABLE_READ:
            if (read_is_begun(examination,
                              examination->checks[examination->at] == SERIALIZABLE_READ))
                return;
            break;
        case DATA_CORRUPTION:
            note(examination, is_corrupt(examination) ? "alarm activated: CORRUPT" : NULL);
            break;
        case NON_LEARNER:
            note(examination, backend_role_is_learner(examination->web->backend->role)
                                  ? "not supported for learner"
                                  : NULL);
            break;
        }
    }
    finish(examination);
}

/* ---- requests ---- */

static struct examination *begin(struct http_call *call)
{
    struct examination *examination = calloc(1, sizeof(*examination));

    if (examination == NULL) {
        http_call_fail(call, 503, "out of memory");
        return NULL;
    }
    examination->web = http_call_context(call);
    examination->call = call;
    return examination;
}

/* Returns the text for the first alarm that the query does not exclude, or NULL. */
static const char *alarm_reason(const struct examination *examination, const char *query)
{
    struct backend *backend = examination->web->backend;
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(backend->ops->kv(backend), &count);

    for (size_t i = 0; i < count; i++) {
        bool no_space = alarms[i].type == ALARM_NOSPACE;

        if (!query_has(query, "exclude", no_space ? "NOSPACE" : "CORRUPT"))
            return no_space ? "ALARM NOSPACE" : "ALARM CORRUPT";
    }
    return NULL;
}

/* Returns a text if the member's disk or memory is full, so that it refuses writes as under the
 * alarm NOSPACE. Returns NULL if it has room, or if the query excludes that alarm. */
static const char *no_room_reason(const struct examination *examination,
                                  const struct backend_status *status, const char *query)
{
    if (query_has(query, "exclude", "NOSPACE"))
        return NULL;
    if (status->is_disk_full || status->is_disk_low)
        return "NOSPACE: the disk of this member is full";
    return member_memory_is_full(examination->web->backend->memory)
               ? "NOSPACE: the memory of this member is full"
               : NULL;
}

static void finish_failed(struct examination *examination, const char *reason)
{
    examination->failed = true;
    add_line(examination, "%s%s", reason, "");
    finish(examination);
}

void health(struct http_call *call)
{
    struct examination *examination = begin(call);
    struct backend_status status;
    const char *reason;
    bool serializable;

    if (examination == NULL)
        return;
    reason = alarm_reason(examination, http_call_request(call)->query);
    serializable = query_has(http_call_request(call)->query, "serializable", "true");
    examination->as_json = true;
    examination->checks[0] = serializable ? SERIALIZABLE_READ : LINEARIZABLE_READ;
    examination->web->backend->ops->status(examination->web->backend, &status);
    if (reason == NULL && !serializable &&
        status.is_disk_full) /* A full disk may be why no leader is known. */
        reason = no_room_reason(examination, &status, http_call_request(call)->query);
    if (reason == NULL && !serializable && !status.expects_leader)
        reason = "RAFT NO LEADER";
    if (reason == NULL && !serializable)
        reason = no_room_reason(examination, &status, http_call_request(call)->query);
    if (reason != NULL)
        finish_failed(examination, reason);
    else
        go_on(examination);
}

/* Runs the checks in the list `all` for a request to `path`. A request to path/NAME runs only
 * that check. A request to `path` itself runs all checks that its query does not exclude. */
static void examine(struct http_call *call, const char *path, const enum check *all,
                    struct health_tally *tallies)
{
    const struct http_request *request = http_call_request(call);
    const char *one = request->path[strlen(path)] == '/' ? request->path + strlen(path) + 1 : NULL;
    struct examination *examination = begin(call);
    bool found = one == NULL;
    unsigned count = 0;

    if (examination == NULL)
        return;
    examination->tallies = tallies;
    examination->verbose = query_has(request->query, "verbose", NULL);
    for (; *all != 0; all++) {
        if (one != NULL && strcmp(one, CHECK_NAMES[*all]) != 0)
            continue;
        found = true;
        assert(count < HEALTH_CHECKS);
        if (one != NULL || !query_has(request->query, "exclude", CHECK_NAMES[*all]))
            examination->checks[count++] = *all;
    }
    if (found) {
        go_on(examination);
        return;
    }
    free(examination);
    http_call_fail(call, 404, "404 page not found");
}

void livez(struct http_call *call)
{
    static const enum check CHECKS[] = {SERIALIZABLE_READ, 0};
    struct web *web = http_call_context(call);

    examine(call, "/livez", CHECKS, web->health_checks.livez);
}

void readyz(struct http_call *call)
{
    static const enum check CHECKS[] = {DATA_CORRUPTION, SERIALIZABLE_READ, LINEARIZABLE_READ,
                                        NON_LEARNER, 0};
    struct web *web = http_call_context(call);

    examine(call, "/readyz", CHECKS, web->health_checks.readyz);
}
