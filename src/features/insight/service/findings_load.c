/* SPDX-License-Identifier: MIT */
/* findings_load.c -- reports the clients that load this member most, and the keys that fill the
 * store.
 *
 * It is normal for a cluster to have one busy client. So a large share of the load gives only a
 * notice. A warning needs one connection that reads ranges again and again, or that calls at a rate
 * that is probably unintended. Several connections of a host may be many clients behind a proxy, and
 * so may one whose calls are marked as forwarded.
 *
 * The bytes of watches give no finding, because watching is what clients should do.
 */
#include <inttypes.h>
#include <stdio.h>

#include "checksum.h"
#include "insight_inside.h"
#include "watch_lag.h"

#define MINUTE (PERIODS - 1)
/* Recent load is summed over the present period (PERIOD_MS) and this many before it. */
#define LATELY 2u
#define NAMED_MAX 3u

#define LARGE_READS_MIN 5u
#define LARGE_READ_BYTES 100000u
#define LARGE_READS_BYTES 4000000u
/* A client's rate of bytes is judged only if it has made at least this many calls. A single large
 * call does not make a heavy client. */
#define RATED_CALLS_MIN 3u
/* A client is reported if it transfers at least this many bytes a second, and also causes most of
 * the traffic. */
#define BYTES_PER_SECOND_HIGH 1000000u
/* A client is reported if it makes at least this many calls a second, and at least half of all
 * calls. */
#define CALLS_PER_SECOND_NOTABLE 100u
/* A client's calls other than reads give a finding only if there are at least this many a
 * second. */
#define OTHER_CALLS_PER_SECOND_NOTABLE 500u
/* A connection gives a warning if it makes at least this many calls a second, and most of all
 * calls. */
#define CALLS_PER_SECOND_HIGH 1000u
/* A client's reads count as slow if they take at least this long on average. */
#define SLOW_READ_MS 10u
/* This many failures, or refusals, within a minute are worth a finding. */
#define FAILURES_NOTABLE 3u
#define REFUSALS_NOTABLE 10u

#define KEY_WRITES_MIN 5u
/* A key counts as growing after its size has risen this many times in a row. If the size only
 * varies at random, the chance of such a series is 1 in 40,000. */
#define KEY_RISES_MIN 7u
#define KEY_RISE_BYTES 2000u
#define KEY_BYTES 1000000u
#define PREFIX_BYTES 2000000u
#define WATCHER_REVISIONS 100u
/* Watches give a warning if there are this many, and their number has risen in this many periods in
 * a row. Without a rise, they give a note if one connection has WATCHES_NOTABLE, or all ten times that. */
#define WATCHES_MIN 500u
#define WATCH_RISES_MIN 4u
#define WATCHES_NOTABLE 1000u
/* Each busy machine has some slow requests. A note needs this many in a minute, and this share. */
#define SLOW_REQUESTS_MIN 10u
#define SLOW_REQUESTS_PERCENT 20u

/* ---- clients ---- */

struct heavy_search {
    enum load_table table;
    struct amounts total; /* the recent load of all clients together */
    uint64_t covered_ms;
    /* The whole cluster is slow, so a slow call is not blamed on its client. */
    bool is_cluster_slow;
    bool is_grave_only;
    /* A host that reads large ranges over several connections. One of them may do most of that. */
    struct shown rereader;
};

static struct finding heavy_head(const struct findings *findings, const struct top_k_row *row,
                                 bool reads, bool is_grave)
{
    return (struct finding){
        "heavy_client",
        row->user_data == LOAD_SEVERAL_PORTS
            ? "That address may stand for many clients, as a proxy does. `decree top` shows all load."
        : reads ? "`decree top` shows all load. If the client polls, it should watch instead."
                : "`decree top` shows all load.",
        is_grave ? SEVERITY_WARNING : SEVERITY_NOTICE,
        findings->insight->services->backend->member_id,
        .other = checksum(row->label, row->label_size, 0)};
}

static void name_client(const struct load_row *texts, char *text, size_t size)
{
    bool has_user = texts->user.text[0] != '\0', has_prefix = texts->prefix.text[0] != '\0';

    (void)snprintf(text, size, "The client %s%s%s%s%s%s%s%s%s", texts->client.text,
                   has_user ? " (user \"" : "", texts->user.text, has_user ? "\")" : "",
                   texts->method[0] != '\0' ? " calls " : " calls", texts->method,
                   has_prefix ? " on \"" : "", texts->prefix.text, has_prefix ? "\"" : "");
}

static bool is_on_host(const char *address, const char *host)
{
    return strncmp(address, host, strlen(host)) == 0 && address[strlen(host)] == ':';
}

/* Adds a finding if this client causes much load, and then returns true. */
static bool find_heavy(struct findings *findings, struct heavy_search *search,
                       const struct top_k_row *row)
{
    const struct top_k *table = &findings->insight->meter.tables[search->table];
    struct amounts minute = top_k_sum(table, row, MINUTE), lately = top_k_sum(table, row, LATELY);
    uint64_t bytes = lately.of[LOAD_RECEIVED] + lately.of[LOAD_SENT], calls = lately.of[LOAD_CALLS];
    uint64_t all_bytes = search->total.of[LOAD_RECEIVED] + search->total.of[LOAD_SENT];
    uint64_t rate = calls * 1000 / search->covered_ms,
             byte_rate = bytes * 1000 / search->covered_ms;
    uint64_t call_share = calls * 100 / (search->total.of[LOAD_CALLS] + !calls);
    bool rereads = minute.of[LOAD_CALLS] >= LARGE_READS_MIN &&
                   minute.of[LOAD_SENT] >= LARGE_READS_BYTES &&
                   minute.of[LOAD_SENT] / minute.of[LOAD_CALLS] >= LARGE_READ_BYTES;
    bool has_bytes = calls >= RATED_CALLS_MIN && byte_rate >= BYTES_PER_SECOND_HIGH &&
                     bytes > all_bytes / 2;
    bool has_calls = rate >= CALLS_PER_SECOND_NOTABLE && call_share >= 50;
    bool has_time = !search->is_cluster_slow && calls >= LARGE_READS_MIN &&
                    lately.of[LOAD_MS] >= calls * SLOW_READ_MS &&
                    lately.of[LOAD_MS] > search->covered_ms / 4 &&
                    lately.of[LOAD_MS] > search->total.of[LOAD_MS] / 2;
    struct load_row texts;
    struct finding head;
    char who[4 * SHOWN_BYTES];
    bool reads, is_one, is_grave, is_notable;

    if (!rereads && !has_bytes && !has_calls && !has_time)
        return false;
    texts = load_meter_row(search->table, row);
    reads = strncmp(texts.method, "KV/Range", strlen("KV/Range")) == 0;
    is_one = row->user_data != LOAD_SEVERAL_PORTS;
    rereads = rereads && (reads || strcmp(texts.method, "KV/Txn") == 0 ||
                          (search->table == LOAD_CONNECTIONS &&
                           is_on_host(texts.client.text, search->rereader.text)));
    if (rereads && search->table == LOAD_FLOWS)
        search->rereader = texts.client;
    is_grave = is_one && (rereads || (reads && (has_bytes || has_time)) ||
                          (rate >= CALLS_PER_SECOND_HIGH && call_share >= 80));
    is_notable = reads || rereads || (has_calls && rate >= OTHER_CALLS_PER_SECOND_NOTABLE) ||
                 (has_bytes && lately.of[LOAD_RECEIVED] > bytes / 2);
    if (!is_grave && (search->is_grave_only || !is_notable))
        return false;
    name_client(&texts, who, sizeof(who));
    head = heavy_head(findings, row, reads || rereads, is_grave);
    if (rereads)
        findings_add(findings, &head,
                     "%s at %s again and again: %" PRIu64 " times within a minute, for %s in all.",
                     who, findings->self.text, minute.of[LOAD_CALLS],
                     shown_size(minute.of[LOAD_SENT]).text);
    else
        findings_add(findings, &head,
                     "%s at %s %s, with %s a second and %s for each call. "
                     "That is %" PRIu64 " %% of the member's calls, and %" PRIu64
                     " %% of its bytes.",
                     who, findings->self.text, shown_rate(calls, search->covered_ms).text,
                     shown_size(byte_rate).text,
                     shown_time(lately.of[LOAD_MS] * 1000 / (calls + !calls)).text, call_share,
                     bytes * 100 / (all_bytes + !all_bytes));
    return true;
}

static bool has_grave_client(const struct findings *findings)
{
    for (size_t i = 0; i < findings->count; i++)
        if (findings->list[i].severity >= SEVERITY_WARNING &&
            strcmp(findings->list[i].kind, "heavy_client") == 0)
            return true;
    return false;
}

/* Returns true if one of the findings could explain slow calls. Those about certificates, free
 * space, leases, failed calls and the log cannot. */
static bool has_slowing_finding(const struct findings *findings)
{
    static const char *const HARMLESS[] = {"certificate", "disk_near", "leases", "calls_fail",
                                           "logged"};
    size_t harmless = 0;

    for (size_t i = 0; i < findings->count; i++)
        for (size_t j = 0; j < sizeof(HARMLESS) / sizeof(HARMLESS[0]); j++)
            harmless += strcmp(findings->list[i].kind, HARMLESS[j]) == 0;
    return harmless < findings->count;
}

/* Looks for clients that cause much load. It searches the load per flow (host, user, method and
 * prefix), and then per connection. The second search is for a client that no flow singles out,
 * because it uses many prefixes, or shares its flow with other clients. */
static void find_heavy_clients(struct findings *findings)
{
    const struct load_meter *meter = &findings->insight->meter;
    uint64_t covered_ms = load_meter_covered_ms(meter, LATELY);
    struct heavy_search search = {.total = load_meter_total(meter, LATELY),
                                  .covered_ms = covered_ms > 1000 ? covered_ms : 1000,
                                  .is_cluster_slow = has_slowing_finding(findings)};
    static const enum load_table TABLES[] = {LOAD_FLOWS, LOAD_CONNECTIONS};
    uint32_t named = 0;

    for (size_t i = 0; i < 2 && !has_grave_client(findings); i++) {
        const struct top_k *table = &meter->tables[TABLES[i]];

        search.table = TABLES[i];
        search.is_grave_only = named > 0;
        for (uint32_t at = 0; at < table->count && named < 2 * NAMED_MAX; at++)
            named += find_heavy(findings, &search, &table->rows[at]);
    }
}

static void find_slow_requests(struct findings *findings)
{
    const struct load_meter *meter = &findings->insight->meter;
    const struct slow_request *worst = load_meter_slowest(meter, 0);
    uint64_t count = 0;

    for (uint32_t age = 0; age < PERIODS; age++)
        count += meter->slow_in_period[age];
    for (uint32_t age = 0; count > 0 && age < PERIODS; age++)
        for (size_t i = 0; i < SLOWEST_PER_PERIOD; i++)
            if (load_meter_slowest(meter, age)[i].ms > worst->ms)
                worst = &load_meter_slowest(meter, age)[i];
    if (count < SLOW_REQUESTS_MIN || worst->ms == 0 ||
        count * 100 < SLOW_REQUESTS_PERCENT * load_meter_total(meter, MINUTE).of[LOAD_CALLS])
        return;
    findings_add(findings,
                 &(struct finding){
                     "slow_requests", CAUSE_UNKNOWN "`decree top --window 1m` lists the slowest.",
                     SEVERITY_NOTICE, .subject = findings->insight->services->backend->member_id},
                 "%s had %" PRIu64
                 " slow requests within a minute. The slowest, %s of %s, took %s.",
                 findings->self.text, count, worst->method, worst->client,
                 shown_time(worst->ms * 1000).text);
}

static void find_lagging_watchers(struct findings *findings)
{
    struct watch_lag lags[WATCH_LAGS_MAX];
    size_t count = watch_hub_lags(findings->insight->services->watch_hub, lags), at = 0;

    while (at < count && !lags[at].is_blocked)
        at++;
    if (at == count || lags[at].revisions < WATCHER_REVISIONS)
        return;
    findings_add(findings,
                 &(struct finding){
                     "watcher_lags",
                     "A compaction will cancel that watch. `decree top` lists others.",
                     SEVERITY_WARNING, .subject = findings->insight->services->backend->member_id},
                 "The client %s at %s reads its watch on \"%s\" too slowly: it is %" PRIu64
                 " revisions behind.",
                 grpc_call_peer(lags[at].call)->address, findings->self.text,
                 shown_bytes(lags[at].key.data, lags[at].key.size).text, lags[at].revisions);
}

static void find_many_watches(struct findings *findings)
{
    const struct insight *insight = findings->insight;
    bool rises = insight->watch_rises >= WATCH_RISES_MIN;
    uint64_t held;
    const char *client = watch_hub_main_client(insight->services->watch_hub, &held);
    char share[2 * SHOWN_BYTES] = "";
    struct watch_stats stats;

    watch_hub_stats(insight->services->watch_hub, &stats);
    if (stats.watchers < (rises ? WATCHES_MIN : 10 * WATCHES_NOTABLE) && held < WATCHES_NOTABLE)
        return;
    if (client[0] != '\0' && held > stats.watchers / 2)
        (void)snprintf(share, sizeof(share), " The client %s has %" PRIu64 " of them.", client,
                       held);
    findings_add(findings,
                 &(struct finding){"watches",
                                   "A client may leak watches. `decree top` shows who calls Watch.",
                                   rises ? SEVERITY_WARNING : SEVERITY_NOTICE,
                                   .subject = insight->services->backend->member_id},
                 "%s has %" PRIu64 " watches%s.%s", findings->self.text, stats.watchers,
                 rises ? ", and their number keeps rising" : "", share);
}

/* Adds a finding if many calls of the method fail or are refused. The finding is shown to any
 * caller. It reveals nothing secret, because /metrics has the same counts. */
static void find_failing_calls(struct findings *findings, size_t method, enum call_end end)
{
    const struct insight *insight = findings->insight;
    const struct call_failures *failures = &insight->failures[method];
    uint64_t count = call_failures_count(failures, end), all = 0;
    bool has_failed = end == CALL_FAILED;
    struct finding head = {
        "calls_fail",
        has_failed ? CAUSE_UNKNOWN
            "`decree events` shows what came before, and `decree top` who calls."
                   : "`decree top` shows who calls, and that client gets the reason.",
        call_failures_are_grave(failures, end, insight->meter.now_ms) ? SEVERITY_WARNING
                                                                      : SEVERITY_NOTICE,
        insight->services->backend->member_id, .other = method << 4 | end};

    if (count < (has_failed ? FAILURES_NOTABLE : REFUSALS_NOTABLE))
        return;
    if (failures->latest[end] == GRPC_INVALID_ARGUMENT &&
        strcmp(method_table[method].path, "/etcdserverpb.Auth/Authenticate") == 0)
        head.advice =
            "A client logs in with a wrong name or password. `decree top` shows who calls.";
    for (enum call_end each = CALL_SERVED; each <= CALL_REFUSED; each++)
        all += call_failures_count(failures, each);
    findings_add(findings, &head,
                 "%s %s %" PRIu64 " of %" PRIu64 " call%s of %s within a minute, last with %s%s.",
                 findings->self.text, has_failed ? "failed" : "refused", count, all,
                 all > 1 ? "s" : "", strrchr(method_table[method].path, '.') + 1,
                 grpc_status_name(failures->latest[end]),
                 failures->latest[end] == GRPC_CANCELLED ? ": the client timed out or left" : "");
}

static void find_full_port(struct findings *findings)
{
    uint32_t limit = grpc_reached_limit(findings->insight->calls);

    if (limit == 0)
        return;
    findings_add(
        findings,
        &(struct finding){
            "connections",
            "Look for a client that leaks connections with `ss -tn`, or raise the limit of descriptors (ulimit -n, LimitNOFILE).",
            SEVERITY_WARNING, .subject = findings->insight->services->backend->member_id},
        "%s has reached its limit of %" PRIu32 " connections, and closes further ones.",
        findings->self.text, limit);
}

void findings_of_calls(struct findings *findings)
{
    find_full_port(findings);
    for (size_t i = 0; method_table[i].path != NULL; i++) {
        find_failing_calls(findings, i, CALL_FAILED);
        find_failing_calls(findings, i, CALL_REFUSED);
    }
}

void findings_of_clients(struct findings *findings, bool with_watchers)
{
    find_heavy_clients(findings);
    if (with_watchers) {
        find_lagging_watchers(findings);
        find_many_watches(findings);
    }
    find_slow_requests(findings);
}

/* ---- keys ---- */

struct growth_search {
    uint64_t free_bytes; /* the free part of the quota */
    uint64_t covered_ms, horizon_ms;
};

/* Writes when the quota will be reached at this rate of growth. Returns true if that is soon. */
static bool describe_pace(const struct growth_search *search, uint64_t bytes, char *text,
                          size_t size)
{
    uint64_t minutes = search->free_bytes / bytes;
    uint64_t ms = minutes > 24 * 60 ? UINT64_MAX
                                    : search->free_bytes / (bytes / search->covered_ms + 1);

    text[0] = '\0';
    if (ms != UINT64_MAX && search->free_bytes > 0)
        (void)snprintf(text, size,
                       " At this pace, and without a compaction, the quota is reached in %.16s.",
                       shown_time(ms * 1000).text);
    return ms < search->horizon_ms;
}

/* Adds a finding if the key grows or is written heavily, and then returns the bytes written to it.
 * Otherwise it returns 0. */
static uint64_t find_growing_key(struct findings *findings, const struct growth_search *search,
                                 const struct top_k_row *row)
{
    struct amounts sum = top_k_sum(&findings->insight->growth.keys, row, MINUTE);
    uint64_t risen = sum.of[GROWTH_RISEN], bytes = sum.of[GROWTH_BYTES];
    bool grows = growth_rises(row) >= KEY_RISES_MIN && risen >= KEY_RISE_BYTES &&
                 sum.of[GROWTH_FALLEN] <= risen / 8;
    struct finding head = {"key_grows",
                           "`decree top` shows who writes it, and `decree du` how much it holds.",
                           SEVERITY_NOTICE, .subject = checksum(row->label, row->label_size, 0)};
    char pace[SHOWN_BYTES];

    if (sum.of[GROWTH_WRITES] < KEY_WRITES_MIN || bytes == 0 || (!grows && bytes < KEY_BYTES))
        return 0;
    if (describe_pace(search, bytes, pace, sizeof(pace)) || grows)
        head.severity = SEVERITY_WARNING;
    findings_add(findings, &head,
                 "The key \"%s\" %s %s. About %" PRIu64
                 " writes have added %s of history within a minute.%s",
                 shown_bytes(row->label, row->label_size).text,
                 grows ? "grows: its value has reached" : "is rewritten often, with a value of",
                 shown_size(growth_value_size(row)).text, sum.of[GROWTH_WRITES],
                 shown_size(bytes).text, pace);
    return bytes;
}

/* Adds a finding if the prefix grows fast, and then returns true. named_bytes is the amount that
 * was written to keys that already have their own finding. The prefix is reported only if it has
 * received at least PREFIX_BYTES more than that. */
static bool find_growing_prefix(struct findings *findings, const struct growth_search *search,
                                const struct top_k_row *row, uint64_t named_bytes)
{
    struct amounts sum = top_k_sum(&findings->insight->growth.prefixes, row, MINUTE);
    struct finding head = {
        "prefix_grows", "`decree top` shows who writes there, and `decree du` how much it holds.",
        SEVERITY_NOTICE, .subject = checksum(row->label, row->label_size, 0)};
    char pace[SHOWN_BYTES];

    if (sum.of[GROWTH_BYTES] < PREFIX_BYTES + named_bytes)
        return false;
    if (describe_pace(search, sum.of[GROWTH_BYTES], pace, sizeof(pace)) &&
        top_k_sum(&findings->insight->growth.prefixes, row, 1).of[GROWTH_BYTES] > 0)
        head.severity = SEVERITY_WARNING;
    else if (search->horizon_ms < GROWTH_HORIZON_MS_MAX) /* Compactions free the room in time. */
        return false;
    findings_add(findings, &head,
                 "The prefix \"%s\" grows: about %" PRIu64
                 " writes have added %s within a minute.%s",
                 shown_bytes(row->label, row->label_size).text, sum.of[GROWTH_WRITES],
                 shown_size(sum.of[GROWTH_BYTES]).text, pace);
    return true;
}

void findings_of_growth(struct findings *findings, const struct backend_status *status)
{
    const struct growth *growth = &findings->insight->growth;
    uint64_t quota = status->storage_quota_bytes > 0 ? (uint64_t)status->storage_quota_bytes
                                                     : UINT64_MAX;
    bool is_full = quota <= status->storage_in_use_bytes || findings->insight->has_alarm;
    const struct growth_search search = {is_full ? 0 : quota - status->storage_in_use_bytes,
                                         load_meter_covered_ms(&findings->insight->meter, MINUTE),
                                         growth_horizon_ms(growth)};
    uint64_t named_bytes = 0;
    uint32_t named = 0;

    for (uint32_t i = 0; i < growth->keys.count && named < NAMED_MAX; i++) {
        uint64_t bytes = find_growing_key(findings, &search, &growth->keys.rows[i]);

        named += bytes > 0;
        named_bytes += bytes;
    }
    for (uint32_t i = 0; i < growth->prefixes.count && named < 2 * NAMED_MAX; i++)
        named += find_growing_prefix(findings, &search, &growth->prefixes.rows[i], named_bytes);
}
