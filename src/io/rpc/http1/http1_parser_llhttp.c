/* SPDX-License-Identifier: MIT */
/* http1_parser_llhttp.c -- implements http1_parser.h with llhttp.
 *
 * Two of llhttp's checks are relaxed. Any HTTP version passes, so that the server can answer
 * 505. And the request line and the headers may end with LF alone, as they do when people type
 * them. The lines of a chunked body still need CR LF, because a proxy could read them
 * differently otherwise.
 */
#include <llhttp.h>

#include "http1_parser.h"

_Static_assert(sizeof(llhttp_t) <= HTTP1_PARSER_BYTES, "the parser fits");

static llhttp_t *parser_of(struct http1_reader *reader)
{
    return (llhttp_t *)(void *)reader->parser;
}

static int parser_on_begin(llhttp_t *parser)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->begin(reader->context));
}

static int parser_on_url(llhttp_t *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->url(reader->context, bytes, size));
}

/* Pauses llhttp after the HTTP version, so that a CR can be inserted if the request line ends
 * with LF alone. llhttp has an option to accept such a line, but that option would also accept
 * CR alone. */
static int parser_on_version(llhttp_t *)
{
    return HPE_PAUSED;
}

static llhttp_errno_t parser_execute(llhttp_t *parser, const char *bytes, size_t size)
{
    if (llhttp_get_errno(parser) == HPE_PAUSED) {
        llhttp_resume(parser);
        if (size > 0 && bytes[0] == '\n')
            (void)llhttp_execute(parser, "\r", 1);
    }
    return size > 0 ? llhttp_execute(parser, bytes, size) : llhttp_finish(parser);
}

static int parser_on_name(llhttp_t *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->name(reader->context, bytes, size));
}

static int parser_on_value(llhttp_t *parser, const char *bytes, size_t size)
{
    struct http1_reader *reader = parser->data;

    return http1_parser_note(reader, reader->calls->value(reader->context, bytes, size));
}

static int parser_on_body(llhttp_t *parser, const char *bytes, size_t size)
{
    return http1_parser_pass_body(parser->data, bytes, size);
}

static int parser_on_head(llhttp_t *parser)
{
    struct http1_reader *reader = parser->data;

    parser->upgrade = 0;
    llhttp_set_lenient_optional_cr_before_lf(parser, 0);
    reader->head = (struct http1_head){
        .method = llhttp_method_name((llhttp_method_t)parser->method),
        .status = parser->status_code,
        .major = parser->http_major,
        .minor = parser->http_minor,
        .content_length = (parser->flags & F_CONTENT_LENGTH) != 0 ? parser->content_length
                                                                  : UINT64_MAX,
        .is_chunked = (parser->flags & F_CHUNKED) != 0,
    };
    if (http1_parser_note(reader, reader->calls->head(reader->context, &reader->head)) != 0)
        return -1;
    return reader->head.omits_body ? 1 : 0;
}

static int parser_on_end(llhttp_t *parser)
{
    struct http1_reader *reader = parser->data;

    reader->outcome = HTTP1_READ_WHOLE;
    reader->keeps_alive = llhttp_should_keep_alive(parser) != 0;
    return HPE_PAUSED;
}

static const llhttp_settings_t REQUEST_SETTINGS = {
    .on_message_begin = parser_on_begin,
    .on_url = parser_on_url,
    .on_version_complete = parser_on_version,
    .on_header_field = parser_on_name,
    .on_header_value = parser_on_value,
    .on_headers_complete = parser_on_head,
    .on_body = parser_on_body,
    .on_message_complete = parser_on_end,
};

static const llhttp_settings_t ANSWER_SETTINGS = {
    .on_headers_complete = parser_on_head,
    .on_body = parser_on_body,
    .on_message_complete = parser_on_end,
};

void http1_parser_init(struct http1_reader *reader)
{
    llhttp_t *parser = parser_of(reader);

    if (reader->kind == HTTP1_REQUESTS)
        llhttp_init(parser, HTTP_REQUEST, &REQUEST_SETTINGS);
    else
        llhttp_init(parser, HTTP_RESPONSE, &ANSWER_SETTINGS);
    llhttp_set_lenient_version(parser, 1);
    llhttp_set_lenient_optional_cr_before_lf(parser, 1);
    parser->data = reader;
}

size_t http1_parser_feed(struct http1_reader *reader, const char *bytes, size_t size)
{
    llhttp_t *parser = parser_of(reader);
    llhttp_errno_t error = parser_execute(parser, bytes, size);
    size_t taken = size;

    if (error != HPE_OK && size > 0)
        taken = (size_t)(llhttp_get_error_pos(parser) - bytes);
    if (reader->outcome == HTTP1_READ_WHOLE) {
        http1_parser_init(reader);
    } else if (reader->outcome == HTTP1_READ_MORE && error != HPE_OK && error != HPE_PAUSED) {
        reader->outcome = HTTP1_READ_INVALID;
        reader->fault = llhttp_get_error_reason(parser);
    }
    return taken;
}
