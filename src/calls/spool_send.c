/* SPDX-License-Identifier: MIT */
/* spool_send.c -- gives the bytes of a spool to a call, as far as that has room; see spool.h. */
#include "spool.h"

#include <assert.h>

#include <decree/error.h>

#include "arithmetic.h"

/* One call of spool_send() sends at most this many blocks. */
#define BLOCKS_PER_CALL 32u

/* Sends as much of the first block as the call has room for. */
static int spool_send_piece(struct spool *spool, struct grpc_call *call, size_t message_bytes)
{
    size_t left;
    const uint8_t *data = spool_front(spool, &left);
    size_t room = spool->refused > 0 ? spool->refused
                  : call->opened     ? grpc_stream_room(call)
                                     : left;
    const struct grpc_piece piece = {data, (size_t)min_u64(left, room), spool->sent, message_bytes};
    int error;

    if (room == 0) {
        grpc_stream_await_room(call);
        return DECREE_FULL;
    }
    error = grpc_send_piece(call, &piece);
    spool->refused = error != 0 && call->is_local ? (uint16_t)piece.size : 0;
    if (error == 0)
        spool_advance(spool, piece.size);
    return error;
}

int spool_send(struct spool *spool, struct grpc_call *call, size_t message_bytes)
{
    if (spool->failed)
        return DECREE_NOMEM;
    assert(spool->size <= message_bytes);
    for (unsigned i = 0; i < BLOCKS_PER_CALL && spool->first != NULL; i++) {
        int error = spool_send_piece(spool, call, message_bytes);

        if (error != 0)
            return error;
    }
    return spool->first != NULL;
}
