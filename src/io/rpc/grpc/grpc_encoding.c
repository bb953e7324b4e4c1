/* SPDX-License-Identifier: MIT */
/* grpc_encoding.c -- compressed requests. Answers are never compressed.
 *
 * A message may grow a thousandfold. So it is inflated only when its call is admitted and has its turn, and the
 * limits of size, memory and work in a turn apply to the inflated bytes.
 */
#include "grpc_inside.h"

#include <assert.h>
#include <stdio.h>

#include <decree/error.h>

#include "grpc_parse.h"

bool grpc_encoding_check(struct grpc_call *call)
{
    if (call->encoding == GRPC_ENCODING_IDENTITY)
        grpc_fail(call, GRPC_INTERNAL, "grpc: compressed flag set with identity or empty encoding");
    else if (call->encoding == GRPC_ENCODING_UNSUPPORTED)
        grpc_fail(call, GRPC_UNIMPLEMENTED, "grpc: this grpc-encoding is not supported");
    return call->encoding == GRPC_ENCODING_DEFLATED;
}

static void grpc_fail_inflating(struct grpc_call *call, int error)
{
    char text[96];

    if (error == DECREE_TOO_LARGE) {
        (void)snprintf(text, sizeof(text),
                       "grpc: received message after decompression larger than max %u",
                       call->server->options.message_bytes_max);
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, text);
    } else if (error == DECREE_NOMEM) {
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for a request of this size");
    } else {
        grpc_fail(call, GRPC_INTERNAL, "grpc: failed to decompress the received message");
    }
}

bool grpc_inflate(struct grpc_call *call, size_t at, struct byte_buffer *plain)
{
    const struct grpc_options *options = &call->server->options;
    const uint8_t *prefix = call->stream.in.data + at;
    uint32_t size = grpc_prefix_length(prefix);
    int error;

    assert(call->encoding == GRPC_ENCODING_DEFLATED);
    assert(plain->size == 0);
    byte_buffer_append(plain, prefix, GRPC_PREFIX_BYTES);
    error = options->inflate(plain, prefix + GRPC_PREFIX_BYTES, size, options->message_bytes_max);
    http2_charge(&call->stream, size + plain->size);
    if (error != 0) {
        byte_buffer_release(plain);
        grpc_fail_inflating(call, error);
        return false;
    }
    grpc_prefix_write(plain->data, (uint32_t)(plain->size - GRPC_PREFIX_BYTES));
    return true;
}

bool grpc_inflate_request(struct grpc_call *call)
{
    struct byte_buffer plain = {0};
    bool has_room;

    if (!http2_may_inflate(&call->stream)) {
        call->was_full = true;
        return false;
    }
    if (!grpc_inflate(call, 0, &plain))
        return false;
    grpc_wipe_request(call); /* both forms may hold a password */
    has_room = http2_replace_request(&call->stream, plain.data, plain.size);
    explicit_bzero(plain.data, plain.size);
    byte_buffer_release(&plain);
    if (!has_room)
        grpc_fail_inflating(call, DECREE_NOMEM);
    return has_room;
}
