/* SPDX-License-Identifier: MIT */
/* deferred_calls.h -- calls that are answered later: after long work that is done in slices, or
 * when the member has reached a certain state.
 *
 *     deferred_calls_add() --> step() returns DEFERRED_WORKS: the next step comes in the next turn
 *                                             DEFERRED_WAITS: the next step comes after 10 ms
 *                                             DEFERRED_DONE:  the call is answered
 *
 * A step does a bounded piece of work. All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_SERVER_DEFERRED_CALLS_H
#define DECREE_SERVER_DEFERRED_CALLS_H

#include "etcd_errors.h"
#include "linked_list.h"
#include "loop_part.h"

enum deferred_state { DEFERRED_WORKS = 1, DEFERRED_WAITS, DEFERRED_DONE };

/* Embedded in a struct that the owner has allocated, and frees in the last step. */
struct deferred_call {
    struct list_link link;
    struct grpc_call *call; /* kept */
    /* stop: nobody waits for the answer any more, or the server closes. This is then the last step,
     * and returns DEFERRED_DONE. */
    enum deferred_state (*step)(struct deferred_call *deferred, bool stop);
};

#define DEFERRED_LARGE_ANSWERS_MAX 4u /* written at a time; see answer.h */

struct deferred_calls {
    struct loop_part part; /* awake while a call works; its timer runs while one waits */
    uv_loop_t *loop;
    struct list_link working, waiting;
    /* Of answer.h: */
    unsigned large_answers;  /* being written now */
    uint64_t spooled_bytes;  /* of answers whose clients are reading them */
    uint32_t pins;           /* of the store, by answers */
    uint64_t waits_since_ms; /* how long compaction has waited for them */
    bool compaction_first;   /* too long: it gets its turn before other large answers */
};

void deferred_calls_start(struct deferred_calls *calls, uv_loop_t *loop);

/* call and step are set; the first step comes later. Once deferred_calls_close() was called, the
 * only step comes at once, with stop. */
void deferred_calls_add(struct deferred_calls *calls, struct deferred_call *deferred);

/* If this call waits, its next step comes in the next turn. */
void deferred_calls_wake(struct deferred_calls *calls, const struct grpc_call *call);

/* For the last step. Returns true if the step has to answer the call now. late: the client, if it
 * still waits, gets etcd's timeout instead. */
bool deferred_call_resume(struct deferred_call *deferred, bool late);

void deferred_calls_close(struct deferred_calls *calls, void (*closed)(void *context),
                          void *context);

#endif
