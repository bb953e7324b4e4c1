/* SPDX-License-Identifier: MIT */
/* relay_spools.h -- the large messages of etcd that wait for one client, in their order. They have the member's budget for spools, and
 * continue in files (spool.h). */
#ifndef DECREE_ETCD_RELAY_SPOOLS_H
#define DECREE_ETCD_RELAY_SPOOLS_H

#include "spool.h"

struct relay_spool;

struct relay_spools { /* the owner sets heap, and zeros the rest */
    const struct allocator *heap;
    struct relay_spool *first, *last;
    size_t bytes; /* of all messages */
    bool is_open; /* the last message goes on; the owner clears it */
};

/* Appends to the open message, or begins one. Returns false if neither memory nor the disk has room. */
bool relay_spools_add(struct relay_spools *spools, const uint8_t *data, size_t size);

/* Sends some of the first message, which is whole. Returns 0 when that has left, and 1 if more can be sent at once. Errors: as
 * grpc_send_piece(). */
int relay_spools_send(struct relay_spools *spools, struct grpc_call *call);

void relay_spools_release(struct relay_spools *spools); /* they can be used again */

#endif
