/* SPDX-License-Identifier: MIT */
/* growth.h -- finds the keys and prefixes that fill the store. Each member sees all writes, whichever has received them.
 *
 * Applied commands are sampled by their bytes, so a large one always counts.
 *
 * The prefix that has filled the store is the one with most of the bytes that were added since the store was last
 * below three quarters of its quota. Samples give a first answer at once. They also count bytes that a compaction has
 * freed since, and a restart loses them. So when the alarm is raised, a scan of the store gives the final answer.
 */
#ifndef DECREE_ETCD_GROWTH_H
#define DECREE_ETCD_GROWTH_H

#include "backend.h"
#include "hitters.h"
#include "prng.h"
#include "shown.h"
#include "tasks.h"
#include "usage_scan.h"

#define GROWTH_TEXT_BYTES 384u
#define GROWTH_HORIZON_MS_MAX 3600000u

/* The last two are the changes in the size of a key's value. */
enum growth_amount { GROWTH_WRITES = 0, GROWTH_BYTES, GROWTH_RISEN, GROWTH_FALLEN };

/* The mark of a key's row has the last size of its value, and how often in a row that has risen. */
static inline uint64_t growth_value_size(const struct hitter *row)
{
    return (row->mark & UINT32_MAX) - 1;
}

static inline uint64_t growth_rises(const struct hitter *row)
{
    return row->mark >> 32;
}

struct growth {
    int64_t revision;                  /* of the last command */
    uint64_t pending_bytes, gap_bytes; /* since the last sample, and until the next */
    uint64_t second_ms, second_bytes, second_samples, period_ms;
    uint64_t sample_bytes, command_bytes, changes_left; /* while a sample is taken */
    struct prng prng;
    struct backend *backend;
    struct tasks *tasks;
    uint64_t quota_bytes;  /* 0: none */
    int64_t calm_revision; /* the last at which the store was below three quarters; 0: unknown */
    bool is_calm, has_ticked;
    int64_t compacted;
    uint64_t compacted_ms, compactions_ms; /* of the last compaction, or 0; between the last two */
    struct task task;
    struct usage_scan *scan;         /* NULL: none runs */
    char culprit[GROWTH_TEXT_BYTES]; /* what the scan for the present alarm has found */
    bool has_scanned;
    struct hitters keys, prefixes;
    struct hitters filling; /* by prefix, since the store was calm; it has one endless period */
};

/* growth is all zero. quota_bytes: negative if there is no limit. */
void growth_init(struct growth *growth, struct backend *backend, struct tasks *tasks,
                 int64_t quota_bytes);
void growth_release(struct growth *growth);

/* To be called several times a second. is_full: the alarm NOSPACE is raised. */
void growth_tick(struct growth *growth, bool is_full);

/* How long the store must probably last until its next compaction has freed room; an hour at most. */
uint64_t growth_horizon_ms(const struct growth *growth);

/* Writes a sentence that names what has filled the store. Returns false if that is unknown. */
bool growth_name_culprit(const struct growth *growth, char ret_text[GROWTH_TEXT_BYTES]);

#endif
