/* SPDX-License-Identifier: MIT */
/* checkpoint_policy.h -- decides when a checkpoint is due. It does no I/O, and is a part of
 * journal_schedule.h.
 *
 * A checkpoint frees space, and shortens a restart. It is due when a restart would have to read
 * too much of the journal. The larger the state, the more the journal may grow first, because a
 * large checkpoint costs more to write, and its restart takes longer anyway.
 *
 * A checkpoint does not replace all records, for example not the records of registers. Such records
 * are appended again before the old segments are deleted. They count as part of the state, and not
 * as growth of the journal. Otherwise many registers would make the next checkpoint due at once.
 *
 * During a bulk load, the state grows as fast as the journal. A checkpoint would then free
 * nothing, and be out of date as soon as it is complete. So it is postponed until the writes
 * slow down, or until it would free space. A limit on the journal's growth ends the wait in any
 * case, and so bounds the time of a restart.
 */
#ifndef DECREE_JOURNAL_CHECKPOINT_POLICY_H
#define DECREE_JOURNAL_CHECKPOINT_POLICY_H

#include "burst.h"

/* With a small state, a checkpoint is due when the journal has grown by this much. */
#define CHECKPOINT_DUE_BYTES (UINT64_C(64) << 20)
/* A burst of writes delays a checkpoint only until the journal has grown by this much, which bounds
 * the time of a restart. */
#define BURST_GROWN_BYTES_MAX (8 * CHECKPOINT_DUE_BYTES)

struct journal_sizes {
    uint64_t bytes;        /* the size of all segments in use */
    uint64_t replay_bytes; /* the size of the records that a restart would read */
    /* How much the journal has grown since the last checkpoint. This is replay_bytes, minus the
     * records that the checkpoint could not replace and that were therefore appended again. */
    uint64_t grown_bytes;
    bool replays_damage; /* a restart would read a segment that is known to be damaged */
};

struct journal_state {
    struct journal_sizes sizes;
    bool is_permitted; /* the file "identity" permits checkpoints */
    /* Segments are being deleted, so the sizes are about to change. */
    bool is_cutting;
    bool is_damaged; /* the latest checkpoint could not be read */
};

struct checkpoint_policy {
    /* If not 0, a checkpoint is due when the journal has grown by this much. With 0, the
     * threshold depends on the size of the last checkpoint. */
    uint64_t chosen_bytes;
    /* Each byte counts this many times towards the next checkpoint. A simulation sets more than 1,
     * because it writes little. */
    uint64_t weight;
    struct journal_state state; /* the state as last reported to the journal's owner */
    uint64_t checkpoint_bytes;  /* the size of the last checkpoint */
    uint64_t rewritten_bytes;   /* the size of the records appended again for that checkpoint */
    uint64_t state_bytes;       /* the size of a checkpoint that began now; 0 if unknown */
    /* After a checkpoint has failed, the next checkpoint waits until a restart would read more than
     * this many bytes of the journal. */
    uint64_t after_bytes;
    uint64_t after_ns; /* After a failure, an urgent checkpoint waits at most until this time. */
    struct burst burst;
    uint64_t unpermitted_ns; /* since when a checkpoint has been due but not permitted */
    bool has_warned;
};

/* Returns true if the journal has grown enough for a checkpoint, or if one is urgent. The time
 * plays no part here. A checkpoint is urgent if a restart would read a damaged file, or if the
 * caller sets is_smaller, usually because the state is now much smaller than the last
 * checkpoint. */
bool checkpoint_policy_is_ripe(const struct checkpoint_policy *policy, bool is_smaller);

/* Call this once checkpoint_policy_is_ripe() is true. Returns false while the checkpoint must wait
 * after a failure, or for the end of a burst of writes. */
bool checkpoint_policy_is_due(struct checkpoint_policy *policy, bool is_smaller, uint64_t now_ns);

/* Returns true once, when the operator should be warned that the journal grows because checkpoints
 * are not permitted. Call it while a checkpoint is due but not permitted. */
bool checkpoint_policy_warns(struct checkpoint_policy *policy, uint64_t now_ns);

/* Notes that a checkpoint of this size is complete. */
void checkpoint_policy_on_complete(struct checkpoint_policy *policy, uint64_t bytes);

/* Notes that a checkpoint has failed. An urgent checkpoint may be tried again at again_ns. */
void checkpoint_policy_on_failure(struct checkpoint_policy *policy, uint64_t again_ns);

struct burst_sizes {
    uint64_t checkpoint; /* the size of the last checkpoint */
    uint64_t grown;      /* the growth of the journal since the last checkpoint */
    uint64_t state;      /* the size of a checkpoint that began now; 0 if unknown */
    uint64_t due;        /* A checkpoint is worth writing if it frees this many bytes. */
};

/* Returns true if the checkpoint should wait for the end of a burst of writes. `burst` is all zero
 * after each checkpoint. */
bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns);

#endif
