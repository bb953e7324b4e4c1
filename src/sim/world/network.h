/* SPDX-License-Identifier: MIT */
/* network.h -- the wires between the nodes: one link for each direction of each pair.
 *
 *     network_send(bytes)  --loss, cut, duplicate, queue, delay-->  deliver(bytes)
 *
 * A link carries bytes, not structs: nodes share nothing. It has two lanes, as the transports have
 * two connections. Packets of a lane keep their order, as on a TCP connection, except those that
 * the link reorders. On a link of bounded speed a packet waits for those before it in its lane; the
 * urgent lane has priority, and the other lane gets the remaining speed. A packet under way when
 * its link is cut is lost.
 */
#ifndef DECREE_SIM_NETWORK_H
#define DECREE_SIM_NETWORK_H

#include "prng.h"
#include "world.h"

#define SIM_NODES_MAX 9u /* Node ids go from 1 to this number. */

/* Why a link is cut. Several reasons may hold at a time, and mending one leaves the others. */
enum network_cut_reason { NETWORK_CUT_SCRIPT = 1, NETWORK_CUT_PARTITION = 2, NETWORK_CUT_CLOG = 4 };

struct network_weather { /* The delays and faults of a link. Chances are per million. */
    uint32_t loss, duplicate, reorder, spike;
    /* A packet takes between delay_ns and delay_ns + delay_spread_ns. */
    uint64_t delay_ns, delay_spread_ns;
    uint64_t spike_ns;  /* a spike adds up to this much delay */
    uint32_t size_max;  /* larger packets are lost; 0: no limit */
    uint64_t bandwidth; /* bytes per second; 0: no limit */
};

struct network_lane {
    uint64_t last_arrival_ns;
    uint64_t free_ns; /* when all packets that wait in this lane will have been sent */
    /* The lane stands for a broken connection, and loses all packets. etcd_links.c clears this flag
     * when the connection is replaced. */
    bool is_dead;
};

struct network_link {
    struct network_weather weather;
    unsigned cut;                 /* the bits of enum network_cut_reason; 0: not cut */
    struct network_lane lanes[2]; /* lanes[1] carries the urgent packets */
    uint64_t delivered;
};

typedef void network_deliver(void *context, unsigned from, unsigned to, const uint8_t *bytes,
                             size_t size);

struct network_packet {
    uint64_t number;
    unsigned from, to;
    size_t size;
    uint8_t bytes[];
};

#define NETWORK_NEVER UINT64_MAX

struct network {
    struct world *world;
    struct prng prng;
    unsigned node_count;
    struct network_link links[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1];
    network_deliver *deliver;
    void *context;
    uint64_t sent, lost, delivered; /* sent is also the number of the last packet */
    /* If this is not NULL, it is called when the packet with this number arrives or is lost. It is
     * called twice for a duplicated packet. */
    void (*watch)(void *context, uint64_t now_ns, uint64_t number, bool arrived);
    void *watch_context;
    /* If this hook is set, it takes ownership of each packet that is sent; see packet_control.h.
     * arrival_ns is NETWORK_NEVER for a packet that is lost at once. */
    void (*carrier)(void *context, struct network_packet *packet, uint64_t arrival_ns);
    void *carrier_context;
};

/* world is borrowed. deliver is called when a packet arrives; it borrows the bytes. */
void network_init(struct network *network, struct world *world, unsigned node_count,
                  network_deliver *deliver, void *context);

/* Gives all links these delays and faults. */
void network_set_weather(struct network *network, const struct network_weather *weather);

void network_send(struct network *network, unsigned from, unsigned to, bool urgent,
                  const uint8_t *bytes, size_t size);

/* Lets a packet reach the end of its link now. The hook `carrier` calls this. The packet is
 * borrowed. */
void network_land(struct network *network, const struct network_packet *packet);

/* Returns how many bytes wait to be sent over this link, because its bandwidth is limited. */
uint64_t network_waiting(const struct network *network, unsigned from, unsigned to);

/* Cuts or mends one direction, for one reason. */
void network_cut(struct network *network, unsigned from, unsigned to,
                 enum network_cut_reason reason);
void network_mend(struct network *network, unsigned from, unsigned to,
                  enum network_cut_reason reason);

/* These cut or mend both directions of a link. */
void network_cut_both(struct network *network, unsigned a, unsigned b,
                      enum network_cut_reason reason);
void network_mend_both(struct network *network, unsigned a, unsigned b,
                       enum network_cut_reason reason);

/* Ends every cut that has this reason. */
void network_mend_all(struct network *network, enum network_cut_reason reason);

bool network_is_cut(const struct network *network, unsigned from, unsigned to);

#endif
