/* SPDX-License-Identifier: MIT */
/* kv_repair_schedule.h -- decides which damaged slab (kv_repair.h) a member asks its peers for, and
 * when it gives up.
 *
 * The member repairs one slab at a time. It collects records from one peer after another, until
 * the slab is whole or all peers were asked. After a failure it waits, and then goes on to the
 * next damaged slab. The wait doubles with each failure.
 *
 * If the member cannot apply commands without the slab, it asks for a peer's later state before
 * it tries again. It asks each peer, because some of them may be damaged too.
 *
 * The member prefers a state without damage, and it prefers a delta to a whole store. But once
 * it has asked each peer in vain, it accepts a whole store with damaged values (image.h). It
 * repairs those later, like its own damage.
 */
#ifndef DECREE_ETCD_KV_REPAIR_SCHEDULE_H
#define DECREE_ETCD_KV_REPAIR_SCHEDULE_H

#include "kv_repair.h"
#include "logger.h"

struct kv_repair_schedule {       /* all zero: nothing has been tried */
    struct kv_repairer *repairer; /* NULL while no slab is being repaired */
    /* The slab that is being repaired. If none is, the search for the next damaged slab starts
     * here. */
    struct kv_damage damage;
    uint32_t attempts;
    /* `failures` counts the slabs in a row that could not be repaired. `rest` is the number of
     * heartbeats until the next attempt. */
    uint32_t failures, rest;
    /* The slab's records may all have arrived, but the repair must wait until no reader pins the
     * store. */
    bool is_waiting;
    bool is_held;        /* The last command cannot be applied until the damage is repaired. */
    uint32_t state_asks; /* this many more peers will be asked for their state */
    /* Counts how often the member has asked for a state while its store was at state_revision. */
    uint32_t state_attempts;
    int64_t state_revision;
};

/* Returns true if the next peer should now be asked for the records in damage.range. Call this once
 * in each heartbeat, or after a slab was repaired. */
bool kv_repair_schedule_begin(struct kv_repair_schedule *schedule, struct kv *kv,
                              uint32_t peer_count, const struct logger *logger);

/* Tries to complete the repair of the slab, when a peer has sent all that it has. Returns true if
 * the slab is whole. */
bool kv_repair_schedule_finish(struct kv_repair_schedule *schedule, struct kv *kv);

/* Counts an attempt to get a peer's state. Returns true once there was an attempt for each peer
 * without progress. The member then accepts a state with damaged values too. */
bool kv_repair_schedule_begin_state(struct kv_repair_schedule *schedule, const struct kv *kv,
                                    uint32_t peer_count);

void kv_repair_schedule_release(struct kv_repair_schedule *schedule);

#endif
