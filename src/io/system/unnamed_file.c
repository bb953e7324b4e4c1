/* SPDX-License-Identifier: MIT */
/* unnamed_file.c -- see unnamed_file.h. */
#include "unnamed_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

uint64_t unnamed_file_room(const char *directory)
{
    struct statvfs status;

    if (statvfs(directory, &status) != 0 || status.f_blocks == 0)
        return UINT64_MAX;
    return (uint64_t)(geteuid() == 0 ? status.f_bfree : status.f_bavail) * status.f_frsize;
}

/* NFS and older overlayfs have no O_TMPFILE. */
int unnamed_file_open(const char *directory, size_t size)
{
    char path[PATH_MAX];
    int file;

    if (unnamed_file_room(directory) < 2 * UNNAMED_FILE_JOURNAL_BYTES + size)
        return -ENOSPC;
    file = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (file < 0 && errno == EOPNOTSUPP) {
        (void)snprintf(path, sizeof(path), "%s/slab.XXXXXX", directory);
        file = mkostemp(path, O_CLOEXEC);
        if (file >= 0)
            (void)unlink(path);
    }
    return file < 0 ? -errno : file;
}
