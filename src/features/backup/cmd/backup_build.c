/* SPDX-License-Identifier: MIT */
/* backup_build.c -- writes a snapshot of the store as it was at a past moment, for `decree backup export` and `decree
 * snapshot restore --to`.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "backup_commands.h"
#include "backup_heir.h"
#include "backup_store.h"
#include "backup_text.h"
#include "etcd_writer.h"
#include "exit_status.h"
#include "kv_auth.h"
#include "message_json.h"
#include "os.h"
#include "output_finish.h"
#include "progress.h"
#include "sha256.h"
#include "snapshot_target.h"

#define PORTION_BYTES ((size_t)128 << 10)
/* An export without --to waits at most PRESENT_WAIT_MS for the follower to catch up. It reads the
 * folder every PRESENT_STEP_MS. */
#define PRESENT_WAIT_MS 10000
#define PRESENT_STEP_MS 200

struct building {
    struct backup_folder folder;
    struct backup_moment moment;
    struct backup_store store;
    /* Besides the store, a snapshot holds the data of two other services: the ordered log and the
     * registers. These buffers have the moment's last copy of them. */
    struct byte_buffer extras[EXTRAS_STREAMS];
    size_t extras_given[EXTRAS_STREAMS];
    bool may_lack_auth; /* --without-auth */
    /* 0, or the snapshot must have all writes that were acknowledged before the command began. A
     * frame with BACKUP_CHECKED proves that if its time is at least this one. */
    int64_t present_ms;
    uint8_t portion[PORTION_BYTES];
};

/* ---- the snapshot ---- */

static int extras_keep(void *context, enum extras_stream stream, struct kv_bytes bytes)
{
    struct building *building = context;

    byte_buffer_append(&building->extras[stream], bytes.data, bytes.size);
    return building->extras[stream].failed ? DECREE_NOMEM : 0;
}

static int extras_gather(struct building *building)
{
    struct extras_reader reader = {.context = building, .take = extras_keep};
    struct backup_folder *folder = &building->folder;

    if (building->store.extras.time_ms == 0)
        return snapshot_extras_walk(
            backup_path(folder->path, building->moment.base.file, BACKUP_SNAPSHOT).text, &reader,
            folder->error_text);
    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS; stream++) {
        extras_replay_write(&building->store.extras, stream, &building->extras[stream]);
        if (building->extras[stream].failed)
            return sentence_explain(folder->error_text, DECREE_NOMEM);
    }
    return 0;
}

static void *extras_open(void *context)
{
    return context;
}

static int extras_give(void *opened, enum extras_stream stream, uint8_t *data, size_t size,
                       size_t *ret_size)
{
    struct building *building = opened;
    const struct byte_buffer *kept = &building->extras[stream];
    size_t *given = &building->extras_given[stream];

    *ret_size = kept->size - *given < size ? kept->size - *given : size;
    if (*ret_size > 0)
        memcpy(data, kept->data + *given, *ret_size);
    *given = *given + *ret_size < kept->size ? *given + *ret_size : 0;
    return *given > 0 || (size == 0 && kept->size > 0) ? EXTRAS_MORE : 0;
}

static void extras_close(void *) {}

/* Writes the snapshot's bytes to the target. Errors: NOMEM, IO. For IO, the target has already
 * written the error text. */
static int build_write_bytes(struct building *building, struct etcd_writer *writer,
                             struct sha256 *sha256, struct snapshot_target *target)
{
    uint8_t *portion = building->portion;
    struct progress progress;
    int error;
    size_t size;

    while ((error = etcd_writer_measure(writer)) > 0) {}
    if (error != 0)
        return DECREE_NOMEM;
    progress = progress_begin("writing the snapshot", etcd_writer_left(writer));
    while (etcd_writer_left(writer) > 0) {
        if (etcd_writer_read(writer, portion, PORTION_BYTES, &size) != 0)
            return DECREE_NOMEM;
        sha256_add(sha256, portion, size);
        progress_add(&progress, size);
        if (snapshot_target_write(target, portion, size) != EXIT_OK)
            return DECREE_IO;
    }
    sha256_end(sha256, portion);
    return snapshot_target_write(target, portion, SHA256_BYTES) == EXIT_OK ? 0 : DECREE_IO;
}

static int build_write(struct building *building, struct snapshot_target *target)
{
    const struct extras_source extras = {building, extras_open, extras_give, extras_close, NULL};
    struct backup_folder *folder = &building->folder;
    struct etcd_writer *writer;
    struct sha256 *sha256;
    int error = extras_gather(building);

    if (error != 0)
        return error;
    writer = etcd_writer_new(building->store.file.kv, &extras);
    sha256 = sha256_new();
    error = writer != NULL && sha256 != NULL ? build_write_bytes(building, writer, sha256, target)
                                             : DECREE_NOMEM;
    etcd_writer_free(writer);
    sha256_free(sha256);
    if (error == DECREE_IO)
        return sentence_fail(folder->error_text, error,
                             "the snapshot of this moment needs more room");
    return sentence_explain(folder->error_text, error);
}

static void build_describe(const struct building *building)
{
    const struct backup_moment *moment = &building->moment;

    fprintf(stderr, "The moment has revision %" PRId64 ", near %s.\n", moment->revision,
            backup_time_text(moment->place.time_ms).text);
    if (moment->is_late)
        fprintf(
            stderr,
            "warning: nobody followed the cluster at this revision. Its keys are exact, but users "
            "and leases without keys are as before that gap\n");
    if (building->store.stand_ins > 0)
        fprintf(stderr,
                "warning: %" PRIu64
                " leases began and ended while nobody followed; each gets %d s\n",
                building->store.stand_ins, REPLAY_STAND_IN_SECONDS);
    if (building->extras[EXTRAS_LOG].size + building->extras[EXTRAS_REGISTERS].size > 0)
        fprintf(
            stderr, "The registers and the ordered log are those of %s.\n",
            backup_time_text(backup_store_extras_ms(&building->store, &building->folder, moment))
                .text);
}

/* Returns the time at which a quorum has last confirmed that the backup is up to date. */
static int64_t build_checked_ms(const struct building *building)
{
    const struct backup_moments *moments = &building->folder.moments;

    return moments->span_count > 0 ? moments->spans[moments->span_count - 1].last.time_ms
                                   : building->moment.place.time_ms;
}

/* Waits until the follower has proved that it has all writes from before this command, or the time
 * is up. build_snapshot() then reads the folder again, and reports any error. */
static void build_await_present(struct building *building)
{
    int64_t until_ms = backup_steady_ms() + PRESENT_WAIT_MS;

    while (backup_folder_is_followed(&building->folder) && backup_steady_ms() < until_ms &&
           backup_folder_read_newest(&building->folder) == 0 &&
           build_checked_ms(building) < building->present_ms)
        uv_sleep(PRESENT_STEP_MS);
}

/* If the build needs the present, this checks that the latest moment is up to date. Otherwise it says
 * what may be missing. */
static int build_check_present(struct building *building)
{
    struct backup_folder *folder = &building->folder;
    int64_t checked_ms = build_checked_ms(building), age_ms = os_wall_ms() - checked_ms;
    bool needs_present = building->present_ms != 0;
    struct heir_search search = {};
    const char *reason = search.refusal;

    if (!backup_folder_is_denied(folder, search.refusal))
        backup_read_refusal(&search, folder->path);
    if (reason[0] == '\0' && !backup_folder_is_followed(folder))
        reason = "no follower is running";
    if (reason[0] == '\0' &&
        (llabs(age_ms) > BACKUP_AGE_MS_MAX || checked_ms < building->present_ms))
        reason = "the follower is not up to date. It hangs or is cut off, or the cluster has no "
                 "quorum; see its log";
    if (reason[0] == '\0' && needs_present)
        return 0;
    (void)sentence_fail(
        folder->error_text, 0,
        "the backup ends at revision %" PRId64 ", %s ago, and lacks any later write%s%s%s",
        building->moment.revision, backup_age_text(llabs(age_ms)).text,
        needs_present ? ". To export that moment anyway, give --to latest. The cause" : "",
        reason[0] != '\0' ? ": " : "", reason);
    if (needs_present)
        return DECREE_INVALID;
    fprintf(stderr, "%s: %s\n", reason[0] != '\0' ? "warning" : "note", folder->error_text);
    return 0;
}

static int build_snapshot(struct building *building, const char *to, struct snapshot_target *target)
{
    bool is_latest = to == nullptr || strcmp(to, "latest") == 0;
    int error = backup_moment_find(&building->folder, to, &building->moment);

    if (error == 0 && is_latest)
        error = build_check_present(building);
    if (error == 0) {
        bool is_denied = backup_folder_is_denied(&building->folder, building->folder.error_text);
        /* This comes first, because only one store can be open. */
        bool needs_auth = !building->may_lack_auth &&
                          (is_denied ||
                           (!is_latest && backup_store_ends_with_auth(&building->folder)));

        error = backup_store_open(&building->store, &building->folder, &building->moment,
                                  target->path);
        if (error == 0 && needs_auth && !kv_auth_is_enabled(building->store.file.kv))
            error = sentence_fail(
                building->folder.error_text, DECREE_INVALID,
                "authentication is off at this moment, but %s, so the restored store would be "
                "open to everybody. %s --without-auth, keep clients away from the new cluster, "
                "add its users, and run `decree auth enable`",
                is_denied ? "the cluster has demanded a login since"
                          : "on in the backup's newest state",
                is_denied ? "Let the follower catch up with root's login. Or give"
                          : "Choose a later moment. Or give");
        if (error == 0)
            error = build_write(building, target);
        if (error == 0)
            build_describe(building);
        backup_store_close(&building->store);
    }
    for (size_t i = 0; i < EXTRAS_STREAMS; i++)
        byte_buffer_release(&building->extras[i]);
    backup_folder_release(&building->folder);
    return error;
}

/* ---- the commands ---- */

static struct building the_building;

int backup_replace_folder(const char **file, const char *to, bool may_lack_auth,
                          const char *scratch, char *error_text)
{
    static struct snapshot_target target;
    struct building *building = &the_building;
    struct stat found;
    int error;

    if (to == NULL && (stat(*file, &found) != 0 || !S_ISDIR(found.st_mode)))
        return 0;
    error = backup_choose_copy(file, error_text);
    if (error != 0)
        return error;
    building->folder.path = *file;
    building->may_lack_auth = may_lack_auth;
    if (to == NULL && (backup_folder_list(&building->folder) != 0 || building->folder.count == 0))
        return 0; /* The folder is no backup, and the restore will report that. */
    (void)snprintf(target.path, sizeof(target.path), "%s/.decree-moment-XXXXXX", scratch);
    target.file = mkstemp(target.path);
    if (target.file < 0)
        return sentence_fail(error_text, DECREE_IO, "cannot write to '%.500s': %s", scratch,
                             strerror(errno));
    (void)unlink(target.path);
    error = build_snapshot(building, to, &target);
    if (error == 0)
        fprintf(stderr, "For the other members, use --to %s%s\n",
                backup_moment_text(&building->moment).text, may_lack_auth ? " --without-auth" : "");
    (void)snprintf(target.path, sizeof(target.path), "/dev/fd/%d", target.file);
    *file = target.path;
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", building->folder.error_text);
}

int backup_export(const struct backup_arguments *arguments)
{
    static struct snapshot_target target;
    struct building *building = &the_building;
    int error, status = snapshot_target_open(&target, arguments->second);

    if (status != EXIT_OK)
        return status;
    building->folder.path = arguments->folder;
    building->may_lack_auth = arguments->may_lack_auth;
    if (arguments->to == nullptr) {
        building->present_ms = os_wall_ms() + BACKUP_CHECK_AGE_MS_MAX;
        build_await_present(building);
    }
    error = build_snapshot(building, arguments->to, &target);
    if (error != 0)
        status = command_fail(exit_status(error), "%s: %s\n", arguments->command,
                              building->folder.error_text);
    status = snapshot_target_close(&target, status);
    if (status != EXIT_OK || target.is_stdout)
        return status;
    if (arguments->settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_text(&json, "file", arguments->second);
        json_put_signed(&json, "revision", building->moment.revision);
        json_put_text(&json, "moment", backup_moment_text(&building->moment).text);
        json_line_end_object(&json);
    } else {
        printf("Snapshot saved at %s\n", arguments->second);
    }
    return output_finish();
}
