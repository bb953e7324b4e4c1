/* SPDX-License-Identifier: MIT */
/* call_transport.h -- the part that the transports http and grpc share. Both send messages as
 * remote calls.
 *
 *     node A                                     node B
 *     link ---- call: messages of A ----------> server -> sink
 *          <--- answer: taken, or a fault -----
 *
 * The receiver answers a call at once, with an empty answer. Any protocol messages in reply are
 * separate calls from node B. Faults are logged. A link may have several calls under way, up to a
 * limit in bytes. peer_links.h describes the links.
 *
 * A member's port accepts calls over both HTTP/1.1 and gRPC, although the member sends with only
 * one of them. So members with http and with grpc understand each other, and curl can call either.
 *
 * A message is accepted if it is well-formed, has the right cluster id, comes from a member, and is
 * for this node. Otherwise the whole call fails with the reason, and none of its messages is
 * delivered.
 */
#ifndef DECREE_NET_CALL_TRANSPORT_H
#define DECREE_NET_CALL_TRANSPORT_H

#include "peer_links.h"

#endif
