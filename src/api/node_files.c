/* SPDX-License-Identifier: MIT */
/* node_files.c -- gives a node of the library its file system; see node_files.h. */
#include "node_files.h"

#include <pthread.h>

#include "fork_guard.h"
#include "library_parts.h"
#include "sentence.h"
#include "storage_fs.h"

static struct fs_ops guarded_ops;
static struct fs guarded_fs = {&guarded_ops};

static int guarded_lock(struct fs *fs, const char *path, int *ret_file)
{
    int result = fs_system()->ops->lock(fs, path, ret_file);

    if (result == 0)
        fork_guard_add(*ret_file);
    return result;
}

static void guarded_close(struct fs *fs, int file)
{
    fork_guard_remove(file);
    fs_system()->ops->close(fs, file);
}

static void guarded_init(void)
{
    guarded_ops = *fs_system()->ops;
    guarded_ops.lock = guarded_lock;
    guarded_ops.close = guarded_close;
}

int node_files_open(struct fs **ret_files, const struct decree_storage *storage, char *error_text)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    if (storage != NULL && !LIBRARY_HAS_STORAGE)
        return sentence_fail(error_text, DECREE_INVALID, LIBRARY_LACKS("storage"));
    if (storage != NULL)
        return storage_fs_new(ret_files, storage, error_text);
    (void)pthread_once(&once, guarded_init);
    *ret_files = &guarded_fs;
    return 0;
}

void node_files_close(struct fs *files)
{
    if (files != NULL && files != &guarded_fs)
        storage_fs_free(files);
}
