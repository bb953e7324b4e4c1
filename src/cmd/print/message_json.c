/* SPDX-License-Identifier: MIT */
/* message_json.c -- prints protobuf messages as JSON, in etcdctl's style. */
#include "message_json.h"

#include <assert.h>
#include <stdlib.h>

#include "commands.h"
#include "protobuf_json.h"
#include "rpc.pb-c.h"

static const struct protobuf_json_style etcdctl_style = {
    .plain_numbers = true,
    .escapes_html = true,
    .wrapped = &etcdserverpb__response_op__descriptor,
    .wrapper = "Response",
    .keeps_wrapped_names = true,
};

/* Prints a value as JSON. The process exits if memory runs out, so that a partial answer cannot
 * pass for a whole one. */
static void message_json_print_value(FILE *stream, ProtobufCType type, const void *value,
                                     const struct protobuf_json_style *style)
{
    if (protobuf_json_print(stream, type, value, style) == 0)
        return;
    fprintf(stderr, "decree: out of memory for the answer in JSON\n");
    exit(EXIT_FAILED);
}

void message_json_print(FILE *stream, const ProtobufCMessage *message)
{
    assert(message != NULL);
    message_json_print_value(stream, PROTOBUF_C_TYPE_MESSAGE, &message, &etcdctl_style);
}

void message_json_print_native(FILE *stream, const ProtobufCMessage *message)
{
    struct protobuf_json_style style = etcdctl_style;

    style.keeps_wrapped_names = false;
    message_json_print_value(stream, PROTOBUF_C_TYPE_MESSAGE, &message, &style);
}

void string_json_print(FILE *stream, const char *text)
{
    assert(text != NULL);
    message_json_print_value(stream, PROTOBUF_C_TYPE_STRING, &text, &etcdctl_style);
}

void bytes_json_print(FILE *stream, const ProtobufCBinaryData *bytes)
{
    message_json_print_value(stream, PROTOBUF_C_TYPE_BYTES, bytes, &etcdctl_style);
}
