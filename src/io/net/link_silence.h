/* SPDX-License-Identifier: MIT */
/* link_silence.h -- decides when a connection of the tcp transport is replaced because nothing comes back on it. It is pure.
 *
 * An acknowledgement of TCP may come from a proxy, behind which a firewall drops everything. So only bytes from the peer itself
 * prove a connection. A link is checked LINK_CHECKS times within the timeout, and sends a probe at each check (peer_links.h).
 *
 *     - Silence is counted in checks and not in time, so a stall of this process counts only once.
 *     - A busy peer is silent on both links. The urgent link is replaced then, which loses little. The ordinary link, which may
 *       have a transfer under way, is replaced only while the peer answers on the urgent one.
 *     - Release 0.3.0 sends no receipts, so only its hello and its votes prove a connection. Without votes the connection is
 *       renewed after twice the timeout. It stays longer while a proxy on a slow line may still hold what was sent.
 */
#ifndef DECREE_NET_LINK_SILENCE_H
#define DECREE_NET_LINK_SILENCE_H

#include <stdbool.h>
#include <stdint.h>

#define LINK_CHECKS 4u

/* Describes how long a connection has been silent. The owner sets it to all zero whenever something
 * comes back on the connection. */
struct link_silence {
    /* The number of checks since something last came back. */
    uint32_t checks;
    /* The number of the latest checks in a row at which the peer was answering on the urgent link. */
    uint32_t witnessed;
    /* The bytes that were sent since something last came back. */
    uint64_t sent_bytes;
};

/* The state of a link's connection at the time of a check. */
struct link_facts {
    bool is_urgent;
    bool has_receipts;      /* the peer's hello says that it confirms what it reads */
    bool has_backlog;       /* the kernel holds bytes that have not been acknowledged */
    bool is_peer_answering; /* the urgent link works; see link_silence_is_short() */
};

enum link_verdict {
    LINK_STAYS = 1,
    LINK_IS_DEAD,
    /* The connection is probably sound, but nothing proves it. It is renewed without a log line. */
    LINK_IS_UNPROVED
};

enum link_verdict link_silence_check(struct link_silence *silence, struct link_facts facts);

/* Returns true if the peer answers as promptly as the probes allow. */
bool link_silence_is_short(const struct link_silence *silence);

#endif
