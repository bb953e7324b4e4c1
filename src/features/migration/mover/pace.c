/* SPDX-License-Identifier: MIT */
/* pace.c -- see pace.h. */
#include "pace.h"

/* If etcd lags by fewer revisions than this, it is often idle, waiting for new ones. Its
 * measured rate is then lower than the rate that it could sustain. */
#define SMALL_LAG 128
/* No rates are measured if more than this time has passed between two updates, because the mover
 * has then done other work in between. */
#define BREAK_MS 5000u
/* etcd's lag must shrink within each period of this length. If it has not shrunk in
 * FAILED_TRIALS_MAX periods in a row, etcd is taken to be unable to catch up. */
#define TRIAL_MS 15000u
#define FAILED_TRIALS_MAX 2u
#define GAP_US_MIN 20u
#define GAP_US_MAX 200000u
/* A write that is delayed for etcd to catch up may also meet the pause in which clients are
 * switched to etcd. Both waits together may take this long. A write should end within 2 s, and this
 * leaves 100 ms for the write itself. */
#define HELD_MS_MAX 1900u
#define LAST_DELAY_MS_MIN 100u

static uint64_t next_gap_us(const struct pace *pace)
{
    uint64_t wanted = pace->sent / 2 + 1, gap_us = pace->gap_us * pace->written / wanted;

    if (pace->gap_us == 0)
        gap_us = 3 * pace->written > 2 * pace->sent ? 1000000 / wanted : 0;
    else if (gap_us > 2 * pace->gap_us)
        gap_us = 2 * pace->gap_us;
    else if (gap_us < pace->gap_us / 4 * 3)
        gap_us = pace->gap_us / 4 * 3;
    return gap_us < GAP_US_MIN ? 0 : gap_us > GAP_US_MAX ? GAP_US_MAX : gap_us;
}

/* Estimates how long etcd needs to catch up; 0 means unknown. If the writers are limited, it
 * assumes that they write at no more than half of etcd's rate. That is the limit's target, which
 * the measured rate reaches only after some updates. If the gap between writes is already at its
 * maximum, it uses the measured rate. */
static uint64_t estimate_ms(const struct pace *pace, uint64_t lag)
{
    bool limit_works = pace->gap_us > 0 && pace->gap_us < GAP_US_MAX;
    uint64_t written = limit_works && pace->written > pace->sent / 2 ? pace->sent / 2
                                                                     : pace->written;

    return pace->sent > written ? lag * 1000 / (pace->sent - written) : 0;
}

static void judge_trial(struct pace *pace, uint64_t now_ms, int64_t lag)
{
    if (pace->trial_ms != 0 && now_ms < pace->trial_ms + TRIAL_MS)
        return;
    pace->failed_trials = pace->trial_ms != 0 && lag >= pace->trial_lag ? pace->failed_trials + 1
                                                                        : 0;
    pace->is_hopeless = pace->failed_trials >= FAILED_TRIALS_MAX;
    pace->trial_ms = now_ms;
    pace->trial_lag = lag;
}

void pace_update(struct pace *pace, uint64_t now_ms, int64_t position, int64_t revision)
{
    uint64_t passed_ms = now_ms - pace->at_ms;
    int64_t lag = revision - position;

    if (pace->at_ms != 0 && passed_ms > 0)
        pace->written = (uint64_t)(revision - pace->revision) * 1000 / passed_ms;
    if (pace->at_ms == 0 || passed_ms == 0 || passed_ms > BREAK_MS || position < pace->position ||
        lag <= SMALL_LAG) {
        pace->gap_us -= lag <= SMALL_LAG ? pace->gap_us / 8 : 0;
        pace->gap_us = pace->gap_us < GAP_US_MIN ? 0 : pace->gap_us;
        pace->trial_ms = pace->left_ms = 0;
    } else {
        uint64_t sent = (uint64_t)(position - pace->position) * 1000 / passed_ms;

        pace->sent = pace->sent == 0 ? sent : (3 * pace->sent + sent) / 4;
        pace->gap_us = next_gap_us(pace);
        pace->left_ms = estimate_ms(pace, (uint64_t)lag);
        judge_trial(pace, now_ms, lag);
    }
    pace->at_ms = now_ms;
    pace->position = position;
    pace->revision = revision;
}

uint64_t pace_limit(const struct pace *pace)
{
    if (pace->gap_us == 0 || pace->sent == 0)
        return 0;
    return pace->written > pace->sent / 2 ? pace->written : pace->sent / 2 + 1;
}

uint64_t pace_last_delay_ms(uint64_t pause_ms, uint64_t longest_delay_ms)
{
    if (pause_ms + longest_delay_ms <= HELD_MS_MAX || pause_ms + LAST_DELAY_MS_MIN > HELD_MS_MAX)
        return 0;
    return pause_ms / 4 < HELD_MS_MAX - pause_ms ? pause_ms / 4 : HELD_MS_MAX - pause_ms;
}
