/* SPDX-License-Identifier: MIT */
/* serve_folder.c -- see serve_folder.h. */
#include "serve_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"

int serve_folder_check(const char *path, char *error_text)
{
    struct stat status;

    if (stat(path, &status) != 0) {
        if (errno != ENOENT || lstat(path, &status) != 0)
            return 0;
        return sentence_fail(
            error_text, DECREE_IO,
            "the data folder '%.500s' is a link to nothing; mount or make its target", path);
    }
    if (!S_ISDIR(status.st_mode))
        return sentence_fail(error_text, DECREE_IO,
                             "'%.500s' is not a folder; choose another one with --data", path);
    if (faccessat(AT_FDCWD, path, R_OK | W_OK | X_OK, AT_EACCESS) == 0 || errno != EACCES)
        return 0;
    return sentence_fail(
        error_text, DECREE_IO,
        "user %u may not use the data folder '%.500s', which has owner %u and mode %03o; "
        "change that with chown -R or chmod, or choose another folder with --data",
        (unsigned)geteuid(), path, (unsigned)status.st_uid, (unsigned)status.st_mode & 0777u);
}
