/* SPDX-License-Identifier: MIT */
/* pieces_0_6.h -- translates the stream of a checkpoint for a peer of PROTOCOL_0_6.
 *
 * Such a peer has two messages of its own for it, which count in bytes: MEMBER_CHECKPOINT and
 * MEMBER_CHECKPOINT_ASK. An engine without a roster gets no greetings, so it sends these to all peers.
 */
#ifndef DECREE_MEMBER_PIECES_0_6_H
#define DECREE_MEMBER_PIECES_0_6_H

#include "peers.h"

/* Replaces a message by its older form, if it has one and the peer needs that. `peer` may be NULL.
 * Without memory the piece is empty, and the peer drops it. */
static inline void pieces_0_6_write(const struct peer *peer, struct member_message *message)
{
    struct decree_value *bytes = message->value;
    struct stream_message stream;

    if (message->type != MEMBER_STREAM ||
        (peer != nullptr && peer->greeting.protocol > PROTOCOL_0_6) ||
        !stream_decode(bytes, &stream) || !stream.is_checkpoint)
        return;
    if (stream.kind == STREAM_PIECE) {
        message->type = MEMBER_CHECKPOINT;
        message->value = decree_value_copy(stream.body, (uint32_t)stream.size);
        message->u.piece = (struct piece_place){stream.making, stream.number,
                                                stream.index * PIECE_BYTES};
    } else {
        message->type = MEMBER_CHECKPOINT_ASK;
        message->value = nullptr;
        message->u.piece_ask = (struct piece_ask){stream.making, stream.index * PIECE_BYTES,
                                                  (uint32_t)(stream.number - stream.index)};
    }
    decree_value_unref(bytes);
}

/* Returns false if the message is not in an older form. *ret_stream borrows its body. */
static inline bool pieces_0_6_read(const struct member_message *message,
                                   struct stream_message *ret_stream)
{
    const struct piece_place *piece = &message->u.piece;
    const struct piece_ask *ask = &message->u.piece_ask;

    if (message->type == MEMBER_CHECKPOINT && message->value != nullptr &&
        piece->offset % PIECE_BYTES == 0)
        *ret_stream = (struct stream_message){.kind = STREAM_PIECE,
                                              .is_checkpoint = true,
                                              .making = piece->digest,
                                              .index = piece->offset / PIECE_BYTES,
                                              .number = piece->bytes,
                                              .body = message->value->data,
                                              .size = message->value->size};
    else if (message->type == MEMBER_CHECKPOINT_ASK)
        *ret_stream = (struct stream_message){.kind = STREAM_ASK,
                                              .is_checkpoint = true,
                                              .making = ask->digest,
                                              .index = ask->offset / PIECE_BYTES,
                                              .number = ask->offset / PIECE_BYTES + ask->count};
    else
        return false;
    return true;
}

#endif
