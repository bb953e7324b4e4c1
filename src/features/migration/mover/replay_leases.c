/* SPDX-License-Identifier: MIT */
/* replay_leases.c -- gives etcd the leases that decree's changes name, with decree's TTLs; see
 * replay_inside.h. */
#include "replay_inside.h"

/* If a key that is sent to etcd has a lease that has already ended in decree, etcd gets the lease
 * with this TTL. */
#define STAND_IN_SECONDS 60

static void look_at_times(void *argument, const struct member_view *view)
{
    struct lease_rows *rows = argument;
    struct kv_lease lease;

    for (size_t i = 0; i < rows->count; i++)
        if (kv_lease(view->kv, rows->all[i].id, &lease))
            rows->all[i].number = lease.granted;
}

static bool list_leases(struct mover *mover, struct portion *portion)
{
    for (size_t i = 0; i < portion->count; i++) {
        const struct kv_pair *pair = &portion->changes[i].pair;
        const struct lease_row *there;

        if (pair->lease == 0 || pair->mod_revision < portion->first)
            continue;
        there = lease_rows_find(&mover->leases, pair->lease);
        if (!lease_rows_add(&portion->leases, pair->lease,
                            there != NULL ? there->number : STAND_IN_SECONDS))
            return mover_fail_memory(mover);
    }
    lease_rows_sort(&portion->leases);
    return portion->leases.count == 0 || mover_visit(mover, look_at_times, &portion->leases);
}

bool replay_grant_leases(struct mover *mover, struct portion *portion)
{
    struct lease_rows rows = {0};
    bool is_done = list_leases(mover, portion);

    for (size_t i = 0; is_done && i < portion->leases.count; i++) {
        const struct lease_row *row = &portion->leases.all[i];

        if (lease_rows_find(&mover->leases, row->id) == NULL)
            is_done = lease_rows_add(&rows, row->id, row->number) || mover_fail_memory(mover);
    }
    is_done = is_done && mover_call_for_leases(mover, LEASES_GRANT, &rows);
    for (size_t i = 0; is_done && i < rows.count; i++)
        is_done = lease_rows_add(&mover->leases, rows.all[i].id, rows.all[i].number) ||
                  mover_fail_memory(mover);
    if (rows.count > 0)
        lease_rows_sort(&mover->leases);
    lease_rows_release(&rows);
    return is_done;
}

bool replay_has_short_lease(const struct mover *mover, const struct portion *portion, size_t at,
                            size_t end)
{
    for (; at < end; at++) {
        const struct lease_row *row = lease_rows_find(&portion->leases,
                                                      portion->changes[at].pair.lease);

        if (row != NULL && mover_lease_is_short(mover, row))
            return true;
    }
    return false;
}

bool replay_correct_leases(struct mover *mover, const struct portion *portion, size_t at,
                           size_t end)
{
    struct lease_rows rows = {0};
    bool is_done = true;

    for (; is_done && at < end; at++) {
        const struct lease_row *row = lease_rows_find(&portion->leases,
                                                      portion->changes[at].pair.lease);

        if (row != NULL)
            is_done = lease_rows_add(&rows, row->id, row->number) || mover_fail_memory(mover);
    }
    lease_rows_sort(&rows);
    is_done = is_done && mover_correct_leases(mover, &rows);
    lease_rows_release(&rows);
    return is_done;
}
