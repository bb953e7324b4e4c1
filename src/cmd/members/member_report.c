/* SPDX-License-Identifier: MIT */
/* member_report.c -- answers questions about a report on the members; see member_report.h. */
#include "member_report.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool member_is(const Decree__V1__MemberReport *member, const char *word)
{
    return strcmp(member->role, word) == 0 || strcmp(member->state, word) == 0;
}

bool member_votes(const Decree__V1__MemberReport *member)
{
    return member_is(member, "voter") || member_is(member, "leaving");
}

bool member_will_vote(const Decree__V1__MemberReport *member)
{
    return member_is(member, "voter") || member_is(member, "joining");
}

bool member_will_leave(const Decree__V1__MemberReport *member)
{
    return member_is(member, "leaving") || member_is(member, "removed");
}

const char *member_label(const Decree__V1__MemberReport *member)
{
    return member->name[0] != '\0' ? member->name : member->address;
}

bool member_matches(const Decree__V1__MemberReport *member, const struct cluster_member *entry)
{
    char error_text[SENTENCE_BYTES];
    struct cluster_member listed;

    if (strcmp(member->name, entry->name) != 0)
        return false;
    return entry->port == 0 ||
           (cluster_member_parse_address(&listed, member->address, error_text) == 0 &&
            listed.port == entry->port && strcasecmp(listed.host, entry->host) == 0);
}

bool member_id_parse(const char *text, uint64_t *ret_id)
{
    size_t digits = strspn(text, "0123456789abcdefABCDEF");

    if (digits == 0 || digits > 16 || text[digits] != '\0')
        return false;
    *ret_id = strtoull(text, NULL, 16);
    return true;
}

bool report_is(const Decree__V1__MembersReport *report, const char *stage)
{
    return strcmp(report->stage, stage) == 0;
}

bool member_url_is_https(const char *url)
{
    return strncmp(url, "https://", strlen("https://")) == 0;
}

bool report_has_tls(const Decree__V1__MembersReport *report)
{
    for (size_t i = 0; i < report->n_members; i++) {
        const Decree__V1__MemberReport *member = report->members[i];

        if (member_url_is_https(member->address))
            return true;
        for (size_t k = 0; k < member->n_client_urls; k++)
            if (member_url_is_https(member->client_urls[k]))
                return true;
    }
    return false;
}

const Decree__V1__MemberReport *report_find_id(const Decree__V1__MembersReport *report, uint64_t id)
{
    for (size_t i = 0; i < report->n_members; i++)
        if (report->members[i]->id == id)
            return report->members[i];
    return NULL;
}

const Decree__V1__MemberReport *report_find(const Decree__V1__MembersReport *report,
                                            const char *text)
{
    uint64_t id;

    for (size_t i = 0; text[0] != '\0' && i < report->n_members; i++)
        if (strcmp(report->members[i]->name, text) == 0)
            return report->members[i];
    return member_id_parse(text, &id) ? report_find_id(report, id) : NULL;
}

void report_free(Decree__V1__MembersReport *report)
{
    if (report != NULL)
        decree__v1__members_report__free_unpacked(report, NULL);
}
