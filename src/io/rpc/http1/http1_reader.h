/* SPDX-License-Identifier: MIT */
/* http1_reader.h -- reads HTTP/1.1 messages from untrusted bytes, with the parser that the build has chosen.
 *
 *     begin -> url... -> (name... value...)... -> head -> body... -> HTTP1_READ_WHOLE
 *
 * Each text may arrive in several pieces. The names and values of trailers follow the body.
 */
#ifndef DECREE_RPC_HTTP1_READER_H
#define DECREE_RPC_HTTP1_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HTTP1_PARSER_BYTES 128u
/* At most this many bytes may come in a row without a byte of a body. */
#define HTTP1_FRAMING_BYTES_MAX ((size_t)80 * 1024)

enum http1_kind { HTTP1_REQUESTS = 1, HTTP1_ANSWERS };

enum http1_outcome {
    HTTP1_READ_MORE = 1, /* all bytes are taken, and no message has ended */
    HTTP1_READ_WHOLE,    /* a message has ended with the last byte taken */
    HTTP1_READ_STOPPED,  /* a callback has stopped it; this and the next two are final */
    HTTP1_READ_TOO_LONG,
    HTTP1_READ_INVALID
};

struct http1_head {
    const char *method; /* only in a request */
    unsigned status;    /* only in an answer */
    unsigned major, minor;
    uint64_t content_length; /* UINT64_MAX without that header */
    bool is_chunked;
    bool omits_body; /* the callback sets this for the answer to HEAD */
};

/* Callbacks return 0, or -1 to stop the reader. */
typedef int http1_text_call(void *context, const char *bytes, size_t size);

struct http1_reader_calls {
    int (*begin)(void *context);         /* for requests only */
    http1_text_call *url, *name, *value; /* for requests only */
    int (*head)(void *context, struct http1_head *head);
    http1_text_call *body;
};

struct http1_reader { /* must not move */
    const struct http1_reader_calls *calls;
    void *context;
    enum http1_kind kind;
    enum http1_outcome outcome; /* the outcome of the last feed */
    struct http1_head head;     /* valid from the callback head() on */
    bool keeps_alive;           /* with WHOLE: another message may follow */
    const char *fault;          /* with INVALID: the parser's explanation */
    size_t framing_bytes, body_pieces;
    _Alignas(uint64_t) unsigned char parser[HTTP1_PARSER_BYTES];
};

void http1_reader_init(struct http1_reader *reader, enum http1_kind kind,
                       const struct http1_reader_calls *calls, void *context);

/* Reads at most to the end of one message, sets the outcome, and returns the number of bytes taken. A size of 0
 * reports the end of the connection. Requests to upgrade the protocol are ignored. */
size_t http1_reader_feed(struct http1_reader *reader, const uint8_t *bytes, size_t size);

#endif
