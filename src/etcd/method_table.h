/* SPDX-License-Identifier: MIT */
/* method_table.h -- lists the methods of the client port, with one row for each.
 *
 * A row has the method's path, its handler, and the fields of struct method that differ from zero. It also
 * declares the handler. The rows are in the order of the .proto files, so a call finds its row by the
 * number of its method. CONTRIBUTING.md shows how to add one. A feature has its rows in its own folder, and
 * src/features/feature_list.h joins all of them.
 *
 *     SERVICE    names the descriptor of the service whose methods follow
 *     UNARY      a function gets the one request; it may answer with several messages, in pieces
 *     STREAM     a struct grpc_stream_handler gets the events of the call
 */
#ifndef DECREE_ETCD_METHOD_TABLE_H
#define DECREE_ETCD_METHOD_TABLE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define METHOD_JSON_PATHS_MAX 2u

struct grpc_call;
struct grpc_route;
struct grpc_stream_handler;
struct ProtobufCServiceDescriptor;

/* The right that a method needs while authentication is on. */
enum rights_need {
    RIGHTS_NOBODY = 1,
    RIGHTS_USER,
    RIGHTS_LISTING, /* The method needs a user, unless --public-member-list is set. */
    /* The method needs a user whose JWT is not outdated. The handler checks the rights on the
     * keys. */
    RIGHTS_KEYS,
    RIGHTS_ROOT,
    /* The handler checks both the token and the rights, because it refuses in its own way. */
    RIGHTS_BY_HANDLER,
};

/* Before some calls, the member waits for a linearizable read, so that it knows the cluster's
 * current users and roles (rights_barrier.h). This says what happens if that read does not
 * complete. */
enum rights_wait {
    RIGHTS_WAIT_NEVER = 0,
    RIGHTS_WAIT_BRIEFLY, /* The call continues after a second, or at once without a leader. */
    RIGHTS_WAIT_READ,    /* The call fails when its request times out. */
    RIGHTS_WAIT_HEALTHY, /* The call fails after a second if this member hears no quorum. */
    /* The call continues once this member hears from a quorum, and has applied as many slots as
     * those members have reported. */
    RIGHTS_WAIT_QUORUM,
    /* Like RIGHTS_WAIT_QUORUM, but also continues if the member has never had users and shows no
     * sign of lagging. */
    RIGHTS_WAIT_VOTE,
    /* The call continues after a second, unless there are signs that this member lags. */
    RIGHTS_WAIT_OR_ALONE,
};

/* Selects the status code and the text with which a call is refused for lack of rights. etcd's
 * services do not all use the same ones. */
enum rights_wording {
    RIGHTS_CODED = 0,
    /* The error has only etcd's text, usually with the code Unknown; see etcd_fail_bare(). */
    RIGHTS_BARE,
    RIGHTS_RAW, /* "auth: permission denied", with the code Unknown */
    /* Like RIGHTS_CODED, but a missing quorum is reported in decree's words, with a remedy. */
    RIGHTS_OWN,
};

/* Says whether the metrics count a method's calls as writes, as reads or as renewals of leases. The
 * grpc_server_* metrics count the calls of every method anyway. */
enum method_metric { METHOD_IN_NO_SUM = 0, METHOD_WRITES, METHOD_READS, METHOD_RENEWALS };

/* Says where a request has its keys, for the statistics on which keys cause load. In the
 * request's message, the key is field 1, and the end of a range is field 2. */
enum method_keys { METHOD_HAS_NO_KEYS = 0, METHOD_HAS_KEY, METHOD_HAS_RANGE, METHOD_HAS_TXN };

/* A member without a leader may check a login alone, and issue a token. This says whether a
 * method accepts such a token. */
enum method_alone { ALONE_NEVER = 0, ALONE_IF_STALE_LOGINS, ALONE_ALWAYS };

/* Says whether a method's answer can contain stored values, only keys, or neither. A member that
 * has lost a slab file serves only the methods with SHOWS_NO_KEYS. When a read meets a damaged
 * value, the open calls with SHOWS_VALUES fail. */
enum method_shows { SHOWS_VALUES = 0, SHOWS_KEYS, SHOWS_NO_KEYS };

/* Says whether the method is a login, which checks a password and issues a token. With
 * LOGIN_ALSO_ALONE, a member without a leader checks the login by itself, without a linearizable
 * read and without a command in the log. */
enum method_login { METHOD_IS_NO_LOGIN = 0, LOGIN_WITH_QUORUM, LOGIN_ALSO_ALONE };

/* A few methods have a histogram of their own among etcd's metrics. */
enum method_timed {
    METHOD_IS_NOT_TIMED = 0,
    TIMED_RANGE,
    TIMED_HASH,
    TIMED_HASH_KV,
    TIMED_SNAPSHOT,
    TIMED_DEFRAGMENT
};

/* Says whether a method works on keys or on users. If another server is the master of these data
 * (kv_custody()), that server answers it. */
enum method_moves { METHOD_STAYS = 0, MOVES_WITH_DATA, MOVES_WITH_USERS };

struct method {
    const char *path; /* "/package.Service/Method" */
    int (*handle)(struct grpc_call *call, const uint8_t *message, size_t size);
    const struct grpc_stream_handler *stream;
    enum rights_need need;
    /* How the call waits for the cluster's current users and roles before its handler runs. This
     * applies even if authentication is off at this member, whose store may be out of date. */
    enum rights_wait wait;
    enum rights_wording wording;
    /* A learner serves this method. As in etcd, such a method needs no other member. */
    bool on_learner;
    /* The handler checks the token or certificate after a linearizable read of its own. */
    bool reads_first;
    /* The method is a health check. It needs no user, and --max-user-requests does not refuse
     * it. */
    bool is_probe;
    const char *json[METHOD_JSON_PATHS_MAX]; /* its paths in the JSON gateway, below /v3/ */
    enum method_metric metric;
    enum method_keys keys;
    enum method_alone alone;
    enum method_shows shows;
    enum method_moves moves;
    enum method_login login;
    enum method_timed timed;
    /* Repeating the call does no harm. This matters only for methods that another master may answer
     * (enum method_moves). */
    bool is_repeatable;
    bool copies_store; /* The method answers with all of this member's store. */
    /* Monitoring tools call this method, so its calls are not counted as load unless there are
     * very many. */
    bool observes;
    const char *audit; /* the event's name in the audit log; NULL if calls are not audited */
    /* The method's label in etcd's metrics of requests, or NULL if these do not count the
     * method. */
    const char *request_type;
};

static inline bool method_moves_with_store(const struct method *method)
{
    return method->moves != METHOD_STAYS;
}

/* clang-format off */
#define ETCD_METHODS(SERVICE, UNARY, STREAM)                                                       \
    SERVICE(etcdserverpb__kv__descriptor)                                                          \
    UNARY("/etcdserverpb.KV/Range", kv_range_call, .need = RIGHTS_KEYS, .on_learner = true,        \
        .is_repeatable = true,                                                                     \
        .json = {"kv/range"}, .metric = METHOD_READS,                                              \
        .keys = METHOD_HAS_RANGE, .alone = ALONE_IF_STALE_LOGINS, .moves = MOVES_WITH_DATA,        \
        .request_type = "Range", .timed = TIMED_RANGE)                                             \
    UNARY("/etcdserverpb.KV/RangeStream", kv_range_stream_call, .need = RIGHTS_KEYS,               \
        .is_repeatable = true,                                                                     \
        .on_learner = true, .metric = METHOD_READS, .keys = METHOD_HAS_RANGE,                      \
        .moves = MOVES_WITH_DATA)                                                                  \
    UNARY("/etcdserverpb.KV/Put", kv_put_call, .need = RIGHTS_KEYS, .json = {"kv/put"},            \
        .metric = METHOD_WRITES, .keys = METHOD_HAS_KEY, .moves = MOVES_WITH_DATA,                 \
        .request_type = "Put")                                                                     \
    UNARY("/etcdserverpb.KV/DeleteRange", kv_delete_range_call, .need = RIGHTS_KEYS,               \
        .json = {"kv/deleterange"}, .metric = METHOD_WRITES, .keys = METHOD_HAS_RANGE,             \
        .moves = MOVES_WITH_DATA, .request_type = "DeleteRange")                                   \
    UNARY("/etcdserverpb.KV/Txn", kv_txn_call, .need = RIGHTS_KEYS, .json = {"kv/txn"},            \
        .metric = METHOD_WRITES, .keys = METHOD_HAS_TXN, .moves = MOVES_WITH_DATA,                 \
        .request_type = "Txn")                                                                     \
    UNARY("/etcdserverpb.KV/Compact", kv_compact_call, .need = RIGHTS_ROOT,                        \
        .json = {"kv/compaction"}, .metric = METHOD_WRITES, .moves = MOVES_WITH_DATA,              \
        .request_type = "Compaction")                                                              \
                                                                                                   \
    SERVICE(etcdserverpb__watch__descriptor)                                                       \
    STREAM("/etcdserverpb.Watch/Watch", watch_handler, .need = RIGHTS_BY_HANDLER,                  \
        .json = {"watch"}, .moves = MOVES_WITH_DATA)                                               \
                                                                                                   \
    SERVICE(etcdserverpb__lease__descriptor)                                                       \
    UNARY("/etcdserverpb.Lease/LeaseGrant", lease_grant_call, .need = RIGHTS_USER,                 \
        .json = {"lease/grant"}, .metric = METHOD_WRITES, .shows = SHOWS_KEYS,                     \
        .moves = MOVES_WITH_DATA, .request_type = "LeaseGrant")                                    \
    UNARY("/etcdserverpb.Lease/LeaseRevoke", lease_revoke_call, .need = RIGHTS_KEYS,               \
        .json = {"lease/revoke", "kv/lease/revoke"}, .metric = METHOD_WRITES, .shows = SHOWS_KEYS, \
        .moves = MOVES_WITH_DATA, .request_type = "LeaseRevoke")                                   \
    STREAM("/etcdserverpb.Lease/LeaseKeepAlive", lease_keep_alive_handler, .need = RIGHTS_USER,    \
        .json = {"lease/keepalive"}, .metric = METHOD_RENEWALS, .shows = SHOWS_KEYS,               \
        .moves = MOVES_WITH_DATA)                                                                  \
    UNARY("/etcdserverpb.Lease/LeaseTimeToLive", lease_time_to_live_call, .need = RIGHTS_USER,     \
        .is_repeatable = true,                                                                     \
        .json = {"lease/timetolive", "kv/lease/timetolive"}, .shows = SHOWS_KEYS,                  \
        .moves = MOVES_WITH_DATA)                                                                  \
    UNARY("/etcdserverpb.Lease/LeaseLeases", lease_leases_call, .need = RIGHTS_KEYS,               \
        .is_repeatable = true,                                                                     \
        .json = {"lease/leases", "kv/lease/leases"}, .shows = SHOWS_KEYS,                          \
        .moves = MOVES_WITH_DATA)                                                                  \
                                                                                                   \
    SERVICE(etcdserverpb__cluster__descriptor)                                                     \
    UNARY("/etcdserverpb.Cluster/MemberAdd", cluster_member_add_call, .need = RIGHTS_ROOT,         \
        .wait = RIGHTS_WAIT_HEALTHY, .json = {"cluster/member/add"}, .shows = SHOWS_NO_KEYS)       \
    UNARY("/etcdserverpb.Cluster/MemberRemove", cluster_member_remove_call, .need = RIGHTS_ROOT,   \
        .wait = RIGHTS_WAIT_HEALTHY, .json = {"cluster/member/remove"}, .shows = SHOWS_NO_KEYS)    \
    UNARY("/etcdserverpb.Cluster/MemberUpdate", cluster_member_update_call, .need = RIGHTS_ROOT,   \
        .wait = RIGHTS_WAIT_HEALTHY, .json = {"cluster/member/update"}, .shows = SHOWS_NO_KEYS)    \
    UNARY("/etcdserverpb.Cluster/MemberList", cluster_member_list_call, .need = RIGHTS_LISTING,    \
        .on_learner = true, .json = {"cluster/member/list"}, .alone = ALONE_ALWAYS,                \
        .shows = SHOWS_NO_KEYS)                                                                    \
    UNARY("/etcdserverpb.Cluster/MemberPromote", cluster_member_promote_call,                      \
        .need = RIGHTS_ROOT, .wait = RIGHTS_WAIT_HEALTHY, .json = {"cluster/member/promote"},      \
        .shows = SHOWS_NO_KEYS)                                                                    \
                                                                                                   \
    SERVICE(etcdserverpb__maintenance__descriptor)                                                 \
    /* Raising and disarming an alarm need root. */                                                \
    UNARY("/etcdserverpb.Maintenance/Alarm", maintenance_alarm_call, .need = RIGHTS_USER,          \
        .json = {"maintenance/alarm"}, .metric = METHOD_WRITES, .shows = SHOWS_NO_KEYS,            \
        .request_type = "Alarm")                                                                   \
    UNARY("/etcdserverpb.Maintenance/Status", maintenance_status_call, .need = RIGHTS_USER,        \
        .on_learner = true, .json = {"maintenance/status"}, .alone = ALONE_ALWAYS,                 \
        .shows = SHOWS_NO_KEYS, .observes = true)                                                  \
    UNARY("/etcdserverpb.Maintenance/Defragment", maintenance_defragment_call,                     \
        .need = RIGHTS_ROOT, .on_learner = true, .json = {"maintenance/defragment"},               \
        .timed = TIMED_DEFRAGMENT)                                                                 \
    UNARY("/etcdserverpb.Maintenance/Hash", maintenance_hash_call, .need = RIGHTS_ROOT,            \
        .wait = RIGHTS_WAIT_OR_ALONE, .json = {"maintenance/hash"}, .timed = TIMED_HASH)           \
    UNARY("/etcdserverpb.Maintenance/HashKV", maintenance_hash_kv_call, .need = RIGHTS_ROOT,       \
        .wait = RIGHTS_WAIT_OR_ALONE, .json = {"maintenance/hashkv"}, .timed = TIMED_HASH_KV)      \
    STREAM("/etcdserverpb.Maintenance/Snapshot", maintenance_snapshot_handler,                     \
        .need = RIGHTS_ROOT, .wait = RIGHTS_WAIT_OR_ALONE, .wording = RIGHTS_RAW,                  \
        .on_learner = true, .json = {"maintenance/snapshot"},                                      \
        .timed = TIMED_SNAPSHOT, .copies_store = true)                                             \
    UNARY("/etcdserverpb.Maintenance/MoveLeader", maintenance_move_leader_call,                    \
        .need = RIGHTS_ROOT, .wait = RIGHTS_WAIT_OR_ALONE,                                         \
        .json = {"maintenance/transfer-leadership"}, .shows = SHOWS_NO_KEYS)                       \
    UNARY("/etcdserverpb.Maintenance/Downgrade", maintenance_downgrade_call, .need = RIGHTS_ROOT,  \
        .json = {"maintenance/downgrade"})                                                         \
                                                                                                   \
    SERVICE(etcdserverpb__auth__descriptor)                                                        \
    /* Most need root, but a user may read itself and its roles. Handlers audit refusals. */       \
    UNARY("/etcdserverpb.Auth/AuthEnable", auth_enable_call, .need = RIGHTS_BY_HANDLER,            \
        .reads_first = true, .json = {"auth/enable"}, .audit = "auth_enable",                      \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthEnable")           \
    UNARY("/etcdserverpb.Auth/AuthDisable", auth_disable_call, .need = RIGHTS_BY_HANDLER,          \
        .reads_first = true, .json = {"auth/disable"}, .audit = "auth_disable",                    \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthDisable")          \
    UNARY("/etcdserverpb.Auth/AuthStatus", auth_status_call, .need = RIGHTS_NOBODY,                \
        .is_repeatable = true,                                                                     \
        .reads_first = true, .json = {"auth/status"}, .shows = SHOWS_NO_KEYS,                      \
        .moves = MOVES_WITH_USERS, .request_type = "AuthStatus")                                   \
    UNARY("/etcdserverpb.Auth/Authenticate", auth_authenticate_call, .need = RIGHTS_NOBODY,        \
        .is_repeatable = true,                                                                     \
        .on_learner = true, .reads_first = true, .json = {"auth/authenticate"}, .audit = "login",  \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,                                         \
        .request_type = "Authenticate", .login = LOGIN_WITH_QUORUM)                                \
    UNARY("/etcdserverpb.Auth/UserAdd", auth_user_add_call, .need = RIGHTS_BY_HANDLER,             \
        .reads_first = true, .json = {"auth/user/add"}, .audit = "user_add",                       \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthUserAdd")          \
    UNARY("/etcdserverpb.Auth/UserGet", auth_user_get_call, .need = RIGHTS_BY_HANDLER,             \
        .is_repeatable = true,                                                                     \
        .reads_first = true, .json = {"auth/user/get"}, .shows = SHOWS_NO_KEYS,                    \
        .moves = MOVES_WITH_USERS, .request_type = "AuthUserGet")                                  \
    UNARY("/etcdserverpb.Auth/UserList", auth_user_list_call, .need = RIGHTS_BY_HANDLER,           \
        .is_repeatable = true,                                                                     \
        .reads_first = true, .json = {"auth/user/list"}, .shows = SHOWS_NO_KEYS,                   \
        .moves = MOVES_WITH_USERS, .request_type = "AuthUserList")                                 \
    UNARY("/etcdserverpb.Auth/UserDelete", auth_user_delete_call, .need = RIGHTS_BY_HANDLER,       \
        .reads_first = true, .json = {"auth/user/delete"}, .audit = "user_delete",                 \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthUserDelete")       \
    UNARY("/etcdserverpb.Auth/UserChangePassword", auth_user_change_password_call,                 \
        .need = RIGHTS_BY_HANDLER, .reads_first = true, .json = {"auth/user/changepw"},            \
        .audit = "user_change_password", .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,        \
        .request_type = "AuthUserChangePassword")                                                  \
    UNARY("/etcdserverpb.Auth/UserGrantRole", auth_user_grant_role_call,                           \
        .need = RIGHTS_BY_HANDLER, .reads_first = true, .json = {"auth/user/grant"},               \
        .audit = "user_grant_role", .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,             \
        .request_type = "AuthUserGrantRole")                                                       \
    UNARY("/etcdserverpb.Auth/UserRevokeRole", auth_user_revoke_role_call,                         \
        .need = RIGHTS_BY_HANDLER, .reads_first = true, .json = {"auth/user/revoke"},              \
        .audit = "user_revoke_role", .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,            \
        .request_type = "AuthUserRevokeRole")                                                      \
    UNARY("/etcdserverpb.Auth/RoleAdd", auth_role_add_call, .need = RIGHTS_BY_HANDLER,             \
        .reads_first = true, .json = {"auth/role/add"}, .audit = "role_add",                       \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthRoleAdd")          \
    UNARY("/etcdserverpb.Auth/RoleGet", auth_role_get_call, .need = RIGHTS_BY_HANDLER,             \
        .is_repeatable = true,                                                                     \
        .reads_first = true, .json = {"auth/role/get"}, .shows = SHOWS_NO_KEYS,                    \
        .moves = MOVES_WITH_USERS, .request_type = "AuthRoleGet")                                  \
    UNARY("/etcdserverpb.Auth/RoleList", auth_role_list_call, .need = RIGHTS_BY_HANDLER,           \
        .is_repeatable = true,                                                                     \
        .reads_first = true, .json = {"auth/role/list"}, .shows = SHOWS_NO_KEYS,                   \
        .moves = MOVES_WITH_USERS, .request_type = "AuthRoleList")                                 \
    UNARY("/etcdserverpb.Auth/RoleDelete", auth_role_delete_call, .need = RIGHTS_BY_HANDLER,       \
        .reads_first = true, .json = {"auth/role/delete"}, .audit = "role_delete",                 \
        .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS, .request_type = "AuthRoleDelete")       \
    UNARY("/etcdserverpb.Auth/RoleGrantPermission", auth_role_grant_permission_call,               \
        .need = RIGHTS_BY_HANDLER, .reads_first = true, .json = {"auth/role/grant"},               \
        .audit = "role_grant_permission", .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,       \
        .request_type = "AuthRoleGrantPermission")                                                 \
    UNARY("/etcdserverpb.Auth/RoleRevokePermission", auth_role_revoke_permission_call,             \
        .need = RIGHTS_BY_HANDLER, .reads_first = true, .json = {"auth/role/revoke"},              \
        .audit = "role_revoke_permission", .shows = SHOWS_NO_KEYS, .moves = MOVES_WITH_USERS,      \
        .request_type = "AuthRoleRevokePermission")                                                \
                                                                                                   \
    SERVICE(v3lockpb__lock__descriptor)                                                            \
    STREAM("/v3lockpb.Lock/Lock", lock_handler, .need = RIGHTS_KEYS, .wording = RIGHTS_BARE,       \
        .json = {"lock/lock"}, .shows = SHOWS_KEYS, .moves = MOVES_WITH_DATA)                      \
    UNARY("/v3lockpb.Lock/Unlock", lock_unlock_call, .need = RIGHTS_KEYS, .wording = RIGHTS_BARE,  \
        .json = {"lock/unlock"}, .shows = SHOWS_KEYS, .moves = MOVES_WITH_DATA)                    \
                                                                                                   \
    SERVICE(v3electionpb__election__descriptor)                                                    \
    STREAM("/v3electionpb.Election/Campaign", election_campaign_handler, .need = RIGHTS_KEYS,      \
        .wording = RIGHTS_BARE, .json = {"election/campaign"}, .moves = MOVES_WITH_DATA)           \
    UNARY("/v3electionpb.Election/Proclaim", election_proclaim_call, .need = RIGHTS_KEYS,          \
        .wording = RIGHTS_BARE, .json = {"election/proclaim"}, .moves = MOVES_WITH_DATA)           \
    UNARY("/v3electionpb.Election/Leader", election_leader_call, .need = RIGHTS_KEYS,              \
        .is_repeatable = true,                                                                     \
        .wording = RIGHTS_BARE, .json = {"election/leader"}, .moves = MOVES_WITH_DATA)             \
    STREAM("/v3electionpb.Election/Observe", election_observe_handler, .need = RIGHTS_KEYS,        \
        .wording = RIGHTS_BARE, .json = {"election/observe"}, .moves = MOVES_WITH_DATA)            \
    UNARY("/v3electionpb.Election/Resign", election_resign_call, .need = RIGHTS_KEYS,              \
        .wording = RIGHTS_BARE, .json = {"election/resign"}, .moves = MOVES_WITH_DATA)

#define MEMBERS_METHODS(SERVICE, UNARY, STREAM)                                                    \
    SERVICE(decree__v1__members__descriptor)                                                       \
    UNARY("/decree.v1.Members/Status", members_status_call, .need = RIGHTS_USER,                   \
        .on_learner = true, .json = {"members/status"}, .alone = ALONE_ALWAYS,                     \
        .shows = SHOWS_NO_KEYS, .observes = true)                                                  \
    STREAM("/decree.v1.Members/Observe", members_observe_handler, .need = RIGHTS_USER,             \
        .on_learner = true, .json = {"members/observe"}, .shows = SHOWS_NO_KEYS)                   \
    UNARY("/decree.v1.Members/Add", members_add_call, .need = RIGHTS_ROOT,                         \
        .wait = RIGHTS_WAIT_HEALTHY, .wording = RIGHTS_OWN, .on_learner = true,                    \
        .json = {"members/add"}, .shows = SHOWS_NO_KEYS)                                           \
    UNARY("/decree.v1.Members/Replace", members_replace_call, .need = RIGHTS_ROOT,                 \
        .wait = RIGHTS_WAIT_HEALTHY, .wording = RIGHTS_OWN, .on_learner = true,                    \
        .json = {"members/replace"}, .shows = SHOWS_NO_KEYS)                                       \
    UNARY("/decree.v1.Members/Set", members_set_call, .need = RIGHTS_ROOT,                         \
        .wait = RIGHTS_WAIT_HEALTHY, .wording = RIGHTS_OWN, .on_learner = true,                    \
        .json = {"members/set"}, .shows = SHOWS_NO_KEYS)                                           \
    UNARY("/decree.v1.Members/Settle", members_settle_call, .need = RIGHTS_ROOT,                   \
        .wait = RIGHTS_WAIT_HEALTHY, .wording = RIGHTS_OWN, .on_learner = true,                    \
        .json = {"members/settle"}, .shows = SHOWS_NO_KEYS)

#define REGISTER_METHODS(SERVICE, UNARY, STREAM)                                                   \
    SERVICE(decree__v1__register__descriptor)                                                      \
    UNARY("/decree.v1.Register/Set", register_set_call, .need = RIGHTS_KEYS,                       \
        .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY)                                        \
    UNARY("/decree.v1.Register/Get", register_get_call, .need = RIGHTS_KEYS,                       \
        .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY, .json = {"register/get"})              \
    UNARY("/decree.v1.Register/CompareAndSet", register_compare_and_set_call,                      \
        .need = RIGHTS_KEYS, .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY)                   \
    UNARY("/decree.v1.Register/History", register_history_call, .need = RIGHTS_KEYS,               \
        .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY, .json = {"register/history"})          \
    UNARY("/decree.v1.Register/Compact", register_compact_call, .need = RIGHTS_KEYS,               \
        .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY)                                        \
    UNARY("/decree.v1.Register/Delete", register_delete_call, .need = RIGHTS_KEYS,                 \
        .wait = RIGHTS_WAIT_QUORUM, .keys = METHOD_HAS_KEY)

#define ABOUT_METHODS(SERVICE, UNARY, STREAM)                                                      \
    SERVICE(grpc__health__v1__health__descriptor)                                                  \
    UNARY("/grpc.health.v1.Health/Check", health_check_call, .need = RIGHTS_NOBODY,                \
        .on_learner = true, .is_probe = true, .shows = SHOWS_NO_KEYS)                              \
    UNARY("/grpc.health.v1.Health/List", health_list_call, .need = RIGHTS_NOBODY,                  \
        .on_learner = true, .is_probe = true, .shows = SHOWS_NO_KEYS)                              \
    STREAM("/grpc.health.v1.Health/Watch", health_watch_handler, .need = RIGHTS_NOBODY,            \
        .on_learner = true, .is_probe = true, .shows = SHOWS_NO_KEYS)                              \
                                                                                                   \
    SERVICE(grpc__reflection__v1__server_reflection__descriptor)                                   \
    /* Reflection shows only the public .proto files, which tools need to log in. */               \
    STREAM("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", reflection_handler,        \
        .need = RIGHTS_NOBODY, .on_learner = true, .shows = SHOWS_NO_KEYS)                         \
    SERVICE(grpc__reflection__v1alpha__server_reflection__descriptor)                              \
    STREAM("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", reflection_handler,   \
        .need = RIGHTS_NOBODY, .on_learner = true, .shows = SHOWS_NO_KEYS)
/* clang-format on */

#define METHOD_DECLARE_UNARY(path, name, ...) \
    int name(struct grpc_call *call, const uint8_t *message, size_t size);
#define METHOD_DECLARE_STREAM(path, name, ...) extern const struct grpc_stream_handler name;
#define METHOD_SKIP(...)
#define METHODS_DECLARE(ROWS) ROWS(METHOD_SKIP, METHOD_DECLARE_UNARY, METHOD_DECLARE_STREAM)

METHODS_DECLARE(ETCD_METHODS)
METHODS_DECLARE(MEMBERS_METHODS)
METHODS_DECLARE(REGISTER_METHODS)
METHODS_DECLARE(ABOUT_METHODS)

extern const struct method method_table[];           /* ends with a NULL path */
extern const struct grpc_route *const method_routes; /* ends with a NULL path too */
extern const struct ProtobufCServiceDescriptor *const method_services[]; /* ends with NULL */

/* Returns true if the gRPC path is that of a method on keys, watches, leases or locks. It may also
 * be the path of a whole service, "/package.Service/". */
static inline bool method_path_has_data(const char *path)
{
    size_t size = strlen(path);

    for (const struct method *row = method_table; row->path != NULL; row++)
        if (strncmp(row->path, path, size) == 0)
            return row->moves == MOVES_WITH_DATA;
    return false;
}

#endif
