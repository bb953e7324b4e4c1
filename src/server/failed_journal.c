/* SPDX-License-Identifier: MIT */
/* failed_journal.c -- see failed_journal.h. */
#include "failed_journal.h"

#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

void failed_journal_exit(void *context, const char *text)
{
    (void)context;
    (void)fprintf(stderr, "decree: %s; the last writes may be lost, so the process ends\n", text);
    _exit(EX_IOERR);
}
