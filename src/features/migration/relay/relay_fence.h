/* SPDX-License-Identifier: MIT */
/* relay_fence.h -- decides whether etcd's answer to a relayed call is valid, if a cut-over may
 * have fenced etcd meanwhile.
 *
 * If the fence is a CORRUPT alarm, etcd's errors show that. A lock (mover/etcd_lock.h) is harder
 * to notice. A locked etcd refuses a call as if the client lacked a right. And it still accepts
 * grants of leases, and any call with root's certificate. So these answers are trusted only
 * after a linearizable read of decree has shown the phase of the migration.
 */
#ifndef DECREE_ETCD_RELAY_FENCE_H
#define DECREE_ETCD_RELAY_FENCE_H

#include "kv.h"

struct relayed_answer {
    const char *path;
    bool is_write;
    uint64_t attempt;    /* migration.attempt when the call was sent to etcd */
    const char *refusal; /* etcd's error text, or NULL after a success */
    struct kv_bytes request, response;
};

enum relayed_verdict {
    RELAYED_HOLDS = 1,
    /* The caller must ask again when the cut-over has ended. */
    RELAYED_WAITS,
    RELAYED_UNKNOWN, /* It is unknown whether decree has copied the write. */
    /* The call must be repeated. It has changed nothing on the side that serves next. */
    RELAYED_REPEATS
};

/* Returns true if a cut-over's fence may have affected the answer. The caller then makes a
 * linearizable read of decree, and calls relayed_answer_judge(). */
bool relayed_answer_is_doubtful(const struct relayed_answer *answer, const struct kv *kv);
enum relayed_verdict relayed_answer_judge(const struct relayed_answer *answer, const struct kv *kv);

#endif
