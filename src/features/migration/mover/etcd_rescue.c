/* SPDX-License-Identifier: MIT */
/* etcd_rescue.c -- see etcd_rescue.h. */
#include "etcd_rescue.h"

#include "alarm_fence.h"
#include "etcd_lock.h"
#include "remote_users.h"

static const struct fence_owner ANYBODY = {.is_anybody = true};

static bool always(void *)
{
    return true;
}

static bool open_locks(struct remote *remote, bool *ret_had_lock)
{
    bool is_done = true, exists = true;

    while (is_done && exists) {
        struct kv *present = NULL;
        struct etcd_lock lock;

        is_done = etcd_lock_find(remote, &ANYBODY, &lock) &&
                  (!lock.exists ||
                   (remote_users_fetch(remote, &present) && etcd_lock_open(&lock, present) &&
                    etcd_lock_remove_record(&lock)));
        exists = lock.exists;
        *ret_had_lock |= exists;
        kv_free(present);
        etcd_lock_release(&lock);
    }
    return is_done;
}

/* A fence that is still on its way does not count, because decree serves only after etcd's answer. */
bool etcd_rescue_finds_fence(struct remote *remote, bool *ret_is_fenced)
{
    struct alarm_fences fences;
    struct etcd_lock lock;
    bool is_done;

    if (!remote_connect(remote) || !alarm_fences_find(remote, &ANYBODY, &fences))
        return false;
    is_done = etcd_lock_find(remote, &ANYBODY, &lock);
    if (is_done)
        *ret_is_fenced = fences.own_count > 0 || lock.exists;
    etcd_lock_release(&lock);
    return is_done;
}

/* Waits for REMOTE_DOUBT_MS, because the last calls of decree's members may still be on their way
 * to etcd. Then it disarms the alarms with which a migration has blocked writes, and gives etcd's
 * users back the rights that a migration has revoked (etcd_lock.h). It deletes the migration's own
 * user last, because that may be the only user with the rights for these steps. */
bool etcd_rescue_run(struct remote *remote, struct etcd_rescue *ret_rescue)
{
    uint64_t until_ms = remote_now_ms(remote) + REMOTE_DOUBT_MS;
    struct etcd_rescue rescue = {0};
    struct alarm_fences fences;
    bool had_lock = false, has_own_user;

    remote->may_act = always;
    if (!remote_connect(remote))
        return false;
    for (uint64_t now_ms; (now_ms = remote_now_ms(remote)) < until_ms;)
        remote->link.rest(remote->link.context, until_ms - now_ms);
    do {
        if (!alarm_fences_find(remote, &ANYBODY, &fences) ||
            !alarm_fences_lift(remote, &fences, UINT64_MAX))
            return false;
        rescue.was_fenced |= fences.own_count > 0;
    } while (fences.own_count == ALARM_FENCES_MAX);
    if (!open_locks(remote, &had_lock) || !etcd_lock_has_own_user(remote, &has_own_user) ||
        !remote_revision(remote, &rescue.revision) ||
        (has_own_user && !etcd_lock_remove_own_user(remote)))
        return false;
    rescue.was_fenced |= had_lock || has_own_user;
    rescue.has_other_alarm = fences.has_other_alarm;
    rescue.lacks_record = has_own_user && !had_lock;
    *ret_rescue = rescue;
    return true;
}
