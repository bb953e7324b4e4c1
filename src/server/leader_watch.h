/* SPDX-License-Identifier: MIT */
/* leader_watch.h -- reports when the cluster has been without a leader for too long.
 *
 *     ten checks in each timeout:  a leader is known -----------------> the time begins anew
 *                                  none for longer than the timeout --> leaderless()
 *
 * leaderless() comes again with each check until a leader is known, so that calls that began in
 * between hear of it too.
 */
#ifndef DECREE_SERVER_LEADER_WATCH_H
#define DECREE_SERVER_LEADER_WATCH_H

#include "backend.h"
#include "loop_part.h"

struct leader_watch {
    struct loop_part part;
    uv_loop_t *loop;
    struct backend *backend;
    uint64_t
        since_ms; /* the first check without a leader, by the loop's clock; 0: a leader is known */
    uint32_t timeout_ms;
    void (*leaderless)(void *context);
    void *context;
};

/* The backend and the context are borrowed until it is closed. */
void leader_watch_start(struct leader_watch *watch, uv_loop_t *loop, struct backend *backend,
                        uint32_t timeout_ms, void (*leaderless)(void *context), void *context);

/* Whether there has been no leader for longer than the timeout. */
bool leader_watch_is_over(const struct leader_watch *watch);

/* leaderless() is not called any more; closed() is called later. */
void leader_watch_close(struct leader_watch *watch, void (*closed)(void *context), void *context);

#endif
