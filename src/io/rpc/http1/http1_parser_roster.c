/* SPDX-License-Identifier: MIT */
/* http1_parser_roster.c -- implements http1_parser.h for builds without an HTTP library.
 *
 * Such a build parses HTTP for one purpose: to read the answer to GET /roster from a member that has the transport tcp
 * (tcp_inbound.c). So this file reads only answers of this form, and refuses all others:
 *
 *     HTTP/1.1 NNN ...  |  headers, one of them Content-Length  |  empty line  |  body
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "http1_parser.h"

#define DIGITS "0123456789"
/* A number with this many digits cannot overflow 64 bits. */
#define LENGTH_DIGITS_MAX 18u

struct roster_parser {
    enum { PARSER_STATUS = 1, PARSER_HEADERS, PARSER_BODY } phase;
    uint64_t body_left;
    size_t line_size;
    char line[64]; /* the beginning of the present line */
};

_Static_assert(sizeof(struct roster_parser) <= HTTP1_PARSER_BYTES, "the parser fits");

static struct roster_parser *parser_of(struct http1_reader *reader)
{
    return (struct roster_parser *)(void *)reader->parser;
}

void http1_parser_init(struct http1_reader *reader)
{
    assert(reader->kind == HTTP1_ANSWERS);
    *parser_of(reader) = (struct roster_parser){.phase = PARSER_STATUS};
}

static void parser_refuse(struct http1_reader *reader)
{
    reader->outcome = HTTP1_READ_INVALID;
    reader->fault = "not the answer of a member";
}

/* Returns the rest of the line after `prefix`, or NULL if the line does not begin with that. Case
 * is ignored. */
static const char *line_after(const char *line, const char *prefix)
{
    return strncasecmp(line, prefix, strlen(prefix)) == 0 ? line + strlen(prefix) : NULL;
}

static bool head_read_status(struct http1_head *head, const char *line)
{
    const char *number = line_after(line, "HTTP/1.1 ");

    if (number == NULL || strspn(number, DIGITS) != 3)
        return false;
    *head = (struct http1_head){.major = 1, .minor = 1, .content_length = UINT64_MAX};
    head->status = (unsigned)strtoul(number, NULL, 10);
    return true;
}

static bool head_read_header(struct http1_head *head, const char *line)
{
    const char *number = line_after(line, "Content-Length: ");
    size_t digits;

    if (number == NULL)
        return line_after(line, "Transfer-Encoding:") == NULL;
    digits = strspn(number, DIGITS);
    if (digits == 0 || digits > LENGTH_DIGITS_MAX || strcmp(number + digits, "\r") != 0 ||
        head->content_length != UINT64_MAX)
        return false;
    head->content_length = strtoull(number, NULL, 10);
    return true;
}

static bool parser_read_line(struct http1_reader *reader, struct roster_parser *parser)
{
    parser->line[parser->line_size] = '\0';
    parser->line_size = 0;
    if (parser->phase == PARSER_STATUS) {
        parser->phase = PARSER_HEADERS;
        return head_read_status(&reader->head, parser->line);
    }
    if (strcmp(parser->line, "\r") != 0)
        return head_read_header(&reader->head, parser->line);
    if (reader->head.content_length == UINT64_MAX)
        return false;
    (void)http1_parser_note(reader, reader->calls->head(reader->context, &reader->head));
    parser->body_left = reader->head.omits_body ? 0 : reader->head.content_length;
    parser->phase = PARSER_BODY;
    return true;
}

static size_t parser_read_body(struct http1_reader *reader, const char *bytes, size_t size)
{
    struct roster_parser *parser = parser_of(reader);
    size_t taken = size < parser->body_left ? size : (size_t)parser->body_left;

    parser->body_left -= taken;
    if ((taken == 0 || http1_parser_pass_body(reader, bytes, taken) == 0) &&
        parser->body_left == 0) {
        reader->outcome = HTTP1_READ_WHOLE;
        http1_parser_init(reader);
    }
    return taken;
}

size_t http1_parser_feed(struct http1_reader *reader, const char *bytes, size_t size)
{
    struct roster_parser *parser = parser_of(reader);
    size_t taken = 0;

    if (size == 0 && (parser->phase != PARSER_STATUS || parser->line_size > 0))
        parser_refuse(reader);
    while (taken < size && parser->phase != PARSER_BODY && reader->outcome == HTTP1_READ_MORE) {
        char byte = bytes[taken++];

        if (byte == '\n' && !parser_read_line(reader, parser))
            parser_refuse(reader);
        else if (byte != '\n' && parser->line_size < sizeof(parser->line) - 1)
            parser->line[parser->line_size++] = byte;
    }
    if (parser->phase == PARSER_BODY && reader->outcome == HTTP1_READ_MORE)
        taken += parser_read_body(reader, bytes + taken, size - taken);
    return taken;
}
