/* SPDX-License-Identifier: MIT */
/* kept_call.h -- calls that are answered after their handler has returned. They wait for the
 * backend, for long work that is done in slices, or for a certain state of the member.
 *
 *     handler:  grpc_keep(call); error = backend->ops->...(done, call); return kept_call_offered(call, error);
 *     done():   if (kept_call_resume(call, error)) ... the response ...
 */
#ifndef DECREE_ETCD_KEPT_CALL_H
#define DECREE_ETCD_KEPT_CALL_H

#include <decree/node.h>

#include "etcd_errors.h"

/* This error code takes the place of the backend's if the caller lacks a right, so that the
 * operation was never passed to the backend. The call is not kept for it, and the handler need not
 * answer. */
#define KEPT_CALL_UNPERMITTED 2

/* What the backend did with the operation that it was offered for a kept call. */
enum kept_call_state {
    KEPT_CALL_WAITS = 1, /* it took the operation: the call is kept until done() is called */
    KEPT_CALL_FULL, /* it had no room: the handler returns FULL, and gets the request again later */
    KEPT_CALL_REFUSED, /* it refused the operation: the handler answers with the error */
};

/* Handles the result of passing a kept call's operation to the backend. The call stays kept only if
 * `error` is 0. */
enum kept_call_state kept_call_settle(struct grpc_call *call, int error);

/* As kept_call_settle(), for handlers that answer with etcd's errors: if the operation was refused, the call is
 * answered here. Returns what the handler has to return: 0, or FULL. */
int kept_call_offered(struct grpc_call *call, int error);

/* Works like kept_call_offered(), for a change of members, which does not wait for room. Changes
 * are made one at a time, so the wait would end in a time-out. */
int kept_call_offered_change(struct grpc_call *call, int error);

/* Keeps the call until the store shows all that was decided before. The function `then` answers it. It
 * is not called after an error, or if the client has gone. Returns what the handler has to return: 0,
 * or FULL. */
typedef void kept_call_then(struct grpc_call *call);
int kept_call_read(struct grpc_call *call, kept_call_then *then);

/* Call this from done(). Returns true if the call is to be answered now. Returns false if its
 * client has gone, or it was answered with the error. */
bool kept_call_resume(struct grpc_call *call, int error);

/* Call this for a resumed call that has changed nothing. It returns true if the store has got
 * another master meanwhile (kv_custody). A unary call then passes admit() again, which sends it to
 * that master. A stream fails. */
bool kept_call_follows_store(struct grpc_call *call);

#define KEPT_CALL_NO_QUORUM_TEXT "no quorum of members answered in time"

/* Returns how long a call of a register may still wait for a quorum. The time ends a little before
 * the client's deadline, so that the client gets KEPT_CALL_NO_QUORUM_TEXT. */
uint64_t kept_call_quorum_ms(const struct grpc_call *call);

/* Works like kept_call_quorum_ms(), for a call that is given to the registers now. If the client
 * has set no deadline, the time for which flow control has held the request back does not count. */
uint64_t kept_call_register_ms(const struct grpc_call *call);

/* Returns true if a call of a register that finds no room may wait for it. */
bool kept_call_may_wait(const struct grpc_call *call);

/* Answers a call of a register that has waited too long, and logs that. */
void kept_call_refuse_flood(struct grpc_call *call);

/* Returns etcd's error for an error of the backend. */
enum etcd_error etcd_error_of_backend(int error);

/* ---- calls that go on in steps, as tasks ---- */

enum deferred_state {
    DEFERRED_WORKS = 1, /* the next step comes in the next round of tasks */
    DEFERRED_WAITS,     /* the next step comes after TASKS_POLL_MS */
    DEFERRED_DONE       /* the call is answered, or handed on */
};

/* A call that is answered in steps. The owner embeds this in a struct that it allocates, and frees
 * that in the last step. */
struct deferred_call {
    struct task task;
    struct grpc_call *call; /* the call, which is kept */
    /* Does a bounded piece of work. stop means that nobody waits for the answer, or that the server
     * closes. The step is then the last one, and must return DEFERRED_DONE. */
    enum deferred_state (*step)(struct deferred_call *deferred, bool stop);
    bool is_bulk; /* see tasks_note_bulk() */
};

/* The caller sets `call` and `step`. The first step runs later. After tasks_stop(), the only step
 * comes at once, with stop. */
void deferred_call_add(struct deferred_call *deferred);

/* The last step calls this. Returns true if the step has to answer the call now. If `late` is set,
 * a client that still waits gets etcd's timeout instead. */
bool deferred_call_resume(struct deferred_call *deferred, bool late);

#endif
