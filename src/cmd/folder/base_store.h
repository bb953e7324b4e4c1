/* SPDX-License-Identifier: MIT */
/* base_store.h -- the memory and the slab files for a store that a command loads. It has the same budget as a member's. */
#ifndef DECREE_CMD_BASE_STORE_H
#define DECREE_CMD_BASE_STORE_H

#include "host_store.h"

struct base_store {
    struct member_memory memory;
    struct host_store store;
    /* Create the store with these options. Such a store ends the process when it has no room
     * left in memory or on disk. */
    struct kv_options options;
};

/* Sets up the store's memory and slab files. Data that exceed the memory go to files in `folder`,
 * which must exist and is borrowed. No existing file is deleted. Errors: NOMEM. Release the store
 * after an error too. */
[[nodiscard]] int base_store_init(struct base_store *store, const struct memory_limit *limit,
                                  const char *folder, enum host_store_use use);
void base_store_release(struct base_store *store);

/* Ends the process. This is the out_of_memory callback in base_store.options. */
_Noreturn void base_store_end_without_room(void *context, size_t size);

#endif
