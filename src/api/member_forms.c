/* SPDX-License-Identifier: MIT */
/* member_forms.c -- converts lists of members, and changes of members, between the internal structs
 * and those of the public API; see member_forms.h. */
#include "member_forms.h"
#include "host_port.h"

#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS_DEFAULT 30000u
#define NAME_BYTES_MAX (sizeof(((struct decree_member *)NULL)->name) - 1)

/* ---- names ---- */

int member_name_check(const char *name, char *error_text)
{
    if (strlen(name) <= NAME_BYTES_MAX)
        return 0;
    return sentence_fail(error_text, DECREE_INVALID,
                         "'%s' is not a valid name: the library takes up to %zu bytes", name,
                         NAME_BYTES_MAX);
}

int member_spec_parse(struct cluster_spec *ret_spec, const char *text, bool addresses_optional,
                      char *error_text)
{
    int error = cluster_spec_parse(ret_spec, text, addresses_optional, error_text);

    for (uint32_t i = 0; error == 0 && i < ret_spec->count; i++)
        error = member_name_check(ret_spec->members[i].name, error_text);
    return error;
}

/* ---- lists ---- */

static enum decree_role member_role(uint32_t flags)
{
    if ((flags & (ROSTER_LEAVING | ROSTER_REMOVED)) != 0)
        return DECREE_ROLE_LEAVING;
    if ((flags & ROSTER_VOTER) != 0)
        return DECREE_ROLE_VOTER;
    return (flags & ROSTER_JOINING) != 0 ? DECREE_ROLE_JOINING : DECREE_ROLE_LEARNER;
}

static void member_describe(struct decree_member *member, const struct roster_member *from)
{
    const struct roster_contact *contact = &from->contact;

    member->id = from->id;
    member->role = member_role(from->flags);
    (void)snprintf(member->name, sizeof(member->name), "%.*s", (int)NAME_BYTES_MAX, contact->name);
    if (contact->port != 0)
        (void)host_port_write(member->address, sizeof(member->address), "", contact->host,
                              contact->port);
}

void member_list_init(struct decree_member_list *list, const struct roster *roster)
{
    uint32_t voters = membership_size(roster_set(roster, ROSTER_VOTER));
    struct roster_quorums quorums = roster_quorum_sizes(roster->quorums, voters);

    memset(list, 0, sizeof(*list));
    list->changing = !roster_is_at_rest(roster);
    list->prepare_quorum = quorums.prepare;
    list->vote_quorum = quorums.vote;
    list->count = roster->count;
    for (uint32_t i = 0; i < roster->count; i++)
        member_describe(&list->members[i], &roster->members[i]);
}

static enum decree_progress member_progress(struct engine_progress progress)
{
    if (progress.emptied)
        return DECREE_PROGRESS_EMPTIED;
    if (!progress.heard)
        return DECREE_PROGRESS_SILENT;
    if (progress.needs_repair)
        return DECREE_PROGRESS_REPAIRING;
    return progress.caught_up ? DECREE_PROGRESS_CURRENT : DECREE_PROGRESS_BEHIND;
}

void member_list_note_progress(struct decree_member_list *list, const struct host *host)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct engine_progress progress = host_progress(host, list->members[i].id);

        list->members[i].progress = member_progress(progress);
        list->members[i].applied = progress.applied;
    }
}

/* ---- changes ---- */

static int member_parse_contacts(struct roster_change *change, const char *text, char *error_text)
{
    struct cluster_spec spec = {.count = 1};
    int error = change->kind == ROSTER_UPDATE
                    ? cluster_member_parse_address(&spec.members[0], text, error_text)
                    : member_spec_parse(&spec, text, true, error_text);

    if (error != 0)
        return error;
    if (spec.count > 1 && change->kind != ROSTER_SET)
        return sentence_fail(error_text, DECREE_INVALID, "this change takes one new member, not %u",
                             spec.count);
    change->count = spec.count;
    for (uint32_t i = 0; i < spec.count; i++)
        cluster_member_contact(&spec.members[i], &change->contacts[i]);
    return 0;
}

int member_change_parse(struct roster_change *change, const struct decree_change *given,
                        char *error_text)
{
    static const enum roster_change_kind kinds[] = {
        [DECREE_CHANGE_ADD] = ROSTER_ADD,         [DECREE_CHANGE_ADD_LEARNER] = ROSTER_ADD,
        [DECREE_CHANGE_ADD_VOTER] = ROSTER_ADD,   [DECREE_CHANGE_PROMOTE] = ROSTER_PROMOTE,
        [DECREE_CHANGE_REMOVE] = ROSTER_REMOVE,   [DECREE_CHANGE_UPDATE] = ROSTER_UPDATE,
        [DECREE_CHANGE_REPLACE] = ROSTER_REPLACE, [DECREE_CHANGE_SET] = ROSTER_SET,
        [DECREE_CHANGE_SETTLE] = ROSTER_SETTLE};

    if (given->kind < DECREE_CHANGE_ADD || given->kind > DECREE_CHANGE_SETTLE)
        return sentence_fail(error_text, DECREE_INVALID, "invalid kind of change %d",
                             (int)given->kind);
    *change = (struct roster_change){.kind = kinds[given->kind],
                                     .target_id = given->member,
                                     .learner = given->kind == DECREE_CHANGE_ADD_LEARNER,
                                     .auto_promote = given->kind == DECREE_CHANGE_ADD,
                                     .strict = !given->force,
                                     .sets_quorums = true,
                                     .quorums = {given->prepare_quorum, given->vote_quorum}};
    if (change->kind != ROSTER_SET && (given->prepare_quorum != 0 || given->vote_quorum != 0))
        return sentence_fail(error_text, DECREE_INVALID, "only DECREE_CHANGE_SET changes quorums");
    if (change->kind == ROSTER_PROMOTE || change->kind == ROSTER_REMOVE ||
        change->kind == ROSTER_SETTLE || (change->kind == ROSTER_REPLACE && given->to == NULL))
        return 0;
    if (given->to == NULL)
        return sentence_fail(error_text, DECREE_INVALID, "the new %s is missing",
                             change->kind == ROSTER_UPDATE ? "address" : "member");
    return member_parse_contacts(change, given->to, error_text);
}

uint64_t member_change_timeout_ns(const struct decree_change *given)
{
    return (given->timeout_ms == 0 ? TIMEOUT_MS_DEFAULT : given->timeout_ms) * UINT64_C(1000000);
}

void member_change_report(int error, const struct roster_outcome *outcome, decree_change_done *done,
                          void *argument)
{
    if (error == DECREE_LOST)
        done(argument, error, 0, "the outcome of the change is unknown; check the list of members");
    else if (error != 0)
        done(argument, error, 0, decree_error_text(error));
    else if (outcome->refusal != ROSTER_ACCEPTED)
        done(argument, DECREE_REFUSED, 0, outcome->text);
    else
        done(argument, 0, outcome->added.id, "");
}
