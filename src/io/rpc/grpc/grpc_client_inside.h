/* SPDX-License-Identifier: MIT */
/* grpc_client_inside.h -- shared by the two files of the gRPC client, and included by no other.
 *
 *     grpc_client.c       the connection: bytes to and from nghttp2
 *     grpc_client_call.c  calls, and what nghttp2 reports of them
 */
#ifndef DECREE_RPC_GRPC_CLIENT_INSIDE_H
#define DECREE_RPC_GRPC_CLIENT_INSIDE_H

#include <nghttp2/nghttp2.h>

#include "client_socket.h"
#include "grpc_client.h"

#define GRPC_CLIENT_WINDOW_BYTES (16 * 1024 * 1024)

struct grpc_client {
    struct client_socket socket; /* awake while nghttp2 may have something to send */
    struct grpc_client_sink sink;
    nghttp2_session *session; /* NULL: not connected yet */
    struct list_link calls;
    bool is_ready;  /* the server has sent its SETTINGS */
    bool is_silent; /* since the last ping */
};

/* grpc_client.c */
void grpc_client_note_unsent(struct grpc_client *client);

/* grpc_client_call.c */
void grpc_client_set_callbacks(nghttp2_session_callbacks *callbacks);
void grpc_client_report_room(struct grpc_client *client); /* to streams that wait for it */
void grpc_client_fail_calls(struct grpc_client *client);  /* the connection has ended */

#endif
