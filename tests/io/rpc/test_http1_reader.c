/* SPDX-License-Identifier: MIT */
/* test_http1_reader.c -- tests the behaviour that all parsers behind http1_reader.h share. Each
 * input is read twice: as a whole, and byte by byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "http1_reader.h"

#define OK "HTTP/1.1 200 OK\r\n"
#define LAST OK "Connection: close\r\n"
#define GET "GET / HTTP/1.1\r\n"
#define CHUNKED "Transfer-Encoding: chunked\r\n\r\n"

struct trace {
    char text[256];
    char mark; /* the kind of the last piece; pieces of one kind are joined */
};

static int trace_add(struct trace *trace, char mark, const char *bytes, size_t size)
{
    size_t used = strlen(trace->text);

    (void)snprintf(trace->text + used, sizeof(trace->text) - used, "%.*s%.*s", mark != trace->mark,
                   &mark, (int)size, bytes);
    trace->mark = mark;
    return 0;
}

static int trace_begin(void *trace)
{
    return trace_add(trace, '^', "", 0);
}

static int trace_url(void *trace, const char *bytes, size_t size)
{
    return trace_add(trace, '^', bytes, size);
}

static int trace_name(void *trace, const char *bytes, size_t size)
{
    return trace_add(trace, ' ', bytes, size);
}

static int trace_value(void *trace, const char *bytes, size_t size)
{
    return trace_add(trace, '=', bytes, size);
}

static int trace_head(void *trace, struct http1_head *head)
{
    char status[16];
    const char *text = head->status == 0 ? head->method : status;

    (void)snprintf(status, sizeof(status), "%u", head->status);
    return head->status == 418 ? -1 : trace_add(trace, '|', text, strlen(text));
}

static int trace_body(void *trace, const char *bytes, size_t size)
{
    return memchr(bytes, '!', size) != NULL ? -1 : trace_add(trace, ':', bytes, size);
}

/* Feeds the input to the reader, `step` bytes at a time, and then ends the connection. */
static enum http1_read_outcome trace_read(struct trace *trace, const char *input, size_t step)
{
    static const struct http1_reader_calls calls = {trace_begin, trace_url,  trace_name,
                                                    trace_value, trace_head, trace_body};
    struct http1_reader reader;
    size_t left = strlen(input);

    *trace = (struct trace){0};
    http1_reader_init(&reader, input[0] == 'H' ? HTTP1_ANSWERS : HTTP1_REQUESTS, &calls, trace);
    for (bool has_ended = false; !has_ended && reader.outcome <= HTTP1_READ_WHOLE;) {
        size_t taken = http1_reader_feed(&reader, (const uint8_t *)input,
                                         left < step ? left : step);

        has_ended = left == 0;
        input += taken;
        left -= taken;
        if (reader.outcome == HTTP1_READ_WHOLE)
            trace_add(trace, reader.keeps_alive ? ',' : '.', "", 0);
    }
    return reader.outcome;
}

static void expect_trace(const char *input, const char *expected)
{
    struct trace trace;

    for (int whole = 0; whole < 2; whole++) {
        enum http1_read_outcome outcome = trace_read(&trace, input, whole ? SIZE_MAX : 1);

        assert_string_equal(trace.text, expected);
        assert_true(outcome <= HTTP1_READ_WHOLE);
    }
}

static void expect_end(const char *input, enum http1_read_outcome expected)
{
    struct trace trace;

    if (trace_read(&trace, input, SIZE_MAX) != expected || trace_read(&trace, input, 1) != expected)
        fail_msg("another outcome than %d: %.100s", (int)expected, input);
}

static const char *endless(const char *beginning, char filler)
{
    static char input[3 * HTTP1_FRAMING_BYTES_MAX];

    memset(input, filler, sizeof(input) - 1);
    for (size_t i = 0; beginning[i] != '\0'; i++)
        input[i] = beginning[i];
    return input;
}

static void answers_of_members_are_read(void **)
{
    expect_trace(LAST "content-length: 4\r\n\r\na\r\nb", "|200:a\r\nb.");
    expect_trace("HTTP/1.1 503 No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", "|503.");
    expect_end(endless(LAST "Content-Length: 999999\r\n\r\n", 'x'),
               HTTP1_READ_INVALID); /* the answer is well-formed, but cut off */
}

static void broken_answers_are_refused(void **)
{
    expect_end("Hello\r\n", HTTP1_READ_INVALID);
    expect_end("HTTP/1.1 2000 OK\r\nContent-Length: 0\r\n\r\n", HTTP1_READ_INVALID);
    expect_end(OK "Content-Len", HTTP1_READ_INVALID);
    expect_end(OK "Content-Length: 1x\r\n\r\na", HTTP1_READ_INVALID);
    expect_end(OK "Content-Length: 18446744073709551617\r\n\r\na", HTTP1_READ_INVALID);
    expect_end(OK "Content-Length: 2\r\nContent-Length: 1\r\n\r\na", HTTP1_READ_INVALID);
    expect_end(OK "Content-Length: 5\r\n" CHUNKED "0\r\n\r\n", HTTP1_READ_INVALID);
    expect_end(endless(OK "a: ", 'b'), HTTP1_READ_TOO_LONG);
}

static void callbacks_stop_the_reader(void **)
{
    expect_end("HTTP/1.1 418 No\r\nContent-Length: 0\r\n\r\n", HTTP1_READ_STOPPED);
    expect_end(OK "Content-Length: 2\r\n\r\na!", HTTP1_READ_STOPPED);
}

static void answers_have_any_framing(void **)
{
    expect_trace(OK "\r\nabc", "|200:abc.");
    expect_trace("HTTP/1.1 100 Go\r\n\r\n" OK CHUNKED "1;a=b\r\nx\r\n0\r\nc: d\r\n\r\n",
                 "|100,|200:x,");
    expect_trace("HTTP/1.1 304 Same\r\nContent-Length: 3\r\n\r\n", "|304,");
}

static void requests_are_read(void **)
{
    expect_trace(GET "a:\r\nb: c\r\n\r\n\r\nPUT /b?c HTTP/1.0\r\n\r\n", "^/ a= b=c|GET,^/b?c|PUT.");
    expect_trace(GET "Connection: upgrade\r\nUpgrade: h2c\r\nContent-Length: 1\r\n\r\nx" GET "\r\n",
                 "^/ Connection=upgrade Upgrade=h2c Content-Length=1|GET:x,^/|GET,");
}

static void only_the_lines_of_a_head_may_end_with_lf(void **)
{
    expect_trace("PUT / HTTP/1.1\na:\nContent-Length: 1\n\nxGET / HTTP/1.0\n\n",
                 "^/ a= Content-Length=1|PUT:x,^/|GET.");
    expect_end(GET CHUNKED "1\nx\r\n0\r\n\r\n", HTTP1_READ_INVALID);
    expect_end(GET CHUNKED "1\r\nx0\r\n\r\n", HTTP1_READ_INVALID);
    expect_end("GET / HTTP/1.1\ra: b\r\n\r\n", HTTP1_READ_INVALID);
}

static void all_framing_is_bounded(void **)
{
    expect_end(endless("", '\n'), HTTP1_READ_TOO_LONG);
    expect_end(endless(GET "a:", ' '), HTTP1_READ_TOO_LONG);
    expect_end(endless(GET CHUNKED "1;", 'a'), HTTP1_READ_TOO_LONG);
    expect_end(endless(GET CHUNKED "1\r\nx\r\n0\r\na: ", 'b'), HTTP1_READ_TOO_LONG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_of_members_are_read),
        cmocka_unit_test(broken_answers_are_refused),
        cmocka_unit_test(callbacks_stop_the_reader),
        cmocka_unit_test(answers_have_any_framing),
        cmocka_unit_test(requests_are_read),
        cmocka_unit_test(only_the_lines_of_a_head_may_end_with_lf),
        cmocka_unit_test(all_framing_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
