/* SPDX-License-Identifier: MIT */
/* http2_web_head.c -- builds a request from header fields, which are untrusted and not checked yet.
 *
 *     call.head:  method NUL  path NUL  name NUL value NUL ... NUL
 *
 * The :authority field is stored as the first header, under the name "host". It thus takes precedence over a
 * real Host header. HTTP/2 may split the cookie header; its parts are joined (RFC 9113, 8.2.3).
 */
#include <string.h>

#include "http2_web.h"

/* A number with this many digits cannot overflow 64 bits. */
#define LENGTH_DIGITS_MAX 18u

static bool name_is(nghttp2_vec name, const char *word)
{
    return name.len == strlen(word) && memcmp(name.base, word, name.len) == 0;
}

static void append_text(struct byte_buffer *out, nghttp2_vec text)
{
    byte_buffer_append(out, text.base, text.len);
    byte_buffer_append(out, "", 1);
}

static nghttp2_vec text_of(const struct byte_buffer *buffer)
{
    return (nghttp2_vec){buffer->data, buffer->size};
}

static nghttp2_vec method_of(const struct http2_web_head *head)
{
    return (nghttp2_vec){(uint8_t *)(uintptr_t)head->method, head->method_size};
}

static void head_add_pseudo(struct http2_web_head *head, nghttp2_vec name, nghttp2_vec value)
{
    if (head->fields.size > 0 || head->cookies.size > 0) {
        head->fault = "pseudo-headers must come before the other headers";
    } else if (!head->has_method && name_is(name, ":method")) {
        head->has_method = true;
        head->method_size = value.len <= sizeof(head->method) ? value.len : 0;
        memcpy(head->method, value.base, head->method_size);
    } else if (!head->has_path && name_is(name, ":path")) {
        head->has_path = true;
        byte_buffer_append(&head->path, value.base, value.len);
    } else if (!head->has_authority && name_is(name, ":authority")) {
        head->has_authority = true;
        byte_buffer_append(&head->authority, value.base, value.len);
    } else if (!name_is(name, ":scheme")) {
        head->fault = "a pseudo-header is unknown or repeated";
    }
}

static void head_add_regular(struct http2_web_head *head, nghttp2_vec name, nghttp2_vec value)
{
    if (!head->has_path) {
        head->fault = ":path must come before the other headers";
    } else if (!nghttp2_check_header_name(name.base, name.len) ||
               !nghttp2_check_header_value(value.base, value.len)) {
        head->fault = "a header has a character that HTTP/2 forbids";
    } else if (name_is(name, "cookie")) {
        if (head->cookies.size > 0)
            byte_buffer_append(&head->cookies, "; ", 2);
        byte_buffer_append(&head->cookies, value.base, value.len);
    } else {
        append_text(&head->fields, name);
        append_text(&head->fields, value);
    }
}

void http2_web_head_add(struct http2_web_head *head, nghttp2_vec name, nghttp2_vec value)
{
    if (name.len > 0 && name.base[0] == ':')
        head_add_pseudo(head, name, value);
    else
        head_add_regular(head, name, value);
}

static bool pseudo_is_valid(nghttp2_vec text, int (*check)(const uint8_t *, size_t))
{
    return text.len > 0 && check(text.base, text.len);
}

static void head_write(const struct http2_web_head *head, struct byte_buffer *out)
{
    append_text(out, method_of(head));
    append_text(out, text_of(&head->path));
    if (head->has_authority) {
        byte_buffer_append(out, "host", sizeof("host"));
        append_text(out, text_of(&head->authority));
    }
    if (head->cookies.size > 0) {
        byte_buffer_append(out, "cookie", sizeof("cookie"));
        append_text(out, text_of(&head->cookies));
    }
    append_text(out, text_of(&head->fields));
}

static const char *read_body_size(struct http2_web_call *call)
{
    const char *text = http_call_header(&call->shared, "content-length");
    size_t digits;

    call->body_size = HTTP_SIZE_UNKNOWN;
    if (text == NULL)
        return NULL;
    digits = strspn(text, "0123456789");
    if (digits == 0 || digits > LENGTH_DIGITS_MAX || text[digits] != '\0')
        return "content-length is not a valid number";
    call->body_size = strtoull(text, NULL, 10);
    return NULL;
}

const char *http2_web_head_finish(const struct http2_web_head *head, struct http2_web_call *call)
{
    char *method, *url;

    call->head.failed = head->path.failed || head->authority.failed || head->fields.failed ||
                        head->cookies.failed;
    if (call->head.failed)
        return "out of memory";
    if (!pseudo_is_valid(method_of(head), nghttp2_check_method) ||
        !pseudo_is_valid(text_of(&head->path), nghttp2_check_path))
        return "a request must have a valid :method and :path";
    if (head->has_authority &&
        !pseudo_is_valid(text_of(&head->authority), nghttp2_check_header_value))
        return ":authority is not valid";
    head_write(head, &call->head);
    if (call->head.failed)
        return "out of memory";
    method = (char *)call->head.data;
    url = method + strlen(method) + 1;
    call->shared.headers = url + strlen(url) + 1;
    http_call_set_target(&call->shared, method, url);
    return head->fault != NULL ? head->fault : read_body_size(call);
}

void http2_web_head_release(struct http2_web_head *head)
{
    if (head->has_path) {
        if (head->fields.size > 0)
            explicit_bzero(head->fields.data,
                           head->fields.size); /* the headers may contain a token */
        byte_buffer_release(&head->fields);
        byte_buffer_release(&head->cookies);
        byte_buffer_release(&head->path);
    }
    if (head->has_authority)
        byte_buffer_release(&head->authority);
    head->has_method = head->has_path = head->has_authority = false;
    head->method_size = 0;
    head->fault = NULL;
}

void http2_web_head_forget(struct http2_web_call *call)
{
    if (call->head.size > 0)
        explicit_bzero(call->head.data, call->head.size); /* the headers may contain a token */
    byte_buffer_release(&call->head);
}
