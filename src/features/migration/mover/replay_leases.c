/* SPDX-License-Identifier: MIT */
/* replay_leases.c -- gives etcd decree's leases on the way back, with decree's TTLs; see
 * replay_inside.h.
 *
 * A client may have revoked a lease and granted its id again with another TTL. To change the TTL in
 * etcd, the mover must revoke and grant the lease there too. It may do so only while the lease has
 * no keys, or etcd would make an extra revision. decree's history does not show grants, so a wrong
 * TTL is corrected before the first put that finds the lease without keys.
 *
 * etcd tells whether a lease has keys only by listing them all. So the mover remembers one of these
 * keys, and asks again only when that key has left the lease.
 *
 * A grant counts as having the requested TTL, even if etcd raises that to its minimum. Otherwise
 * such a lease would be corrected in each round.
 */
#include "replay_inside.h"

/* If a key that is sent to etcd has a lease that has already ended in decree, etcd gets the lease
 * with this TTL. */
#define STAND_IN_SECONDS 60
/* An era (see begin_era()) ends after ERA_REVOCATIONS revocations, plus ERA_REVOCATIONS_PER_LEASE
 * for each of etcd's leases. Each member then renews all leases. With these limits, that takes
 * fewer renewals than the era had revocations. */
#define ERA_REVOCATIONS 1024u
#define ERA_REVOCATIONS_PER_LEASE 4u

/* ---- revoking and granting ---- */

/* Returns the value of regrant_era or regrant_mark that follows `last`. Its upper half is the
 * mover's attempt. So it differs from the values of all other movers, and from any plain attempt
 * number, which look_at_regrants() uses when no era is published. */
static uint64_t next_number(const struct mover *mover, uint64_t last)
{
    return mover->attempt << 32 | (uint32_t)(last + 1);
}

/* Begins an era, which is a period in which one mover remembers all leases that it revokes. A
 * member renews all leases whenever it notices a new era, and so learns their present TTLs. The
 * mover can therefore forget the earlier revocations and their announcements. Do not call this
 * while a revocation is under way. */
static bool begin_era(struct mover *mover)
{
    Decree__V1__MigrationProgress *progress = &mover->progress;

    progress->regrant_era = next_number(mover, progress->regrant_era);
    progress->regrant_mark = 0;
    lease_rows_release(&mover->revoked_leases);
    mover->noted_ms = 0;
    mover->work.has_era = mover_note(mover, progress->activity);
    return mover->work.has_era;
}

/* Begins a new era if there is none, or if the present one has had too many revocations. An era
 * does not end while clients are paused, because the members' renewals would lengthen the pause. */
static bool keep_era(struct mover *mover)
{
    size_t most = ERA_REVOCATIONS + ERA_REVOCATIONS_PER_LEASE * mover->leases.count;

    return (mover->work.has_era &&
            (mover->revoked_leases.count < most || mover->state.phase == MIGRATION_CLOSED)) ||
           begin_era(mover);
}

static bool note_revoked(struct mover *mover, const struct lease_rows *rows)
{
    struct lease_rows *revoked = &mover->revoked_leases;
    bool is_noted = true;

    if (rows->count == 0)
        return true;
    for (size_t i = 0; is_noted && i < rows->count; i++)
        is_noted = lease_rows_add(revoked, rows->all[i].id, 0);
    lease_rows_sort(revoked);
    return is_noted || mover_fail_memory(mover);
}

static bool revoke_leases(struct mover *mover, struct lease_rows *rows)
{
    return note_revoked(mover, rows) && mover_call_for_leases(mover, LEASES_REVOKE, rows);
}

bool replay_note_revocation(struct mover *mover, int64_t id)
{
    struct lease_row row = {.id = id}, *there = lease_rows_find(&mover->leases, id);

    /* Mark the TTL as unknown, so that the lease is granted again before the next put that names
     * it. */
    if (there != NULL)
        there->number = 0;
    return note_revoked(mover, &(struct lease_rows){.all = &row, .count = 1});
}

/* Tells all members which of the leases that are about to be granted were revoked in this era. A
 * member that has not noticed the revocation would otherwise time its renewals by the former TTL,
 * and the lease could expire in etcd.
 *
 * The announcement is a range of ids, which only grows within an era. So it does no harm if a
 * member misses one announcement and sees a later one. */
static bool announce_grants(struct mover *mover, const struct lease_rows *rows)
{
    Decree__V1__MigrationProgress *progress = &mover->progress;
    uint64_t mark = progress->regrant_mark;

    for (size_t i = 0; i < rows->count; i++) {
        int64_t id = rows->all[i].id;

        if (lease_rows_find(&mover->revoked_leases, id) == NULL)
            continue;
        if (progress->regrant_mark == 0 || id < progress->lowest_regranted)
            progress->lowest_regranted = id;
        if (progress->regrant_mark == 0 || id > progress->highest_regranted)
            progress->highest_regranted = id;
        progress->regrant_mark = next_number(mover, mark);
    }
    if (progress->regrant_mark == mark)
        return true;
    mover->noted_ms = 0;
    return mover_note(mover, progress->activity);
}

static bool grant_leases(struct mover *mover, struct lease_rows *rows)
{
    return announce_grants(mover, rows) && mover_call_for_leases(mover, LEASES_GRANT, rows);
}

/* Adds those rows of `list` to `rows` that `known` lacks. */
static bool list_missing(struct mover *mover, const struct lease_rows *list,
                         const struct lease_rows *known, struct lease_rows *rows)
{
    for (size_t i = 0; i < list->count; i++)
        if (lease_rows_find(known, list->all[i].id) == NULL &&
            !lease_rows_add(rows, list->all[i].id, list->all[i].number))
            return mover_fail_memory(mover);
    return true;
}

static bool grant_missing(struct mover *mover, const struct lease_rows *wanted)
{
    struct lease_rows rows = {0};
    bool is_done = list_missing(mover, wanted, &mover->leases, &rows) && grant_leases(mover, &rows);

    for (size_t i = 0; is_done && i < rows.count; i++)
        is_done = lease_rows_add(&mover->leases, rows.all[i].id, rows.all[i].number) ||
                  mover_fail_memory(mover);
    if (rows.count > 0)
        lease_rows_sort(&mover->leases);
    lease_rows_release(&rows);
    return is_done;
}

static bool revoke_others(struct mover *mover, const struct lease_rows *wanted)
{
    struct lease_rows rows = {0}, *there = &mover->leases;
    bool is_done = list_missing(mover, there, wanted, &rows) && revoke_leases(mover, &rows);
    size_t count = 0;

    for (size_t i = 0; i < there->count; i++)
        if (!is_done || lease_rows_find(&rows, there->all[i].id) == NULL)
            there->all[count++] = there->all[i];
    there->count = count;
    lease_rows_release(&rows);
    return is_done;
}

/* ---- correcting TTLs ---- */

static bool may_correct(const struct mover *mover, const struct lease_row *wanted)
{
    const struct lease_row *there = lease_rows_find(&mover->leases, wanted->id);

    return there != NULL && there->number != wanted->number &&
           lease_rows_find(&mover->busy_leases, wanted->id) == NULL;
}

/* Moves the leases that have keys in etcd from `rows` to mover->busy_leases. */
static bool set_busy_aside(struct mover *mover, struct lease_rows *rows)
{
    bool is_done = mover_call_for_leases(mover, LEASES_PICK_KEY, rows);
    size_t count = 0;

    for (size_t i = 0; is_done && i < rows->count; i++) {
        if (rows->all[i].number == 0)
            rows->all[count++] = rows->all[i];
        else if (!lease_rows_add(&mover->busy_leases, rows->all[i].id, rows->all[i].number))
            is_done = mover_fail_memory(mover);
    }
    if (count < rows->count)
        lease_rows_sort(&mover->busy_leases);
    rows->count = count;
    return is_done;
}

static bool correct_leases(struct mover *mover, const struct lease_rows *wanted)
{
    struct lease_rows rows = {0};
    bool is_done = true;

    for (size_t i = 0; is_done && i < wanted->count; i++)
        if (may_correct(mover, &wanted->all[i]))
            is_done = lease_rows_add(&rows, wanted->all[i].id, 0) || mover_fail_memory(mover);
    is_done = is_done && set_busy_aside(mover, &rows);
    for (size_t i = 0; i < rows.count; i++)
        rows.all[i] = *lease_rows_find(wanted, rows.all[i].id);
    is_done = is_done && revoke_leases(mover, &rows) && grant_leases(mover, &rows);
    for (size_t i = 0; is_done && i < rows.count; i++)
        *lease_rows_find(&mover->leases, rows.all[i].id) = rows.all[i];
    lease_rows_release(&rows);
    return is_done;
}

/* ---- all leases ---- */

bool replay_find_leases(struct mover *mover)
{
    lease_rows_release(&mover->busy_leases);
    return keep_era(mover) && mover_list_leases_of_etcd(mover, &mover->leases) &&
           mover_call_for_leases(mover, LEASES_ASK, &mover->leases);
}

bool replay_match_leases(struct mover *mover, const struct lease_rows *here)
{
    return mover_relist_leases(mover) && keep_era(mover) && correct_leases(mover, here) &&
           revoke_others(mover, here) && grant_missing(mover, here);
}

/* ---- the leases of a portion ---- */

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
                            there != NULL && there->number > 0 ? there->number : STAND_IN_SECONDS))
            return mover_fail_memory(mover);
    }
    lease_rows_sort(&portion->leases);
    return portion->leases.count == 0 || mover_visit(mover, look_at_times, &portion->leases);
}

bool replay_grant_leases(struct mover *mover, struct portion *portion)
{
    return list_leases(mover, portion) && grant_missing(mover, &portion->leases);
}

bool replay_may_correct_leases(const struct mover *mover, const struct portion *portion, size_t at,
                               size_t end)
{
    for (; at < end; at++) {
        const struct lease_row *row = lease_rows_find(&portion->leases,
                                                      portion->changes[at].pair.lease);

        if (row != NULL && may_correct(mover, row))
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
    is_done = is_done && correct_leases(mover, &rows);
    lease_rows_release(&rows);
    return is_done;
}

void replay_note_changes(struct mover *mover, const struct portion *portion, size_t at, size_t end)
{
    struct lease_rows *busy = &mover->busy_leases;

    /* The keys of the skipped deletions are unknown, so any lease may have lost its keys. */
    if (end == portion->count && portion->skipped > 0)
        busy->count = 0;
    for (; at < end && busy->count > 0; at++) {
        const struct kv_change *change = &portion->changes[at];
        int64_t sum = mover_key_sum(change->pair.key);
        size_t count = 0;

        for (size_t i = 0; i < busy->count; i++)
            if (busy->all[i].number != sum ||
                (!change->deleted && change->pair.lease == busy->all[i].id))
                busy->all[count++] = busy->all[i];
        busy->count = count;
    }
}
