/* SPDX-License-Identifier: MIT */
/* node_files.h -- gives a public node its files: those of the operating system, or the program's
 * own storage. */
#ifndef DECREE_NODE_NODE_FILES_H
#define DECREE_NODE_NODE_FILES_H

#include <decree/storage.h>

#include "fs.h"

/* Messages show this in place of the data directory if a node uses the program's own storage. */
#define NODE_FILES_STORAGE_NAME "(storage)"

/*
 * Opens the files on a copy of `storage`. With NULL, these are the system's files, whose locks no
 * forked child keeps. Errors, each with a text of SENTENCE_BYTES: INVALID, NOMEM.
 */
int node_files_open(struct fs **ret_files, const struct decree_storage *storage, char *sentence);

/* NULL is allowed. */
void node_files_close(struct fs *files);

#endif
