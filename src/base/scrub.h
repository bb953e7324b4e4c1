/* SPDX-License-Identifier: MIT */
/* scrub.h -- the result of one slice of a scrub. A scrub walks through a state and verifies its
 * checksums. */
#ifndef DECREE_BASE_SCRUB_H
#define DECREE_BASE_SCRUB_H

#include <stdint.h>

/* The work of a scrub, which verifies the checksums of a state, is measured in bytes. Checking a
 * record counts as its size plus this amount. */
#define SCRUB_RECORD_WORK 512u

struct scrub_slice {
    const char *rot; /* a static text that describes the damage; NULL if none was found so far */
    uint64_t done;   /* the work done; the last record may take it above the requested amount */
    /* An estimate of the remaining work. At 0 the pass is complete, and the next slice begins
     * another. */
    uint64_t left;
};

#endif
