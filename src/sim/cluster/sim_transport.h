/* SPDX-License-Identifier: MIT */
/* sim_transport.h -- the transport port of a node in the simulator, through the shipped codec. */
#ifndef DECREE_SIM_TRANSPORT_H
#define DECREE_SIM_TRANSPORT_H

#include "sim_cluster.h"

/* In runs with a roster, each packet ends with the ids of its sender and receiver, which take this
 * many bytes. */
#define SIM_PACKET_IDS_BYTES 8u

/* The functions for the field `transport` of struct sim_node. */
extern const struct transport_ops sim_transport_ops;

/* Passes the message in a packet to the node's engine. Returns false if the packet is for another
 * member. If the packet does not decode, it fails the verdict and returns false. */
bool sim_transport_receive(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size);

#endif
