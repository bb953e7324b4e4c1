/* SPDX-License-Identifier: MIT */
/* output.c -- prints lines, JSON and tables on stdout; see output.h. */
#include "output.h"

#include <assert.h>
#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <protobuf-c/protobuf-c.h>

#include "commands.h"
#include "go_quote.h"
#include "message_fields.h"
#include "message_json.h"
#include "table.h"

/* ---- tables ---- */

/*
 * This part prints any message as a table. A list has a row for each element, and a column for each
 * of its values. Any other message has two columns, names and values.
 */

#define HEAD_BYTES 128u

/* Adds a column heading to the table. It turns "CreateRevision" into "CREATE REVISION". */
static void add_head(void *context, const char *name, const char *)
{
    char head[HEAD_BYTES];
    size_t used = 0;

    assert(strlen(name) * 2 < sizeof(head));
    for (const char *at = name; *at != '\0'; at++) {
        if (at > name && isupper((unsigned char)*at) && islower((unsigned char)at[-1]))
            head[used++] = ' ';
        head[used++] = (char)toupper((unsigned char)*at);
    }
    head[used] = '\0';
    table_add(context, "%s", head);
}

/* Adds a value without its quotes, which a table does not need. */
static void add_value(void *context, const char *, const char *value)
{
    size_t size = strlen(value);

    if (size >= 2 && value[0] == '"')
        table_add(context, "%.*s", (int)size - 2, value + 1);
    else
        table_add(context, "%s", value);
}

static void add_pair(void *context, const char *name, const char *value)
{
    table_add(context, "%s", name);
    add_value(context, name, value);
}

static bool is_flat(const ProtobufCMessageDescriptor *descriptor)
{
    for (unsigned i = 0; i < descriptor->n_fields; i++)
        if (descriptor->fields[i].type == PROTOBUF_C_TYPE_MESSAGE ||
            descriptor->fields[i].label == PROTOBUF_C_LABEL_REPEATED)
            return false;
    return true;
}

/* Returns the message's repeated field that can become the rows of a table, or NULL. Such a field
 * is not empty, and its elements are flat messages. */
static const ProtobufCFieldDescriptor *list_of(const ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

        if (field->label == PROTOBUF_C_LABEL_REPEATED && field->type == PROTOBUF_C_TYPE_MESSAGE &&
            *(const size_t *)(const void *)((const uint8_t *)message + field->quantifier_offset) >
                0 &&
            is_flat(field->descriptor))
            return field;
    }
    return NULL;
}

static void gather(struct table *table, const ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *list = list_of(message);
    const uint8_t *at = (const uint8_t *)message;
    ProtobufCMessage *const *elements;
    size_t count;

    if (list == NULL) {
        add_pair(table, "FIELD", "VALUE");
        message_fields_each(message, add_pair, table);
        table->columns = 2;
        return;
    }
    elements = *(ProtobufCMessage *const *const *)(const void *)(at + list->offset);
    count = *(const size_t *)(const void *)(at + list->quantifier_offset);
    message_fields_each(elements[0], add_head, table);
    table->columns = table->count;
    for (size_t i = 0; i < count; i++)
        message_fields_each(elements[i], add_value, table);
}

static void fields_table_print(const ProtobufCMessage *message)
{
    struct table table = {0};

    assert(message != NULL);
    gather(&table, message);
    (void)table_print(&table);
}

/* ---- lines and formats ---- */

void output_line(const void *data, size_t size)
{
    if (size > 0)
        fwrite(data, 1, size, stdout);
    fputc('\n', stdout);
}

static void output_hex(const ProtobufCBinaryData *bytes)
{
    char text[1024 * GO_QUOTE_HEX_BYTES];

    for (size_t i = 0; i < bytes->len;) {
        char *end = text;

        while (i < bytes->len && end < text + sizeof(text))
            end = go_quote_hex(end, bytes->data[i++]);
        fwrite(text, 1, (size_t)(end - text), stdout);
    }
}

void output_bytes_open(const ProtobufCBinaryData *bytes, bool hex)
{
    if (hex)
        output_hex(bytes);
    else if (bytes->len > 0)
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
    struct json_writer json = json_line_begin();

    message_json_put(&json, NULL, message);
    json_line_end(&json);
}

static void output_append(ProtobufCBuffer *, size_t size, const uint8_t *data)
{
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
    struct json_writer json = json_line_begin_object();

    message_json_put(&json, "Header", &response->header->base);
    json_begin_array(&json, "Events");
    for (size_t i = 0; i < response->n_events; i++)
        message_json_put(&json, NULL, &response->events[i]->base);
    json_end_array(&json);
    json_put_signed(&json, "CompactRevision", response->compact_revision);
    json_put_bool(&json, "Canceled", response->canceled);
    json_put_bool(&json, "Created", false);
    json_line_end_object(&json);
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
