/* SPDX-License-Identifier: MIT */
/* serve_folder.h -- explains why a member cannot use its data folder, before any file of it is opened. */
#ifndef DECREE_SERVER_SERVE_FOLDER_H
#define DECREE_SERVER_SERVE_FOLDER_H

/* A folder that does not exist is fine. Errors, with a text of SENTENCE_BYTES: IO. */
int serve_folder_check(const char *path, char *error_text);

#endif
