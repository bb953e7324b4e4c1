/* SPDX-License-Identifier: MIT */
/* file_store.c -- loads a snapshot file into a store; see file_store.h. */
#include "file_store.h"

#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "environment.h"
#include "etcd_snapshot.h"
#include "given_snapshot.h"

/* Returns true for /dev and for the folders that list file descriptors. They seem writable, but a
 * file in /dev uses memory, and no file can be created in the others. */
static bool folder_is_special(const char *folder)
{
    return strcmp(folder, "/dev") == 0 || strcmp(folder, "/dev/fd") == 0 ||
           fnmatch("/proc/*/fd", folder, 0) == 0;
}

/* Chooses the folder for the store's values. That is the folder of the file `near`, or a
 * temporary folder if it is special or not writable. */
static void file_store_choose_folder(struct file_store *store, const char *near)
{
    const char *temporary = environment_setting("TMPDIR"), *folder;
    char path[sizeof(store->folder)];

    (void)snprintf(path, sizeof(path), "%s", near);
    folder = dirname(path);
    if (folder_is_special(folder) || access(folder, W_OK) != 0)
        folder = temporary != NULL ? temporary : "/tmp";
    (void)snprintf(store->folder, sizeof(store->folder), "%s", folder);
}

static int file_store_load_etcd(struct file_store *store, const char *path, bool leaves_values,
                                char *error_text)
{
    struct etcd_snapshot snapshot = {.path = path, .leaves_values = leaves_values};
    int error;

    store->kv = kv_new(&store->base.options);
    if (store->kv == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = etcd_snapshot_read(&snapshot, store->kv, error_text);
    return error != 0 ? error : snapshot_extras_read(path, store->kv, &store->extras, error_text);
}

static int file_store_load(struct file_store *store, const char *path, const char *near,
                           bool leaves_values, char *error_text)
{
    struct memory_limit limit = memory_limit_find("", 0);
    const struct kv_options *options = &store->base.options;
    struct snapshot_summary summary;
    int error;

    memset(store, 0, sizeof(*store));
    file_store_choose_folder(store, near);
    member_memory_prepare_process(&limit);
    error = base_store_init(&store->base, &limit, store->folder, HOST_STORE_IS_SCRATCH);
    if (error != 0)
        return sentence_explain(error_text, error);
    error = given_snapshot_load(path, options, &store->kv, &summary, error_text);
    return error == DECREE_INVALID ? file_store_load_etcd(store, path, leaves_values, error_text)
                                   : error;
}

int file_store_open(struct file_store *store, const char *path, const char *near, char *error_text)
{
    return file_store_load(store, path, near, false, error_text);
}

int file_store_open_keys(struct file_store *store, const char *path, const char *near,
                         char *error_text)
{
    return file_store_load(store, path, near, true, error_text);
}

void file_store_close(struct file_store *store)
{
    kv_free(store->kv);
    base_store_release(&store->base);
}
