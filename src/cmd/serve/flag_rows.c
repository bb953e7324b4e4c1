/* SPDX-License-Identifier: MIT */
/* flag_rows.c -- defines the table of the flags of `decree serve`; see flag_rows.h. */
#include "flag_rows.h"

#include <assert.h>
#include <string.h>

#include "built_parts.h"
#include "cluster_spec.h"
#include "left_out.h"
#include "spinner.h"

#define NO_DISCOVERY \
    "--initial-cluster or --discovery-srv names the members; decree asks no discovery service"
#define NO_V2 "decree does not support the v2 API"
#define NO_GATEWAY_CLIENT "the JSON gateway opens no connection"
#define JOURNAL_KEPT "decree keeps a part of the journal for members that are behind"
#define NO_BBOLT "decree does not use bbolt"
#define COMPACTS_BETWEEN "compaction runs between requests"
#define USUAL_SOCKETS "a port needs neither for a restart, or for a wildcard beside other addresses"
#define NO_RAFT "decree has its own protocol between members"
#define ONE_LOGGER "decree has one logger"
#define NO_TRACING "decree does not trace requests"
#define NO_DOWNGRADES "decree has no downgrades"
#define LEASES_STORED "decree always stores the remaining time of leases"
#define ETCD_IGNORES "etcd ignores it too"
#define NO_PROXY "decree has no proxy for the v2 API"

#define NEEDS_INSIGHT (WITH_INSIGHT ? NULL : LEFT_OUT("insight"))
#define NEEDS_TAKEOVER (WITH_TAKEOVER ? NULL : LEFT_OUT("takeover"))

#define ROW(field, type, value, ...) \
    {.kind = KIND_##type, .offset = offsetof(struct settings, field), __VA_ARGS__},
#define IDLE(name, type, reason) .etcd = (name), .kind = KIND_##type, .why_not = (reason)

const struct settings flag_defaults = {SETTINGS_DEFAULTS};

/* clang-format off */
const struct flag_row flag_rows[FLAG_ROWS] = {
    SETTING_TABLE(ROW)
    {IDLE("unsafe-no-fsync", SWITCH, "decree acknowledges only what is on disk")},
    {IDLE("discovery", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-token", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-endpoints", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-proxy", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-cert", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-key", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-cacert", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-user", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("discovery-password", TEXT, NO_DISCOVERY), .is_refused = true},
    {IDLE("experimental-enable-v2v3", TEXT, NO_V2)},
    {IDLE("client-cert-file", TEXT, NO_GATEWAY_CLIENT), .client_key = "client-cert-file"},
    {IDLE("client-key-file", TEXT, NO_GATEWAY_CLIENT), .client_key = "client-key-file"},
    {IDLE("peer-skip-client-san-verification", SWITCH, "decree does not compare a certificate with the address that it comes from"),
     .older = "experimental-peer-skip-client-san-verification", .peer_key = "skip-client-san-verification"},
    {IDLE("snapshot-count", NUMBER, "decree cuts the journal by its size, see --journal-bytes")},
    {IDLE("snapshot-catchup-entries", NUMBER, JOURNAL_KEPT), .older = "experimental-snapshot-catchup-entries"},
    {IDLE("max-snapshots", NUMBER, JOURNAL_KEPT)},
    {IDLE("max-wals", NUMBER, JOURNAL_KEPT)},
    {IDLE("initial-election-tick-advance", SWITCH, "decree has no election ticks")},
    {IDLE("backend-batch-interval", TIME, NO_BBOLT)},
    {IDLE("backend-batch-limit", NUMBER, NO_BBOLT)},
    {IDLE("backend-bbolt-freelist-type", TEXT, NO_BBOLT), .older = "experimental-backend-bbolt-freelist-type"},
    {IDLE("bootstrap-defrag-threshold-megabytes", NUMBER, NO_BBOLT),
     .older = "experimental-bootstrap-defrag-threshold-megabytes"},
    {IDLE("experimental-stop-grpc-service-on-defrag", SWITCH, NO_BBOLT)},
    {IDLE("experimental-txn-mode-write-with-shared-buffer", SWITCH, NO_BBOLT)},
    {IDLE("compaction-batch-limit", NUMBER, COMPACTS_BETWEEN), .older = "experimental-compaction-batch-limit"},
    {IDLE("compaction-sleep-interval", TIME, COMPACTS_BETWEEN), .older = "experimental-compaction-sleep-interval"},
    {IDLE("memory-mlock", SWITCH, "decree does not lock memory"), .older = "experimental-memory-mlock"},
    {IDLE("enable-grpc-gateway", SWITCH, "the gateway is always on")},
    {IDLE("socket-reuse-port", SWITCH, USUAL_SOCKETS)},
    {IDLE("socket-reuse-address", SWITCH, USUAL_SOCKETS)},
    {IDLE("raft-read-timeout", TIME, NO_RAFT)},
    {IDLE("raft-write-timeout", TIME, NO_RAFT)},
    {IDLE("discovery-dial-timeout", TIME, NO_DISCOVERY)},
    {IDLE("discovery-request-timeout", TIME, NO_DISCOVERY)},
    {IDLE("discovery-keepalive-time", TIME, NO_DISCOVERY)},
    {IDLE("discovery-keepalive-timeout", TIME, NO_DISCOVERY)},
    {IDLE("discovery-insecure-transport", SWITCH, NO_DISCOVERY)},
    {IDLE("discovery-insecure-skip-tls-verify", SWITCH, NO_DISCOVERY)},
    {IDLE("discovery-fallback", TEXT, NO_DISCOVERY)},
    {IDLE("pre-vote", SWITCH, "a returning member never disturbs the leader")},
    {IDLE("enable-v2", SWITCH, NO_V2)},
    {IDLE("v2-deprecation", TEXT, NO_V2)},
    {IDLE("enable-pprof", SWITCH, "decree has no Go code to profile")},
    {IDLE("metrics", TEXT, "decree always serves all metrics")},
    {IDLE("logger", TEXT, ONE_LOGGER)},
    {IDLE("log-package-levels", TEXT, ONE_LOGGER)},
    {IDLE("enable-distributed-tracing", SWITCH, NO_TRACING), .older = "experimental-enable-distributed-tracing"},
    {IDLE("distributed-tracing-address", TEXT, NO_TRACING), .older = "experimental-distributed-tracing-address"},
    {IDLE("distributed-tracing-service-name", TEXT, NO_TRACING), .older = "experimental-distributed-tracing-service-name"},
    {IDLE("distributed-tracing-instance-id", TEXT, NO_TRACING), .older = "experimental-distributed-tracing-instance-id"},
    {IDLE("distributed-tracing-sampling-rate", NUMBER, NO_TRACING), .older = "experimental-distributed-tracing-sampling-rate"},
    {IDLE("downgrade-check-time", TIME, NO_DOWNGRADES), .older = "experimental-downgrade-check-time"},
    {IDLE("experimental-enable-lease-checkpoint", SWITCH, LEASES_STORED)},
    {IDLE("experimental-enable-lease-checkpoint-persist", SWITCH, LEASES_STORED)},
    {IDLE("next-cluster-version-compatible", SWITCH, NO_DOWNGRADES)},
    {IDLE("cluster-active-size", OBSOLETE, ETCD_IGNORES)},
    {IDLE("cluster-remove-delay", OBSOLETE, ETCD_IGNORES)},
    {IDLE("cluster-sync-interval", OBSOLETE, ETCD_IGNORES)},
    {IDLE("force", OBSOLETE, ETCD_IGNORES)},
    {IDLE("max-result-buffer", OBSOLETE, ETCD_IGNORES)},
    {IDLE("max-retry-attempts", OBSOLETE, ETCD_IGNORES)},
    {IDLE("peer-election-timeout", OBSOLETE, ETCD_IGNORES)},
    {IDLE("peer-heartbeat-interval", OBSOLETE, ETCD_IGNORES)},
    {IDLE("retry-interval", OBSOLETE, ETCD_IGNORES)},
    {IDLE("snapshot", OBSOLETE, ETCD_IGNORES)},
    {IDLE("v", OBSOLETE, ETCD_IGNORES)},
    {IDLE("vv", OBSOLETE, ETCD_IGNORES)},
    {IDLE("proxy", TEXT, NO_PROXY), .is_refused = true},
    {IDLE("proxy-failure-wait", NUMBER, NO_PROXY)},
    {IDLE("proxy-refresh-interval", NUMBER, NO_PROXY)},
    {IDLE("proxy-dial-timeout", NUMBER, NO_PROXY)},
    {IDLE("proxy-write-timeout", NUMBER, NO_PROXY)},
    {IDLE("proxy-read-timeout", NUMBER, NO_PROXY)},
};
/* clang-format on */

const char *flag_name(unsigned flag)
{
    const struct flag_row *row = flag_row(flag);

    assert(flag < FLAG_COUNT);
    return flag_is_own(flag) ? row->own : flag % FLAG_NAMES == FLAG_ETCD ? row->etcd : row->older;
}

unsigned flag_find(const char *name, size_t size)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++) {
        const char *known = flag_is_own(flag) ? NULL : flag_name(flag);

        if (known != NULL && strncmp(known, name, size) == 0 && known[size] == '\0')
            return flag;
    }
    return FLAG_COUNT;
}

const char *flag_field_text(const struct flag_row *row, const struct settings *settings)
{
    const void *field = (const char *)settings + row->offset;

    assert(row->kind == KIND_TEXT || row->kind == KIND_PATH);
    return *(const char *const *)field;
}

int64_t flag_field_number(const struct flag_row *row, const struct settings *settings)
{
    const void *field = (const char *)settings + row->offset;

    if (row->kind == KIND_SWITCH)
        return *(const bool *)field;
    if (row->kind == KIND_NUMBER)
        return *(const uint32_t *)field;
    assert(row->kind == KIND_LONG || row->kind == KIND_TIME);
    return *(const int64_t *)field;
}
