/* SPDX-License-Identifier: MIT */
/* rpc_server_http1.c -- the paths of the test server.
 *
 *     GET  /hello        a sentence
 *     GET  /peer         the client's address, tls or plain, and its common name
 *     any  /echo         what was sent, with its content type
 *     GET  /asked        method, path, query and the header x-test
 *     GET  /header?NAME  the value of a header
 *     GET  /later?N      answers after N milliseconds
 *     GET  /flood?N      a stream of N pieces of 10,000 bytes, as fast as they are read
 *     GET  /ticks        a stream with one piece for each POST /tick
 *     POST /tick         adds a piece to that stream; the body "end" ends it, and "break" breaks it. If no such stream is
 *                        open, a waiting stream of gRPC takes one message for each byte of the body
 *     GET  /counters     how many streams have ended, how often a stream had room again, and how
 *                        many streams of gRPC are open
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc_server.h"

#define PIECE_BYTES 10000u

static void hello(struct http_call *call)
{
    http_call_answer(call, 200, "text/plain", "hello", 5);
}

static void describe_peer(struct http_call *call)
{
    const struct channel_peer *peer = http_call_peer(call);
    char text[512];
    int size = snprintf(text, sizeof(text), "%s %s %s", peer->address,
                        peer->has_tls ? "tls" : "plain", peer->common_name);

    http_call_answer(call, 200, "text/plain", text, (size_t)size);
}

static void echo(struct http_call *call)
{
    const struct http_request *request = http_call_request(call);
    const char *type = http_call_header(call, "content-type");

    http_call_answer(call, 200, type != NULL ? type : "application/octet-stream", request->body,
                     request->body_size);
}

static void asked(struct http_call *call)
{
    const struct http_request *request = http_call_request(call);
    const char *test = http_call_header(call, "x-test");
    char text[4096];

    http_call_answer(call, 200, "text/plain", text,
                     (size_t)snprintf(text, sizeof(text), "%s %.1000s %.1000s %.1000s",
                                      request->method, request->path, request->query,
                                      test != NULL ? test : "-"));
}

static void show_header(struct http_call *call)
{
    const char *value = http_call_header(call, http_call_request(call)->query);

    http_call_answer(call, 200, "text/plain", value, value != NULL ? strlen(value) : 0);
}

/* ---- an answer after a delay ---- */

static void free_timer(uv_handle_t *timer)
{
    free(timer);
}

static void on_time(uv_timer_t *timer)
{
    struct http_call *call = timer->data;

    if (http_call_resume(call))
        http_call_answer(call, 200, "text/plain", "later", 5);
    uv_close((uv_handle_t *)timer, free_timer);
}

static void later(struct http_call *call)
{
    struct rpc_server *server = http_call_context(call);
    uv_timer_t *timer = calloc(1, sizeof(*timer));

    if (timer == NULL) {
        http_call_fail(call, 503, "no memory");
        return;
    }
    uv_timer_init(&server->loop, timer);
    timer->data = call;
    http_call_keep(call);
    uv_timer_start(timer, on_time, strtoul(http_call_request(call)->query, NULL, 10), 0);
}

/* ---- a stream that is as fast as its reader ---- */

struct flood {
    struct rpc_server *server;
    unsigned long left;
};

static void write_flood(struct http_call *call, void *context)
{
    static uint8_t piece[PIECE_BYTES];
    struct flood *flood = context;

    for (; flood->left > 0; flood->left--)
        if (http_stream_write(call, piece, sizeof(piece)) != 0)
            return;
    http_stream_end(call);
    free(flood);
}

static void flood_writable(struct http_call *call, void *context)
{
    struct flood *flood = context;

    flood->server->writable++;
    write_flood(call, context);
}

static void flood_gone(struct http_call *, void *context)
{
    struct flood *flood = context;

    flood->server->gone++;
    free(flood);
}

static void start_flood(struct http_call *call)
{
    static const struct http_stream_events events = {flood_writable, flood_gone};
    struct flood *flood = calloc(1, sizeof(*flood));

    if (flood == NULL) {
        http_call_fail(call, 503, "no memory");
        return;
    }
    flood->server = http_call_context(call);
    flood->left = strtoul(http_call_request(call)->query, NULL, 10);
    http_stream_begin(call, 200, "application/octet-stream", &events, flood);
    write_flood(call, flood);
}

/* ---- a stream that somebody else writes to ---- */

static void ticks_gone(struct http_call *call, void *context)
{
    struct rpc_server *server = context;

    assert(server->ticker == call);
    server->ticker = NULL;
    server->gone++;
}

static void ticks(struct http_call *call)
{
    static const struct http_stream_events events = {NULL, ticks_gone};
    struct rpc_server *server = http_call_context(call);

    if (server->ticker != NULL) {
        http_call_fail(call, 503, "somebody has the ticks already");
        return;
    }
    server->ticker = call;
    http_stream_begin(call, 200, "application/json", &events, server);
}

static void tick(struct http_call *call)
{
    struct rpc_server *server = http_call_context(call);
    const struct http_request *request = http_call_request(call);

    if (server->ticker == NULL && server->held != NULL) {
        rpc_server_let_go(server->held, (unsigned)request->body_size);
        http_call_answer(call, 204, NULL, NULL, 0);
        return;
    }
    if (server->ticker == NULL) {
        http_call_fail(call, 409, "nobody listens");
        return;
    }
    if (request->body_size == 3 && memcmp(request->body, "end", 3) == 0) {
        http_stream_end(server->ticker);
        server->ticker = NULL;
    } else if (request->body_size == 5 && memcmp(request->body, "break", 5) == 0) {
        http_stream_break(server->ticker);
    } else {
        (void)http_stream_write(server->ticker, request->body, request->body_size);
    }
    http_call_answer(call, 204, NULL, NULL, 0);
}

static void counters(struct http_call *call)
{
    const struct rpc_server *server = http_call_context(call);
    char text[64];

    http_call_answer(call, 200, "text/plain", text,
                     (size_t)snprintf(text, sizeof(text), "%u %u %u", server->gone,
                                      server->writable, server->open));
}

const struct http_route rpc_server_http1_routes[] = {
    {"GET", "/hello", hello},        {NULL, "/echo", echo},
    {"GET", "/asked", asked},        {"GET", "/asked/*", asked},
    {"GET", "/later", later},        {"GET", "/flood", start_flood},
    {"GET", "/ticks", ticks},        {"POST", "/tick", tick},
    {"GET", "/counters", counters},  {"GET", "/peer", describe_peer},
    {"GET", "/header", show_header}, {NULL, NULL, NULL},
};
