/* SPDX-License-Identifier: MIT */
/* http1_reader.h -- reads HTTP/1.1 messages from untrusted bytes, with the parser that the build has chosen.
 *
 *     begin -> url... -> (name... value...)... -> head -> body... -> HTTP1_READ_WHOLE
 *
 * Each text may arrive in several pieces. The names and values of trailers follow the body.
 */
#ifndef DECREE_RPC_HTTP1_READER_H
#define DECREE_RPC_HTTP1_READER_H

#include <stddef.h>
#include <stdint.h>

#define HTTP1_PARSER_BYTES 128u
/* The limit for consecutive bytes of a message that are not body, such as headers or chunk
 * framing. */
#define HTTP1_FRAMING_BYTES_MAX ((size_t)80 * 1024)

enum http1_kind { HTTP1_REQUESTS = 1, HTTP1_ANSWERS };

enum http1_read_outcome {
    HTTP1_READ_MORE = 1, /* all bytes are taken, and no message has ended */
    HTTP1_READ_WHOLE,    /* a message has ended with the last byte taken */
    /* A callback has stopped the reader. This outcome and the next two are final. */
    HTTP1_READ_STOPPED,
    HTTP1_READ_TOO_LONG,
    HTTP1_READ_INVALID
};

struct http1_head {
    const char *method; /* only in a request */
    unsigned status;    /* only in an answer */
    unsigned major, minor;
    uint64_t content_length; /* UINT64_MAX without that header */
    bool is_chunked;
    bool omits_body; /* the callback head() sets this for the answer to a HEAD request */
};

/* Callbacks return 0, or this to stop the reader. */
#define HTTP1_STOP (-1)

typedef int http1_text_call(void *context, const char *bytes, size_t size);

struct http1_reader_calls {
    int (*begin)(void *context);         /* for requests only */
    http1_text_call *url, *name, *value; /* for requests only */
    int (*head)(void *context, struct http1_head *head);
    http1_text_call *body;
};

/* The state of a reader. The struct must not be moved while it is in use. */
struct http1_reader {
    const struct http1_reader_calls *calls;
    void *context;
    enum http1_kind kind;
    enum http1_read_outcome outcome; /* the outcome of the last feed */
    struct http1_head head;          /* valid from the callback head() on */
    bool keeps_alive;                /* after HTTP1_READ_WHOLE: another message may follow */
    const char *fault;               /* after HTTP1_READ_INVALID: the parser's explanation */
    size_t framing_bytes, body_pieces;
    _Alignas(uint64_t) unsigned char parser[HTTP1_PARSER_BYTES];
};

void http1_reader_init(struct http1_reader *reader, enum http1_kind kind,
                       const struct http1_reader_calls *calls, void *context);

/* Reads at most to the end of one message, sets the outcome, and returns the number of bytes taken. A size of 0
 * reports the end of the connection. Requests to upgrade the protocol are ignored. */
size_t http1_reader_feed(struct http1_reader *reader, const uint8_t *bytes, size_t size);

#endif
