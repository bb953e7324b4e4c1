/* SPDX-License-Identifier: MIT */
/* migration_check.c -- see migration_check.h. */
#include "migration_check.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "arithmetic.h"
#include "etcd_comparison.h"
#include "etcd_lock.h"
#include "remote_users.h"
#include "setting_table.h"

#define MINOR_MIN 4u
#define MINOR_MAX 7u
/* This estimates the memory that one key takes in the store's index. */
#define KEY_BYTES 24u
/* This estimates the memory that one lease takes, with its deadline. */
#define LEASE_BYTES 200u
#define DISK_MARGIN_BYTES (UINT64_C(256) << 20)
/* etcd takes a message of gRPC that is this much larger than its --max-request-bytes. */
#define ETCD_GRPC_OVERHEAD_BYTES (512u << 10)
#define COUNT_MS 60000u

struct etcd_size {
    uint64_t file_bytes, used_bytes, quota_bytes, keys, leases;
};

__attribute__((format(printf, 3, 4))) static void report(struct migration_check *check,
                                                         enum finding_kind kind, const char *format,
                                                         ...)
{
    char text[2 * REMOTE_TEXT_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    check->obstacles += kind == FINDING_OBSTACLE;
    check->found(check->context, kind, text);
}

static uint64_t megabytes(uint64_t bytes)
{
    return (bytes + 999999) / 1000000;
}

/* ---- etcd ---- */

/* A URL of --listen-client-http-urls takes no calls, but the migration needs its metrics. */
static void report_unconnected(struct migration_check *check, size_t url)
{
    char reason[REMOTE_TEXT_BYTES];
    struct metrics_page page;

    memcpy(reason, check->remote->text, sizeof(reason));
    report(check, FINDING_WARNING, "%s%s", reason,
           remote_metrics(check->remote, url, &page) ? "; decree reads only /metrics there" : "");
}

/* Returns true if the connected member checks no rights inside a nested txn (CVE-2026-33343), and
 * is too old to be fenced by an alarm if it has users. */
static bool lets_nested_txns_pass(const struct remote *remote)
{
    unsigned long fixed = remote->minor == 4 ? 42 : remote->minor == 5 ? 28 : 0;

    return fixed > 0 && strtoul(remote->version + strlen("3.4."), NULL, 10) < fixed;
}

static void check_endpoints(struct migration_check *check)
{
    struct remote *remote = check->remote;
    uint64_t cluster_id = remote->cluster_id;
    size_t first = remote->at;
    struct metrics_page page;

    for (size_t i = 0; i < remote->url_count; i++) {
        if (!remote_connect_to(remote, i))
            report_unconnected(check, i);
        else if (remote->cluster_id != cluster_id)
            report(check, FINDING_OBSTACLE, "%s and %s belong to different clusters",
                   remote->urls[first], remote->urls[i]);
        else if (remote->minor < MINOR_MIN || remote->minor > MINOR_MAX)
            report(check, FINDING_OBSTACLE,
                   "%s has version %s, and decree follows etcd 3.%u to 3.%u", remote->urls[i],
                   remote->version, MINOR_MIN, MINOR_MAX);
        else if (cluster_id == check->members[0].room->cluster_id)
            report(check, FINDING_OBSTACLE,
                   "%s has decree's cluster id; --from names etcd, and --endpoints decree",
                   remote->urls[i]);
        else if (!remote_own_metrics(remote, &page))
            report(check, remote->minor < 5 ? FINDING_OBSTACLE : FINDING_WARNING,
                   "%s; decree needs that page to see %s; " REMOTE_HTTP_ADVICE, remote->text,
                   remote->minor < 5 ? "changes of users"
                                     : "etcd's clients, and refuses the cut-over while it fails");
        check->has_open_txns |= remote->is_connected && lets_nested_txns_pass(remote);
    }
    remote->wanted_id = cluster_id;
    (void)remote_connect_to(remote, first);
}

static bool check_etcd_alarms(struct migration_check *check)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    Etcdserverpb__AlarmResponse *response = remote_ask(check->remote, &request.base);

    for (size_t i = 0; response != NULL && i < response->n_alarms; i++)
        report(check, FINDING_OBSTACLE, "etcd has the alarm %s of the member %" PRIx64 "; %s",
               response->alarms[i]->alarm == ETCDSERVERPB__ALARM_TYPE__NOSPACE ? "NOSPACE"
                                                                               : "CORRUPT",
               response->alarms[i]->memberid,
               response->alarms[i]->memberid >> 52 == 0xdec
                   ? "it is the fence of a migration, so a cluster of decree may serve these data"
                   : "end its cause, and run `etcdctl alarm disarm`");
    remote_free(response);
    return response != NULL;
}

/* Checks that etcd's users fit into decree's limits. Only root may list them, so this checks the operator's rights too. */
static bool check_etcd_users(struct migration_check *check)
{
    struct kv *users = kv_new(NULL);
    bool is_read = users != NULL && remote_users_read(check->remote, users);

    kv_free(users);
    if (is_read || check->remote->status != GRPC_OUT_OF_RANGE)
        return is_read;
    report(check, FINDING_OBSTACLE, "etcd exceeds a limit of decree with %s", check->remote->text);
    return true;
}

/* Reports if an earlier migration has left etcd locked, that is, with its users' roles taken away.
 * It also reports the clients that a new lock could not stop. etcd lets nobody take the role of the
 * user root, so a lock stops root only by changing its password. */
static bool check_locking(struct migration_check *check)
{
    struct remote *remote = check->remote;
    bool locks_root = strcmp(remote->source->user, "root") == 0;
    const char *exposed = remote->source->cert.len == 0
                              ? (locks_root ? NULL : "a client that logs in as root")
                          : locks_root ? "a client with root's certificate"
                                       : "a client with root's certificate or password";
    struct etcd_lock lock;
    bool is_enabled = false, has_own_user = false, is_done;
    uint64_t users_version;

    is_done = etcd_lock_find(remote, &(struct fence_owner){.is_anybody = true}, &lock) &&
              etcd_lock_has_own_user(remote, &has_own_user);
    if (lock.exists)
        report(check, FINDING_OBSTACLE,
               "etcd has the lock of a migration, so a cluster of decree may serve these data");
    else if (has_own_user)
        report(check, FINDING_OBSTACLE,
               "etcd has the user " REMOTE_OWN_USER
               ", and a migration makes and deletes a user of that name; use another name");
    etcd_lock_release(&lock);
    if (!is_done || (remote->minor >= MINOR_WITH_RIGHTS && !check->has_open_txns) ||
        !remote_users_version(remote, &users_version, &is_enabled) || !is_enabled)
        return is_done;
    if (check->has_open_txns)
        report(
            check, FINDING_WARNING,
            "etcd before 3.4.42 and 3.5.28 checks no rights inside a nested txn, so any user can write there "
            "in that way after the cut-over. decree reports such writes, and never takes them; upgrade etcd "
            "first, or stop it right after the cut-over");
    if (exposed != NULL)
        report(
            check, FINDING_WARNING,
            "etcd %s checks no rights under an alarm, so the cut-over takes the roles of its users instead. From then "
            "until you stop etcd, %s can still write there. decree reports such writes, and never takes them%s",
            remote->version, exposed,
            locks_root ? "" : "; with --etcd-user root, decree locks root's password too");
    return is_done;
}

static bool check_voters(struct migration_check *check)
{
    struct etcd_comparison comparison = {0};
    char text[COMPARISON_TEXT_BYTES];
    bool is_done = etcd_comparison_begin(&comparison, check->remote);
    enum comparison_result result;

    if (is_done && !check->compares_keys)
        etcd_comparison_repeat(&comparison, check->remote, comparison.wait_ms);
    if (is_done && !comparison.is_over)
        report(check, FINDING_FACT, "comparing the %zu voters of etcd", comparison.count);
    while (is_done && !comparison.is_over)
        is_done = etcd_comparison_step(&comparison, check->remote);
    result = etcd_comparison_result(&comparison, text);
    if (is_done && result != COMPARISON_EQUAL)
        report(check, result == COMPARISON_MAJORITY ? FINDING_WARNING : FINDING_OBSTACLE, "%s",
               text);
    etcd_comparison_release(&comparison);
    return is_done && remote_connect(check->remote);
}

static bool measure(struct migration_check *check, struct etcd_size *size)
{
    Etcdserverpb__StatusRequest status_request = ETCDSERVERPB__STATUS_REQUEST__INIT;
    Etcdserverpb__LeaseLeasesRequest leases_request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    Etcdserverpb__StatusResponse *status = remote_ask(check->remote, &status_request.base);
    Etcdserverpb__LeaseLeasesResponse *leases = status != NULL ? remote_ask(check->remote,
                                                                            &leases_request.base)
                                                               : NULL;
    int64_t keys;
    bool is_done;

    check->remote->timeout_ms = COUNT_MS;
    is_done = leases != NULL && remote_count(check->remote, REMOTE_ZERO, REMOTE_ZERO, &keys);
    check->remote->timeout_ms = 0;
    if (is_done) {
        *size = (struct etcd_size){(uint64_t)status->dbsize, (uint64_t)status->dbsizeinuse,
                                   (uint64_t)status->dbsizequota, (uint64_t)keys, leases->n_leases};
        report(check, FINDING_FACT,
               "etcd %s: revision %" PRId64 ", %" PRIu64 " keys, %" PRIu64 " leases, %" PRIu64
               " MB",
               status->version, status->header->revision, size->keys, size->leases,
               megabytes(size->used_bytes));
    }
    remote_free(status);
    remote_free(leases);
    return is_done;
}

/* Finds out whether etcd accepts a request by sending it, because no call shows etcd's limits. */
static bool takes_trial(struct migration_check *check, const ProtobufCMessage *request,
                        const char *flag)
{
    struct remote *remote = check->remote;
    bool is_taken;

    remote->timeout_ms = COUNT_MS;
    is_taken = request != NULL ? remote_tell(remote, request)
                               : remote_fail(remote, "decree is out of memory");
    remote->timeout_ms = 0;
    if (!is_taken && remote->status != GRPC_INVALID_ARGUMENT &&
        !remote_says(remote, "larger than max"))
        report(check, FINDING_WARNING,
               "compare etcd's %s with decree's, because its trial failed: %s", flag, remote->text);
    return is_taken;
}

/* The trial is a Status request with a field of padding, which passes etcd's limit for messages of
 * gRPC. It must not be a write: with an entry of 10 MiB in its log, an older etcd cannot start again. */
static bool takes_more_bytes(struct migration_check *check, uint64_t most)
{
    Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
    size_t size = (size_t)most + ETCD_GRPC_OVERHEAD_BYTES; /* The field's tag is one byte more. */
    ProtobufCMessageUnknownField padding = {.tag = 15,
                                            .wire_type = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                                            .len = size,
                                            .data = calloc(1, size)};
    bool is_taken;

    for (unsigned i = 0; padding.data != NULL && i < 4;
         i++) /* its length, as a varint of 4 bytes */
        padding.data[i] = (uint8_t)(((size - 4) >> 7 * i & 0x7f) | (i < 3 ? 0x80 : 0));
    request.base.unknown_fields = &padding;
    request.base.n_unknown_fields = 1;
    is_taken = takes_trial(check, padding.data != NULL ? &request.base : NULL,
                           "--max-request-bytes");
    free(padding.data);
    return is_taken;
}

/* The txn changes nothing, because its compare demands a negative version, and so always fails. Its
 * ops are deletions, because a put could make a nearly full etcd raise its NOSPACE alarm. */
static bool takes_more_ops(struct migration_check *check, uint64_t most)
{
    Etcdserverpb__Compare never = ETCDSERVERPB__COMPARE__INIT, *compares = &never;
    Etcdserverpb__DeleteRangeRequest deletion = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
    bool is_taken;

    never.key = deletion.key = remote_bytes(REMOTE_ZERO);
    never.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION;
    never.version = -1;
    op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
    op.request_delete_range = &deletion;
    txn.compare = &compares;
    txn.n_compare = 1;
    txn.n_success = (size_t)most + 1;
    txn.success = calloc(txn.n_success, sizeof(Etcdserverpb__RequestOp *));
    for (size_t i = 0; txn.success != NULL && i < txn.n_success; i++)
        txn.success[i] = &op;
    is_taken = takes_trial(check, txn.success != NULL ? &txn.base : NULL, "--max-txn-ops");
    free(txn.success);
    return is_taken;
}

/* ---- decree ---- */

struct request_limit {
    const char *flag, *things, *unit;
    uint64_t cap; /* No flag raises decree's limit above this. */
    bool (*takes_more)(struct migration_check *check, uint64_t most);
};

/* `most` is the lowest limit among the members, and `name` that member. */
static void check_limit(struct migration_check *check, const struct request_limit *limit,
                        const char *name, uint64_t most)
{
    if (!limit->takes_more(check, min_u64(most, limit->cap)))
        return;
    if (most < limit->cap && !limit->takes_more(check, limit->cap))
        report(check, FINDING_OBSTACLE,
               "etcd takes %s above the %" PRIu64 " %s that %s takes; give decree etcd's %s",
               limit->things, most, limit->unit, name, limit->flag);
    else
        report(check, FINDING_OBSTACLE,
               "etcd takes %s above %" PRIu64
               " %s, which is the most that decree can take; run both with %s %" PRIu64
               ", or use --force if no client sends more than %" PRIu64 " %s",
               limit->things, limit->cap, limit->unit, limit->flag, limit->cap, most, limit->unit);
}

static void check_requests(struct migration_check *check)
{
    static const struct request_limit BYTES = {"--max-request-bytes", "requests", "bytes",
                                               SETTING_REQUEST_BYTES_CAP, takes_more_bytes};
    static const struct request_limit OPS = {"--max-txn-ops", "txns", "ops", SETTING_TXN_OPS_CAP,
                                             takes_more_ops};
    const struct checked_member *bytes = check->members, *ops = check->members;

    for (size_t i = 1; i < check->member_count; i++) {
        bytes = check->members[i].room->request_bytes < bytes->room->request_bytes
                    ? &check->members[i]
                    : bytes;
        ops = check->members[i].room->txn_ops < ops->room->txn_ops ? &check->members[i] : ops;
    }
    check_limit(check, &BYTES, bytes->name, bytes->room->request_bytes);
    check_limit(check, &OPS, ops->name, ops->room->txn_ops);
}

/* Checks the member's quota, memory and disk. The disk needs room for etcd's snapshot, and for three copies of the data:
 * in the journal, a checkpoint and slab files. */
static void check_room(struct migration_check *check, const struct checked_member *member,
                       const struct etcd_size *size)
{
    const Decree__V1__MigrationRoom *room = member->room;
    uint64_t memory_bytes = size->keys * KEY_BYTES + size->leases * LEASE_BYTES;
    uint64_t disk_bytes = size->file_bytes + 3 * size->used_bytes + DISK_MARGIN_BYTES;

    if (room->quota_bytes >= 0 && size->used_bytes > (uint64_t)room->quota_bytes)
        report(check, FINDING_OBSTACLE,
               "etcd uses %" PRIu64 " MB, and the quota of %s is %" PRIu64
               " MB; compact etcd, or raise "
               "--quota-backend-bytes",
               megabytes(size->used_bytes), member->name, megabytes((uint64_t)room->quota_bytes));
    else if (room->quota_bytes >= 0 && size->quota_bytes > (uint64_t)room->quota_bytes)
        report(check, FINDING_WARNING,
               "etcd's quota is %" PRIu64 " MB, and that of %s only %" PRIu64 " MB",
               megabytes(size->quota_bytes), member->name, megabytes((uint64_t)room->quota_bytes));
    if (room->state_bytes > 0 && memory_bytes > room->state_bytes)
        report(check, FINDING_OBSTACLE,
               "etcd's keys and leases need about %" PRIu64 " MB of memory, and %s has %" PRIu64
               " MB for "
               "them; raise its limit of memory",
               megabytes(memory_bytes), member->name, megabytes(room->state_bytes));
    if (disk_bytes > room->disk_bytes)
        report(check, FINDING_OBSTACLE,
               "the copy needs about %" PRIu64 " MB of disk, and %s has %" PRIu64 " MB free",
               megabytes(disk_bytes), member->name, megabytes(room->disk_bytes));
}

static bool check_target_users(struct migration_check *check)
{
    bool is_enabled = false;
    uint64_t users_version;

    if (!check->must_be_empty || !check->members[0].room->has_users)
        return true;
    if (!remote_users_version(check->remote, &users_version, &is_enabled))
        return false;
    if (is_enabled)
        report(check, FINDING_WARNING, "etcd's users will replace those of decree");
    else
        report(
            check, FINDING_OBSTACLE,
            "decree has users, but the copy would replace them, and turn authentication off as in etcd; turn it on "
            "there first, or accept that with --force");
    return true;
}

static void check_target(struct migration_check *check)
{
    const Decree__V1__MigrationRoom *room = check->members[0].room;

    if (check->must_be_empty && (room->keys > 0 || room->leases > 0))
        report(check, FINDING_OBSTACLE,
               "decree is not empty: it has %" PRIu64 " keys and %" PRIu64
               " leases; start it on new data "
               "folders, or delete these",
               room->keys, room->leases);
    if (room->alarms > 0)
        report(check, FINDING_OBSTACLE, "decree has an alarm; see `decree alarm list`");
    if (!room->all_can_migrate)
        report(check, FINDING_OBSTACLE,
               "a member of decree has not started yet, runs too old a release, "
               "or is built without the part 'migration'; start or upgrade all members");
}

bool migration_check_run(struct migration_check *check)
{
    struct etcd_size size;

    if (!remote_connect(check->remote))
        return false;
    check_endpoints(check);
    if (check->obstacles > 0)
        return true;
    if (!check_etcd_users(check) || !check_locking(check) || !measure(check, &size) ||
        !check_etcd_alarms(check) || !check_voters(check))
        return false;
    check_requests(check);
    for (size_t i = 0; i < check->member_count; i++)
        check_room(check, &check->members[i], &size);
    check_target(check);
    return check_target_users(check);
}
