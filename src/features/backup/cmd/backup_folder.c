/* SPDX-License-Identifier: MIT */
/* backup_folder.c -- see backup_folder.h. */
#include "backup_folder.h"

#include "directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "array.h"
#include "fs_util.h"

#define LOCK_FILE "backup.lock"
#define NAME_BYTES_MAX 64u
/* The end marker (backup_file.h) is read up to this many times, because a read may overlap with the
 * follower's write. */
#define MARKER_READS 3

/* This is the ending of the file with the end marker (backup_file.h). That file has the number 0,
 * so that a tool that copies files in the order of their names copies it first. */
#define MARKER_ENDING ".end"

struct backup_path backup_path(const char *folder, uint64_t number, const char *ending)
{
    struct backup_path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/%08" PRIu64 "%s", folder, number, ending);
    return path;
}

static int folder_fail(struct backup_folder *folder, const char *verb, const char *path, int number)
{
    folder->last_errno = number;
    return sentence_fail(folder->error_text, DECREE_IO, "cannot %s '%.500s': %s", verb, path,
                         strerror(number));
}

static int folder_check_path(struct backup_folder *folder)
{
    size_t size = strlen(folder->path);

    if (size > 0 && size + NAME_BYTES_MAX < PATH_MAX && size < FS_PATH_MAX)
        return 0;
    return sentence_fail(folder->error_text, DECREE_INVALID,
                         "the folder's name is empty or too long");
}

/* ---- listing ---- */

static int folder_compare_numbers(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

/* Returns the number in a file's name, or 0 if the name is not a number followed by `ending`. */
static uint64_t folder_number_of(const char *name, const char *ending)
{
    uint64_t number = strtoull(name, NULL, 10);

    return number < UINT32_MAX && strcmp(backup_path("", number, ending).text + 1, name) == 0
               ? number
               : 0;
}

/* Reads the end marker (backup_file.h). Returns 0, an errno, or BACKUP_WRONG. */
static int folder_read_marker(const struct backup_folder *folder, struct backup_marker *ret_marker)
{
    int file = open(backup_path(folder->path, 0, MARKER_ENDING).text, O_RDONLY | O_CLOEXEC);
    uint8_t right[BACKUP_MARKER_BYTES];
    int fault = BACKUP_WRONG;

    *ret_marker = (struct backup_marker){0};
    if (file < 0)
        return errno;
    for (int i = 0; i < MARKER_READS && fault == BACKUP_WRONG; i++) {
        uint8_t bytes[BACKUP_MARKER_BYTES] = {0};
        ssize_t got = fs_read_all(fs_system(), file, bytes, sizeof(bytes), 0);

        *ret_marker = backup_marker_read(bytes);
        backup_marker_write(right, ret_marker);
        if (got < 0)
            fault = (int)-got;
        else if (memcmp(bytes, right, sizeof(right)) == 0)
            fault = 0;
    }
    close(file);
    return fault;
}

int backup_folder_list(struct backup_folder *folder)
{
    const struct dirent *entry;
    int error = folder_check_path(folder);
    DIR *directory;

    folder->count = folder->snapshot_count = 0;
    folder->damaged_file = folder->torn_file = folder->last_snapshot = 0;
    backup_moments_release(&folder->moments);
    if (error != 0)
        return error;
    folder->marker_fault = folder_read_marker(folder, &folder->marker);
    directory = opendir(folder->path);
    if (directory == NULL && errno == ENOTDIR)
        return sentence_fail(folder->error_text, DECREE_INVALID,
                             "'%.500s' is a file; name the folder of `decree backup --follow`",
                             folder->path);
    if (directory == NULL)
        return folder_fail(folder, "list", folder->path, errno);
    while (error == 0 && (errno = 0, entry = readdir(directory)) != NULL) {
        uint64_t number = folder_number_of(entry->d_name, BACKUP_CHANGES);
        uint64_t snapshot = folder_number_of(entry->d_name, BACKUP_SNAPSHOT);

        if (snapshot > folder->last_snapshot)
            folder->last_snapshot = snapshot;
        if (!ARRAY_RESERVE(folder->numbers, folder->capacity, folder->count + 1, 16) ||
            !ARRAY_RESERVE(folder->snapshots, folder->snapshot_capacity, folder->snapshot_count + 1,
                           16))
            error = sentence_explain(folder->error_text, DECREE_NOMEM);
        else if (number != 0)
            folder->numbers[folder->count++] = number;
        else if (snapshot != 0)
            folder->snapshots[folder->snapshot_count++] = snapshot;
    }
    if (error == 0 && errno != 0)
        error = folder_fail(folder, "list", folder->path, errno);
    closedir(directory);
    if (folder->count > 0)
        qsort(folder->numbers, folder->count, sizeof(folder->numbers[0]), folder_compare_numbers);
    return error;
}

uint64_t backup_folder_last_number(const struct backup_folder *folder)
{
    uint64_t number = folder->count > 0 ? folder->numbers[folder->count - 1] : 0;

    number = folder->last_snapshot > number ? folder->last_snapshot : number;
    return folder->marker.file > number ? folder->marker.file : number;
}

bool backup_folder_has_expired(const struct backup_folder *folder, uint64_t number)
{
    size_t i = 0;

    for (; i < folder->count && folder->numbers[i] <= number; i++)
        if (access(backup_path(folder->path, folder->numbers[i], BACKUP_CHANGES).text, F_OK) == 0 ||
            errno != ENOENT)
            return false;
    return 0 < i && i < folder->count;
}

void backup_folder_release(struct backup_folder *folder)
{
    backup_moments_release(&folder->moments);
    free(folder->numbers);
    free(folder->snapshots);
    folder->numbers = folder->snapshots = NULL;
    folder->count = folder->capacity = folder->snapshot_count = folder->snapshot_capacity = 0;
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

int backup_snapshot_identify(const char *path, struct backup_full *ret_full)
{
    int fault = BACKUP_WRONG, file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat found;

    *ret_full = (struct backup_full){0};
    if (file < 0)
        return errno;
    if (fstat(file, &found) != 0) {
        fault = errno;
    } else if (found.st_size > (off_t)BACKUP_SUM_BYTES) {
        ssize_t got = fs_read_all(fs_system(), file, ret_full->sum, BACKUP_SUM_BYTES,
                                  (uint64_t)found.st_size - BACKUP_SUM_BYTES);

        ret_full->bytes = (uint64_t)found.st_size;
        fault = got < 0 ? (int)-got : 0;
    }
    close(file);
    return fault;
}

bool backup_folder_has_lost_snapshot(const struct backup_folder *folder, uint64_t number,
                                     const struct backup_full *full)
{
    struct backup_full found;
    int fault = backup_snapshot_identify(backup_path(folder->path, number, BACKUP_SNAPSHOT).text,
                                         &found);

    if (fault != 0)
        return fault == ENOENT || fault == BACKUP_WRONG;
    return found.bytes != full->bytes || memcmp(found.sum, full->sum, BACKUP_SUM_BYTES) != 0;
}

/* Returns true unless the snapshot file is lost. A snapshot that cannot be read still counts as
 * present, so that the attempt to load it reports the cause. */
static bool folder_has_snapshot(void *folder, uint64_t number, const struct backup_full *full)
{
    return !backup_folder_has_lost_snapshot(folder, number, full);
}

static void folder_forget_read(struct backup_folder *folder)
{
    backup_moments_release(&folder->moments);
    folder->damaged_file = folder->torn_file = 0;
}

static int folder_read_file(struct backup_folder *folder, uint64_t number)
{
    struct backup_path path = backup_path(folder->path, number, BACKUP_CHANGES);
    struct backup_reader reader;
    enum backup_read result;
    int error = backup_folder_open_file(folder, number, &reader);

    if (error != 0 && backup_folder_has_expired(folder, number))
        folder_forget_read(folder);
    if (error != 0)
        return folder->moments.chain_count == 0 && folder->last_errno == ENOENT
                   ? 0 /* the follower has just deleted it */
                   : error;
    result = backup_moments_add(&folder->moments, &reader, number);
    if (result == BACKUP_VERSION)
        error = sentence_fail(folder->error_text, DECREE_VERSION,
                              "a later release of decree has written '%.500s'", path.text);
    if (result == BACKUP_NO_MEMORY)
        error = sentence_explain(folder->error_text, DECREE_NOMEM);
    if (folder->moments.is_torn)
        fprintf(stderr, "warning: the changes before '%s' are missing or incomplete\n", path.text);
    if (result == BACKUP_DAMAGED)
        fprintf(stderr, "warning: '%s' is damaged after byte %" PRIu64 "\n", path.text, reader.end);
    folder->damaged_file = result == BACKUP_DAMAGED ? number : folder->damaged_file;
    folder->torn_file = folder->moments.is_torn ? number : folder->torn_file;
    return backup_folder_close_file(folder, number, &reader, error);
}

int backup_folder_read_between(struct backup_folder *folder, uint64_t first, uint64_t last)
{
    int error = 0;

    folder_forget_read(folder);
    folder->moments.context = folder;
    folder->moments.has_snapshot = folder_has_snapshot;
    for (size_t i = 0; error == 0 && i < folder->count; i++)
        if (first <= folder->numbers[i] && folder->numbers[i] <= last)
            error = folder_read_file(folder, folder->numbers[i]);
    return error;
}

int backup_folder_read(struct backup_folder *folder)
{
    int error = backup_folder_list(folder);

    return error != 0 ? error : backup_folder_read_between(folder, 0, UINT64_MAX);
}

int backup_folder_read_newest(struct backup_folder *folder)
{
    int error = backup_folder_list(folder);

    for (size_t i = folder->count; error == 0 && folder->moments.span_count == 0 && i-- > 0;)
        if (i == 0 ||
            access(backup_path(folder->path, folder->numbers[i], BACKUP_SNAPSHOT).text, F_OK) == 0)
            error = backup_folder_read_between(folder, folder->numbers[i], UINT64_MAX);
    return error;
}

/* Checks that the folder has an intact end marker. A missing marker is accepted only if a follower
 * of release 0.3.0, which writes none, has written the backup. Such a backup is recognized by
 * its last frame, which has no digest. */
static int folder_check_marker(struct backup_folder *folder, const struct backup_place *end)
{
    struct backup_path path = backup_path(folder->path, 0, MARKER_ENDING);
    int fault = folder->marker_fault;

    if (fault == 0 || end->file == 0 || (fault == ENOENT && !history_is_digest(end->proof)))
        return 0;
    if (fault != ENOENT && fault != BACKUP_WRONG)
        return folder_fail(folder, "read", path.text, fault);
    return sentence_fail(folder->error_text, DECREE_CORRUPT,
                         "'%.500s' is %s, so nothing proves that the backup has its newest changes",
                         path.text, fault == ENOENT ? "missing" : "damaged");
}

int backup_folder_check_end(struct backup_folder *folder, const struct backup_moment *latest)
{
    struct backup_place end = backup_moments_end(&folder->moments);
    const struct backup_marker *marker = &folder->marker;
    uint64_t number = latest->place.file;
    const char *fault, *ending = BACKUP_CHANGES;
    int error = DECREE_CORRUPT;

    if (folder->damaged_file != 0 && folder->damaged_file >= number) {
        number = folder->damaged_file;
        fault = "is damaged";
    } else if (folder->torn_file > number) {
        number = folder->torn_file - 1;
        fault = "is missing, or has lost its end";
    } else if (folder->last_snapshot > end.file || marker->file > end.file ||
               (marker->file == end.file && marker->end > end.end)) {
        number = folder->last_snapshot > marker->file ? folder->last_snapshot : marker->file;
        fault = "is missing, or has lost its end";
    } else if (folder->moments.lost_base > number) {
        number = folder->moments.lost_base;
        ending = BACKUP_SNAPSHOT;
        fault = "is missing, or is not the file that was saved";
    } else if (end.file > number) {
        number = end.file;
        fault = "begins anew, and has no full snapshot yet";
        error = DECREE_NOT_FOUND;
    } else {
        return folder_check_marker(folder, &end);
    }
    return sentence_fail(folder->error_text, error, "the latest moment is %s: '%.500s' %s",
                         error == DECREE_CORRUPT ? "damaged" : "incomplete",
                         backup_path(folder->path, number, ending).text, fault);
}

/* ---- for the follower ---- */

bool backup_folder_has_marker(const struct backup_folder *folder)
{
    struct backup_marker marker;

    return folder_read_marker(folder, &marker) == 0;
}

/* The end marker (backup_file.h) records how far the changes are synced. Its file is synced only
 * when it is created. Later writes need no sync, because the marker is allowed to lag behind the
 * changes. */
bool backup_folder_write_marker(const struct backup_folder *folder,
                                const struct backup_marker *marker)
{
    int file = open(backup_path(folder->path, 0, MARKER_ENDING).text,
                    O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    uint8_t bytes[BACKUP_MARKER_BYTES];
    bool is_written, is_new;

    if (file < 0)
        return false;
    backup_marker_write(bytes, marker);
    is_new = lseek(file, 0, SEEK_END) == 0;
    is_written = fs_write_all(fs_system(), file, bytes, sizeof(bytes), 0) == 0 &&
                 (!is_new || fdatasync(file) == 0);
    return close(file) == 0 && is_written;
}

bool backup_path_names(const char *path, int file)
{
    struct stat named, opened;

    return stat(path, &named) == 0 && fstat(file, &opened) == 0 && named.st_dev == opened.st_dev &&
           named.st_ino == opened.st_ino;
}

int backup_folder_lock(struct backup_folder *folder, int *lock)
{
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int file, error = folder_check_path(folder);
    char path[PATH_MAX];

    if (error != 0)
        return error;
    (void)snprintf(path, sizeof(path), "%s/" LOCK_FILE, folder->path);
    if (*lock >= 0 && backup_path_names(path, *lock))
        return 0;
    if (*lock >= 0)
        close(*lock);
    *lock = -1;
    error = fs_make_directories(fs_system(), folder->path);
    if (error != 0)
        return folder_fail(folder, "make the folder", folder->path, -error);
    file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0)
        return folder_fail(folder, "write", path, errno);
    if (fcntl(file, F_SETLK, &whole) == 0) {
        *lock = file;
        return 0;
    }
    error = errno;
    close(file);
    if (error != EACCES && error != EAGAIN)
        return folder_fail(folder, "lock", path, error);
    return sentence_fail(folder->error_text, DECREE_LOCKED,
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

/* ---- a follower that the servers refuse ---- */

#define DENIAL_NAME "backup.denied"

static struct backup_path denial_path(const struct backup_folder *folder)
{
    struct backup_path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/" DENIAL_NAME, folder->path);
    return path;
}

/* If the file cannot be written, the next refusal tries again. */
void backup_folder_note_denial(const struct backup_folder *folder, const char *reason)
{
    struct store_error ignored = {};

    if (access(denial_path(folder).text, F_OK) != 0)
        (void)directory_replace(&(struct directory){fs_system(), folder->path, &ignored},
                                DENIAL_NAME, reason, strlen(reason));
}

void backup_folder_end_denial(const struct backup_folder *folder)
{
    (void)unlink(denial_path(folder).text);
}

bool backup_folder_is_denied(const struct backup_folder *folder, char *ret_reason)
{
    FILE *file = fopen(denial_path(folder).text, "re");

    if (file == nullptr)
        return false;
    if (fgets(ret_reason, SENTENCE_BYTES, file) == nullptr)
        (void)sentence_fail(ret_reason, 0, "the servers refuse the follower");
    (void)fclose(file);
    return true;
}
