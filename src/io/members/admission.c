/* SPDX-License-Identifier: MIT */
/* admission.c -- see admission.h. The texts contain those of etcd, which scripts look for. */
#include "admission.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define GONE (ROSTER_REMOVED | ROSTER_REPLACED)

/* ---- addresses ---- */

static const char *canonical_host(const char *host)
{
    return strcasecmp(host, "localhost") == 0 ? "127.0.0.1" : host;
}

static bool entry_is_at(const struct cluster_member *entry, const char *host, uint16_t port)
{
    return entry->port == port &&
           strcasecmp(canonical_host(entry->host), canonical_host(host)) == 0;
}

static bool entry_is_at_url(const struct cluster_member *entry, const char *url, size_t size)
{
    char text[ROSTER_URLS_BYTES], host[CLUSTER_HOST_BYTES], ignored[SENTENCE_BYTES];
    char *address;
    uint16_t port;

    (void)snprintf(text, sizeof(text), "%.*s", (int)size, url);
    address = strstr(text, "://");
    address = address == NULL ? text : address + strlen("://");
    address[strcspn(address, "/")] = '\0';
    return cluster_address_parse(host, &port, address, false, ignored) == 0 &&
           entry_is_at(entry, host, port);
}

static bool entry_is_at_contact(const struct cluster_member *entry,
                                const struct roster_contact *contact)
{
    for (const char *at = contact->urls; *at != '\0'; at += strspn(at, ",")) {
        size_t size = strcspn(at, ",");

        if (entry_is_at_url(entry, at, size))
            return true;
        at += size;
    }
    return entry_is_at(entry, contact->host, contact->port);
}

/* Another member with this name and none of these flags; NULL if none exists. */
static const struct roster_member *find_namesake(const struct roster *roster,
                                                 const struct roster_member *member,
                                                 const char *name, uint32_t flags)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *other = &roster->members[i];

        if (other != member && (other->flags & flags) == 0 &&
            strcmp(other->contact.name, name) == 0)
            return other;
    }
    return NULL;
}

/* If a founder's successor has the same name, the entry may stand for either. */
const struct cluster_member *admission_override(const struct cluster_spec *cluster,
                                                const struct roster *roster,
                                                const struct roster_member *member)
{
    decree_node_id place = cluster_spec_find(cluster, member->contact.name);

    if (place == 0 || cluster->members[place - 1].port == 0 || roster_added_in(member->id) != 0 ||
        (member->flags & ROSTER_PINNED) != 0 ||
        find_namesake(roster, member, member->contact.name, 0) != NULL)
        return NULL;
    return &cluster->members[place - 1];
}

/* The present member that an entry of the settings stands for; NULL if none exists. */
static const struct roster_member *find_listed(const struct cluster_spec *cluster,
                                               const struct cluster_member *entry,
                                               const struct roster *roster)
{
    const struct roster_member *named = NULL;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if ((member->flags & GONE) != 0)
            continue;
        if (entry_is_at_contact(entry, &member->contact))
            return member;
        if (admission_override(cluster, roster, member) == entry)
            named = member;
    }
    return named;
}

/* ---- refusals ---- */

int admission_refuse_emptied(const char *name, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_IDENTITY,
        "member %s has already been bootstrapped with another data directory: this one was "
        "emptied, or the running cluster is another one of the same names. Without its data"
        " the member must not vote. Run `decree member replace %s` against the running "
        "members, and start this one again; if no majority is left, run `decree recover` on"
        " a member that has its data",
        name, name);
}

static int refuse_unmatched(const struct cluster_member *entry, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_INVALID,
        "error validating peerURLs: no match found for %s at %s, port %u, in the running "
        "cluster; compare with `decree member list`, and run `decree member add` before a "
        "new member starts",
        entry->name, entry->host, entry->port);
}

/* Members that join or leave may be listed or not. */
static int check_list(const struct cluster_spec *cluster, const struct roster *roster,
                      char *error_text)
{
    uint32_t all = (1u << roster->count) - 1, present = all & ~roster_set(roster, GONE);
    uint32_t needed = present & ~roster_set(roster, ROSTER_JOINING | ROSTER_LEAVING);
    const struct cluster_member *unmatched = NULL;
    uint32_t found = 0, listed = 0;

    for (uint32_t i = 0; i < cluster->count; i++) {
        const struct cluster_member *entry = &cluster->members[i];
        const struct roster_member *member = find_listed(cluster, entry, roster);
        const struct roster_member *namesake = find_namesake(roster, NULL, entry->name, 0);

        if (member != NULL)
            found |= 1u << (member - roster->members);
        else if (namesake != NULL && (namesake->flags & GONE) != 0)
            continue;
        else
            unmatched = entry;
        listed++;
    }
    if (unmatched == NULL && (needed & ~found) == 0)
        return 0;
    if (unmatched != NULL && listed >= membership_size(needed) &&
        listed <= membership_size(present))
        return refuse_unmatched(unmatched, error_text);
    return sentence_fail(
        error_text, DECREE_INVALID,
        "error validating peerURLs: member count is unequal: the running cluster has %u "
        "members, and the settings list %u; run `decree member add` before a new member "
        "starts, and use the list that it prints",
        membership_size(present), listed);
}

static int check_vacancy(const struct roster *roster, const struct roster_member *member,
                         const char *name, char *error_text)
{
    if ((member->flags & ROSTER_STARTED) != 0 &&
        (member->folder != 0 || roster_added_in(member->id) != 0))
        return admission_refuse_emptied(member->contact.name, error_text);
    if (find_namesake(roster, member, name, GONE | ROSTER_LEAVING) != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "the running cluster has a member named %s at another address; choose another name",
            name);
    return 0;
}

/* The wire id depends on the base, and is the only proof that a founder has the right one. */
static int check_founder_base(const struct applicant *applicant, const struct roster *roster,
                              const struct roster_member *member, char *error_text)
{
    if ((roster->flags & ROSTER_HAS_BASE) == 0 || roster_added_in(member->id) != 0 ||
        roster->wire_id == applicant->wire_id)
        return 0;
    return sentence_fail(error_text, DECREE_IDENTITY,
                         "the running cluster began with a snapshot; restore the same one with the "
                         "same token and members, or run `decree member replace %s`",
                         member->contact.name);
}

/* ---- the decision ---- */

/* The settings of a member that was added do not yield the wire id. */
bool admission_concerns(const struct applicant *applicant, const struct roster *roster)
{
    const struct cluster_spec *cluster = applicant->cluster;

    return applicant->join || roster->wire_id == applicant->wire_id ||
           ((roster->flags & ROSTER_CHANGED) != 0 &&
            find_listed(cluster, &cluster->members[applicant->self - 1], roster) != NULL);
}

int admission_decide(const struct applicant *applicant, const struct roster *roster,
                     decree_node_id *ret_id, char *error_text)
{
    const struct cluster_member *entry = &applicant->cluster->members[applicant->self - 1];
    const struct roster_member *member = find_listed(applicant->cluster, entry, roster);
    int error = applicant->join && applicant->join_exactly
                    ? check_list(applicant->cluster, roster, error_text)
                    : 0;

    assert(admission_concerns(applicant, roster));
    if (error != 0)
        return error;
    if (applicant->join && member == NULL)
        return refuse_unmatched(entry, error_text);
    if (!applicant->join && roster->wire_id == applicant->wire_id &&
        (member == NULL || roster_added_in(member->id) == 0))
        member = roster_find(roster, applicant->self);
    if (member == NULL || (member->flags & GONE) != 0)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "member %s has already been bootstrapped, and the member has been permanently "
            "removed from the cluster; to bring it back, run `decree member add` against the "
            "running members, and start it again",
            entry->name);
    error = check_vacancy(roster, member, entry->name, error_text);
    if (error == 0)
        error = check_founder_base(applicant, roster, member, error_text);
    if (error == 0)
        *ret_id = applicant->join || (roster->flags & ROSTER_CHANGED) != 0 ? member->id : 0;
    return error;
}
