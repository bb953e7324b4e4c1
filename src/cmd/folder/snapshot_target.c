/* SPDX-License-Identifier: MIT */
/* snapshot_target.c -- writes a snapshot to a file, a pipe or a device; see snapshot_target.h. */
#include "snapshot_target.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "exit_status.h"
#include "fs.h"
#include "store_error.h"

static int target_fail(const char *path, const char *reason)
{
    return command_fail(EX_IOERR, "decree: cannot write '%s': %s\n", path, reason);
}

static int target_fail_by(struct snapshot_target *target, const char *path, int number)
{
    target->is_full = target->part[0] != '\0' && store_errno_is_full(number);
    return target_fail(path, strerror(number));
}

static bool target_is_open_as(const char *path, int file)
{
    struct stat named, opened;

    return stat(path, &named) == 0 && fstat(file, &opened) == 0 && named.st_dev == opened.st_dev &&
           named.st_ino == opened.st_ino;
}

/* Creates FILE.part. If an earlier run has left that file, it is deleted instead of reused,
 * because its permissions may let other users read it. */
static int target_open_part(struct snapshot_target *target)
{
    struct stat left;

    snprintf(target->part, sizeof(target->part), "%s.part", target->path);
    if (lstat(target->part, &left) == 0 && !S_ISREG(left.st_mode))
        return target_fail(target->part, "it exists, and is not a plain file; move it away");
    (void)unlink(target->part);
    target->file = open(target->part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return target->file >= 0 ? EXIT_OK : target_fail_by(target, target->part, errno);
}

/* Opens a pipe or a device. For standard output it duplicates the descriptor, because opening
 * the path would fail for a socket, or for another user's pipe. */
static int target_open_stream(struct snapshot_target *target)
{
    target->file = target->is_stdout ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
                                     : open(target->path, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    if (target->file < 0)
        return target_fail(target->path, strerror(errno));
    if (!isatty(target->file))
        return EXIT_OK;
    close(target->file);
    return target_fail(target->path,
                       "it is a terminal, which changes bytes; name a file or a pipe");
}

int snapshot_target_open(struct snapshot_target *target, const char *path)
{
    struct stat found;

    *target = (struct snapshot_target){
        .is_stdout = target_is_open_as(path, STDOUT_FILENO),
        .objection = "nothing proves that the new snapshot continues it"};
    if (snprintf(target->path, sizeof(target->path), "%s", path) >= (int)sizeof(target->path))
        return target_fail(path, strerror(ENAMETOOLONG));
    if (lstat(path, &found) != 0)
        return errno == ENOENT ? target_open_part(target) : target_fail(path, strerror(errno));
    if (stat(path, &found) != 0)
        return target_fail(path, errno == ENOENT
                                     ? "it is a link without a target; name the file itself"
                                     : strerror(errno));
    if (target->is_stdout || S_ISFIFO(found.st_mode) || S_ISCHR(found.st_mode))
        return target_open_stream(target);
    if (!S_ISREG(found.st_mode))
        return target_fail(path, S_ISDIR(found.st_mode)
                                     ? "it is a folder; name a file in it"
                                     : "it is a disk or a socket; name a file or a pipe");
    return realpath(path, target->path) != NULL ? target_open_part(target)
                                                : target_fail(path, strerror(errno));
}

int snapshot_target_write(struct snapshot_target *target, const uint8_t *data, size_t size)
{
    for (size_t at = 0; at < size;) {
        ssize_t written = write(target->file, data + at, size - at);

        if (written > 0)
            at += (size_t)written;
        else if (written == 0 || errno != EINTR)
            return target_fail_by(target, target->path, written == 0 ? ENOSPC : errno);
    }
    return EXIT_OK;
}

static int target_keep(struct snapshot_target *target)
{
    struct fs *fs = fs_system();
    char folder[PATH_MAX];
    struct stat found;
    int error = fsync(target->file) == 0 ? 0 : -errno;

    if (target->objection != nullptr && stat(target->path, &found) == 0 && found.st_size > 0)
        return command_fail(EX_IOERR,
                            "decree: '%s' is not replaced, because %s. Save under another name, or "
                            "move that file away\n",
                            target->path, target->objection);
    if (!target_is_open_as(target->part, target->file))
        return target_fail(target->part, "another process has replaced it");
    memcpy(folder, target->path, sizeof(folder));
    if (error == 0)
        error = fs->ops->rename(fs, target->part, target->path);
    if (error == 0)
        error = fs->ops->sync_directory(fs, dirname(folder));
    return error == 0 ? EXIT_OK : target_fail_by(target, target->path, -error);
}

int snapshot_target_close(struct snapshot_target *target, int status)
{
    if (status == EXIT_OK && target->part[0] != '\0')
        status = target_keep(target);
    if (target_is_open_as(target->part, target->file))
        (void)unlink(target->part);
    if (close(target->file) != 0 && status == EXIT_OK)
        return target_fail(target->path, strerror(errno));
    return status;
}
