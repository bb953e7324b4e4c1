/* SPDX-License-Identifier: MIT */
/* first_copy.c -- copies a snapshot of etcd into the store, in batches of changes. move_in.c uses the same batches for
 * etcd's later changes. See mover_inside.h.
 *
 * The snapshot waits in a file, and is read first for users, leases and the compacted revision, and then for the changes.
 * No call of etcd returns the hash of a password, so a snapshot is also needed whenever etcd's users change.
 */
#include <decree/error.h>
#include <inttypes.h>

#include "etcd_database.h"
#include "kv_walk.h"
#include "mover_inside.h"
#include "users_difference.h"

/* A member applies such a batch in a few milliseconds. Each batch waits for a sync of the log, so
 * large values fill as much of a command as every member takes. */
#define BATCH_BYTES ((size_t)1 << 20)
#define BATCH_CHANGES 4096u
#define LEASES_BYTES ((size_t)64 << 10)
#define USERS_BYTES ((size_t)256 << 10)
#define DOWNLOADING "taking a snapshot of etcd"
#define COPYING "copying the snapshot"

/* ---- batches ---- */

static bool send_batch(struct mover *mover, enum migration_kind kind, uint64_t first,
                       uint64_t second)
{
    bool is_sent = mover_propose(mover, kind, first, second, 0,
                                 (struct kv_bytes){mover->batch.data, mover->batch.size});

    byte_buffer_reset(&mover->batch, 2 * BATCH_BYTES);
    return is_sent;
}

static void note_lease(void *id, const struct kv_pair *pair)
{
    *(int64_t *)id = pair->lease;
}

/* For each lease in mover->named_leases, counts the changes in the batch that detach a key from
 * that lease. The count is added to `number` in the lease's row. */
static void count_leaving_keys(struct mover *mover, const struct kv *kv)
{
    struct kv_change change;
    struct reader reader;

    reader_init(&reader, mover->batch.data, mover->batch.size);
    while (reader_left(&reader) > 0 && kv_change_read(&reader, &change)) {
        struct kv_range_request request = {.key = change.pair.key, .keys_only = true};
        struct kv_range_result result;
        struct lease_row *row;
        int64_t id = 0;

        (void)kv_range(kv, &request, note_lease, &id, &result);
        if (id != change.pair.lease && (row = lease_rows_find(&mover->named_leases, id)) != NULL)
            row->number++;
    }
}

/* Removes from mover->named_leases the leases whose TTL need not be fetched from etcd. That is so
 * if the store has the TTL, and the lease has keys and loses none in this batch. A client cannot
 * have revoked such a lease and granted its id again with another TTL. */
static void drop_known_leases(void *argument, const struct member_view *view)
{
    struct mover *mover = argument;
    struct lease_rows *rows = &mover->named_leases;
    struct kv_lease lease;
    size_t count = 0;

    count_leaving_keys(mover, view->kv);
    for (size_t i = 0; i < rows->count; i++)
        if (rows->all[i].number > 0 || !kv_lease_has_keys(view->kv, rows->all[i].id) ||
            !kv_lease(view->kv, rows->all[i].id, &lease) || mover_lacks_time(lease.granted))
            rows->all[count++] = rows->all[i];
    rows->count = count;
}

/* Asks etcd for the TTLs of the leases that the changes in the batch refer to, and copies them
 * to the store. The watch does not deliver TTLs. Each TTL must reach the store before its
 * lease's first key. Otherwise, if etcd were lost in between, a client's lock could be left with
 * a lease that never expires. */
static bool copy_named_leases(struct mover *mover)
{
    struct lease_rows *rows = &mover->named_leases;
    struct byte_buffer changes = mover->batch;
    bool is_done;

    if (rows->count == 0)
        return true;
    lease_rows_sort(rows);
    is_done = mover_visit(mover, drop_known_leases, mover) &&
              mover_call_for_leases(mover, LEASES_ASK, rows);
    for (size_t i = 0; i < rows->count; i++)
        if (rows->all[i].number <= 0)
            rows->all[i].number = MOVER_ENDED_LEASE_SECONDS;
    mover->batch = (struct byte_buffer){0};
    is_done = is_done && first_copy_leases(mover, rows);
    byte_buffer_release(&mover->batch);
    mover->batch = changes;
    rows->count = 0;
    return is_done;
}

bool first_copy_flush(struct mover *mover, bool is_partial)
{
    int64_t quota = mover->view.quota_bytes;

    if (mover->batch.size == 0)
        return true;
    if (quota >= 0 && mover->record_bytes + mover->batch.size > (uint64_t)quota)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd's keys and history exceed decree's quota of %" PRId64
                          " bytes; compact etcd, or raise "
                          "--quota-backend-bytes on all members of decree",
                          quota);
    if (mover->view.is_memory_full)
        return mover_fail(
            mover, MOVER_GIVES_UP,
            "the index of etcd's keys exceeds its part of decree's memory; compact etcd, or give the members "
            "of decree more memory");
    return copy_named_leases(mover) && send_batch(mover, MIGRATION_CHANGES, is_partial, 0) &&
           mover_is_current(mover);
}

/* Appends a change to the batch, after sending the batch to the store if it is full. last_main is
 * the revision of the previous change. */
bool first_copy_add(struct mover *mover, const struct kv_change *change, int64_t last_main)
{
    size_t bytes = kv_change_bytes_max(change);
    struct writer writer;

    if ((mover->batch.size + bytes > BATCH_BYTES || mover->batch_changes >= BATCH_CHANGES) &&
        !first_copy_flush(mover, change->pair.mod_revision == last_main))
        return false;
    mover->batch_changes = mover->batch.size == 0 ? 1 : mover->batch_changes + 1;
    if (mover_write(mover, &writer, bytes) == NULL)
        return false;
    kv_change_write(&writer, change);
    mover_wrote(mover, &writer);
    return true;
}

bool first_copy_leases(struct mover *mover, const struct lease_rows *rows)
{
    struct writer writer;

    for (size_t i = 0; i < rows->count; i++) {
        int64_t seconds = rows->all[i].number;

        if (mover_write(mover, &writer, 8 + VARINT_BYTES_MAX) == NULL)
            return false;
        write_u64(&writer, (uint64_t)rows->all[i].id);
        write_varint(&writer,
                     (uint64_t)(seconds < 0 || seconds > MIGRATION_ENDLESS_SECONDS ? 0 : seconds));
        mover_wrote(mover, &writer);
        if ((mover->batch.size >= LEASES_BYTES || i + 1 == rows->count) &&
            !send_batch(mover, MIGRATION_LEASES, 0, 0))
            return false;
    }
    return true;
}

/* ---- the snapshot ---- */

struct copy {
    struct mover *mover;
    struct bolt_file file;
    /* This temporary store gets everything from etcd's snapshot except the changes of keys. */
    struct kv *rest;
    int64_t last_main;
};

static bool add_user_change(void *context, const struct command_auth *change)
{
    struct copy *copy = context;
    struct mover *mover = copy->mover;
    const struct command command = {.op = COMMAND_AUTH, .u.auth = *change};
    size_t size = command_size(&command);
    struct writer writer;

    if (mover->batch.size > 0 && mover->batch.size + size > USERS_BYTES &&
        !send_batch(mover, MIGRATION_USERS, kv_auth_revision(copy->rest), 0))
        return false;
    if (mover_write(mover, &writer, VARINT_BYTES_MAX + size) == NULL)
        return false;
    write_varint(&writer, size);
    command_encode(&command, writer.at, size);
    writer.at += size;
    mover_wrote(mover, &writer);
    return true;
}

static bool copy_users(struct copy *copy, uint64_t users_version)
{
    struct kv *present = mover_copy_users(copy->mover);
    bool is_done = present != NULL &&
                   users_difference(present, copy->rest, add_user_change, copy) &&
                   send_batch(copy->mover, MIGRATION_USERS, kv_auth_revision(copy->rest),
                              users_version);

    kv_free(present);
    return is_done;
}

static bool copy_leases(struct copy *copy)
{
    struct lease_rows rows = {0};
    struct kv_lease lease;
    bool is_done = true;

    for (size_t at = 0; is_done && kv_next_lease(copy->rest, &at, &lease);)
        is_done = lease_rows_add(&rows, lease.id, lease.granted) || mover_fail_memory(copy->mover);
    is_done = is_done && first_copy_leases(copy->mover, &rows);
    lease_rows_release(&rows);
    return is_done;
}

static int read_counting(void *context, uint64_t at, uint8_t *data, size_t size)
{
    struct copy *copy = context;
    Decree__V1__MigrationProgress *progress = &copy->mover->progress;

    progress->done_bytes += progress->done_bytes + size <= progress->total_bytes ? size : 0;
    return copy->file.read(copy->file.context, at, data, size);
}

static int take_change(void *context, const struct kv_change *change)
{
    struct copy *copy = context;
    size_t size = copy->mover->batch.size;

    if (!first_copy_add(copy->mover, change, copy->last_main) ||
        (copy->mover->batch.size <= size && !mover_note(copy->mover, COPYING)))
        return DECREE_CLOSED;
    copy->last_main = change->pair.mod_revision;
    return 0;
}

static bool walk(struct copy *copy, bool takes_changes, struct etcd_database *database)
{
    const struct bolt_file file = {copy, copy->file.size, read_counting};
    const struct etcd_database_options options = {
        .skips_changes = !takes_changes, .take = take_change, .take_context = copy};
    int error;

    kv_free(copy->rest);
    copy->rest = kv_new(NULL);
    copy->mover->progress.done_bytes = 0;
    error = copy->rest != NULL ? etcd_database_read(file, &options, database, copy->rest)
                               : DECREE_NOMEM;
    if (error == 0 || error == DECREE_CLOSED)
        return error == 0;
    if (error == DECREE_TOO_LARGE)
        return mover_fail(copy->mover, MOVER_GIVES_UP, "etcd exceeds a limit of decree with %s",
                          database->reason);
    if (error == DECREE_CORRUPT || error == DECREE_VERSION || error == DECREE_INVALID)
        return mover_fail(copy->mover, MOVER_COPIES_AGAIN, "decree cannot read etcd's snapshot: %s",
                          error == DECREE_INVALID ? "it is no database of etcd" : database->reason);
    return mover_fail(copy->mover, MOVER_TRIES_AGAIN, "cannot read the copy of etcd's snapshot: %s",
                      decree_error_text(error));
}

/* Compares the hash of the new copy with that of its snapshot, which saves downloading another. A
 * cut-over needs a later proof anyway, which covers the changes that the watch brings. That proof
 * also deals with a difference. */
static bool hash_copy(struct copy *copy)
{
    struct mover *mover = copy->mover;
    struct store_hash there, here;

    if (mover->state.wants_cut_over != 0)
        return true;
    if (!mover_note(mover, MOVER_HASHING) || !snapshot_hash_file(mover, copy->file, &there) ||
        !mover_hash_here(mover, 0, &here))
        return false;
    if (here.revision == there.revision && store_hashes_are_equal(here, there))
        mover->work.copied_hash = here;
    return true;
}

static bool copy_all(struct copy *copy, uint64_t users_version, struct etcd_database *database)
{
    struct mover *mover = copy->mover;

    mover->progress.equal_revision = mover->work.copied_hash.revision = 0;
    return mover_propose(mover, MIGRATION_RENEW, (uint64_t)(database->compacted + 1), 0, 0,
                         (struct kv_bytes){0}) &&
           copy_users(copy, users_version) && mover_note(mover, COPYING) &&
           walk(copy, true, database) && first_copy_flush(mover, false) && copy_leases(copy) &&
           mover_propose(mover, MIGRATION_COMPACT, 0, (uint64_t)kv_keyless(copy->rest), 0,
                         (struct kv_bytes){0}) &&
           mover_enter(mover, MIGRATION_FOLLOWING, 0) && hash_copy(copy);
}

static bool on_download(void *argument, uint64_t bytes, uint64_t total_bytes)
{
    struct mover *mover = argument;

    mover->progress.done_bytes = bytes;
    mover->progress.total_bytes = total_bytes;
    return mover_is_current(mover) && mover_note(mover, mover->progress.activity);
}

/* Downloads a snapshot of etcd. first_copy_drop_download() has to follow, also after a failure. */
static bool first_copy_download(struct mover *mover, struct bolt_file *ret_file)
{
    const struct link_port *link = &mover->remote.link;
    char reason[LINK_TEXT_BYTES] = "";
    int64_t revision;

    /* The revision is not needed, but the read has two effects. It renews the login token if
     * necessary. And it makes this member of etcd catch up, so that the snapshot has all that
     * decree has copied so far. */
    if (!remote_revision(&mover->remote, &revision))
        return mover_fail_remote(mover);
    if (link->snapshot(link->context, mover->remote.token, on_download, mover, ret_file, reason)) {
        mover->progress.total_bytes = ret_file->size;
        return true;
    }
    if (reason[0] != '\0') {
        (void)mover_fail(mover, MOVER_TRIES_AGAIN, "%s: Snapshot: %s",
                         mover->remote.urls[mover->remote.at], reason);
        remote_leave(&mover->remote);
    }
    return false;
}

static void first_copy_drop_download(struct mover *mover)
{
    mover->remote.link.snapshot_close(mover->remote.link.context);
    mover->progress.done_bytes = mover->progress.total_bytes = 0;
}

bool snapshot_hash(struct mover *mover, struct store_hash *ret_hash)
{
    struct bolt_file file = {0};
    bool is_done = first_copy_download(mover, &file) && snapshot_hash_file(mover, file, ret_hash);

    first_copy_drop_download(mover);
    return is_done;
}

/* Downloads a snapshot of etcd, and copies it into the store. It notes the version of etcd's
 * users (remote_users_version()) before the download. If the users change in between, the copy
 * merely seems out of date, and another snapshot is taken. */
bool first_copy_run(struct mover *mover, bool takes_keys)
{
    struct copy copy = {.mover = mover};
    struct etcd_database database = {0};
    bool is_enabled = true, is_done;
    uint64_t users_version;

    if (!remote_users_version(&mover->remote, &users_version, &is_enabled))
        return mover_fail_remote(mover);
    is_done = mover_note(mover, DOWNLOADING) && first_copy_download(mover, &copy.file) &&
              walk(&copy, false, &database) &&
              (takes_keys ? copy_all(&copy, users_version, &database)
                          : copy_users(&copy, users_version));
    first_copy_drop_download(mover);
    kv_free(copy.rest);
    return is_done;
}
