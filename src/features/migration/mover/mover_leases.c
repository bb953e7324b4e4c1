/* SPDX-License-Identifier: MIT */
/* mover_leases.c -- lists the leases of etcd and of decree, and makes calls to etcd for many leases
 * at once; see mover_inside.h. */
#include <inttypes.h>

#include "array.h"
#include "checksum.h"
#include "mover_inside.h"

static int row_order(const void *one, const void *other)
{
    int64_t first = ((const struct lease_row *)one)->id,
            second = ((const struct lease_row *)other)->id;

    return (first > second) - (first < second);
}

struct lease_row *lease_rows_find(const struct lease_rows *rows, int64_t id)
{
    return rows->count == 0 ? NULL
                            : bsearch(&(struct lease_row){.id = id}, rows->all, rows->count,
                                      sizeof(rows->all[0]), row_order);
}

bool lease_rows_add(struct lease_rows *rows, int64_t id, int64_t number)
{
    if (!ARRAY_RESERVE(rows->all, rows->room, rows->count + 1, 64))
        return false;
    rows->all[rows->count++] = (struct lease_row){id, number};
    return true;
}

void lease_rows_sort(struct lease_rows *rows)
{
    size_t count = 0;

    if (rows->count > 1)
        qsort(rows->all, rows->count, sizeof(rows->all[0]), row_order);
    for (size_t i = 0; i < rows->count; i++)
        if (count == 0 || rows->all[count - 1].id != rows->all[i].id)
            rows->all[count++] = rows->all[i];
    rows->count = count;
}

void lease_rows_release(struct lease_rows *rows)
{
    free(rows->all);
    *rows = (struct lease_rows){0};
}

struct listing {
    struct lease_rows *rows;
    int64_t revision;
    bool is_whole;
};

static void look_at_leases(void *argument, const struct member_view *view)
{
    struct listing *listing = argument;
    struct kv_lease lease;

    listing->revision = kv_revision(view->kv);
    for (size_t at = 0; listing->is_whole && kv_next_lease(view->kv, &at, &lease);)
        listing->is_whole = lease_rows_add(listing->rows, lease.id, lease.granted);
}

bool mover_list_leases_here(struct mover *mover, struct lease_rows *rows, int64_t *ret_revision)
{
    struct listing listing = {.rows = rows, .is_whole = true};

    rows->count = 0;
    if (!mover_visit(mover, look_at_leases, &listing))
        return false;
    lease_rows_sort(rows);
    *ret_revision = listing.revision;
    return listing.is_whole || mover_fail_memory(mover);
}

bool mover_list_leases_of_etcd(struct mover *mover, struct lease_rows *rows)
{
    Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    Etcdserverpb__LeaseLeasesResponse *response = remote_ask(&mover->remote, &request.base);
    bool is_whole = true;

    if (response == NULL)
        return mover_fail_remote(mover);
    rows->count = 0;
    for (size_t i = 0; i < response->n_leases && is_whole; i++)
        is_whole = lease_rows_add(rows, response->leases[i]->id, 0);
    remote_free(response);
    lease_rows_sort(rows);
    return is_whole || mover_fail_memory(mover);
}

bool mover_relist_leases(struct mover *mover)
{
    struct lease_rows rows = {0};
    bool is_done = mover_list_leases_of_etcd(mover, &rows);

    for (size_t i = 0; is_done && i < rows.count; i++) {
        const struct lease_row *known = lease_rows_find(&mover->leases, rows.all[i].id);

        rows.all[i].number = known != NULL ? known->number : 0;
    }
    if (is_done) {
        lease_rows_release(&mover->leases);
        mover->leases = rows;
    } else {
        lease_rows_release(&rows);
    }
    return is_done;
}

union lease_request {
    ProtobufCMessage base;
    Etcdserverpb__LeaseGrantRequest grant;
    Etcdserverpb__LeaseRevokeRequest revoke;
    Etcdserverpb__LeaseKeepAliveRequest renewal;
    Etcdserverpb__LeaseTimeToLiveRequest question;
};

static void make_lease_request(enum lease_action action, const struct lease_row *row,
                               union lease_request *request)
{
    if (action == LEASES_GRANT) {
        etcdserverpb__lease_grant_request__init(&request->grant);
        request->grant.id = row->id;
        request->grant.ttl = row->number;
    } else if (action == LEASES_REVOKE) {
        etcdserverpb__lease_revoke_request__init(&request->revoke);
        request->revoke.id = row->id;
    } else if (action == LEASES_RENEW) {
        etcdserverpb__lease_keep_alive_request__init(&request->renewal);
        request->renewal.id = row->id;
    } else {
        etcdserverpb__lease_time_to_live_request__init(&request->question);
        request->question.id = row->id;
        request->question.keys = action == LEASES_COUNT_KEYS || action == LEASES_PICK_KEY;
    }
}

int64_t mover_key_sum(struct kv_bytes key)
{
    return (int64_t)(checksum(key.data, key.size, 0) >> 1 | 1);
}

static bool take_answer(enum lease_action action, const struct remote_call *call,
                        struct lease_row *row)
{
    const Etcdserverpb__LeaseTimeToLiveResponse *time = (const void *)call->response;

    if (call->response == NULL)
        return (action == LEASES_GRANT &&
                strstr(call->wire.text, "lease already exists") != NULL) ||
               (action == LEASES_REVOKE && strstr(call->wire.text, "lease not found") != NULL);
    if (action == LEASES_RENEW)
        row->number = ((const Etcdserverpb__LeaseKeepAliveResponse *)call->response)->ttl;
    else if (action == LEASES_ASK)
        row->number = time->grantedttl;
    else if (action == LEASES_ASK_LEFT)
        row->number = time->grantedttl > 0 ? time->ttl : INT64_MAX;
    else if (action == LEASES_COUNT_KEYS)
        row->number = (int64_t)time->n_keys;
    else if (action == LEASES_PICK_KEY)
        row->number = time->n_keys > 0
                          ? mover_key_sum(remote_kv_bytes(time->keys[time->n_keys / 2]))
                          : 0;
    return true;
}

/* Applies the action to each of these leases in etcd, in batches. It stops after a batch with a
 * failure, unless the action is a renewal. Renewals go on, because a failure may only mean that
 * one lease has expired: etcd does not answer for such a lease. */
bool mover_call_for_leases(struct mover *mover, enum lease_action action, struct lease_rows *rows)
{
    union lease_request requests[REMOTE_BATCH];
    struct remote_call calls[REMOTE_BATCH];
    bool is_done = true;

    for (size_t at = 0; at < rows->count && (is_done || action == LEASES_RENEW);
         at += REMOTE_BATCH) {
        size_t count = rows->count - at < REMOTE_BATCH ? rows->count - at : REMOTE_BATCH;

        if (action <= LEASES_REVOKE && !mover_may_act(mover))
            return false;
        if (mover->remote.deadline_ms != 0 && mover_now_ms(mover) >= mover->remote.deadline_ms)
            return mover_fail(mover, MOVER_TRIES_AGAIN,
                              "the calls for %zu leases do not fit into a pause of %" PRIu64
                              " ms; see --max-pause",
                              rows->count, mover->state.pause_ms);
        if (!remote_connect(&mover->remote))
            return mover_fail_remote(mover);
        for (size_t i = 0; i < count; i++) {
            make_lease_request(action, &rows->all[at + i], &requests[i]);
            calls[i].request = &requests[i].base;
        }
        (void)(action <= LEASES_REVOKE ? remote_act : remote_exchange)(&mover->remote, calls,
                                                                       count);
        for (size_t i = 0; i < count; i++)
            is_done = take_answer(action, &calls[i], &rows->all[at + i]) && is_done;
        remote_release(calls, count);
    }
    return is_done || mover_fail_remote(mover);
}
