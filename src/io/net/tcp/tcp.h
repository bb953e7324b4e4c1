/* SPDX-License-Identifier: MIT */
/* tcp.h -- the transport for clusters: frames of codec.h over TCP, on the two links to each peer of peer_links.h.
 *
 * The connecting side sends a hello, and the accepting side answers with its own hello. After that,
 * the connecting side sends messages. The accepting side sends back only votes and receipts.
 * flush() makes one writev() for each connection.
 *
 * A connection that does not speak the protocol, or speaks it for another cluster, is closed, with
 * one log line. The number of such lines and of open connections is limited, however many unknown
 * programs connect.
 */
#ifndef DECREE_NET_TCP_H
#define DECREE_NET_TCP_H

#include "peer_links.h"

peer_links_open tcp_open;

#endif
