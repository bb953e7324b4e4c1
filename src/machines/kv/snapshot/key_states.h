/* SPDX-License-Identifier: MIT */
/* key_states.h -- checks that each change of a key is a valid successor of the previous one. It
 * takes far less time and memory than building an index for that.
 *
 * The table keeps one number for each key, its state. A change is a step, which names the state
 * that the key must have, and the state that it gets. The table can only confirm that all steps
 * were valid. It gives up at the first step that does not match, and when it runs out of memory.
 * The caller must then check with the index.
 *
 * Keys are told apart by 62 bits of a hash with a secret seed. If two keys collide, the table
 * almost surely gives up. It can confirm a wrong step only if that step's own key collides with
 * another. With 100 million keys, the chance of that is below 1 in 10^10.
 */
#ifndef DECREE_KV_KEY_STATES_H
#define DECREE_KV_KEY_STATES_H

#include "command.h"

/* A step whose `before` is KEY_STATE_ANY accepts any state of the key except 0. */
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

/* Returns NULL when out of memory. The other functions accept NULL, and treat it as a table that
 * has given up. */
struct key_states *key_states_new(struct key_states_memory memory, uint64_t seed);
void key_states_free(struct key_states *states);

void key_states_add(struct key_states *states, struct kv_bytes key, struct key_step step);

/* Returns true if each step so far has matched its key's state, and no key's last step has
 * is_last_forbidden. */
bool key_states_confirm(struct key_states *states);

#endif
