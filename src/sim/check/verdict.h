/* SPDX-License-Identifier: MIT */
/* verdict.h -- records the first failure that a checker finds in a run.
 *
 * A checker judges only what is visible from outside: decisions, completions and states. It shares
 * no code with the code under test, and knows nothing of how that code works.
 */
#ifndef DECREE_SIM_VERDICT_H
#define DECREE_SIM_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

#define VERDICT_TEXT_MAX 400

struct verdict {
    bool failed;
    const char *checker; /* the name of the checker that has failed; a static string */
    uint64_t at_ns;
    char text[VERDICT_TEXT_MAX]; /* what was seen, and what was expected instead */
};

/* Records a failure, unless the verdict already has one. */
__attribute__((format(printf, 4, 5))) void verdict_fail(struct verdict *verdict,
                                                        const char *checker, uint64_t at_ns,
                                                        const char *format, ...);

#endif
