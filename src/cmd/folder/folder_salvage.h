/* SPDX-License-Identifier: MIT */
/* folder_salvage.h -- builds a store from the undamaged parts of a data folder that is too
 * damaged for a recovery. It changes no file there.
 *
 * It salvages the saved store (kv_salvage.h), and applies the journal's commands to it
 * (kv_doubts.h). Each loss, and each key that may be wrong, gets a line on standard error.
 */
#ifndef DECREE_CMD_FOLDER_SALVAGE_H
#define DECREE_CMD_FOLDER_SALVAGE_H

#include "kv.h"
#include "member_memory.h"

/* Builds a store from the folder. A process may call this only once. The store and its files
 * stay until the process ends. Without `may_lack_auth`, it refuses a store whose authentication may
 * have been lost. On failure, it returns an error code, such as those of
 * folder_remains_read(), and writes an explanation to `error_text`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int folder_salvage(const char *folder, const struct memory_limit *limit,
                                 bool may_lack_auth, struct kv **ret_kv, char *error_text);

/* Appends the command that salvages this folder to the text of a refusal. */
void folder_salvage_advise(const char *folder, char *error_text);

#endif
