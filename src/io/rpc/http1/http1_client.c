/* SPDX-License-Identifier: MIT */
/* http1_client.c -- implements http1_client.h with a socket, a queue of requests, and a reader for
 * the answers.
 *
 *     waiting requests -> socket.out -> server     bounded by unsent_bytes_max and in_flight_max
 *     sent requests, oldest first   <- reader <- server
 */
#include "http1_client.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "client_socket.h"
#include "http1_reader.h"
#include "linked_list.h"

#define UNSENT_BYTES_MAX ((size_t)4 * 1024 * 1024)
#define ANSWER_BYTES_MAX ((size_t)4 * 1024 * 1024)
/* The buffer for answers keeps at most this much memory between answers, for reuse. */
#define ANSWER_KEPT_BYTES 65536u
#define IN_FLIGHT_MAX 64u
#define HEAD_BYTES_MAX 2048u

struct client_request {
    struct list_link link;
    http1_client_done *done;
    void *context;
    bool is_head;
    size_t size; /* the bytes to send; 0 once they are in the socket's buffer */
    uint8_t bytes[] __attribute__((counted_by(size)));
};

struct http1_client {
    struct client_socket socket;
    struct http1_client_sink sink;
    struct http1_client_options options;
    struct http1_reader reader;
    struct list_link waiting;  /* requests not sent yet */
    struct list_link sent;     /* requests without an answer, oldest first */
    size_t waiting_bytes;      /* the size of the requests in `waiting` */
    uint32_t in_flight;        /* the number of requests in `sent` */
    struct byte_buffer answer; /* the body that is being received */
    bool is_ready;
    bool is_parsing; /* while set, requests from callbacks are collected, to be sent together */
};

/* ---- requests ---- */

static void client_request_finish(struct http1_client *client, struct client_request *request,
                                  unsigned status, const uint8_t *body, size_t size)
{
    list_remove(&request->link);
    client->waiting_bytes -= request->size;
    if (request->done != NULL)
        request->done(request->context, status, body, size);
    free(request);
}

static struct client_request *client_request_first(const struct list_link *list)
{
    assert(!list_alone(list));
    return list_owner(list->next, struct client_request, link);
}

/* Moves waiting requests to the socket's buffer, as many as may be in flight. */
static void http1_client_gather(struct http1_client *client)
{
    struct byte_buffer *out = &client->socket.out;

    while (!list_alone(&client->waiting) && client->in_flight < client->options.in_flight_max) {
        struct client_request *request = client_request_first(&client->waiting);

        byte_buffer_append(out, request->bytes, request->size);
        if (out->failed)
            return;
        client->waiting_bytes -= request->size;
        request->size = 0;
        list_remove(&request->link);
        list_append(&client->sent, &request->link);
        client->in_flight++;
    }
}

static void http1_client_send_waiting(struct http1_client *client)
{
    const struct byte_buffer *out = &client->socket.out;

    if (client->socket.has_ended || !client->is_ready || client->is_parsing || out->size > 0)
        return;
    http1_client_gather(client);
    if (out->failed)
        client_socket_end(&client->socket, "out of memory");
    else if (out->size > 0)
        client_socket_write(&client->socket, 0);
}

static void http1_client_on_written(void *context)
{
    http1_client_send_waiting(context);
}

static int client_request_write_head(const struct http1_client *client,
                                     const struct http1_client_request *request, char *head)
{
    char body[192] = "";

    if (request->body_size > 0 || request->content_type != NULL)
        snprintf(body, sizeof(body), "Content-Type: %.100s\r\nContent-Length: %zu\r\n",
                 request->content_type != NULL ? request->content_type : "application/octet-stream",
                 request->body_size);
    return snprintf(head, HEAD_BYTES_MAX, "%s %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", request->method,
                    request->path, client->socket.endpoint.name, body);
}

int http1_client_send(struct http1_client *client, const struct http1_client_request *request)
{
    char head[HEAD_BYTES_MAX];
    int head_size = client_request_write_head(client, request, head);
    size_t size = (size_t)head_size + request->body_size;
    struct client_request *copy;

    if (client->socket.has_ended)
        return DECREE_CLOSED;
    if (head_size < 0 || head_size >= (int)sizeof(head))
        return DECREE_TOO_LARGE;
    if (client->waiting_bytes > 0 &&
        client->waiting_bytes + size > client->options.unsent_bytes_max)
        return DECREE_FULL;
    copy = malloc(sizeof(*copy) + size);
    if (copy == NULL)
        return DECREE_NOMEM;
    *copy = (struct client_request){.done = request->done,
                                    .context = request->context,
                                    .is_head = strcmp(request->method, "HEAD") == 0,
                                    .size = size};
    memcpy(copy->bytes, head, (size_t)head_size);
    if (request->body_size > 0)
        memcpy(copy->bytes + head_size, request->body, request->body_size);
    list_init(&copy->link);
    list_append(&client->waiting, &copy->link);
    client->waiting_bytes += size;
    http1_client_send_waiting(client);
    return 0;
}

/* ---- answers ---- */

static int answer_on_head(void *context, struct http1_head *head)
{
    struct http1_client *client = context;

    byte_buffer_reset(&client->answer, ANSWER_KEPT_BYTES);
    if (list_alone(&client->sent))
        return HTTP1_STOP;
    head->omits_body = client_request_first(&client->sent)->is_head;
    return 0;
}

static int answer_on_body(void *context, const char *bytes, size_t size)
{
    struct http1_client *client = context;

    if (size > client->options.answer_bytes_max - client->answer.size)
        return HTTP1_STOP;
    byte_buffer_append(&client->answer, bytes, size);
    return client->answer.failed ? HTTP1_STOP : 0;
}

static void answer_finish(struct http1_client *client)
{
    unsigned status = client->reader.head.status;

    if (status < 200) /* "100 Continue": the answer is still to come */
        return;
    client->in_flight--;
    client_request_finish(client, client_request_first(&client->sent), status, client->answer.data,
                          client->answer.size);
    if (!client->reader.keeps_alive)
        client_socket_end(&client->socket, "the server has ended the connection");
}

/* Reads at most one answer. Returns the number of bytes taken. */
static size_t answer_read(struct http1_client *client, const uint8_t *bytes, size_t size)
{
    size_t taken = http1_reader_feed(&client->reader, bytes, size);

    switch (client->reader.outcome) {
    case HTTP1_READ_MORE:
        break;
    case HTTP1_READ_WHOLE:
        answer_finish(client);
        break;
    case HTTP1_READ_STOPPED:
        client_socket_end(&client->socket, list_alone(&client->sent)
                                               ? "the server has sent an answer without a request"
                                               : "the answer is too large");
        break;
    case HTTP1_READ_TOO_LONG:
    case HTTP1_READ_INVALID:
        client_socket_end(&client->socket, "the server's answer is not valid HTTP/1.1");
        break;
    }
    return taken;
}

static void http1_client_on_received(void *context, const uint8_t *bytes, size_t size)
{
    struct http1_client *client = context;
    size_t taken;

    client->is_parsing = true;
    taken = answer_read(client, bytes, size);
    while (taken < size && !client->socket.has_ended)
        taken += answer_read(client, bytes + taken, size - taken);
    client->is_parsing = false;
    http1_client_send_waiting(client);
}

/* Tells the parser that the connection has ended, by feeding it 0 bytes. That completes an
 * answer that has announced no length. */
static void http1_client_on_received_all(void *context)
{
    http1_client_on_received(context, NULL, 0);
}

/* ---- the connection ---- */

static void http1_client_on_connected(void *context)
{
    struct http1_client *client = context;

    client->is_ready = true;
    if (client->sink.ready != NULL)
        client->sink.ready(client->sink.context);
    http1_client_send_waiting(client);
}

static void http1_client_fail_requests(struct http1_client *client, struct list_link *requests)
{
    const char *reason = client->socket.reason;

    while (!list_alone(requests))
        client_request_finish(client, client_request_first(requests), 0, (const uint8_t *)reason,
                              strlen(reason));
}

static void http1_client_on_closed(void *context)
{
    struct http1_client *client = context;

    http1_client_fail_requests(client, &client->sent);
    http1_client_fail_requests(client, &client->waiting);
    client->sink.closed(client->sink.context, client->socket.reason);
    byte_buffer_release(&client->answer);
    free(client);
}

static void http1_client_set_options(struct http1_client *client,
                                     const struct http1_client_options *options)
{
    if (options != NULL)
        client->options = *options;
    if (client->options.unsent_bytes_max == 0)
        client->options.unsent_bytes_max = UNSENT_BYTES_MAX;
    if (client->options.answer_bytes_max == 0)
        client->options.answer_bytes_max = ANSWER_BYTES_MAX;
    if (client->options.in_flight_max == 0)
        client->options.in_flight_max = IN_FLIGHT_MAX;
}

struct http1_client *http1_client_open(uv_loop_t *loop, const struct endpoint *endpoint,
                                       const struct http1_client_options *options,
                                       const struct http1_client_sink *sink)
{
    static const struct client_socket_calls calls = {
        .connected = http1_client_on_connected,
        .received = http1_client_on_received,
        .received_all = http1_client_on_received_all,
        .written = http1_client_on_written,
        .closed = http1_client_on_closed,
    };
    static const struct http1_reader_calls reader_calls = {.head = answer_on_head,
                                                           .body = answer_on_body};
    struct http1_client *client = calloc(1, sizeof(*client));

    assert(sink->closed != NULL);
    if (client == NULL)
        return NULL;
    if (!client_socket_open(&client->socket, loop, endpoint, &calls, client)) {
        free(client);
        return NULL;
    }
    client->sink = *sink;
    http1_client_set_options(client, options);
    list_init(&client->waiting);
    list_init(&client->sent);
    http1_reader_init(&client->reader, HTTP1_ANSWERS, &reader_calls, client);
    return client;
}

const uv_tcp_t *http1_client_socket(const struct http1_client *client)
{
    return &client->socket.channel.tcp;
}

bool http1_client_handshake_failed(const struct http1_client *client)
{
    return client->socket.handshake_failed;
}

void http1_client_close(struct http1_client *client, const char *reason)
{
    client_socket_end(&client->socket, reason);
}
