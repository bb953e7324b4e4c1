/* SPDX-License-Identifier: MIT */
/* packet_control.h -- keeps the simulated packets that are under way, so that the owner can
 * delay, drop or duplicate each.
 *
 * If the owner leaves a packet alone, the packet arrives exactly as it would without this
 * module.
 */
#ifndef DECREE_SIM_PACKET_CONTROL_H
#define DECREE_SIM_PACKET_CONTROL_H

#include "network.h"

enum packet_fate { PACKET_ARRIVED = 1, PACKET_LOST, PACKET_DROPPED };

struct packet_flight {
    uint64_t id;      /* counts from 1, in the order of sending */
    uint64_t copy_of; /* the id of the packet that this one copies; 0: none */
    uint64_t due_ns;  /* NETWORK_NEVER while the packet is held */
    uint64_t topic;   /* free for the owner's use */
    struct network_packet *packet;
};

struct packet_owner {
    void *context;
    /* This is called for each new packet, and may change due_ns. If is_lost is set, the packet is
     * dropped at once. */
    void (*sent)(void *context, struct packet_flight *flight, bool is_lost);
    /* This is called when a packet is no longer under way, before the receiver gets it. */
    void (*ended)(void *context, const struct packet_flight *flight, enum packet_fate fate);
};

struct packet_control {
    struct network *network;
    struct packet_owner owner;
    struct packet_flight *flights; /* sorted by id */
    size_t count, capacity;
    uint64_t last_id, last_number;
};

/* Makes the network pass all its packets to this control. packet_control_release() does not touch
 * the network. */
void packet_control_init(struct packet_control *control, struct network *network,
                         const struct packet_owner *owner);
void packet_control_release(struct packet_control *control);

/* Returns the packet with this id, or NULL if it is not under way. The pointer is valid until any
 * packet starts or ends. */
struct packet_flight *packet_control_find(const struct packet_control *control, uint64_t id);

/* Sets a new time of arrival, which is not in the past. NETWORK_NEVER holds the packet. */
void packet_control_schedule(struct packet_control *control, struct packet_flight *flight,
                             uint64_t due_ns);

void packet_control_drop(struct packet_control *control, struct packet_flight *flight);

/* Sends a copy, which arrives at due_ns. */
void packet_control_duplicate(struct packet_control *control, const struct packet_flight *flight,
                              uint64_t due_ns);

#endif
