/* SPDX-License-Identifier: MIT */
/* snapshot_restore.c -- decree snapshot restore: a data directory whose member begins as a snapshot.
 *
 *     DIR/base.snapshot   the file as it is, or written anew: with a bump, or from a file of etcd
 *     DIR/identity, ...   an empty journal of the cluster that this sum makes
 *     DIR/founders        its members. Without a list of them, the first start makes the journal
 *
 * The base is named last of what it takes, so that a restore that was cut off is known as such. The
 * options are those of `decree serve`, for the directory is of the cluster that serve is told of.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "data_folder.h"
#include "disk_journal.h"
#include "etcd_snapshot.h"
#include "etcdctl_name.h"
#include "exit_status.h"
#include "fs_util.h"
#include "host_store.h"
#include "kv_build.h"
#include "output_finish.h"
#include "progress.h"
#include "restore_arguments.h"
#include "serve_settings.h"
#include "sha256.h"
#include "snapshot_annex.h"
#include "snapshot_commands.h"
#include "snapshot_file.h"

#define PORTION_BYTES ((size_t)256 << 10)
#define REVISION_MAX ((int64_t)1 << 61)

struct restoring {
    const char *file;
    int64_t bump;
    bool is_of_etcd, skips_sum;
    bool names_cluster; /* otherwise the first start does */
    struct serve_settings settings;
    struct fs *fs;
    int out;
    uint64_t written;
    struct progress progress;
    struct sha256 *sha256;
    uint8_t sum[SHA256_BYTES];
    char sentence[SENTENCE_BYTES];
};

static const char *data_dir(const struct restoring *restoring)
{
    return restoring->settings.options.data_dir;
}

static int fail_disk(struct restoring *restoring, const char *what, int error)
{
    return sentence_fail(restoring->sentence, DECREE_IO, "cannot %s in '%.300s': %s", what,
                         data_dir(restoring), strerror(-error));
}

/* ---- writing the base ---- */

static int append(struct restoring *restoring, const uint8_t *data, size_t size)
{
    int error = fs_write_all(restoring->fs, restoring->out, data, size, restoring->written);

    restoring->written += size;
    progress_add(&restoring->progress, size);
    return error == 0 ? 0 : fail_disk(restoring, "write " SNAPSHOT_BASE_NAME, error);
}

static int append_summed(struct restoring *restoring, const uint8_t *data, size_t size)
{
    sha256_add(restoring->sha256, data, size);
    return append(restoring, data, size);
}

/* The store as it is by now. */
static int write_store(struct restoring *restoring, const struct kv *kv, uint8_t *portion)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    int error = writer == NULL ? DECREE_NOMEM : 0;

    while (error == 0 && snapshot_writer_measure(writer)) {}
    if (error == 0)
        restoring->progress = progress_begin("writing the store", snapshot_writer_left(writer));
    while (error == 0 && snapshot_writer_left(writer) > 0) {
        size_t size;

        error = snapshot_writer_read(writer, portion, PORTION_BYTES, &size)
                    ? append_summed(restoring, portion, size)
                    : DECREE_NOMEM;
    }
    snapshot_writer_free(writer);
    sha256_end(restoring->sha256, restoring->sum);
    return error == 0 ? append(restoring, restoring->sum, SHA256_BYTES) : error;
}

/* The file as it is: it was read before, and must be what it was. */
static int copy_file(struct restoring *restoring, const struct snapshot_summary *summary,
                     uint8_t *portion)
{
    uint64_t data_size = summary->file_bytes - SHA256_BYTES, at = 0;
    int file, error = restoring->fs->ops->open(restoring->fs, restoring->file, FS_OPEN_READ, &file);

    if (error != 0)
        return sentence_fail(restoring->sentence, DECREE_IO, "cannot open '%.500s': %s",
                             restoring->file, strerror(-error));
    restoring->progress = progress_begin("writing the store", data_size);
    while (error == 0 && at < data_size) {
        size_t size = data_size - at < PORTION_BYTES ? (size_t)(data_size - at) : PORTION_BYTES;

        if (fs_read_all(restoring->fs, file, portion, size, at) != (ssize_t)size)
            error = sentence_fail(restoring->sentence, DECREE_IO, "cannot read '%.500s' again",
                                  restoring->file);
        else
            error = append_summed(restoring, portion, size);
        at += size;
    }
    restoring->fs->ops->close(restoring->fs, file);
    if (error != 0)
        return error;
    sha256_end(restoring->sha256, restoring->sum);
    if (memcmp(restoring->sum, summary->sum, SHA256_BYTES) != 0)
        return sentence_fail(restoring->sentence, DECREE_IO,
                             "'%.500s' changed during the restore; restore again", restoring->file);
    return append(restoring, restoring->sum, SHA256_BYTES);
}

static int write_base(struct restoring *restoring, const struct kv *kv,
                      const struct snapshot_summary *summary, const char *path)
{
    uint8_t *portion = malloc(PORTION_BYTES);
    int error;

    restoring->sha256 = sha256_new();
    if (portion == NULL || restoring->sha256 == NULL) {
        error = DECREE_NOMEM;
        goto out;
    }
    error = restoring->fs->ops->open(restoring->fs, path, FS_OPEN_CREATE, &restoring->out);
    if (error != 0) {
        error = fail_disk(restoring, "make " SNAPSHOT_BASE_NAME, error);
        goto out;
    }
    error = restoring->bump > 0 || restoring->is_of_etcd ? write_store(restoring, kv, portion)
                                                         : copy_file(restoring, summary, portion);
    if (error == 0 && (error = restoring->fs->ops->sync(restoring->fs, restoring->out)) != 0)
        error = fail_disk(restoring, "sync " SNAPSHOT_BASE_NAME, error);
    restoring->fs->ops->close(restoring->fs, restoring->out);
out:
    sha256_free(restoring->sha256);
    free(portion);
    return error;
}

/* ---- the directory ---- */

static int note_entry(void *context, const char *name)
{
    bool *any = context;

    *any = *any ||
           (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0);
    return 0;
}

static int make_directory(struct restoring *restoring)
{
    bool any = false;
    int error;

    if (strlen(data_dir(restoring)) + FS_NAME_MAX >= FS_PATH_MAX)
        return sentence_fail(restoring->sentence, DECREE_INVALID,
                             "the name of the data directory is too long");
    error = fs_make_directories(restoring->fs, data_dir(restoring));
    if (error != 0)
        return sentence_fail(restoring->sentence, DECREE_IO,
                             "cannot make the directory '%.500s': %s", data_dir(restoring),
                             strerror(-error));
    error = restoring->fs->ops->list(restoring->fs, data_dir(restoring), note_entry, &any);
    if (error != 0)
        return fail_disk(restoring, "look", error);
    if (any)
        return sentence_fail(restoring->sentence, DECREE_IO,
                             "'%.500s' is not empty; choose a new data directory with --data",
                             data_dir(restoring));
    return 0;
}

/* An empty journal, of the member and the cluster that this base makes. */
static int make_journal(struct restoring *restoring)
{
    const struct serve_options *options = &restoring->settings.options;
    char token[SNAPSHOT_TOKEN_BYTES], identity[CLUSTER_IDENTITY_BYTES];
    struct disk_journal_options disk = {
        .fs = restoring->fs,
        .directory = options->data_dir,
        .cluster_token = identity,
        .member_name = cluster_spec_name(&options->cluster, options->self),
        .member_id = options->self,
    };
    struct disk_journal *journal;
    struct store_error store_error = {0};
    int error = snapshot_base_token(options->cluster_token, restoring->sum, token,
                                    restoring->sentence);

    if (error != 0)
        return error;
    (void)cluster_spec_identity(&options->cluster, token, options->settings.prepare_quorum,
                                options->settings.vote_quorum, identity);
    error = disk_journal_open(&journal, &disk, &store_error);
    if (error != 0)
        return sentence_fail(restoring->sentence, error, "%s", store_error.text);
    disk_journal_close(journal);
    return founders_file_write(options, restoring->sentence);
}

static int make_data(struct restoring *restoring, const struct kv *kv,
                     const struct snapshot_summary *summary)
{
    char part[FS_PATH_MAX], path[FS_PATH_MAX];
    int error = make_directory(restoring);

    if (error != 0)
        return error;
    fs_path(part, data_dir(restoring), SNAPSHOT_BASE_NAME ".part");
    fs_path(path, data_dir(restoring), SNAPSHOT_BASE_NAME);
    error = write_base(restoring, kv, summary, part);
    if (error == 0 && restoring->is_of_etcd)
        error = snapshot_annex_restore(restoring->file, data_dir(restoring), restoring->sentence);
    if (error == 0)
        error = base_annex_mix(data_dir(restoring), restoring->sum, restoring->sentence);
    if (error == 0 && restoring->names_cluster)
        error = make_journal(restoring);
    if (error != 0)
        return error;
    error = restoring->fs->ops->rename(restoring->fs, part, path);
    if (error == 0)
        error = restoring->fs->ops->sync_directory(restoring->fs, data_dir(restoring));
    return error == 0 ? 0 : fail_disk(restoring, "name " SNAPSHOT_BASE_NAME, error);
}

/* ---- the whole ---- */

static void out_of_memory(void *context, size_t size)
{
    (void)context;
    fprintf(stderr,
            "decree snapshot restore: out of memory, of %zu bytes more; raise the limit of memory, "
            "or free space on the disk\n",
            size);
    _Exit(exit_status(DECREE_NOMEM));
}

/* The data directory is made only for a snapshot that is whole, so the store's files are beside it. */
static void find_existing_folder(const char *path, char ret_folder[FS_PATH_MAX])
{
    char *slash;

    (void)snprintf(ret_folder, FS_PATH_MAX, "%s%s", path[0] == '/' ? "/" : "./", path);
    while (access(ret_folder, F_OK) != 0 && (slash = strrchr(ret_folder, '/')) != NULL)
        *slash = '\0';
}

static void warn_of(const struct etcd_snapshot *snapshot, const struct kv *kv)
{
    size_t alarm_count;

    if (!snapshot->has_sum)
        fprintf(
            stderr,
            "warning: this is a bare database of etcd. It has no checksum, and unless etcd has stopped cleanly, it lacks the last writes\n");
    if (snapshot->database.missing_leases > 0)
        fprintf(stderr,
                "warning: keys name %" PRIu64
                " leases that the file lacks. As in etcd, these keys do not expire\n",
                snapshot->database.missing_leases);
    (void)kv_alarms(kv, &alarm_count);
    if (alarm_count > 0)
        fprintf(
            stderr,
            "warning: the file has an alarm, so the cluster refuses puts until `decree alarm disarm`\n");
}

static int load_etcd(struct restoring *restoring, const struct kv_options *options,
                     struct kv **ret_kv)
{
    struct etcd_snapshot snapshot = {.path = restoring->file, .skips_sum = restoring->skips_sum};
    struct kv *kv = kv_new(options);
    int error = kv != NULL ? etcd_snapshot_read(&snapshot, kv, restoring->sentence)
                           : sentence_explain(restoring->sentence, DECREE_NOMEM);
    struct snapshot_annex annex;

    if (error == 0)
        error = snapshot_annex_read(restoring->file, kv, &annex, restoring->sentence);
    if (error != 0) {
        kv_free(kv);
        return error;
    }
    warn_of(&snapshot, kv);
    snapshot_annex_warn(&annex);
    restoring->is_of_etcd = true;
    restoring->sentence[0] = '\0';
    *ret_kv = kv;
    return 0;
}

static int restore_with(struct restoring *restoring, struct host_store *store,
                        int64_t *ret_revision)
{
    struct kv_slab_file_port files;
    struct kv_options options;
    struct snapshot_summary summary = {0};
    struct kv *kv;
    int error;

    host_store_options(store, &files, &options);
    options.out_of_memory = out_of_memory;
    error = snapshot_file_load(restoring->file, &options, &kv, &summary, restoring->sentence);
    if (error == DECREE_INVALID)
        error = load_etcd(restoring, &options, &kv);
    if (error != 0)
        return error;
    if (kv_revision(kv) > REVISION_MAX - restoring->bump)
        error = sentence_fail(restoring->sentence, DECREE_INVALID,
                              "--bump-revision would exceed the highest possible revision");
    if (error == 0) {
        kv_begin_cluster(kv, restoring->bump);
        if (restoring->bump > 0 &&
            restoring->is_of_etcd) /* so that the hashes are those of etcd's restore */
            kv_build_keyless(kv, kv_revision(kv));
        error = make_data(restoring, kv, &summary);
    }
    *ret_revision = kv_revision(kv);
    kv_free(kv);
    return error;
}

/* The snapshot is loaded as a member would load it, within the same budget of memory. */
static int restore(struct restoring *restoring, int64_t *ret_revision)
{
    const struct memory_limit *limit = &restoring->settings.options.memory_limit;
    struct member_memory memory;
    struct host_store store = {0};
    char folder[FS_PATH_MAX];
    int error;

    find_existing_folder(data_dir(restoring), folder);
    member_memory_prepare_process(limit);
    error = member_memory_init(&memory, limit, 0, folder, NULL);
    if (error == 0)
        error = host_store_init(&store, folder, &memory);
    if (error == 0)
        error = restore_with(restoring, &store, ret_revision);
    kv_backend_release(&store.backend);
    member_memory_release(&memory);
    return error;
}

static int restore_read_settings(struct restoring *restoring,
                                 const struct restore_arguments *arguments)
{
    const struct serve_flags *serve = &arguments->serve;

    restoring->file = serve->snapshot;
    restoring->bump = arguments->bump;
    restoring->skips_sum = arguments->skips_sum;
    restoring->fs = fs_system();
    restoring->names_cluster = setting_text(serve, SETTING(cluster)) != NULL ||
                               setting_has_own(serve, SETTING(token));
    return serve_settings_read(&restoring->settings, serve, restoring->sentence);
}

int snapshot_restore(int argc, char **argv)
{
    static struct restoring restoring;
    static struct restore_arguments arguments;
    int64_t revision = 0;
    int error;

    restore_arguments_parse(&arguments, argc, argv);
    error = restore_read_settings(&restoring, &arguments);
    if (error == 0)
        error = restore(&restoring, &revision);
    if (error != 0) {
        fprintf(stderr, "decree snapshot restore: %s\n",
                restoring.sentence[0] != '\0' ? restoring.sentence : decree_error_text(error));
        return etcdctl_status(exit_status(error), EXIT_FAILED);
    }
    fprintf(arguments.client.native ? stdout : stderr,
            "Restored '%s' to '%s' at revision %" PRId64 "\n", restoring.file, data_dir(&restoring),
            revision);
    return output_finish();
}
