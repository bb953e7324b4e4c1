/* SPDX-License-Identifier: MIT */
/* member_print.h -- a report on the members, in words. */
#ifndef DECREE_CMD_MEMBER_PRINT_H
#define DECREE_CMD_MEMBER_PRINT_H

#include <stdio.h>

#include "member_report.h"

/* The table of `decree member status`, the quorums, and advice. simple: the rows alone. Returns the exit status. */
int member_print_status(const Decree__V1__MembersReport *report, bool simple);

/* The differences between two reports. Without an earlier one: the plan, and all that it waits for. */
void member_print_news(const Decree__V1__MembersReport *before,
                       const Decree__V1__MembersReport *report);

void member_print_done(const Decree__V1__MembersReport *report);

/* How to follow the plan, and how to call it off. */
void member_print_pending(FILE *stream, const Decree__V1__MembersReport *report);

/* Prints "PROBLEM 'TEXT'" and the members on stderr. Returns EXIT_FAILED. */
int member_print_choices(const Decree__V1__MembersReport *report, const char *problem,
                         const char *text);

#endif
