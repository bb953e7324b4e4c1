/* SPDX-License-Identifier: MIT */
/* node_files.h -- gives a public node its files: those of the operating system, or the program's
 * own storage. */
#ifndef DECREE_NODE_NODE_FILES_H
#define DECREE_NODE_NODE_FILES_H

#include <decree/storage.h>

#include "fs.h"

/* Messages show this in place of the data directory if a node uses the program's own storage. */
#define NODE_FILES_STORAGE_NAME "(storage)"

/* Makes a file system on a copy of `storage`. If `storage` is NULL, it uses the operating
 * system's files, whose locks a forked child does not keep. Errors: INVALID, NOMEM, with a
 * reason in `error_text`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int node_files_open(struct fs **ret_files, const struct decree_storage *storage,
                                  char *error_text);

/* Frees the result of node_files_open(). NULL is allowed. */
void node_files_close(struct fs *files);

#endif
