/* SPDX-License-Identifier: MIT */
/* etcd_wire.h -- the messages of simulated clients. They write requests by hand, and read responses with protobuf-c,
 * so they share no encoder with the services. */
#ifndef DECREE_SIM_ETCD_WIRE_H
#define DECREE_SIM_ETCD_WIRE_H

#include "model_op.h"
#include "rpc.pb-c.h"

/* All users have this password. */
#define PB_PASSWORD "secret"

/* These append fields to a message. Zero and empty ones are left out. */
void pb_number(struct byte_buffer *out, unsigned field, int64_t number);
void pb_string(struct byte_buffer *out, unsigned field, const char *string);
void pb_range(struct byte_buffer *out, unsigned field, const char *key, const char *end);

/* Wraps the bytes from this offset to the end in a field. */
void pb_wrap(struct byte_buffer *out, unsigned field, size_t from);

/* Writes the request for an op. Returns the path of its method. */
const char *pb_request(struct byte_buffer *out, const struct model_op *op, bool is_serializable);

/* Turns the messages of a RangeStream, one behind the other, into a single RangeResponse. */
void pb_join_chunks(struct byte_buffer *chunks);

/* Decodes a message into memory from `heap`. Returns NULL if it is malformed. */
void *pb_read(struct model_heap *heap, const ProtobufCMessageDescriptor *descriptor,
              const uint8_t *message, size_t size);

/* Converts a pair of the API to the model's form. If `pair` is NULL, the result's key is NULL. */
struct model_pair pb_pair(struct model_heap *heap, const Mvccpb__KeyValue *pair);

/* Appends the response to `text`, in the form in which the model writes its results. */
void pb_add_result(struct byte_buffer *text, struct model_heap *heap, const struct model_op *op,
                   const uint8_t *message, size_t size);

#endif
