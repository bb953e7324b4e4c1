/* SPDX-License-Identifier: MIT */
/* http_transport.h -- the transport that sends JSON over HTTP/1.1. It suits proxies, and people who
 * want to read the messages.
 *
 *     POST /handle     a message, or a list of messages     200 {}     taken
 *                                                           400        no JSON, an invalid field, an unknown type
 *                                                           403        the sender is no member
 *                                                           409        another cluster, or another receiver
 *     GET /value       (only with a value source)           200        the value's bytes
 *                                                           503        not chosen yet
 *
 * Answers other than 200 have the reason as text/plain. The Content-Type of a request does not matter. A message is the
 * JSON form of decree.v1.Message in proto/decree.proto:
 *
 *     {"cluster_id":"1311768467463790320","sender":2,"receiver":1,
 *      "paxos":{"type":"HEARTBEAT","round":"17","decided":"4"}}
 *
 * The messages that one flush sends to a peer travel as one list, unless they are large. The peer takes all messages
 * of a list, in order, or none. Calls are pipelined on one connection, so messages keep their order.
 */
#ifndef DECREE_NET_HTTP_TRANSPORT_H
#define DECREE_NET_HTTP_TRANSPORT_H

#include "call_transport.h"

peer_links_open http_transport_open;

#endif
