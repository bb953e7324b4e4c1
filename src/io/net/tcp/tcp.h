/* SPDX-License-Identifier: MIT */
/* tcp.h -- the transport for clusters: frames of codec.h over TCP, on the two links to each peer of peer_links.h.
 *
 * The connecting side sends a hello, the accepting side answers with its own, and then sends only votes and receipts;
 * the connecting side goes on with messages. flush() makes one writev() for each connection.
 *
 * A connection that does not speak the protocol, or speaks it for another cluster, is closed, with one log line. The
 * number of such lines and of open connections is bounded, however many strangers come.
 */
#ifndef DECREE_NET_TCP_H
#define DECREE_NET_TCP_H

#include "peer_links.h"

peer_links_open tcp_open;

#endif
