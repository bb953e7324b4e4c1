/* SPDX-License-Identifier: MIT */
/* lock_contender.h -- runs a "contender": a call that waits for a lock or for the lead of an election,
 * until it wins or gives up.
 *
 *     [GRANTING -->] ENTERING --> [WAITING -->] CONFIRMING --> won() or lost()
 *          \-------------\------------\--------------\-------> LEAVING, when the caller leaves
 *
 * A contender joins the queue by writing a key that is attached to its lease. If the request has no
 * lease, the contender is granted one of a minute, as in etcd. It then watches only the key that was
 * made last before its own, so a deleted key wakes just one contender. When no older key is left, a
 * linearizable read confirms that the contender's own key still exists.
 *
 * Each step is a task, because callbacks of the backend and of the watch hub must not make new
 * requests to either. If the backend is full, the step is retried in the next round of tasks. The retry
 * does not itself wake the event loop.
 *
 * A contender that gives up deletes what it made: the lease that it was granted, or its key. The
 * key stays if another call of this member waits with the same lease, and so with the same key. It
 * also stays if such a call of any member may have won (lock_withdraw()).
 *
 * A contender acts as its user. The user's rights are checked again whenever the contender wakes, but
 * the token may expire during the wait. If the user lacks the right to clean up, the server deletes the
 * contender's key in its own name. It does not revoke the lease, which may hold keys of other users.
 */
#ifndef DECREE_ETCD_LOCK_CONTENDER_H
#define DECREE_ETCD_LOCK_CONTENDER_H

#include "etcd_errors.h"
#include "lock_queues.h"
#include "services.h"

struct lock_contender;

struct lock_contenders { /* all contenders of one member */
    size_t count;
    struct id_table by_made; /* one contender for each revision that has made a contender's key */
    struct lock_queues queues;
};

/* The callbacks that report whether a contender got the lock. Either won() or lost() is called, in a later
 * turn, unless lock_contender_leave() comes first. The contender is freed afterwards. */
struct lock_contender_events {
    /* Reports that the contender has the lock, as of this revision of the store. Return false if no
     * client got the answer; then the contender gives up the lock. */
    bool (*won)(void *context, const struct lock_contender *contender, int64_t revision);
    void (*lost)(void *context, enum etcd_error error);
    /* Asks whether the contender may keep this many bytes in all. After false it takes no further step,
     * and the caller must withdraw it later. */
    bool (*may_keep)(void *context, size_t bytes);
};

struct lock_request { /* bytes are borrowed for the call */
    struct kv_bytes name, value;
    int64_t lease;   /* With 0, a new lease is granted for the call. */
    bool sets_value; /* If the key exists already, it gets `value` too. */
};

/* Returns how many bytes of its request a contender keeps. */
size_t lock_request_kept_bytes(const struct lock_request *request);

/* Begins to compete for a lock or an election. Returns NULL when out of memory. */
struct lock_contender *lock_contender_new(const struct services *services,
                                          const struct lock_request *request,
                                          const struct caller *caller,
                                          const struct lock_contender_events *events,
                                          void *context);

/* Checks the user's rights on the lock's prefix and on the contender's key. If that key is not
 * written yet, it also checks the rights on the lease. */
enum etcd_error lock_contender_judge(const struct lock_contender *contender);

/* Withdraws the contender. Neither won() nor lost() is called afterwards. */
void lock_contender_leave(struct lock_contender *contender);

/* These return details of a contender. won() may call them. */
struct kv_bytes lock_contender_name(const struct lock_contender *contender);
struct kv_bytes lock_contender_key(const struct lock_contender *contender);
int64_t lock_contender_lease(const struct lock_contender *contender);
/* lock_contender_made() returns the revision at which the contender's key was created.
 * lock_contender_entered() returns the store's revision when the contender joined the queue for the
 * lock. */
int64_t lock_contender_made(const struct lock_contender *contender);
int64_t lock_contender_entered(const struct lock_contender *contender);

#endif
