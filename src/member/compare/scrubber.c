/* SPDX-License-Identifier: MIT */
/* scrubber.c -- sets the pace of the machine's scrub; see scrubber.h. */
#include "scrubber.h"

#include "time_units.h"

/* A quiet node scrubs this many bytes in a millisecond. Each command allows WORK_PER_COMMAND more
 * bytes. */
#define WORK_PER_MS 8192u
#define WORK_PER_COMMAND 8u
#define WORK_PER_SLICE_MAX (UINT64_C(8) << 20)
/* Up to this many commands per second, a node counts as quiet and scrubs at full speed. */
#define QUIET_COMMANDS 25u
/* A pass of the scrub begins at least this many election timeouts after the previous pass began,
 * unless engine_checks.pass_ns is shorter. */
#define REST_ELECTIONS 2u
#define SLICE_MS_MAX 200u
#define RATE_MS 2000u /* The rate of commands is smoothed over this time. */
/* The measured rate of commands is capped at this, so that the scrub is back at full speed within
 * seconds after a burst. */
#define RATE_MAX 400u
#define RATE_UNIT 1000u

void scrubber_hurry(struct scrubber *scrubber, uint64_t within_ns)
{
    if (scrubber->due_ns == 0 || scrubber->view->now_ns + within_ns < scrubber->due_ns)
        scrubber->due_ns = scrubber->view->now_ns + within_ns;
}

static uint64_t scrub_allowance(const struct scrubber *scrubber, uint64_t ms, uint64_t commands)
{
    uint64_t work = ms * WORK_PER_MS;

    for (unsigned i = 0; i < 3 && scrubber->rate / RATE_UNIT > QUIET_COMMANDS; i++)
        work = work * QUIET_COMMANDS / (scrubber->rate / RATE_UNIT);
    work += commands * WORK_PER_COMMAND;
    if (scrubber->due_ns != 0) {
        uint64_t left_ms = scrubber->due_ns > scrubber->view->now_ns
                               ? (scrubber->due_ns - scrubber->view->now_ns) / MS_NS
                               : 0;
        uint64_t needed = left_ms > ms ? scrubber->left / left_ms * ms : scrubber->left;

        work = needed > work ? needed : work;
    }
    return work < WORK_PER_SLICE_MAX ? work : WORK_PER_SLICE_MAX;
}

/* Begins a pass of the scrub. Returns false if it is too early for another pass. */
static bool scrub_begin_pass(struct scrubber *scrubber)
{
    uint64_t rest_ns = REST_ELECTIONS * scrubber->view->election_ns;
    uint64_t pass_ns = scrubber->checks->pass_ns;

    if (scrubber->view->now_ns < scrubber->rests_until_ns)
        return false;
    scrubber->rests_until_ns = scrubber->view->now_ns +
                               (pass_ns != 0 && pass_ns < rest_ns ? pass_ns : rest_ns);
    if (pass_ns != 0)
        scrubber_hurry(scrubber, pass_ns);
    return true;
}

static void scrub_some(struct scrubber *scrubber, uint64_t work)
{
    struct scrub_slice slice;

    if (work <= scrubber->debt) {
        scrubber->debt -= work;
        return;
    }
    work -= scrubber->debt;
    slice = scrubber->checks->scrub(scrubber->checks->context, work);
    scrubber->debt = slice.done > work ? slice.done - work : 0;
    scrubber->left = slice.left;
    scrubber->rot = slice.rot;
    if (slice.rot != NULL) {
        effects_end(scrubber->out, ENGINE_FATE_ROTTEN, 0);
    } else if (slice.left == 0) {
        scrubber->due_ns = 0;
        scrubber->passes++;
    }
}

void scrubber_turn(struct scrubber *scrubber, uint64_t decisions)
{
    uint64_t ms = (scrubber->view->now_ns - scrubber->sliced_ns) / MS_NS;
    uint64_t commands = decisions - scrubber->decisions;

    if (scrubber->checks->scrub == NULL || ms == 0 ||
        scrubber->view->now_ns - scrubber->sliced_ns < scrubber->view->heartbeat_ns / 2)
        return;
    assert(scrubber->view->is_started);
    scrubber->sliced_ns = scrubber->view->now_ns;
    scrubber->decisions = decisions;
    scrubber->rate = (scrubber->rate * RATE_MS + commands * 1000 * RATE_UNIT) / (RATE_MS + ms);
    if (scrubber->rate / RATE_UNIT > RATE_MAX)
        scrubber->rate = (uint64_t)RATE_MAX * RATE_UNIT;
    if (scrubber->left != 0 || scrub_begin_pass(scrubber))
        scrub_some(scrubber,
                   scrub_allowance(scrubber, ms < SLICE_MS_MAX ? ms : SLICE_MS_MAX, commands));
}
