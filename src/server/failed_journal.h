/* SPDX-License-Identifier: MIT */
/* failed_journal.h -- ends decree's own programs when their journal fails. The library never ends a
 * process. */
#ifndef DECREE_SERVER_FAILED_JOURNAL_H
#define DECREE_SERVER_FAILED_JOURNAL_H

/* Prints the text, and exits at once with status 74. It does not stop in an orderly way, because
 * that could hang on the disk that has failed. Pass this function as the host's option
 * journal_failed. */
_Noreturn void failed_journal_exit(void *context, const char *text);

#endif
