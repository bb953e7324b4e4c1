/* SPDX-License-Identifier: MIT */
/* member_hints.h -- prints what the operator must do for members that come or go: their options and
 * certificates.
 */
#ifndef DECREE_CMD_MEMBER_HINTS_H
#define DECREE_CMD_MEMBER_HINTS_H

#include <stdio.h>

#include "member_report.h"

void member_hint_start(FILE *stream, const Decree__V1__MemberReport *member);
void member_hint_certificates(FILE *stream, const char *name, const char *address);

/* These two print to stderr how to revoke the certificates of members that leave, if the cluster
 * uses TLS. The report is from before the removal. */
void member_hint_revoke(const Decree__V1__MembersReport *report, uint64_t id);
void member_hint_revoke_leaving(const Decree__V1__MembersReport *plan);

/* Returns true if a member that has not started is to run in a user's program. */
bool member_is_embedded(const Decree__V1__MemberReport *member);

#endif
