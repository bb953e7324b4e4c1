/* SPDX-License-Identifier: MIT */
/* forced_start.h -- refuses --force-new-cluster where it can only be a slip: on a folder without data,
 * and when it was left in the settings after a recovery. The second would split the repaired cluster
 * at the member's next restart, and lose the writes that this member lacks.
 *
 * A start with the flag leaves the file DIR/forced, and a start without it removes that file. It has
 * the identity of the cluster before that start: 8 bytes, little-endian.
 *
 * A --reset-root-password that is left over would bring an old password back, and is refused too. A start
 * that has proposed the password leaves the file DIR/root-reset, whose text has no meaning.
 */
#ifndef DECREE_CMD_FORCED_START_H
#define DECREE_CMD_FORCED_START_H

/* These write an error's text to `error_text`, a buffer of SENTENCE_BYTES. */

/* Checks a start that has the flag, and changes no file. Errors: IDENTITY, IO, NOMEM. */
[[nodiscard]] int forced_start_check(const char *folder, char *error_text);

/* Does the same for a start with --reset-root-password. Errors: IDENTITY. */
[[nodiscard]] int forced_start_check_reset(const char *folder, char *error_text);

/* Notes that this start has proposed root's password. */
void forced_start_record_reset(const char *folder);

/* Notes whether this start has --force-new-cluster, and forgets an earlier reset. Call it after the checks,
 * once a recovery is known to be possible. Errors: IO. */
[[nodiscard]] int forced_start_record(const char *folder, bool is_forced, char *error_text);

#endif
