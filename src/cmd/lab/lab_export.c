/* SPDX-License-Identifier: MIT */
/* lab_export.c -- see lab_export.h. */
#include "lab_export.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "commands.h"

/* This and the next function return 0 or a negative errno. */
static int export_bytes(DIR *folder, const char *name, const struct byte_buffer *bytes)
{
    int descriptor = openat(dirfd(folder), name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    int error = 0;

    if (descriptor < 0)
        return -errno;
    for (size_t done = 0; done < bytes->size && error == 0;) {
        ssize_t size = write(descriptor, bytes->data + done, bytes->size - done);

        if (size < 0)
            error = -errno;
        else
            done += (size_t)size;
    }
    return close(descriptor) != 0 && error == 0 ? -errno : error;
}

static int export_files(const struct page *page, DIR *folder)
{
    int error = 0;

    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return -ENOTEMPTY;
    for (size_t i = 0; i < page->file_count && error == 0; i++) {
        struct byte_buffer bytes = {0};

        error = page_file_inflate(&page->files[i], &bytes) == 0
                    ? export_bytes(folder, page->files[i].name, &bytes)
                    : -ENOMEM;
        byte_buffer_release(&bytes);
    }
    return error;
}

int lab_export(const struct page *page, const char *path)
{
    DIR *folder = mkdir(path, 0777) == 0 || errno == EEXIST ? opendir(path) : NULL;
    int error = folder != NULL ? export_files(page, folder) : -errno;

    if (folder != NULL)
        (void)closedir(folder);
    if (error != 0) {
        (void)fprintf(
            stderr,
            "decree lab: cannot write to '%s': %s. --export needs an empty folder, or a new one in a folder that exists\n",
            path, strerror(-error));
        return EX_IOERR;
    }
    printf(
        "The lab is in %s. Serve this folder over HTTP: browsers do not run it from file:// URLs.\n",
        path);
    return EXIT_OK;
}
