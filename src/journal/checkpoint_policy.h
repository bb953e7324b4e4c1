/* SPDX-License-Identifier: MIT */
/* checkpoint_policy.h -- decides when a checkpoint is due. It is pure, and a part of journal_schedule.h.
 *
 * A checkpoint is due when a restart would have to read too much of the journal. A larger state waits
 * for more: writing it costs more, and a restart takes longer anyway. Records that were appended again
 * for a cut count as state, or many registers would make the next checkpoint due at once.
 *
 * A checkpoint frees space, and shortens a restart. While the state grows with the journal, as in a bulk
 * load, it frees nothing, and is out of date when it is complete. So it waits until the writes slow down,
 * or it would free space, or the journal has reached a limit, which bounds the time of a restart.
 */
#ifndef DECREE_STORE_CHECKPOINT_POLICY_H
#define DECREE_STORE_CHECKPOINT_POLICY_H

#include "burst.h"

#define CHECKPOINT_DUE_BYTES (UINT64_C(64) << 20) /* of a journal beside a small state */
#define BURST_GROWN_BYTES_MAX (8 * CHECKPOINT_DUE_BYTES)

struct journal_sizes {
    uint64_t bytes;        /* of all segments in use */
    uint64_t replay_bytes; /* of the records that a restart would read */
    uint64_t grown_bytes;  /* the same without those that were appended again for the last cut */
    bool replays_damage;   /* a restart would read a segment in which a fetch has found damage */
};

struct journal_state {
    struct journal_sizes sizes;
    bool is_permitted; /* the directory's identity permits checkpoints */
    bool is_cutting;   /* the sizes are about to change */
    bool is_damaged;   /* the latest checkpoint could not be read */
};

struct checkpoint_policy {
    uint64_t chosen_bytes;      /* see checkpoint_bytes in journal_thread.h */
    uint64_t weight;            /* each byte counts as so many; more than 1 in a simulation */
    struct journal_state state; /* as the owner has last heard */
    uint64_t checkpoint_bytes;  /* of the last checkpoint */
    uint64_t rewritten_bytes;   /* of the records that were appended again for it */
    uint64_t state_bytes;       /* of a checkpoint that began now; 0: unknown */
    uint64_t after_bytes; /* after a failure: the next one waits until a restart reads more, */
    uint64_t after_ns;    /* or, if it is urgent, until this time */
    struct burst burst;
    uint64_t unpermitted_ns; /* since when a checkpoint is due and not permitted */
    bool has_warned;
};

/* Returns false if no checkpoint is due, whatever the time is. is_smaller: see wants_checkpoint() in journal.h. */
bool checkpoint_policy_is_ripe(const struct checkpoint_policy *policy, bool is_smaller);

/* For a ripe checkpoint: returns true unless it waits after a failure, or for the end of a burst. */
bool checkpoint_policy_is_due(struct checkpoint_policy *policy, bool is_smaller, uint64_t now_ns);

/* For one that is due and not permitted: returns true once, when the operator should know why the journal grows. */
bool checkpoint_policy_warns(struct checkpoint_policy *policy, uint64_t now_ns);

/* A checkpoint of this size is complete; or one has failed, and an urgent one may follow at again_ns. */
void checkpoint_policy_on_complete(struct checkpoint_policy *policy, uint64_t bytes);
void checkpoint_policy_on_failure(struct checkpoint_policy *policy, uint64_t again_ns);

struct burst_sizes {
    uint64_t checkpoint; /* the last one */
    uint64_t grown;      /* of the journal since then */
    uint64_t state;      /* what a checkpoint would have now; 0: unknown */
    uint64_t due;        /* so many freed bytes are worth a checkpoint */
};

/* Returns true if the checkpoint waits. burst is all zero after each checkpoint. */
bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns);

#endif
