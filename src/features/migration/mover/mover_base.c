/* SPDX-License-Identifier: MIT */
/* mover_base.c -- helpers for both directions of a migration: they read the member's state, propose
 * steps, publish progress, compute hashes and list leases. See mover_inside.h. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include <decree/error.h>

#include "array.h"
#include "checksum.h"
#include "etcd_hash.h"
#include "kv_auth.h"
#include "mover_inside.h"
#include "users_difference.h"

#define CONFIRMED_MS 200u
#define NOTE_MS 500u

bool mover_fail(struct mover *mover, enum mover_verdict verdict, const char *format, ...)
{
    char text[MOVER_TEXT_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    /* Replace unsafe characters, because the text quotes etcd, and goes to logs and terminals. */
    for (size_t i = 0; (mover->trouble[i] = text[i]) != '\0'; i++)
        if (text[i] < ' ' || text[i] > '~' || text[i] == '"')
            mover->trouble[i] = text[i] == '"' ? '\'' : '?';
    mover->verdict = verdict;
    return false;
}

bool mover_fail_remote(struct mover *mover)
{
    if (mover->remote.deadline_ms != 0 && mover_now_ms(mover) >= mover->remote.deadline_ms)
        return mover_fail(mover, MOVER_TRIES_AGAIN,
                          "the pause would take longer than %" PRIu64 " ms (%s); see --max-pause",
                          mover->state.pause_ms, mover->remote.text);
    return mover_fail(mover, MOVER_TRIES_AGAIN, "%s", mover->remote.text);
}

bool mover_fail_memory(struct mover *mover)
{
    return mover_fail(mover, MOVER_TRIES_AGAIN, "out of memory");
}

/* ---- the member ---- */

bool mover_visit(struct mover *mover, member_look *look, void *argument)
{
    mover->is_stopping = !mover->member.look(mover->member.context, look, argument);
    return !mover->is_stopping || mover_fail(mover, MOVER_TRIES_AGAIN, "the member stops");
}

static void take_source(struct mover *mover, struct kv_bytes source)
{
    if (source.size == mover->source.size &&
        (source.size == 0 || memcmp(source.data, mover->source.data, source.size) == 0))
        return;
    if (mover->source.size > 0)
        explicit_bzero(mover->source.data, mover->source.size);
    byte_buffer_reset(&mover->source, 0);
    byte_buffer_append(&mover->source, source.data, source.size);
    remote_set_source(&mover->remote,
                      decree__v1__migration_source__unpack(NULL, source.size, source.data));
}

static void look_at_state(void *argument, const struct member_view *view)
{
    struct mover *mover = argument;
    struct kv_stats stats;

    kv_stats(view->kv, &stats);
    mover->state = *kv_migration(view->kv);
    mover->view = *view;
    mover->revision = kv_revision(view->kv);
    mover->compacted = kv_compacted(view->kv);
    mover->forgotten = kv_forgotten(view->kv);
    mover->record_bytes = stats.record_bytes;
    mover->is_auth_enabled = kv_auth_is_enabled(view->kv);
    mover->auth_revision = kv_auth_revision(view->kv);
    take_source(mover, mover->state.source);
}

bool mover_look(struct mover *mover)
{
    struct remote *remote = &mover->remote;

    if (!mover_visit(mover, look_at_state, mover))
        return false;
    remote->wanted_id = mover->state.source_id;
    remote->secret[0] = '\0';
    remote->has_private_data = mover->is_auth_enabled;
    mover->owner = (struct fence_owner){
        .identity = remote->source != NULL && remote->source->fence_identity != 0
                        ? remote->source->fence_identity
                        : mover->view.identity,
        .others = {mover->view.identity, mover->view.former_identity}};
    if (mover->state.secret_high != 0)
        (void)snprintf(remote->secret, sizeof(remote->secret), "%016" PRIx64 "%016" PRIx64,
                       mover->state.secret_high, mover->state.secret_low);
    return true;
}

bool mover_is_current(struct mover *mover)
{
    if (!mover_look(mover))
        return false;
    if (mover->state.attempt != mover->attempt || (mover->view.has_leader && !mover->view.leads))
        return mover_fail(mover, MOVER_TRIES_AGAIN, "another attempt has begun");
    if (mover->remote.deadline_ms != 0 && mover_now_ms(mover) >= mover->remote.deadline_ms)
        return mover_fail(mover, MOVER_TRIES_AGAIN,
                          "the pause would take longer than %" PRIu64 " ms; see --max-pause",
                          mover->state.pause_ms);
    return true;
}

bool mover_may_act(struct mover *mover)
{
    uint64_t now_ms = mover_now_ms(mover);

    if (mover->confirmed_ms == 0 || now_ms - mover->confirmed_ms >= CONFIRMED_MS) {
        if (mover->member.confirm(mover->member.context) != 0)
            return mover_fail(mover, MOVER_TRIES_AGAIN, "the member stops");
        mover->confirmed_ms = now_ms;
    }
    return mover_is_current(mover);
}

/* ---- steps ---- */

bool mover_propose(struct mover *mover, enum migration_kind kind, uint64_t first, uint64_t second,
                   uint64_t third, struct kv_bytes data)
{
    const struct command command = {
        .op = COMMAND_EXTENSION,
        .caller.kind = CALLER_SERVER,
        .u.extension = {(uint8_t)kind, mover->attempt, {first, second, third}, data}};
    uint64_t began_ms = mover_now_ms(mover);
    enum kv_error outcome;
    int error = mover->member.propose(mover->member.context, &command, &outcome);

    if (error == DECREE_TOO_LARGE)
        return mover_fail(
            mover, MOVER_GIVES_UP,
            "etcd has an entry of about %zu bytes, which is more than decree takes; raise --max-request-bytes on "
            "all members of decree",
            data.size);
    if (error != 0)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "decree's log: %s", decree_error_text(error));
    if (outcome == KV_FUTURE_REVISION)
        return mover_fail(mover,
                          ++mover->work.refusals > 2 ? MOVER_COPIES_AGAIN : MOVER_TRIES_AGAIN,
                          "the changes of etcd do not continue decree's copy");
    if (outcome != KV_OK)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "%s", kv_error_text(outcome));
    mover->confirmed_ms = began_ms;
    mover->attempt += kind == MIGRATION_ENTER || kind == MIGRATION_RENEW;
    return mover_look(mover);
}

bool mover_enter(struct mover *mover, enum migration_phase phase, int64_t revision)
{
    return mover_propose(mover, MIGRATION_ENTER, phase, (uint64_t)revision, 0,
                         (struct kv_bytes){0});
}

bool mover_note(struct mover *mover, const char *activity)
{
    Decree__V1__MigrationProgress *progress = &mover->progress;
    bool is_new = activity != progress->activity;
    uint8_t bytes[2 * MOVER_TEXT_BYTES + COMPARISON_TEXT_BYTES];
    size_t size;

    progress->activity = (char *)(uintptr_t)activity;
    progress->trouble = mover->trouble;
    assert(decree__v1__migration_progress__get_packed_size(progress) <= sizeof(bytes));
    size = decree__v1__migration_progress__pack(progress, bytes);
    if (checksum(bytes, size, 0) == mover->noted_sum ||
        (!is_new && mover->noted_ms != 0 && mover_now_ms(mover) < mover->noted_ms + NOTE_MS))
        return true;
    mover->noted_sum = checksum(bytes, size, 0);
    mover->noted_ms = mover_now_ms(mover);
    return mover_propose(mover, MIGRATION_NOTE, 0, 0, 0, (struct kv_bytes){bytes, size});
}

struct writer *mover_write(struct mover *mover, struct writer *writer, size_t bytes_max)
{
    uint8_t *dest = byte_buffer_reserve(&mover->batch, bytes_max);

    if (dest == NULL) {
        (void)mover_fail_memory(mover);
        return NULL;
    }
    writer_init(writer, dest, bytes_max);
    return writer;
}

void mover_wrote(struct mover *mover, const struct writer *writer)
{
    assert(!writer->failed);
    mover->batch.size = (size_t)(writer->at - mover->batch.data);
}

/* ---- hashes ---- */

struct hashing {
    struct store_hash result;
    struct etcd_hasher *hasher;
    bool is_over, has_result, is_abandoned;
};

static void hash_some(void *argument, const struct member_view *view)
{
    struct hashing *hashing = argument;

    if (hashing->hasher == NULL && !hashing->is_abandoned) {
        if (hashing->result.revision == 0)
            hashing->result.revision = kv_revision(view->kv);
        hashing->result.compacted = kv_compacted(view->kv);
        (void)etcd_hasher_new(view->kv, hashing->result.revision, &hashing->hasher);
    }
    if (hashing->hasher != NULL && !hashing->is_abandoned) {
        if (etcd_hasher_step(hashing->hasher))
            return;
        hashing->result.hash = etcd_hasher_sum(hashing->hasher);
        hashing->has_result = true;
    }
    etcd_hasher_free(hashing->hasher);
    hashing->is_over = true;
}

bool mover_hash_here(struct mover *mover, int64_t revision, struct store_hash *ret_hash)
{
    struct hashing hashing = {.result.revision = revision};

    while (!hashing.is_over)
        hashing.is_abandoned = !mover_visit(mover, hash_some, &hashing);
    *ret_hash = hashing.result;
    return hashing.has_result ||
           mover_fail(mover, MOVER_TRIES_AGAIN, "decree cannot hash the revision %" PRId64 " now",
                      revision);
}

bool mover_hash_etcd(struct mover *mover, struct store_hash *ret_hash)
{
    Etcdserverpb__HashKVRequest request = ETCDSERVERPB__HASH_KVREQUEST__INIT;
    Etcdserverpb__HashKVResponse *response;

    mover->remote.timeout_ms = MOVER_HASH_MS;
    response = remote_ask(&mover->remote, &request.base);
    mover->remote.timeout_ms = 0;
    if (response == NULL)
        return mover_fail_remote(mover);
    *ret_hash = (struct store_hash){response->header->revision, response->compact_revision,
                                    response->hash};
    remote_free(response);
    return true;
}

bool mover_note_hash(struct mover *mover, struct store_hash hash, uint64_t order)
{
    mover->progress.equal_revision = hash.revision;
    mover->progress.equal_hash = hash.hash;
    mover->progress.equal_order = order;
    mover->noted_ms = 0;
    return mover_note(mover, mover->progress.activity);
}

bool mover_note_proof(struct mover *mover, struct store_hash hash, uint64_t order)
{
    mover->work.is_proven = true;
    mover->work.mismatches = mover->work.copies = mover->work.refusals = 0;
    return mover_note_hash(mover, hash, order);
}

void mover_count_pause(struct mover *mover, uint64_t began_ms)
{
    uint64_t paused_ms = mover_now_ms(mover) - began_ms;

    if (paused_ms > mover->progress.paused_ms)
        mover->progress.paused_ms = paused_ms;
}

/* ---- users ---- */

static void look_at_users(void *argument, const struct member_view *view)
{
    users_copy(view->kv, argument);
}

struct kv *mover_copy_users(struct mover *mover)
{
    struct kv *copy = kv_new(NULL);

    if (copy != NULL ? mover_visit(mover, look_at_users, copy) : mover_fail_memory(mover))
        return copy;
    kv_free(copy);
    return NULL;
}

/* ---- listing leases, and calls to etcd for many leases at once ---- */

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
    if (!ARRAY_RESERVE(rows->all, rows->capacity, rows->count + 1, 64))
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

/* ---- etcd's voters ---- */

struct remote *mover_second_client(const struct mover *mover, struct remote *client)
{
    *client = mover->remote;
    client->link = mover->second_link;
    client->is_connected = false;
    return client;
}

bool mover_meet_voters(struct mover *mover, struct remote *client)
{
    bool is_fine = etcd_comparison_begin(&mover->comparison, mover_second_client(mover, client));

    memcpy(mover->remote.urls, client->urls, sizeof(client->urls));
    mover->remote.url_count = client->url_count;
    return is_fine;
}

bool mover_voters_are_level(struct mover *mover, char ret_text[static COMPARISON_TEXT_BYTES])
{
    struct remote client;

    etcd_comparison_repeat(&mover->comparison, mover_second_client(mover, &client),
                           mover->state.pause_ms / 8);
    mover->second_link.disconnect(mover->second_link.context);
    return etcd_comparison_result(&mover->comparison, ret_text) != COMPARISON_DIFFERENT;
}
