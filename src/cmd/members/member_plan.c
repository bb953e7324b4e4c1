/* SPDX-License-Identifier: MIT */
/* member_plan.c -- decree member replace, set, settle and status. A command asks for a change only
 * if the cluster is not making that change already, so it can be repeated. */
#include <string.h>

#include "commands.h"
#include "member_commands.h"
#include "member_hints.h"
#include "member_print.h"

#define PROBE_TIMEOUT_MS 2000u

static int plan_show(const struct member_arguments *arguments, const struct client *client,
                     const Decree__V1__MembersReport *plan)
{
    if (!arguments->no_wait || report_is(plan, "stable"))
        return member_follow(arguments, client, plan);
    if (!output_answer(arguments->settings.format, &plan->base)) {
        member_print_news(NULL, plan);
        member_print_pending(stdout, plan);
        member_hint_revoke_leaving(plan);
    }
    return EXIT_OK;
}

/* Shows the server's answer to a request for a change of members, and frees `plan`. */
static int plan_show_answer(const struct member_arguments *arguments, const struct client *client,
                            enum grpc_status code, Decree__V1__MembersReport *plan)
{
    int status = code == GRPC_OK ? plan_show(arguments, client, plan)
                                 : client_failure(client, code);

    if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
        fprintf(stderr, "The change may have begun. It is safe to run the same command again.\n");
    report_free(plan);
    return status;
}

/* Returns the member that matches the entry's name and address and is not about to leave, or
 * NULL. */
static const Decree__V1__MemberReport *plan_find_staying(const Decree__V1__MembersReport *report,
                                                         const struct cluster_member *entry)
{
    for (size_t i = 0; i < report->n_members; i++)
        if (!member_will_leave(report->members[i]) && member_matches(report->members[i], entry))
            return report->members[i];
    return NULL;
}

/* Warns if the entry asks for https, but the existing member's address lacks it. A change of
 * members never alters the address of a member that stays. `member` may be NULL. */
static void plan_warn_of_scheme(const Decree__V1__MemberReport *member,
                                const struct cluster_member *entry)
{
    if (member != NULL && entry->is_https && !member_url_is_https(member->address))
        fprintf(stderr,
                "decree member: %s keeps its address without https://. To change that, run "
                "`decree member update %s=https://%s`\n",
                entry->name, entry->name, member->address);
}

/* ---- set ---- */

static bool set_is_planned(const struct member_arguments *arguments,
                           const Decree__V1__MembersReport *report)
{
    size_t staying = 0;

    for (uint32_t i = 0; i < arguments->spec.count; i++) {
        const Decree__V1__MemberReport *member = plan_find_staying(report,
                                                                   &arguments->spec.members[i]);

        if (member == NULL || !member_will_vote(member))
            return false;
        /* If two members share the name, an entry without an address refers to the older one. */
        if (arguments->spec.members[i].port == 0 && report_find(report, member->name) != member)
            return false;
    }
    for (size_t i = 0; i < report->n_members; i++)
        staying += member_will_leave(report->members[i]) ? 0 : 1;
    return staying == arguments->spec.count &&
           report->next_prepare_quorum ==
               (arguments->sets_quorums ? arguments->prepare_quorum : report->prepare_quorum) &&
           report->next_vote_quorum ==
               (arguments->sets_quorums ? arguments->vote_quorum : report->vote_quorum);
}

static int plan_set(struct member_arguments *arguments, struct client *client,
                    const Decree__V1__MembersReport *report)
{
    Decree__V1__MembersSetRequest request = DECREE__V1__MEMBERS_SET_REQUEST__INIT;
    Decree__V1__MembersReport *plan = NULL;
    enum grpc_status code;

    for (uint32_t i = 0; i < arguments->spec.count; i++) {
        const struct cluster_member *entry = &arguments->spec.members[i];

        if (entry->port == 0 && report_find(report, entry->name) == NULL)
            return member_print_choices(report, "expected NAME=HOST:PORT for the new member",
                                        entry->name);
        plan_warn_of_scheme(plan_find_staying(report, entry), entry);
    }
    if (set_is_planned(arguments, report))
        return plan_show(arguments, client, report);
    request.members = arguments->list;
    request.sets_quorums = arguments->sets_quorums;
    request.prepare_quorum = arguments->prepare_quorum;
    request.vote_quorum = arguments->vote_quorum;
    code = client_members_set(client, &request, &plan);
    return plan_show_answer(arguments, client, code, plan);
}

/* ---- replace ---- */

/* Returns true if the member runs. It asks the member directly, because the others still report
 * a stopped member as running for one election timeout. */
static bool replace_finds_running(struct client_settings settings,
                                  const Decree__V1__MemberReport *member)
{
    Decree__V1__MembersReport *report = NULL;
    struct client *client;
    bool runs;

    if (member->n_client_urls == 0 || !(member_is(member, "ready") || member_is(member, "behind")))
        return false;
    settings.chosen = client_choose_url(&settings, member->client_urls, member->n_client_urls);
    settings.timeout_ms = PROBE_TIMEOUT_MS;
    if (client_connect(&settings, &client) != EXIT_OK)
        return false;
    runs = client_members_status(client, false, &report) == GRPC_OK &&
           report->member_id == member->id && report->leader_id != 0;
    report_free(report);
    client_free(client);
    return runs;
}

static int replace_ask(const struct member_arguments *arguments, struct client *client,
                       const Decree__V1__MemberReport *old)
{
    Decree__V1__MembersReplaceRequest request = DECREE__V1__MEMBERS_REPLACE_REQUEST__INIT;
    Decree__V1__MembersReport *plan = NULL;
    enum grpc_status code;

    request.id = old->id;
    if (arguments->list != NULL)
        request.member = arguments->list;
    code = client_members_replace(client, &request, &plan);
    return plan_show_answer(arguments, client, code, plan);
}

/* Shows a replacement that is planned or complete already. */
static int replace_show(const struct member_arguments *arguments, const struct client *client,
                        const Decree__V1__MembersReport *report)
{
    const struct cluster_member *entry = &arguments->spec.members[0];

    plan_warn_of_scheme(plan_find_staying(report, entry), entry);
    return plan_show(arguments, client, report);
}

static int plan_replace(struct member_arguments *arguments, struct client *client,
                        const Decree__V1__MembersReport *report)
{
    const Decree__V1__MemberReport *old = report_find(report, arguments->member), *successor = NULL;
    struct cluster_member *entry = &arguments->spec.members[0];

    if (arguments->list == NULL && old != NULL) {
        snprintf(entry->name, sizeof(entry->name), "%s", old->name);
        /* By default return at once, so that the operator can start the new member. */
        arguments->no_wait = !arguments->wait;
    }
    if (entry->name[0] != '\0')
        successor = plan_find_staying(report, entry);
    if (old == NULL && successor == NULL)
        return member_print_choices(report, "no member has the name or the id", arguments->member);
    if (old == NULL) {
        fprintf(stderr, "decree member: %s is not a member, and %s is one already\n",
                arguments->member, entry->name);
        return replace_show(arguments, client, report);
    }
    if (member_will_leave(old) && successor != NULL)
        return member_is(successor, "emptied") ? replace_ask(arguments, client, successor)
                                               : replace_show(arguments, client, report);
    if (member_will_leave(old)) {
        command_error("decree member: another change removes %s already\n", member_label(old));
        member_print_pending(stderr, report);
        return EXIT_FAILED;
    }
    if (successor != old || !replace_finds_running(arguments->settings, old))
        return replace_ask(arguments, client, old);
    if (arguments->list != NULL) /* the member has this address already */
        return replace_show(arguments, client, report);
    return command_fail(
        EXIT_FAILED,
        "decree member: %s is running, and has its data. To discard them, stop it first. To move it, "
        "add NEW=HOST:PORT\n",
        old->name);
}

/* ---- status ---- */

static int plan_status(struct member_arguments *arguments, struct client *client,
                       const Decree__V1__MembersReport *report)
{
    enum output_format format = arguments->settings.format;

    if (arguments->wait)
        return member_follow(arguments, client, report);
    if (format != OUTPUT_TABLE && output_answer(format, &report->base))
        return EXIT_OK;
    return member_print_status(report, format == OUTPUT_SIMPLE);
}

static int plan_run(struct member_arguments *arguments, struct client *client, bool linearizable,
                    int (*run)(struct member_arguments *arguments, struct client *client,
                               const Decree__V1__MembersReport *report))
{
    Decree__V1__MembersReport *report = NULL;
    enum grpc_status code = client_members_status(client, linearizable, &report);
    int status = code == GRPC_OK ? run(arguments, client, report) : client_failure(client, code);

    if (code == GRPC_UNIMPLEMENTED)
        fprintf(stderr, "This server is etcd, or a release of decree without this command.\n");
    report_free(report);
    return status;
}

int member_run_set(struct member_arguments *arguments, struct client *client)
{
    return plan_run(arguments, client, true, plan_set);
}

int member_run_replace(struct member_arguments *arguments, struct client *client)
{
    return plan_run(arguments, client, true, plan_replace);
}

int member_run_settle(struct member_arguments *arguments, struct client *client)
{
    Decree__V1__MembersSettleRequest request = DECREE__V1__MEMBERS_SETTLE_REQUEST__INIT;
    Decree__V1__MembersReport *plan = NULL;
    enum grpc_status code = client_members_settle(client, &request, &plan);

    arguments->no_wait = true;
    return plan_show_answer(arguments, client, code, plan);
}

int member_run_status(struct member_arguments *arguments, struct client *client)
{
    return plan_run(arguments, client, arguments->wait, plan_status);
}
