/* SPDX-License-Identifier: MIT */
/* backup_verify.c -- decree backup verify: restores from every snapshot as a test.
 *
 * Files that continue each other form a chain (backup_moments.h). Replaying the changes after a
 * snapshot must produce exactly the keys of the next snapshot in the same chain. If it does not,
 * the chain mixes two histories. A follower of release 0.3.0 could write such a chain. */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include <decree/error.h>

#include "backup_commands.h"
#include "backup_store.h"
#include "checksum.h"
#include "etcd_snapshot.h"
#include "exit_status.h"
#include "message_json.h"
#include "output_finish.h"

struct verifier {
    const char *command;
    bool is_quiet;
    int error; /* This is CORRUPT if anything is damaged, and otherwise the first error. */
    struct backup_folder folder;
    /* If this is set, `sum` is the checksum of the keys after a replay. The next snapshot must have
     * the same checksum. */
    bool expects_sum;
    uint64_t sum;
};

/* If `error` is not 0, this prints the folder's error text and records the error. */
static void verify_judge(struct verifier *verifier, int error)
{
    if (error == 0)
        return;
    fprintf(stderr, "%s: %s\n", verifier->command, verifier->folder.error_text);
    if (error == DECREE_NOT_FOUND)
        error = DECREE_CORRUPT;
    if (verifier->error == 0 || error == DECREE_CORRUPT)
        verifier->error = error;
}

static void verify_add_pair(void *context, const struct kv_pair *pair)
{
    const int64_t numbers[] = {pair->create_revision, pair->mod_revision, pair->version,
                               pair->lease};
    uint64_t *sum = context;

    *sum = checksum(pair->key.data, pair->key.size, checksum(numbers, sizeof(numbers), *sum));
    *sum = checksum(pair->value.data, pair->value.size, *sum);
}

/* Returns a checksum of the store's present key-value pairs. History is left out, because two
 * stores of one revision may be compacted differently. */
static uint64_t verify_sum_pairs(const struct backup_store *store)
{
    const struct kv_bytes lowest = {(const uint8_t *)"", 1};
    const struct kv_range_request all = {.key = lowest, .range_end = lowest};
    struct kv_range_result result;
    uint64_t sum = 0;

    (void)kv_range(store->file.kv, &all, verify_add_pair, &sum, &result);
    return sum;
}

/* Advances *moment to the revision of the next snapshot. Returns false if the same chain of
 * files has no next snapshot, or if the chain's changes do not reach that revision. */
static bool verify_aim_at_next(const struct backup_moments *moments, size_t index,
                               struct backup_moment *moment)
{
    struct backup_moment next;

    if (index + 1 == moments->base_count)
        return false;
    next = backup_moments_last_of(moments, index + 1);
    if (next.base.chain != moment->base.chain || next.place.revision < next.base.full.revision ||
        next.base.full.revision < moment->revision)
        return false;
    moment->place = next.place;
    moment->revision = next.base.full.revision;
    return true;
}

static bool verify_is_gone(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static void verify_base(struct verifier *verifier, size_t index)
{
    struct backup_folder *folder = &verifier->folder;
    struct backup_moment moment = backup_moments_last_of(&folder->moments, index);
    struct backup_path path = backup_path(folder->path, moment.base.file, BACKUP_SNAPSHOT);
    bool has_next = verify_aim_at_next(&folder->moments, index, &moment);
    struct backup_store store;
    int error = backup_store_load(&store, folder, &moment, NULL);

    if (error == 0 && verifier->expects_sum && verify_sum_pairs(&store) != verifier->sum)
        verify_judge(verifier, sentence_fail(folder->error_text, DECREE_CORRUPT,
                                             "'%.500s' has other keys than the changes before it "
                                             "lead to, so those mix two histories of the cluster",
                                             path.text));
    if (error == 0)
        error = backup_store_replay(&store, folder, &moment);
    verifier->expects_sum = error == 0 && has_next;
    if (verifier->expects_sum)
        verifier->sum = verify_sum_pairs(&store);
    backup_store_close(&store);
    /* The follower may have deleted old files (--keep) since the folder was read. */
    if (index + 1 < folder->moments.base_count && verify_is_gone(path.text))
        return;
    verify_judge(verifier, error);
    if (error == 0 && !verifier->is_quiet)
        printf("%s and its changes restore revision %" PRId64 "\n", path.text, moment.revision);
}

static void verify_missing(struct verifier *verifier, uint64_t number, const char *ending)
{
    struct backup_folder *folder = &verifier->folder;

    if (backup_folder_has_expired(folder, number))
        return;
    verify_judge(verifier, sentence_fail(folder->error_text, DECREE_CORRUPT,
                                         "'%.500s' is missing, or is not the file that was saved",
                                         backup_path(folder->path, number, ending).text));
}

/* Checks a snapshot that the follower has not confirmed with a frame (backup_file.h). No restore
 * reads such a file, and the follower may be about to confirm or delete it. */
static void verify_unnamed(struct verifier *verifier, uint64_t number)
{
    struct backup_folder *folder = &verifier->folder;
    struct backup_path path = backup_path(folder->path, number, BACKUP_SNAPSHOT);
    struct etcd_snapshot snapshot = {.path = path.text};
    int error;

    for (size_t i = 0; i < folder->moments.base_count; i++)
        if (folder->moments.bases[i].file == number)
            return;
    error = etcd_snapshot_read(&snapshot, NULL, folder->error_text);
    if (verify_is_gone(path.text))
        return;
    verify_judge(verifier, error == DECREE_INVALID ? DECREE_CORRUPT : error);
    if (folder->count == 0 || number < folder->numbers[0])
        verify_missing(verifier, number, BACKUP_CHANGES);
}

static const char *verify_verdict(const struct verifier *verifier)
{
    if (verifier->folder.moments.span_count == 0)
        return "There is no complete backup";
    if (verifier->error == 0)
        return "The backup is sound";
    return verifier->error == DECREE_CORRUPT ? "The backup is damaged"
                                             : "The backup could not be checked";
}

int backup_verify(const struct backup_arguments *arguments)
{
    struct verifier verifier = {.command = arguments->command,
                                .is_quiet = arguments->settings.format == OUTPUT_JSON,
                                .folder.path = arguments->folder};
    struct backup_folder *folder = &verifier.folder;
    const struct backup_moments *moments = &folder->moments;
    int status, error = backup_folder_read(folder);
    struct backup_moment latest;

    if (error != 0) {
        backup_folder_release(folder);
        return command_fail(exit_status(error), "%s: %s\n", arguments->command, folder->error_text);
    }
    verifier.error = folder->damaged_file != 0 || folder->torn_file != 0 ? DECREE_CORRUPT : 0;
    verify_judge(&verifier, backup_moment_latest(folder, &latest));
    for (size_t i = 1; i < folder->count; i++)
        if (folder->numbers[i] != folder->numbers[i - 1] + 1)
            verify_missing(&verifier, folder->numbers[i] - 1, BACKUP_CHANGES);
    for (size_t i = 0; i < moments->base_count; i++)
        verify_base(&verifier, i);
    for (size_t i = 0; i < folder->snapshot_count; i++)
        verify_unnamed(&verifier, folder->snapshots[i]);
    /* This check comes last, because --keep deletes a snapshot shortly before its changes. */
    if (moments->lost_base != 0)
        verify_missing(&verifier, moments->lost_base, BACKUP_SNAPSHOT);
    if (verifier.error == 0 && folder->marker_fault != 0)
        fprintf(
            stderr,
            "warning: release 0.3.0 has not recorded where this backup ends, so nothing proves that it has its newest changes\n");
    if (verifier.is_quiet) {
        struct json_writer json = json_line_begin_object();

        json_put_bool(&json, "sound", verifier.error == 0);
        json_put_unsigned(&json, "snapshots", moments->base_count);
        json_line_end_object(&json);
    } else {
        puts(verify_verdict(&verifier));
    }
    backup_folder_release(folder);
    status = output_finish();
    return verifier.error == 0 ? status : exit_status(verifier.error);
}
