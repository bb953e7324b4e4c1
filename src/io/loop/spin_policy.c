/* SPDX-License-Identifier: MIT */
/* spin_policy.c -- see spin_policy.h. */
#include "spin_policy.h"

/* A short wait earns one credit, and a long one costs LONG_WAIT_COST. The loop polls while it has
 * at least CREDIT_TO_SPIN. */
#define CREDIT_TO_SPIN 16u
#define CREDIT_MAX 32u
#define LONG_WAIT_COST 3u
#define IDLE_NS UINT64_C(10000000) /* a wait of this length removes all credit */
/* The core counts as contended if a yield lasts this long. That is more than other members need
 * for a request, and less than a time slice. */
#define CONTENDED_NS UINT64_C(600000)
/* After contention, polling stops for PAUSE_MIN_NS at first. The pause doubles up to
 * PAUSE_MAX_NS. */
#define PAUSE_MIN_NS UINT64_C(1000000)
#define PAUSE_MAX_NS UINT64_C(1000000000)
/* The core counts as free if there is no contention for this long after a pause. */
#define FREE_NS UINT64_C(10000000)

bool spin_policy_spins(const struct spin_policy *policy, uint64_t now_ns)
{
    return policy->credit >= CREDIT_TO_SPIN && now_ns >= policy->paused_until_ns;
}

void spin_policy_note_wait(struct spin_policy *policy, uint64_t waited_ns, uint64_t limit_ns)
{
    if (waited_ns >= IDLE_NS)
        policy->credit = 0;
    else if (waited_ns >= limit_ns)
        policy->credit = policy->credit > LONG_WAIT_COST ? policy->credit - LONG_WAIT_COST : 0;
    else if (policy->credit < CREDIT_MAX)
        policy->credit++;
}

void spin_policy_note_yield(struct spin_policy *policy, uint64_t away_ns, uint64_t now_ns)
{
    if (away_ns < CONTENDED_NS)
        return;
    if (policy->pause_ns == 0 || now_ns - away_ns > policy->paused_until_ns + FREE_NS)
        policy->pause_ns = PAUSE_MIN_NS;
    else
        policy->pause_ns = 2 * policy->pause_ns < PAUSE_MAX_NS ? 2 * policy->pause_ns
                                                               : PAUSE_MAX_NS;
    policy->paused_until_ns = now_ns + policy->pause_ns;
}
