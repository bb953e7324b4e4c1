/* SPDX-License-Identifier: MIT */
/* failed_journal.h -- how decree's own programs end when their journal fails. The library never ends a process. */
#ifndef DECREE_SERVER_FAILED_JOURNAL_H
#define DECREE_SERVER_FAILED_JOURNAL_H

/* For the option journal_failed of a host: prints the text, and ends the process with 74 at once. An orderly stop
 * could wait for the disk that has failed. */
_Noreturn void failed_journal_exit(void *context, const char *text);

#endif
