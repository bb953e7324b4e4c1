/* SPDX-License-Identifier: MIT */
/* relay_spools.c -- see relay_spools.h. */
#include "relay_spools.h"

struct relay_spool {
    struct relay_spool *next;
    struct spool spool;
};

bool relay_spools_add(struct relay_spools *spools, const uint8_t *data, size_t size)
{
    if (!spools->is_open) {
        struct relay_spool *message = calloc(1, sizeof(*message));

        if (message == NULL)
            return false;
        message->spool.heap = spools->heap;
        *(spools->first != NULL ? &spools->last->next : &spools->first) = message;
        spools->last = message;
        spools->is_open = true;
    }
    spool_append(&spools->last->spool, data, size);
    spools->bytes += size;
    return !spools->last->spool.failed;
}

static void drop_first(struct relay_spools *spools)
{
    struct relay_spool *message = spools->first;

    spools->first = message->next;
    spools->bytes -= message->spool.size;
    spool_release(&message->spool);
    free(message);
}

int relay_spools_send(struct relay_spools *spools, struct grpc_call *call)
{
    int result = spool_send(&spools->first->spool, call, spools->first->spool.size);

    if (result == 0)
        drop_first(spools);
    return result;
}

void relay_spools_release(struct relay_spools *spools)
{
    while (spools->first != NULL)
        drop_first(spools);
    *spools = (struct relay_spools){.heap = spools->heap};
}
