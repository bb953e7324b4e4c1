/* SPDX-License-Identifier: MIT */
/* gateway.h -- serves etcd's API as JSON over HTTP, with a path for each method.
 *
 *     POST /v3/kv/put {"key": "Zm9v", "value": "YmFy"}
 *       -> message of /etcdserverpb.KV/Put -> the same handler that gRPC clients reach
 *     200  {"header": {...}}
 *     400  {"error": "...", "code": 3, "message": "...", "details": []}
 *
 * A method that answers with a stream gives one object a line, {"result": {...}}, as they come. The body
 * is the request in its JSON form (protobuf_json.h); an empty one is an empty message. The
 * Content-Type is not looked at. An error carries the text twice, as old and new versions of etcd do,
 * because some clients read "error" and others read "message".
 *
 * The header Authorization carries the caller's token. A client certificate never names the user.
 */
#ifndef DECREE_SERVER_GATEWAY_H
#define DECREE_SERVER_GATEWAY_H

#include "arena.h"
#include "backend.h"
#include "fair_queue.h"
#include "grpc_local.h"
#include "http_call.h"
#include "side_work.h"

struct gateway {
    uv_loop_t *loop;
    struct grpc_server *grpc; /* borrowed */
    struct backend *backend;  /* borrowed */
    struct arena arena;       /* memory for the messages that are converted */
    /* Large answers that wait to be converted to JSON, oldest first. */
    struct list_link large_waiting;
    uint32_t large_converting;
    /* Each body of a request that waits to be converted is in both the queue and the list. */
    struct fair_queue body_queue;
    struct list_link bodies_waiting;
    size_t unswept_bytes;
    struct list_link body_batch; /* the bodies that `body_work` converts */
    struct side_work body_work;
    size_t body_message_bytes_max;
};

void gateway_init(struct gateway *gateway, uv_loop_t *loop, struct grpc_server *grpc,
                  struct backend *backend);
void gateway_release(struct gateway *gateway); /* call it after the loop has ended */

/* Answers a request for "/v3/..." or "/v3beta/...", now or later. */
void gateway_handle(struct gateway *gateway, struct http_call *call);

/* Returns the HTTP status for a gRPC code, by the table of the gRPC gateway. */
unsigned gateway_http_status(enum grpc_status status);

#endif
