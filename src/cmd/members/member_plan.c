/* SPDX-License-Identifier: MIT */
/* member_plan.c -- decree member replace, set, settle and status. A command asks for a change only
 * if the cluster is not making that change already, so it can be repeated. */
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <uv.h>

#include "advice.h"
#include "commands.h"
#include "member_commands.h"
#include "member_hints.h"
#include "member_print.h"
#include "output_finish.h"

#define PROBE_TIMEOUT_MS 2000u
#define PLAN_REPEATS_MAX 4u
#define PLAN_AGAIN (-1) /* in place of an exit status: the command begins anew */

/* ---- following a change ---- */

/* This section shows the progress of a change of members (a "plan") until the members are
 * stable.
 *
 * The reports on the members come from one server at a time. The command moves to the next
 * server if the present one may be cut off: it knows no leader, or its report is older than the
 * previous server's. The command also learns further servers from the reports, because a plan
 * may remove all servers that the user has named.
 */

/* The next server is asked when one has been silent, or without a leader, for this long. */
#define SILENCE_MS 2000u
/* The command gives up when no server has answered for this long, unless --timeout is given. */
#define UNREACHABLE_MS 15000u
#define RETRY_NS 50000000
/* If the output is no terminal, the members' lag is printed at most this often. */
#define LAG_LINE_MS 2000u

struct follow {
    const struct member_arguments *arguments;
    const Decree__V1__MembersReport *plan, *latest;
    /* This owns the latest report from a server. It is NULL while `latest` is still the first
     * report, `plan`. */
    Decree__V1__MembersReport *received;
    char servers[2 * ENDPOINTS_MAX][ENDPOINT_NAME_BYTES + sizeof("http://")];
    size_t server_count;
    uint64_t began_ms, heard_ms, useful_ms, lag_ms;
    bool in_words, on_terminal;
    bool has_shown, has_open_line;
};

static volatile sig_atomic_t follow_signal;

static void follow_on_signal(int number)
{
    follow_signal = number;
}

static uint64_t follow_now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static void follow_add_server(struct follow *follow, const char *address)
{
    if (strncmp(address, "http://", strlen("http://")) == 0)
        address += strlen("http://");
    for (size_t i = 0; i < follow->server_count; i++)
        if (strcmp(follow->servers[i], address) == 0)
            return;
    if (follow->server_count < sizeof(follow->servers) / sizeof(follow->servers[0]))
        snprintf(follow->servers[follow->server_count++], sizeof(follow->servers[0]), "%s",
                 address);
}

static void follow_learn_servers(struct follow *follow, const Decree__V1__MembersReport *report)
{
    for (size_t i = 0; i < report->n_members; i++)
        for (size_t k = 0; k < report->members[i]->n_client_urls; k++)
            follow_add_server(follow, report->members[i]->client_urls[k]);
}

/* ---- the screen ---- */

static bool follow_has_news(const struct follow *follow, const Decree__V1__MembersReport *report)
{
    const Decree__V1__MembersReport *before = follow->latest;

    if (!follow->has_shown || before->epoch != report->epoch ||
        before->n_members != report->n_members)
        return true;
    for (size_t i = 0; i < report->n_members; i++)
        if (!member_is(before->members[i], report->members[i]->state))
            return true;
    return false;
}

static void follow_erase_line(struct follow *follow)
{
    if (follow->has_open_line)
        fputs("\r\033[K", stdout);
    follow->has_open_line = false;
}

static bool follow_is_lagging(const Decree__V1__MemberReport *member)
{
    return member_is(member, "behind") && member->behind > 0 && member_will_vote(member);
}

static bool follow_lag_is_due(const struct follow *follow, const Decree__V1__MembersReport *report)
{
    for (size_t i = 0; i < report->n_members && !report_is(report, "stable"); i++)
        if (follow_is_lagging(report->members[i]))
            return follow->on_terminal || follow_now_ms() - follow->lag_ms >= LAG_LINE_MS;
    return false;
}

/* Prints how far the members lag behind. On a terminal, the next report overwrites this line. */
static void follow_print_lag(struct follow *follow, const Decree__V1__MembersReport *report)
{
    const char *separator = "Commands left to catch up: ";

    for (size_t i = 0; i < report->n_members; i++) {
        if (!follow_is_lagging(report->members[i]))
            continue;
        printf("%s%" PRIu64 " for %s", separator, report->members[i]->behind,
               member_label(report->members[i]));
        separator = ", ";
    }
    follow->has_open_line = follow->on_terminal;
    if (!follow->on_terminal)
        putchar('\n');
}

static void follow_show(struct follow *follow, const Decree__V1__MembersReport *report)
{
    bool lag_is_due = follow_lag_is_due(follow, report);

    if (follow->in_words) {
        follow_erase_line(follow);
        member_print_news(follow->has_shown ? follow->latest : NULL, report);
        if (lag_is_due)
            follow_print_lag(follow, report);
    } else if (lag_is_due || follow_has_news(follow, report)) {
        (void)output_answer(follow->arguments->task.settings.format, &report->base);
    }
    if (lag_is_due)
        follow->lag_ms = follow_now_ms();
    follow->has_shown = true;
    fflush(stdout);
}

/* ---- waiting ---- */

static bool follow_is_late(const struct follow *follow)
{
    return follow->arguments->wait_ms != 0 &&
           follow_now_ms() - follow->began_ms >= follow->arguments->wait_ms;
}

static bool follow_is_over(const struct follow *follow)
{
    return report_is(follow->latest, "stable") || follow_signal != 0 || follow_is_late(follow) ||
           output_reader_has_left();
}

static bool follow_take(void *context, Decree__V1__MembersReport *report)
{
    struct follow *follow = context;

    if (report->cluster_id != follow->plan->cluster_id || report->epoch < follow->latest->epoch) {
        report_free(report);
        return false;
    }
    follow_learn_servers(follow, report);
    follow_show(follow, report);
    report_free(follow->received);
    follow->latest = follow->received = report;
    follow->heard_ms = follow_now_ms();
    if (report->leader_id != 0)
        follow->useful_ms = follow->heard_ms;
    return !follow_is_over(follow) && follow->heard_ms - follow->useful_ms < SILENCE_MS;
}

static void follow_server(struct follow *follow, const char *address)
{
    struct client_settings settings = follow->arguments->task.settings;
    struct client *client;

    settings.chosen = address;
    if (client_connect(&settings, &client) != EXIT_OK)
        return;
    follow->useful_ms = follow_now_ms();
    (void)client_members_observe(client, SILENCE_MS, follow_take, follow);
    client_free(client);
}

static void follow_servers(struct follow *follow)
{
    uint64_t timeout_ms = follow->arguments->task.settings.timeout_ms;

    do {
        for (size_t i = 0; i < follow->server_count && !follow_is_over(follow); i++)
            follow_server(follow, follow->servers[i]);
        if (follow_is_over(follow))
            return;
        nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, NULL);
    } while (follow_now_ms() - follow->heard_ms < (timeout_ms != 0 ? timeout_ms : UNREACHABLE_MS));
}

/* ---- the end ---- */

static bool follow_has_succeeded(const struct follow *follow)
{
    const Decree__V1__MembersReport *plan = follow->plan, *end = follow->latest;

    for (size_t i = 0; i < plan->n_members; i++) {
        const Decree__V1__MemberReport *planned = plan->members[i];
        const Decree__V1__MemberReport *member = report_find_id(end, planned->id);

        if ((member_will_leave(planned) && member != NULL) ||
            (member_is(planned, "joining") && (member == NULL || !member_votes(member))))
            return false;
    }
    return end->prepare_quorum == plan->next_prepare_quorum &&
           end->vote_quorum == plan->next_vote_quorum;
}

static int follow_end_stable(const struct follow *follow)
{
    if (!follow_has_succeeded(follow))
        return command_fail(
            EXIT_FAILED,
            "decree member: the change was called off, or another one took its place; see `decree member status`\n");
    if (follow->in_words) {
        member_print_done(follow->latest);
        member_hint_revoke_leaving(follow->plan);
    }
    return EXIT_OK;
}

static int follow_end_early(const struct follow *follow)
{
    if (follow_signal != 0)
        command_error("decree member: interrupted\n");
    else if (follow_is_late(follow))
        command_error("decree member: the change is not complete within --wait-timeout\n");
    else if (output_reader_has_left())
        return EXIT_OK;
    else
        command_error(
            "decree member: no known member answers; name the new ones with --endpoints\n");
    member_print_pending(stderr, follow->latest);
    if (follow_signal != 0)
        raise(follow_signal); /* die by the signal, so that a calling shell script stops too */
    return EXIT_UNAVAILABLE;
}

/* Shows the progress of a change of members until it ends. `plan` is the report with which the
 * server has answered the request for the change. */
static int member_follow(const struct member_arguments *arguments,
                         const Decree__V1__MembersReport *plan)
{
    struct sigaction action = {.sa_handler = follow_on_signal,
                               .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    struct follow follow = {.arguments = arguments, .plan = plan, .latest = plan};
    enum output_format format = arguments->task.settings.format;
    struct endpoints given;
    int status = client_endpoints(&arguments->task.settings, &given);

    if (status != EXIT_OK)
        return status;
    follow.in_words = format == OUTPUT_DEFAULT || format == OUTPUT_SIMPLE;
    follow.on_terminal = follow.in_words && isatty(STDOUT_FILENO);
    follow.began_ms = follow.heard_ms = follow_now_ms();
    follow_add_server(&follow, client_endpoint(arguments->task.client));
    for (size_t i = 0; i < given.count; i++)
        follow_add_server(&follow, given.items[i].url);
    follow_learn_servers(&follow, plan);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    /* Open the stream of reports before showing the plan. The plan has the commands that start
     * the new members, so the operator could otherwise start them before the stream sees it. */
    follow_servers(&follow);
    if (!follow.has_shown)
        follow_show(&follow, plan);
    follow_erase_line(&follow);
    fflush(stdout);
    status = report_is(follow.latest, "stable") ? follow_end_stable(&follow)
                                                : follow_end_early(&follow);
    report_free(follow.received);
    return status;
}

/* ---- asking for a change ---- */

static int plan_show(const struct member_arguments *arguments,
                     const Decree__V1__MembersReport *plan)
{
    if (!arguments->no_wait || report_is(plan, "stable"))
        return member_follow(arguments, plan);
    if (!output_answer(arguments->task.settings.format, &plan->base)) {
        member_print_news(NULL, plan);
        member_print_pending(stdout, plan);
        member_hint_revoke_leaving(plan);
    }
    return EXIT_OK;
}

/* Asks for a change of members, and shows the server's answer. If the request is lost with its
 * connection, only a new report can tell whether it is still needed. */
static int plan_ask(struct member_arguments *arguments, const ProtobufCMessage *request)
{
    struct client_task *task = &arguments->task;
    enum grpc_status code = client_task_try(task, request);
    int status;

    if (code == GRPC_OK)
        return plan_show(arguments, (const void *)task->response);
    if (code == GRPC_UNAVAILABLE && client_may_have_written(task->client) &&
        arguments->repeats_left > 0) {
        arguments->repeats_left--;
        fprintf(stderr, "decree member: %s: %s. The change may have begun; asking again\n",
                client_endpoint(task->client), client_error_text(task->client));
        return PLAN_AGAIN;
    }
    status = client_failure(task->client, code);
    if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
        fprintf(stderr, "The change may have begun. It is safe to run the same command again.\n");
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
        advice_print(stderr,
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

static int plan_set(struct member_arguments *arguments, const Decree__V1__MembersReport *report)
{
    Decree__V1__MembersSetRequest request = DECREE__V1__MEMBERS_SET_REQUEST__INIT;

    for (uint32_t i = 0; i < arguments->spec.count; i++) {
        const struct cluster_member *entry = &arguments->spec.members[i];

        if (entry->port == 0 && report_find(report, entry->name) == NULL)
            return member_print_choices(report, "expected NAME=HOST:PORT for the new member",
                                        entry->name);
        plan_warn_of_scheme(plan_find_staying(report, entry), entry);
    }
    if (set_is_planned(arguments, report))
        return plan_show(arguments, report);
    request.members = arguments->list;
    request.sets_quorums = arguments->sets_quorums;
    request.prepare_quorum = arguments->prepare_quorum;
    request.vote_quorum = arguments->vote_quorum;
    return plan_ask(arguments, &request.base);
}

/* ---- replace ---- */

/* An embedded member has no address for clients. It runs if its peer goes on hearing it. */
static bool replace_hears_for_long(struct client *client, uint64_t id)
{
    uint64_t began_ms = follow_now_ms();
    bool is_heard = true;

    while (is_heard && follow_now_ms() - began_ms < SILENCE_MS) {
        Decree__V1__MembersReport *report = nullptr;
        const Decree__V1__MemberReport *member;

        nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, nullptr);
        if (client_members_status(client, false, &report) != GRPC_OK)
            break;
        member = report_find_id(report, id);
        is_heard = member != nullptr && (member_is(member, "ready") || member_is(member, "behind"));
        report_free(report);
    }
    return is_heard;
}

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
    runs = client_members_status_at(client, member->id, false, &report) == GRPC_OK &&
           report->leader_id != 0;
    report_free(report);
    client_free(client);
    return runs;
}

static int replace_ask(struct member_arguments *arguments, const Decree__V1__MemberReport *old)
{
    Decree__V1__MembersReplaceRequest request = DECREE__V1__MEMBERS_REPLACE_REQUEST__INIT;

    request.id = old->id;
    if (arguments->list != NULL)
        request.member = arguments->list;
    return plan_ask(arguments, &request.base);
}

/* Shows a replacement that is planned or complete already. */
static int replace_show(const struct member_arguments *arguments,
                        const Decree__V1__MembersReport *report)
{
    const struct cluster_member *entry = &arguments->spec.members[0];

    plan_warn_of_scheme(plan_find_staying(report, entry), entry);
    return plan_show(arguments, report);
}

static int plan_replace(struct member_arguments *arguments, const Decree__V1__MembersReport *report)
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
        return replace_show(arguments, report);
    }
    if (member_will_leave(old) && successor != NULL)
        return member_is(successor, "emptied") ? replace_ask(arguments, successor)
                                               : replace_show(arguments, report);
    if (member_will_leave(old)) {
        command_error("decree member: another change removes %s already\n", member_label(old));
        member_print_pending(stderr, report);
        return EXIT_FAILED;
    }
    if (successor != old || !(arguments->task.settings.folder != nullptr
                                  ? replace_hears_for_long(arguments->task.client, old->id)
                                  : replace_finds_running(arguments->task.settings, old)))
        return replace_ask(arguments, old);
    if (arguments->list != NULL) /* the member has this address already */
        return replace_show(arguments, report);
    return command_fail(
        EXIT_FAILED,
        "decree member: %s is running, and has its data. To discard them, stop it first. To move it, "
        "add NEW=HOST:PORT\n",
        old->name);
}

/* ---- status ---- */

static int plan_status(struct member_arguments *arguments, const Decree__V1__MembersReport *report)
{
    enum output_format format = arguments->task.settings.format;

    if (arguments->wait)
        return member_follow(arguments, report);
    if (format != OUTPUT_TABLE && output_answer(format, &report->base))
        return EXIT_OK;
    return member_print_status(report, format == OUTPUT_SIMPLE,
                               arguments->task.settings.folder != nullptr);
}

static void plan_run(struct client_task *task, bool linearizable,
                     int (*run)(struct member_arguments *arguments,
                                const Decree__V1__MembersReport *report))
{
    struct member_arguments *arguments = (void *)task;
    enum grpc_status code;

    arguments->repeats_left = PLAN_REPEATS_MAX;
    do {
        Decree__V1__MembersReport *report = NULL;
        size_t tries = 0;

        do
            code = client_members_status(task->client, linearizable, &report);
        while (linearizable && client_passes_silence(task->client, code, &tries));
        if (client_task_check(task, code))
            task->status = run(arguments, report);
        report_free(report);
    } while (task->status == PLAN_AGAIN);
    if (code == GRPC_UNIMPLEMENTED)
        fprintf(stderr, "This server is etcd, or a release of decree without this command.\n");
}

void member_run_set(struct client_task *task)
{
    plan_run(task, true, plan_set);
}

void member_run_replace(struct client_task *task)
{
    plan_run(task, true, plan_replace);
}

void member_run_settle(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Decree__V1__MembersSettleRequest request = DECREE__V1__MEMBERS_SETTLE_REQUEST__INIT;

    arguments->no_wait = true;
    task->status = plan_ask(arguments, &request.base);
}

void member_run_status(struct client_task *task)
{
    const struct member_arguments *arguments = (void *)task;

    plan_run(task, arguments->wait, plan_status);
}
