/* SPDX-License-Identifier: MIT */
/* alarm_fence.h -- fences etcd with an alarm. That makes it read-only, because etcd refuses all
 * changes of keys and leases while any CORRUPT alarm is raised.
 *
 * Each alarm has a member id. For a fence, the id is made up: 12 bits are 0xdec, 28 bits come
 * from the identity of the cluster that raises it, and 24 bits from the number of the attempt
 * (migration.h). So each attempt has its own alarm, and a late call that lifts an earlier one
 * does no harm.
 *
 * etcd 3.4 and 3.5 have two faults. First, they check no rights while an alarm is raised. So if
 * such an etcd has users, it gets a lock instead (etcd_lock.h). Second, they obey only the kind
 * of alarm that began or ended last. So such an etcd without users gets a NOSPACE alarm with the
 * same id just before the CORRUPT one. Both kinds are then raised, and no other alarm can make a
 * kind begin or end. A member that restarts under an alarm checks rights again; see return_users.c.
 *
 * Functions that return false leave the reason in remote->text.
 */
#ifndef DECREE_MIGRATION_ALARM_FENCE_H
#define DECREE_MIGRATION_ALARM_FENCE_H

#include "fence_owner.h"
#include "remote.h"

#define ALARM_FENCES_MAX 64u

struct alarm_fences {
    struct {
        uint64_t id;
        Etcdserverpb__AlarmType type;
    } own[ALARM_FENCES_MAX];
    size_t own_count;
    bool has_foreign_fence; /* Another cluster of decree has fenced etcd. */
    /* etcd has an alarm that this cluster of decree has not raised. It may be etcd's own, or one
     * with which another cluster of decree blocks writes. */
    bool has_other_alarm;
    /* etcd has a NOSPACE alarm of its own, not one that decree has raised to block writes. */
    bool is_full;
    uint64_t full_member; /* the member id in that NOSPACE alarm */
};

bool alarm_fences_find(struct remote *remote, const struct fence_owner *owner,
                       struct alarm_fences *ret_fences);

/* Returns true if `fences` contains the CORRUPT alarm of this attempt. */
bool alarm_fences_have(const struct alarm_fences *fences, const struct fence_owner *owner,
                       uint64_t attempt);

/* Disarms the alarms in fences->own that were raised in attempts up to attempt_max. */
bool alarm_fences_lift(struct remote *remote, const struct alarm_fences *fences,
                       uint64_t attempt_max);

bool alarm_fence_raise(struct remote *remote, const struct fence_owner *owner, uint64_t attempt,
                       bool adds_nospace);

/* Disarms the NOSPACE alarms that etcd has raised by itself, but not those with which decree blocks
 * writes. etcd raises such an alarm again when a write finds it still full. */
bool alarm_fences_end_fullness(struct remote *remote, const struct fence_owner *owner);

/* Tests whether etcd refuses writes, by sending one that cannot have an effect. An alarm in etcd's list does not prove
 * that etcd obeys it. */
bool alarm_fence_test(struct remote *remote, bool *ret_holds);

#endif
