/* SPDX-License-Identifier: MIT */
/* lender.h -- a machine for tests that uses the time, in memory or on disk. It can have one mistake.
 *
 * A command is a struct loan_request, and lends one of a few things for a while. A tick takes back what is due.
 */
#ifndef DECREE_TESTS_LENDER_H
#define DECREE_TESTS_LENDER_H

#include <decree/disk.h>

#define LENDER_THINGS 4u

enum lender_flaw {
    LENDER_SOUND = 0,
    LENDER_READS_ITS_CLOCK,
    LENDER_FORGETS_WAKE_UP, /* after a load or an open */
    LENDER_KEEPS_WHAT_IS_DUE,
    LENDER_WAKES_TOO_SOON /* It uses the time under version 1, which the old program does not. */
};

struct loan_request {
    uint32_t thing, duration_ms;
};

struct loans {
    uint64_t due_ms[LENDER_THINGS]; /* 0: the thing is not lent */
    uint64_t sum;                   /* of all that has happened, with its time */
};

struct lender {
    enum lender_flaw flaw;
    const char *folder; /* NULL: it is in memory */
    /* If `newest` is not 0, the program has versions up to this one, and lends from version 2 on. */
    uint32_t newest, version;
    struct loans loans, saved, loaded;
    size_t loaded_size;
    uint64_t next_ms;
    _Atomic uint64_t now_ms, ticks, returns;
};

struct decree_machine lender_machine(struct lender *lender);

#endif
