/* SPDX-License-Identifier: MIT */
/* kv_mending.h -- decides which damaged slab (kv_mend.h) a member asks its peers for, and when it gives up.
 *
 * The records of several peers are collected for one slab, until it is whole or each peer has had a turn. Then the next slab
 * follows, after a rest that doubles with each failure. If a failure leaves the member unable to apply commands, it asks each
 * peer for its state before it tries again, because some of them may be damaged too.
 *
 * A member prefers a state without damage, and the changes since its own to a whole store. But when it has asked in vain as often as
 * it has peers, it accepts a whole store with damaged values (image.h), which it mends later like its own.
 */
#ifndef DECREE_ETCD_KV_MENDING_H
#define DECREE_ETCD_KV_MENDING_H

#include "kv_mend.h"
#include "logger.h"

struct kv_mending {           /* all zero: nothing has been tried */
    struct kv_mender *mender; /* NULL: none */
    struct kv_damage damage;  /* its slab; or else the next is looked for from this one on */
    uint32_t attempts;
    uint32_t failures,
        rest;            /* slabs in a row that stay damaged; heartbeats until the next attempt */
    bool is_waiting;     /* the mender may have all records, but readers pin the store */
    bool is_held;        /* the last command has met the damage */
    uint32_t state_asks; /* so many more peers are asked for their state */
    /* The member has asked so often for a state while its store was at this revision. */
    uint32_t state_attempts;
    int64_t state_revision;
};

/* Once in a heartbeat, or after a success. Returns true if the next peer should be asked for damage.range. */
bool kv_mending_begin(struct kv_mending *mending, struct kv *kv, uint32_t peer_count,
                      const struct logger *logger);

/* The peer has given all it has. Returns true if the slab is whole. */
bool kv_mending_finish(struct kv_mending *mending, struct kv *kv);

/* The member is about to ask a peer for its state. Returns true if that may have damaged values. */
bool kv_mending_begin_state(struct kv_mending *mending, const struct kv *kv, uint32_t peer_count);

void kv_mending_release(struct kv_mending *mending);

#endif
