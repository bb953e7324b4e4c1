/* SPDX-License-Identifier: MIT */
/* cmd_sim.c -- decree sim: simulates whole clusters, from seeds or scenarios. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include <jansson.h>

#include <decree/error.h>
#include <decree/version.h>

#include "command_feature.h"
#include "commands.h"
#include "sentence.h"
#include "sim_arguments.h"
#include "sim_etcd.h"
#include "sim_proto_wire.h"
#include "soak.h"
#include "soak_worker.h"
#include "thread_util.h"

#define PROGRESS_EVERY_S 0.2
#define SIM_COMMAND "decree sim "

struct sim_totals {
    uint64_t runs, failures, events, operations, acknowledged, slots, crashes, leaders, virtual_ns,
        digest;
    /* These figures are counted in runs with registers. */
    uint64_t versions, ballots, longest_wait_ns, longest_gap_ns, retry_ns;
    struct sim_member_counts members;
    struct verdict verdict; /* the verdict of the last run */
    double begun_s, shown_s;
};

/* This command replays the current run. The signal handler reads it too. */
static char replay[sizeof(SIM_COMMAND) + SIM_CHOICE_TEXT_BYTES] = SIM_COMMAND;
static char *const replay_options = replay + sizeof(SIM_COMMAND) - 1;
static bool opens_in_lab;
/* With --json, this is the beginning of the JSON object that the signal handler prints after a
 * crash. The checker's name follows it. It is empty without --json. */
static char fatal_json[160];
static const struct sim_arguments *running_arguments;
static const struct sim_svg *running_svg; /* NULL between runs, and without --svg */

static double now_s(void)
{
    return (double)thread_now_ns() / 1e9;
}

static int sim_list(void)
{
    for (const struct sim_scenario *scenario = sim_scenarios(); scenario->name != NULL; scenario++)
        printf("%-22s %s\n", scenario->name, scenario->text);
    printf("%-22s %s\n", sim_register_scenario()->name, sim_register_scenario()->text);
    return EXIT_OK;
}

static void write_unbuffered(const char *text)
{
    ssize_t ignored = write(STDOUT_FILENO, text, strlen(text));

    (void)ignored;
}

/* Prints the commands that show the run again. */
static void write_commands(void)
{
    write_unbuffered("  replay:   ");
    write_unbuffered(replay);
    write_unbuffered(" --trace\n");
    if (!opens_in_lab)
        return;
    write_unbuffered("  watch:    decree lab ");
    write_unbuffered(replay_options);
    write_unbuffered("\n");
}

static void print_failure(const struct sim_scenario *scenario, uint64_t seed,
                          const struct verdict *verdict)
{
    printf("FAILED seed %" PRIu64 "%s%s\n", seed, scenario != NULL ? ", scenario " : "",
           scenario != NULL ? scenario->name : "");
    printf("  checker:  %s\n", verdict->checker);
    printf("  time:     %.3f ms\n", (double)verdict->at_ns / 1e6);
    printf("  because:  %s\n", verdict->text);
    (void)fflush(stdout);
    write_commands();
}

static void print_failure_json(const struct sim_scenario *scenario, uint64_t seed,
                               const struct verdict *verdict)
{
    json_t *object = json_pack(
        "{s:s*, s:s, s:f, s:s}", "scenario", scenario != NULL ? scenario->name : NULL, "checker",
        verdict->checker, "at_ms", (double)verdict->at_ns / 1e6, "text", verdict->text);

    /* The integers of jansson are signed, so they cannot hold every seed. */
    printf("{\"ok\":false,\"seed\":%" PRIu64 "%s", seed, object != NULL ? "," : "");
    json_dumpf(object, stdout, JSON_COMPACT | JSON_EMBED);
    printf("}\n");
    json_decref(object);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void totals_add(struct sim_totals *totals, const struct sim_result *result)
{
    totals->runs++;
    totals->verdict = result->verdict;
    totals->failures += result->verdict.failed;
    totals->events += result->events;
    totals->operations += result->operations;
    totals->acknowledged += result->acknowledged;
    totals->slots += result->slots;
    totals->crashes += result->crashes;
    totals->members.changes += result->members.changes;
    totals->members.wipes += result->members.wipes;
    totals->members.old_copies += result->members.old_copies;
    totals->members.repairs += result->members.repairs;
    totals->members.renewals += result->members.renewals;
    totals->members.spoiled += result->members.spoiled;
    totals->members.noticed += result->members.noticed;
    totals->members.conceded += result->members.conceded;
    totals->leaders += result->leaders;
    totals->versions += result->versions;
    totals->ballots += result->ballots;
    totals->longest_wait_ns = larger(totals->longest_wait_ns, result->longest_wait_ns);
    totals->longest_gap_ns = larger(totals->longest_gap_ns, result->longest_gap_ns);
    totals->retry_ns = result->retry_ns;
    totals->virtual_ns += result->virtual_ns;
    totals->digest = totals->digest * 31 + result->digest;
}

static void show_progress(struct sim_totals *totals, uint64_t all)
{
    double now = now_s(), passed = now - totals->begun_s, rate = (double)totals->runs / passed;

    if (!isatty(STDERR_FILENO) || all < 2 || now - totals->shown_s < PROGRESS_EVERY_S)
        return;
    totals->shown_s = now;
    fprintf(stderr, "\r%" PRIu64 " of %" PRIu64 " seeds, %.1f per second, %.0f s left   ",
            totals->runs, all, rate, (double)(all - totals->runs) / rate);
}

/* Computes the options of the run, and ends the program if they contradict each other. */
static void choose_options(const struct sim_arguments *arguments,
                           const struct sim_scenario *scenario, uint64_t seed,
                           struct sim_options *ret_options)
{
    struct sim_choice choice = arguments->choice;
    const char *refusal;

    choice.seed = seed;
    choice.scenario = scenario != NULL ? scenario->name : NULL;
    refusal = sim_choice_options(&choice, ret_options);
    if (refusal != NULL) {
        fprintf(stderr, "decree sim: %s (seed %" PRIu64 ")\n", refusal, seed);
        exit(EXIT_USAGE);
    }
    ret_options->wire_ops = &sim_proto_wire;
    sim_choice_print(&choice, replay_options);
    opens_in_lab = ret_options->wire == 0 && !choice.etcd;
}

static void write_drawing(const struct sim_arguments *arguments, const struct sim_svg *svg)
{
    FILE *out = fopen(arguments->svg, "w");

    if (out != NULL)
        sim_svg_draw(svg, out, replay);
    if (out == NULL || fclose(out) != 0) {
        fprintf(stderr, "decree sim: cannot write %s: %s\n", arguments->svg, strerror(errno));
        exit(EXIT_FAILED);
    }
}

/* Handles the signal that arrives when the code under test fails an assertion, crashes, or uses
 * up the CPU time of a replay. It first prints which run has failed, using only
 * async-signal-safe calls. Writing the diagram of --svg is not signal-safe, so that comes last.
 * If it raises another signal, the process ends at once. */
static void on_fatal_signal(int number)
{
    bool is_json = fatal_json[0] != '\0';

    write_unbuffered(is_json ? fatal_json : "FAILED in the code under test\n  checker:  ");
    write_unbuffered(number == SIGABRT   ? FINDING_ASSERTION
                     : number == SIGPROF ? FINDING_HANG
                                         : FINDING_CRASH);
    write_unbuffered(is_json ? "\"}\n" : "\n");
    if (!is_json)
        write_commands();
    if (running_svg != NULL)
        write_drawing(running_arguments, running_svg);
    if (number == SIGPROF)
        _exit(EXIT_FAILED);
    (void)raise(number);
}

static void catch_fatal_signal(int number)
{
    struct sigaction action = {.sa_handler = on_fatal_signal,
                               .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};

    (void)sigaction(number, &action, NULL);
}

static void run_cluster(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                        uint64_t seed, struct sim_result *ret_result)
{
    struct sim_options options;
    struct sim_trace trace;
    struct sim_svg svg;

    choose_options(arguments, scenario, seed, &options);
    sim_trace_init(&trace, stdout, arguments->detail, (unsigned)options.nodes);
    sim_svg_init(&svg, &arguments->window, (unsigned)options.nodes);
    if (arguments->svg != NULL)
        trace.svg = &svg;
    running_arguments = arguments;
    running_svg = trace.svg;
    if (options.etcd)
        sim_etcd_run(&options, &trace, ret_result);
    else
        sim_run(&options, scenario, &trace, ret_result);
    running_svg = NULL;
    running_arguments = NULL;
    if (arguments->svg != NULL)
        write_drawing(arguments, &svg);
    sim_svg_release(&svg);
}

static void run_feature(const struct sim_arguments *arguments, uint64_t seed,
                        struct sim_result *ret_result)
{
    (void)snprintf(replay_options, SIM_CHOICE_TEXT_BYTES, "--%s --seed %" PRIu64,
                   arguments->feature->option, seed);
    arguments->feature->run(seed, stdout, arguments->detail, ret_result);
}

/* Runs one simulation, and adds it to the totals. Returns false if it has failed. */
static bool run_one(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                    uint64_t seed, struct sim_totals *totals)
{
    struct sim_result result;

    if (arguments->json)
        (void)snprintf(fatal_json, sizeof(fatal_json),
                       "{\"ok\":false,\"seed\":%" PRIu64 "%s%.64s%s,\"checker\":\"", seed,
                       scenario != NULL ? ",\"scenario\":\"" : "",
                       scenario != NULL ? scenario->name : "", scenario != NULL ? "\"" : "");
    if (arguments->feature != NULL)
        run_feature(arguments, seed, &result);
    else
        run_cluster(arguments, scenario, seed, &result);
    totals_add(totals, &result);
    if (!result.verdict.failed)
        return true;
    if (arguments->json)
        print_failure_json(scenario, seed, &result.verdict);
    else
        print_failure(scenario, seed, &result.verdict);
    return false;
}

/* Prints the end of the summary line. */
static void print_members_and_digest(const struct sim_totals *totals)
{
    const struct sim_member_counts *counts = &totals->members;

    if (counts->changes + counts->wipes + counts->repairs > 0)
        printf(", %" PRIu64 " changes, %" PRIu64 " wipes, %" PRIu64 " repairs (%" PRIu64
               " by renewal)",
               counts->changes, counts->wipes, counts->repairs, counts->renewals);
    if (counts->old_copies > 0)
        printf(", %" PRIu64 " old copies", counts->old_copies);
    if (counts->spoiled > 0)
        printf(", %" PRIu64 " wrong states (%" PRIu64 " ends for that, %" PRIu64 " by an operator)",
               counts->spoiled, counts->noticed, counts->conceded);
    printf("; digest %016" PRIx64 "\n", totals->digest);
}

static void print_register_totals(const struct sim_arguments *arguments,
                                  const struct sim_totals *totals, double passed)
{
    if (arguments->choice.scenario != NULL)
        printf(
            "longest wait of an operation %.3f ms, longest gap between two answers %.3f ms; the retransmission "
            "interval is %.3f ms\n",
            (double)totals->longest_wait_ns / 1e6, (double)totals->longest_gap_ns / 1e6,
            (double)totals->retry_ns / 1e6);
    printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
           " operations (%" PRIu64 " acknowledged), %" PRIu64 " versions, %" PRIu64
           " crashes, %" PRIu64 " ballots",
           totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
           (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
           totals->acknowledged, totals->versions, totals->crashes, totals->ballots);
    print_members_and_digest(totals);
}

/* Prints the totals of all runs as JSON. With --registers, the figure for slots counts versions,
 * and that for leaders counts ballots. */
static void print_totals_json(const struct sim_arguments *arguments,
                              const struct sim_totals *totals, double passed)
{
    uint64_t slots = arguments->choice.registers ? totals->versions : totals->slots;
    uint64_t leaders = arguments->choice.registers ? totals->ballots : totals->leaders;
    json_t *object = json_pack(
        "{s:b, s:I, s:I, s:f, s:f, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "ok",
        totals->failures == 0, "runs", (json_int_t)totals->runs, "failures",
        (json_int_t)totals->failures, "seconds", passed, "virtual_seconds",
        (double)totals->virtual_ns / 1e9, "events", (json_int_t)totals->events, "operations",
        (json_int_t)totals->operations, "acknowledged", (json_int_t)totals->acknowledged, "slots",
        (json_int_t)slots, "crashes", (json_int_t)totals->crashes, "leaders", (json_int_t)leaders,
        "changes", (json_int_t)totals->members.changes, "wipes", (json_int_t)totals->members.wipes,
        "repairs", (json_int_t)totals->members.repairs);

    json_dumpf(object, stdout, JSON_COMPACT);
    printf("\n");
    json_decref(object);
}

static void print_totals(const struct sim_arguments *arguments, const struct sim_totals *totals)
{
    double passed = now_s() - totals->begun_s;

    if (arguments->json) {
        print_totals_json(arguments, totals, passed);
    } else if (arguments->feature != NULL) {
        printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
               " operations (%" PRIu64 " acknowledged), %" PRIu64 " faults",
               totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
               (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
               totals->acknowledged, totals->crashes);
        print_members_and_digest(totals);
    } else if (arguments->choice.registers) {
        print_register_totals(arguments, totals, passed);
    } else {
        printf("%s: %" PRIu64 " runs in %.1f s: %.0f virtual seconds, %" PRIu64 " events, %" PRIu64
               " operations (%" PRIu64 " acknowledged), %" PRIu64 " slots, %" PRIu64
               " crashes, %" PRIu64 " leaders",
               totals->failures == 0 ? "ok" : "FAILED", totals->runs, passed,
               (double)totals->virtual_ns / 1e9, totals->events, totals->operations,
               totals->acknowledged, totals->slots, totals->crashes, totals->leaders);
        print_members_and_digest(totals);
    }
}

static void run_seeds(const struct sim_arguments *arguments, const struct sim_scenario *scenario,
                      struct sim_totals *totals)
{
    for (uint64_t seed = arguments->first; run_one(arguments, scenario, seed, totals); seed++) {
        show_progress(totals, arguments->last - arguments->first + 1);
        if (seed == arguments->last)
            return;
    }
}

static int sim(const struct sim_arguments *arguments, struct verdict *ret_verdict)
{
    struct sim_totals totals = {.begun_s = now_s()};

    if (arguments->detail != SIM_TRACE_NOTHING)
        setvbuf(stdout, NULL, _IOLBF, 0); /* no output is lost if the code under test aborts */
    catch_fatal_signal(SIGABRT);
    catch_fatal_signal(SIGSEGV);
    if (arguments->choice.scenario == NULL) {
        run_seeds(arguments, NULL, &totals);
    } else if (strcmp(arguments->choice.scenario, "all") != 0) {
        run_seeds(arguments, sim_choice_scenario(&arguments->choice), &totals);
    } else if (arguments->choice.registers) {
        run_seeds(arguments, sim_register_scenario(), &totals);
    } else {
        for (const struct sim_scenario *scenario = sim_scenarios(); scenario->name != NULL;
             scenario++)
            run_seeds(arguments, scenario, &totals);
    }
    if (totals.shown_s > 0)
        fprintf(stderr, "\n");
    print_totals(arguments, &totals);
    *ret_verdict = totals.verdict;
    return fflush(stdout) == 0 && totals.failures == 0 ? EXIT_OK : EXIT_FAILED;
}

static const char *replay_comparison(const struct finding *kept, const struct sim_choice *choice,
                                     const struct verdict *verdict)
{
    struct finding now;

    if (!verdict->failed && strcmp(kept->checker, FINDING_HANG) == 0)
        return "The run passes now. If the soak had a lower --cpu-limit, the run may only be slow.";
    if (!verdict->failed)
        return "The run passes now. Either the fault is fixed, or a change has given the seed another course.";
    finding_init(&now, choice, verdict->checker, verdict->text);
    if (strcmp(now.checker, kept->checker) == 0 && strcmp(now.because, kept->because) == 0)
        return "This is the failure that the file describes.";
    return "This failure differs from the one that the file describes.";
}

static int sim_replay(struct sim_arguments *arguments)
{
    char error_text[SENTENCE_BYTES];
    struct finding finding;
    struct verdict verdict;
    int status, error = finding_read(arguments->replay, error_text, &finding, &arguments->choice);

    if (error != 0) {
        command_error("decree sim: %s\n", error_text);
        return error == DECREE_INVALID ? EX_DATAERR : EX_NOINPUT;
    }
    (void)fprintf(stderr, "Replaying %s\nThe file describes: %s: %s\n", finding.options,
                  finding.checker, finding.because);
    if (strcmp(finding.version, DECREE_VERSION_STRING) != 0)
        (void)fprintf(stderr,
                      "The file is from decree %s, and this is " DECREE_VERSION_STRING
                      ". The seed may give another run here.\n",
                      finding.version);
    arguments->first = arguments->last = finding.seed;
    catch_fatal_signal(SIGPROF);
    soak_limit_cpu(arguments->soak.cpu_limit_ns);
    status = sim(arguments, &verdict);
    soak_limit_cpu(0);
    (void)fprintf(stderr, "%s\n", replay_comparison(&finding, &arguments->choice, &verdict));
    return status;
}

int cmd_sim(int argc, char **argv)
{
    struct sim_arguments arguments;
    struct verdict verdict;

    sim_arguments_parse(&arguments, argc, argv);
    if (arguments.list)
        return sim_list();
    if (arguments.is_soak)
        return soak_run(&arguments.soak, arguments.json);
    return arguments.replay != NULL ? sim_replay(&arguments) : sim(&arguments, &verdict);
}

static const struct subcommand simulator_rows[] = {
    SIMULATOR_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature simulator_program = {.commands = simulator_rows, .after = "demo"};
