/* SPDX-License-Identifier: MIT */
/* forced_start.h -- refuses --force-new-cluster where it can only be a slip: on a folder without data,
 * and when it was left in the settings after a recovery. The second would split the repaired cluster
 * at the member's next restart, and lose the writes that this member lacks.
 *
 * A start with the flag leaves the file DIR/forced, and a start without it removes that file. It has
 * the identity of the cluster before that start: 8 bytes, little-endian.
 */
#ifndef DECREE_CMD_FORCED_START_H
#define DECREE_CMD_FORCED_START_H

/* Call this at each start. is_forced says that it has the flag. Errors, with a text in `error_text`,
 * a buffer of SENTENCE_BYTES: IDENTITY, IO, NOMEM. */
[[nodiscard]] int forced_start_check(const char *folder, bool is_forced, char *error_text);

#endif
