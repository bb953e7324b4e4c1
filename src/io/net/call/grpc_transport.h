/* SPDX-License-Identifier: MIT */
/* grpc_transport.h -- the transport for service meshes and other languages: decree.v1.Peer/Handle over HTTP/2, in clear
 * text with prior knowledge.
 *
 *     decree.v1.Peer/Handle       OK                     taken
 *                                 INVALID_ARGUMENT       an unknown type
 *                                 PERMISSION_DENIED      the sender is no member
 *                                 FAILED_PRECONDITION    another cluster, or another receiver
 *     decree.v1.Synod/GetValue    (only with a value source) OK, or UNAVAILABLE: not chosen yet
 *
 * The messages are those of proto/decree.proto. Each message is one call, and many calls are under way on one
 * connection. HTTP/2 would mix the bytes of a large message with those of later ones, so a large message is sent alone,
 * and messages keep their order.
 */
#ifndef DECREE_NET_GRPC_TRANSPORT_H
#define DECREE_NET_GRPC_TRANSPORT_H

#include "call_transport.h"

peer_links_open grpc_transport_open;

#endif
