/* SPDX-License-Identifier: MIT */
/* peer_proto.h -- converts between the messages of base/port/peer_message.h and those of proto/decree.proto.
 *
 *     send:     wrap   -> protobuf or JSON -> wire
 *     receive:  wire -> protobuf or JSON ->  unwrap -> judge -> sink
 *
 * Unwrapped messages are checked like the frames of codec.h: a message with an unknown type or protocol, or above the
 * bounds, is refused whole.
 */
#ifndef DECREE_NET_PEER_PROTO_H
#define DECREE_NET_PEER_PROTO_H

#include "arena.h"
#include "decree.pb-c.h"
#include "peer_message.h"

/* Makes the protobuf form, in the arena. It borrows the values and the key of message. Returns NULL when out of
 * memory, or if message has more pvalues than a frame may have. */
Decree__V1__Message *peer_proto_wrap(struct arena *arena, uint64_t cluster_id,
                                     const struct peer_message *message);

/* Converts a message from the protobuf form into *ret_decoded. The result has its pvalues in the
 * arena, and borrows the key of `message`. Each value has its own memory and one reference,
 * which peer_proto_drop() drops. Returns NULL on success. On failure it returns a static error
 * text, and there is nothing to drop. */
const char *peer_proto_unwrap(struct arena *arena, const Decree__V1__Message *message,
                              struct peer_letter *ret_decoded);
void peer_proto_drop(const struct peer_letter *decoded);

#endif
