/* SPDX-License-Identifier: MIT */
/* key_states.h -- a table with one number for each key, which checks that the key's changes follow
 * each other. That takes a small part of the time and the memory that an index needs.
 *
 * The table can only confirm. It gives up at the first step that does not fit, and when it has no
 * more memory. The caller must then find the answer in the index.
 *
 * A key is known by 62 bits of a hash with a secret seed. If two keys share them, the table almost
 * surely gives up. It confirms a wrong step only if the key of that very step has such a twin, for
 * which the chance is below 1 in 10^10 with 100 million keys.
 */
#ifndef DECREE_KV_KEY_STATES_H
#define DECREE_KV_KEY_STATES_H

#include "command.h"

/* A step with this `before` fits every state but 0. */
#define KEY_STATE_ANY UINT64_MAX

struct key_step {
    uint64_t before, after; /* Each key begins with the state 0. */
    bool is_last_forbidden; /* The key must get another step after this one. */
};

struct key_states_memory {
    /* This acts as malloc() if block is NULL, and as free() if size is 0. It may fail. */
    void *(*resize)(void *context, void *block, size_t size);
    void *context;
    uint64_t bytes_max;
};

/* Returns NULL when out of memory. The other functions take NULL for a table that has given up. */
struct key_states *key_states_new(struct key_states_memory memory, uint64_t seed);
void key_states_free(struct key_states *states);

void key_states_add(struct key_states *states, struct kv_bytes key, struct key_step step);

/* Returns true if all steps so far have fitted, and each key may end with its last one. */
bool key_states_confirm(struct key_states *states);

#endif
