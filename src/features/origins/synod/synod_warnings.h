/* SPDX-License-Identifier: MIT */
/* synod_warnings.h -- prints a synod's warnings about disk and network to stderr.
 *
 * A trouble usually repeats, so the same warning is printed only once in a while. Two warnings are
 * the same if event and reason are, whatever else differs. When nodes seem to have different
 * settings, a second line names the settings to compare.
 */
#ifndef DECREE_ORIGINS_SYNOD_WARNINGS_H
#define DECREE_ORIGINS_SYNOD_WARNINGS_H

#include "synod_arguments.h"

#define SYNOD_WARNINGS_KEPT 8u
#define SYNOD_EVENT_BYTES 32u
#define SYNOD_REASON_BYTES 160u

struct synod_warning {
    char event[SYNOD_EVENT_BYTES], reason[SYNOD_REASON_BYTES];
    uint64_t printed_ns;
};

struct synod_warnings {
    struct logger logger;                    /* The host logs to this. */
    const struct synod_arguments *arguments; /* borrowed */
    uint64_t began_ns;
    struct synod_warning recent[SYNOD_WARNINGS_KEPT];
};

/* Initialises the logger. Its lines begin with the seconds since began_ns. */
void synod_warnings_init(struct synod_warnings *warnings, const struct synod_arguments *arguments,
                         uint64_t began_ns);

#endif
