/* SPDX-License-Identifier: MIT */
/* cmd_migrate.c -- decree migrate: checks etcd, gives the cluster an order, and shows its progress until the goal is reached.
 *
 * The command keeps no state, and each order may be repeated. So running it again after any
 * interruption only resumes the wait.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <uv.h>

#include "advice.h"
#include "client_connection.h"
#include "etcd_link.h"
#include "etcd_rescue.h"
#include "member_report.h"
#include "message_json.h"
#include "migrate_arguments.h"
#include "migrate_print.h"
#include "migration_check.h"
#include "migration_command_rows.h"
#include "mover.h"
#include "output_finish.h"

#define POLL_MS 50u
#define LINE_MS 1000u
/* A member of decree needs at most this long to find out that etcd does not answer. */
#define TROUBLE_MS 8000u
#define AWAY_MS 3000u /* An etcd that is only electing a leader answers again within this time. */
/* Without --force, --back refuses an etcd that lacks more revisions than this. Sending that many
 * takes about a quarter of an hour. */
#define REPLAYED_REVISIONS_MAX 1000000
/* `decree migrate` gives up if the cluster of decree has not answered for this long. */
#define LOST_MS 120000u
/* The command waits at most this long for members that have just started to tell each other their
 * releases. */
#define STARTING_MS 10000u

static const struct client_row CALLS[] = {
    CLIENT_ROW("/decree.v1.Migration/Order", decree__v1__migration_order,
               decree__v1__migration_report, CLIENT_REPEAT),
    CLIENT_ROW("/decree.v1.Migration/Status", decree__v1__migration_status_request,
               decree__v1__migration_report, CLIENT_REPEAT),
    {0},
};

struct run {
    struct migrate_arguments arguments;
    struct client *client;
    Decree__V1__MigrationReport *report; /* the latest report of the cluster */
    uint64_t failed_order; /* the order that had failed before this command began; 0: none */
    /* This is the client of etcd. It owns the source, which has etcd's addresses and credentials. */
    struct remote remote;
    char line[MIGRATE_LINE_BYTES]; /* the last line of progress that was printed */
    uint64_t line_ms;
};

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static bool is_in(const struct run *run, const char *phases)
{
    return strstr(phases, run->report->phase) != NULL;
}

static enum grpc_status ask(struct run *run, const ProtobufCMessage *request)
{
    ProtobufCMessage *response;
    enum grpc_status code = client_request_by(run->client, CALLS, request, &response);

    if (code == GRPC_OK) {
        remote_free(run->report);
        run->report = (Decree__V1__MigrationReport *)response;
    }
    return code;
}

static enum grpc_status ask_status(struct run *run)
{
    Decree__V1__MigrationStatusRequest request = DECREE__V1__MIGRATION_STATUS_REQUEST__INIT;

    request.linearizable = true;
    return ask(run, &request.base);
}

static int fail_call(const struct run *run, enum grpc_status code)
{
    if (code != GRPC_UNIMPLEMENTED)
        return client_failure(run->client, code);
    return command_fail(
        EXIT_FAILED,
        "decree migrate: %s cannot migrate; --endpoints must name decree, and --from etcd. The members need the part 'migration'\n",
        client_endpoint(run->client));
}

static int show(const struct run *run)
{
    if (run->arguments.client.format == OUTPUT_JSON)
        migrate_print_json(run->report);
    else
        migrate_print_status(run->report, true);
    return output_finish();
}

/* Prints the status, then `text` as an error, and returns EXIT_FAILED. If `text` is
 * report->failure, the status in text form leaves that field out, so that it is not printed
 * twice. */
static int refuse(const struct run *run, const char *text)
{
    Decree__V1__MigrationReport report = *run->report;
    char none[] = "";

    report.failure = text == report.failure ? none : report.failure;
    if (run->arguments.client.format == OUTPUT_JSON)
        migrate_print_json(run->report);
    else
        migrate_print_status(&report, false);
    (void)output_finish();
    migrate_print_line(stderr, "decree migrate: ", text);
    return EXIT_FAILED;
}

/* ---- the checks ---- */

static void print_finding(void *, enum finding_kind kind, const char *text)
{
    migrate_print_line(stderr,
                       kind == FINDING_OBSTACLE  ? "obstacle: "
                       : kind == FINDING_WARNING ? "warning: "
                                                 : "",
                       text);
}

static Decree__V1__MigrationReport *ask_member(const struct run *run,
                                               const Decree__V1__MemberReport *member)
{
    Decree__V1__MigrationStatusRequest request = DECREE__V1__MIGRATION_STATUS_REQUEST__INIT;
    struct client_settings settings = run->arguments.client;
    ProtobufCMessage *report = NULL;
    struct client *client = NULL;

    settings.chosen = member->n_client_urls > 0
                          ? client_choose_url(&settings, member->client_urls, member->n_client_urls)
                          : NULL;
    if (settings.chosen != NULL && client_connect(&settings, &client) == EXIT_OK)
        (void)client_request_by(client, CALLS, &request.base, &report);
    client_free(client);
    if (report == NULL || ((Decree__V1__MigrationReport *)report)->room == NULL) {
        migrate_print_line(stderr, "warning: the limits of this member of decree are unknown: ",
                           member_label(member));
        remote_free(report);
        return NULL;
    }
    return (Decree__V1__MigrationReport *)report;
}

static int run_checks(struct run *run, struct migration_check *check)
{
    const struct remote *remote = &run->remote;

    if (!migration_check_run(check)) {
        migrate_print_line(stderr, "decree migrate: cannot ask etcd: ", remote->text);
        if (remote_says(remote, "user name") || remote_says(remote, "permission denied") ||
            remote_says(remote, "authentication"))
            fprintf(stderr,
                    "A migration needs a user of etcd with the role root; see --etcd-user.\n");
        else if (remote_says(remote, "certificate") || remote_says(remote, "TLS"))
            fprintf(stderr, "See --etcd-cacert, --etcd-cert and --etcd-key.\n");
        else if (remote_says(remote, "has closed the connection"))
            fprintf(stderr, "If etcd has TLS, its URLs begin with https://.\n");
        return remote->status == GRPC_UNAVAILABLE || remote->status == GRPC_DEADLINE_EXCEEDED
                   ? EXIT_UNAVAILABLE
                   : EXIT_FAILED;
    }
    if (check->obstacles > 0 && !run->arguments.is_forced)
        return command_fail(EXIT_FAILED,
                            "decree migrate: etcd does not fit; nothing was changed\n");
    if (check->obstacles == 0)
        fprintf(stderr, "etcd fits into decree\n");
    return EXIT_OK;
}

static int check_etcd(struct run *run)
{
    struct checked_member members[ENDPOINTS_MAX] = {{"decree", run->report->room}};
    Decree__V1__MigrationReport *reports[ENDPOINTS_MAX];
    struct migration_check check = {.remote = &run->remote,
                                    .members = members,
                                    .must_be_empty = is_in(run, "none"),
                                    .compares_keys = run->arguments.only_checks,
                                    .found = print_finding};
    Decree__V1__MembersReport *roster;
    enum grpc_status code = client_members_status(run->client, false, &roster);
    size_t count = 0;
    int status;

    if (code != GRPC_OK)
        return fail_call(run, code);
    for (size_t i = 0; i < roster->n_members && count < ENDPOINTS_MAX; i++) {
        reports[count] = ask_member(run, roster->members[i]);
        if (reports[count] == NULL)
            continue;
        members[count] = (struct checked_member){member_label(roster->members[i]),
                                                 reports[count]->room};
        count++;
    }
    check.member_count = count > 0 ? count : 1;
    status = run_checks(run, &check);
    for (size_t i = 0; i < count; i++)
        remote_free(reports[i]);
    report_free(roster);
    return status;
}

/* ---- orders ---- */

static void print_progress(struct run *run)
{
    char line[MIGRATE_LINE_BYTES];
    size_t activity;

    migrate_describe_progress(run->report, line);
    activity = strcspn(line, ":");
    /* Do not print the same line twice. The previous line without its error (the part from ';'
     * on) also counts as the same. Otherwise the two forms would alternate during retries. */
    if (strncmp(line, run->line, strlen(line)) == 0 &&
        (run->line[strlen(line)] == '\0' || run->line[strlen(line)] == ';'))
        return;
    if ((strncmp(line, run->line, activity + 1) == 0 && now_ms() < run->line_ms + LINE_MS))
        return;
    memcpy(run->line, line, sizeof(line));
    run->line_ms = now_ms();
    migrate_print_line(stderr, "", line);
}

/* Sends the operator's order to the cluster, or asks for the status if `order` is NULL. Retries
 * after a failure, because members may die and elect a new leader meanwhile. */
static int ask_patiently(struct run *run, const ProtobufCMessage *order)
{
    uint64_t began_ms = now_ms();

    for (bool is_first = true;; is_first = false, uv_sleep(4 * POLL_MS)) {
        enum grpc_status code = order != NULL ? ask(run, order) : ask_status(run);

        if (code == GRPC_FAILED_PRECONDITION && order != NULL &&
            strstr(client_error_text(run->client), "phase") != NULL)
            return ask_patiently(run, NULL); /* The caller reports the wrong phase. */
        if (code == GRPC_OK)
            return EXIT_OK;
        if ((code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED) ||
            now_ms() - began_ms > LOST_MS) {
            fprintf(
                stderr,
                "decree migrate: the members go on without this command; run it again to see the end\n");
            return fail_call(run, code);
        }
        if (is_first)
            migrate_print_line(stderr, "waiting for decree: ", client_error_text(run->client));
    }
}

static const char
    *interrupt_text; /* It is made beforehand, because a signal handler cannot allocate. */

static void on_interrupt(int number)
{
    if (interrupt_text != nullptr)
        (void)!write(STDERR_FILENO, interrupt_text, strlen(interrupt_text));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static int give_order(struct run *run, Decree__V1__MigrationOrder__Kind kind)
{
    Decree__V1__MigrationOrder order = DECREE__V1__MIGRATION_ORDER__INIT;

    order.kind = kind;
    order.source = kind == DECREE__V1__MIGRATION_ORDER__KIND__CUT_OVER ? NULL : run->remote.source;
    order.cluster_id = run->remote.cluster_id;
    order.pause_ms = run->arguments.pause_ms;
    order.quiet_ms = run->arguments.quiet_ms;
    order.ignore_clients = run->arguments.ignores_clients;
    order.force = run->arguments.is_forced;
    if (kind != DECREE__V1__MIGRATION_ORDER__KIND__CANCEL &&
        kind != DECREE__V1__MIGRATION_ORDER__KIND__FINISH &&
        kind != DECREE__V1__MIGRATION_ORDER__KIND__ABANDON) {
        if (interrupt_text == nullptr)
            interrupt_text = advice_aimed(
                "\ndecree migrate: the members continue without this command; `decree migrate --cancel` stops them\n");
        (void)signal(SIGINT, on_interrupt);
        (void)signal(SIGTERM, on_interrupt);
    }
    return ask_patiently(run, &order.base);
}

/* Prints the progress while the migration is in one of `phases`, and is_under_way() returns true.
 * is_under_way may be NULL. */
static int await_end(struct run *run, const char *phases,
                     bool (*is_under_way)(const struct run *run))
{
    int status = EXIT_OK;

    while (status == EXIT_OK && is_in(run, phases) && (is_under_way == NULL || is_under_way(run))) {
        print_progress(run);
        uv_sleep(POLL_MS);
        status = ask_patiently(run, NULL);
    }
    return status;
}

/* Waits briefly until the report shows how long clients were paused. The leader records that only
 * after the pause. */
static void await_count_of_pause(struct run *run)
{
    uint64_t began_ms = now_ms();

    while (is_in(run, "serving passing") && run->report->progress != NULL) {
        const char *activity = run->report->progress->activity;
        uint64_t most_ms = LINE_MS +
                           (strcmp(activity, MOVER_AWAITS_LOGINS) == 0 ? MOVER_LOGINS_MS : 0);

        if (activity[0] == '\0' || now_ms() >= began_ms + most_ms)
            return;
        uv_sleep(POLL_MS);
        (void)ask_status(run);
    }
}

/* Shows the status if the migration is in one of the phases in `goals`, and fails otherwise. */
static int conclude(struct run *run, const char *goals, const char *otherwise)
{
    await_count_of_pause(run);
    if (is_in(run, goals))
        return show(run);
    if (run->report->failure[0] == '\0' || run->report->order == run->failed_order)
        return refuse(run, otherwise);
    return refuse(run, run->report->failure);
}

static bool lacks_proof(const struct run *run)
{
    const Decree__V1__MigrationProgress *progress = run->report->progress;

    return !is_in(run, "following") || progress == NULL || progress->equal_revision == 0 ||
           progress->equal_order != run->report->order;
}

static bool wants_cut_over(const struct run *run)
{
    return run->report->wants_cut_over || is_in(run, "lifting");
}

static int cut_over(struct run *run)
{
    int status = give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__CUT_OVER);

    if (status == EXIT_OK)
        status = await_end(run, "copying following fenced lifting", wants_cut_over);
    return status != EXIT_OK ? status
                             : conclude(run, "serving recalling",
                                        "decree does not follow an etcd; begin with --from");
}

/* Returns true if etcd's addresses all belong to one cluster. Members pass calls on to every address, so writes that reach
 * another cluster would be lost. */
static bool urls_name_one_cluster(struct remote *remote)
{
    uint64_t cluster_id = 0;
    bool are_alike = true;

    for (size_t i = 0; i < remote->url_count; i++) {
        remote->token[0] = '\0';
        remote->cluster_id = 0;
        (void)remote_connect_to(remote, i);
        are_alike &= cluster_id == 0 || remote->cluster_id == 0 || remote->cluster_id == cluster_id;
        cluster_id = cluster_id != 0 ? cluster_id : remote->cluster_id;
    }
    remote->token[0] = '\0';
    remote->is_connected = false;
    remote->at = 0;
    return are_alike;
}

/* Returns true if --from names the etcd of the present migration. If etcd does not answer, the addresses are compared. */
static bool names_known_etcd(struct run *run)
{
    const Decree__V1__MigrationSource *source = run->remote.source;

    if (remote_connect(&run->remote))
        return run->remote.cluster_id == run->report->etcd_cluster_id;
    for (size_t i = 0; i < source->n_urls; i++)
        for (size_t k = 0; k < run->report->n_etcd_urls; k++)
            if (strcmp(source->urls[i], run->report->etcd_urls[k]) == 0)
                return true;
    return false;
}

/* Orders the cluster to follow etcd. The checks of etcd run only for a new migration, or with
 * --check. A migration that is under way may already have made etcd refuse writes, and the checks
 * would report that as an obstacle. */
static int begin_to_follow(struct run *run)
{
    if (!is_in(run, "none passing") && !names_known_etcd(run))
        return refuse(
            run,
            is_in(run, "copying following fenced lifting")
                ? "decree has a migration from another etcd; see --cancel"
                : "decree serves the data of another etcd; a migration needs an empty cluster");
    if (is_in(run, "serving recalling") && !run->arguments.only_checks)
        return EXIT_OK;
    if (is_in(run, "none passing") || run->arguments.only_checks) {
        int status = check_etcd(run);

        if (status != EXIT_OK || run->arguments.only_checks)
            return status;
    }
    if (run->remote.is_connected || is_in(run, "none passing"))
        return give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW);
    migrate_print_line(
        stderr, "warning: the members keep the earlier access to etcd, because this one fails: ",
        run->remote.text);
    return EXIT_OK;
}

static int follow(struct run *run)
{
    int status;

    if (is_in(run, "returning closed opening") && !run->arguments.only_checks)
        return refuse(run, "decree is on the way back to etcd; wait for its end, or see --cancel");
    status = begin_to_follow(run);
    if (status != EXIT_OK || run->arguments.only_checks)
        return status;
    if (is_in(run, "none"))
        return refuse(run, "decree is not empty");
    if (is_in(run, "serving recalling"))
        return show(run);
    if (run->arguments.cuts_over)
        return cut_over(run);
    status = await_end(run, "copying following fenced lifting", lacks_proof);
    return status != EXIT_OK ? status
                             : conclude(run, "following serving", "the migration was called off");
}

static bool owes_renewals(const struct run *run)
{
    return run->report->owes_renewals;
}

static int order_back(struct run *run)
{
    int status = give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__BACK);

    if (status == EXIT_OK && is_in(run, "copying following fenced"))
        return refuse(run, is_in(run, "fenced")
                               ? "a cut-over is under way; wait for its end, or see --cancel"
                               : "etcd still serves; --cancel calls the migration off");
    if (status == EXIT_OK)
        status = await_end(run, "returning closed opening lifting", NULL);
    if (status == EXIT_OK && is_in(run, "recalling") && run->report->failure[0] != '\0')
        advice_print(stderr, "giving up; `decree migrate --status` shows why\n");
    if (status == EXIT_OK)
        status = await_end(run, "recalling", NULL);
    if (status == EXIT_OK)
        status = await_end(run, "passing", owes_renewals);
    return status != EXIT_OK
               ? status
               : conclude(run, "passing",
                          is_in(run, "none") ? "decree knows no etcd; name one with --to"
                                             : "the way back was called off");
}

/* Refuses --back if the old etcd lacks too many revisions. It also refuses if etcd has changes
 * that decree lacks, because the operator may want to look at them before the way back
 * overwrites them. */
static int check_old_etcd(const struct run *run)
{
    const Decree__V1__MigrationProgress *progress = run->report->progress;

    if (!is_in(run, "serving") || run->arguments.to != NULL || run->arguments.is_forced)
        return EXIT_OK;
    if (progress != NULL && progress->stray_revisions > 0)
        return command_fail(EXIT_FAILED,
                            "decree migrate: the old etcd has made %" PRId64
                            " revisions that decree lacks; see --status\n",
                            progress->stray_revisions);
    if (run->report->tail_revisions > REPLAYED_REVISIONS_MAX)
        return command_fail(EXIT_FAILED,
                            "decree migrate: the old etcd lacks %" PRId64
                            " revisions, and a snapshot is faster than "
                            "sending each; --force sends them anyway\n",
                            run->report->tail_revisions);
    return EXIT_OK;
}

static int go_back(struct run *run)
{
    bool is_refused = check_old_etcd(run) != EXIT_OK;
    int status = is_refused ? EXIT_FAILED : order_back(run);

    if (is_refused ||
        (status == EXIT_FAILED && strstr(run->report->failure, MOVER_RESTORE) != NULL))
        migrate_print_new_etcd(run->report, client_endpoint(run->client));
    return status;
}

/* Carries out --cancel, which should leave the clients with the side that served before the
 * move. It fails if the move is already committed, because the other side serves then. */
static int cancel(struct run *run)
{
    bool was_outward = is_in(run, "returning closed opening recalling");
    int status = give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__CANCEL);

    if (status == EXIT_OK)
        status = await_end(run, "lifting recalling opening", NULL);
    if (status != EXIT_OK)
        return status;
    return conclude(run, was_outward ? "serving none" : "passing none",
                    was_outward ? "too late: etcd serves again"
                                : "no move is under way, and decree serves; see --back");
}

static int finish(struct run *run)
{
    const Decree__V1__MigrationProgress *progress = run->report->progress;
    int status;

    if (is_in(run, "serving") && progress != NULL && progress->stray_revisions > 0)
        fprintf(stderr,
                "warning: the old etcd has made %" PRId64
                " revisions that decree lacks, from %" PRId64
                " on; keep its folders until you have looked at them\n",
                progress->stray_revisions, progress->fenced_revision + 1);
    status = give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__FINISH);
    return status != EXIT_OK
               ? status
               : conclude(
                     run, "none",
                     is_in(run, "returning closed")
                         ? "decree is on the way back to etcd; wait for its end, or see --cancel"
                         : "only a migration after which decree serves can be finished");
}

/* ---- --without: etcd or decree is lost ---- */

/* Returns EXIT_OK once decree has failed to reach etcd for AWAY_MS without a break. Fails if decree
 * still reaches etcd after TROUBLE_MS. */
static int check_etcd_is_lost(struct run *run)
{
    uint64_t until_ms = now_ms() + TROUBLE_MS, reached_ms = now_ms();
    int status = EXIT_OK;

    while (status == EXIT_OK) {
        if (!migrate_etcd_is_away(run->report))
            reached_ms = now_ms();
        else if (now_ms() - reached_ms >= AWAY_MS)
            break;
        if (reached_ms > until_ms)
            return refuse(
                run,
                "decree still reaches etcd; see --cut-over and --cancel, or insist with --force");
        uv_sleep(POLL_MS);
        status = ask_patiently(run, NULL);
    }
    return status;
}

static int serve_without_etcd(struct run *run)
{
    bool had_all = is_in(run, "none serving returning closed recalling");
    int status = had_all || run->arguments.is_forced ? EXIT_OK : check_etcd_is_lost(run);

    if (status == EXIT_OK)
        status = give_order(run, DECREE__V1__MIGRATION_ORDER__KIND__ABANDON);
    if (status != EXIT_OK)
        return status;
    if (!is_in(run, "serving none"))
        return command_fail(
            EXIT_FAILED, "decree migrate: nobody serves: %s\n",
            run->report->has_whole_store
                ? "decree has only a part of etcd's last revision; --force accepts that"
                : "decree has no whole copy of etcd; restore a backup of etcd with `decree snapshot restore`");
    if (!had_all)
        fprintf(stderr,
                "warning: decree has etcd's writes up to revision %" PRId64
                ". Later ones are lost. The revision leaps, and watches end as compacted\n",
                run->report->revision);
    return show(run);
}

/* Checks that the cluster of decree is really lost, and fails otherwise. If the operator's login
 * is refused, the cluster is still there. If a cluster answers that has never had a migration,
 * it is a new one at the old addresses, and the old one counts as lost. */
static int check_decree_is_lost(struct run *run)
{
    enum grpc_status code = ask_status(run);

    if (code == GRPC_INVALID_ARGUMENT || code == GRPC_PERMISSION_DENIED ||
        code == GRPC_UNAUTHENTICATED) {
        migrate_print_line(stderr, "decree migrate: decree answers, and may serve; see --user: ",
                           client_error_text(run->client));
        return EXIT_FAILED;
    }
    if (code != GRPC_OK || run->report->attempt == 0 || is_in(run, "passing lifting"))
        return EXIT_OK;
    return refuse(run, is_in(run, "none")
                           ? "decree answers, so both sides would serve; see --back"
                           : "decree answers, and would fence etcd again; see --cancel and --back");
}

static int serve_without_decree(struct run *run)
{
    struct etcd_rescue rescue;
    bool is_fenced = false, is_reached;

    if (!run->arguments.is_forced && check_decree_is_lost(run) != EXIT_OK)
        return EXIT_FAILED;
    is_reached = run->arguments.reuses_revisions ||
                 etcd_rescue_finds_fence(&run->remote, &is_fenced);
    if (is_fenced)
        return command_fail(
            EXIT_FAILED,
            "decree migrate: etcd stays fenced, because it would give out again the revisions that decree may have used.\n"
            "A client that has seen those could skip writes, or overwrite a value that it never saw. Stop all clients, repeat\n"
            "this with --reuse-revisions, and start them without their caches.\n");
    if (!is_reached || !etcd_rescue_run(&run->remote, &rescue)) {
        migrate_print_line(stderr, "decree migrate: etcd may still be fenced: ", run->remote.text);
        fprintf(stderr,
                "Give the --etcd-user, --etcd-cert and --etcd-key that the migration had.\n");
        return run->remote.status == GRPC_UNAVAILABLE ? EXIT_UNAVAILABLE : EXIT_FAILED;
    }
    if (rescue.lacks_record)
        fprintf(
            stderr,
            "warning: if decree 0.3.0 has locked etcd, its users lack their roles; see `etcdctl user get`\n");
    if (rescue.has_other_alarm)
        return command_fail(
            EXIT_FAILED,
            "decree migrate: nobody serves: the fence is gone, but etcd has an alarm of its "
            "own; see `etcdctl alarm list`\n");
    if (run->arguments.client.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_text(&json, "serves", "etcd");
        json_put_signed(&json, "revision", rescue.revision);
        json_put_bool(&json, "was_fenced", rescue.was_fenced);
        json_line_end_object(&json);
    } else {
        printf(
            "etcd serves, at revision %" PRId64
            ".\n%s If decree has served, its writes since the cut-over are lost,\nexcept those that --back has already sent to etcd.\n"
            "Point all clients at etcd. Never start decree on its old folders, "
            "because it would fence etcd again.\n",
            rescue.revision, rescue.was_fenced ? "It was fenced." : "It had no fence.");
    }
    return output_finish();
}

static int keep_showing(struct run *run)
{
    int status = EXIT_OK;

    command_end_on_signal();
    while (status == EXIT_OK) {
        uv_sleep(LINE_MS);
        status = ask_patiently(run, NULL);
        migrate_describe_progress(run->report, run->line);
        if (run->arguments.client.format == OUTPUT_JSON)
            migrate_print_json(run->report);
        else
            migrate_print_line(stdout, "", run->line);
        status = status == EXIT_OK ? output_finish() : status;
    }
    return status;
}

/* A cluster that has just been started does not know the releases of its members yet. This waits a
 * while for that, so that the checks do not report it as an obstacle. */
static enum grpc_status await_members(struct run *run)
{
    enum grpc_status code = GRPC_OK;

    for (unsigned waited_ms = 0; code == GRPC_OK && waited_ms < STARTING_MS; waited_ms += POLL_MS) {
        if (run->report->room == NULL || run->report->room->all_can_migrate || !is_in(run, "none"))
            break;
        if (waited_ms == LINE_MS)
            fprintf(stderr, "waiting for all members of decree to report their releases\n");
        uv_sleep(POLL_MS);
        code = ask_status(run);
    }
    return code;
}

static int carry_out(struct run *run)
{
    const struct migrate_arguments *arguments = &run->arguments;
    enum grpc_status code = ask_status(run);

    if (code == GRPC_OK && (arguments->from != NULL || arguments->to != NULL))
        code = await_members(run);
    if (code == GRPC_OK && (run->report->room == NULL || run->report->phase[0] == '\0'))
        code = GRPC_UNIMPLEMENTED;
    if (code != GRPC_OK)
        return fail_call(run, code);
    run->failed_order = run->report->failure[0] != '\0' ? run->report->order : 0;
    /* Check that all addresses belong to one etcd. A new migration skips this, because check_etcd()
     * does it. */
    if (run->remote.url_count > 1 && (arguments->to != NULL || !is_in(run, "none passing")) &&
        !urls_name_one_cluster(&run->remote))
        return refuse(run, "the addresses of etcd belong to different clusters");
    if (arguments->lost_side != NULL)
        return serve_without_etcd(run);
    if (arguments->from != NULL)
        return follow(run);
    return arguments->cuts_over   ? cut_over(run)
           : arguments->goes_back ? go_back(run)
           : arguments->cancels   ? cancel(run)
           : arguments->finishes  ? finish(run)
                                  : show(run);
}

int cmd_migrate(int argc, char **argv)
{
    static struct run run;
    Decree__V1__MigrationSource *source = NULL;
    struct etcd_link *link;
    int status = EXIT_OK;

    migrate_arguments_parse(argc, argv, &run.arguments);
    link = etcd_link_new(".");
    if (link == NULL)
        return command_fail(EXIT_FAILED, "decree migrate: out of memory\n");
    run.remote.link = etcd_link_port(link);
    if (run.arguments.from != NULL || run.arguments.to != NULL)
        status = migrate_arguments_source(&run.arguments, &source);
    remote_set_source(&run.remote, source);
    if (status == EXIT_OK)
        status = client_connect(&run.arguments.client, &run.client);
    if (status == EXIT_OK)
        status = run.arguments.lost_side != NULL && run.arguments.from != NULL
                     ? serve_without_decree(&run)
                     : carry_out(&run);
    if (status == EXIT_OK && run.arguments.follows)
        status = keep_showing(&run);
    etcd_link_free(link);
    remote_set_source(&run.remote, NULL);
    remote_free(run.report);
    client_free(run.client);
    return status;
}
