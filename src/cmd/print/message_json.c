/* SPDX-License-Identifier: MIT */
/* message_json.c -- prints JSON in etcdctl's style; see message_json.h. */
#include "message_json.h"

#include <stdlib.h>

#include "commands.h"
#include "protobuf_json.h"
#include "rpc.pb-c.h"

static const struct protobuf_json_style etcdctl_style = {
    .plain_numbers = true,
    .wrapped = &etcdserverpb__response_op__descriptor,
    .wrapper = "Response",
    .keeps_wrapped_names = true,
};

struct json_writer json_line_begin(void)
{
    return (struct json_writer){.stream = stdout, .escapes_more = true};
}

void json_line_end(struct json_writer *json)
{
    if (json->text.failed) {
        fprintf(stderr, "decree: out of memory for the answer in JSON\n");
        exit(EXIT_FAILED);
    }
    json_flush(json);
    putchar('\n');
    byte_buffer_release(&json->text);
}

struct json_writer json_line_begin_object(void)
{
    struct json_writer json = json_line_begin();

    json_begin_object(&json, nullptr);
    return json;
}

void json_line_end_object(struct json_writer *json)
{
    json_end_object(json);
    json_line_end(json);
}

void message_json_put(struct json_writer *json, const char *name, const ProtobufCMessage *message)
{
    protobuf_json_put(json, name, message, &etcdctl_style);
}

void message_json_put_native(struct json_writer *json, const ProtobufCMessage *message)
{
    struct protobuf_json_style style = etcdctl_style;

    style.keeps_wrapped_names = false;
    protobuf_json_put(json, nullptr, message, &style);
}

void message_json_put_fields(struct json_writer *json, const ProtobufCMessage *message)
{
    protobuf_json_put_fields(json, message, &etcdctl_style);
}
