/* SPDX-License-Identifier: MIT */
/* call_transport.h -- the part that the transports http and grpc share. Both send messages as
 * remote calls.
 *
 *     node A                                     node B
 *     link ---- call: messages of A ----------> server -> sink
 *          <--- answer: taken, or a fault -----
 *
 * A call is answered at once and without content; the messages that follow from it come as calls from node B. Faults
 * are logged. Several calls of a link are under way at a time, up to a number of bytes; see peer_links.h for the rest.
 *
 * The port of a member takes calls of both kinds, over HTTP/1.1 and over gRPC; the transport's own calls are of one
 * kind. So members with http and with grpc understand each other, and curl can call either.
 *
 * A message is taken if its cluster id is right, its sender a member, and its receiver this node. Otherwise, and if it
 * is malformed, the call fails with the reason, and no message of it is taken.
 */
#ifndef DECREE_NET_CALL_TRANSPORT_H
#define DECREE_NET_CALL_TRANSPORT_H

#include "peer_links.h"

#endif
