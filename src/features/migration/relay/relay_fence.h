/* SPDX-License-Identifier: MIT */
/* relay_fence.h -- judges an answer of etcd that may have met the fence of a cut-over.
 *
 * A CORRUPT alarm names itself in its refusals. A lock (mover/etcd_lock.h) does not: it refuses as if the client lacked a right,
 * and it lets through root's certificate and the grants of leases. So such answers count only after a linearizable read of
 * decree has shown where the migration stands.
 */
#ifndef DECREE_ETCD_RELAY_FENCE_H
#define DECREE_ETCD_RELAY_FENCE_H

#include "kv.h"

struct relayed_answer {
    const char *path;
    bool is_write;
    uint64_t attempt;    /* The migration had this attempt when the call left for etcd. */
    const char *refusal; /* NULL: etcd has taken the call. */
    struct kv_bytes request, response;
};

enum relayed_verdict {
    RELAYED_HOLDS = 1,
    /* The verdict has to wait for the end of the pause. */
    RELAYED_WAITS,
    RELAYED_UNKNOWN, /* Nothing shows whether the store has the change. */
    RELAYED_REPEATS  /* The call has changed nothing on the side that serves next. */
};

/* Returns true if the answer may have met the fence. The caller then makes a linearizable read of decree, and calls
 * relayed_answer_judge(). */
bool relayed_answer_is_doubtful(const struct relayed_answer *answer, const struct kv *kv);
enum relayed_verdict relayed_answer_judge(const struct relayed_answer *answer, const struct kv *kv);

#endif
