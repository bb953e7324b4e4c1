/* SPDX-License-Identifier: MIT */
/* timekeeper.h -- estimates the cluster's time, with which this member stamps its commands.
 *
 * A member carries its estimate on with its monotonic clock. Once in each election timeout it asks all voters for their wall
 * clocks and their estimates. A reading is from some moment between the question and the answer, so it has a lower and an
 * upper bound. Only the readings of one round are combined. They correct the estimate in three steps:
 *
 *     1. The estimates. The member follows their lower median. So a member that has just started continues the time of the
 *        others, and a leap of one monotonic clock is undone.
 *     2. The log. The estimate is never before the latest stamp that any of these members has applied.
 *     3. The wall clocks. If a majority of the voters is later, the estimate leaps forward to them. If a majority is earlier,
 *        it runs a tenth slower until they meet. The wrong clocks of a minority form neither majority.
 *
 * So while the clocks within reach disagree, as do two of which one is wrong, the monotonic clocks alone carry the time.
 *
 * THE FIRST ESTIMATE. After a start of all members, none has an estimate. If the clocks of a majority agree, that is the time.
 * Otherwise the member waits for further voters, and then has to guess; see timekeeper_guess().
 *
 * Safety needs none of this: the time of a slot is the largest stamp up to that slot.
 */
#ifndef DECREE_MEMBER_TIMEKEEPER_H
#define DECREE_MEMBER_TIMEKEEPER_H

#include "part.h"

/* Clocks that differ by no more than this agree. */
#define TIMEKEEPER_TOLERANCE_US INT64_C(250000)

/* All times are in microseconds. An "offset" is a time since 1970, minus this member's monotonic clock. */
struct offset_range {
    int64_t low, high;
};

struct clock_reading {
    decree_node_id member;
    bool has_estimate;
    struct offset_range wall, estimate;
    uint64_t logged_ms;
};

struct timekeeper {
    const struct view *view;
    struct effects *out;
    const uint64_t *paused_ns; /* the part of the monotonic clock that view->now_ns leaves out */
    const uint64_t *logged_ms; /* the time at the applied slot; 0: the log has none */
    struct wall_clock wall;

    bool has_estimate, has_guessed;
    int64_t offset; /* of the estimate, at the beginning of the round */
    int64_t excess; /* The estimate is this far ahead of a majority of the wall clocks. */

    /* The rounds have followed each other without a gap since steady_us. A majority first answered one of them at
     * answered_us, which is 0 until then. */
    int64_t steady_us, answered_us;
    int64_t round_us, asked_us; /* when the round began, and when it last asked; 0: never */
    uint32_t count;
    struct clock_reading readings[DECREE_MEMBERS_MAX + 1]; /* The first is this member's. */
};

/* Begins a round, or asks again, if that is due. */
void timekeeper_turn(struct timekeeper *keeper);

/* Returns when timekeeper_turn() is due, on the clock of view->now_ns. */
uint64_t timekeeper_wake_at(const struct timekeeper *keeper);

/* Answers a question, or takes an answer. A member that takes no turns still answers. */
void timekeeper_on_message(struct timekeeper *keeper, const struct member_message *message);

/* Returns the cluster's time in milliseconds since 1970, or 0 while the member must wait for its peers' answers. Call it only
 * if the time is needed, because a first estimate may then be guessed. */
uint64_t timekeeper_now_ms(struct timekeeper *keeper);

/* Returns how far this member's wall clock was ahead of its estimate in this round, or 0 if that is unknown. */
int64_t timekeeper_own_error_ms(const struct timekeeper *keeper);

#endif
