/* SPDX-License-Identifier: MIT */
/* founders_file.h -- the token and the members that a restore was given. As in etcd, a restored member can start
 * without these flags. The file DIR/founders is text:
 *
 *     NAME\n                   of the folder's member
 *     NAME=HOST:PORT,...\n     as for --cluster
 *     TOKEN                    up to the end of the file
 *
 * It needs no checksum: the start compares names and token with the folder's identity.
 */
#ifndef DECREE_CMD_FOUNDERS_FILE_H
#define DECREE_CMD_FOUNDERS_FILE_H

#include "data_folder.h"
#include "snapshot_file.h"

/* Returns 0, or IO with a text of SENTENCE_BYTES. */
int founders_file_write(const struct serve_options *options, char *error_text);

/* Returns false if the folder has no such file, or a damaged one. */
bool founders_file_read(const char *folder, struct folder_members *members,
                        char ret_token[static SNAPSHOT_TOKEN_BYTES]);

#endif
