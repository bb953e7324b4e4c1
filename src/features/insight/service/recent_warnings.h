/* SPDX-License-Identifier: MIT */
/* recent_warnings.h -- remembers the warnings and errors that a member has logged lately, and
 * decides which of them it keeps logging.
 *
 * So any layer can make a trouble known to `decree diagnose`: it logs a warning with a reason and a
 * hint, and repeats it at least once a minute while the trouble lasts.
 *
 * Lines are the same warning if their event, peer and reason are equal, apart from numbers in the
 * reason. Any thread may log, so a line gets its time only at the next recent_warnings_tick().
 */
#ifndef DECREE_FEATURES_RECENT_WARNINGS_H
#define DECREE_FEATURES_RECENT_WARNINGS_H

#include <stdint.h>

#define RECENT_WARNINGS_MAX 16u

struct recent_warning {
    char event[32];     /* empty if the entry is free */
    char details[1024]; /* those of the latest line */
    uint64_t identity;
    bool has_new_line;
    uint64_t first_ms, last_ms;
    uint64_t gap_ms; /* the longest pause between two lines */
};

struct recent_warnings { /* all zero at first */
    struct recent_warning all[RECENT_WARNINGS_MAX];
};

void recent_warnings_add(struct recent_warnings *warnings, const char *event, const char *details);

/* Dates the new lines, and forgets each warning that has not come for more than a minute. */
void recent_warnings_tick(struct recent_warnings *warnings, uint64_t now_ms);

/* Returns true if the warning has been repeated for some seconds, and its next line is not overdue. */
bool recent_warning_lasts(const struct recent_warning *warning, uint64_t now_ms);

#endif
