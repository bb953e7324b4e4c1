/* SPDX-License-Identifier: MIT */
/* log_file.c -- writes and rotates a log file; see log_file.h. */
#include "log_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <jansson.h>
#include <zlib.h>

#define DEFAULT_BYTES (UINT64_C(100) << 20)
#define DAY_SECONDS 86400
/* This is the time in the name of a rotated file. The milliseconds follow it. */
#define STAMP_FORMAT "-%Y-%m-%dT%H-%M-%S"
#define ZIPPED ".gz"

/* ---- the rules ---- */

static bool rotation_take(struct log_rotation *rotation, const char *key, const json_t *value)
{
    json_int_t number = json_integer_value(value);
    bool is_count = json_is_integer(value) && number >= 0 && number <= INT32_MAX;

    if (strcasecmp(key, "localtime") == 0)
        rotation->has_local_time = json_is_true(value);
    else if (strcasecmp(key, "compress") == 0)
        rotation->compresses = json_is_true(value);
    else if (strcasecmp(key, "maxsize") == 0 && is_count)
        rotation->bytes_max = number == 0 ? DEFAULT_BYTES : (uint64_t)number << 20;
    else if (strcasecmp(key, "maxage") == 0 && is_count)
        rotation->days_max = (uint32_t)number;
    else if (strcasecmp(key, "maxbackups") == 0 && is_count)
        rotation->backups_max = (uint32_t)number;
    else
        return strncasecmp(key, "max", 3) != 0 || json_is_null(value); /* etcd ignores other keys */
    return json_is_boolean(value) == (strncasecmp(key, "max", 3) != 0);
}

const char *log_rotation_parse(const char *text, struct log_rotation *ret_rotation)
{
    struct log_rotation rotation = {.bytes_max = DEFAULT_BYTES};
    json_t *object = json_loads(text != NULL ? text : "{}", 0, NULL);
    bool is_valid = json_is_object(object);

    *ret_rotation = rotation;
    for (void *at = json_object_iter(object); at != NULL && is_valid;
         at = json_object_iter_next(object, at))
        is_valid = rotation_take(&rotation, json_object_iter_key(at), json_object_iter_value(at));
    json_decref(object);
    if (!is_valid)
        return "the value must be a JSON object with the numbers maxsize, maxage and maxbackups, and the switches localtime "
               "and compress; the defaults apply";
    *ret_rotation = rotation;
    return NULL;
}

/* ---- rotated files ("backups") ---- */

/* These are the parts of the log file's path, such as "/var/log/", "etcd" and ".log". */
struct backup_names {
    char folder[PATH_MAX];
    const char *stem, *ending;
    size_t stem_size;
};

static void backup_names_init(struct backup_names *names, const char *path)
{
    const char *slash = strrchr(path, '/'), *dot;

    names->stem = slash != NULL ? slash + 1 : path;
    dot = strrchr(names->stem, '.');
    names->ending = dot != NULL ? dot : "";
    names->stem_size = strlen(names->stem) - strlen(names->ending);
    (void)snprintf(names->folder, sizeof(names->folder), "%.*s",
                   slash != NULL ? (int)(names->stem - path) : 2, slash != NULL ? path : "./");
}

/* Returns the time in the name of a rotated log file, or 0 for any other file. */
static time_t backup_time(const struct log_file *file, const struct backup_names *names,
                          const char *name)
{
    struct tm parts = {.tm_isdst = -1};
    const char *rest = strncmp(name, names->stem, names->stem_size) == 0
                           ? strptime(name + names->stem_size, STAMP_FORMAT, &parts)
                           : NULL;

    if (rest == NULL || rest[0] != '.' || strspn(rest + 1, "0123456789") != 3 ||
        strncmp(rest + 4, names->ending, strlen(names->ending)) != 0)
        return 0;
    rest += 4 + strlen(names->ending);
    if (rest[0] != '\0' && strcmp(rest, ZIPPED) != 0)
        return 0;
    return file->rotation.has_local_time ? mktime(&parts) : timegm(&parts);
}

/* Compresses a rotated file. The source is deleted only when its copy is complete. An interrupted
 * copy is replaced the next time. */
static void backup_compress(const char *path)
{
    char target[PATH_MAX + sizeof(ZIPPED)], bytes[16384];
    int source = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), copy = -1;
    gzFile zipped = NULL;
    struct stat status;
    ssize_t size = -1;

    (void)snprintf(target, sizeof(target), "%s" ZIPPED, path);
    if (source >= 0 && fstat(source, &status) == 0)
        copy = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW,
                    status.st_mode & 0666);
    if (copy >= 0)
        zipped = gzdopen(copy, "wb");
    while (zipped != NULL && (size = read(source, bytes, sizeof(bytes))) > 0 &&
           gzwrite(zipped, bytes, (unsigned)size) == size) {}
    if (zipped != NULL)
        (void)unlink(gzclose(zipped) == Z_OK && size == 0 ? path : target);
    else if (copy >= 0)
        (void)close(copy);
    if (source >= 0)
        (void)close(source);
}

static bool name_is_zipped(const char *name)
{
    size_t size = strlen(name);

    return size > strlen(ZIPPED) && strcmp(name + size - strlen(ZIPPED), ZIPPED) == 0;
}

static int backup_compare(const struct dirent **left, const struct dirent **right)
{
    return strcmp((*right)->d_name, (*left)->d_name);
}

/* This visits the rotated files from the newest to the oldest. If an interrupted compression has
 * left both a file and its .gz, they count as one. */
void log_file_tidy(struct log_file *file)
{
    const struct log_rotation *rules = &file->rotation;
    struct backup_names names;
    struct dirent **entries = NULL;
    const char *previous = "";
    uint32_t backups = 0;
    int count;

    if (file->is_tidied || rules->bytes_max == 0)
        return;
    file->is_tidied = true;
    backup_names_init(&names, file->path);
    count = scandir(names.folder, &entries, NULL, backup_compare);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        time_t made = backup_time(file, &names, name);
        char path[PATH_MAX];

        if (made == 0 || snprintf(path, sizeof(path), "%s%s", names.folder, name) >= PATH_MAX)
            continue;
        backups += strncmp(previous, name, strlen(name)) != 0;
        previous = name;
        if ((rules->backups_max != 0 && backups > rules->backups_max) ||
            (rules->days_max != 0 && (time(NULL) - made) / DAY_SECONDS >= (int64_t)rules->days_max))
            (void)unlink(path);
        else if (rules->compresses && !name_is_zipped(name))
            backup_compress(path);
    }
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
}

/* ---- the file ---- */

static void make_folders_of(const char *file_path)
{
    char path[PATH_MAX];

    for (const char *slash = file_path; (slash = strchr(slash + 1, '/')) != NULL;) {
        (void)snprintf(path, sizeof(path), "%.*s", (int)(slash - file_path), file_path);
        (void)mkdir(path, 0755);
    }
}

static bool log_file_is_in_place(struct log_file *file)
{
    struct stat named, opened;

    if (file->descriptor < 0 || stat(file->path, &named) != 0 ||
        fstat(file->descriptor, &opened) != 0 || named.st_dev != opened.st_dev ||
        named.st_ino != opened.st_ino)
        return false;
    file->size = (uint64_t)opened.st_size;
    file->is_regular = S_ISREG(opened.st_mode);
    return true;
}

/* A new file gets the same permissions as in etcd. If reopening the path fails, the file that is
 * already open stays in use. */
int log_file_open(struct log_file *file)
{
    bool rotates = file->rotation.bytes_max != 0;
    int descriptor;

    if (log_file_is_in_place(file))
        return 0;
    if (rotates)
        make_folders_of(file->path);
    descriptor = open(file->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK,
                      rotates ? 0600 : 0644);
    if (descriptor < 0)
        return file->descriptor < 0 ? errno : 0;
    (void)fcntl(descriptor, F_SETFL, O_APPEND);
    log_file_close(file);
    file->descriptor = descriptor;
    file->is_torn = file->is_regular = false;
    (void)log_file_is_in_place(file);
    return 0;
}

static void log_file_rotate(struct log_file *file)
{
    char stamp[48] = "", target[PATH_MAX];
    struct backup_names names;
    struct timespec now;
    struct tm parts;

    backup_names_init(&names, file->path);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if ((file->rotation.has_local_time ? localtime_r : gmtime_r)(&now.tv_sec, &parts) != NULL)
        (void)strftime(stamp, sizeof(stamp), STAMP_FORMAT, &parts);
    if (snprintf(target, sizeof(target), "%s%.*s%s.%03ld%s", names.folder, (int)names.stem_size,
                 names.stem, stamp, now.tv_nsec / 1000000, names.ending) >= PATH_MAX ||
        access(target, F_OK) == 0 || rename(file->path, target) != 0)
        return;
    file->is_tidied = false;
    (void)log_file_open(file);
}

int log_file_append(struct log_file *file, const char *line, size_t size)
{
    if (file->is_regular && file->rotation.bytes_max != 0 && file->size > 0 &&
        file->size + size > file->rotation.bytes_max)
        log_file_rotate(file);
    if (file->is_torn && write(file->descriptor, "\n", 1) != 1)
        return errno;
    file->is_torn = false;
    while (size > 0) {
        ssize_t written = write(file->descriptor, line, size);

        if (written <= 0)
            return written < 0 ? errno : EIO;
        line += written;
        size -= (size_t)written;
        file->size += (uint64_t)written;
        file->is_torn = size > 0;
    }
    return 0;
}

void log_file_close(struct log_file *file)
{
    if (file->descriptor >= 0)
        (void)close(file->descriptor);
    file->descriptor = -1;
}
