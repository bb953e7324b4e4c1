/* SPDX-License-Identifier: MIT */
/* migration.c -- applies the operator's orders, the changes of phase and the copies from etcd. It
 * saves the migration's state with the store's saved state (its image); see migration.h. */
#include "migration.h"

#include <inttypes.h>
#include <stdio.h>

#include "kv_build.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "users_difference.h"

#define PHASE(name) (1u << MIGRATION_##name)
#define TAKES_COPIES (PHASE(COPYING) | PHASE(FOLLOWING) | PHASE(FENCED))
#define GIVES_COPIES (PHASE(RETURNING) | PHASE(CLOSED))

/* This is the protobuf tag of the field fenced_revision in a MigrationProgress. */
#define FENCED_REVISION_TAG (11u << 3)
/* During the way back, the protobuf field with this tag keeps the note from before it began; see
 * migration.h. */
#define FORMER_NOTE_TAG (21u << 3 | 2u)

static inline struct migration *state_of(struct kv *kv)
{
    return (struct migration *)kv->extension;
}

/* ---- copying etcd's changes, leases and users ---- */

/* If a step fails, the items before the bad one stay applied, on all members alike. The mover then
 * reads from the store how far the copy has come.
 */

#define NUMBER_MAX (UINT64_C(1) << 61)

/* Returns true if the change may follow the last one that was copied. A snapshot has gaps where etcd has compacted, but
 * none above the compacted revision. */
static bool comes_next(struct kv *kv, const struct kv_change *change)
{
    const struct migration *migration = state_of(kv);
    uint64_t main = (uint64_t)change->pair.mod_revision, sub = (uint64_t)change->sub;

    if (migration->phase == MIGRATION_COPYING && change->pair.mod_revision <= kv->compacted)
        return main > migration->last_main ||
               (main == migration->last_main && sub > migration->last_sub);
    if (change->pair.mod_revision == kv->revision)
        return migration->is_partial != 0 && kv->revision > kv->compacted &&
               main == migration->last_main && sub == migration->last_sub + 1;
    return change->pair.mod_revision == kv->revision + 1 && sub == 0;
}

static bool read_present_record(const struct kv *kv, struct kv_bytes key, struct record *ret_record)
{
    struct index_cursor cursor;

    if (!index_seek(&kv->index, key, &cursor) || !key_index_alive(*index_at(&kv->index, &cursor)))
        return false;
    store_read_head(&kv->store, key_index_last(*index_at(&kv->index, &cursor)), ret_record);
    return true;
}

/* Adds one of etcd's changes to the store. If it names an unknown lease, that is created, and does
 * not expire until a later step brings its TTL. */
static bool copy_change(struct kv *kv, const struct kv_change *change)
{
    const struct kv_pair *pair = &change->pair;
    struct record before = {0};
    bool exists = read_present_record(kv, pair->key, &before);

    if (!comes_next(kv, change) || (exists && !change->deleted && pair->version == 1) ||
        kv_build_loose_change(kv, change) != NULL)
        return false;
    if (before.lease != 0 && before.lease != pair->lease)
        kv_leave_lease(kv, pair->key, before.lease);
    if (pair->lease != 0 && pair->lease != before.lease) {
        (void)kv_build_lease(kv, pair->lease, MIGRATION_ENDLESS_SECONDS);
        lease_keys_add(&leases_find(&kv->leases, pair->lease)->keys, &kv->allocator, pair->key);
    }
    if (pair->mod_revision > kv->revision)
        kv->revision = pair->mod_revision;
    state_of(kv)->last_main = (uint64_t)pair->mod_revision;
    state_of(kv)->last_sub = (uint64_t)change->sub;
    state_of(kv)->is_partial = true;
    return true;
}

static enum kv_error migration_copy_changes(struct kv *kv, const struct command_extension *step)
{
    struct kv_change change;
    struct reader reader;

    reader_init(&reader, step->data.data, step->data.size);
    while (reader_left(&reader) > 0)
        if (!kv_change_read(&reader, &change) || !copy_change(kv, &change))
            return KV_FUTURE_REVISION;
    if (step->data.size > 0 && step->numbers[0] == 0)
        state_of(kv)->is_partial = false;
    return KV_OK;
}

/* Applies the step LEASES, which adds, updates and removes leases. A lease that has ended in
 * etcd stays here until the deletions of its keys arrive. Meanwhile it has an endless TTL. That
 * matches etcd, where a key whose lease is missing never expires. */
static enum kv_error migration_copy_leases(struct kv *kv, const struct command_extension *step)
{
    struct reader reader;

    reader_init(&reader, step->data.data, step->data.size);
    while (reader_left(&reader) > 0) {
        struct command_lease_grant grant = command_read_lease(&reader);
        struct lease *lease = leases_change(&kv->leases, grant.id);

        if (reader.failed || grant.id == 0 || grant.seconds > (uint64_t)MIGRATION_ENDLESS_SECONDS)
            return KV_LEASE_NOT_FOUND;
        if (lease == NULL && grant.seconds > 0)
            (void)kv_build_lease(kv, grant.id, (int64_t)grant.seconds);
        else if (lease != NULL && grant.seconds == 0 && lease->keys.count == 0)
            leases_remove(&kv->leases, lease);
        else if (lease != NULL)
            lease->granted = grant.seconds > 0 ? (int64_t)grant.seconds : MIGRATION_ENDLESS_SECONDS;
    }
    return KV_OK;
}

/* Applies the step USERS, which changes users and roles. The step names etcd's auth revision, and
 * each of its changes is recorded with that revision. Each user's `since` is the auth revision at
 * which its password was last set. For a user that the store had before this migration, that may be
 * above etcd's revision, so `since` is lowered to etcd's. */
static enum kv_error migration_copy_users(struct kv *kv, const struct command_extension *step)
{
    uint64_t revision = step->numbers[0] > 2 ? step->numbers[0] : 2;
    enum kv_error error = revision < NUMBER_MAX ? KV_OK : KV_AUTH_MANAGEMENT;
    struct command command;
    struct reader reader;

    if (error != KV_OK)
        return error;
    state_of(kv)->users_version = 0;
    for (size_t i = 0; i < kv->accounts.users.count; i++) {
        struct account *user = kv->accounts.users.values[i];

        user->since = user->since < revision ? user->since : revision;
    }
    reader_init(&reader, step->data.data, step->data.size);
    while (error == KV_OK && reader_left(&reader) > 0) {
        struct kv_bytes bytes = read_sized_bytes(&reader);

        kv->accounts.revision = revision - 1;
        error = command_decode(bytes.data, bytes.size, &command) && command.op == COMMAND_AUTH
                    ? accounts_change(&kv->accounts, &command.u.auth)
                    : KV_AUTH_MANAGEMENT;
    }
    kv->accounts.revision = step->numbers[0] < 2 && kv->accounts.users.count == 0 &&
                                    kv->accounts.roles.count == 0
                                ? 1
                                : revision;
    if (error == KV_OK && step->numbers[1] != 0) {
        state_of(kv)->users_version = step->numbers[1];
        state_of(kv)->has_users = true;
    }
    return error;
}

/* ---- the state ---- */

/* For each phase, this lists the phases from which MIGRATION_ENTER may lead to it. Some phases list
 * themselves, because a new mover first enters the present phase again. */
static const unsigned ENTERED_FROM[MIGRATION_RECALLING + 1] = {
    [MIGRATION_FOLLOWING] = TAKES_COPIES,
    [MIGRATION_FENCED] = PHASE(FOLLOWING),
    [MIGRATION_SERVING] = PHASE(FENCED) | PHASE(RECALLING),
    [MIGRATION_RETURNING] = GIVES_COPIES,
    [MIGRATION_CLOSED] = PHASE(RETURNING),
    [MIGRATION_OPENING] = PHASE(CLOSED) | PHASE(OPENING),
    [MIGRATION_PASSING] = PHASE(OPENING) | PHASE(LIFTING),
    [MIGRATION_LIFTING] = TAKES_COPIES,
    [MIGRATION_RECALLING] = GIVES_COPIES | PHASE(RECALLING),
};

const struct migration *kv_migration(const struct kv *kv)
{
    return (const struct migration *)kv->extension;
}

const char *migration_phase_name(const struct migration *migration)
{
    static const char *const names[MIGRATION_RECALLING + 1] = {
        "none",   "copying", "following", "fenced",  "serving",  "returning",
        "closed", "opening", "passing",   "lifting", "recalling"};

    return names[migration->phase];
}

static bool is_in(const struct kv *kv, unsigned phases)
{
    return (phases >> kv_migration(kv)->phase & 1u) != 0;
}

/* Replaces a field with a copy of the bytes. The old bytes are wiped, because the field may be
 * migration.source, which has etcd's credentials: a password and a private key. */
static void set_bytes(struct kv *kv, struct kv_bytes *field, struct kv_bytes bytes)
{
    uint8_t *old = (uint8_t *)(uintptr_t)field->data;
    uint8_t *copy = bytes.size > 0 ? allocator_new(&kv->allocator, bytes.size) : NULL;

    if (copy != NULL)
        memcpy(copy, bytes.data, bytes.size);
    if (old != NULL) {
        explicit_bzero(old, field->size);
        allocator_free(&kv->allocator, old, field->size);
    }
    *field = (struct kv_bytes){copy, bytes.size};
}

static void migration_release(struct kv *kv)
{
    set_bytes(kv, &state_of(kv)->source, (struct kv_bytes){0});
    set_bytes(kv, &state_of(kv)->note, (struct kv_bytes){0});
    set_bytes(kv, &state_of(kv)->failure, (struct kv_bytes){0});
    set_bytes(kv, &state_of(kv)->former_source, (struct kv_bytes){0});
}

/* Frees the compacted history, up to the migration's `floor`. It first passes the present floor
 * to the store, through kv_update_custody(). */
static void forget(struct kv *kv)
{
    kv_update_custody(kv);
    kv_forget(kv);
}

static void hold_history(struct kv *kv, int64_t floor)
{
    state_of(kv)->holds = true;
    state_of(kv)->floor = (uint64_t)((floor > kv->forgotten ? floor : kv->forgotten) + 1);
    forget(kv);
}

static void release_history(struct kv *kv)
{
    state_of(kv)->holds = false;
    state_of(kv)->floor = 0;
    forget(kv);
}

static void begin_attempt(struct kv *kv, enum migration_phase phase)
{
    state_of(kv)->phase = phase;
    state_of(kv)->attempt++;
    state_of(kv)->delay_ms = 0;
    if (!is_in(kv, TAKES_COPIES))
        state_of(kv)->wants_cut_over = false;
}

/* ---- the note ---- */

/* Returns true while migration.note must also keep its contents from before the order BACK. That is
 * so until the way back begins to change etcd, because calling it off before then restores these
 * contents. */
static bool keeps_former_note(const struct kv *kv)
{
    return is_in(kv, PHASE(RETURNING)) && kv_migration(kv)->touch == MIGRATION_UNTOUCHED;
}

static struct kv_bytes former_note(const struct kv *kv)
{
    struct kv_bytes note = kv_migration(kv)->note, former;
    struct reader reader;

    reader_init(&reader, note.data, note.size);
    if (!keeps_former_note(kv) || note.size == 0 || read_varint(&reader) != FORMER_NOTE_TAG)
        return (struct kv_bytes){0};
    former = read_sized_bytes(&reader);
    return reader.failed ? (struct kv_bytes){0} : former;
}

/* Sets migration.note to the mover's `progress`. If `former`, the note from before the order BACK,
 * is not empty, it goes in front as a protobuf field. Both may point into the present note. */
static void set_note(struct kv *kv, struct kv_bytes former, struct kv_bytes progress)
{
    size_t capacity = 2 * VARINT_BYTES_MAX + former.size + progress.size;
    uint8_t *note = allocator_new(&kv->allocator, capacity);
    struct writer writer;

    writer_init(&writer, note, capacity);
    if (former.size > 0) {
        write_varint(&writer, FORMER_NOTE_TAG);
        write_sized_bytes(&writer, former);
    }
    write_bytes(&writer, progress.data, progress.size);
    set_bytes(kv, &state_of(kv)->note, (struct kv_bytes){note, (size_t)(writer.at - note)});
    allocator_free(&kv->allocator, note, capacity);
}

/* ---- orders ---- */

static enum kv_error order_follow(struct kv *kv, const struct command_extension *order)
{
    struct migration *migration = state_of(kv);
    bool is_same = migration->source_id == order->numbers[0];

    if (order->data.size == 0 ||
        !is_in(kv, PHASE(NONE) | PHASE(PASSING) | (is_same ? TAKES_COPIES | PHASE(LIFTING) : 0)))
        return KV_OUT_OF_TURN;
    if (migration->phase == MIGRATION_NONE && (kv->index.alive > 0 || kv->leases.table.count > 0))
        return KV_OUT_OF_TURN;
    set_bytes(kv, &migration->source, order->data);
    if (is_in(kv, TAKES_COPIES))
        return KV_OK;
    migration->has_users = migration->has_users != 0 && (is_same || migration->source_id == 0);
    migration->source_id = order->numbers[0];
    set_bytes(kv, &migration->note, (struct kv_bytes){0});
    begin_attempt(kv, MIGRATION_COPYING);
    return KV_OK;
}

static enum kv_error order_cut_over(struct kv *kv, const struct command_extension *order)
{
    if (!is_in(kv, TAKES_COPIES))
        return KV_OUT_OF_TURN;
    state_of(kv)->wants_cut_over = true;
    state_of(kv)->pause_ms = order->numbers[0];
    state_of(kv)->quiet_ms = order->numbers[1];
    state_of(kv)->ignores_clients = order->numbers[2] != 0;
    return KV_OK;
}

static void begin_trial(struct kv *kv)
{
    struct migration *migration = state_of(kv);

    if (migration->is_on_trial == 0) {
        set_bytes(kv, &migration->former_source, migration->source);
        migration->former_id = migration->source_id;
    }
    migration->is_on_trial = true;
    if (migration->touch == MIGRATION_UNTOUCHED)
        migration->source_id = 0;
}

static void end_trial(struct kv *kv)
{
    set_bytes(kv, &state_of(kv)->former_source, (struct kv_bytes){0});
    state_of(kv)->is_on_trial = false;
    state_of(kv)->former_id = 0;
}

/* Applies the order BACK, which begins the way back to etcd. The order may give new addresses
 * for etcd. If the way back may already have changed etcd, they must belong to the same etcd
 * cluster, because that one still has to be restored or unlocked. */
static enum kv_error order_back(struct kv *kv, const struct command_extension *order)
{
    struct migration *migration = state_of(kv);
    bool is_new = order->data.size > 0 && !kv_bytes_equal(order->data, migration->source);

    if (is_in(kv, PHASE(CLOSED) | PHASE(OPENING))) {
        if (is_new) {
            begin_trial(kv);
            set_bytes(kv, &migration->source, order->data);
        }
        return KV_OK;
    }
    if (!migration_serves(migration) || (!is_new && migration->source.size == 0))
        return KV_OUT_OF_TURN;
    migration->pause_ms = order->numbers[0];
    if (migration->secret_high == 0 && migration->secret_low == 0) {
        migration->secret_high = order->numbers[1];
        migration->secret_low = order->numbers[2];
    }
    if (migration->phase == MIGRATION_RETURNING && !is_new)
        return KV_OK;
    if (is_new || (order->data.size > 0 && migration->touch == MIGRATION_UNTOUCHED))
        begin_trial(kv);
    if (is_new)
        set_bytes(kv, &migration->source, order->data);
    if (migration->holds == 0)
        hold_history(kv, kv->forgotten);
    set_note(kv, is_in(kv, PHASE(SERVING)) ? migration->note : former_note(kv),
             (struct kv_bytes){0});
    begin_attempt(kv, MIGRATION_RETURNING);
    return KV_OK;
}

/* Calls off the migration back to etcd. If etcd may have been changed, the phase RECALLING makes it
 * refuse writes again. Otherwise the store simply goes on serving, and forgets any new addresses
 * that the operator has given with the order BACK. They may belong to an unrelated cluster, whose
 * writes must not be blocked. The note is again what it was before that order. */
static void begin_recall(struct kv *kv)
{
    struct migration *migration = state_of(kv);

    if (migration->touch != MIGRATION_UNTOUCHED) {
        begin_attempt(kv, MIGRATION_RECALLING);
        return;
    }
    if (migration->is_on_trial != 0) {
        set_bytes(kv, &migration->source, migration->former_source);
        migration->source_id = migration->former_id;
        end_trial(kv);
    }
    set_bytes(kv, &migration->note, former_note(kv));
    if (migration->source.size == 0)
        release_history(kv);
    begin_attempt(kv, migration->source.size > 0 ? MIGRATION_SERVING : MIGRATION_NONE);
}

static enum kv_error order_cancel(struct kv *kv)
{
    if (is_in(kv, TAKES_COPIES))
        begin_attempt(kv, MIGRATION_LIFTING);
    else if (is_in(kv, GIVES_COPIES))
        begin_recall(kv);
    else if (!is_in(kv, PHASE(LIFTING) | PHASE(RECALLING)))
        return KV_OUT_OF_TURN;
    return KV_OK;
}

static enum kv_error order_finish(struct kv *kv)
{
    if (!is_in(kv, PHASE(SERVING) | PHASE(RECALLING)))
        return KV_OUT_OF_TURN;
    migration_release(kv);
    *state_of(kv) = (struct migration){.attempt = state_of(kv)->attempt + 1,
                                       .order = state_of(kv)->order};
    forget(kv);
    return KV_OK;
}

/* Applies the order ABANDON: the store serves without etcd. etcd's addresses are kept, so that an
 * etcd that comes back can be fenced. */
static enum kv_error order_abandon(struct kv *kv, const struct command_extension *order)
{
    struct migration *migration = state_of(kv);

    if (!migration_has_whole_store(migration) ||
        (migration->is_partial != 0 && (order->numbers[0] & MIGRATION_TAKES_PARTIAL) == 0))
        return KV_OUT_OF_TURN;
    if (is_in(kv, GIVES_COPIES))
        begin_recall(kv);
    if (is_in(kv, PHASE(NONE) | PHASE(SERVING)))
        return KV_OK;
    if (migration->phase != MIGRATION_RECALLING)
        migration->passwords_revision = kv->accounts.revision;
    migration->is_partial = migration->owes_renewals = false;
    migration->touch = MIGRATION_UNTOUCHED;
    end_trial(kv);
    set_bytes(kv, &migration->note, (struct kv_bytes){0});
    begin_attempt(kv, MIGRATION_SERVING);
    return KV_OK;
}

/* Records that etcd's last writes may be lost. The status shows that until the operator gives
 * another order, such as BACK or FINISH. The store's revision goes into migration.note, as
 * fenced_revision. If etcd comes back, fence_guard() reads it there, and counts etcd's later
 * revisions as missing in decree. */
static void note_lost_writes(struct kv *kv)
{
    uint8_t note[1 + VARINT_BYTES_MAX];
    struct writer writer;
    char text[128];
    int size = snprintf(text, sizeof(text),
                        "etcd was given up, and decree lacks its writes after revision %" PRId64,
                        kv->revision);

    set_bytes(kv, &state_of(kv)->failure, (struct kv_bytes){(const uint8_t *)text, (size_t)size});
    writer_init(&writer, note, sizeof(note));
    write_u8(&writer, FENCED_REVISION_TAG);
    write_varint(&writer, (uint64_t)kv->revision);
    set_bytes(kv, &state_of(kv)->note, (struct kv_bytes){note, (size_t)(writer.at - note)});
    hold_history(kv, kv->revision);
}

static enum kv_error apply_order(struct kv *kv, const struct command_extension *order)
{
    bool had_all = migration_serves(kv_migration(kv)) || is_in(kv, PHASE(CLOSED));
    enum kv_error error = order->kind == MIGRATION_FOLLOW     ? order_follow(kv, order)
                          : order->kind == MIGRATION_CUT_OVER ? order_cut_over(kv, order)
                          : order->kind == MIGRATION_BACK     ? order_back(kv, order)
                          : order->kind == MIGRATION_CANCEL   ? order_cancel(kv)
                          : order->kind == MIGRATION_FINISH   ? order_finish(kv)
                                                              : order_abandon(kv, order);

    if (error != KV_OK)
        return error;
    state_of(kv)->order++;
    set_bytes(kv, &state_of(kv)->failure, (struct kv_bytes){0});
    if (order->kind != MIGRATION_ABANDON || had_all)
        return KV_OK;
    note_lost_writes(kv);
    if ((order->numbers[0] & MIGRATION_LEAPS) != 0)
        kv_await_leap(kv);
    return KV_OK;
}

/* ---- steps ---- */

static enum kv_error step_enter(struct kv *kv, const struct command_extension *step)
{
    struct migration *migration = state_of(kv);
    uint64_t phase = step->numbers[0];
    bool takes_over = phase == MIGRATION_SERVING && migration->phase == MIGRATION_FENCED;

    if (phase > MIGRATION_RECALLING || !is_in(kv, ENTERED_FROM[phase]) ||
        (phase == MIGRATION_FENCED && migration->wants_cut_over == 0))
        return KV_OUT_OF_TURN;
    if ((takes_over || phase == MIGRATION_OPENING) &&
        (step->numbers[1] != (uint64_t)kv->revision || migration->is_partial != 0))
        return KV_FUTURE_REVISION;
    if (phase == MIGRATION_FOLLOWING && migration->phase == MIGRATION_COPYING)
        migration->is_partial = false;
    if (phase == MIGRATION_FOLLOWING || phase == MIGRATION_OPENING)
        release_history(kv);
    if (takes_over) {
        hold_history(kv, kv->revision);
        migration->passwords_revision = kv->accounts.revision;
    }
    if (phase == MIGRATION_OPENING) {
        migration->has_users = true;
        migration->users_version = 0;
    }
    if (phase == MIGRATION_RETURNING || phase == MIGRATION_SERVING)
        migration->owes_renewals = false;
    if (phase == MIGRATION_SERVING || phase == MIGRATION_PASSING) {
        migration->touch = MIGRATION_UNTOUCHED;
        end_trial(kv);
    }
    if (step->numbers[2] != 0) {
        migration->wants_cut_over = false;
        set_bytes(kv, &migration->failure, step->data);
    }
    if (phase == MIGRATION_RECALLING)
        begin_recall(kv);
    else
        begin_attempt(kv, (enum migration_phase)phase);
    return KV_OK;
}

/* Applies RENEW, which asks for an empty store for a new copy of etcd. The new store needs
 * etcd's compacted revision. So `floor` holds that value (plus 1) until migration_pass_on()
 * reads it. */
static enum kv_error step_renew(struct kv *kv, const struct command_extension *step)
{
    if (step->numbers[0] > (uint64_t)KV_BUMP_MAX)
        return KV_FUTURE_REVISION;
    begin_attempt(kv, MIGRATION_COPYING);
    state_of(kv)->needs_store = true;
    state_of(kv)->holds = false;
    state_of(kv)->floor = step->numbers[0];
    return KV_OK;
}

static enum kv_error step_compact(struct kv *kv, const struct command_extension *step)
{
    if (step->numbers[0] > (uint64_t)kv->revision - state_of(kv)->is_partial &&
        state_of(kv)->phase != MIGRATION_COPYING)
        return KV_FUTURE_REVISION;
    if (state_of(kv)->phase != MIGRATION_COPYING)
        (void)kv_compact(kv, (int64_t)step->numbers[0]);
    else if (step->numbers[1] >= 2 && step->numbers[1] <= (uint64_t)kv->revision)
        kv_build_keyless(kv, (int64_t)step->numbers[1]);
    return KV_OK;
}

static enum kv_error step_hold(struct kv *kv, const struct command_extension *step)
{
    if (step->numbers[0] > (uint64_t)kv->revision + 1)
        return KV_FUTURE_REVISION;
    state_of(kv)->delay_ms = state_of(kv)->phase == MIGRATION_RETURNING ? step->numbers[1] : 0;
    if (step->numbers[2] != 0)
        release_history(kv);
    else
        hold_history(kv, (int64_t)step->numbers[0] - 1);
    return KV_OK;
}

static enum kv_error step_touch(struct kv *kv, const struct command_extension *step)
{
    if (step->numbers[0] != MIGRATION_WAS_OPEN && step->numbers[0] != MIGRATION_HAD_USERS)
        return KV_OUT_OF_TURN;
    if (state_of(kv)->touch == MIGRATION_UNTOUCHED) {
        state_of(kv)->touch = step->numbers[0];
        state_of(kv)->source_id = step->numbers[2];
    }
    end_trial(kv);
    state_of(kv)->passwords_revision = step->numbers[1];
    return KV_OK;
}

static enum kv_error apply_step(struct kv *kv, const struct command_extension *step)
{
    bool copies = is_in(kv, TAKES_COPIES) && kv->deletions == NULL;

    switch ((enum migration_kind)step->kind) {
    case MIGRATION_ENTER:
        return step_enter(kv, step);
    case MIGRATION_RENEW:
        return is_in(kv, PHASE(COPYING) | PHASE(FOLLOWING)) ? step_renew(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_CHANGES:
        return copies ? migration_copy_changes(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_COMPACT:
        return is_in(kv, TAKES_COPIES | GIVES_COPIES) ? step_compact(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_LEASES:
        return copies ? migration_copy_leases(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_USERS:
        return copies || is_in(kv, PHASE(PASSING)) ? migration_copy_users(kv, step)
                                                   : KV_OUT_OF_TURN;
    case MIGRATION_HOLD:
        return is_in(kv, PHASE(SERVING) | PHASE(RETURNING)) ? step_hold(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_TOUCH:
        return is_in(kv, PHASE(RETURNING)) ? step_touch(kv, step) : KV_OUT_OF_TURN;
    case MIGRATION_OWE:
        state_of(kv)->owes_renewals = step->numbers[0] != 0;
        return KV_OK;
    case MIGRATION_STREAMS:
        if (!is_in(kv, PHASE(FOLLOWING)))
            return KV_OUT_OF_TURN;
        state_of(kv)->delay_ms = step->numbers[0] != 0;
        return KV_OK;
    case MIGRATION_NOTE:
        set_note(kv, former_note(kv), step->data);
        return KV_OK;
    case MIGRATION_FOLLOW:
    case MIGRATION_CUT_OVER:
    case MIGRATION_BACK:
    case MIGRATION_CANCEL:
    case MIGRATION_FINISH:
    case MIGRATION_ABANDON:
        break;
    }
    return KV_MALFORMED;
}

static enum kv_error migration_apply(struct kv *kv, const struct command_extension *command)
{
    bool has_items = command->kind >= MIGRATION_CHANGES && command->kind <= MIGRATION_USERS;

    if (command->kind < MIGRATION_FOLLOW || command->kind > MIGRATION_STREAMS ||
        (!has_items && command->data.size > MIGRATION_TEXT_BYTES_MAX))
        return KV_MALFORMED;
    if (command->kind < MIGRATION_ENTER || command->kind == MIGRATION_ABANDON)
        return apply_order(kv, command);
    if (command->attempt != state_of(kv)->attempt || state_of(kv)->phase == MIGRATION_NONE)
        return KV_OUT_OF_TURN;
    return apply_step(kv, command);
}

/* ---- a new store ---- */

static void pass_on_member(const struct kv_member *member, struct kv *successor)
{
    struct command command = {.op = COMMAND_MEMBER,
                              .u.member = {.id = member->id,
                                           .name = member->name,
                                           .urls = member->urls,
                                           .url_count = member->url_count}};
    size_t size = command_size(&command);
    uint8_t *data = allocator_new(&successor->allocator, size);

    command_encode(&command, data, size);
    if (command_decode(data, size, &command))
        members_set(&successor->members, &command.u.member);
    allocator_free(&successor->allocator, data, size);
}

static void set_state(struct kv *kv, const struct migration *state)
{
    migration_release(kv);
#define MIGRATION_COPY(name) state_of(kv)->name = state->name;
    MIGRATION_NUMBERS(MIGRATION_COPY)
#undef MIGRATION_COPY
    set_bytes(kv, &state_of(kv)->source, state->source);
    set_bytes(kv, &state_of(kv)->note, state->note);
    set_bytes(kv, &state_of(kv)->failure, state->failure);
    set_bytes(kv, &state_of(kv)->former_source, state->former_source);
}

/* Moves the migration's state to the empty store that replaces this one. The new store frees no
 * history until the copy of etcd is complete, because etcd's snapshot may show a compaction half
 * done. It then has records that the compaction should have removed. The store removes those in a
 * walk over its history, which has to see all of them. */
static void migration_pass_on(const struct kv *kv, struct kv *successor)
{
    int64_t compacted = (int64_t)kv_migration(kv)->floor - 1;

    assert(kv_migration(kv)->needs_store && successor->revision == 1);
    set_state(successor, kv_migration(kv));
    state_of(successor)->last_main = state_of(successor)->last_sub = 0;
    state_of(successor)->is_partial = false;
    successor->revision = compacted > 1 ? compacted : 1;
    successor->compacted = compacted;
    hold_history(successor, -1);
    for (size_t i = 0; i < kv->members.count; i++)
        pass_on_member(&kv->members.all[i], successor);
    users_copy(kv, successor);
}

/* ---- images ---- */

static size_t section_bytes_max(const struct kv *kv)
{
    const struct migration *migration = kv_migration(kv);

    return sizeof(*migration) + 4 * VARINT_BYTES_MAX + migration->source.size +
           migration->note.size + migration->failure.size + migration->former_source.size;
}

static void write_section(const struct kv *kv, struct writer *writer)
{
    const struct migration *migration = kv_migration(kv);

#define MIGRATION_WRITE(name) write_u64(writer, migration->name);
    MIGRATION_NUMBERS(MIGRATION_WRITE)
#undef MIGRATION_WRITE
    write_sized_bytes(writer, migration->source);
    write_sized_bytes(writer, migration->note);
    write_sized_bytes(writer, migration->failure);
    write_sized_bytes(writer, migration->former_source);
}

static const char *load_section(struct kv *kv, const uint8_t *data, size_t size)
{
    struct migration state = {0};
    struct reader reader;

    reader_init(&reader, data, size);
#define MIGRATION_READ(name) state.name = read_u64(&reader);
    MIGRATION_NUMBERS(MIGRATION_READ)
#undef MIGRATION_READ
    state.source = read_sized_bytes(&reader);
    state.note = read_sized_bytes(&reader);
    state.failure = read_sized_bytes(&reader);
    state.former_source = read_sized_bytes(&reader);
    if (!reader_done(&reader) || state.phase > MIGRATION_RECALLING || state.attempt == 0 ||
        state.is_partial > 1 || state.floor > (uint64_t)kv->revision + 1 ||
        state_of(kv)->attempt != 0)
        return "the state of the migration makes no sense";
    set_state(kv, &state);
    if (state.holds != 0 && (int64_t)state.floor - 1 < kv->forgotten) {
        kv->forgotten = (int64_t)state.floor - 1;
        kv->trimmed = kv->forgotten + 1;
    }
    return NULL;
}

/* ---- the store's hooks ---- */

static struct kv_custody custody_of(const struct kv *kv)
{
    const struct migration *migration = kv_migration(kv);

    return (struct kv_custody){.has_other_master = !migration_serves(migration),
                               .master_answers = migration_relays(migration),
                               .is_in_transit = !is_in(kv, PHASE(NONE) | PHASE(SERVING)),
                               .needs_store = migration->needs_store,
                               .holds_history = migration->holds != 0,
                               .floor = (int64_t)migration->floor - 1,
                               .era = migration->attempt,
                               .stage = migration->phase};
}

const struct kv_extension migration_extension = {.name = "migration",
                                                 .command_word = "migrate",
                                                 .state_bytes = sizeof(struct migration),
                                                 .apply = migration_apply,
                                                 .custody = custody_of,
                                                 .pass_on = migration_pass_on,
                                                 .release = migration_release,
                                                 .section_bytes_max = section_bytes_max,
                                                 .write_section = write_section,
                                                 .load_section = load_section};
