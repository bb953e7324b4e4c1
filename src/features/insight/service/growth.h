/* SPDX-License-Identifier: MIT */
/* growth.h -- finds the keys and prefixes that fill the store. It watches the applied commands,
 * so it sees all writes, also those that other members have received.
 *
 * Commands are sampled in proportion to their size, so a large one is always counted.
 *
 * A full store is blamed on the prefix that has received the most bytes since the store was last
 * below three quarters of its quota. The samples name a prefix at once, but they are imprecise:
 * they include bytes that a compaction has freed since, and a restart loses them. So when the
 * alarm NOSPACE is raised, a scan of the store gives the final answer.
 */
#ifndef DECREE_INSIGHT_GROWTH_H
#define DECREE_INSIGHT_GROWTH_H

#include "backend.h"
#include "prng.h"
#include "shown.h"
#include "tasks.h"
#include "top_k.h"
#include "usage_scan.h"

#define GROWTH_TEXT_BYTES 384u
#define GROWTH_HORIZON_MS_MAX 3600000u
#define GROWTH_SLOT_UNKNOWN UINT64_MAX

/* What is counted for each key and prefix. RISEN and FALLEN count the bytes by which a key's value
 * has grown and shrunk. */
enum growth_amount { GROWTH_WRITES = 0, GROWTH_BYTES, GROWTH_RISEN, GROWTH_FALLEN };

/* Returns the last size of a key's value. The low 32 bits of row->user_data hold that size plus 1.
 * The high 32 bits count how many times in a row the value has grown. */
static inline uint64_t growth_value_size(const struct top_k_row *row)
{
    return (row->user_data & UINT32_MAX) - 1;
}

static inline uint64_t growth_rises(const struct top_k_row *row)
{
    return row->user_data >> 32;
}

struct growth {
    int64_t revision; /* the revision of the last command */
    /* pending_bytes counts the applied bytes that no sample stands for yet. The next sample is
     * taken when it reaches gap_bytes. */
    uint64_t pending_bytes, gap_bytes;
    uint64_t second_ms, second_bytes, second_samples, period_ms;
    /* These fields are valid only while growth_sample() counts the changes of one command. The
     * command has command_bytes, and stands for sample_bytes of applied commands. At most
     * changes_left more of its changes are counted. */
    uint64_t sample_bytes, command_bytes, changes_left;
    struct prng prng;
    struct backend *backend;
    struct tasks *tasks;
    uint64_t quota_bytes; /* 0: none */
    /*
     * This is the last revision at which the store was below three quarters of its quota, or 0 if
     * unknown.
     */
    int64_t calm_revision;
    bool is_calm, has_ticked;
    /* The member applies writes of the past, which are no load of clients. It had to reach goal_slot at goal_ms. */
    bool is_behind;
    uint64_t goal_slot, goal_ms;
    int64_t compacted;
    /* These are the time of the last compaction (or 0), and the interval between the last two. */
    uint64_t compacted_ms, compactions_ms;
    struct task task;
    struct usage_scan *scan; /* NULL while no scan runs */
    /* This names what has filled the store, as the scan for the present alarm has found it. */
    char culprit[GROWTH_TEXT_BYTES];
    bool has_scanned, has_shrunk;
    uint64_t peak_bytes; /* the largest size of the store during the present alarm */
    struct top_k keys, prefixes;
    /* The bytes that were written to each prefix since calm_revision. top_k_advance() is never
     * called for this table, so old writes stay in its sums. */
    struct top_k filling;
};

/* The struct must be all zero. quota_bytes is negative if there is no limit. */
void growth_init(struct growth *growth, struct backend *backend, struct tasks *tasks,
                 int64_t quota_bytes);
void growth_release(struct growth *growth);

/* Call this several times a second. is_full says that the alarm NOSPACE is raised. */
void growth_tick(struct growth *growth, bool is_full);

/* Call this with each tick. cluster_slot is how far the cluster has got, or GROWTH_SLOT_UNKNOWN if no leader is heard. */
void growth_follow_cluster(struct growth *growth, uint64_t applied_slot, uint64_t cluster_slot);

/* Estimates the time until the next compaction frees room in the store, up to an hour. */
uint64_t growth_horizon_ms(const struct growth *growth);

/* Writes a sentence that names what has filled the store, or says that it has shrunk since. Returns false if that is unknown. */
bool growth_name_culprit(const struct growth *growth, char ret_text[GROWTH_TEXT_BYTES]);

#endif
