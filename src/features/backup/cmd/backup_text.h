/* SPDX-License-Identifier: MIT */
/* backup_text.h -- parses and formats the times, durations and moments of `decree backup`. */
#ifndef DECREE_CMD_BACKUP_TEXT_H
#define DECREE_CMD_BACKUP_TEXT_H

#include "backup_moments.h"

struct backup_text {
    char text[96];
};

int64_t backup_steady_ms(void); /* reads the monotonic clock */

/* Parses a duration such as "7d", "1d12h" or "90s". */
bool backup_duration_parse(const char *text, int64_t *ret_ms);

/* Reads the value of --to. Returns NULL, or what is wrong with it. */
const char *backup_wish_parse(const char *text, int64_t now_ms, struct backup_wish *ret_wish);

/* Parses a revision such as "1043", or a range such as "1043-1100". A suffix such as "@7" selects
 * one of the backup's histories by a file number, for a revision that occurs in several. Without
 * it, *ret_history is 0. */
bool backup_revisions_parse(const char *text, int64_t *ret_first, int64_t *ret_last,
                            uint64_t *ret_history);

/* backup_time_text() and backup_moment_text() return texts that --to accepts. The time is local,
 * in RFC 3339 with milliseconds. */
struct backup_text backup_time_text(int64_t time_ms);
struct backup_text backup_moment_text(const struct backup_moment *moment);
struct backup_text backup_age_text(int64_t age_ms);

/* Prints a line of the log of `decree backup --follow` to standard error, with the current time. */
__attribute__((format(printf, 1, 2))) void backup_say(const char *format, ...);

#endif
