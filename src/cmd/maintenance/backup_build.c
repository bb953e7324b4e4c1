/* SPDX-License-Identifier: MIT */
/* backup_build.c -- builds the store of a moment: for decree backup export and verify, and for decree snapshot restore --to. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "backup_commands.h"
#include "backup_folder.h"
#include "backup_text.h"
#include "etcd_writer.h"
#include "exit_status.h"
#include "file_store.h"
#include "message_json.h"
#include "output_finish.h"
#include "progress.h"
#include "snapshot_target.h"

#define PORTION_BYTES ((size_t)128 << 10)
#define AWAIT_MS 3000 /* for the follower to confirm a moment of just now */
#define AWAIT_STEP_MS 500

struct building {
    struct backup_folder folder;
    struct backup_moment moment;
    struct file_store store;
    uint64_t stand_ins;
    struct byte_buffer annex[ANNEX_STREAMS]; /* the ordered log and the registers of the base */
    size_t annex_given[ANNEX_STREAMS];
    uint8_t portion[PORTION_BYTES];
};

/* ---- finding the moment ---- */

__attribute__((format(printf, 2, 3))) static void sentence_add(char *sentence, const char *format,
                                                               ...)
{
    size_t size = strlen(sentence);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(sentence + size, SENTENCE_BYTES - size, format, arguments);
    va_end(arguments);
}

static void add_nearest_times(const struct backup_moments *moments, char *sentence)
{
    const struct backup_place *nearest[2] = {NULL, NULL};
    int64_t wish_ms = moments->wish.time_ms;

    for (size_t i = 0; i < moments->span_count; i++) {
        const struct backup_place *first = &moments->spans[i].first,
                                  *last = &moments->spans[i].last;

        if (last->time_ms < wish_ms && (nearest[0] == NULL || last->time_ms > nearest[0]->time_ms))
            nearest[0] = last;
        if (first->time_ms > wish_ms &&
            (nearest[1] == NULL || first->time_ms < nearest[1]->time_ms))
            nearest[1] = first;
    }
    for (size_t i = 0; i < 2; i++)
        if (nearest[i] != NULL)
            sentence_add(sentence, "\n  the nearest %s it: --to %s (revision %" PRId64 ")",
                         i == 0 ? "before" : "after", backup_time_text(nearest[i]->time_ms).text,
                         nearest[i]->revision);
}

static void add_nearest_revisions(const struct backup_moments *moments, char *sentence)
{
    int64_t before = 0, after = INT64_MAX, wish = moments->wish.revision;

    for (size_t i = 0; i < moments->chain_count; i++) {
        int64_t first = moments->chains[i].first_revision, last = moments->chains[i].last.revision;

        if (first == 0 || first > last)
            continue;
        before = last < wish && last > before ? last : before;
        after = first > wish && first < after ? first : after;
    }
    if (before > 0)
        sentence_add(sentence, "\n  the nearest before it: --to %" PRId64, before);
    if (after < INT64_MAX)
        sentence_add(sentence, "\n  the nearest after it: --to %" PRId64, after);
}

static int refuse_missing(struct backup_folder *folder, const char *to)
{
    const struct backup_moments *moments = &folder->moments;

    if (moments->span_count == 0)
        return sentence_fail(folder->sentence, DECREE_INVALID,
                             "'%.500s' has no complete backup; `decree backup --follow` makes one",
                             folder->path);
    (void)sentence_fail(
        folder->sentence, 0, "the backup does not have the moment %.100s",
        moments->wish.kind == WISH_TIME ? backup_time_text(moments->wish.time_ms).text : to);
    if (moments->wish.kind == WISH_TIME)
        add_nearest_times(moments, folder->sentence);
    else
        add_nearest_revisions(moments, folder->sentence);
    sentence_add(folder->sentence, "\n`decree backup list %.500s` shows all that it has",
                 folder->path);
    return DECREE_INVALID;
}

static int refuse_several(struct backup_folder *folder)
{
    const struct backup_moments *moments = &folder->moments;
    struct backup_moment moment;

    (void)sentence_fail(folder->sentence, 0,
                        "the backup has revision %" PRId64
                        " more than once, as after a restore of the cluster. Choose one:",
                        moments->wish.revision);
    for (size_t i = 0; i < moments->chain_count; i++) {
        if (!backup_moments_find(moments, i, &moment))
            continue;
        moment.is_settled = false;
        sentence_add(folder->sentence, "\n  --to %s (cluster %" PRIx64 ", about %s)",
                     backup_moment_text(&moment).text, moments->chains[i].cluster_id,
                     backup_time_text(moment.place.time_ms).text);
    }
    return DECREE_INVALID;
}

/* Returns how many chains have the moment. */
static size_t build_count_moments(struct building *building)
{
    const struct backup_moments *moments = &building->folder.moments;
    struct backup_moment moment;
    size_t count = 0;

    for (size_t i = 0; i < moments->chain_count; i++) {
        if (!backup_moments_find(moments, i, &moment))
            continue;
        building->moment = moment;
        count++;
    }
    return count;
}

static bool build_may_come_soon(const struct backup_folder *folder)
{
    const struct backup_moments *moments = &folder->moments;
    const struct backup_place *last;

    if (moments->span_count == 0)
        return backup_folder_is_followed(folder);
    last = &moments->spans[moments->span_count - 1].last;
    return (moments->wish.time_ms > last->time_ms || moments->wish.revision > last->revision) &&
           backup_folder_is_followed(folder);
}

static int build_find(struct building *building, const char *to)
{
    struct backup_folder *folder = &building->folder;
    int64_t now_ms = backup_now_ms();
    const char *fault;
    size_t count;

    to = to != NULL ? to : "latest";
    fault = backup_wish_parse(to, now_ms, &folder->moments.wish);
    if (fault != NULL)
        return sentence_fail(folder->sentence, DECREE_INVALID, "--to '%.100s': %s", to, fault);
    for (int waited_ms = 0;; waited_ms += AWAIT_STEP_MS) {
        int error = backup_folder_read(folder);

        if (error != 0)
            return error;
        count = build_count_moments(building);
        if (count > 0 || waited_ms >= AWAIT_MS || !build_may_come_soon(folder))
            break;
        uv_sleep(AWAIT_STEP_MS);
    }
    if (count != 1)
        return count == 0 ? refuse_missing(folder, to) : refuse_several(folder);
    if (folder->moments.wish.kind == WISH_LATEST &&
        (folder->damaged_file >= building->moment.place.file ||
         folder->torn_file > building->moment.place.file))
        return sentence_fail(folder->sentence, DECREE_CORRUPT,
                             "the latest moment is damaged. The last sound one is --to %s (%s)",
                             backup_moment_text(&building->moment).text,
                             backup_time_text(building->moment.place.time_ms).text);
    return 0;
}

/* ---- the store ---- */

static int build_replay(struct building *building)
{
    const struct backup_moment *moment = &building->moment;
    struct backup_folder *folder = &building->folder;
    struct change_replay replay;
    uint64_t sum = 0;
    int error = 0;

    change_replay_begin(&replay, building->store.kv, moment->revision);
    for (uint64_t number = moment->base.file; error == 0 && number <= moment->place.file;
         number++) {
        struct backup_reader reader;
        const char *fault = NULL;

        error = backup_folder_open_file(folder, number, &reader);
        if (error == 0)
            fault = backup_moment_replay(moment, &reader, number, &replay, &sum);
        error = backup_folder_close_file(folder, number, &reader, error);
        if (error == 0 && fault == NULL && number == moment->place.file)
            fault = change_replay_end(&replay, &building->stand_ins);
        if (error == 0 && fault != NULL)
            error = sentence_fail(folder->sentence, DECREE_CORRUPT,
                                  "'%.500s' cannot be replayed up to byte %" PRIu64 ": %s",
                                  backup_path(folder->path, number, BACKUP_CHANGES).text,
                                  reader.end, fault);
    }
    return error;
}

/* The store needs a close after an error too. near: as for file_store_open(). */
static int build_store(struct building *building, const char *near)
{
    struct backup_folder *folder = &building->folder;
    struct backup_path path = backup_path(folder->path, building->moment.base.file,
                                          BACKUP_SNAPSHOT);
    int error = file_store_open(&building->store, path.text, near, folder->sentence);

    if (error == 0 && kv_revision(building->store.kv) != building->moment.base.full.revision)
        error = sentence_fail(folder->sentence, DECREE_CORRUPT, "'%.500s' has another revision",
                              path.text);
    if (error != DECREE_CORRUPT && error != DECREE_INVALID)
        return error != 0 ? error : build_replay(building);
    sentence_add(
        folder->sentence,
        "\nIf you move that file away, an earlier snapshot and its changes take its place");
    return DECREE_CORRUPT;
}

/* ---- the snapshot ---- */

static int annex_keep(void *context, enum annex_stream stream, struct kv_bytes bytes)
{
    struct building *building = context;

    byte_buffer_append(&building->annex[stream], bytes.data, bytes.size);
    return building->annex[stream].failed ? DECREE_NOMEM : 0;
}

static void *annex_open(void *context)
{
    return context;
}

static int annex_give(void *opened, enum annex_stream stream, uint8_t *data, size_t size,
                      size_t *ret_size)
{
    struct building *building = opened;
    const struct byte_buffer *kept = &building->annex[stream];
    size_t *given = &building->annex_given[stream];

    *ret_size = kept->size - *given < size ? kept->size - *given : size;
    if (*ret_size > 0)
        memcpy(data, kept->data + *given, *ret_size);
    *given = *given + *ret_size < kept->size ? *given + *ret_size : 0;
    return *given > 0 || (size == 0 && kept->size > 0) ? ANNEX_MORE : 0;
}

static void annex_close(void *opened)
{
    (void)opened;
}

/* Errors: NOMEM; IO, which the target has explained. */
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
    const struct annex_source annex = {building, annex_open, annex_give, annex_close};
    struct annex_reader reader = {.context = building, .take = annex_keep};
    struct backup_folder *folder = &building->folder;
    struct etcd_writer *writer;
    struct sha256 *sha256;
    int error = snapshot_annex_walk(
        backup_path(folder->path, building->moment.base.file, BACKUP_SNAPSHOT).text, &reader,
        folder->sentence);

    if (error != 0)
        return error;
    writer = etcd_writer_new(building->store.kv, &annex);
    sha256 = sha256_new();
    error = writer != NULL && sha256 != NULL ? build_write_bytes(building, writer, sha256, target)
                                             : DECREE_NOMEM;
    etcd_writer_free(writer);
    sha256_free(sha256);
    if (error == DECREE_IO)
        return sentence_fail(folder->sentence, error,
                             "the snapshot of this moment needs more room");
    return sentence_explain(folder->sentence, error);
}

static void build_describe(const struct building *building)
{
    const struct backup_moment *moment = &building->moment;

    fprintf(stderr,
            "The moment has revision %" PRId64 ", near %s.\nFor the other members, use --to %s\n",
            moment->revision, backup_time_text(moment->place.time_ms).text,
            backup_moment_text(moment).text);
    if (moment->is_late)
        fprintf(
            stderr,
            "warning: nobody followed the cluster at this revision. Its keys are exact, but users "
            "and leases without keys are as before that gap\n");
    if (building->stand_ins > 0)
        fprintf(stderr,
                "warning: %" PRIu64
                " leases began and ended while nobody followed; each gets %d s\n",
                building->stand_ins, REPLAY_STAND_IN_SECONDS);
    if (building->store.annex.has_registers || building->store.annex.has_log)
        fprintf(stderr,
                "warning: the registers and the ordered log are those of the full snapshot of %s\n",
                backup_time_text(moment->base.time_ms).text);
}

static int build_snapshot(struct building *building, const char *to, struct snapshot_target *target)
{
    int error = build_find(building, to);

    if (error == 0) {
        error = build_store(building, target->path);
        if (error == 0)
            error = build_write(building, target);
        if (error == 0)
            build_describe(building);
        file_store_close(&building->store);
    }
    for (size_t i = 0; i < ANNEX_STREAMS; i++)
        byte_buffer_release(&building->annex[i]);
    backup_folder_release(&building->folder);
    return error;
}

/* ---- the commands ---- */

static struct building the_building;

int backup_replace_folder(const char **file, const char *to, const char *scratch, char *sentence)
{
    static struct snapshot_target target;
    struct building *building = &the_building;
    struct stat found;
    int error;

    if (to == NULL && (stat(*file, &found) != 0 || !S_ISDIR(found.st_mode)))
        return 0;
    building->folder.path = *file;
    if (to == NULL && (backup_folder_list(&building->folder) != 0 || building->folder.count == 0))
        return 0; /* some other folder, which the restore explains */
    (void)snprintf(target.path, sizeof(target.path), "%s/.decree-moment-XXXXXX", scratch);
    target.file = mkstemp(target.path);
    if (target.file < 0)
        return sentence_fail(sentence, DECREE_IO, "cannot write to '%.500s': %s", scratch,
                             strerror(errno));
    (void)unlink(target.path);
    error = build_snapshot(building, to, &target);
    (void)snprintf(target.path, sizeof(target.path), "/dev/fd/%d", target.file);
    *file = target.path;
    return error == 0 ? 0 : sentence_fail(sentence, error, "%s", building->folder.sentence);
}

int backup_export(const struct backup_arguments *arguments)
{
    static struct snapshot_target target;
    struct building *building = &the_building;
    int error, status = snapshot_target_open(&target, arguments->second);

    if (status != EXIT_OK)
        return status;
    building->folder.path = arguments->folder;
    error = build_snapshot(building, arguments->to, &target);
    if (error != 0)
        status = command_fail(exit_status(error), "%s: %s\n", arguments->command,
                              building->folder.sentence);
    status = snapshot_target_close(&target, status);
    if (status != EXIT_OK || target.is_stdout)
        return status;
    if (arguments->settings.format == OUTPUT_JSON) {
        printf("{\"file\":");
        string_json_print(stdout, arguments->second);
        printf(",\"revision\":%" PRId64 ",\"moment\":\"%s\"}\n", building->moment.revision,
               backup_moment_text(&building->moment).text);
    } else {
        printf("Snapshot saved at %s\n", arguments->second);
    }
    return output_finish();
}

/* Restores the last moment before the next snapshot's file, or the last of the chain. Returns false after an error text. */
static bool verify_base(struct building *building, size_t index, bool is_quiet)
{
    struct backup_folder *folder = &building->folder;
    const struct backup_base *base = &folder->moments.bases[index];
    struct backup_place place = folder->moments.chains[base->chain].last;
    struct backup_path path = backup_path(folder->path, base->file, BACKUP_SNAPSHOT);
    int error;

    if (index + 1 < folder->moments.base_count && base[1].chain == base->chain)
        place = base[1].before_file;
    if (place.file < base->file)
        place = folder->moments.chains[base->chain].last;
    building->moment = (struct backup_moment){
        .base = *base,
        .place = place,
        .revision = place.revision > base->full.revision ? place.revision : base->full.revision};
    error = build_store(building, path.text);
    file_store_close(&building->store);
    if (error != 0)
        fprintf(stderr, "decree backup verify: %s\n", folder->sentence);
    else if (!is_quiet)
        printf("%s and its changes restore revision %" PRId64 "\n", path.text,
               building->moment.revision);
    return error == 0;
}

int backup_verify(const struct backup_arguments *arguments)
{
    bool is_json = arguments->settings.format == OUTPUT_JSON, is_sound;
    struct building *building = &the_building;
    struct backup_folder *folder = &building->folder;
    const struct backup_moments *moments = &folder->moments;
    int error, status;

    folder->path = arguments->folder;
    error = backup_folder_read(folder);
    if (error != 0)
        return command_fail(exit_status(error), "%s: %s\n", arguments->command, folder->sentence);
    is_sound = folder->damaged_file == 0 && folder->torn_file == 0 && moments->span_count > 0 &&
               moments->lost_base == 0;
    if (moments->lost_base != 0)
        fprintf(stderr, "%s: '%s' is missing, or is not the file that was saved\n",
                arguments->command,
                backup_path(folder->path, moments->lost_base, BACKUP_SNAPSHOT).text);
    for (size_t i = 0; i < moments->base_count; i++)
        is_sound = verify_base(building, i, is_json) && is_sound;
    if (is_json)
        printf("{\"sound\":%s,\"snapshots\":%zu}\n", is_sound ? "true" : "false",
               moments->base_count);
    else if (moments->span_count == 0)
        puts("There is no complete backup");
    else
        puts(is_sound ? "The backup is sound" : "The backup is damaged");
    status = output_finish();
    return is_sound ? status : exit_status(DECREE_CORRUPT);
}
