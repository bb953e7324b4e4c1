/* SPDX-License-Identifier: MIT */
/* message_fields.h -- prints a message in etcdctl's format `-w fields`: one value on each line,
 * with Go's names.
 *
 *     "Revision" : 7
 *     "Key" : "city"
 *
 * Bytes and strings are quoted as with Go's %q. Zero values are printed too, but an absent message
 * and an empty error are left out. The names in a previous key-value pair begin with "Prev".
 */
#ifndef DECREE_CMD_MESSAGE_FIELDS_H
#define DECREE_CMD_MESSAGE_FIELDS_H

#include <stdio.h>

#include <protobuf-c/protobuf-c.h>

/* Is called for each value of a message. `name` and `value` are borrowed for the call. */
typedef void message_field(void *context, const char *name, const char *value);

void message_fields_each(const ProtobufCMessage *message, message_field *tell, void *context);

void message_fields_print(FILE *stream, const ProtobufCMessage *message);

#endif
