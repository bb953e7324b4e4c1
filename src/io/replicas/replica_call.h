/* SPDX-License-Identifier: MIT */
/* replica_call.h -- sends GET /roster to one replica, on a loop that has other work too. */
#ifndef DECREE_IO_REPLICA_CALL_H
#define DECREE_IO_REPLICA_CALL_H

#include <uv.h>

#include "replica_plan.h"

struct replica_call {
    struct replica_caller *caller;
    struct http1_call *request; /* the open call, or NULL */
};

/* The settings for calls to replicas. They must outlive the calls. */
struct replica_caller {
    uv_loop_t *loop;
    const struct replicas *replicas;
    struct tls_context *tls; /* NULL if the calls use no TLS */
    /* Is called once for each call, from the loop. failure is NULL if the replica has answered with
     * these bytes. */
    void (*done)(void *context, uint32_t number, const char *failure, const uint8_t *data,
                 size_t size);
    void *context;
    struct replica_call calls[DECREE_MEMBERS_MAX];
};

/* Sends the request to a replica that has no open call. Returns false if memory runs out, and
 * done() is then not called. */
bool replica_call_begin(struct replica_caller *caller, uint32_t number, const char *path);

/* Ends all open calls without done(). The loop must keep running until they have closed. */
void replica_calls_cancel(struct replica_caller *caller);

#endif
