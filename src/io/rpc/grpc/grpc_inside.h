/* SPDX-License-Identifier: MIT */
/* grpc_inside.h -- shared by the files of the gRPC server, and included by no other.
 *
 *     grpc.c           a call from its headers to its status; opening and closing
 *     grpc_admission.c tokens, and calls that wait for their admission
 *     grpc_deadline.c  how long a call may take
 *     grpc_encoding.c  compressed requests
 *     grpc_stream.c    calls that are streams
 *     grpc_counters.c  what is counted of calls
 *     grpc_local.c, grpc_local_stream.c
 *                      calls from inside the process
 */
#ifndef DECREE_RPC_GRPC_INSIDE_H
#define DECREE_RPC_GRPC_INSIDE_H

#include "arena.h"
#include "grpc.h"
#include "grpc_counters.h"
#include "grpc_methods.h"
#include "loop_part.h"

#define GRPC_CONSTANT_NV(name, value)                                                       \
    {                                                                                       \
        (uint8_t *)(uintptr_t)(name), (uint8_t *)(uintptr_t)(value), sizeof(name) - 1,      \
            sizeof(value) - 1, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE \
    }

#define GRPC_ERROR_TEXT_BYTES_MAX 1024u /* escaped */

/* A call from inside the process. */
struct grpc_local {
    struct grpc_call call; /* first */
    struct list_link link; /* in one of the server's three lists, until its end is reported */
    grpc_local_done *done; /* of a call that is no stream */
    const struct grpc_local_events *events; /* of a stream */
    grpc_local_piece *piece;
    size_t piece_bytes; /* of a stream, since it last waited for the next turn */
    void *context;
    struct byte_buffer *answer; /* of grpc_local_request */
    enum grpc_status status;    /* of the answer */
    char text[GRPC_ERROR_TEXT_BYTES_MAX];
    struct channel_peer peer;
    bool said;    /* a stream: its handler has taken the message */
    bool waiting; /* ... has no room for the message now */
    bool blocked; /* ... the caller has no room for the next answer */
};

struct grpc_counters {
    struct grpc_method_counters *methods; /* by the place of the method in the table */
    const struct grpc_method *first;
    size_t count;
    struct grpc_version_counters versions[GRPC_VERSIONS_MAX];
    uint32_t version_count;
    uint64_t bytes_received, bytes_sent;
};

struct grpc_server {
    struct http2_server *http2;
    struct http2_handler handler;
    struct grpc_options options;
    struct grpc_methods methods;
    struct grpc_counters counters;
    struct deadline_wheel wheel;
    struct list_link streams; /* calls that are streams, from open to gone */
    uv_loop_t *loop;
    struct loop_part part;           /* the timer runs while the wheel has deadlines */
    struct list_link locals_open;    /* local calls under way */
    struct list_link locals_stalled; /* ... that the handler has had no room for */
    struct list_link locals_ready;   /* ... with something to report; they keep the loop awake */
    uint64_t moved_ms;               /* when a handler last took a call that had to wait */
    struct arena arena;
    struct grpc_token *spare_tokens;
    uint32_t spare_token_count;
    void (*closed)(void *context);
    void *closed_context;
};

/* grpc.c */
bool grpc_check_prefix(struct grpc_call *call, size_t at); /* at which of the bytes it is */
extern const nghttp2_nv grpc_reply_headers[2];
extern const nghttp2_nv grpc_reply_trailers[1];

void grpc_fail_not_implemented(struct grpc_call *call);

/* grpc_admission.c */
void grpc_token_set(struct grpc_call *call, const uint8_t *value, size_t size);
void grpc_spare_tokens_free(struct grpc_server *server);
void grpc_dismiss(struct grpc_call *call);
bool grpc_stream_admit(struct grpc_call *call); /* returns true if the stream has opened */

/* grpc_counters.c: only the first grpc_count_handled() of a started call counts. Errors: NOMEM. */
int grpc_counters_init(struct grpc_counters *counters, const struct grpc_methods *methods);
void grpc_counters_release(struct grpc_counters *counters);
uint8_t grpc_count_version(struct grpc_counters *counters, const uint8_t *version, size_t size);
void grpc_count_started(struct grpc_call *call);
void grpc_count_handled(struct grpc_call *call, enum grpc_status status);
void grpc_count_received(struct grpc_call *call, size_t size);
void grpc_count_sent(struct grpc_call *call, size_t size);

/* grpc_deadline.c */
void grpc_deadlines_check(void *context); /* of the loop part */
void grpc_deadline_arm(struct grpc_call *call, uint64_t timeout_ms, bool own);
void grpc_deadline_arm_for_client(struct grpc_call *call);
/* Gives a message to the call's handler. Returns 0 or FULL. */
int grpc_handle_message(struct grpc_call *call, const uint8_t *message, size_t size);

/* grpc_encoding.c: false means that the call was answered with an error. */
bool grpc_encoding_check(struct grpc_call *call);
/* Replaces the one message in stream.in. Also false if the call waits for room, and is offered again. */
bool grpc_inflate_request(struct grpc_call *call);
/* Writes the message at this place of stream.in to an empty buffer, with a prefix. */
bool grpc_inflate(struct grpc_call *call, size_t at, struct byte_buffer *plain);

/* grpc_local.c */
void grpc_locals_report(void *server);              /* of the loop part */
void grpc_locals_offer(struct grpc_server *server); /* the stalled calls, to their handlers */
void grpc_locals_end_all(struct grpc_server *server);
void grpc_local_answer(struct grpc_call *call, enum grpc_status status, const char *text);
bool grpc_local_resume(struct grpc_call *call);
struct grpc_local *grpc_local_new(struct grpc_server *server,
                                  const struct grpc_local_request *request);
void grpc_local_drop(struct grpc_local *local);
void grpc_local_wake(struct grpc_local *local); /* it has something to report */

/* grpc_local_stream.c */
void grpc_local_stream_report(struct grpc_local *local);
int grpc_local_room(struct grpc_call *call, size_t size, uint8_t **ret_room);
void grpc_local_more(struct grpc_call *call, size_t size);
void grpc_local_offer_again(struct grpc_call *call);

/* grpc_stream.c */
void grpc_stream_reset(struct grpc_call *call);
void grpc_stream_on_body(struct grpc_call *call);
void grpc_stream_turn(struct grpc_call *call);
void grpc_stream_closed(struct grpc_call *call);
void grpc_stream_end_all(struct grpc_server *server);

#endif
