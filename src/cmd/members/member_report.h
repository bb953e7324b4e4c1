/* SPDX-License-Identifier: MIT */
/* member_report.h -- answers questions about a server's report on the members. proto/members.proto
 * defines its roles and states.
 */
#ifndef DECREE_CMD_MEMBER_REPORT_H
#define DECREE_CMD_MEMBER_REPORT_H

#include "cluster_spec.h"
#include "members.pb-c.h"

/* Returns true if the word is the member's role or its state. */
bool member_is(const Decree__V1__MemberReport *member, const char *word);
bool member_votes(const Decree__V1__MemberReport *member);
bool member_will_vote(const Decree__V1__MemberReport *member);
bool member_will_leave(const Decree__V1__MemberReport *member);

/* Returns the member's name, or its address if it has no name yet. */
const char *member_label(const Decree__V1__MemberReport *member);

/* Returns true if the member has the entry's name. If the entry has an address, that must match
 * too. */
bool member_matches(const Decree__V1__MemberReport *member, const struct cluster_member *entry);

bool member_id_parse(const char *text, uint64_t *ret_id);

bool report_is(const Decree__V1__MembersReport *report, const char *stage);

/* Returns true if the cluster uses TLS. Client addresses count too, because a cluster that has
 * changed to TLS may keep its peer addresses. */
bool report_has_tls(const Decree__V1__MembersReport *report);
bool member_url_is_https(const char *url);

/*
 * Both return NULL if there is no such member. `text` is a name or an id. Of two members with one
 * name, the older is found.
 */
const Decree__V1__MemberReport *report_find_id(const Decree__V1__MembersReport *report,
                                               uint64_t id);
const Decree__V1__MemberReport *report_find(const Decree__V1__MembersReport *report,
                                            const char *text);

/* Frees a report. NULL is allowed. */
void report_free(Decree__V1__MembersReport *report);

#endif
