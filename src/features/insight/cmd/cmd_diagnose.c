/* SPDX-License-Identifier: MIT */
/* cmd_diagnose.c -- decree diagnose: asks all members, and prints what is wrong with the cluster. */
#include <poll.h>

#include <uv.h>

#include "command_line.h"
#include "insight_calls.h"
#include "insight_command_rows.h"
#include "judgement_print.h"
#include "message_json.h"
#include "output_finish.h"
#include "screen.h"
#include "table.h"

/* The command probes each member for this long, with a pause between the probes. */
#define PROBE_NS UINT64_C(700000000)
#define PROBE_PAUSE_MS 150

struct diagnose_arguments {
    /* This field must be first; see command_line_default(). */
    struct status_poll_settings status_poll;
    bool skips_probe;
};

static const char diagnose_doc[] =
    "Asks all members what is wrong, and prints that in sentences: how many more failures the cluster survives, "
    "members that are down, links that are cut or flap, slow or full disks, certificates that end, calls that fail, greedy "
    "clients, keys that grow, forgotten leases, watchers that lag, alarms, clocks and settings that differ, and each warning "
    "that a member keeps logging. It needs no quorum.\v"
    "Examples:\n"
    "  decree diagnose\n"
    "  decree diagnose --endpoints 10.0.0.1:2379,10.0.0.2:2379 --user root\n"
    "  decree diagnose --json --no-probe\n"
    "\n"
    "An idle cluster cannot be judged. So for a second, the command sends requests that pass through the log and change "
    "nothing. With authentication on, findings about clients and keys need root, and a caller without a user sees ids "
    "in place of names.\n"
    "\n"
    "Exit status: 0 nothing is wrong, or there are only notes; 1 a warning or worse, or the members refused; 64 wrong "
    "command line; 69 no member answered.";

static const struct argp_option diagnose_options[] = {
    {"no-probe", FIELD_KEY(diagnose_arguments, skips_probe), 0, 0,
     "Only read, and do not make the members write", 1},
    {0},
};

static error_t diagnose_parse_option(int key, char *argument, struct argp_state *state)
{
    return command_line_default(diagnose_options, key, argument, state);
}

/* Sends one command through the log, to test that the cluster decides it. */
static enum grpc_status probe_once(struct client *client)
{
    Decree__V1__ProbeRequest probe = DECREE__V1__PROBE_REQUEST__INIT;
    ProtobufCMessage *response = NULL;
    enum grpc_status code = insight_ask(client, &probe.base, &response);

    protobuf_c_message_free_unpacked(response, NULL);
    return code;
}

/* Probes one member for PROBE_NS. All members are probed, because each has its own connection to
 * the leader. */
static void *probe_member(void *argument)
{
    const struct polled_member *member = argument;
    uint64_t until_ns = uv_hrtime() + PROBE_NS;

    if (member->diagnosis == NULL || member->diagnosis->leader_id == 0)
        return NULL;
    while (probe_once(member->client) == GRPC_OK && uv_hrtime() < until_ns)
        (void)poll(NULL, 0, PROBE_PAUSE_MS);
    return NULL;
}

static void add_member_row(struct table *table, const struct status_poll *status_poll,
                           const struct judgement *judgement, size_t place)
{
    const Decree__V1__Diagnosis *best = judgement->best, *own = NULL;
    const Decree__V1__MemberView *view = best->members[place];

    for (size_t i = 0; i < status_poll->count && own == NULL; i++)
        own = polled_member_is(&status_poll->members[i], best, view->id)
                  ? status_poll->members[i].diagnosis
                  : NULL;
    table_add(table, "%s", view->name);
    table_add(table, "%s",
              ((judgement->cut_off | ~judgement->alive) >> place & 1) != 0
                  ? judgement_absence(judgement, place)
              : view->id == best->leader_id ? "leader"
              : view->is_voter              ? "voter"
                                            : "learner");
    table_add(table, "%s", own != NULL ? own->version : "-");
    table_add(table, "%s",
              own != NULL ? shown_time((own->now_at_ms - own->started_at_ms) * 1000).text : "-");
    table_add(table, "%s", own != NULL && own->syncs > 0 ? shown_time(own->sync_us).text : "-");
    table_add(table, "%s", view->round_trip_us > 0 ? shown_time(view->round_trip_us).text : "-");
    table_add(table, "%s", own != NULL ? shown_size(own->store_bytes).text : "-");
}

static int diagnose_print(const struct status_poll *status_poll, const struct judgement *judgement)
{
    static const char *const heads[] = {"MEMBER", "STATE",      "DECREE", "UP",
                                        "SYNC",   "ROUND TRIP", "STORE"};
    const Decree__V1__Diagnosis *best = judgement->best;
    struct table table;

    judgement_print_margin(judgement, stdout, screen_size().columns);
    judgement_print_findings(judgement, stdout,
                             (struct findings_style){screen_size().columns, 0, true, true});
    if (!judgement_is_grave(judgement))
        puts(judgement->count == 0
                 ? "The members that answered have found nothing wrong."
                 : "Apart from these notes, the members that answered have found nothing wrong.");
    status_poll_print_errors(status_poll, stdout, screen_size().columns);
    if (strcmp(best->audience, "root") != 0)
        puts(
            strcmp(best->audience, "user") == 0
                ? "Clients and keys were not examined, because that needs root and a quorum."
                : "Only the endpoints were asked, and not about clients or keys. Add --user root.");
    putchar('\n');
    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < best->n_members && i < MARGIN_MEMBERS_MAX; i++)
        add_member_row(&table, status_poll, judgement, i);
    return table_print_columns(&table, stdout, "lllrrrr");
}

static void diagnose_print_json(const struct status_poll *status_poll,
                                const struct judgement *judgement)
{
    struct json_writer json = json_line_begin_object();

    judgement_put_json(&json, judgement);
    json_begin_array(&json, "members");
    for (size_t i = 0; i < status_poll->count; i++) {
        status_poll_begin_json(&json, &status_poll->members[i]);
        if (status_poll->members[i].diagnosis != NULL)
            message_json_put(&json, "diagnosis", &status_poll->members[i].diagnosis->base);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_line_end_object(&json);
}

static bool status_poll_has_leader(const struct status_poll *status_poll)
{
    for (size_t i = 0; i < status_poll->count; i++)
        if (status_poll->members[i].diagnosis != NULL &&
            status_poll->members[i].diagnosis->leader_id != 0)
            return true;
    return false;
}

static int diagnose_run(struct status_poll *status_poll, bool skips_probe)
{
    static struct judgement judgement;
    int status = status_poll_ask(status_poll, NULL);

    if (status == EXIT_OK && !skips_probe && status_poll_has_leader(status_poll)) {
        status_poll_each(status_poll, 0, probe_member);
        status = status_poll_ask(status_poll, NULL);
    }
    if (status == EXIT_OK)
        status = status_poll_check(status_poll);
    if (status != EXIT_OK)
        return status;
    status_poll_judge(status_poll, &judgement);
    if (status_poll->settings.client.format == OUTPUT_JSON)
        diagnose_print_json(status_poll, &judgement);
    else
        status = diagnose_print(status_poll, &judgement);
    return status != EXIT_OK || judgement_is_grave(&judgement) ? EXIT_FAILED : output_finish();
}

int cmd_diagnose(int argc, char **argv)
{
    static const struct argp argp = {.options = diagnose_options,
                                     .parser = diagnose_parse_option,
                                     .doc = diagnose_doc,
                                     .children = status_poll_options};
    struct diagnose_arguments arguments = {.status_poll.client.native = true};
    struct status_poll *status_poll = NULL;
    int status;

    command_line_parse(&argp, "decree diagnose", argc, argv, &arguments);
    if (arguments.status_poll.client.folder != nullptr)
        return command_fail(
            EXIT_USAGE,
            "decree diagnose: this examines servers, and does not apply to an embedded member; "
            "`decree status` and `decree member status` show its problems\n");
    status = status_poll_open(&status_poll, &arguments.status_poll);
    if (status == EXIT_OK)
        status = diagnose_run(status_poll, arguments.skips_probe);
    status_poll_free(status_poll);
    return status;
}
