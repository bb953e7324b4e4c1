/* SPDX-License-Identifier: MIT */
/* grpc_meter.h -- lets the owner of a gRPC server measure its calls, and add a hint to their errors. */
#ifndef DECREE_CALLS_GRPC_METER_H
#define DECREE_CALLS_GRPC_METER_H

#include "grpc.h"

#define GRPC_HINT_BYTES 512u

struct grpc_meter {
    void *context;
    /* Called when a call is over, with its time; for a call with a stream handler, after each message instead,
     * with the time 0. received_bytes and sent_bytes of the call are those since the last time. */
    void (*count)(void *context, const struct grpc_call *call, enum grpc_status status,
                  uint64_t ms);
    /* Writes a text that travels beside the error's, which clients may compare. Returns false if there is none. */
    bool (*hint)(const struct grpc_call *call, const char *text, char ret_hint[GRPC_HINT_BYTES]);
};

/* meter is copied. */
void grpc_set_meter(struct grpc_server *server, const struct grpc_meter *meter);

/* For count(): the request's message, or its beginning. It is not checked. Returns 0 if it is not at hand. */
size_t grpc_request_head(const struct grpc_call *call, const uint8_t **ret_data);

#endif
