/* SPDX-License-Identifier: MIT */
/* succession.c -- decides which run of a peer counts; see succession.h. */
#include "succession.h"

/* A copy is reported after this many turns. A claimant that has worked with this node gets more,
 * because it may be the holder's predecessor, whose messages are still on a slow link. */
#define COPY_TURNS 5u
#define PREDECESSOR_TURNS 15u
#define COPY_REPORT_NS UINT64_C(4000000000)

bool succession_has_passed(const struct greeting *greeting, struct journal_position known)
{
    return greeting->position.run != known.run && greeting->position.incarnation != 0 &&
           greeting->position.incarnation <= known.incarnation;
}

bool succession_is_proved(const struct greeting *greeting, struct journal_position known,
                          bool holder_runs)
{
    if (!greeting->recognises)
        return false;
    /* The former holder returns only if its successor has ended without giving a position. */
    if (greeting->position.run == known.run)
        return !holder_runs;
    if (known.incarnation == 0)
        return true;
    return greeting->checked.run == stamp_of_position(known).run &&
           greeting->checked.lsn >= known.lsn;
}

bool claim_note(struct claim *claim, const struct greeting *greeting, struct claim_facts facts)
{
    if (claim->run == 0 ||
        facts.now_ns - claim->heard_ns > SUCCESSION_SILENT_ELECTIONS * facts.election_ns)
        *claim = (struct claim){.turn_ns = facts.now_ns};
    claim->run = greeting->position.run;
    claim->epoch = greeting->epoch;
    claim->heard_ns = facts.now_ns;
    claim->needs_repair = greeting->repair_incarnation != 0;
    if (facts.holder_ns <= claim->turn_ns || facts.now_ns - claim->turn_ns < facts.election_ns)
        return false;
    claim->turn_ns = facts.now_ns;
    claim->turns++;
    if (claim->turns < (greeting->recognises ? PREDECESSOR_TURNS : COPY_TURNS) ||
        facts.now_ns < claim->report_due_ns)
        return false;
    claim->report_due_ns = facts.now_ns + COPY_REPORT_NS;
    return true;
}
