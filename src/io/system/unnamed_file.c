/* SPDX-License-Identifier: MIT */
/* unnamed_file.c -- see unnamed_file.h. */
#include "unnamed_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "os.h"

uint64_t unnamed_file_room(const char *directory)
{
    struct statvfs status;

    if (statvfs(directory, &status) != 0 || status.f_blocks == 0)
        return UINT64_MAX;
    return (uint64_t)(geteuid() == 0 ? status.f_bfree : status.f_bavail) * status.f_frsize;
}

/* NFS, older overlayfs and systems other than Linux cannot create a file without a name. There,
 * a temporary file is made and unlinked at once. */
int unnamed_file_open_empty(const char *directory)
{
    char path[PATH_MAX];
    int file = os_open_unnamed(directory);

    if (file == -EOPNOTSUPP) {
        (void)snprintf(path, sizeof(path), "%s/slab.XXXXXX", directory);
        file = os_open_temporary(path);
        if (file >= 0)
            (void)unlink(path);
    }
    return file;
}

int unnamed_file_open(const char *directory, size_t size)
{
    return unnamed_file_room(directory) < 2 * UNNAMED_FILE_JOURNAL_BYTES + size
               ? -ENOSPC
               : unnamed_file_open_empty(directory);
}
