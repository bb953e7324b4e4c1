/* SPDX-License-Identifier: MIT */
/* http1_parser_legacy.c -- implements http1_parser.h with http-parser, the unmaintained predecessor
 * of llhttp. */
#include <http_parser.h>

#include "http1_parser.h"

_Static_assert(sizeof(http_parser) <= HTTP1_PARSER_BYTES, "the parser fits");

static http_parser *parser_of(struct http1_reader *reader)
{
    return (http_parser *)(void *)reader->parser;
}

static int parser_on_begin(http_parser *parser)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->begin(reader->context));
}

static int parser_on_url(http_parser *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->url(reader->context, bytes, size));
}

static int parser_on_name(http_parser *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->name(reader->context, bytes, size));
}

static int parser_on_value(http_parser *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->value(reader->context, bytes, size));
}

static int parser_on_body(http_parser *parser, const char *bytes, size_t size)
{
    return http1_parser_pass_body(parser->data, bytes, size);
}

static int parser_on_head(http_parser *parser)
{
    struct http1_reader *reader = parser->data;

    parser->upgrade = 0;
    reader->head = (struct http1_head){
        .method = http_method_str((enum http_method)parser->method),
        .status = parser->status_code,
        .major = parser->http_major,
        .minor = parser->http_minor,
        .content_length = parser->content_length,
        .is_chunked = (parser->flags & F_CHUNKED) != 0,
    };
    if (http1_parser_note(reader, reader->calls->head(reader->context, &reader->head)) != 0)
        return -1;
    return reader->head.omits_body || parser->status_code == 204 || parser->status_code == 304 ? 1
                                                                                               : 0;
}

static int parser_on_end(http_parser *parser)
{
    struct http1_reader *reader = parser->data;

    reader->outcome = HTTP1_READ_WHOLE;
    reader->keeps_alive = http_should_keep_alive(parser) != 0;
    http_parser_pause(parser, 1);
    return 0;
}

static const http_parser_settings REQUEST_SETTINGS = {
    .on_message_begin = parser_on_begin,
    .on_url = parser_on_url,
    .on_header_field = parser_on_name,
    .on_header_value = parser_on_value,
    .on_headers_complete = parser_on_head,
    .on_body = parser_on_body,
    .on_message_complete = parser_on_end,
};

static const http_parser_settings ANSWER_SETTINGS = {
    .on_headers_complete = parser_on_head,
    .on_body = parser_on_body,
    .on_message_complete = parser_on_end,
};

void http1_parser_init(struct http1_reader *reader)
{
    http_parser *parser = parser_of(reader);

    http_parser_init(parser, reader->kind == HTTP1_REQUESTS ? HTTP_REQUEST : HTTP_RESPONSE);
    parser->data = reader;
}

size_t http1_parser_feed(struct http1_reader *reader, const char *bytes, size_t size)
{
    http_parser *parser = parser_of(reader);
    size_t taken = http_parser_execute(
        parser, reader->kind == HTTP1_REQUESTS ? &REQUEST_SETTINGS : &ANSWER_SETTINGS, bytes, size);
    enum http_errno error = HTTP_PARSER_ERRNO(parser);

    if (reader->outcome == HTTP1_READ_WHOLE) {
        http1_parser_init(reader);
    } else if (reader->outcome == HTTP1_READ_MORE && error != HPE_OK) {
        reader->outcome = error == HPE_HEADER_OVERFLOW ? HTTP1_READ_TOO_LONG : HTTP1_READ_INVALID;
        reader->fault = http_errno_description(error);
    }
    /* When the connection ends early, http-parser reports 1 byte as taken although it got none. */
    return size > 0 ? taken : 0;
}
