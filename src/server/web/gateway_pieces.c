/* SPDX-License-Identifier: MIT */
/* gateway_pieces.c -- converts a message to JSON while its method sends it in pieces, and writes
 * each piece at once. */
#include <assert.h>

#include <decree/error.h>

#include "gateway_inside.h"

static void gateway_convert_piece(struct gateway_pieces *pieces, struct gateway *gateway,
                                  const struct grpc_piece *piece)
{
    static const char LINE_HEAD[] = "{\"result\":";

    if (piece->at == 0 && pieces->is_line)
        byte_buffer_append(&pieces->text, LINE_HEAD, sizeof(LINE_HEAD) - 1);
    if (piece->at == 0)
        json_pieces_begin(&pieces->json, pieces->output, piece->message_bytes, &pieces->text);
    json_pieces_add(&pieces->json, piece->data, piece->size, &gateway->arena, &pieces->text);
    if (piece->at + piece->size == piece->message_bytes && pieces->is_line)
        byte_buffer_append(&pieces->text, "}\n", 2);
}

/* If the write fails with FULL, the caller passes the same piece again later. The piece's JSON
 * is kept meanwhile, so that it is not converted twice. */
int gateway_pieces_write(struct gateway_pieces *pieces, struct gateway *gateway,
                         struct http_call *call, const struct grpc_piece *piece)
{
    int error;

    assert(pieces->output != NULL);
    if (pieces->text.size == 0)
        gateway_convert_piece(pieces, gateway, piece);
    pieces->is_unfinished = true;
    if (pieces->text.failed)
        return DECREE_NOMEM;
    error = pieces->text.size == 0 ? 0
                                   : http_stream_write(call, pieces->text.data, pieces->text.size);
    if (error != 0)
        return error;
    pieces->text.size = 0;
    if (piece->at + piece->size == piece->message_bytes)
        gateway_pieces_release(pieces);
    return 0;
}

void gateway_pieces_release(struct gateway_pieces *pieces)
{
    json_pieces_release(&pieces->json);
    byte_buffer_release(&pieces->text);
    pieces->is_unfinished = false;
}
