/* SPDX-License-Identifier: MIT */
/* data_files.h -- files of the server in a member's data directory, beside those of journal/. */
#ifndef DECREE_NODE_DATA_FILES_H
#define DECREE_NODE_DATA_FILES_H

#include <stdbool.h>
#include <stddef.h>

/* Whether the node's state machine begins with a checkpoint there. */
bool data_files_have_checkpoint(const char *directory);

/* Writes a file that takes the place of another in one durable step. Returns 0 or DECREE_IO; then the
 * other file stays. */
int data_files_replace(const char *directory, const char *name, const void *data, size_t size);

#endif
