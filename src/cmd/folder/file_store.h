/* SPDX-License-Identifier: MIT */
/* file_store.h -- loads a file into a store, for commands that work without a server.
 *
 * The file is a snapshot of either format, or a bare database of etcd. The store keeps to the
 * memory budget as a member does.
 */
#ifndef DECREE_CMD_FILE_STORE_H
#define DECREE_CMD_FILE_STORE_H

#include "base_store.h"
#include "snapshot_extras.h"

struct file_store {
    struct base_store base;
    char folder[4096]; /* The store keeps its values in unnamed files here. */
    struct kv *kv;
    struct snapshot_extras extras;
};

/*
 * Loads the file. The values are kept in the folder of the file `near`, or in a temporary folder if
 * that is read-only. The store needs a close after an error too. Errors: as snapshot_file_load()
 * and etcd_snapshot_read().
 */
[[nodiscard]] int file_store_open(struct file_store *store, const char *path, const char *near,
                                  char *error_text);

/*
 * Works like file_store_open() with all its checks, for a caller that never reads a value. Large
 * values of etcd's format are left out.
 */
[[nodiscard]] int file_store_open_keys(struct file_store *store, const char *path, const char *near,
                                       char *error_text);
void file_store_close(struct file_store *store);

#endif
