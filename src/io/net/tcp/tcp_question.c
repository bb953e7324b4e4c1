/* SPDX-License-Identifier: MIT */
/* tcp_question.c -- answers HTTP requests for the chosen value or the roster on the port of the tcp
 * transport. Any program may ask, such as curl:
 *
 *     GET /value HTTP/1.1             200 and the value's bytes, or 503 while none is chosen
 *     GET /roster HTTP/1.1            likewise
 *
 * The connection ends after one answer. Until then it counts as a connection without a hello, so the limits on their
 * number and their time apply to it. A frame begins with the byte 0xc4, so it cannot be mistaken for a request.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tcp_parts.h"

#define METHOD "GET "
#define REQUEST_BYTES_MAX 8192u
#define HEAD_BYTES 256u

struct answer {
    struct inbound *inbound;
    struct decree_value *value; /* the body; NULL if `head` has the whole answer */
    uv_write_t write;
    char head[HEAD_BYTES];
};

bool question_begins(const uint8_t *data, size_t size)
{
    size_t letters = size < strlen(METHOD) ? size : strlen(METHOD);

    return size > 0 && memcmp(data, METHOD, letters) == 0;
}

static void on_question_answered(uv_write_t *write, int status)
{
    struct answer *answer = write->data;

    (void)status; /* an error is ignored, because the client may have left */
    decree_value_unref(answer->value);
    inbound_close(answer->inbound);
    free(answer);
}

static void write_answer_head(struct answer *answer, const char *status, const char *text)
{
    int size = snprintf(answer->head, sizeof(answer->head),
                        "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                        "Connection: close\r\n\r\n%s",
                        status, answer->value == NULL ? "text/plain" : "application/octet-stream",
                        answer->value == NULL ? strlen(text) : answer->value->size, text);

    assert(size > 0);
    assert((size_t)size < sizeof(answer->head));
}

/* Answers the request with the source's value. `source` is NULL for an unknown path. */
static void answer_question(struct inbound *inbound, const struct value_source *source)
{
    bool is_synod = inbound->tcp->links.config.value != NULL;
    struct answer *answer = calloc(1, sizeof(*answer));
    uv_buf_t pieces[2];

    if (answer == NULL) {
        inbound_close(inbound);
        return;
    }
    answer->inbound = inbound;
    answer->write.data = answer;
    if (source != NULL)
        answer->value = decree_value_ref(source->value(source->context));
    if (source == NULL)
        write_answer_head(answer, "404 Not Found",
                          is_synod ? "only /value is available\n" : "only /roster is available\n");
    else if (answer->value == NULL)
        write_answer_head(answer, "503 Service Unavailable",
                          is_synod ? "not chosen yet\n" : "this node has no roster\n");
    else
        write_answer_head(answer, "200 OK", "");
    pieces[0] = uv_buf_init(answer->head, (unsigned)strlen(answer->head));
    if (answer->value != NULL)
        pieces[1] = uv_buf_init((char *)(uintptr_t)answer->value->data, answer->value->size);
    channel_read_stop(&inbound->channel);
    if (channel_write(&answer->write, &inbound->channel, pieces, answer->value == NULL ? 1 : 2,
                      on_question_answered) != 0)
        on_question_answered(&answer->write, 0);
}

/* Returns true if the head of the request has arrived, up to its empty line. */
static bool question_is_complete(const uint8_t *data, size_t size)
{
    return memmem(data, size, "\r\n\r\n", 4) != NULL || memmem(data, size, "\n\n", 2) != NULL;
}

static bool question_is(const char *asked, const uint8_t *data, size_t size)
{
    size_t length = strlen(asked);

    if (size <= length || memcmp(data, asked, length) != 0)
        return false;
    return data[length] == ' ' || data[length] == '?' || data[length] == '\r' ||
           data[length] == '\n';
}

static const struct value_source *question_source(const struct peer_links_config *config,
                                                  const uint8_t *data, size_t size)
{
    if (question_is(METHOD "/value", data, size))
        return config->value;
    return question_is(METHOD "/roster", data, size) ? config->roster : NULL;
}

static void question_pass_query(const struct value_source *source, const uint8_t *data, size_t size)
{
    size_t begin = strlen(METHOD "/roster?"), end = begin;

    if (source == NULL || source->on_query == NULL || size < begin ||
        memcmp(data, METHOD "/roster?", begin) != 0)
        return;
    while (end < size && data[end] > ' ')
        end++;
    source->on_query(source->context, (const char *)data + begin, end - begin);
}

void question_take(struct inbound *inbound, const uint8_t *data, size_t size)
{
    assert(inbound->peer == 0);
    assert(question_begins(data, size));
    if (question_is_complete(data, size)) {
        question_pass_query(inbound->tcp->links.config.roster, data, size);
        answer_question(inbound, question_source(&inbound->tcp->links.config, data, size));
    } else if (size > REQUEST_BYTES_MAX) {
        inbound_reject(inbound, "an overlong request");
    }
}
