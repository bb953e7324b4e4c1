/* SPDX-License-Identifier: MIT */
/* grpc.h -- gRPC calls without a socket or a clock: dispatch, admission, deadlines, status.
 *
 *     grpc_port.h: HTTP/2 ------------------\
 *                                             --> admit() --> the method's handler
 *     grpc_local.h: from inside the process -/
 *
 * A handler answers at once with grpc_reply_end() or grpc_fail(), or keeps the call with
 * grpc_keep() and answers later. In between the client may go away or the deadline pass;
 * grpc_resume() reports that.
 *
 * A method whose requests or answers are a stream has a struct grpc_stream_handler instead. Messages
 * go both ways at any time:
 *
 *     open -> message x N -> half_close -> gone          what the client does
 *     grpc_stream_send() x N -> grpc_stream_end()        what the handler does, from open on
 *
 * Errors of the gRPC layer itself use the same codes and texts as grpc-go, because etcd's clients
 * know those.
 */
#ifndef DECREE_CALLS_GRPC_H
#define DECREE_CALLS_GRPC_H

#include <protobuf-c/protobuf-c.h>

#include "byte_buffer.h"
#include "channel_peer.h"
#include "client_budget.h"
#include "deadline_wheel.h"
#include "fair_queue.h"
#include "grpc_status.h"
#include "tasks.h"

#define GRPC_STATE_BYTES 176u     /* Each call has this much room for the state of its service. */
#define GRPC_ADMISSION_BYTES 304u /* Each call has this much room for the state of admit(). */
#define GRPC_TOKEN_BYTES_MAX 4096u
#define GRPC_SMALL_ANSWER_BYTES 2048u /* Such an answer never waits until others are read. */
#define GRPC_PATH_BYTES_MAX 127u
#define GRPC_ROOM_BYTES 5u /* gRPC puts a prefix of this size before each message. */
/* gRPC for Go reports a missing connection with this text. When etcd's client sees it, the
 * client knows that nothing was done, and repeats even a write. */
#define GRPC_UNREACHABLE_TEXT "there is no connection available"

struct allocator;
struct grpc_call;
struct grpc_server;
struct grpc_head;
struct grpc_method;
struct grpc_token;
struct grpc_wire;
struct kv_result;
struct spool;

/* The state of a call that waits for its turn in a fair queue (fair_queue.h). Such a call needs no
 * grpc_keep(), because it leaves the queue when it ends. The server's own timeout does not end the
 * call as long as the queue keeps serving others. */
struct grpc_turn {
    struct fair_ticket ticket;
    void (*then)(struct grpc_call *call); /* continues the call when its turn has come */
    /* When the call's write was proposed. It is set only with is_heavy, which says that the call's
     * connection writes so much that it is throttled (write_shares.h). */
    uint64_t began_ns;
    bool is_heavy;
};

struct grpc_call {
    const struct grpc_wire *wire; /* carries the call: HTTP/2, or a call inside the process */
    struct grpc_server *server;
    void *context;                    /* the context of the services */
    struct byte_buffer *in, *out;     /* the transport's buffers for the request and the answer */
    const struct grpc_method *method; /* NULL if no method has this path */
    /* The index of `method` in the table of methods. It is set when the metrics count the call as
     * started. */
    size_t method_index;
    struct deadline deadline;
    struct grpc_turn turn;
    /* The function that sends the answer once the client has read enough of the earlier ones. It is
     * NULL if no answer waits for that. */
    void (*answer)(struct grpc_call *call);
    /* The continuation of a call that a service keeps. The gRPC layer never calls it. */
    union {
        void (*read)(struct grpc_call *call);
        void (*applied)(struct grpc_call *call, const struct kv_result *outcome);
        void (*completed)(struct grpc_call *call, int error, const struct kv_result *result);
    } then;
    bool is_local;     /* the call comes from inside the process */
    bool own_deadline; /* the deadline is the server's own, not the client's */
    bool has_token;
    bool counted; /* The metrics count the call as started, but not yet as handled. */
    bool is_over; /* the call is answered, or its client has gone */
    bool has_timeout;
    bool is_taken;     /* The call's handler has accepted the request, without returning FULL. */
    bool was_full;     /* The call's handler has returned FULL before. */
    bool has_proposed; /* set by a handler: the call may change the store */
    /* A handler sets this if the client must not repeat the call; see grpc_fail_unknown(). */
    bool is_once_only;
    /* The call was diverted with grpc_detour(), and given back with grpc_end_detour(). */
    bool was_detoured;
    bool requires_leader;
    bool is_forwarded; /* The call has the header X-Forwarded-For, so it comes through a proxy. */
    /* The user-agent header says that the call comes from decree's own client (grpc_client.c). */
    bool is_of_decree;
    bool is_of_prober; /* It names the kubelet, or the program grpc_health_probe. */
    bool wants_pings;  /* set by a handler that must learn soon if its client is frozen */
    /* admit() sets this when it first stores its state in the field `admission`. */
    bool has_admission;
    /* Flags in which the services note what the call waits for, or has waited for. They start as
     * 0, and survive grpc_offer_again(). */
    uint8_t waits;
    bool is_own;      /* the server makes the call for itself, not for a client */
    bool bad_version; /* The API version that the client names is not valid text. */
    uint8_t version;  /* The index of the client's API version in grpc_counters.versions. */
    bool opened;      /* The stream has been passed to its handler. */
    /* The stream's handler has taken a message. */
    bool has_message;
    /* The stream's handler has been told that the client has sent everything. */
    bool half_closed;
    /* The stream's handler waits for room to send. */
    bool wants_writable;
    bool
        ends_after_backlog; /* The handler has ended the stream well, but the backlog is not sent. */
    /* The rest of a message that had no room in the memory for unsent bytes, or NULL. */
    struct spool *backlog;
    struct budget_watches held;   /* see grpc_hold() */
    struct list_link stream_link; /* links the call into the server's list of open streams */
    /* The value of the counter *grpc_options.invalidations when the call began. The server's owner
     * raises that counter after a read of damaged data, for example. So if it has risen, this
     * call's answer may be invalid. */
    uint64_t invalidations;
    uint64_t client_key; /* of a local call, whose peer lacks the name in the certificate */
    uint64_t timeout_ms;
    uint64_t started_ms;
    /* If has_timeout is set, the call ends at this time, which is not before the client's own timer
     * runs out. */
    uint64_t ends_ms;
    struct grpc_token *token;
    /* The bytes of messages since the call was last reported to grpc_meter.count(). */
    uint64_t received_bytes, sent_bytes;
    /* A copy of the request's first bytes, for grpc_request_head() after the request's buffer is
     * gone. It may be NULL. */
    struct grpc_head *head;
    _Alignas(16) uint8_t state[GRPC_STATE_BYTES];
    union {
        /* The path of an unknown method, shortened. It is valid only if `method` is NULL. */
        char path[GRPC_PATH_BYTES_MAX + 1];
        _Alignas(8) uint8_t admission[GRPC_ADMISSION_BYTES];
    };
};

/* Handles the one message of a request, which is borrowed until the call is answered or lost.
 * Returns 0, or FULL if it has done nothing, and the call must be offered again after a turn. */
typedef int grpc_handle(struct grpc_call *call, const uint8_t *message, size_t size);

/* The callbacks that serve a stream. The call is valid until gone() is called. */
struct grpc_stream_handler {
    /* The method is unary: it takes one message and answers with one. It has a stream handler
     * only because it may wait indefinitely, as Lock does, and must learn when the client has
     * gone. */
    bool answers_once;
    /* The handler counts what it keeps of its messages. Otherwise each message must pass
     * grpc_hold(), and the largest one counts until the call ends. */
    bool counts_memory;
    /* Is called when the client opens the stream. The call's `state` is all zero then. It may
     * answer, and end the call at once. May be NULL. */
    void (*open)(struct grpc_call *call);
    /* Takes the next message, which is borrowed for the call. Returns 0, or FULL if it has not
     * taken the message. After FULL nothing more arrives until grpc_stream_resume(), which offers
     * the message again. */
    int (*message)(struct grpc_call *call, const uint8_t *message, size_t size);
    /* Is called when the client has sent everything. If this is NULL, a client that ends its side
     * without a message gets an error. */
    void (*half_close)(struct grpc_call *call);
    /* Is called when the stream has room again after grpc_stream_send() has returned FULL. May be
     * NULL if the handler never waits for that. */
    void (*writable)(struct grpc_call *call);
    /* Is called when the call is over, for any reason. This is always the last event, and the call
     * must not be used afterwards. May be NULL. */
    void (*gone)(struct grpc_call *call);
};

struct grpc_route {
    const char *path;    /* "/package.Service/Method", of one of the services */
    grpc_handle *handle; /* A route has either `handle` or a handler for streams. */
    const struct grpc_stream_handler *stream;
};

/* All pointers are borrowed until grpc_server_free(). */
struct grpc_options {
    void *context; /* the context of the services; see grpc_context() */
    /* all services of the port; ends with NULL */
    const ProtobufCServiceDescriptor *const *services;
    const struct grpc_route *routes; /* the methods that are implemented; ends with a NULL path */
    /* Decides whether a call may reach its handler. It gets a unary call when the request is
     * complete, and a stream when it opens. It returns false if it has answered the call itself,
     * or keeps it until grpc_offer_again(). It may get the same call more than once. */
    bool (*admit)(struct grpc_call *call);
    /* Returns true if a call need not stay behind a write that waits for room. May be NULL. */
    bool (*only_reads)(const struct grpc_call *call);
    /* May write the reason why a call has timed out, as the end of a sentence. May be NULL. */
    void (*explain_timeout)(const struct grpc_call *call, char *text, size_t size);
    /* Releases what admit() has set up. It is called once for each call with has_admission, when
     * the call is answered or its client has gone. */
    void (*dismiss)(struct grpc_call *call);
    /* The owner raises this counter when answers under way may have become invalid, as after a read
     * of damaged data. If it has risen since a call began, on_invalidation() is called before the call's next
     * message leaves, and may fail the call. Both may be NULL. */
    const uint64_t *invalidations;
    void (*on_invalidation)(struct grpc_call *call);
    /* Returns the key of the client to whom grpc_hold() charges an admitted call. If this is NULL,
     * nothing is charged. */
    uint64_t (*client_key)(const struct grpc_call *call);
    /* Messages and answers wait in this heap if the memory for unsent bytes has no room for them.
     * May be NULL. */
    const struct allocator *spool_heap;
    uint32_t message_bytes_max;  /* the largest request; default 2 MiB */
    uint32_t request_timeout_ms; /* the server's own deadline, except for streams; default 7000 */
    /* This limits the unsent messages of a stream, to 1 MiB by default. A single message may be
     * larger. */
    size_t stream_unsent_bytes_max;
};

/* Makes a server, which borrows `tasks`. Errors: NOMEM; INVALID for a route that no service has. */
[[nodiscard]] int grpc_server_new(struct grpc_server **ret_server, struct tasks *tasks,
                                  const struct grpc_options *options);

/* Frees the server. No call may be left, not even one that a handler keeps. NULL is allowed. */
void grpc_server_free(struct grpc_server *server);

/* Gives a server without a port the budget that a port would bring. It is borrowed. */
void grpc_set_budget(struct grpc_server *server, struct client_budget *budget);

/* Returns the budget of the call's server, or NULL. */
struct client_budget *grpc_budget(const struct grpc_call *call);

/* Returns the port's limit of connections if it is reached, or else 0. */
uint32_t grpc_reached_limit(const struct grpc_server *server);

/* Ends all open streams and refuses new ones, because the server stops. */
void grpc_end_streams(struct grpc_server *server);

/* Returns the index of the call's method among all methods of the port, from 0. */
static inline size_t grpc_method_index(const struct grpc_call *call)
{
    return call->method_index;
}

/* Returns true if the call is a stream whose handler has not got it yet. */
bool grpc_is_unopened_stream(const struct grpc_call *call);

/* Returns the time since the call's headers came. */
uint64_t grpc_age_ms(const struct grpc_call *call);

/* Finds the call's login token: the value of the metadata "token", or else of "authorization",
 * without "Bearer ". Returns its size, or 0 if there is none or the client has gone. If the
 * server could not store the token, the result is "?". */
size_t grpc_call_token(const struct grpc_call *call, const uint8_t **ret_token);

/* Returns the call's client, never NULL. Its fields are empty if the client has gone. A local call
 * has no common name. */
const struct channel_peer *grpc_call_peer(const struct grpc_call *call);

/* Charges the memory of the call's connection to this user, unless it has a user already. */
void grpc_name_user(const struct grpc_call *call, const void *name, size_t size);

/* Queues a call to pass admit() and reach its handler again, in a later turn. Call it after
 * grpc_resume() has returned true, and not for an open stream. */
void grpc_offer_again(struct grpc_call *call);

/* Passes a unary call that waits for its turn through admit() and to its handler again, at once.
 * Returns 0, or the handler's FULL. */
[[nodiscard]] int grpc_handle_again(struct grpc_call *call);

/* Returns true if the call's method is a streaming one. A unary method with a stream handler
 * (answers_once) does not count. */
bool grpc_is_stream(const struct grpc_call *call);

/* Visits the calls that are streams and were not ended yet. visit may end them. */
void grpc_each_stream(struct grpc_server *server, void (*visit)(struct grpc_call *call));

/* ---- detours: other handlers serve a call for a while ---- */

/* Sets a second pair of handlers, to which grpc_detour() can divert a call of any method.
 * `stream` is copied. Errors: NOMEM. */
[[nodiscard]] int grpc_set_detour(struct grpc_server *server, grpc_handle *handle,
                                  const struct grpc_stream_handler *stream);

/* admit() calls this to send the call to the handlers of grpc_set_detour() instead of its own. */
void grpc_detour(struct grpc_call *call);

/* Gives a diverted call back: it passes admit() again, and then goes to its method's own
 * handler. The call must not be kept, and a stream must not have taken a message. gone() of the
 * detour's handler is not called. */
void grpc_end_detour(struct grpc_call *call);

/* Works like grpc_each_stream(), but includes methods with answers_once, and leaves out calls that
 * grpc_detour() has diverted. */
void grpc_each_undiverted(struct grpc_server *server, void (*visit)(struct grpc_call *call));

/* Calls visit() for each open call that has a deadline. visit() may end the call. */
void grpc_each_timed(struct grpc_server *server, void (*visit)(struct grpc_call *call));

/* Returns the descriptor of a method's request and response, or NULL if no service has the
 * method. */
const ProtobufCMethodDescriptor *grpc_method_descriptor(const struct grpc_server *server,
                                                        const char *path);

/* Returns true if the method is unary, but has a stream handler; see
 * grpc_stream_handler.answers_once. */
bool grpc_method_answers_once(const struct grpc_server *server, const char *path);

/* ---- for handlers ---- */

static inline void *grpc_context(const struct grpc_call *call)
{
    return call->context;
}

/* Returns all services of the port. The list ends with NULL. */
const ProtobufCServiceDescriptor *const *grpc_services(const struct grpc_call *call);

/* Begins a reply: append the message to the buffer that is returned, then call grpc_reply_end(). */
struct byte_buffer *grpc_reply_begin(struct grpc_call *call);
void grpc_reply_end(struct grpc_call *call);

/* Replies with this message. */
void grpc_reply(struct grpc_call *call, const ProtobufCMessage *message);

/* Answers with an error, and drops a reply that was begun. `text` may have any bytes but zero; a
 * long one is shortened. A stream that was ended before stays as it is. */
void grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text);

/* Fails a write whose outcome is unknown. It uses the code UNKNOWN, so that the client does not
 * repeat the write. The obvious codes would not do: etcd's Go client repeats a call after an
 * early DEADLINE_EXCEEDED, and gRPC's retry policies usually repeat one after UNAVAILABLE. A
 * call with is_once_only also fails in this way when the server's own deadline passes. */
void grpc_fail_unknown(struct grpc_call *call, const char *reason);

/* Logs that the call is refused for lack of room, at a bounded rate. */
void grpc_log_refused(const struct grpc_call *call, const char *reason);

/* Decodes the message, which is valid until the handler returns. Returns NULL, after it has
 * answered the call, if the message is malformed or needs too much memory. */
void *grpc_decode(struct grpc_call *call, const ProtobufCMessageDescriptor *descriptor,
                  const uint8_t *message, size_t size);

/* Erases the request of a unary call from memory. Use it for a request that holds a password. */
void grpc_wipe_request(struct grpc_call *call);

/* Fails a call whose message is not of the type that its method takes. */
void grpc_fail_malformed(struct grpc_call *call);

/* Keeps the call for a later answer. It stays valid until grpc_resume(). */
void grpc_keep(struct grpc_call *call);

/* Returns true if somebody still waits for the answer of a kept call. */
static inline bool grpc_is_awaited(const struct grpc_call *call)
{
    return !call->is_over;
}

/* Removes the server's own deadline, so that only the client's ends the call. This suits work that
 * takes as long as the client wants. */
void grpc_lift_own_deadline(struct grpc_call *call);

/* Starts the server's own deadline again, after grpc_lift_own_deadline(). */
void grpc_restore_own_deadline(struct grpc_call *call);

/* Returns true if the client has read enough of the earlier answers for a large one to be made. */
bool grpc_may_answer(const struct grpc_call *call);

/* Returns the size of the largest answer that may be made now, or SIZE_MAX for any size. */
size_t grpc_answer_room(const struct grpc_call *call);

/* Replies with the caller's buffer, and takes it over. Like the buffer of grpc_reply_begin(), it
 * must begin with room for the message's prefix. */
void grpc_reply_whole(struct grpc_call *call, struct byte_buffer *reply);

/* Ends a grpc_keep(). Returns true if the client still waits, and the caller must answer now. After
 * false, the caller must forget the call. */
bool grpc_resume(struct grpc_call *call);

/* Call this before building an answer above grpc_answer_room(). It returns true if the client
 * must read earlier answers first. again() is then called later, unless the client goes away or its
 * deadline passes. The server's own deadline is lifted. */
bool grpc_waits_for_reader(struct grpc_call *call, void (*again)(struct grpc_call *call));

/* ---- messages in pieces, for streams and for kept calls ---- */

/* A piece is the `size` bytes at the offset `at` of a message that has message_bytes in total. */
struct grpc_piece {
    const uint8_t *data;
    size_t size, at, message_bytes;
};

bool grpc_takes_pieces(const struct grpc_call *call);

/* Returns the unsent bytes of the answers on all connections. */
size_t grpc_unsent_bytes(const struct grpc_call *call);

/* Sends the next piece of a large message. The piece is copied. No other message may be sent
 * between two pieces. For a unary call, call->answer must stay set; after FULL, that function is
 * called when there is room again. Errors: those of grpc_stream_send(), and TOO_LARGE. */
[[nodiscard]] int grpc_send_piece(struct grpc_call *call, const struct grpc_piece *piece);

/* Ends a unary call whose answer was sent in pieces. Call it after the last piece, and after
 * grpc_resume(). */
void grpc_reply_pieces_end(struct grpc_call *call);

/* ---- for handlers of streams ---- */

/* Counts this many bytes as all that the handler keeps for the call, until the next count or the
 * call's end. Returns false, and changes nothing, if the client has no room for more. There is always
 * room for BUDGET_FREE_BYTES. grpc_hold_or_fail() also fails the call then. */
[[nodiscard]] bool grpc_hold(struct grpc_call *call, size_t bytes);
[[nodiscard]] bool grpc_hold_or_fail(struct grpc_call *call, size_t bytes);

/* Returns how large a message or piece the budget allows now. A larger message is copied to a spool,
 * so a handler that sends the same to many streams asks first. Sending may still return FULL.
 * After the result 0, grpc_stream_await_room() makes writable() report when there is room. */
size_t grpc_stream_room(const struct grpc_call *call);
void grpc_stream_await_room(struct grpc_call *call);

/* Sends a copy of the message. After an error, nothing was sent:
 *
 *     FULL     The client reads too slowly. writable() is called when half of the unsent bytes have left.
 *     NOMEM    There is no memory. writable() is not called.
 *     CLOSED   The call was ended, or gone() is about to be called.
 */
[[nodiscard]] int grpc_stream_send(struct grpc_call *call, const uint8_t *message, size_t size);
[[nodiscard]] int grpc_stream_send_message(struct grpc_call *call, const ProtobufCMessage *message);

/* Works like grpc_stream_send() for a large message, and takes over its buffer if that saves a
 * copy. The message begins after GRPC_ROOM_BYTES bytes of the buffer. */
[[nodiscard]] int grpc_stream_send_whole(struct grpc_call *call, struct byte_buffer *buffer);

/* Ends the stream once all earlier messages are sent. An error does not wait for one that is in a
 * spool. `text` explains an error. Calling this function again does nothing. */
void grpc_stream_end(struct grpc_call *call, enum grpc_status status, const char *text);

/* Offers a message again, in a later turn, for which the handler's message() has returned FULL. */
void grpc_stream_resume(struct grpc_call *call);

#endif
