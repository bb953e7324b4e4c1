/* SPDX-License-Identifier: MIT */
/* spin_policy.c -- see spin_policy.h. */
#include "spin_policy.h"

/* The loop polls instead of sleeping while it has at least CREDIT_TO_SPIN credits. A short wait for
 * an event earns one credit, and a long wait costs LONG_WAIT_COST. */
#define CREDIT_TO_SPIN 32u
#define CREDIT_MAX 64u
#define LONG_WAIT_COST 3u
/* A client's call costs this much credit if it overlaps the previous one, or comes long after it.
 * The cost exceeds the credit from the short waits of three calls, so the loop stops polling if
 * such calls are frequent. But it is below CREDIT_MAX - CREDIT_TO_SPIN, so a single one does not
 * stop the polling. */
#define STRAY_CALL_COST 20u
#define IDLE_NS UINT64_C(10000000) /* a wait of this length removes all credit */
/* The core counts as contended if a yield lasts this long. This time is longer than another member
 * on the same core needs for a request, and shorter than the scheduler's time slice. */
#define CONTENDED_NS UINT64_C(600000)
/* When other threads compete for the CPU core, the loop stops polling for PAUSE_MIN_NS at first.
 * The pause doubles up to PAUSE_MAX_NS. */
#define PAUSE_MIN_NS UINT64_C(1000000)
#define PAUSE_MAX_NS UINT64_C(1000000000)
/* The core counts as free again when the loop has polled for this long without contention. Time
 * spent asleep does not count, because the loop cannot notice contention then. On a busy host,
 * it sleeps most of the time. */
#define FREE_NS UINT64_C(3000000)

bool spin_policy_spins(const struct spin_policy *policy, uint64_t now_ns)
{
    return policy->credit >= CREDIT_TO_SPIN && now_ns >= policy->paused_until_ns;
}

static void spin_policy_charge(struct spin_policy *policy, uint32_t cost)
{
    policy->credit = policy->credit > cost ? policy->credit - cost : 0;
}

void spin_policy_note_wait(struct spin_policy *policy, uint64_t waited_ns, uint64_t limit_ns)
{
    if (waited_ns >= IDLE_NS)
        policy->credit = 0;
    else if (waited_ns >= limit_ns)
        spin_policy_charge(policy, LONG_WAIT_COST);
    else if (policy->credit < CREDIT_MAX)
        policy->credit++;
}

/* Charges credit for a new call that overlaps another, or comes limit_ns or more after the
 * previous one. That gap is measured from the last turn in which a call was open. Later turns,
 * such as one that handles a late vote, do not shorten it. */
void spin_policy_note_calls(struct spin_policy *policy, uint64_t begun, uint64_t open,
                            uint64_t now_ns, uint64_t limit_ns)
{
    bool has_begun = begun != policy->begun;

    if (has_begun && (open > 1 || now_ns - policy->worked_ns >= limit_ns))
        spin_policy_charge(policy, STRAY_CALL_COST);
    if (has_begun || policy->open > 0)
        policy->worked_ns = now_ns;
    policy->begun = begun;
    policy->open = open;
}

void spin_policy_note_yield(struct spin_policy *policy, uint64_t away_ns, uint64_t now_ns)
{
    if (away_ns < CONTENDED_NS) {
        policy->free_ns += away_ns;
        return;
    }
    if (policy->pause_ns == 0 || policy->free_ns >= FREE_NS)
        policy->pause_ns = PAUSE_MIN_NS;
    else
        policy->pause_ns = 2 * policy->pause_ns < PAUSE_MAX_NS ? 2 * policy->pause_ns
                                                               : PAUSE_MAX_NS;
    policy->paused_until_ns = now_ns + policy->pause_ns;
    policy->free_ns = 0;
}
