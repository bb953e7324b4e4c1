/* SPDX-License-Identifier: MIT */
/* http_get.h -- one blocking GET over HTTP/1.1, on a connection and a loop of its own. The process must ignore
 * SIGPIPE. */
#ifndef DECREE_CLIENT_HTTP_GET_H
#define DECREE_CLIENT_HTTP_GET_H

#include <stddef.h>
#include <stdint.h>

#include "endpoints.h"

struct http_answer {
    unsigned status;  /* 0: no answer came, and reason says why */
    bool was_hung_up; /* the other side accepted the connection, and ended it without an answer */
    char *body;       /* This has `size` bytes and a final zero. It is NULL if no answer came. */
    size_t size;
    char reason[256];
};

void http_get(const struct endpoint *endpoint, const char *path, uint64_t timeout_ms,
              struct http_answer *ret_answer);

void http_answer_release(struct http_answer *answer);

#endif
