/* SPDX-License-Identifier: MIT */
/* snapshot_series.c -- deletes old snapshots that newer ones replace; see snapshot_series.h. */
#include "snapshot_series.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "exit_status.h"
#include "replica_marks.h"
#include "sentence.h"
#include "sha256.h"

/* In both formats, a snapshot's size without its SHA-256 is a multiple of this. */
#define BLOCK_BYTES 512
#define PART_ENDING ".part"
#define PART_SECONDS 600
#define KEPT_REASON "a file with the ending " BACKUP_KEEP_ENDING " protects it"

struct series_file {
    char name[NAME_MAX + 1];
    struct timespec written;
    uint64_t bytes;
    struct snapshot_origin origin;
};

struct series {
    const char *pattern;
    char folder[PATH_MAX];
    DIR *directory;
    /* This describes the file that is being saved. It is all zero if that is missing. */
    struct stat own;
    /* The file being saved is complete, and counts as the newest. */
    bool is_saved;
    /* The cluster that is being saved. If is_saved is set, this is read from the new file.
     * Otherwise the server has reported it. */
    struct snapshot_origin cluster;
    struct series_file *files;
    size_t count, capacity;
    uint64_t deleted_count, deleted_bytes;
    /* The number of files that stay, and that a warning has named. */
    uint64_t spared_count;
    /* This is set if an undamaged snapshot of this cluster was kept, because too few newer ones
     * exist. */
    bool has_own_left;
};

static int series_fail(const struct series *series, const char *verb, const char *name)
{
    return command_fail(EX_IOERR, "decree: cannot %s '%s/%s': %s\n", verb, series->folder, name,
                        strerror(errno));
}

static int series_delete(struct series *series, const struct series_file *file)
{
    if (unlinkat(dirfd(series->directory), file->name, 0) != 0 && errno != ENOENT)
        return series_fail(series, "delete", file->name);
    fprintf(stderr, "Deleted %s/%s\n", series->folder, file->name);
    series->deleted_count++;
    series->deleted_bytes += file->bytes;
    return EXIT_OK;
}

/* Tells the user why a file that matches the pattern is not deleted. */
static int series_spare(struct series *series, const char *name, const char *reason)
{
    fprintf(stderr, "warning: %s/%s stays, because %s\n", series->folder, name, reason);
    series->spared_count++;
    return EXIT_OK;
}

static int series_add(struct series *series, const struct series_file *file)
{
    if (series->count == series->capacity) {
        size_t capacity = 2 * series->capacity + 16;
        struct series_file *files = reallocarray(series->files, capacity, sizeof(*files));

        if (files == NULL)
            return series_fail(series, "list", "");
        series->files = files;
        series->capacity = capacity;
    }
    series->files[series->count++] = *file;
    return EXIT_OK;
}

/* Returns true if a file NAME.keep protects this snapshot. It also returns true if that cannot be
 * determined. */
static bool has_keeper(int folder, const char *name)
{
    char keeper[PATH_MAX + sizeof(BACKUP_KEEP_ENDING)];
    struct stat found;

    (void)snprintf(keeper, sizeof(keeper), "%s" BACKUP_KEEP_ENDING, name);
    return fstatat(folder, keeper, &found, AT_SYMLINK_NOFOLLOW) == 0 ||
           (errno != ENOENT && errno != ENAMETOOLONG);
}

static int series_visit(struct series *series, const char *name)
{
    const char *ending = strrchr(name, '.');
    bool is_part = ending != NULL && strcmp(ending, PART_ENDING) == 0;
    struct series_file file;
    char stem[NAME_MAX + 1];
    const char *reason;
    struct stat found;

    (void)snprintf(stem, sizeof(stem), "%.*s", is_part ? (int)(ending - name) : NAME_MAX, name);
    if (fnmatch(series->pattern, stem, FNM_PERIOD) != 0 ||
        fstatat(dirfd(series->directory), name, &found, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(found.st_mode) ||
        (found.st_dev == series->own.st_dev && found.st_ino == series->own.st_ino))
        return EXIT_OK;
    /* If the new snapshot's name is a link to another disk, deleting this file makes no room. */
    if (!series->is_saved && series->own.st_ino != 0 && found.st_dev != series->own.st_dev)
        return EXIT_OK;
    file = (struct series_file){.written = found.st_mtim, .bytes = (uint64_t)found.st_size};
    (void)snprintf(file.name, sizeof(file.name), "%s", name);
    if (is_part && found.st_mtime < time(NULL) - PART_SECONDS)
        return series_delete(series, &file);
    if (is_part)
        reason = "a save may still be writing it";
    else if (file.bytes <= BLOCK_BYTES || file.bytes % BLOCK_BYTES != SHA256_BYTES)
        reason = "it is not a whole snapshot";
    else if (has_keeper(dirfd(series->directory), name))
        reason = KEPT_REASON;
    else
        return series_add(series, &file);
    /* The file stays. Warn about it only if the disk is full, and the file takes up room. */
    return series->is_saved || file.bytes == 0 ? EXIT_OK : series_spare(series, name, reason);
}

static int series_compare(const void *left, const void *right)
{
    const struct series_file *a = left, *b = right;

    if (a->written.tv_sec != b->written.tv_sec)
        return a->written.tv_sec < b->written.tv_sec ? -1 : 1;
    if (a->written.tv_nsec != b->written.tv_nsec)
        return a->written.tv_nsec < b->written.tv_nsec ? -1 : 1;
    return strcmp(a->name, b->name);
}

static struct snapshot_origin series_read(const char *path)
{
    char sentence[SENTENCE_BYTES];
    struct snapshot_origin origin = snapshot_read_origin(path, sentence);

    if (origin.is_damaged)
        fprintf(stderr, "warning: %s\n", sentence);
    return origin;
}

/* Returns NULL if the snapshot `later` can replace the snapshot `old`. Otherwise it returns the
 * reason why `old` must stay, as the text that follows "because" in a message. */
static const char *explain_irreplaceable(struct snapshot_origin old, struct snapshot_origin later)
{
    if (old.is_damaged && old.identity == 0)
        return "it is damaged, and may be of another cluster";
    if (old.identity != 0 && later.identity == 0)
        return "it names its cluster, and the new snapshot does not";
    if (old.identity != 0 && old.identity != later.identity)
        return "it is of another cluster";
    return old.revision > later.revision ? "it has a later revision than the cluster" : NULL;
}

static bool is_replaced_by(struct snapshot_origin old, struct snapshot_origin later)
{
    return !later.is_damaged && explain_irreplaceable(old, later) == NULL;
}

/* Counts the snapshots that have a later date than the one at `index`, and can replace it. */
static uint64_t series_count_successors(const struct series *series, size_t index)
{
    struct snapshot_origin old = series->files[index].origin;
    uint64_t count = series->is_saved && is_replaced_by(old, series->cluster);

    for (size_t i = index + 1; i < series->count; i++)
        count += is_replaced_by(old, series->files[i].origin);
    return count;
}

/* Sorts the older snapshots by their dates, and reads them and the new one, `file`. */
static int series_read_all(struct series *series, const char *file)
{
    char path[PATH_MAX + NAME_MAX + 1];

    qsort(series->files, series->count, sizeof(series->files[0]), series_compare);
    if (series->is_saved && (series->cluster = series_read(file)).is_damaged)
        return command_fail(EX_IOERR, "decree: '%s' cannot be read back, so nothing is deleted\n",
                            file);
    for (size_t i = 0; i < series->count; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", series->folder, series->files[i].name);
        series->files[i].origin = series_read(path);
    }
    return EXIT_OK;
}

/* Deletes the snapshots for which `kept` newer undamaged ones exist. It begins with the oldest, and
 * stops when more than `bytes` are gone. */
static int series_delete_replaced(struct series *series, const char *file, uint64_t kept,
                                  uint64_t bytes)
{
    int status;

    if (series->count == 0 || (series->is_saved && series->count < kept))
        return EXIT_OK;
    status = series_read_all(series, file);
    for (size_t i = 0; status == EXIT_OK && i < series->count && series->deleted_bytes <= bytes;
         i++) {
        const struct series_file *old = &series->files[i];
        const char *reason = explain_irreplaceable(old->origin, series->cluster);

        if (reason != NULL)
            status = series_spare(series, old->name, reason);
        else if (series_count_successors(series, i) >= kept)
            status = series_delete(series, old);
        else if (!old->origin.is_damaged)
            series->has_own_left = true;
        else if (!series->is_saved)
            status = series_spare(series, old->name, "no undamaged snapshot is newer");
    }
    return status;
}

static int series_shorten(struct series *series, const char *file, uint64_t kept, uint64_t bytes)
{
    char path[PATH_MAX];
    const struct dirent *entry;
    int status = EXIT_OK;

    (void)snprintf(path, sizeof(path), "%s", file);
    (void)snprintf(series->folder, sizeof(series->folder), "%s", dirname(path));
    if (stat(file, &series->own) != 0)
        series->own = (struct stat){0};
    series->directory = opendir(series->folder);
    if (series->directory == NULL)
        return series_fail(series, "list", "");
    while (status == EXIT_OK && (entry = readdir(series->directory)) != NULL)
        status = series_visit(series, entry->d_name);
    if (status == EXIT_OK)
        status = series_delete_replaced(series, file, kept, bytes);
    closedir(series->directory);
    free(series->files);
    return status;
}

int snapshot_series_trim(const char *file, const char *pattern, uint64_t count)
{
    struct series series = {.pattern = pattern, .is_saved = true};

    return series_shorten(&series, file, count, UINT64_MAX);
}

int snapshot_series_make_room(const char *file, const char *pattern, struct snapshot_origin cluster,
                              uint64_t bytes)
{
    struct series series = {.pattern = pattern, .cluster = cluster};
    int status = series_shorten(&series, file, 1, bytes);

    if (status != EXIT_OK || series.deleted_count > 0)
        return status;
    if (series.has_own_left || series.own.st_size > 0)
        fputs("decree: the newest snapshot stays, so the disk needs room for two\n", stderr);
    if (series.spared_count > 0)
        return command_fail(EX_IOERR,
                            "decree: the files above take room in '%s'. Move them away, delete "
                            "those that you do not need, or enlarge the disk\n",
                            series.folder);
    return command_fail(
        EX_IOERR, "decree: that disk has no old snapshot to delete. Free space, or enlarge it\n");
}

int snapshot_series_check_name(const char *file, const char *part)
{
    char unused[SENTENCE_BYTES];
    const char *reason = KEPT_REASON;

    if (access(file, F_OK) != 0)
        return EXIT_OK;
    if (!has_keeper(AT_FDCWD, file)) {
        struct snapshot_origin old = snapshot_read_origin(file, unused);

        reason = old.revision > 0 ? explain_irreplaceable(old, series_read(part)) : NULL;
    }
    if (reason == NULL)
        return EXIT_OK;
    return command_fail(EX_IOERR,
                        "decree: '%s' is not replaced, because %s. Save under another name, or "
                        "move that file away\n",
                        file, reason);
}
