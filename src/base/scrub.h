/* SPDX-License-Identifier: MIT */
/* scrub.h -- the result of a slice of a scrub: a walk that holds a state against its checksums. */
#ifndef DECREE_BASE_SCRUB_H
#define DECREE_BASE_SCRUB_H

#include <stdint.h>

/* Work is counted in bytes. Each record counts this much more. */
#define SCRUB_RECORD_WORK 512u

struct scrub_slice {
    const char *rot; /* what is wrong, as a static text; NULL: nothing so far */
    uint64_t done;   /* work; the last record may exceed what was asked for */
    uint64_t left;   /* about; 0: the pass is complete, and the next slice begins another */
};

#endif
