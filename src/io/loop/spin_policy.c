/* SPDX-License-Identifier: MIT */
/* spin_policy.c -- see spin_policy.h. */
#include "spin_policy.h"

#define CREDIT_TO_SPIN 16u
#define CREDIT_MAX 32u
#define LONG_WAIT_COST 3u
#define IDLE_NS UINT64_C(10000000) /* such a wait takes all credit */
#define CONTENDED_NS \
    UINT64_C(600000) /* more than other members need for a request; less than a time slice */
#define PAUSE_MIN_NS UINT64_C(1000000)
#define PAUSE_MAX_NS UINT64_C(1000000000)
#define FREE_NS UINT64_C(10000000) /* without contention after a pause: the core was free */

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
