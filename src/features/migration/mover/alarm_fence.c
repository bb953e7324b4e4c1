/* SPDX-License-Identifier: MIT */
/* alarm_fence.c -- see alarm_fence.h. */
#include "alarm_fence.h"

#define FENCE_TAG UINT64_C(0xdec)
#define FENCE_TAG_SHIFT 52u
#define ATTEMPT_BITS 24u
#define ATTEMPT_MASK ((UINT64_C(1) << ATTEMPT_BITS) - 1)
#define CORRUPT ETCDSERVERPB__ALARM_TYPE__CORRUPT
#define NOSPACE ETCDSERVERPB__ALARM_TYPE__NOSPACE

static uint64_t fence_id(const struct fence_owner *owner, uint64_t attempt)
{
    return FENCE_TAG << FENCE_TAG_SHIFT | (owner->identity & FENCE_IDENTITY_MASK) << ATTEMPT_BITS |
           (attempt & ATTEMPT_MASK);
}

bool alarm_fences_find(struct remote *remote, const struct fence_owner *owner,
                       struct alarm_fences *ret_fences)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    Etcdserverpb__AlarmResponse *response = remote_ask(remote, &request.base);

    *ret_fences = (struct alarm_fences){0};
    for (size_t i = 0; response != NULL && i < response->n_alarms; i++) {
        uint64_t id = response->alarms[i]->memberid;
        bool is_fence = id >> FENCE_TAG_SHIFT == FENCE_TAG;

        if (!is_fence && response->alarms[i]->alarm == NOSPACE) {
            ret_fences->is_full = true;
            ret_fences->full_member = id;
        }
        if (!is_fence || !fence_owner_has(owner, id >> ATTEMPT_BITS)) {
            ret_fences->has_other_alarm = true;
            ret_fences->has_foreign_fence |= is_fence && response->alarms[i]->alarm == CORRUPT;
        } else if (ret_fences->own_count < ALARM_FENCES_MAX) {
            ret_fences->own[ret_fences->own_count].id = id;
            ret_fences->own[ret_fences->own_count++].type = response->alarms[i]->alarm;
        }
    }
    remote_free(response);
    return response != NULL;
}

bool alarm_fences_have(const struct alarm_fences *fences, const struct fence_owner *owner,
                       uint64_t attempt)
{
    for (size_t i = 0; i < fences->own_count; i++)
        if (fences->own[i].id == fence_id(owner, attempt) && fences->own[i].type == CORRUPT)
            return true;
    return false;
}

static bool set_alarm(struct remote *remote, uint64_t id, Etcdserverpb__AlarmType type,
                      bool is_raised)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;

    request.action = is_raised ? ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE
                               : ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
    request.memberid = id;
    request.alarm = type;
    return remote_tell(remote, &request.base);
}

/* Disarms the alarms with which this cluster of decree has made etcd refuse writes: first the
 * CORRUPT ones, then the NOSPACE ones.
 *
 * The order matters if a new pair of alarms is raised meanwhile. A kind of alarm begins with its
 * first alarm, and ends with its last. etcd before 3.6 obeys only the kind that began or ended
 * last, which must be CORRUPT. In the other order, the new NOSPACE alarm could begin its kind,
 * while the old CORRUPT alarm keeps the new one from beginning anything.
 */
bool alarm_fences_lift(struct remote *remote, const struct alarm_fences *fences,
                       uint64_t attempt_max)
{
    for (unsigned pass = 0; pass < 2; pass++)
        for (size_t i = 0; i < fences->own_count; i++)
            if ((fences->own[i].type == CORRUPT) == (pass == 0) &&
                (fences->own[i].id & ATTEMPT_MASK) <= attempt_max &&
                !set_alarm(remote, fences->own[i].id, fences->own[i].type, false))
                return false;
    return true;
}

bool alarm_fence_raise(struct remote *remote, const struct fence_owner *owner, uint64_t attempt,
                       bool adds_nospace)
{
    return (!adds_nospace || set_alarm(remote, fence_id(owner, attempt), NOSPACE, true)) &&
           set_alarm(remote, fence_id(owner, attempt), CORRUPT, true);
}

bool alarm_fences_end_fullness(struct remote *remote, const struct fence_owner *owner)
{
    struct alarm_fences fences;

    for (unsigned i = 0; i < ALARM_FENCES_MAX; i++) {
        if (!alarm_fences_find(remote, owner, &fences))
            return false;
        if (!fences.is_full)
            break;
        if (!set_alarm(remote, fences.full_member, NOSPACE, false))
            return false;
    }
    return true;
}

/* The test write revokes the lease 0. That lease never exists, so the write changes nothing. */
bool alarm_fence_test(struct remote *remote, bool *ret_holds)
{
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    bool is_taken = remote_tell(remote, &request.base);

    *ret_holds = !is_taken && remote_says(remote, "corrupt cluster");
    return is_taken || *ret_holds || remote_says(remote, "lease not found");
}
