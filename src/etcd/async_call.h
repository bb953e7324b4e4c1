/* SPDX-License-Identifier: MIT */
/* async_call.h -- helps with asynchronous calls, which are answered after their handler has returned. They
 * wait for the backend, for long work that is done in slices, or for a certain state of the member.
 *
 *     handler:  grpc_keep(call); error = backend->ops->...(done, call); return async_call_offered(call, error);
 *     done():   if (async_call_resume(call, error)) ... the response ...
 */
#ifndef DECREE_ETCD_ASYNC_CALL_H
#define DECREE_ETCD_ASYNC_CALL_H

#include "etcd_errors.h"

/* kv_ask() returns this if it has not proposed the command, because the user lacks a right or the
 * call must wait for its turn. The call is not kept, and the handler need not answer it. */
#define ASYNC_CALL_NOT_OFFERED 2

/* Says how the backend has responded to the operation of an asynchronous call. */
enum async_call_state {
    /* The backend has taken the operation. The call is kept until done() is called. */
    ASYNC_CALL_WAITS = 1,
    /* The backend had no room. The handler returns FULL, and gets the request again later. */
    ASYNC_CALL_FULL,
    /* The backend has refused the operation. The handler answers with the error. */
    ASYNC_CALL_REFUSED,
};

/* Handles the result of passing an asynchronous call's operation to the backend. The call stays
 * kept only if `error` is 0. */
enum async_call_state async_call_settle(struct grpc_call *call, int error);

/* Works like async_call_settle(), but also answers the call with etcd's error if the backend has
 * refused the operation. Returns what the handler has to return: 0, or FULL. */
[[nodiscard]] int async_call_offered(struct grpc_call *call, int error);

/* Works like async_call_offered(), for a change of members. If the backend has no room, the call
 * fails at once. Changes are made one at a time, so a wait would only end in a timeout. */
[[nodiscard]] int async_call_offered_change(struct grpc_call *call, int error);

/* async_call_read() does a linearizable read, and then calls `then`, which answers the call. `then`
 * is not called after an error, or if the client has gone. Returns what the handler has to return:
 * 0, or FULL. */
typedef void async_call_then(struct grpc_call *call);
[[nodiscard]] int async_call_read(struct grpc_call *call, async_call_then *then);

/* Resumes an asynchronous call in the backend's completion. Returns true if it is to be answered
 * now. Returns false if its client has gone, or if it was answered with the error. */
bool async_call_resume(struct grpc_call *call, int error);

/* Redirects a call if another server has become the master of the data while the call waited
 * (kv_custody()). A unary call is started again, so that it goes to that master. A stream fails.
 * Returns true in both cases, and the caller must then leave the call alone. Use this only for a
 * resumed call that has changed nothing. */
bool async_call_follows_store(struct grpc_call *call);

#define ASYNC_CALL_NO_QUORUM_TEXT "no quorum of members answered in time"

/* Returns how long a request to the registers may still wait for a quorum. The time ends a little
 * before the client's deadline, so that the client gets ASYNC_CALL_NO_QUORUM_TEXT. */
uint64_t async_call_quorum_ms(const struct grpc_call *call);

/* Works like async_call_quorum_ms(), for a call that is passed to the registers now. If the
 * client has set no deadline, the default timeout starts now. So a delay by flow control does
 * not shorten it. */
uint64_t async_call_register_ms(const struct grpc_call *call);

/* When the registers' queue is full, this returns true if the call may keep waiting for room. */
bool async_call_may_wait(const struct grpc_call *call);

/* Refuses a request that has waited too long for room in the registers, and logs that. */
void async_call_refuse_flood(struct grpc_call *call);

/* Returns etcd's error for an error of the backend. */
enum etcd_error etcd_error_of_backend(int error);

/* ---- calls that go on in steps, as tasks ---- */

enum deferred_state {
    DEFERRED_WORKS = 1, /* the next step comes in the next round of tasks */
    DEFERRED_WAITS,     /* the next step comes after TASKS_POLL_MS */
    DEFERRED_DONE       /* The call is answered, or something else has taken it over. */
};

/* A call that is answered in steps. The owner embeds this in a struct that it allocates, and frees
 * that in the last step. */
struct deferred_call {
    struct task task;
    struct grpc_call *call; /* the call, kept with grpc_keep() */
    /* Does a bounded piece of work. `stop` is true if nobody waits for the answer any more, or
     * if the server is closing. The step is then the last one, and must return DEFERRED_DONE. */
    enum deferred_state (*step)(struct deferred_call *deferred, bool stop);
    bool is_bulk; /* The call has much to send; see tasks_note_bulk(). */
};

/* Schedules the first step of a call, which runs later. The caller has set `call` and `step`. After
 * tasks_stop(), the step runs at once, with `stop` set, and is the only one. */
void deferred_call_add(struct deferred_call *deferred);

/* Resumes the call in its last step. Returns true if the step has to answer it now. If `late` is
 * set, a client that still waits gets etcd's timeout instead. */
bool deferred_call_resume(struct deferred_call *deferred, bool late);

#endif
