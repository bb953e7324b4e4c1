/* SPDX-License-Identifier: MIT */
/* mover_base.c -- helpers for both directions of a migration: they read the member's state, propose steps, publish
 * progress and compute hashes. See mover_inside.h.
 */
#include <stdarg.h>
#include <stdio.h>

#include <decree/error.h>
#include <inttypes.h>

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
    uint8_t *room = byte_buffer_reserve(&mover->batch, bytes_max);

    if (room == NULL) {
        (void)mover_fail_memory(mover);
        return NULL;
    }
    writer_init(writer, room, bytes_max);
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

bool mover_note_proof(struct mover *mover, struct store_hash hash, uint64_t order)
{
    mover->work.is_proven = true;
    mover->work.mismatches = mover->work.copies = mover->work.refusals = 0;
    mover->progress.equal_revision = hash.revision;
    mover->progress.equal_hash = hash.hash;
    mover->progress.equal_order = order;
    mover->noted_ms = 0;
    return mover_note(mover, mover->progress.activity);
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
