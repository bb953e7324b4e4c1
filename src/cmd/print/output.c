/* SPDX-License-Identifier: MIT */
/* output.c -- lines, JSON and tables on stdout. */
#include "output.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "commands.h"
#include "fields_table.h"
#include "message_fields.h"
#include "message_json.h"

void output_line(const void *data, size_t size)
{
    if (size > 0)
        fwrite(data, 1, size, stdout);
    fputc('\n', stdout);
}

void output_bytes_open(const ProtobufCBinaryData *bytes, bool hex)
{
    for (size_t i = 0; hex && i < bytes->len; i++)
        printf("\\x%02x", bytes->data[i]);
    if (!hex && bytes->len > 0)
        fwrite(bytes->data, 1, bytes->len, stdout);
}

void output_bytes(const ProtobufCBinaryData *bytes, bool hex)
{
    output_bytes_open(bytes, hex);
    fputc('\n', stdout);
}

void output_pair(const Mvccpb__KeyValue *pair, bool hex)
{
    if (pair == NULL)
        return;
    output_bytes(&pair->key, hex);
    output_bytes(&pair->value, hex);
}

void output_json(const ProtobufCMessage *message)
{
    message_json_print(stdout, message);
    fputc('\n', stdout);
}

void output_json_open(const ProtobufCMessage *message)
{
    char *text = NULL;
    size_t size = 0;
    FILE *stream = message != NULL ? open_memstream(&text, &size) : NULL;

    if (stream != NULL) {
        message_json_print(stream, message);
        fclose(stream);
    }
    if (text != NULL && size > 2)
        printf("%.*s,", (int)size - 1, text);
    else
        putchar('{');
    free(text);
}

static void output_append(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    (void)buffer;
    if (size > 0)
        fwrite(data, 1, size, stdout);
}

bool output_answer(enum output_format format, const ProtobufCMessage *message)
{
    switch (format) {
    case OUTPUT_DEFAULT:
    case OUTPUT_SIMPLE:
        return false;
    case OUTPUT_JSON:
        output_json(message);
        return true;
    case OUTPUT_FIELDS:
        message_fields_print(stdout, message);
        return true;
    case OUTPUT_PROTOBUF:
        protobuf_c_message_pack_to_buffer(message, &(ProtobufCBuffer){output_append});
        return true;
    case OUTPUT_TABLE:
        fields_table_print(message);
        return true;
    }
    return false;
}

static void print_watch_fields(const Etcdserverpb__WatchResponse *response)
{
    message_fields_print(stdout, &response->header->base);
    for (size_t i = 0; i < response->n_events; i++)
        message_fields_print(stdout, &response->events[i]->base);
}

static void print_watch_json(const Etcdserverpb__WatchResponse *response)
{
    printf("{\"Header\":");
    message_json_print(stdout, &response->header->base);
    printf(",\"Events\":[");
    for (size_t i = 0; i < response->n_events; i++) {
        if (i > 0)
            putchar(',');
        message_json_print(stdout, &response->events[i]->base);
    }
    printf("],\"CompactRevision\":%lld,\"Canceled\":%s,\"Created\":false}\n",
           (long long)response->compact_revision, response->canceled ? "true" : "false");
}

bool output_watch(enum output_format format, const Etcdserverpb__WatchResponse *response)
{
    Etcdserverpb__WatchResponse shown = *response;

    assert(response->header != NULL);
    shown.watch_id = 0; /* etcdctl omits it */
    if (format == OUTPUT_JSON)
        print_watch_json(response);
    else if (format == OUTPUT_FIELDS)
        print_watch_fields(response);
    else
        return output_answer(format, &shown.base);
    return true;
}
