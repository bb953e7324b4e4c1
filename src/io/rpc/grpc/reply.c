/* SPDX-License-Identifier: MIT */
/* reply.c -- see reply.h. */
#include "reply.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "grpc_parse.h"

void reply_init(struct reply *reply)
{
    assert(reply != NULL);
    *reply = (struct reply){.code = GRPC_UNKNOWN};
}

void reply_release(struct reply *reply)
{
    assert(reply != NULL);
    byte_buffer_release(&reply->body);
    *reply = (struct reply){.code = GRPC_UNKNOWN};
}

static int hex_digit(uint8_t character)
{
    if (character >= '0' && character <= '9')
        return character - '0';
    if (character >= 'A' && character <= 'F')
        return character - 'A' + 10;
    if (character >= 'a' && character <= 'f')
        return character - 'a' + 10;
    return -1;
}

/* Decodes the percent-encoding of grpc-message. An invalid escape is kept as it is. */
static void decode_text(char text[REPLY_TEXT_BYTES], const uint8_t *value, size_t size)
{
    size_t length = 0;

    for (size_t i = 0; i < size && length + 1 < REPLY_TEXT_BYTES; i++) {
        int high = value[i] == '%' && i + 2 < size ? hex_digit(value[i + 1]) : -1;
        int low = high >= 0 ? hex_digit(value[i + 2]) : -1;

        if (low >= 0) {
            text[length++] = (char)(high * 16 + low);
            i += 2;
        } else {
            text[length++] = (char)value[i];
        }
    }
    text[length] = '\0';
}

void reply_header(struct reply *reply, const uint8_t *name, size_t name_size, const uint8_t *value,
                  size_t value_size)
{
    char number[8] = "";

    assert(reply != NULL);
    if (value_size < sizeof(number))
        memcpy(number, value, value_size);
    if (bytes_are(name, name_size, ":status")) {
        reply->http_status = (unsigned)strtoul(number, NULL, 10);
    } else if (bytes_are(name, name_size, "grpc-status")) {
        reply->has_status = true;
        reply->code = grpc_status_parse(number);
    } else if (bytes_are(name, name_size, "grpc-message")) {
        decode_text(reply->text, value, value_size);
    } else if (bytes_are(name, name_size, GRPC_HINT_HEADER)) {
        decode_text(reply->hint, value, value_size);
    }
}

void reply_data(struct reply *reply, const uint8_t *data, size_t size)
{
    assert(reply->body.size <= REPLY_BYTES_MAX);
    assert(data != NULL || size == 0);
    if (reply->too_large || reply->body.failed || size == 0)
        return;
    if (size > REPLY_BYTES_MAX - reply->body.size) {
        reply->too_large = true;
        return;
    }
    byte_buffer_append(&reply->body, data, size);
}

void reply_fail(struct reply *reply, enum grpc_status code, const char *text)
{
    assert(code != GRPC_OK);
    assert(text != NULL);
    reply->code = code;
    snprintf(reply->text, sizeof(reply->text), "%s", text);
}

const uint8_t *reply_next_message(const struct reply *reply, size_t at, size_t *ret_size)
{
    uint32_t size;

    assert(at <= reply->body.size);
    if (reply->body.size - at < REPLY_HEAD_BYTES || reply->body.data[at] != 0)
        return NULL;
    size = grpc_prefix_length(reply->body.data + at);
    if (reply->body.size - at - REPLY_HEAD_BYTES < size)
        return NULL;
    *ret_size = size;
    return reply->body.data + at + REPLY_HEAD_BYTES;
}

void reply_drop(struct reply *reply, size_t size)
{
    assert(size <= reply->body.size);
    if (size == 0)
        return;
    memmove(reply->body.data, reply->body.data + size, reply->body.size - size);
    reply->body.size -= size;
}

static bool is_one_message(const struct reply *reply)
{
    size_t size;

    return reply_next_message(reply, 0, &size) != NULL &&
           size == reply->body.size - REPLY_HEAD_BYTES;
}

void reply_finish(struct reply *reply, bool is_stream)
{
    char text[64];

    if (!reply->has_status) {
        snprintf(text, sizeof(text), "the answer is not gRPC; its HTTP status is %u",
                 reply->http_status);
        reply_fail(reply, grpc_status_of_http(reply->http_status),
                   reply->http_status > 200 ? text : "the answer has ended without a gRPC status");
        if (reply->http_status == 413)
            snprintf(reply->hint, sizeof(reply->hint),
                     "The request is too large for a proxy. In nginx, raise client_max_body_size.");
    } else if (reply->code != GRPC_OK) {
        return;
    } else if (reply->too_large) {
        reply_fail(reply, GRPC_RESOURCE_EXHAUSTED, "the answer is larger than 2 GiB");
    } else if (reply->body.failed) {
        reply_fail(reply, GRPC_RESOURCE_EXHAUSTED, "out of memory for the answer");
    } else if (is_stream && reply->body.size > 0) {
        reply_fail(reply, GRPC_INTERNAL, "the answer ends within a message");
    } else if (!is_stream && !is_one_message(reply)) {
        reply_fail(reply, GRPC_INTERNAL, "the answer must have exactly one uncompressed message");
    }
}

const uint8_t *reply_message(const struct reply *reply, size_t *ret_size)
{
    assert(reply->code == GRPC_OK);
    assert(reply->body.size >= REPLY_HEAD_BYTES);
    *ret_size = reply->body.size - REPLY_HEAD_BYTES;
    return reply->body.data + REPLY_HEAD_BYTES;
}
