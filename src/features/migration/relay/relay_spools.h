/* SPDX-License-Identifier: MIT */
/* relay_spools.h -- queues the large messages of etcd that wait for one client. Each is a spool
 * (spool.h), which uses memory up to the member's limit, and then a file.
 */
#ifndef DECREE_MIGRATION_RELAY_SPOOLS_H
#define DECREE_MIGRATION_RELAY_SPOOLS_H

#include "spool.h"

struct relay_spool;

struct relay_spools { /* the owner sets heap, and zeros the rest */
    const struct allocator *heap;
    struct relay_spool *first, *last;
    size_t bytes; /* the size of all messages */
    /* More bytes of the last message will follow. The owner clears this at the message's end. */
    bool is_open;
};

/* Appends the bytes to the last message if it is still incomplete, and otherwise begins a new
 * message. Returns false if neither memory nor the disk has room. */
bool relay_spools_add(struct relay_spools *spools, const uint8_t *data, size_t size);

/* Sends a part of the first message, which must be complete. Returns 0 when all of it is sent, and 1 if more can be sent
 * at once. Errors: as grpc_send_piece(). */
[[nodiscard]] int relay_spools_send(struct relay_spools *spools, struct grpc_call *call);

/* Frees all messages. The queue can be used again. */
void relay_spools_release(struct relay_spools *spools);

#endif
