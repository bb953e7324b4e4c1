/* SPDX-License-Identifier: MIT */
/* sim_backup.c -- simulates the folder of a backup, and checks its retention; see sim_backup.h. */
#include "sim_backup.h"

#include <inttypes.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "array.h"
#include "random_range.h"

/* A simulated run makes at most this many files of changes. Messages that would need more files are
 * ignored. */
#define FILES_MAX 128u
#define YEAR_MS (INT64_C(365) * 86400 * 1000)

struct sim_file {
    struct byte_buffer changes;
    struct saved_snapshot snapshot;
    /* The file has all users and leases from this revision on. 0 means that it lacks them. */
    int64_t complete_revision;
    bool is_deleted;
    bool is_damaged; /* The snapshot looks right, but cannot be loaded. */
    /* The code that deletes old files (retention.h) first read the snapshot at this time. It is 0
     * if that code has not read it since its last simulated restart. */
    int64_t known_ms;
};

/* A revision that the backup must still be able to restore. It was the backup's newest revision
 * until the simulator's time until_ms, so it must be kept for keep_ms after that time. */
struct promise {
    int64_t revision, until_ms;
};

struct sim_backup {
    struct sim_backup_owner owner;
    struct prng prng;
    struct sim_file files[FILES_MAX + 1]; /* indexed by their numbers */
    uint64_t newest;
    uint64_t sum;              /* the checksum of the last header or frame */
    struct backup_place whole; /* the end of the newest file's last whole frame */
    /* The follower's wall clock is this far ahead of the simulated time. */
    int64_t date_ms;
    bool is_first;           /* The next message is the first one of its stream. */
    bool is_new_chain;       /* The present stream does not continue the earlier files. */
    bool is_full;            /* The run has needed more than FILES_MAX files. */
    bool has_sound_snapshot; /* The newest chain has a snapshot that can be loaded. */

    struct retention retention;
    struct backup_moments moments;
    /* The process that deletes old files (retention.h) is running. If this is false, it has not
     * begun or was killed, and the next scan starts it anew. */
    bool is_running;
    bool has_deleted; /* The present scan has deleted something. */

    struct promise *promises;
    size_t promise_count, promise_capacity;
};

static bool folder_one_in(struct sim_backup *backup, uint64_t count)
{
    return prng_below(&backup->prng, count) == 0;
}

static uint64_t folder_now_ns(const struct sim_backup *backup)
{
    return backup->owner.cluster->world->now_ns;
}

/* Returns the simulated time. It begins at 1, because a known_ms of 0 means that the retention has
 * not read a snapshot yet. */
static int64_t folder_now_ms(void *context)
{
    return 1 + (int64_t)(folder_now_ns(context) / SIM_MILLISECOND);
}

/* Describes the file's snapshot. The checksum is a dummy. It would only tell apart two snapshots
 * with the same number, and the simulation never takes a second one. */
static struct backup_full file_full(const struct sim_file *file)
{
    return (struct backup_full){
        .revision = file->snapshot.revision, .bytes = file->snapshot.bytes.size, .sum = {1}};
}

/* ---- writing ---- */

/* The last stream may have ended in the midst of a revision, so the frames after the last one with
 * BACKUP_WHOLE are dropped. */
void sim_backup_begin_stream(struct sim_backup *backup, bool is_new_chain)
{
    backup->files[backup->newest].changes.size = (size_t)backup->whole.end;
    backup->sum = backup->whole.sum;
    backup->is_first = true;
    backup->is_new_chain = is_new_chain;
    backup->date_ms += folder_one_in(backup, 2) ? YEAR_MS : 0;
}

static void folder_begin_file(struct sim_backup *backup, uint64_t cluster_id)
{
    const struct backup_header header = {.number = backup->newest + 1,
                                         .cluster_id = cluster_id,
                                         .previous = backup->is_new_chain ? 0 : backup->sum};

    backup->is_full = header.number > FILES_MAX;
    if (backup->is_full)
        return;
    backup->sum = backup_header_write(&backup->files[++backup->newest].changes, &header);
    backup->whole = (struct backup_place){.end = BACKUP_HEADER_BYTES, .sum = backup->sum};
    backup->has_sound_snapshot &= !backup->is_new_chain;
}

static void folder_append(struct sim_backup *backup, const struct backup_frame *frame)
{
    struct byte_buffer *changes = &backup->files[backup->newest].changes;

    backup->sum = backup_frame_write(changes, frame, backup->sum);
    assert(!changes->failed);
    if ((frame->flags & BACKUP_WHOLE) != 0)
        backup->whole = (struct backup_place){.end = changes->size, .sum = backup->sum};
}

/* Stores `snapshot` as the snapshot of the newest file of changes, unless that file has one
 * already. The snapshot's revision must lie between the file's complete_revision and
 * frame.revision, or nothing is stored.
 *
 * The caller passes the file's last frame, and only if that has BACKUP_WHOLE and lacks
 * BACKUP_LATE. */
static void folder_offer_snapshot(struct sim_backup *backup, struct backup_frame frame,
                                  struct saved_snapshot snapshot)
{
    struct sim_file *file = &backup->files[backup->newest];
    uint8_t body[BACKUP_FULL_BYTES];
    struct backup_full full;

    if (file->complete_revision == 0)
        file->complete_revision = frame.revision;
    if (file->snapshot.revision != 0 || snapshot.revision < file->complete_revision ||
        snapshot.revision > frame.revision)
        return;
    file->snapshot = snapshot;
    file->is_damaged = folder_one_in(backup, 4);
    backup->has_sound_snapshot |= !file->is_damaged;
    full = file_full(file);
    backup_full_write(body, &full);
    frame.flags = BACKUP_WHOLE | BACKUP_CHECKED | BACKUP_FULL;
    frame.body = (struct kv_bytes){body, sizeof(body)};
    folder_append(backup, &frame);
}

/* Records that the backup can restore this revision now, so that folder_check_promises() can demand
 * it later. */
static void folder_promise(struct sim_backup *backup, int64_t revision)
{
    size_t count = backup->promise_count;
    bool has_room = ARRAY_RESERVE(backup->promises, backup->promise_capacity, count + 1, 64);

    assert(has_room && backup->promises != NULL);
    if (count > 0 && backup->promises[count - 1].revision == revision)
        return;
    if (count > 0)
        backup->promises[count - 1].until_ms = folder_now_ms(backup);
    backup->promises[backup->promise_count++] = (struct promise){revision, INT64_MAX};
}

void sim_backup_add(struct sim_backup *backup, const Decree__V1__BackupChanges *changes,
                    struct saved_snapshot snapshot)
{
    const struct backup_frame frame = {.flags = (changes->is_whole ? BACKUP_WHOLE : 0u) |
                                                (changes->is_late ? BACKUP_LATE : 0u) |
                                                (changes->is_checked ? BACKUP_CHECKED : 0u) |
                                                (backup->is_first ? BACKUP_FIRST : 0u),
                                       .time_ms = folder_now_ms(backup) + backup->date_ms,
                                       .revision = changes->revision,
                                       .compacted = changes->compacted,
                                       .proof = changes->digest,
                                       .body = {changes->entries.data, changes->entries.len}};

    if (backup->is_first &&
        (backup->is_new_chain || backup->files[backup->newest].snapshot.revision != 0))
        folder_begin_file(backup, changes->cluster_id);
    /* A new stream often means a restart, which must judge the files' ages across a wrong date. */
    if (backup->is_first && folder_one_in(backup, 2))
        backup->is_running = false;
    backup->is_first = false;
    if (backup->is_full)
        return;
    folder_append(backup, &frame);
    if (changes->is_whole && !changes->is_late)
        folder_offer_snapshot(backup, frame, snapshot);
    if (changes->is_whole && backup->has_sound_snapshot)
        folder_promise(backup, changes->revision);
}

/* ---- reading ---- */

static size_t folder_read_bytes(void *context, uint8_t *data, size_t size)
{
    struct kv_bytes *left = context;

    size = (size_t)min_u64(size, left->size);
    memcpy(data, left->data, size);
    *left = (struct kv_bytes){left->data + size, left->size - size};
    return size;
}

static void folder_read(struct sim_backup *backup, struct backup_moments *moments, uint64_t first,
                        uint64_t last)
{
    backup_moments_release(moments);
    for (uint64_t number = first; number <= min_u64(last, backup->newest); number++) {
        const struct sim_file *file = &backup->files[number];
        struct kv_bytes left = {file->changes.data, file->changes.size};
        struct backup_reader reader = {.context = &left, .read = folder_read_bytes};

        if (!file->is_deleted &&
            (backup_moments_add(moments, &reader, number) != BACKUP_END || moments->is_torn))
            verdict_fail(
                backup->owner.cluster->verdict, "retention", folder_now_ns(backup),
                "file %" PRIu64
                " of a backup is damaged, or lacks the one before it; expected a whole chain",
                number);
        byte_buffer_release(&reader.buffer);
    }
}

/* Restores the moment, and checks the restored store against the simulator's model of the cluster.
 * Returns NULL, or what is wrong. */
static const char *folder_restore(struct sim_backup *backup, const struct backup_moment *moment)
{
    const struct sim_file *base = &backup->files[moment->base.file];
    struct kv *kv = base->is_damaged ? NULL
                                     : backup->owner.load(backup->owner.context, base->snapshot);
    const char *fault = NULL;
    struct change_replay replay;
    uint64_t sum = 0, stand_ins;

    if (kv == NULL)
        return "its snapshot cannot be loaded";
    change_replay_begin(&replay, kv, moment->revision);
    for (uint64_t number = moment->base.file; fault == NULL && number <= moment->place.file;
         number++) {
        const struct sim_file *file = &backup->files[number];
        struct kv_bytes left = {file->changes.data, file->is_deleted ? 0 : file->changes.size};
        struct backup_reader reader = {.context = &left, .read = folder_read_bytes};

        fault = backup_moment_replay(moment, &reader, number, &replay, NULL, &sum);
        byte_buffer_release(&reader.buffer);
    }
    if (fault == NULL)
        fault = change_replay_end(&replay, &stand_ins);
    if (fault == NULL)
        backup->owner.judge(backup->owner.context, kv, moment->revision);
    kv_free(kv);
    return fault;
}

static bool folder_has_snapshot(void *context, uint64_t file, const struct backup_full *full)
{
    return ((struct sim_backup *)context)->files[file].snapshot.revision == full->revision;
}

/* ---- the checker ---- */

/* The checker treats a snapshot that cannot be loaded as missing. A real operator would move it
 * away, because the error of a restore advises that. */
static bool folder_has_sound_snapshot(void *context, uint64_t file, const struct backup_full *full)
{
    return folder_has_snapshot(context, file, full) &&
           !((struct sim_backup *)context)->files[file].is_damaged;
}

static void folder_check_revision(struct sim_backup *backup, int64_t revision)
{
    struct backup_moments moments = {.wish = {WISH_REVISION, .revision = revision},
                                     .context = backup,
                                     .has_snapshot = folder_has_sound_snapshot};
    const char *fault = "no chain has it";
    struct backup_moment moment;

    folder_read(backup, &moments, 1, UINT64_MAX);
    for (size_t chain = 0; chain < moments.chain_count && fault != NULL; chain++)
        if (backup_moments_find(&moments, chain, &moment))
            fault = folder_restore(backup, &moment);
    backup_moments_release(&moments);
    if (fault != NULL)
        verdict_fail(
            backup->owner.cluster->verdict, "retention", folder_now_ns(backup),
            "revision %" PRId64
            " cannot be restored after a deletion: %s; expected each moment of the last %" PRId64
            " ms",
            revision, fault, backup->retention.keep_ms);
}

/* Checks that the retention has not deleted too much (rule 1 in sim_backup.h). */
static void folder_check_promises(struct sim_backup *backup)
{
    for (size_t i = 0; i < backup->promise_count; i++)
        if (backup->promises[i].until_ms > folder_now_ms(backup) - backup->retention.keep_ms)
            folder_check_revision(backup, backup->promises[i].revision);
}

/* Checks that the retention has not deleted too little (rule 2 in sim_backup.h). */
static void folder_check_leftovers(struct sim_backup *backup)
{
    for (uint64_t number = 2; number <= backup->newest; number++) {
        const struct sim_file *file = &backup->files[number];

        if (file->known_ms != 0 && !file->is_damaged && !file[-1].is_deleted &&
            folder_now_ms(backup) - file->known_ms >= backup->retention.keep_ms)
            verdict_fail(
                backup->owner.cluster->verdict, "retention", folder_now_ns(backup),
                "file %" PRIu64
                " of a backup stays; expected that the next snapshot replaces it after %" PRId64
                " ms",
                number - 1, backup->retention.keep_ms);
    }
}

/* ---- the retention's port ---- */

static int port_identify(void *context, uint64_t number, struct backup_full *ret_full)
{
    struct sim_backup *backup = context;
    struct sim_file *file = &backup->files[number];

    if (file->snapshot.revision == 0)
        return DECREE_NOT_FOUND;
    if (folder_one_in(backup, 16))
        return DECREE_IO;
    if (file->known_ms == 0)
        file->known_ms = folder_now_ms(backup);
    *ret_full = file_full(file);
    return 0;
}

static int port_read(void *context, uint64_t first, uint64_t last)
{
    struct sim_backup *backup = context;

    folder_read(backup, &backup->moments, first, last);
    return 0;
}

static int port_restore(void *context, const struct backup_moment *moment)
{
    return folder_restore(context, moment) == NULL ? 0 : DECREE_CORRUPT;
}

/* The process may be killed between the deletions of a snapshot and of its changes. */
static bool port_remove(void *context, uint64_t number)
{
    struct sim_backup *backup = context;

    sim_trace_put(backup->owner.cluster->trace, folder_now_ns(backup), 0,
                  "DELETES backup file %" PRIu64, number);
    backup->has_deleted = true;
    backup->files[number].snapshot.revision = 0;
    backup->is_running = !folder_one_in(backup, 8);
    backup->files[number].is_deleted |= backup->is_running;
    return backup->is_running;
}

static void port_on_failed_test(void *context, uint64_t number)
{
    const struct sim_backup *backup = context;

    sim_trace_put(backup->owner.cluster->trace, folder_now_ns(backup), 0,
                  "cannot restore file %" PRIu64, number);
}

static const struct retention_port port = {.steady_ms = folder_now_ms,
                                           .identify = port_identify,
                                           .read = port_read,
                                           .restore = port_restore,
                                           .remove = port_remove,
                                           .on_failed_test = port_on_failed_test};

/* Starts the retention as a new process would, which knows only what the files say. */
static void folder_start_retention(struct sim_backup *backup)
{
    retention_release(&backup->retention);
    for (uint64_t number = 1; number <= backup->newest; number++)
        backup->files[number].known_ms = 0;
    folder_read(backup, &backup->moments, 1, UINT64_MAX);
    backup->is_running = true;
}

void sim_backup_scan(struct sim_backup *backup)
{
    uint64_t numbers[FILES_MAX] = {0};
    size_t count = 0;

    if (!backup->is_running || folder_one_in(backup, 32))
        folder_start_retention(backup);
    for (uint64_t number = 1; number <= backup->newest; number++)
        if (!backup->files[number].is_deleted)
            numbers[count++] = number;
    backup->has_deleted = false;
    retention_scan(&backup->retention, numbers, count, numbers[0]);
    backup_moments_release(&backup->moments);
    if (backup->has_deleted)
        folder_check_promises(backup);
    if (backup->is_running)
        folder_check_leftovers(backup);
    if (backup->owner.cluster->verdict->failed)
        world_stop(backup->owner.cluster->world);
}

struct sim_backup *sim_backup_new(const struct sim_backup_owner *owner)
{
    struct sim_backup *backup = calloc(1, sizeof(*backup));

    assert(backup != NULL);
    backup->owner = *owner;
    prng_init(&backup->prng, world_seed(owner->cluster->world, "retention", 0));
    backup->moments = (struct backup_moments){.context = backup,
                                              .has_snapshot = folder_has_snapshot};
    backup->retention = (struct retention){
        .port = &port,
        .context = backup,
        .moments = &backup->moments,
        .keep_ms = (int64_t)random_magnitude(&backup->prng, 20, 2000)};
    return backup;
}

void sim_backup_free(struct sim_backup *backup)
{
    if (backup == NULL)
        return;
    for (uint64_t number = 1; number <= backup->newest; number++)
        byte_buffer_release(&backup->files[number].changes);
    retention_release(&backup->retention);
    free(backup->promises);
    free(backup);
}
