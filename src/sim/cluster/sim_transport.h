/* SPDX-License-Identifier: MIT */
/* sim_transport.h -- implements struct transport for a simulated node. Its messages pass through
 * the shipped encoder and decoder. */
#ifndef DECREE_SIM_TRANSPORT_H
#define DECREE_SIM_TRANSPORT_H

#include "sim_cluster.h"

/* With the option `roster`, a node may run different members over time. Each packet then ends with
 * the member ids of its sender and receiver, which take this many bytes. */
#define SIM_PACKET_IDS_BYTES 8u

/* The functions for the field `transport` of struct sim_node. */
extern const struct transport_ops sim_transport_ops;

/* Passes the message in a packet to the node's engine. Returns false if the packet is for another
 * member. If the packet does not decode, it fails the verdict and returns false. */
bool sim_transport_receive(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size);

#endif
