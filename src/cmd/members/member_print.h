/* SPDX-License-Identifier: MIT */
/* member_print.h -- prints a server's report on the members for people. */
#ifndef DECREE_CMD_MEMBER_PRINT_H
#define DECREE_CMD_MEMBER_PRINT_H

#include <stdio.h>

#include "member_report.h"

/*
 * Prints the table of `decree member status`, the quorums, and advice. With `simple`, it prints
 * only the rows. Returns the exit status.
 */
[[nodiscard]] int member_print_status(const Decree__V1__MembersReport *report, bool simple,
                                      bool is_embedded);

/* Prints the differences between two reports on the members. If `before` is NULL, it prints the
 * planned change, and all that it waits for. */
void member_print_news(const Decree__V1__MembersReport *before,
                       const Decree__V1__MembersReport *report);

void member_print_done(const Decree__V1__MembersReport *report);

/* Prints how to follow the change of members that is under way, and how to cancel it. */
void member_print_pending(FILE *stream, const Decree__V1__MembersReport *report);

/* Prints "PROBLEM 'TEXT'" and the members on stderr. Returns EXIT_FAILED. */
[[nodiscard]] int member_print_choices(const Decree__V1__MembersReport *report, const char *problem,
                                       const char *text);

#endif
