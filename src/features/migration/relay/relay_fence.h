/* SPDX-License-Identifier: MIT */
/* relay_fence.h -- decides whether etcd's answer to a relayed call is valid, if a cut-over may have
 * fenced etcd meanwhile, that is, made it refuse writes.
 *
 * If the fence is a CORRUPT alarm, etcd's errors show that. A lock (mover/etcd_lock.h) is harder to
 * notice. A locked etcd refuses a call as if the client lacked a right. And it still accepts grants
 * of leases, and any call with root's certificate. So such refusals and accepted writes are judged
 * only after a linearizable read of decree. A refusal is valid if the phase has not changed since
 * the call was sent, and is not LIFTING. An accepted write is valid if etcd still serves, or if
 * decree has copied it.
 */
#ifndef DECREE_MIGRATION_RELAY_FENCE_H
#define DECREE_MIGRATION_RELAY_FENCE_H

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
    /* There is no verdict yet. Call relayed_answer_judge() again when the cut-over has ended. */
    RELAYED_WAITS,
    /* etcd has accepted a write, but decree serves now, and it is unknown whether decree has copied
     * that write. */
    RELAYED_UNKNOWN,
    /* The call must be repeated. It has changed nothing on the side that serves next. */
    RELAYED_REPEATS
};

/* Returns true if the answer may come from an etcd whose users have lost their roles for a
 * cut-over. Such an etcd refuses calls that it should allow, and accepts some writes that decree
 * may not copy. The caller then makes a linearizable read of decree, and calls
 * relayed_answer_judge(). */
bool relayed_answer_is_doubtful(const struct relayed_answer *answer, const struct kv *kv);
enum relayed_verdict relayed_answer_judge(const struct relayed_answer *answer, const struct kv *kv);

#endif
