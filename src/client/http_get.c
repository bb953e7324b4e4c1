/* SPDX-License-Identifier: MIT */
/* http_get.c -- the loop runs until the connection has closed. */
#include "http_get.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "http1_client.h"

struct get {
    uv_loop_t loop;
    uv_timer_t timeout;
    struct http1_client *connection;
    struct http_answer *answer;
    bool is_connected;
    bool is_ending; /* by this side */
};

static void http_get_end(struct get *get, const char *reason)
{
    if (get->is_ending)
        return;
    get->is_ending = true;
    http1_client_close(get->connection, reason);
}

static void http_get_on_timeout(uv_timer_t *timer)
{
    http_get_end(timer->data, "no answer in time");
}

static void http_get_on_connected(void *context)
{
    struct get *get = context;

    get->is_connected = true;
}

static void http_get_on_answer(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct get *get = context;
    struct http_answer *answer = get->answer;

    if (status == 0) /* http_get_on_closed() has the reason */
        return;
    answer->body = malloc(size + 1);
    if (answer->body == NULL) {
        http_get_end(get, "out of memory");
        return;
    }
    if (size > 0)
        memcpy(answer->body, body, size);
    answer->body[size] = '\0';
    answer->size = size;
    answer->status = status;
    http_get_end(get, "answered");
}

static void http_get_on_closed(void *context, const char *reason)
{
    struct get *get = context;

    get->answer->was_hung_up = get->is_connected && !get->is_ending;
    snprintf(get->answer->reason, sizeof(get->answer->reason), "%s", reason);
    get->is_ending = true;
    uv_close((uv_handle_t *)&get->timeout, NULL);
}

void http_get(const struct endpoint *endpoint, const char *path, uint64_t timeout_ms,
              struct http_answer *ret_answer)
{
    struct get get = {.answer = ret_answer};
    struct http1_client_sink sink = {&get, http_get_on_connected, http_get_on_closed};
    struct http1_client_request request = {
        .method = "GET", .path = path, .done = http_get_on_answer, .context = &get};

    *ret_answer = (struct http_answer){.reason = "cannot set up an event loop"};
    if (uv_loop_init(&get.loop) != 0)
        return;
    uv_timer_init(&get.loop, &get.timeout);
    get.timeout.data = &get;
    uv_timer_start(&get.timeout, http_get_on_timeout, timeout_ms, 0);
    get.connection = http1_client_open(&get.loop, endpoint, NULL, &sink);
    if (get.connection == NULL)
        http_get_on_closed(&get, "out of memory");
    else if (http1_client_send(get.connection, &request) != 0)
        http_get_end(&get, "out of memory");
    uv_run(&get.loop, UV_RUN_DEFAULT);
    uv_loop_close(&get.loop);
}

void http_answer_release(struct http_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}
