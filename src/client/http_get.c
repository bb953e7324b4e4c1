/* SPDX-License-Identifier: MIT */
/* http_get.c -- one blocking GET over HTTP/1.1; see http_get.h. */
#include "http_get.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "http1_call.h"

static void http_get_on_done(void *context, const struct http1_outcome *outcome)
{
    struct http_answer *answer = context;

    answer->was_hung_up = outcome->was_hung_up;
    if (outcome->status == 0)
        (void)snprintf(answer->reason, sizeof(answer->reason), "%s", outcome->reason);
    if (outcome->status == 0 || (answer->body = calloc(1, outcome->size + 1)) == NULL)
        return;
    if (outcome->size > 0)
        memcpy(answer->body, outcome->body, outcome->size);
    answer->size = outcome->size;
    answer->status = outcome->status;
}

void http_get(const struct endpoint *endpoint, const char *path, uint64_t timeout_ms,
              struct http_answer *ret_answer)
{
    const struct http1_call_options options = {
        .path = path, .timeout_ms = timeout_ms, .done = http_get_on_done, .context = ret_answer};
    uv_loop_t loop;

    *ret_answer = (struct http_answer){.reason = "cannot set up an event loop"};
    if (uv_loop_init(&loop) != 0)
        return;
    *ret_answer = (struct http_answer){.reason = "out of memory"};
    (void)http1_call_begin(&loop, endpoint, &options);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
}

void http_answer_release(struct http_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}
