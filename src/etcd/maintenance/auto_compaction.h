/* SPDX-License-Identifier: MIT */
/* auto_compaction.h -- decides when to compact, and up to which revision. The rules are etcd's. The
 * caller supplies the time.
 *
 *     periodic   Keeps the history of the last period. The store's revision is recorded ten times
 *                per period, and at least ten times per hour. A compaction goes up to the revision
 *                that was recorded one period ago. The first compaction comes after one period.
 *                Later ones come once per period, and at least once per hour. A failed compaction
 *                is retried when the next revision is recorded.
 *     revision   Keeps a fixed number of the newest revisions. This is checked every five minutes.
 *
 * Only the leader compacts. But every member records revisions, so that a new leader has them.
 */
#ifndef DECREE_ETCD_AUTO_COMPACTION_H
#define DECREE_ETCD_AUTO_COMPACTION_H

#include <stddef.h>
#include <stdint.h>

#define AUTO_COMPACTION_PERIOD_MS_MAX (UINT64_C(100) * 365 * 24 * 3600 * 1000)

enum auto_compaction_mode {
    AUTO_COMPACTION_OFF,
    AUTO_COMPACTION_PERIODIC,
    AUTO_COMPACTION_REVISION
};

struct auto_compaction_options {
    enum auto_compaction_mode mode;
    /* In the mode AUTO_COMPACTION_PERIODIC, the history of this much time is kept. It is from 1 to
     * AUTO_COMPACTION_PERIOD_MS_MAX. */
    uint64_t period_ms;
    /* In the mode AUTO_COMPACTION_REVISION, this many revisions are kept. It is at least 1. */
    int64_t revisions;
};

struct auto_compaction {
    struct auto_compaction_options options;
    int64_t *notes; /* a ring buffer of recorded revisions; the oldest is at note_first */
    size_t note_count, note_first, notes_max;
    uint64_t done_ms; /* the time of the last compaction, or of the start before the first one */
    uint64_t wait_ms; /* The next compaction is due this long after done_ms. */
    int64_t done;     /* the revision of the last compaction */
};

/* Initializes the state. The mode must not be AUTO_COMPACTION_OFF. `revision` is the store's
 * current revision. Errors: NOMEM. */
[[nodiscard]] int auto_compaction_init(struct auto_compaction *compaction,
                                       const struct auto_compaction_options *options,
                                       uint64_t now_ms, int64_t revision);

/* Returns the interval at which auto_compaction_tick() must be called. */
uint64_t auto_compaction_interval_ms(const struct auto_compaction *compaction);

/* Notes the store's revision. Returns the revision to compact at, or 0. If that compaction
 * succeeds, the caller calls auto_compaction_done(). */
int64_t auto_compaction_tick(struct auto_compaction *compaction, uint64_t now_ms, int64_t revision,
                             bool leads);

/* Notes that the store is compacted up to this revision, no matter who has compacted it. */
void auto_compaction_done(struct auto_compaction *compaction, uint64_t now_ms, int64_t revision);

void auto_compaction_release(struct auto_compaction *compaction);

#endif
