/* SPDX-License-Identifier: MIT */
/* failed_journal.h -- ends decree's own programs when their journal fails. The library never ends a
 * process. */
#ifndef DECREE_SERVER_FAILED_JOURNAL_H
#define DECREE_SERVER_FAILED_JOURNAL_H

/* Prints the text, and exits at once with status 74. An orderly stop could wait for the disk that
 * has failed. This serves as a host's option journal_failed. */
_Noreturn void failed_journal_exit(void *context, const char *text);

#endif
