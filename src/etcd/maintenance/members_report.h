/* SPDX-License-Identifier: MIT */
/* members_report.h -- the roster and the progress of its members, as a decree.v1.MembersReport. */
#ifndef DECREE_ETCD_MEMBERS_REPORT_H
#define DECREE_ETCD_MEMBERS_REPORT_H

#include "members.pb-c.h"
#include "services.h"

/* The report borrows from the backend until the next turn; free() releases it. NULL without memory. */
Decree__V1__MembersReport *members_report_new(const struct services *services,
                                              const struct roster *roster);

#endif
