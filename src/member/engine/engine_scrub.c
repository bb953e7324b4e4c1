/* SPDX-License-Identifier: MIT */
/* engine_scrub.c -- sets the pace of the machine's scrub; see engine_compare.h.
 *
 * A quiet node scrubs at the full pace. The pace falls with the cube of the rate of commands, down to a small
 * amount for each command. A deadline raises it as far as necessary.
 */
#include <assert.h>

#include "engine_inside.h"

#define MS_NS UINT64_C(1000000)
#define WORK_PER_MS 8192u
#define WORK_PER_COMMAND 8u
#define WORK_PER_SLICE_MAX (UINT64_C(8) << 20)
#define QUIET_COMMANDS 25u /* in a second */
#define REST_ELECTIONS 2u  /* from the beginning of a pass to that of the next, at least */
#define SLICE_MS_MAX 200u
#define RATE_MS 2000u /* over which the rate is smoothed */
#define RATE_MAX 400u /* so the full pace returns within seconds of a burst */
#define RATE_UNIT 1000u

void engine_scrub_within(struct engine *engine, uint64_t within_ns)
{
    struct scrub_pace *pace = engine->compare == NULL ? NULL : &engine->compare->pace;

    if (pace != NULL && (pace->due_ns == 0 || engine->now_ns + within_ns < pace->due_ns))
        pace->due_ns = engine->now_ns + within_ns;
}

static uint64_t scrub_allowance(const struct engine *engine, uint64_t ms, uint64_t commands)
{
    const struct scrub_pace *pace = &engine->compare->pace;
    uint64_t work = ms * WORK_PER_MS;

    for (unsigned i = 0; i < 3 && pace->rate / RATE_UNIT > QUIET_COMMANDS; i++)
        work = work * QUIET_COMMANDS / (pace->rate / RATE_UNIT);
    work += commands * WORK_PER_COMMAND;
    if (pace->due_ns != 0) {
        uint64_t left_ms = pace->due_ns > engine->now_ns ? (pace->due_ns - engine->now_ns) / MS_NS
                                                         : 0;
        uint64_t needed = left_ms > ms ? pace->left / left_ms * ms : pace->left;

        work = needed > work ? needed : work;
    }
    return work < WORK_PER_SLICE_MAX ? work : WORK_PER_SLICE_MAX;
}

/* Returns false while the scrub rests. */
static bool scrub_begin_pass(struct engine *engine)
{
    struct engine_compare *compare = engine->compare;
    uint64_t rest_ns = REST_ELECTIONS * engine->members->election_ns;
    uint64_t pass_ns = compare->checks.pass_ns;

    if (engine->now_ns < compare->pace.rests_until_ns)
        return false;
    compare->pace.rests_until_ns = engine->now_ns +
                                   (pass_ns != 0 && pass_ns < rest_ns ? pass_ns : rest_ns);
    if (pass_ns != 0)
        engine_scrub_within(engine, pass_ns);
    return true;
}

static void scrub_some(struct engine *engine, uint64_t work)
{
    struct engine_compare *compare = engine->compare;
    struct scrub_pace *pace = &compare->pace;
    struct scrub_slice slice;

    if (work <= pace->debt) {
        pace->debt -= work;
        return;
    }
    work -= pace->debt;
    slice = compare->checks.scrub(compare->checks.context, work);
    pace->debt = slice.done > work ? slice.done - work : 0;
    pace->left = slice.left;
    compare->status.rot = slice.rot;
    if (slice.rot != NULL) {
        members_end(engine, ENGINE_FATE_ROTTEN, 0);
    } else if (slice.left == 0) {
        pace->due_ns = 0;
        compare->status.scrubs++;
    }
}

void compare_scrub(struct engine *engine)
{
    struct scrub_pace *pace = &engine->compare->pace;
    uint64_t ms = (engine->now_ns - pace->sliced_ns) / MS_NS;
    uint64_t commands = engine->counters.decisions - pace->decisions;

    if (engine->compare->checks.scrub == NULL || ms == 0 ||
        engine->now_ns - pace->sliced_ns < engine->members->heartbeat_ns / 2)
        return;
    assert(engine->started);
    pace->sliced_ns = engine->now_ns;
    pace->decisions = engine->counters.decisions;
    pace->rate = (pace->rate * RATE_MS + commands * 1000 * RATE_UNIT) / (RATE_MS + ms);
    if (pace->rate / RATE_UNIT > RATE_MAX)
        pace->rate = (uint64_t)RATE_MAX * RATE_UNIT;
    if (pace->left != 0 || scrub_begin_pass(engine))
        scrub_some(engine,
                   scrub_allowance(engine, ms < SLICE_MS_MAX ? ms : SLICE_MS_MAX, commands));
}
