/* SPDX-License-Identifier: MIT */
/* timekeeper.c -- asks the voters for their clocks, and corrects the estimate; see timekeeper.h. */
#include "timekeeper.h"

#include "arithmetic.h"

/* An estimate that is ahead loses one part in this many. */
#define SLOWING 10
/* A round that begins this many election timeouts after the last one follows a gap: the process was stopped, or its group
 * asleep. The monotonic clock may have leapt or stood still meanwhile. */
#define GAP_ELECTIONS 3
/* Before a guess, the silent voters get this many election timeouts. */
#define PATIENCE_ELECTIONS 2
#define DAY_US (INT64_C(86400) * 1000000)
/* No sum of a few such times overflows. */
#define TIME_US_MAX (UINT64_C(1) << 60)

struct offsets { /* in ascending order */
    uint32_t count;
    int64_t at[DECREE_MEMBERS_MAX + 1];
};

struct poll_of_clocks {
    struct offsets wall_lows, wall_highs, estimate_lows, estimate_highs;
    uint32_t voters, majority;
    bool has_log;
    int64_t logged; /* the offset of the latest stamp */
};

static int64_t later_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t bounded_us(uint64_t us)
{
    return (int64_t)min_u64(us, TIME_US_MAX);
}

static void offsets_add(struct offsets *offsets, int64_t offset)
{
    uint32_t i = offsets->count++;

    for (; i > 0 && offsets->at[i - 1] > offset; i--)
        offsets->at[i] = offsets->at[i - 1];
    offsets->at[i] = offset;
}

/* ---- this member's clocks ---- */

/* The result is never 0. */
static int64_t timekeeper_monotonic_us(const struct timekeeper *keeper)
{
    return 1 + bounded_us((keeper->view->now_ns + *keeper->paused_ns) / 1000);
}

static int64_t timekeeper_election_us(const struct timekeeper *keeper)
{
    return bounded_us(keeper->view->election_ns / 1000);
}

/* Returns how much of the excess the estimate has lost in this round. */
static int64_t timekeeper_slowed(const struct timekeeper *keeper)
{
    int64_t slowed = (timekeeper_monotonic_us(keeper) - keeper->round_us) / SLOWING;

    return slowed < keeper->excess ? slowed : keeper->excess;
}

/* Returns the estimate as a time since 1970. */
static int64_t timekeeper_estimate_us(const struct timekeeper *keeper)
{
    return later_of(timekeeper_monotonic_us(keeper) + keeper->offset - timekeeper_slowed(keeper),
                    bounded_us(saturated_product(*keeper->logged_ms, 1000)));
}

static struct clock_fields timekeeper_read(const struct timekeeper *keeper, uint64_t asked_us)
{
    int64_t offset = keeper->wall.offset_us(keeper->wall.context);

    return (struct clock_fields){
        .asked_us = asked_us,
        .wall_us = (uint64_t)later_of(timekeeper_monotonic_us(keeper) + offset, 1),
        .estimate_us = keeper->has_estimate ? (uint64_t)timekeeper_estimate_us(keeper) : 0,
        .logged_ms = *keeper->logged_ms};
}

/* ---- the estimate ---- */

static bool timekeeper_counts(const struct timekeeper *keeper, decree_node_id id)
{
    const struct roster_member *member = roster_find(&keeper->view->metadata.roster, id);

    return member != NULL && (member->flags & ROSTER_VOTER) != 0;
}

static void timekeeper_poll(const struct timekeeper *keeper, struct poll_of_clocks *ret_poll)
{
    uint32_t voters = (uint32_t)__builtin_popcount(
        roster_set(&keeper->view->metadata.roster, ROSTER_VOTER));
    uint64_t logged_ms = *keeper->logged_ms;

    *ret_poll = (struct poll_of_clocks){.voters = voters, .majority = voters / 2 + 1};
    for (uint32_t i = 0; i < keeper->count; i++) {
        const struct clock_reading *reading = &keeper->readings[i];

        logged_ms = max_u64(logged_ms, reading->logged_ms);
        if (timekeeper_counts(keeper, reading->member)) {
            offsets_add(&ret_poll->wall_lows, reading->wall.low);
            offsets_add(&ret_poll->wall_highs, reading->wall.high);
        }
        if (reading->has_estimate) {
            offsets_add(&ret_poll->estimate_lows, reading->estimate.low);
            offsets_add(&ret_poll->estimate_highs, reading->estimate.high);
        }
    }
    ret_poll->has_log = logged_ms != 0;
    ret_poll->logged = bounded_us(saturated_product(logged_ms, 1000)) -
                       timekeeper_monotonic_us(keeper);
}

static bool poll_has_majority(const struct poll_of_clocks *poll)
{
    return poll->wall_lows.count >= poll->majority;
}

/* A majority of the wall clocks is at this offset or later. */
static int64_t poll_earliest(const struct poll_of_clocks *poll)
{
    return poll->wall_lows.at[poll->wall_lows.count - poll->majority];
}

/* Steps 2 and 3 of timekeeper.h. */
static void timekeeper_set(struct timekeeper *keeper, const struct poll_of_clocks *poll,
                           int64_t offset)
{
    keeper->has_estimate = true;
    keeper->offset = later_of(offset, poll->logged);
    if (!poll_has_majority(poll))
        return;
    keeper->offset = later_of(keeper->offset, poll_earliest(poll));
    keeper->excess = later_of(keeper->offset - poll->wall_highs.at[poll->majority - 1], 0);
}

/* Step 1. The tolerance keeps the delays of the network from pulling the estimates down, round after round. */
static int64_t timekeeper_follow(const struct timekeeper *keeper, const struct poll_of_clocks *poll)
{
    const struct clock_reading *own = &keeper->readings[0];
    uint32_t median = (poll->estimate_lows.count - 1) / 2;

    if (!own->has_estimate ||
        own->estimate.low > poll->estimate_highs.at[median] + TIMEKEEPER_TOLERANCE_US)
        return poll->estimate_lows.at[median];
    return later_of(own->estimate.low, poll->estimate_lows.at[median]);
}

static void timekeeper_settle(struct timekeeper *keeper)
{
    struct poll_of_clocks poll;

    timekeeper_poll(keeper, &poll);
    if (keeper->answered_us == 0 && poll_has_majority(&poll))
        keeper->answered_us = timekeeper_monotonic_us(keeper);
    if (poll.estimate_lows.count > 0)
        timekeeper_set(keeper, &poll, timekeeper_follow(keeper, &poll));
    else if (poll_has_majority(&poll) &&
             poll.wall_lows.at[poll.majority - 1] - poll_earliest(&poll) <= TIMEKEEPER_TOLERANCE_US)
        timekeeper_set(keeper, &poll, poll_earliest(&poll));
}

/* Chooses a first estimate among wall clocks that disagree. A clock that is before the log's time is wrong. Of the others, the
 * median wins, and of two medians the one that ends no lease early:
 *
 *   - If the log has a time, leases may be running. The later clock could end them, so the earlier one wins.
 *   - Otherwise there are none yet. An estimate that is too early would leap when the clock is corrected, whereas one that is
 *     too late only slows down. So the later clock wins, unless that slowing could take more than ten days.
 */
static void timekeeper_guess(struct timekeeper *keeper)
{
    struct poll_of_clocks poll;
    const int64_t *clocks;
    uint32_t count;
    int64_t earlier, later;

    timekeeper_poll(keeper, &poll);
    clocks = poll.wall_lows.at;
    count = poll.wall_lows.count;
    if (!poll_has_majority(&poll) ||
        (count < poll.voters && timekeeper_monotonic_us(keeper) - keeper->answered_us <
                                    PATIENCE_ELECTIONS * timekeeper_election_us(keeper)))
        return;
    for (; count > 1 && clocks[0] < poll.logged - timekeeper_election_us(keeper); count--)
        clocks++;
    keeper->has_guessed = true;
    earlier = clocks[(count - 1) / 2];
    later = clocks[count / 2];
    timekeeper_set(keeper, &poll, poll.has_log || later - earlier > DAY_US ? earlier : later);
}

static bool timekeeper_has_gap(const struct timekeeper *keeper)
{
    return keeper->round_us == 0 || timekeeper_monotonic_us(keeper) - keeper->round_us >=
                                        GAP_ELECTIONS * timekeeper_election_us(keeper);
}

/* With flexible quorums, fewer than a majority may decide commands. So the wait for a majority ends. */
uint64_t timekeeper_now_ms(struct timekeeper *keeper)
{
    if (timekeeper_has_gap(keeper))
        return 0;
    if (!keeper->has_estimate)
        timekeeper_guess(keeper);
    if (!keeper->has_estimate ||
        (keeper->answered_us == 0 &&
         timekeeper_monotonic_us(keeper) - keeper->steady_us < timekeeper_election_us(keeper)))
        return 0;
    return max_u64((uint64_t)timekeeper_estimate_us(keeper) / 1000, 1);
}

int64_t timekeeper_own_error_ms(const struct timekeeper *keeper)
{
    if (!keeper->has_estimate || keeper->answered_us == 0)
        return 0;
    return (keeper->readings[0].wall.low - keeper->offset) / 1000;
}

/* ---- rounds ---- */

static bool timekeeper_has_heard(const struct timekeeper *keeper, decree_node_id id)
{
    for (uint32_t i = 0; i < keeper->count; i++)
        if (keeper->readings[i].member == id)
            return true;
    return false;
}

static void timekeeper_take(struct timekeeper *keeper, decree_node_id from,
                            struct clock_fields fields)
{
    int64_t now_us = timekeeper_monotonic_us(keeper), asked_us = bounded_us(fields.asked_us);
    int64_t wall_us = bounded_us(fields.wall_us), estimate_us = bounded_us(fields.estimate_us);

    if (keeper->round_us == 0 || asked_us < keeper->round_us || asked_us > now_us ||
        keeper->count > DECREE_MEMBERS_MAX || timekeeper_has_heard(keeper, from))
        return;
    keeper->readings[keeper->count++] = (struct clock_reading){
        .member = from,
        .has_estimate = estimate_us != 0,
        .wall = {wall_us - now_us, wall_us - asked_us},
        .estimate = {estimate_us - now_us, estimate_us - asked_us},
        .logged_ms = fields.logged_ms};
    timekeeper_settle(keeper);
}

static void timekeeper_send(struct timekeeper *keeper, decree_node_id to,
                            struct clock_fields fields)
{
    struct peer_letter letter = letter_of(MEMBER_CLOCK, to, NULL);

    letter.u.member.u.clock = fields;
    effects_send(keeper->out, letter);
}

static void timekeeper_ask(struct timekeeper *keeper)
{
    const struct roster *roster = &keeper->view->metadata.roster;

    keeper->asked_us = timekeeper_monotonic_us(keeper);
    for (uint32_t i = 0; i < roster->count; i++)
        if ((roster->members[i].flags & ROSTER_VOTER) != 0 &&
            !timekeeper_has_heard(keeper, roster->members[i].id))
            timekeeper_send(keeper, roster->members[i].id,
                            (struct clock_fields){.asked_us = (uint64_t)keeper->asked_us});
}

static void timekeeper_begin_round(struct timekeeper *keeper)
{
    int64_t now_us = timekeeper_monotonic_us(keeper);
    struct clock_fields own = timekeeper_read(keeper, (uint64_t)now_us);

    if (timekeeper_has_gap(keeper)) {
        keeper->steady_us = now_us;
        keeper->answered_us = 0;
    }
    keeper->excess -= timekeeper_slowed(keeper);
    keeper->round_us = now_us;
    keeper->count = 0;
    timekeeper_take(keeper, keeper->view->self, own);
    timekeeper_ask(keeper);
}

/* Until it can tell the time, a member repeats its questions with each heartbeat. */
static int64_t timekeeper_due_us(const struct timekeeper *keeper)
{
    int64_t round_us = keeper->round_us + timekeeper_election_us(keeper);
    int64_t again_us = keeper->asked_us + bounded_us(keeper->view->heartbeat_ns / 1000);

    if (keeper->round_us == 0)
        return 0;
    return (keeper->has_estimate && keeper->answered_us != 0) || again_us > round_us ? round_us
                                                                                     : again_us;
}

uint64_t timekeeper_wake_at(const struct timekeeper *keeper)
{
    int64_t left_us = timekeeper_due_us(keeper) - timekeeper_monotonic_us(keeper);

    return keeper->view->now_ns + (uint64_t)later_of(left_us, 0) * 1000;
}

void timekeeper_turn(struct timekeeper *keeper)
{
    int64_t now_us = timekeeper_monotonic_us(keeper);

    if (keeper->round_us == 0 || now_us - keeper->round_us >= timekeeper_election_us(keeper))
        timekeeper_begin_round(keeper);
    else if (now_us >= timekeeper_due_us(keeper))
        timekeeper_ask(keeper);
}

/* An answer that comes after its round should have ended has bounds too wide to be of use. */
void timekeeper_on_message(struct timekeeper *keeper, const struct member_message *message)
{
    const struct clock_fields *fields = &message->u.clock;

    if (fields->wall_us == 0)
        timekeeper_send(keeper, message->from, timekeeper_read(keeper, fields->asked_us));
    else if (timekeeper_monotonic_us(keeper) - keeper->round_us <= timekeeper_election_us(keeper))
        timekeeper_take(keeper, message->from, *fields);
}
