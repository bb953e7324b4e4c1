/* SPDX-License-Identifier: MIT */
/* grpc_meter.h -- lets the owner of a gRPC server measure its calls, and add a hint to their errors. */
#ifndef DECREE_CALLS_GRPC_METER_H
#define DECREE_CALLS_GRPC_METER_H

#include "grpc.h"

#define GRPC_HINT_BYTES 512u

struct grpc_meter {
    void *context;
    /* Reports a call to the meter. For a unary call, it is called at the end, with the call's
     * duration. For a call with a stream handler, it is called after each message, with the
     * duration 0. The call's received_bytes and sent_bytes count only the bytes since the
     * previous report. */
    void (*count)(void *context, const struct grpc_call *call, enum grpc_status status,
                  uint64_t ms);
    /* Writes advice for the error `text`, or returns false if there is none. The advice is sent
     * separately, because clients may compare the error's text exactly. */
    bool (*hint)(const struct grpc_call *call, const char *text, char ret_hint[GRPC_HINT_BYTES]);
};

/* Sets the server's meter, which is copied. */
void grpc_set_meter(struct grpc_server *server, const struct grpc_meter *meter);

/* Gets the bytes of the request's message, or only its first bytes. They may be malformed. Only
 * the meter's count() may call this. Returns their size, or 0 if they are not available. */
size_t grpc_request_head(const struct grpc_call *call, const uint8_t **ret_data);

#endif
