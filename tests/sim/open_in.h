/* SPDX-License-Identifier: MIT */
/* open_in.h -- opens a file of a folder, for the test machines on disk.
 *
 * They avoid openat(), which ThreadSanitizer does not see. If it returned a number that libuv has closed, the file's close()
 * would look like a race (see tests/tsan.supp).
 */
#ifndef DECREE_TESTS_OPEN_IN_H
#define DECREE_TESTS_OPEN_IN_H

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>

static inline int open_in(const char *folder, const char *name, int flags)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return open(path, flags, 0600);
}

#endif
