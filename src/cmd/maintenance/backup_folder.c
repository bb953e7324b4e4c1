/* SPDX-License-Identifier: MIT */
/* backup_folder.c -- see backup_folder.h. */
#include "backup_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "array.h"
#include "backup_text.h"
#include "fs_util.h"

#define LOCK_FILE "backup.lock"
#define NAME_BYTES_MAX 64u

struct backup_path backup_path(const char *folder, uint64_t number, const char *ending)
{
    struct backup_path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/%08" PRIu64 "%s", folder, number, ending);
    return path;
}

static int folder_fail(struct backup_folder *folder, const char *verb, const char *path, int number)
{
    return sentence_fail(folder->sentence, DECREE_IO, "cannot %s '%.500s': %s", verb, path,
                         strerror(number));
}

static int folder_check_path(struct backup_folder *folder)
{
    size_t size = strlen(folder->path);

    if (size > 0 && size + NAME_BYTES_MAX < PATH_MAX && size < FS_PATH_MAX)
        return 0;
    return sentence_fail(folder->sentence, DECREE_INVALID,
                         "the folder's name is empty or too long");
}

/* ---- listing ---- */

static int folder_compare_numbers(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

/* Returns 0 for other files. */
static uint64_t folder_number_of(const char *name)
{
    uint64_t number = strtoull(name, NULL, 10);

    return number < UINT32_MAX &&
                   strcmp(backup_path("", number, BACKUP_CHANGES).text + 1, name) == 0
               ? number
               : 0;
}

int backup_folder_list(struct backup_folder *folder)
{
    const struct dirent *entry;
    int error = folder_check_path(folder);
    DIR *directory;

    folder->count = 0;
    folder->damaged_file = folder->torn_file = 0;
    backup_moments_release(&folder->moments);
    if (error != 0)
        return error;
    directory = opendir(folder->path);
    if (directory == NULL && errno == ENOTDIR)
        return sentence_fail(folder->sentence, DECREE_INVALID,
                             "'%.500s' is a file; name the folder of `decree backup --follow`",
                             folder->path);
    if (directory == NULL)
        return folder_fail(folder, "list", folder->path, errno);
    while (error == 0 && (errno = 0, entry = readdir(directory)) != NULL) {
        uint64_t number = folder_number_of(entry->d_name);

        if (!ARRAY_RESERVE(folder->numbers, folder->room, folder->count + 1, 16))
            error = sentence_explain(folder->sentence, DECREE_NOMEM);
        else if (number != 0)
            folder->numbers[folder->count++] = number;
    }
    if (error == 0 && errno != 0)
        error = folder_fail(folder, "list", folder->path, errno);
    closedir(directory);
    if (folder->count > 0)
        qsort(folder->numbers, folder->count, sizeof(folder->numbers[0]), folder_compare_numbers);
    return error;
}

void backup_folder_release(struct backup_folder *folder)
{
    backup_moments_release(&folder->moments);
    free(folder->numbers);
    folder->numbers = NULL;
    folder->count = folder->room = 0;
}

/* ---- reading ---- */

static size_t folder_read_bytes(void *file, uint8_t *data, size_t size)
{
    return fread(data, 1, size, file);
}

int backup_folder_open_file(struct backup_folder *folder, uint64_t number,
                            struct backup_reader *ret_reader)
{
    struct backup_path path = backup_path(folder->path, number, BACKUP_CHANGES);

    *ret_reader = (struct backup_reader){.context = fopen(path.text, "re"),
                                         .read = folder_read_bytes};
    return ret_reader->context != NULL ? 0 : folder_fail(folder, "read", path.text, errno);
}

int backup_folder_close_file(struct backup_folder *folder, uint64_t number,
                             struct backup_reader *reader, int error)
{
    FILE *file = reader->context;

    if (file != NULL && ferror(file) != 0 && error == 0)
        error = folder_fail(folder, "read", backup_path(folder->path, number, BACKUP_CHANGES).text,
                            EIO);
    if (file != NULL)
        (void)fclose(file);
    byte_buffer_release(&reader->buffer);
    return error;
}

bool backup_snapshot_identify(const char *path, struct backup_full *ret_full)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat found;
    bool is_read;

    if (file < 0)
        return false;
    is_read = fstat(file, &found) == 0 && found.st_size > (off_t)BACKUP_SUM_BYTES &&
              pread(file, ret_full->sum, BACKUP_SUM_BYTES,
                    found.st_size - (off_t)BACKUP_SUM_BYTES) == (ssize_t)BACKUP_SUM_BYTES;
    ret_full->bytes = is_read ? (uint64_t)found.st_size : 0;
    close(file);
    return is_read;
}

static bool folder_has_snapshot(void *context, uint64_t file, const struct backup_full *full)
{
    const struct backup_folder *folder = context;
    struct backup_full found;

    return backup_snapshot_identify(backup_path(folder->path, file, BACKUP_SNAPSHOT).text,
                                    &found) &&
           found.bytes == full->bytes && memcmp(found.sum, full->sum, BACKUP_SUM_BYTES) == 0;
}

static int folder_read_file(struct backup_folder *folder, uint64_t number)
{
    struct backup_path path = backup_path(folder->path, number, BACKUP_CHANGES);
    struct backup_reader reader;
    enum backup_read result;
    int error = backup_folder_open_file(folder, number, &reader);

    if (error != 0)
        return folder->moments.chain_count == 0 && access(path.text, F_OK) != 0
                   ? 0 /* the follower has just trimmed it */
                   : error;
    result = backup_moments_add(&folder->moments, &reader, number);
    if (result == BACKUP_VERSION)
        error = sentence_fail(folder->sentence, DECREE_VERSION,
                              "a later release of decree has written '%.500s'", path.text);
    if (result == BACKUP_NO_MEMORY)
        error = sentence_explain(folder->sentence, DECREE_NOMEM);
    if (folder->moments.is_torn)
        fprintf(stderr, "warning: the changes before '%s' are missing or incomplete\n", path.text);
    if (result == BACKUP_DAMAGED)
        fprintf(stderr, "warning: '%s' is damaged after byte %" PRIu64 "\n", path.text, reader.end);
    folder->damaged_file = result == BACKUP_DAMAGED ? number : folder->damaged_file;
    folder->torn_file = folder->moments.is_torn ? number : folder->torn_file;
    return backup_folder_close_file(folder, number, &reader, error);
}

static int folder_read_from(struct backup_folder *folder, size_t first)
{
    int error = 0;

    backup_moments_release(&folder->moments);
    folder->moments.context = folder;
    folder->moments.has_snapshot = folder_has_snapshot;
    for (size_t i = first; error == 0 && i < folder->count; i++)
        error = folder_read_file(folder, folder->numbers[i]);
    return error;
}

int backup_folder_read(struct backup_folder *folder)
{
    int error = backup_folder_list(folder);

    return error != 0 ? error : folder_read_from(folder, 0);
}

int backup_folder_read_newest(struct backup_folder *folder)
{
    int error = backup_folder_list(folder);

    for (size_t i = folder->count; error == 0 && folder->moments.span_count == 0 && i-- > 0;)
        if (i == 0 ||
            access(backup_path(folder->path, folder->numbers[i], BACKUP_SNAPSHOT).text, F_OK) == 0)
            error = folder_read_from(folder, i);
    return error;
}

/* ---- for the follower ---- */

int backup_folder_lock(struct backup_folder *folder)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int file, error = folder_check_path(folder);
    char path[PATH_MAX];

    if (error != 0)
        return error;
    error = fs_make_directories(fs_system(), folder->path);
    if (error != 0)
        return folder_fail(folder, "make the folder", folder->path, -error);
    (void)snprintf(path, sizeof(path), "%s/" LOCK_FILE, folder->path);
    file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0)
        return folder_fail(folder, "write", path, errno);
    if (fcntl(file, F_SETLK, &lock) == 0)
        return 0;
    error = errno;
    close(file);
    if (error != EACCES && error != EAGAIN)
        return folder_fail(folder, "lock", path, error);
    return sentence_fail(folder->sentence, DECREE_LOCKED,
                         "another `decree backup --follow` writes to '%.500s'", folder->path);
}

bool backup_folder_is_followed(const struct backup_folder *folder)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char path[PATH_MAX];
    bool is_locked;
    int file;

    (void)snprintf(path, sizeof(path), "%s/" LOCK_FILE, folder->path);
    file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    is_locked = fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    close(file);
    return is_locked;
}

/* Whether a restore can begin with this file alone. A snapshot that a kill has left without its frame cannot replace older ones. */
static bool folder_stands_alone(const struct backup_folder *folder, size_t index)
{
    struct backup_folder alone = {
        .path = folder->path, .numbers = folder->numbers, .count = index + 1};
    bool has_span = folder_read_from(&alone, index) == 0 && alone.moments.span_count > 0;

    backup_moments_release(&alone.moments);
    return has_span;
}

void backup_folder_trim(struct backup_folder *folder, int64_t time_ms)
{
    size_t first_kept = backup_folder_list(folder) == 0 && folder->count > 0 ? folder->count - 1
                                                                             : 0;
    struct stat found;

    for (; first_kept > 0; first_kept--)
        if (stat(backup_path(folder->path, folder->numbers[first_kept], BACKUP_SNAPSHOT).text,
                 &found) == 0 &&
            found.st_mtime < time_ms / 1000 && folder_stands_alone(folder, first_kept))
            break;
    for (size_t i = 0; i < first_kept; i++) {
        struct backup_path path = backup_path(folder->path, folder->numbers[i], BACKUP_SNAPSHOT);

        if (unlink(path.text) == 0 || errno == ENOENT)
            path = backup_path(folder->path, folder->numbers[i], BACKUP_CHANGES);
        if (unlink(path.text) != 0) {
            backup_say("cannot delete '%s': %s", path.text, strerror(errno));
            return;
        }
        backup_say("deleted '%s' and its snapshot, which are older than --keep", path.text);
    }
}
