/* SPDX-License-Identifier: MIT */
/* channel_peer.h -- describes the other side of a connection: its address, and the name in its
 * certificate. */
#ifndef DECREE_BASE_CHANNEL_PEER_H
#define DECREE_BASE_CHANNEL_PEER_H

#define CHANNEL_ADDRESS_BYTES 56u
#define CHANNEL_NAME_BYTES 257u /* A certificate's common name has up to 64 characters of UTF-8. */

struct channel_peer {
    char address[CHANNEL_ADDRESS_BYTES]; /* such as "10.0.0.9:40312" */
    bool has_tls;
    /* This name comes from a verified certificate, or is empty. Treat it as untrusted text. */
    char common_name[CHANNEL_NAME_BYTES];
};

#endif
