/* SPDX-License-Identifier: MIT */
/* remote.h -- the migration's client of etcd. It picks a member of etcd, logs in, and encodes
 * and decodes the messages.
 *
 * All calls go to the same member until a call fails. The caller always sees that failure,
 * because the call is never silently retried at another member. So a series of successful calls
 * was answered by one member.
 *
 * Functions that return false leave the reason in `text`.
 */
#ifndef DECREE_MIGRATION_REMOTE_H
#define DECREE_MIGRATION_REMOTE_H

#include "metrics_page.h"
#include "mover_ports.h"
#include "rpc.pb-c.h"

#define REMOTE_URLS_MAX 80u
#define REMOTE_URL_BYTES 256u
#define REMOTE_TEXT_BYTES 800u
#define REMOTE_TOKEN_BYTES 8192u
#define REMOTE_SECRET_BYTES 33u
/* The migration creates this user in etcd for itself. The user keeps its rights while etcd is
 * locked. */
#define REMOTE_OWN_USER "decree-migration"
/* Before the migration revokes the roles of etcd's users, it lists them in a permission of an extra
 * role (etcd_lock.h). This is the prefix of that role's name. */
#define REMOTE_LOCK_ROLE REMOTE_OWN_USER "-"
#define REMOTE_HTTP_ADVICE "if etcd has --listen-client-http-urls, add those URLs to --from"
#define REMOTE_BATCH 64u
/* A change that remote_act() has sent cannot take effect in etcd later than this, counted from when
 * etcd read the call's headers. */
#define REMOTE_DOUBT_MS 3500u

struct remote {
    struct link_port link;
    Decree__V1__MigrationSource *source; /* etcd's addresses and credentials, or NULL */
    uint64_t wanted_id;                  /* the cluster id that etcd must have; 0: any */
    /* This is a random password that only decree knows, or empty. */
    char secret[REMOTE_SECRET_BYTES];
    bool has_private_data; /* decree's authentication is on; see remote_own_password(). */
    /* All calls end by this time. If it is 0, each call has only timeout_ms. */
    uint64_t deadline_ms;
    /* This is the timeout of each call. 0 means the default. */
    uint64_t timeout_ms;
    size_t answer_bytes_max; /* see struct link_terms */
    /* The present call sets a password. etcd hashes it first, so the change may take effect later
     * than others would. */
    bool sends_password;
    bool keeps_order; /* The present calls are those of remote_act_in_order(). */
    /* remote_act() sends its changes only if this returns true. */
    bool (*may_act)(void *actor);
    void *actor;
    /* Until this time, a change that has got no answer may still take effect in etcd. */
    uint64_t doubt_until_ms;
    /* This is when the last batch of calls sent its changes to etcd, after may_act() had agreed. It
     * is 0 if none were sent. */
    uint64_t sent_ms;

    /* The URLs that the operator has given (source->urls) come first, and then those that etcd's
     * members advertise. */
    char urls[REMOTE_URLS_MAX][REMOTE_URL_BYTES];
    size_t url_count, at;
    bool is_connected;
    /* These ids, the version and its minor number describe the connected member. */
    uint64_t cluster_id, member_id;
    char version[32];
    unsigned minor;
    char token[REMOTE_TOKEN_BYTES];
    bool is_own_user;
    bool lacks_own_user; /* etcd has refused the last login as REMOTE_OWN_USER */
    /* REMOTE_OWN_USER may have another password in etcd than remote_own_password() returns now.
     * Either the last login worked only with one of that function's other choices, or it confirmed
     * no password, because it failed or authentication is off. */
    bool has_former_password;
    /* This password for REMOTE_OWN_USER is derived from the private key in `source`. It is empty
     * without a key. */
    char key_secret[REMOTE_SECRET_BYTES];
    /* This counts the changes of users and roles that this client has made in etcd. */
    uint64_t users_changed;

    enum grpc_status status; /* the status of the last failure */
    char text[REMOTE_TEXT_BYTES];
};

struct remote_call {
    const ProtobufCMessage *request;
    /* The response is NULL after a failure. remote_release() frees it. */
    ProtobufCMessage *response;
    struct link_call wire; /* the encoded call, with its gRPC status and error text */
};

/* Takes ownership of the source, which may be NULL, and frees the previous one. */
void remote_set_source(struct remote *remote, Decree__V1__MigrationSource *source);

static inline uint64_t remote_now_ms(const struct remote *remote)
{
    return remote->link.now_ms(remote->link.context);
}

/* Returns most_ms, or the time until the deadline if that is shorter, but at least 1. */
uint64_t remote_left_ms(const struct remote *remote, uint64_t most_ms);

/* Connects to a member of etcd, unless there is a connection. It tries each member once. */
bool remote_connect(struct remote *remote);

/* Connects to remote->urls[index], and tries no other URL. */
bool remote_connect_to(struct remote *remote, size_t index);

/* Changes to etcd's leader, if the operator has given the URL that it advertises. A follower passes
 * each call about a lease on to the leader, which costs etcd several times as much. If the change
 * fails, the next call goes to the former member. */
void remote_prefer_leader(struct remote *remote);

/* Returns the password of REMOTE_OWN_USER, which is the first of these that exists:
 *
 *  1. the operator's password for etcd, so that the operator can log in even if decree is lost
 *  2. key_secret, if authentication is on in decree
 *  3. `secret`, if authentication is on in decree
 *  4. the user's name
 */
const char *remote_own_password(const struct remote *remote);
void remote_derive_secret(struct kv_bytes bytes, char secret[REMOTE_SECRET_BYTES]);
bool remote_become_own_user(struct remote *remote);

/* Returns how long a login of the operator's user at etcd takes now, up to most_ms. Returns 0 if
 * the source has no user. The connection and the token stay as they are. */
uint64_t remote_time_login(struct remote *remote, uint64_t most_ms);

/* Stores `text` as the reason of a failure, and returns false. */
bool remote_fail(struct remote *remote, const char *text);

/* Makes the next call go to another member of etcd. */
void remote_leave(struct remote *remote);

/* Makes up to REMOTE_BATCH calls concurrently. The caller sets only their requests. Returns false if any has failed. */
bool remote_exchange(struct remote *remote, struct remote_call *calls, size_t count);
void remote_release(struct remote_call *calls, size_t count);

/* Works like remote_exchange(), for changes that would do harm if they took effect late. It
 * first sends only the calls' headers, which makes etcd start their timeouts. It sends the
 * requests only if may_act() then agrees. So no change takes effect later than REMOTE_DOUBT_MS
 * after that agreement. This bound does not hold if timeout_ms is longer than the default. */
bool remote_act(struct remote *remote, struct remote_call *calls, size_t count);

/* Works like remote_act(), with up to link.calls_max() calls. A call with another request than the
 * one before it keeps behind the earlier calls; see link_call.keeps_behind. */
bool remote_act_in_order(struct remote *remote, struct remote_call *calls, size_t count);

/* Makes one call. Returns its response, for remote_free(), or NULL. */
void *remote_ask(struct remote *remote, const ProtobufCMessage *request);
bool remote_tell(struct remote *remote, const ProtobufCMessage *request);
void remote_free(void *response); /* NULL is fine */

/* Returns true if etcd's text for the last failure contains these words. */
bool remote_says(const struct remote *remote, const char *words);

/* Gets etcd's revision by a linearizable read. The connected member has applied that revision afterwards. */
bool remote_revision(struct remote *remote, int64_t *ret_revision);

/* Gets the Raft index of the connected member of etcd. */
bool remote_log_index(struct remote *remote, uint64_t *ret_index);

/* Finds etcd's compacted revision, which is at most `revision`. The result is `known` if etcd has not compacted beyond that. */
bool remote_compacted(struct remote *remote, int64_t known, int64_t revision,
                      int64_t *ret_compacted);

/* Counts the keys of a range. */
bool remote_count(struct remote *remote, struct kv_bytes key, struct kv_bytes range_end,
                  int64_t *ret_count);

/* Returns etcd's members, for remote_free(), or NULL. Adds their client URLs to remote->urls. */
Etcdserverpb__MemberListResponse *remote_members(struct remote *remote);

bool remote_metrics(struct remote *remote, size_t index, struct metrics_page *ret_page);
/* Gets the page of the connected member. With --listen-client-http-urls, another URL has it. */
bool remote_own_metrics(struct remote *remote, struct metrics_page *ret_page);

/* Gets the users' version, a number that changes whenever etcd's users or roles do. It also sets
 * *is_enabled to whether authentication is on, because switching that on may leave the version
 * unchanged.
 *
 * On entry, *is_enabled must hold what the caller believes. If it is set, etcd 3.4 is not asked
 * whether authentication is on, and it stays set. That question takes a failed login, for which
 * etcd logs a warning.
 */
bool remote_users_version(struct remote *remote, uint64_t *ret_version, bool *is_enabled);

static inline ProtobufCBinaryData remote_bytes(struct kv_bytes bytes)
{
    return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

static inline struct kv_bytes remote_kv_bytes(ProtobufCBinaryData bytes)
{
    return (struct kv_bytes){bytes.data, bytes.len};
}

/* This is a single zero byte. As a key it is the lowest one, and as the end of a range it means
 * "all keys from there". */
#define REMOTE_ZERO ((struct kv_bytes){(const uint8_t *)"", 1})

#endif
