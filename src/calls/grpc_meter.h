/* SPDX-License-Identifier: MIT */
/* grpc_meter.h -- lets the owner of a gRPC server measure its calls, and add a hint to their errors. */
#ifndef DECREE_CALLS_GRPC_METER_H
#define DECREE_CALLS_GRPC_METER_H

#include "grpc.h"

#define GRPC_HINT_BYTES 512u

struct grpc_meter {
    void *context;
    /* Called when a call is over, with its duration. For a call with a stream handler it is called
     * after each message instead, with the duration 0. The call's received_bytes and sent_bytes
     * count since the previous time. */
    void (*count)(void *context, const struct grpc_call *call, enum grpc_status status,
                  uint64_t ms);
    /* Writes advice that is sent beside an error's text, which stays unchanged because clients may
     * compare it. Returns false if there is no advice. */
    bool (*hint)(const struct grpc_call *call, const char *text, char ret_hint[GRPC_HINT_BYTES]);
};

/* Sets the server's meter, which is copied. */
void grpc_set_meter(struct grpc_server *server, const struct grpc_meter *meter);

/* Gets the request's message, or its beginning, which is not checked. Only the meter's count() may
 * call this. Returns the size, or 0 if it is not available. */
size_t grpc_request_head(const struct grpc_call *call, const uint8_t **ret_data);

#endif
