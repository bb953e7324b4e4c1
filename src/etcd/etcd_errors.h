/* SPDX-License-Identifier: MIT */
/* etcd_errors.h -- lists the errors that etcd's clients know. Some clients match the code and
 * others the text, so both are etcd's. */
#ifndef DECREE_ETCD_ETCD_ERRORS_H
#define DECREE_ETCD_ETCD_ERRORS_H

#include "grpc.h"
#include "kv.h"

/* X(name, status, text) */
#define ETCD_ERROR_TABLE(X)                                                                      \
    X(EMPTY_KEY, GRPC_INVALID_ARGUMENT, "etcdserver: key is not provided")                       \
    X(KEY_NOT_FOUND, GRPC_INVALID_ARGUMENT, "etcdserver: key not found")                         \
    X(VALUE_PROVIDED, GRPC_INVALID_ARGUMENT, "etcdserver: value is provided")                    \
    X(LEASE_PROVIDED, GRPC_INVALID_ARGUMENT, "etcdserver: lease is provided")                    \
    X(API_VERSION, GRPC_INVALID_ARGUMENT, "etcdserver: invalid client api version")              \
    X(SORT_OPTION, GRPC_INVALID_ARGUMENT, "etcdserver: invalid sort option")                     \
    X(TOO_LARGE, GRPC_INVALID_ARGUMENT, "etcdserver: request is too large")                      \
    X(LEASE_NOT_FOUND, GRPC_NOT_FOUND, "etcdserver: requested lease not found")                  \
    X(FUTURE_REVISION, GRPC_OUT_OF_RANGE,                                                        \
      "etcdserver: mvcc: required revision is a future revision")                                \
    X(COMPACTED, GRPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted")    \
    X(TOO_MANY_OPS, GRPC_INVALID_ARGUMENT, "etcdserver: too many operations in txn request")     \
    X(DUPLICATE_KEY, GRPC_INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request")    \
    X(LEASE_TTL_TOO_LARGE, GRPC_OUT_OF_RANGE, "etcdserver: too large lease TTL")                 \
    X(LEASE_EXISTS, GRPC_FAILED_PRECONDITION, "etcdserver: lease already exists")                \
    X(NO_SPACE, GRPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded")            \
    X(CORRUPT, GRPC_DATA_LOSS, "etcdserver: corrupt cluster")                                    \
    X(USER_EMPTY, GRPC_INVALID_ARGUMENT, "etcdserver: user name is empty")                       \
    X(PERMISSION_DENIED, GRPC_PERMISSION_DENIED, "etcdserver: permission denied")                \
    X(OLD_AUTH_REVISION, GRPC_INVALID_ARGUMENT, "etcdserver: revision of auth store is old")     \
    X(USER_NOT_FOUND, GRPC_FAILED_PRECONDITION, "etcdserver: user name not found")               \
    X(USER_EXISTS, GRPC_FAILED_PRECONDITION, "etcdserver: user name already exists")             \
    X(ROLE_EMPTY, GRPC_INVALID_ARGUMENT, "etcdserver: role name is empty")                       \
    X(ROLE_NOT_FOUND, GRPC_FAILED_PRECONDITION, "etcdserver: role name not found")               \
    X(ROLE_EXISTS, GRPC_FAILED_PRECONDITION, "etcdserver: role name already exists")             \
    X(ROLE_NOT_GRANTED, GRPC_FAILED_PRECONDITION, "etcdserver: role is not granted to the user") \
    X(PERMISSION_NOT_GRANTED, GRPC_FAILED_PRECONDITION,                                          \
      "etcdserver: permission is not granted to the role")                                       \
    X(NO_ROOT_USER, GRPC_FAILED_PRECONDITION, "etcdserver: root user does not exist")            \
    X(NO_ROOT_ROLE, GRPC_FAILED_PRECONDITION, "etcdserver: root user does not have root role")   \
    X(AUTH_MANAGEMENT, GRPC_INVALID_ARGUMENT, "etcdserver: invalid auth management")             \
    X(AUTH_NOT_ENABLED, GRPC_FAILED_PRECONDITION, "etcdserver: authentication is not enabled")   \
    X(AUTH_TOO_LONG, GRPC_INVALID_ARGUMENT,                                                      \
      "etcdserver: name or password hash is longer than 256 bytes")                              \
    X(TOO_MANY_NAMES, GRPC_FAILED_PRECONDITION,                                                  \
      "etcdserver: limit of 10000 users or roles is reached; delete some")                       \
    X(TOO_MANY_ROLES, GRPC_FAILED_PRECONDITION,                                                  \
      "etcdserver: limit of 256 roles for a user is reached; revoke some")                       \
    X(TOO_MANY_PERMISSIONS, GRPC_FAILED_PRECONDITION,                                            \
      "etcdserver: limit of 10000 permissions for a role is reached")                            \
    X(AUTH_FULL, GRPC_FAILED_PRECONDITION,                                                       \
      "etcdserver: limit of 8 MiB for all grants is reached; revoke some")                       \
    X(INVALID_AUTH_TOKEN, GRPC_UNAUTHENTICATED, "etcdserver: invalid auth token")                \
    X(AUTH_FAILED, GRPC_INVALID_ARGUMENT,                                                        \
      "etcdserver: authentication failed, invalid user ID or password")                          \
    X(NO_PASSWORD_USER, GRPC_UNKNOWN,                                                            \
      "auth: authentication failed, password was given for no password user")                    \
    X(VERIFY_ONLY, GRPC_UNKNOWN, "auth: token signing attempted with verify-only key")           \
    X(PERMISSION_NOT_GIVEN, GRPC_INVALID_ARGUMENT, "etcdserver: permission not given")           \
    X(PASSWORD_UNUSABLE, GRPC_INVALID_ARGUMENT,                                                  \
      "decree: a password must have at most 72 bytes, and no zero byte")                         \
    X(PASSWORD_EMPTY, GRPC_INVALID_ARGUMENT, "decree: the new password is empty")                \
    X(HASH_MALFORMED, GRPC_INVALID_ARGUMENT,                                                     \
      "decree: hashedPassword must be a bcrypt hash in base64")                                  \
    X(HASH_TOO_COSTLY, GRPC_INVALID_ARGUMENT,                                                    \
      "decree: the cost of hashedPassword is above 14 and above --bcrypt-cost")                  \
    X(NAME_NOT_TEXT, GRPC_INVALID_ARGUMENT, "decree: a name must be UTF-8 without a zero byte")  \
    X(MALFORMED_REQUEST, GRPC_INTERNAL, "grpc: error unmarshalling request: malformed message")  \
    X(NO_MEMORY, GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests")                       \
    X(MEMORY_FULL, GRPC_RESOURCE_EXHAUSTED,                                                      \
      "decree: the index and the registers have reached their part of the memory limit; "        \
      "delete keys and compact, or give this member more memory")                                \
    X(ANSWER_TOO_LARGE, GRPC_RESOURCE_EXHAUSTED,                                                 \
      "decree: gRPC cannot carry an answer above 4 GiB; read the range in pages, with a limit")  \
    X(ANSWER_NO_ROOM, GRPC_RESOURCE_EXHAUSTED,                                                   \
      "decree: neither memory nor disk has room for this answer now; try again")                 \
    X(ANSWER_UNREAD, GRPC_RESOURCE_EXHAUSTED,                                                    \
      "decree: the client has read nothing of this answer for a minute, and a compaction waits") \
    X(SESSION_EXPIRED, GRPC_UNKNOWN, "mutex: session is expired")                                \
    X(NOT_LEADER, GRPC_UNKNOWN, "election: not leader")                                          \
    X(ELECTION_NO_LEADER, GRPC_UNKNOWN, "election: no leader")                                   \
    X(LEADER_MISSING, GRPC_UNKNOWN, "\"leader\" field must be provided")                         \
    X(NOT_LEADING, GRPC_FAILED_PRECONDITION, "etcdserver: not leader")                           \
    X(BAD_TRANSFEREE, GRPC_FAILED_PRECONDITION, "etcdserver: bad leader transferee")             \
    X(MEMBER_URLS, GRPC_INVALID_ARGUMENT, "etcdserver: given member URLs are invalid")           \
    X(MEMBER_NOT_FOUND, GRPC_NOT_FOUND, "etcdserver: member not found")                          \
    X(PEER_URLS_EXIST, GRPC_FAILED_PRECONDITION, "etcdserver: Peer URLs already exists")         \
    X(TOO_MANY_LEARNERS, GRPC_FAILED_PRECONDITION,                                               \
      "etcdserver: too many learner members in cluster")                                         \
    X(NOT_A_LEARNER, GRPC_FAILED_PRECONDITION, "etcdserver: can only promote a learner member")  \
    X(LEARNER_BEHIND, GRPC_FAILED_PRECONDITION,                                                  \
      "etcdserver: can only promote a learner member which is in sync with leader")              \
    X(NOT_ENOUGH_STARTED, GRPC_UNKNOWN,                                                          \
      "etcdserver: re-configuration failed due to not enough started members")                   \
    X(UNHEALTHY, GRPC_UNAVAILABLE, "etcdserver: unhealthy cluster")                              \
    X(LEARNER, GRPC_FAILED_PRECONDITION, "etcdserver: rpc not supported for learner")            \
    X(LEARNER_FOR_NOW, GRPC_UNAVAILABLE, "etcdserver: rpc not supported for learner")            \
    X(DOWNGRADE_FORMAT, GRPC_INVALID_ARGUMENT,                                                   \
      "etcdserver: wrong downgrade target version format")                                       \
    X(DOWNGRADE_TARGET, GRPC_INVALID_ARGUMENT, "etcdserver: invalid downgrade target version")   \
    X(NO_DOWNGRADE, GRPC_FAILED_PRECONDITION, "etcdserver: no inflight downgrade job")           \
    X(UNKNOWN_METHOD, GRPC_UNKNOWN, "etcdserver: unknown method")                                \
    X(NOT_MASTER, GRPC_UNAVAILABLE,                                                              \
      "decree: this cluster migrates, and cannot serve now; see `decree migrate --status`")      \
    X(OUT_OF_TURN, GRPC_FAILED_PRECONDITION,                                                     \
      "decree: the order does not fit the phase of the migration, or the store is not empty")    \
    X(DAMAGED, GRPC_UNAVAILABLE,                                                                 \
      "decree: a file of this member is damaged; ask another member, or see this one's log")     \
    X(DAMAGED_ALONE, GRPC_UNAVAILABLE, "decree: a file of this member is damaged; see its log")  \
    X(UNREADABLE, GRPC_UNAVAILABLE,                                                              \
      "decree: the disk of this member has failed to read a file; try again, or see its log")    \
    X(TIMEOUT, GRPC_UNAVAILABLE, "etcdserver: request timed out")                                \
    X(NO_LEADER, GRPC_UNAVAILABLE, "etcdserver: no leader")                                      \
    X(STOPPED, GRPC_UNAVAILABLE, "etcdserver: server stopped")

enum etcd_error {
    ETCD_OK = 0,
#define ETCD_ERROR_ENUM(name, status, text) ETCD_##name,
    ETCD_ERROR_TABLE(ETCD_ERROR_ENUM)
#undef ETCD_ERROR_ENUM
};

enum grpc_status etcd_error_status(enum etcd_error error);
const char *etcd_error_text(enum etcd_error error);

/* Returns etcd's error for an error of the store. */
enum etcd_error etcd_error_of_kv(enum kv_error error);

#endif
