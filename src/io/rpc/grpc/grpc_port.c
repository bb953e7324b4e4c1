/* SPDX-License-Identifier: MIT */
/* grpc_port.c -- see grpc_port.h. Requests are checked in the same order as grpc-go checks them. */
#include "grpc_port.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "bytes.h"
#include "grpc_wire.h"
#include "http2_pings.h"
#include "spool.h"
#include "task_loop.h"
#include "utf8.h"

/* Each message of a stream counts as this many bytes against HTTP2_CHARGED_BYTES_PER_TURN. So a
 * connection passes 512 messages at a time to the handlers. Flow control alone would let a hundred
 * thousand small messages through. */
#define MESSAGE_CHARGE_BYTES 512u

static const struct http2_field REPLY_HEADERS[] = {
    HTTP2_FIELD(":status", "200"),
    HTTP2_FIELD("content-type", "application/grpc"),
};
static const struct http2_field REPLY_TRAILERS[] = {HTTP2_FIELD("grpc-status", "0")};
static const struct http2_field NO_MEMORY_TRAILERS[] = {HTTP2_FIELD("grpc-status", "8")};

enum grpc_encoding {
    GRPC_ENCODING_IDENTITY = 1,
    GRPC_ENCODING_DEFLATED,
    GRPC_ENCODING_UNSUPPORTED
};

/* The trailers of a stream that ends with an error. */
struct grpc_ending {
    struct http2_field trailers[2];
    char number[4];
    char text[GRPC_ERROR_TEXT_BYTES_MAX];
};

struct carried_call {
    struct http2_stream stream;  /* must be the first field */
    struct grpc_ending *ending;  /* a stream's trailers, if they are not the usual ones */
    enum grpc_encoding encoding; /* the encoding of compressed messages */
    bool is_post, is_grpc, bad_timeout;
    struct grpc_call call;
};

struct grpc_port {
    struct http2_server *http2;
    struct http2_handler handler;
    struct grpc_server *server;
    int (*inflate)(struct byte_buffer *out, const uint8_t *data, uint32_t size, uint32_t bytes_max);
    /* These fields are used only if the port has a server of its own. */
    struct tasks tasks;
    struct task_loop task_loop;
    void (*closed)(void *context);
    void *closed_context;
};

static struct grpc_call *call_of(struct http2_stream *stream)
{
    return &list_owner(stream, struct carried_call, stream)->call;
}

static struct carried_call *carried(const struct grpc_call *call)
{
    return list_owner(call, struct carried_call, call);
}

static struct http2_stream *stream_of(const struct grpc_call *call)
{
    return &carried(call)->stream;
}

static struct grpc_port *port_of(const struct grpc_call *call)
{
    return call->server->port;
}

/* ---- answers ---- */

static struct http2_field field_of(const char *name, const char *value, size_t value_size)
{
    return (struct http2_field){name, value, strlen(name), value_size};
}

/* Answers with an error: one set of headers, which has an HTTP status and a gRPC status. */
static void answer_error(struct grpc_call *call, const char *http_status, enum grpc_status status,
                         const char *text)
{
    const char *encodings = port_of(call)->inflate != NULL ? "identity,deflate,gzip" : "identity";
    char number[4], escaped[GRPC_ERROR_TEXT_BYTES_MAX];
    char hint[GRPC_HINT_BYTES], escaped_hint[GRPC_ERROR_TEXT_BYTES_MAX];
    struct http2_field headers[5] = {
        field_of(":status", http_status, strlen(http_status)),
        REPLY_HEADERS[1],
        field_of("grpc-status", number,
                 (size_t)snprintf(number, sizeof(number), "%d", (int)status)),
        field_of("grpc-message", escaped, grpc_escape(text, escaped, sizeof(escaped))),
    };
    size_t count = 4;

    assert(status != GRPC_OK);
    if (carried(call)->encoding == GRPC_ENCODING_UNSUPPORTED)
        headers[count++] = field_of("grpc-accept-encoding", encodings, strlen(encodings));
    else if (grpc_hint(call, text, hint))
        headers[count++] = field_of(GRPC_HINT_HEADER, escaped_hint,
                                    grpc_escape(hint, escaped_hint, sizeof(escaped_hint)));
    byte_buffer_reset(&stream_of(call)->out, 0);
    http2_answer(stream_of(call), headers, count, NULL, 0);
}

static void refuse_as(struct grpc_call *call, const char *http_status, enum grpc_status status,
                      const char *text)
{
    grpc_count_refused(call, status);
    grpc_call_finish(call, status);
    answer_error(call, http_status, status, text);
}

static void begin_answer(struct http2_stream *stream)
{
    if (!stream->begun)
        http2_answer_begin(stream, REPLY_HEADERS, 2);
}

/* Makes the trailers for a status. Returns NULL when out of memory. */
static struct grpc_ending *new_ending(enum grpc_status status, const char *text)
{
    struct grpc_ending *ending = malloc(sizeof(*ending));
    size_t size;

    if (ending == NULL)
        return NULL;
    snprintf(ending->number, sizeof(ending->number), "%d", (int)status);
    size = grpc_escape(text, ending->text, sizeof(ending->text));
    ending->trailers[0] = field_of("grpc-status", ending->number, strlen(ending->number));
    ending->trailers[1] = field_of("grpc-message", ending->text, size);
    return ending;
}

static void wire_end(struct grpc_call *call, enum grpc_status status, const char *text)
{
    struct http2_stream *stream = stream_of(call);

    if (!stream->begun && status != GRPC_OK) {
        answer_error(call, "200", status, text);
        return;
    }
    begin_answer(stream);
    if (status == GRPC_OK) {
        http2_answer_end(stream, REPLY_TRAILERS, 1);
        return;
    }
    carried(call)->ending = new_ending(status, text);
    if (carried(call)->ending != NULL)
        http2_answer_end(stream, carried(call)->ending->trailers, 2);
    else
        http2_answer_end(stream, NO_MEMORY_TRAILERS, 1);
}

static size_t wire_answer_room(const struct grpc_call *call)
{
    return http2_largest_answer(stream_of(call));
}

static size_t wire_stream_room(const struct grpc_call *call)
{
    return http2_event_room(stream_of(call));
}

static void wire_await_room(struct grpc_call *call)
{
    begin_answer(stream_of(call));
    http2_await_event_room(stream_of(call));
}

static int wire_reserve(struct grpc_call *call, size_t size, uint8_t **ret_dest)
{
    return http2_answer_room(stream_of(call), size, call->server->options.stream_unsent_bytes_max,
                             ret_dest);
}

static void wire_more(struct grpc_call *call, size_t size)
{
    if (call->wants_pings)
        http2_pings_hasten(stream_of(call));
    begin_answer(stream_of(call));
    http2_answer_more(stream_of(call), size);
}

/* Sends the answer of a unary call from its backlog. grpc_on_request() continues when there is room.
 * A piece of BUDGET_FREE_BYTES needs none, so the answer never waits for others that are not read. */
static void send_backlog(struct grpc_call *call)
{
    int error = 0;

    while (error == 0 && call->backlog->first != NULL) {
        size_t size;
        const uint8_t *data = spool_front(call->backlog, &size);
        uint8_t *dest;

        size = (size_t)min_u64(size, max_u64(wire_answer_room(call), BUDGET_FREE_BYTES));
        error = wire_reserve(call, size, &dest);
        if (error == 0) {
            memcpy(dest, data, size);
            wire_more(call, size);
            spool_advance(call->backlog, size);
        }
    }
    if (error == 0)
        wire_end(call, GRPC_OK, "");
    else if (error != DECREE_FULL)
        wire_end(call, GRPC_UNKNOWN,
                 "decree: no memory for a reply of this size; " GRPC_OUTCOME_UNKNOWN_TEXT);
}

static void wire_reply(struct grpc_call *call)
{
    grpc_spool_answer(call);
    if (call->backlog == NULL) {
        http2_answer(stream_of(call), REPLY_HEADERS, 2, REPLY_TRAILERS, 1);
        return;
    }
    list_remove(&stream_of(call)->ready_link);
    http2_forget_request(stream_of(call));
    send_backlog(call);
}

static bool wire_take(struct grpc_call *call, struct byte_buffer *buffer)
{
    struct http2_stream *stream = stream_of(call);
    size_t size = buffer->size;

    if (stream->out.size > stream->out_sent)
        return false;
    byte_buffer_release(&stream->out);
    stream->out = *buffer;
    /* Set the size to 0 although the buffer holds the message, because wire_more() below adds the
     * message's size. */
    stream->out.size = stream->out_sent = 0;
    *buffer = (struct byte_buffer){0};
    wire_more(call, size);
    return true;
}

static int wire_piece(struct grpc_call *call, const struct grpc_piece *piece)
{
    size_t prefix_bytes = piece->at == 0 ? GRPC_PREFIX_BYTES : 0;
    uint8_t *dest;
    int error = wire_reserve(call, prefix_bytes + piece->size, &dest);

    if (error != 0)
        return error;
    /* Free the request when its answer begins. Otherwise a client that does not read the answer
     * would keep holding a part of the memory budget. */
    if (!call->opened && piece->at == 0)
        http2_forget_request(stream_of(call));
    if (prefix_bytes > 0)
        grpc_prefix_write(dest, (uint32_t)piece->message_bytes);
    memcpy(dest + prefix_bytes, piece->data, piece->size);
    wire_more(call, prefix_bytes + piece->size);
    return 0;
}

static void wire_keep(struct grpc_call *call)
{
    http2_stream_ref(stream_of(call));
}

static void wire_let_go(struct grpc_call *call)
{
    http2_stream_unref(stream_of(call), port_of(call)->http2);
}

static const struct channel_peer *wire_peer(const struct grpc_call *call)
{
    return http2_stream_peer(stream_of(call));
}

static void wire_await_reader(struct grpc_call *call)
{
    http2_await_reader(stream_of(call));
}

static void wire_offer(struct grpc_call *call)
{
    stream_of(call)->paused = false;
    http2_offer(stream_of(call));
}

static const struct grpc_wire WIRE = {.keep = wire_keep,
                                      .let_go = wire_let_go,
                                      .peer = wire_peer,
                                      .answer_room = wire_answer_room,
                                      .await_reader = wire_await_reader,
                                      .reply = wire_reply,
                                      .end = wire_end,
                                      .offer = wire_offer,
                                      .stream_room = wire_stream_room,
                                      .await_room = wire_await_room,
                                      .reserve = wire_reserve,
                                      .more = wire_more,
                                      .take = wire_take,
                                      .piece = wire_piece};

/* ---- headers ---- */

static void grpc_on_begin(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);

    if (call->server == NULL)
        grpc_call_init(call, list_owner(stream->handler, struct grpc_port, handler)->server, &WIRE,
                       &stream->in, &stream->out);
    grpc_call_begin(call);
    carried(call)->encoding = GRPC_ENCODING_IDENTITY;
    carried(call)->is_post = carried(call)->is_grpc = carried(call)->bad_timeout = false;
}

static void set_path(struct grpc_call *call, const uint8_t *path, size_t size)
{
    call->method = grpc_methods_find(&call->server->methods, path, size);
    if (call->method != NULL) {
        stream_of(call)->claimed = true;
        return;
    }
    if (size > GRPC_PATH_BYTES_MAX)
        size = GRPC_PATH_BYTES_MAX;
    memcpy(call->path, path, size);
    call->path[size] = '\0';
}

static void set_version(struct grpc_call *call, const uint8_t *version, size_t size)
{
    call->bad_version = !utf8_is_text(version, size);
    if (!call->bad_version)
        call->version = grpc_count_version(&call->server->counters, version, size);
}

static void set_encoding(struct grpc_call *call, const uint8_t *name, size_t size)
{
    if (port_of(call)->inflate != NULL &&
        (bytes_are(name, size, "gzip") || bytes_are(name, size, "deflate")))
        carried(call)->encoding = GRPC_ENCODING_DEFLATED;
    else if (size > 0 && !bytes_are(name, size, "identity"))
        carried(call)->encoding = GRPC_ENCODING_UNSUPPORTED;
}

static void grpc_on_header(struct http2_stream *stream, const uint8_t *name, size_t name_size,
                           const uint8_t *value, size_t value_size)
{
    struct grpc_call *call = call_of(stream);

    switch (name_size) {
    case 5:
        if (memcmp(name, ":path", 5) == 0)
            set_path(call, value, value_size);
        else if (memcmp(name, "token", 5) == 0)
            grpc_token_set(call, value, value_size);
        break;
    case 7:
        if (memcmp(name, ":method", 7) == 0)
            carried(call)->is_post = bytes_are(value, value_size, "POST");
        break;
    case 9:
        if (memcmp(name, "hasleader", 9) == 0)
            call->requires_leader = bytes_are(value, value_size, "true");
        break;
    case 10:
        if (memcmp(name, "user-agent", 10) == 0) {
            call->is_of_decree = bytes_are(value, value_size, "decree");
            call->is_of_prober = bytes_are(value, min_u64(value_size, 11), "kube-probe/") ||
                                 bytes_are(value, min_u64(value_size, 17), "grpc_health_probe");
        }
        break;
    case 12:
        if (memcmp(name, "content-type", 12) == 0) {
            carried(call)->is_grpc = grpc_is_content_type(value, value_size);
            stream->claimed |= carried(call)->is_grpc;
        } else if (memcmp(name, "grpc-timeout", 12) == 0) {
            call->has_timeout = grpc_parse_timeout(value, value_size, &call->timeout_ms);
            carried(call)->bad_timeout = !call->has_timeout;
        }
        break;
    case 13:
        if (memcmp(name, "authorization", 13) == 0 && !call->has_token)
            grpc_token_set(call, value, value_size);
        else if (memcmp(name, "grpc-encoding", 13) == 0)
            set_encoding(call, value, value_size);
        break;
    case 15:
        call->is_forwarded |= memcmp(name, "x-forwarded-for", 15) == 0;
        break;
    case 18:
        if (memcmp(name, "client-api-version", 18) == 0)
            set_version(call, value, value_size);
        break;
    default:
        break;
    }
}

static void fail_unknown_path(struct grpc_call *call)
{
    char text[2 * GRPC_PATH_BYTES_MAX + 64];
    const char *slash = call->path[0] == '/' ? strrchr(call->path + 1, '/') : NULL;

    if (slash == NULL)
        snprintf(text, sizeof(text), "malformed method name: \"%s\"", call->path);
    else
        snprintf(text, sizeof(text), "unknown method %s for service %.*s", slash + 1,
                 (int)(slash - call->path - 1), call->path + 1);
    grpc_fail(call, GRPC_UNIMPLEMENTED, text);
}

/* Checks a call by its headers, before its message comes. */
static void grpc_on_head(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);

    grpc_count_started(call);
    if (!carried(call)->is_post)
        refuse_as(call, "405", GRPC_INTERNAL, "gRPC takes POST only");
    else if (!carried(call)->is_grpc)
        refuse_as(call, "415", GRPC_INVALID_ARGUMENT, "invalid gRPC request content-type");
    else if (carried(call)->bad_timeout)
        refuse_as(call, "400", GRPC_INTERNAL, "malformed grpc-timeout");
    else if (call->method == NULL)
        fail_unknown_path(call);
    else if (call->method->handle == NULL && call->method->stream == NULL)
        grpc_fail_not_implemented(call);
    else if (call->has_timeout && call->timeout_ms == 0)
        grpc_fail(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    else if (call->has_timeout)
        grpc_deadline_arm_for_client(call);
    if (call->method != NULL && call->method->stream != NULL && !stream->answered)
        http2_take_parts(stream);
}

/* ---- compressed requests; answers are never compressed ----
 *
 * A message may grow a thousandfold. So it is inflated only when its call is admitted and has its
 * turn, and the limits of size, memory and work in a turn apply to the inflated bytes. These
 * functions return false if they have answered the call.
 */

static bool grpc_encoding_check(struct grpc_call *call)
{
    if (carried(call)->encoding == GRPC_ENCODING_IDENTITY)
        grpc_refuse(call, GRPC_INTERNAL,
                    "grpc: compressed flag set with identity or empty encoding");
    else if (carried(call)->encoding == GRPC_ENCODING_UNSUPPORTED)
        grpc_fail(call, GRPC_UNIMPLEMENTED, "grpc: this grpc-encoding is not supported");
    return carried(call)->encoding == GRPC_ENCODING_DEFLATED;
}

static void grpc_fail_inflating(struct grpc_call *call, int error)
{
    char text[96];

    if (error == DECREE_TOO_LARGE) {
        (void)snprintf(text, sizeof(text),
                       "grpc: received message after decompression larger than max %u",
                       call->server->options.message_bytes_max);
        grpc_refuse(call, GRPC_RESOURCE_EXHAUSTED, text);
    } else if (error == DECREE_NOMEM) {
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for a request of this size");
    } else {
        grpc_refuse(call, GRPC_INTERNAL, "grpc: failed to decompress the received message");
    }
}

/* Decompresses the message at offset `at` of the request into `plain`, which must be empty. The
 * result begins with a gRPC length prefix. On an error, fails the call and returns false. */
static bool grpc_inflate(struct grpc_call *call, size_t at, struct byte_buffer *plain)
{
    const struct grpc_options *options = &call->server->options;
    const uint8_t *prefix = stream_of(call)->in.data + at;
    uint32_t size = grpc_prefix_length(prefix);
    int error;

    assert(carried(call)->encoding == GRPC_ENCODING_DEFLATED);
    assert(plain->size == 0);
    byte_buffer_append(plain, prefix, GRPC_PREFIX_BYTES);
    error = port_of(call)->inflate(plain, prefix + GRPC_PREFIX_BYTES, size,
                                   options->message_bytes_max);
    http2_charge(stream_of(call), size + plain->size);
    if (error != 0) {
        byte_buffer_release(plain);
        grpc_fail_inflating(call, error);
        return false;
    }
    grpc_prefix_write(plain->data, (uint32_t)(plain->size - GRPC_PREFIX_BYTES));
    return true;
}

/* Replaces the request's only message by its decompressed form. Returns false if the call has
 * failed, or if it must wait for room in the memory budget. A waiting call is offered again
 * later. */
static bool grpc_inflate_request(struct grpc_call *call)
{
    struct byte_buffer plain = {0};
    bool has_room;

    if (!http2_may_inflate(stream_of(call))) {
        call->was_full = true;
        return false;
    }
    if (!grpc_inflate(call, 0, &plain))
        return false;
    grpc_wipe_request(call); /* the compressed request may hold a password too */
    has_room = http2_replace_request(stream_of(call), plain.data, plain.size);
    if (plain.size > 0)
        explicit_bzero(plain.data, plain.size);
    byte_buffer_release(&plain);
    if (!has_room)
        grpc_fail_inflating(call, DECREE_NOMEM);
    return has_room;
}

/* Checks the 5-byte gRPC prefix of a message, and refuses the call if it is not acceptable. So a
 * bad message can be refused before the rest arrives. Returns false if the call was answered. */
static bool grpc_check_prefix(struct grpc_call *call, size_t at)
{
    const uint8_t *prefix = stream_of(call)->in.data + at;
    uint32_t length = grpc_prefix_length(prefix);

    if (prefix[0] == 1 && !grpc_encoding_check(call))
        return false;
    if (prefix[0] > 1)
        grpc_refuse(call, GRPC_INTERNAL, "grpc: received unexpected payload format");
    else if (length > call->server->options.message_bytes_max)
        grpc_fail_too_large(call, length);
    return !call->is_over;
}

/* ---- streams ----
 *
 * A stream gets a turn when it opens, when a whole message has come, when the client has closed its
 * side, and when there is room for answers again. A turn hands on all messages that are whole. What
 * the handler does not take stays, and holds the client's window back, so that it sends no more.
 */

static bool has_message(const struct grpc_call *call, size_t at)
{
    const struct byte_buffer *in = call->in;

    return in->size - at >= GRPC_PREFIX_BYTES &&
           in->size - at - GRPC_PREFIX_BYTES >= grpc_prefix_length(in->data + at);
}

/* Gives one message of a stream to its handler. Returns FULL if the handler has not taken it. */
static int hand_on_message(struct grpc_call *call, size_t at)
{
    const uint8_t *prefix = stream_of(call)->in.data + at;
    struct byte_buffer plain = {0};
    int error;

    if (prefix[0] == 1) {
        if (!grpc_inflate(call, at, &plain))
            return 0;
        prefix = plain.data;
    }
    error = grpc_stream_take(call, prefix + GRPC_PREFIX_BYTES, grpc_prefix_length(prefix));
    byte_buffer_release(&plain);
    return error;
}

/* Passes a stream's complete messages to its handler, and moves the remaining bytes to the front of
 * the buffer. */
static void hand_on_messages(struct grpc_call *call)
{
    struct http2_stream *stream = stream_of(call);
    bool full = false;
    size_t at = 0;

    while (!stream->answered && !full && has_message(call, at) && grpc_check_prefix(call, at)) {
        uint32_t size = grpc_prefix_length(stream->in.data + at);

        if (http2_turn_is_spent(stream)) {
            http2_offer(stream);
            break;
        }
        http2_charge(stream, MESSAGE_CHARGE_BYTES);
        full = hand_on_message(call, at) == DECREE_FULL;
        if (!full)
            grpc_count_received(call, size);
        at += full ? 0 : GRPC_PREFIX_BYTES + size;
    }
    if (stream->answered)
        return;
    http2_drop_part(stream, at);
    if (stream->in.size >= GRPC_PREFIX_BYTES && !full && !has_message(call, 0)) {
        if (!grpc_check_prefix(call, 0))
            return;
        stream->expected_bytes = GRPC_PREFIX_BYTES + (size_t)grpc_prefix_length(stream->in.data);
    }
    http2_pause(stream, full);
}

static void half_close(struct grpc_call *call)
{
    if (call->in->size > 0)
        grpc_refuse(call, GRPC_INTERNAL, "unexpected EOF");
    else
        grpc_stream_half_close(call);
}

static void grpc_stream_turn(struct grpc_call *call)
{
    struct http2_stream *stream = stream_of(call);

    if (!call->opened && (stream->paused || !grpc_stream_admit(call))) {
        if (!stream->answered)
            http2_pause(stream, true); /* the stream stays paused until grpc_offer_again() */
        return;
    }
    if (!stream->answered && call->wants_writable && !stream->wants_room)
        grpc_stream_writable(call);
    if (!stream->answered && !stream->paused)
        hand_on_messages(call);
    if (!stream->answered && !stream->paused && stream->complete && !call->half_closed &&
        !has_message(call, 0))
        half_close(call);
    arena_reset(&call->server->arena);
}

/* ---- requests ---- */

static void grpc_on_body(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);

    if (stream->in.size < GRPC_PREFIX_BYTES || !grpc_check_prefix(call, 0))
        return;
    stream->expected_bytes = GRPC_PREFIX_BYTES + (size_t)grpc_prefix_length(stream->in.data);
    if (stream->in_parts && has_message(call, 0))
        http2_offer(stream);
    else if (!stream->in_parts && stream->in.size > stream->expected_bytes)
        grpc_refuse(call, GRPC_INTERNAL, "grpc: more than one message for a method that takes one");
}

/* Is called when the whole request has come. The server's own time limit begins now. */
static void grpc_on_whole(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);

    if (stream->in_parts)
        return;
    if (stream->in.size >= GRPC_PREFIX_BYTES)
        grpc_count_received(call, stream->in.size - GRPC_PREFIX_BYTES);
    grpc_deadline_arm_own(call);
}

static void grpc_on_late(struct http2_stream *stream, uint32_t limit_ms)
{
    char text[80];

    snprintf(text, sizeof(text), "decree: the request was not complete within %u ms", limit_ms);
    grpc_fail(call_of(stream), GRPC_DEADLINE_EXCEEDED, text);
}

/* Calls call->answer(). That function may set call->answer again, in order to be called once
 * more later. */
static void answer_now(struct grpc_call *call)
{
    void (*answer)(struct grpc_call *call) = call->answer;

    call->answer = NULL;
    answer(call);
    /* Charge the finished answer to the connection's limit of work for this turn. Otherwise all
     * waiting answers of a connection would be made in one turn. */
    if (call->is_over)
        http2_charge(stream_of(call), call->out->size);
    arena_reset(&call->server->arena);
}

static int grpc_on_request(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);
    struct grpc_server *server = call->server;
    size_t size = stream->in.size;

    assert(!stream->answered);
    if (stream->in_parts) {
        grpc_stream_turn(call);
        return 0;
    }
    if (call->backlog != NULL) {
        send_backlog(call);
        return 0;
    }
    if (call->answer != NULL) {
        answer_now(call);
        return 0;
    }
    if (size < GRPC_PREFIX_BYTES ||
        size - GRPC_PREFIX_BYTES < grpc_prefix_length(stream->in.data)) {
        grpc_refuse(call, GRPC_INTERNAL, "unexpected EOF");
        return 0;
    }
    if (!server->options.admit(call) || (stream->in.data[0] == 1 && !grpc_inflate_request(call)))
        return 0;
    return grpc_handle_message(call, stream->in.data + GRPC_PREFIX_BYTES,
                               stream->in.size - GRPC_PREFIX_BYTES);
}

static bool grpc_may_pass(struct http2_stream *stream)
{
    const struct grpc_call *call = call_of(stream);
    const struct grpc_options *options = &call->server->options;

    return stream->in_parts || call->answer != NULL || call->backlog != NULL ||
           (options->only_reads != NULL && options->only_reads(call));
}

static void grpc_on_refused(struct http2_stream *stream)
{
    if (!call_of(stream)->is_over)
        grpc_call_finish(call_of(stream), GRPC_CANCELLED);
}

static void grpc_on_stream_closed(struct http2_stream *stream)
{
    struct grpc_call *call = call_of(stream);

    if (carried(call)->ending != NULL) {
        free(carried(call)->ending);
        carried(call)->ending = NULL;
    }
    grpc_call_close(call);
}

/* ---- opening and closing ---- */

static const struct http2_handler HANDLER = {
    .stream_bytes = sizeof(struct carried_call),
    .begin = grpc_on_begin,
    .header = grpc_on_header,
    .head = grpc_on_head,
    .body = grpc_on_body,
    .whole = grpc_on_whole,
    .late = grpc_on_late,
    .request = grpc_on_request,
    .may_pass = grpc_may_pass,
    .refused = grpc_on_refused,
    .abandoned = grpc_on_refused,
    .closed = grpc_on_stream_closed,
};

static void port_log_refused(void *port, const struct channel_peer *peer, const char *reason)
{
    http2_log_refused(((struct grpc_port *)port)->http2, peer, reason);
}

static uint32_t port_reached_limit(void *port)
{
    return http2_reached_limit(((struct grpc_port *)port)->http2);
}

static int port_open(struct grpc_port *port, uv_loop_t *loop,
                     const struct grpc_port_options *options)
{
    int error;

    port->handler = HANDLER;
    port->inflate = options->inflate;
    error = http2_open(&port->http2, loop, &port->handler, options->http1, options->limits,
                       options->logger);
    if (error != 0)
        return error;
    port->server->port = port;
    port->server->budget = http2_budget(port->http2);
    port->server->log_refused = port_log_refused;
    port->server->reached_limit = port_reached_limit;
    return 0;
}

int grpc_open_for(struct grpc_port **ret_port, uv_loop_t *loop, struct grpc_server *server,
                  const struct grpc_port_options *options)
{
    struct grpc_port *port = calloc(1, sizeof(*port));
    int error;

    if (port == NULL)
        return DECREE_NOMEM;
    port->server = server;
    error = port_open(port, loop, options);
    if (error != 0)
        free(port);
    else
        *ret_port = port;
    return error;
}

static void port_turn(void *tasks)
{
    tasks_turn(tasks);
}

int grpc_open(struct grpc_port **ret_port, uv_loop_t *loop, const struct grpc_options *calls,
              const struct grpc_port_options *options)
{
    struct grpc_port *port = calloc(1, sizeof(*port));
    struct task_clock clock;
    int error;

    if (port == NULL)
        return DECREE_NOMEM;
    clock = task_loop_init(&port->task_loop, loop);
    tasks_init(&port->tasks, &clock, 0);
    error = grpc_server_new(&port->server, &port->tasks, calls);
    if (error == 0)
        error = port_open(port, loop, options);
    if (error != 0) {
        grpc_server_free(port->server);
        free(port);
        return error;
    }
    task_loop_start(&port->task_loop, &port->tasks, port_turn, &port->tasks);
    *ret_port = port;
    return 0;
}

static bool port_owns_server(const struct grpc_port *port)
{
    return port->task_loop.tasks != NULL;
}

int grpc_listen(struct grpc_port *port, const char *host, uint16_t number,
                const struct tls_policy *tls, uint16_t *ret_number)
{
    return http2_listen(port->http2, host, number, tls, ret_number);
}

void grpc_flush(struct grpc_port *port)
{
    http2_flush(port->http2);
}

void grpc_counters(const struct grpc_port *port, struct http2_counters *ret_counters)
{
    http2_counters(port->http2, ret_counters);
}

static void grpc_on_http2_closed(void *context)
{
    struct grpc_port *port = context;

    if (port_owns_server(port))
        loop_part_close(&port->task_loop.part, port->closed, port->closed_context);
    else
        port->closed(port->closed_context);
}

void grpc_close(struct grpc_port *port, uint32_t grace_ms, void (*closed)(void *context),
                void *context)
{
    port->closed = closed;
    port->closed_context = context;
    grpc_end_streams(port->server);
    http2_close(port->http2, grace_ms, grpc_on_http2_closed, port);
}

void grpc_free(struct grpc_port *port)
{
    http2_free(port->http2);
    port->server->port = NULL;
    port->server->budget = NULL;
    if (port_owns_server(port))
        grpc_server_free(port->server);
    free(port);
}
