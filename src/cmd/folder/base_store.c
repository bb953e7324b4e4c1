/* SPDX-License-Identifier: MIT */
/* base_store.c -- sets up memory and slab files for a command's store; see base_store.h. */
#include "base_store.h"

#include "exit_status.h"
#include "sudden_end.h"

void base_store_end_without_room(void *, size_t size)
{
    sudden_end(
        exit_status(DECREE_NOMEM),
        "out of memory, of %zu bytes more; raise the limit of memory, or free space on the disk",
        size);
}

int base_store_init(struct base_store *store, const struct memory_limit *limit, const char *folder,
                    enum host_store_use use)
{
    int error;

    memset(store, 0, sizeof(*store));
    error = member_memory_init(&store->memory, limit, 0, folder, NULL);
    if (error == 0)
        error = host_store_init(&store->store, folder, &store->memory, use);
    if (error != 0)
        return error;
    store->store.folder.must_sweep = false;
    store->options = host_store_options(&store->store);
    store->options.out_of_memory = base_store_end_without_room;
    return 0;
}

void base_store_release(struct base_store *store)
{
    host_store_release(&store->store);
    member_memory_release(&store->memory);
}
