/* SPDX-License-Identifier: MIT */
/* http_call.c -- the part of a call that is the same for all protocols: admission, routes, and the handler's
 * state.
 */
#include "http_carrier.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <decree/error.h>

/* ---- routes ---- */

static bool path_fits(const char *pattern, const char *path)
{
    size_t size = strlen(pattern);

    if (size > 0 && pattern[size - 1] == '*')
        return strncmp(pattern, path, size - 1) == 0;
    return strcmp(pattern, path) == 0;
}

/* Returns true if a route's method accepts the request's. A route for GET accepts HEAD too. */
static bool method_fits(const char *wanted, const char *method)
{
    return wanted == NULL || strcmp(wanted, method) == 0 ||
           (strcmp(wanted, "GET") == 0 && strcmp(method, "HEAD") == 0);
}

static const struct http_route *site_find_route(const struct http_site *site, const char *method,
                                                const char *path, const char **ret_allowed)
{
    const struct http_route *route = site->routes;

    *ret_allowed = NULL;
    for (; route->path != NULL; route++) {
        if (!path_fits(route->path, path))
            continue;
        if (method_fits(route->method, method))
            return route;
        *ret_allowed = route->method;
    }
    return NULL;
}

/* ---- for HTTP/1.1 and HTTP/2; see http_carrier.h ---- */

/* Splits a target such as "/a/b?x=1#y" into path and query, in place. An absolute URL loses its
 * scheme and host. */
void http_call_set_target(struct http_call *call, const char *method, char *url)
{
    struct http_request *request = &call->request;
    char *host = strstr(url, "://");
    char *mark;

    request->method = method;
    call->is_head = strcmp(method, "HEAD") == 0;
    if (url[0] != '/' && host != NULL) {
        char *slash = strchr(host + 3, '/');

        url = slash != NULL ? slash : url + strlen(url);
    }
    url[strcspn(url, "#")] = '\0';
    mark = strchr(url, '?');
    request->path = url[0] != '\0' ? url : "/";
    request->query = "";
    if (mark != NULL) {
        *mark = '\0';
        request->query = mark + 1;
    }
}

__attribute__((format(printf, 3, 4))) static unsigned refusal(char *text, unsigned status,
                                                              const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, HTTP_REFUSAL_BYTES, format, arguments);
    va_end(arguments);
    return status;
}

unsigned http_call_judge(struct http_call *call, uint64_t body_size,
                         char ret_text[static HTTP_REFUSAL_BYTES])
{
    const struct http_site *site = call->site;
    const struct http_request *request = &call->request;
    const char *expect = http_call_header(call, "expect");
    const char *allowed, *text = "";
    unsigned status = site->admit != NULL ? site->admit(call, &text) : 0;

    if (status != 0)
        return refusal(ret_text, status, "%s", text);
    if (site->admit == NULL && http_call_is_of_browser(call))
        return refusal(ret_text, 403, "this port is not for browsers");
    call->route = site_find_route(site, request->method, request->path, &allowed);
    if (call->route == NULL && allowed != NULL) {
        http_call_add_header(call, (struct http_field){"Allow", allowed});
        return refusal(ret_text, 405, "%s does not go with %s", request->method, request->path);
    }
    if (call->route == NULL)
        return refusal(ret_text, 404, "not found: %s", request->path);
    if (expect != NULL && strcasecmp(expect, "100-continue") != 0)
        return refusal(ret_text, 417, "unsupported expectation: %s", expect);
    if (body_size != HTTP_SIZE_UNKNOWN && body_size > site->body_bytes_max)
        return refusal(ret_text, 413, "the body has %" PRIu64 " bytes; the limit is %u", body_size,
                       site->body_bytes_max);
    return 0;
}

void http_call_dispatch(struct http_call *call, const uint8_t *body, size_t size)
{
    assert(call->route != NULL);
    call->request.body = body;
    call->request.body_size = size;
    call->route->handle(call);
}

void http_call_report_writable(struct http_call *call)
{
    if (!call->wants_writable || call->events == NULL)
        return;
    call->wants_writable = false;
    assert(call->events->writable != NULL);
    call->events->writable(call, call->context);
}

void http_call_report_gone(struct http_call *call)
{
    const struct http_stream_events *events = call->events;

    call->events = NULL;
    if (events != NULL)
        events->gone(call, call->context);
}

/* ---- for handlers ---- */

void *http_call_context(const struct http_call *call)
{
    return call->site->context;
}

const struct http_request *http_call_request(const struct http_call *call)
{
    return &call->request;
}

const struct channel_peer *http_call_peer(const struct http_call *call)
{
    return call->peer;
}

const char *http_call_header(const struct http_call *call, const char *name)
{
    const char *at = call->headers;

    while (*at != '\0') {
        const char *value = at + strlen(at) + 1;

        if (strcmp(at, name) == 0)
            return value;
        at = value + strlen(value) + 1;
    }
    return NULL;
}

bool http_call_is_of_browser(const struct http_call *call)
{
    return http_call_header(call, "origin") != NULL ||
           (method_fits("GET", call->request.method) &&
            http_call_header(call, "accept-language") != NULL);
}

void http_call_add_header(struct http_call *call, struct http_field field)
{
    assert(call->added_count < HTTP_ADDED_HEADERS_MAX);
    call->added[call->added_count++] = field;
}

void http_call_answer(struct http_call *call, unsigned status, const char *content_type,
                      const void *body, size_t size)
{
    assert(call->kept == 0);
    call->events = NULL;
    call->carrier->answer(call, status, content_type, body, size);
}

void http_call_fail(struct http_call *call, unsigned status, const char *text)
{
    char line[512];
    int size = snprintf(line, sizeof(line), "%.500s\n", text);

    http_call_answer(call, status, HTTP_TEXT_TYPE, line, (size_t)size);
}

void http_call_drop_body(struct http_call *call)
{
    call->request.body = NULL;
    call->request.body_size = 0;
    call->carrier->drop_body(call);
}

void http_call_forget_body(struct http_call *call)
{
    assert(call->request.body == NULL);
    call->carrier->forget_body(call);
}

void http_call_keep(struct http_call *call)
{
    call->kept++;
}

void http_call_wait(struct http_call *call, const struct http_stream_events *events, void *context)
{
    assert(events->gone != NULL);
    call->events = events;
    call->context = context;
}

bool http_call_resume(struct http_call *call)
{
    assert(call->kept > 0);
    call->kept--;
    return call->carrier->resume(call);
}

void http_stream_begin(struct http_call *call, unsigned status, const char *content_type,
                       const struct http_stream_events *events, void *context)
{
    http_call_wait(call, events, context);
    call->wants_writable = false;
    call->carrier->stream_begin(call, status, content_type);
}

int http_stream_write(struct http_call *call, const void *data, size_t size)
{
    int error = call->carrier->stream_write(call, data, size);

    if (error == DECREE_FULL)
        call->wants_writable = true;
    return error;
}

void http_stream_end(struct http_call *call)
{
    call->events = NULL;
    call->carrier->stream_end(call);
}

void http_stream_break(struct http_call *call)
{
    call->carrier->stream_break(call);
}

const char *http_reason(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } reasons[] = {
        {200, "OK"},
        {204, "No Content"},
        {302, "Found"},
        {304, "Not Modified"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {412, "Precondition Failed"},
        {413, "Payload Too Large"},
        {415, "Unsupported Media Type"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {499, "Client Closed Request"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {502, "Bad Gateway"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {505, "HTTP Version Not Supported"},
    };

    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
        if (reasons[i].status == status)
            return reasons[i].text;
    return "";
}
