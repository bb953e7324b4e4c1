/* SPDX-License-Identifier: MIT */
/* fs_owner.c -- gives files that root has made to the directory's owner; see fs_owner.h. */
#include "fs_owner.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs_util.h"

/* Gives a file that root owns to `owner`. In a container, root may lack the right to use other
 * users' files. If root can no longer read and write the file, the change is undone. */
static void give_away(int directory, const char *name, const struct stat *owner)
{
    int file = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat status;

    if (file < 0)
        return;
    if (fstat(file, &status) == 0 && status.st_uid == 0 &&
        (S_ISDIR(status.st_mode) || (S_ISREG(status.st_mode) && status.st_nlink == 1)) &&
        fchown(file, owner->st_uid, owner->st_gid) == 0 &&
        faccessat(directory, name, R_OK | W_OK, AT_EACCESS) != 0)
        (void)!fchown(file, status.st_uid, status.st_gid);
    close(file);
}

void fs_owner_inherit(const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[FS_PATH_MAX];
    struct stat owner;
    int directory;

    if (geteuid() != 0 || slash == NULL)
        return;
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(slash + 1 - path), path);
    directory = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return;
    if (fstat(directory, &owner) == 0 && owner.st_uid != 0)
        give_away(directory, slash + 1, &owner);
    close(directory);
}
