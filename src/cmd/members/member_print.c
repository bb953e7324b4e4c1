/* SPDX-License-Identifier: MIT */
/* member_print.c -- prints a server's report on the members; see member_print.h. */
#include "member_print.h"

#include <inttypes.h>

#include "advice.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "member_hints.h"
#include "roster.h"
#include "table.h"

/* Prints the names of the members for which is_chosen() is true, and returns their number. */
static uint32_t print_member_names(FILE *stream, const Decree__V1__MembersReport *report,
                                   bool (*is_chosen)(const Decree__V1__MemberReport *member))
{
    uint32_t count = 0;

    for (size_t i = 0; i < report->n_members; i++)
        if (is_chosen(report->members[i]))
            fprintf(stream, "%s%s", count++ > 0 ? "," : "", member_label(report->members[i]));
    return count;
}

static void print_voters(const char *opening, const Decree__V1__MembersReport *report, bool planned)
{
    struct roster_quorums now = {report->prepare_quorum, report->vote_quorum};
    struct roster_quorums next = {report->next_prepare_quorum, report->next_vote_quorum}, sizes;

    fputs(opening, stdout);
    sizes = roster_quorum_sizes(
        planned ? next : now,
        print_member_names(stdout, report, planned ? member_will_vote : member_votes));
    printf(" (prepare quorum %u, vote quorum %u).\n", sizes.prepare, sizes.vote);
}

static void print_lead_settings(const Decree__V1__MembersReport *report)
{
    for (size_t i = 0; i < report->n_members; i++)
        if (report->members[i]->lead[0] != '\0')
            printf("%s runs with --lead %s.\n", member_label(report->members[i]),
                   report->members[i]->lead);
}

static void print_stage(const Decree__V1__MembersReport *report)
{
    if (report_is(report, "preparing"))
        print_voters("Plan: the voters will be ", report, true);
    else if (report_is(report, "moving"))
        print_voters("The votes have moved to ", report, false);
}

static bool member_is_awaited(const Decree__V1__MemberReport *member)
{
    return member->awaited;
}

static bool report_is_stuck(const Decree__V1__MembersReport *report)
{
    for (size_t i = 0; i < report->n_members; i++)
        if (report->members[i]->awaited)
            return true;
    return false;
}

static void print_way_out(const Decree__V1__MembersReport *report)
{
    if (!report_is_stuck(report))
        return;
    printf("The change waits for ");
    (void)print_member_names(stdout, report, member_is_awaited);
    advice_print(
        stdout,
        ", and so do registers and further changes. Start them. If they are gone for good, keep them off "
        "and run this, which loses register versions that only they had:\n  decree member settle\n");
}

static bool takes_over_folder(const Decree__V1__MembersReport *report,
                              const Decree__V1__MemberReport *member)
{
    const Decree__V1__MemberReport *old = report_find(report, member->name);

    return old != NULL && member_is(old, "replaced");
}

static void print_unstarted(const Decree__V1__MemberReport *member)
{
    printf("%s is not started yet. ", member_label(member));
    member_hint_start(stdout, member);
}

/* Prints what the operator should do about a member, if it needs attention. */
static void print_advice(const Decree__V1__MembersReport *report,
                         const Decree__V1__MemberReport *member)
{
    const char *name = member_label(member);

    if (member_will_leave(member))
        return;
    if (member_is(member, "unstarted") && !member_is_embedded(member) &&
        takes_over_folder(report, member))
        printf(
            "%s can be started now: with its old flags, on an empty folder. If those flags list no running member, "
            "use this command instead, and add the member's own options, such as --audit-log:\n  %s\n",
            name, member->start_command);
    else if (member_is(member, "unstarted"))
        print_unstarted(member);
    else if (member_is(member, "emptied") || member_is(member, "replaced"))
        advice_print(
            stdout,
            "%s has lost its data, and cannot vote. Check its --data and its mounts. If the data are gone, "
            "run this and start it again:\n  decree member replace %s\n",
            name, name);
    else if (member_is(member, "repairing"))
        printf(
            "%s has lost records, and votes again when it has repaired itself. That may need all other "
            "members. Its log says what it waits for, or why the repair fails.\n",
            name);
    else if (member_is(member, "unreachable"))
        advice_print(
            stdout,
            "%s does not answer at %s. %s it; if its data are lost and a quorum runs, first run:\n"
            "  decree member replace %s\n",
            name, member->address,
            report_has_tls(report)
                ? "If it runs, a certificate may be refused: look for link_tls_failed and "
                  "tls_refused in the members' logs. Otherwise start"
                : "Start",
            name);
}

static bool member_is_unreachable(const Decree__V1__MemberReport *member)
{
    return member_is(member, "unreachable");
}

/* Prints advice and returns true if an embedded cluster has not begun, because a founder does not answer. */
static bool print_missing_founders(const Decree__V1__MembersReport *report)
{
    bool lacks_founder = false;

    for (size_t i = 0; i < report->n_members; i++)
        lacks_founder |= member_is_unreachable(report->members[i]);
    if (report->epoch != 0 || report->leader_id != 0 || !lacks_founder)
        return false;
    printf("The cluster begins when all founders have answered, and it waits for ");
    (void)print_member_names(stdout, report, member_is_unreachable);
    printf(
        ". Start them. If they run, compare the options: all founders need the same cluster, cluster_token, "
        "quorums and file in found_from. Empty the folder of a founder that differs, and start it again.\n");
    return true;
}

int member_print_status(const Decree__V1__MembersReport *report, bool simple, bool is_embedded)
{
    static const char *const heads[] = {"ID", "NAME", "ADDRESS", "ROLE", "STATE", "BEHIND"};
    const Decree__V1__MemberReport *leader = report_find_id(report, report->leader_id);
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < report->n_members; i++) {
        const Decree__V1__MemberReport *member = report->members[i];

        table_add(&table, "%" PRIx64, member->id);
        table_add(&table, "%s", member->name);
        table_add(&table, "%s", member->address);
        table_add(&table, "%s", member->role);
        table_add(&table, "%s", member->state);
        if (member->behind > 0 || member_is(member, "ready"))
            table_add(&table, "%" PRIu64, member->behind);
        else
            table_add(&table, "-");
    }
    if (simple)
        return table_print_simple(&table);
    if (table_print(&table) != EXIT_OK)
        return EXIT_FAILED;
    print_voters("The voters are ", report, false);
    if (is_embedded && print_missing_founders(report))
        return EXIT_OK;
    if (leader != NULL)
        printf("%s leads.\n", member_label(leader));
    else
        printf("No leader is known. If a quorum is lost for good, see `decree recover --help`.\n");
    print_lead_settings(report);
    print_stage(report);
    for (size_t i = 0; i < report->n_members; i++)
        print_advice(report, report->members[i]);
    print_way_out(report);
    return EXIT_OK;
}

void member_print_news(const Decree__V1__MembersReport *before,
                       const Decree__V1__MembersReport *report)
{
    if (before == NULL)
        print_stage(report);
    for (size_t i = 0; i < report->n_members; i++) {
        const Decree__V1__MemberReport *member = report->members[i];
        const Decree__V1__MemberReport *was = before != NULL ? report_find_id(before, member->id)
                                                             : NULL;

        if (was != NULL && member_is(was, member->state))
            continue;
        if (member_is(member, "ready") && member_is(was != NULL ? was : member, "joining"))
            printf("%s has caught up.\n", member_label(member));
        print_advice(report, member);
    }
    if (before != NULL && !report_is(before, "moving") && report_is(report, "moving"))
        print_stage(report);
    if (before == NULL || !report_is_stuck(before))
        print_way_out(report);
}

void member_print_done(const Decree__V1__MembersReport *report)
{
    print_voters("Done: the voters are ", report, false);
}

/* The change cannot be cancelled once a member has given its address to its replacement. No command
 * for cancelling is printed then. */
void member_print_pending(FILE *stream, const Decree__V1__MembersReport *report)
{
    bool can_call_off = report_is(report, "preparing");
    uint64_t joining_id = 0;
    size_t joining = 0;

    advice_print(stream, "The change continues. To follow it: decree member status --wait\n");
    for (size_t i = 0; i < report->n_members; i++) {
        can_call_off = can_call_off && !member_is(report->members[i], "replaced");
        if (member_is(report->members[i], "joining")) {
            joining_id = report->members[i]->id;
            joining++;
        }
    }
    if (can_call_off && joining == 1) {
        advice_print(stream, "To call it off: decree member remove %" PRIx64 "\n", joining_id);
    } else if (can_call_off) {
        advice_print(stream, "To call it off: decree member set");
        fputc(' ', stream);
        (void)print_member_names(stream, report, member_votes);
        fputc('\n', stream);
    }
}

int member_print_choices(const Decree__V1__MembersReport *report, const char *problem,
                         const char *text)
{
    command_error("decree member: %s '%s'; the members are", problem, text);
    for (size_t i = 0; i < report->n_members; i++)
        fprintf(stderr, "%s %s (%s, %" PRIx64 ")", i > 0 ? "," : "",
                member_label(report->members[i]), report->members[i]->role, report->members[i]->id);
    fputc('\n', stderr);
    return etcdctl_status(EXIT_FAILED, ETCDCTL_EXIT_ARGUMENTS);
}
