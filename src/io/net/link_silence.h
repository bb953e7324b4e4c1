/* SPDX-License-Identifier: MIT */
/* link_silence.h -- decides when a connection of the tcp transport is replaced because nothing comes back on it. It is pure.
 *
 * A TCP acknowledgement may come from a proxy, even while a firewall behind the proxy drops everything. So only bytes from
 * the peer itself prove that a connection works. A link is checked LINK_CHECKS times within the timeout, and sends a probe
 * at each check (peer_links.h).
 *
 *     - Silence is counted in checks and not in time, so a stall of this process counts only once.
 *     - A peer that is merely busy is silent on both links. The urgent link's connection is replaced anyway, because little
 *       is lost. The ordinary link may have a transfer under way, so its connection is replaced only while the peer
 *       answers on the urgent link.
 */
#ifndef DECREE_NET_LINK_SILENCE_H
#define DECREE_NET_LINK_SILENCE_H

#include <stdint.h>

#define LINK_CHECKS 4u

/* Describes how long a connection has been silent. The owner sets it to all zero whenever something
 * comes back on the connection. */
struct link_silence {
    /* The number of checks since something last came back. */
    uint32_t checks;
    /* Counts the consecutive checks, up to now, at which the peer was answering on the other
     * connection, the one for urgent messages. */
    uint32_t witnessed;
};

/* The state of a link's connection at the time of a check. */
struct link_facts {
    bool is_urgent;
    bool is_peer_answering; /* the urgent link works; see link_silence_is_short() */
};

/* Counts one check. Returns true if the connection must be replaced. */
bool link_silence_check(struct link_silence *silence, struct link_facts facts);

/* Returns true if the silence is no longer than the normal gap between two receipts. A receipt
 * is a message by which the peer confirms that it has read from the connection. */
bool link_silence_is_short(const struct link_silence *silence);

#endif
