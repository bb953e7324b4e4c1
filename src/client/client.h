/* SPDX-License-Identifier: MIT */
/* client.h -- a blocking client of the etcd v3 API: one call at a time, over several servers.
 *
 * A call goes to the server that answered last. If that server cannot be reached, is a learner,
 * or answers UNAVAILABLE, the client tries the other servers of its list, each once. A read may
 * always be sent again, but a write only if the server surely did not see it. A read divides its
 * timeout among the servers not yet tried, so that a frozen server cannot use it all up.
 *
 * A list with only one address may name a balancer, which can pass each call to another member. So
 * that address is tried several times, and no caller may assume that two calls reach one member.
 *
 * If a client was once connected and all servers now refuse its certificate, calls fail as
 * UNAUTHENTICATED.
 *
 * A client belongs to one thread.
 */
#ifndef DECREE_CLIENT_CLIENT_H
#define DECREE_CLIENT_CLIENT_H

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "decree.pb-c.h"
#include "grpc_status.h"
#include "members.pb-c.h"
#include "register.pb-c.h"
#include "rpc.pb-c.h"
#include "tls_context.h"

/* A command that looks for one member behind a balancer makes at most this many calls. */
#define CLIENT_SEARCH_CALLS_MAX 32u

struct client;
struct client_login;
struct endpoint;

struct client_options {    /* A field that is 0 gets its default. */
    const char *endpoints; /* "host:port,..."; default 127.0.0.1:2379 */
    const char
        *socket_path;    /* If set, the first endpoint only names the server at this unix socket. */
    uint64_t timeout_ms; /* limits a call; default 5000 */
    uint64_t dial_timeout_ms; /* limits one attempt to connect; default 2000 */
    /* These are the interval and the timeout of the pings that the client sends while a call waits.
     * By default it sends none. */
    uint64_t keepalive_ms, keepalive_timeout_ms;
    /*
     * Before its first call, the client tries to connect for this long, but at most for timeout_ms.
     */
    uint64_t await_ms;
    FILE *trace; /* gets a line for each connection and call */
    /*
     * Certificates must name this host. It is borrowed, and the default is each endpoint's own
     * host.
     */
    const char *tls_host;
    /* If tls.context is set, all endpoints use TLS. If tls.allows_plain is set too, only the
     * endpoints that begin with https:// use it. */
    struct tls_policy tls;
    /* The client reloads the TLS context before it reconnects, and frees it at the end. */
    bool owns_tls;
    bool asks_reserve;          /* A member with too many connections still takes this client. */
    struct client_login *login; /* borrowed; NULL: there is no user */
    /* If there is no login, calls carry a copy of this token. By default they carry none. */
    const char *token;
    /* These limit the size of one message. By default there is no limit. */
    uint64_t request_bytes_max, answer_bytes_max;
};

/* Makes a client, but opens no connection yet. It fails with INVALID, or with NOMEM for a lack of
 * memory or descriptors, and then sets *ret_reason to a static error text. The process must ignore
 * SIGPIPE, because a server may close a connection during a write. */
[[nodiscard]] int client_new(struct client **ret_client, const struct client_options *options,
                             const char **ret_reason);

/* Makes a client that talks only to the server client_endpoint(model). It borrows the TLS context
 * and the login of `model`. Errors: NOMEM. */
[[nodiscard]] int client_new_probe(struct client **ret_client, const struct client *model,
                                   uint64_t timeout_ms);

/* Frees the client. NULL is allowed. */
void client_free(struct client *client);

/* This describes a method: its path, the type of its response, and whether it is safe to repeat. */
struct client_method {
    const char *path;
    const ProtobufCMessageDescriptor *response;
    bool repeatable;
};

struct client_row {
    const ProtobufCMessageDescriptor *request;
    struct client_method method;
};

/* This marks a method that is safe to repeat: two calls have the same effect as one. */
#define CLIENT_REPEAT true
#define CLIENT_ONCE false

/* clang-format off */
#define CLIENT_ROW(path, request, response, repeatable) \
    {&request##__descriptor, {path, &response##__descriptor, repeatable}}
/* clang-format on */

/* Works like client_request(), but looks the method up in `rows`, which ends with a row of zeros. A
 * feature uses this for its own methods. */
enum grpc_status client_request_by(struct client *client, const struct client_row *rows,
                                   const ProtobufCMessage *request,
                                   ProtobufCMessage **ret_response);

/*
 * Calls the method that takes this type of request; client_calls.c has the table. After GRPC_OK,
 * the caller frees the response with its _free_unpacked(response, NULL). After any other code,
 * client_error_text() says more.
 */
enum grpc_status client_request(struct client *client, const ProtobufCMessage *request,
                                ProtobufCMessage **ret_response);

/* Works like client_request(), and discards the response. */
enum grpc_status client_request_only(struct client *client, const ProtobufCMessage *request);

/*
 * This defines a typed form of client_request(), such as client_put(client, &request, &response).
 */
#define CLIENT_CALL(name, request_type, response_type)                                      \
    static inline enum grpc_status name(struct client *client, const request_type *request, \
                                        response_type(**ret_response))                      \
    {                                                                                       \
        return client_request(client, &request->base, (ProtobufCMessage **)ret_response);   \
    }

CLIENT_CALL(client_range, Etcdserverpb__RangeRequest, Etcdserverpb__RangeResponse)
CLIENT_CALL(client_put, Etcdserverpb__PutRequest, Etcdserverpb__PutResponse)
CLIENT_CALL(client_delete_range, Etcdserverpb__DeleteRangeRequest,
            Etcdserverpb__DeleteRangeResponse)
CLIENT_CALL(client_member_list, Etcdserverpb__MemberListRequest, Etcdserverpb__MemberListResponse)
CLIENT_CALL(client_alarm, Etcdserverpb__AlarmRequest, Etcdserverpb__AlarmResponse)
CLIENT_CALL(client_hash_kv, Etcdserverpb__HashKVRequest, Etcdserverpb__HashKVResponse)

/* UNAVAILABLE has a second meaning for this call: the node of `decree synod` knows of no chosen
 * value yet. client_was_answered() tells that apart from an unreachable server. */
CLIENT_CALL(client_synod_value, Decree__V1__Empty, Decree__V1__ChosenValue)

enum grpc_status client_status(struct client *client, Etcdserverpb__StatusResponse **ret_response);
enum grpc_status client_members_status(struct client *client, bool linearizable,
                                       Decree__V1__MembersReport **ret_report);
enum grpc_status client_register_set(struct client *client,
                                     const Decree__V1__RegisterSetRequest *request,
                                     ProtobufCMessage **ret_response);

/* Works like client_members_status(), but repeats the call until the member `id` answers. Any
 * member will do if `id` is 0. Returns UNAVAILABLE if only other members answer. */
enum grpc_status client_members_status_at(struct client *client, uint64_t id, bool linearizable,
                                          Decree__V1__MembersReport **ret_report);

/* Closes the connection, and makes the next call go to the next server of the list. */
void client_next(struct client *client);

/* Calls Defragment. The caller gets no response, because it would have no contents. */
enum grpc_status client_defragment(struct client *client);

/* Receives a report on the members, and takes ownership of it. Returns false to end the stream. */
typedef bool client_members_take(void *context, Decree__V1__MembersReport *report);

/* Passes one server's reports on the members to `take`, until the server fails or is silent for
 * silence_ms. Returns CANCELLED if `take` has ended the stream. */
enum grpc_status client_members_observe(struct client *client, uint64_t silence_ms,
                                        client_members_take *take, void *context);

/* Receives one message of a snapshot, which is borrowed. Its remaining_bytes do not count the final
 * blob, which holds the SHA-256. Returns false to end the stream. */
typedef bool client_blob(void *context, const Etcdserverpb__SnapshotResponse *response);

/* Downloads a snapshot of one server's store. names_cluster asks for the cluster's identity in the
 * file. timeout_ms limits the wait for each message, not the whole call. */
enum grpc_status client_snapshot(struct client *client, bool names_cluster, uint64_t timeout_ms,
                                 client_blob *take, void *context);

/*
 * These return the error text of the last failed call, and the server that it is about. Both are
 * valid until the next call.
 */
const char *client_error_text(const struct client *client);
const char *client_endpoint(const struct client *client);

/* Returns the server's hint for the error of the last unary call. It may be empty. */
const char *client_error_hint(const struct client *client);

/* Returns true if the last error is from this method, such as "Put". A failed login is from "Authenticate". */
bool client_failed_in(const struct client *client, const char *method);

/* Returns the user whose token the calls carry, or NULL. */
const char *client_user(const struct client *client);

/* Returns true if the status of the last call came from a server. Returns false if the server could
 * not be reached, or did not speak gRPC. */
bool client_was_answered(const struct client *client);

/* Returns true if the last call was a write that has timed out or lost its connection after it was
 * sent. The cluster may have performed it, or may still do so. */
bool client_may_have_written(const struct client *client);

/* Returns true if connections to client_endpoint() use TLS. */
bool client_uses_tls(const struct client *client);

/* Returns the size of the last call's request. */
size_t client_request_bytes(const struct client *client);

/* Returns the first server in the client's list, with its TLS context. The result is borrowed. */
const struct endpoint *client_first_endpoint(const struct client *client);

/* Returns the number of servers that the client can try. */
size_t client_endpoint_count(const struct client *client);

/* Returns how often a long command may try to begin, if its last try has ended with `code`. Each
 * server gets one try. A lone address that took the call and stayed silent gets more, because it
 * may be a balancer that has chosen a frozen member. */
size_t client_first_tries(const struct client *client, enum grpc_status code);

/* Returns true if a long command should repeat a unary call by that rule. The call has tried each
 * server already, and must be safe to repeat. *tries begins at 0. */
bool client_passes_silence(const struct client *client, enum grpc_status code, size_t *tries);

/* Wraps a string as the bytes of a request, which borrow it. */
static inline ProtobufCBinaryData client_bytes(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

#endif
