/* SPDX-License-Identifier: MIT */
/* failed_journal.c -- ends the process when its journal fails; see failed_journal.h. */
#include "failed_journal.h"

#include <sysexits.h>

#include "sudden_end.h"

void failed_journal_exit(void *, const char *text)
{
    sudden_end(EX_IOERR, "%s; the last writes may be lost, so the process ends", text);
}
