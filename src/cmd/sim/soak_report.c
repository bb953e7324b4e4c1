/* SPDX-License-Identifier: MIT */
/* soak_report.c -- prints the output of `decree sim --forever`; see soak_report.h. */
#include "soak_report.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <jansson.h>

#include <decree/version.h>

#define TERMINAL_EVERY_NS (250 * SIM_MILLISECOND)
#define LINES_EVERY_NS_MAX (300 * SIM_SECOND)
#define UNKEPT_PRINTED_MAX 100u
#define LINE_BYTES 400u
#define TIME_BYTES 32u

void soak_report_begin(struct soak_report *report, const struct soak_plan *plan, bool json)
{
    const char *terminal = getenv("TERM");

    *report = (struct soak_report){.plan = plan, .json = json, .covered_end = plan->first};
    report->is_terminal = isatty(STDERR_FILENO) &&
                          (terminal == NULL || strcmp(terminal, "dumb") != 0);
    report->progress_at_ns = report->is_terminal ? 0 : SIM_SECOND;
    (void)fprintf(stderr,
                  "soak: seeds from %" PRIu64 ", %u job%s; findings go to %s; Ctrl-C ends it\n",
                  plan->first, plan->jobs, plan->jobs == 1 ? "" : "s", plan->folder);
}

static const char *report_time(char text[TIME_BYTES], double seconds)
{
    uint64_t whole = (uint64_t)(seconds < 1e15 ? seconds + 0.5 : 1e15);

    (void)snprintf(text, TIME_BYTES, "%" PRIu64 ":%02u:%02u", whole / 3600,
                   (unsigned)(whole / 60 % 60), (unsigned)(whole % 60));
    return text;
}

static double report_seconds(const struct soak_report *report)
{
    return (double)report->passed_ns / 1e9;
}

static uint64_t report_runs(const struct soak_report *report)
{
    uint64_t runs = 0;

    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++)
        runs += report->runs[kind];
    return runs;
}

static double report_rate(const struct soak_report *report)
{
    return report->passed_ns == 0 ? 0 : (double)report_runs(report) / report_seconds(report);
}

/* Estimates the seconds until the soak ends. Returns a negative number if that is unknown. */
static double report_seconds_left(const struct soak_report *report)
{
    const struct soak_plan *plan = report->plan;
    double by_seeds = -1, by_time = (double)plan->duration_ns / 1e9 - report_seconds(report);

    if (plan->last != SOAK_SEED_MAX && report->covered_end > plan->first)
        by_seeds = report_seconds(report) * (double)(plan->last + 1 - report->covered_end) /
                   (double)(report->covered_end - plan->first);
    if (plan->duration_ns == 0 || (by_seeds >= 0 && by_seeds < by_time))
        return by_seeds;
    return by_time > 0 ? by_time : 0;
}

/* Writes the line of progress. The most important figures come first, because a narrow terminal
 * cuts the line. */
static void report_write_progress(const struct soak_report *report, char line[LINE_BYTES])
{
    double left = report_seconds_left(report);
    char passed[TIME_BYTES], rest[TIME_BYTES];
    int used = snprintf(line, LINE_BYTES, "%s%s%s%s, %" PRIu64 " found, %.0f runs/s",
                        report_time(passed, report_seconds(report)), left < 0 ? "" : ", ",
                        left < 0 ? "" : report_time(rest, left), left < 0 ? "" : " left",
                        report->findings, report_rate(report));

    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++)
        if (soak_plan_step(report->plan, kind) != 0)
            used += snprintf(line + used, LINE_BYTES - (size_t)used, ", %s %" PRIu64,
                             soak_kind_name(kind), report->runs[kind]);
    assert(used > 0 && (size_t)used < LINE_BYTES);
}

void soak_report_progress(struct soak_report *report)
{
    struct winsize window = {.ws_col = 0};
    uint64_t passed_ns = report->passed_ns;
    char line[LINE_BYTES];

    if (passed_ns < report->progress_at_ns)
        return;
    report_write_progress(report, line);
    if (!report->is_terminal) {
        (void)fprintf(stderr, "%s; next seed %" PRIu64 "\n", line, report->covered_end);
        report->progress_at_ns = passed_ns +
                                 (passed_ns < LINES_EVERY_NS_MAX ? passed_ns : LINES_EVERY_NS_MAX);
        return;
    }
    (void)ioctl(STDERR_FILENO, TIOCGWINSZ, &window);
    (void)fprintf(stderr, "\r%.*s\033[K", window.ws_col > 1 ? window.ws_col - 1 : 79, line);
    report->has_open_line = true;
    report->progress_at_ns = passed_ns + TERMINAL_EVERY_NS;
}

void soak_report_clear(struct soak_report *report)
{
    if (report->has_open_line)
        (void)fputs("\r\033[K", stderr);
    report->has_open_line = false;
}

static void report_print_json(json_t *object)
{
    (void)json_dumpf(object, stdout, JSON_COMPACT);
    printf("\n");
    json_decref(object);
}

static void report_print_finding(const struct finding *finding, const char *path,
                                 const char *problem)
{
    printf("FAILED seed %" PRIu64 "\n  checker:  %s\n  because:  %s\n", finding->seed,
           finding->checker, finding->because);
    printf("  replay:   decree sim %s --trace\n", finding->options);
    if (problem == NULL)
        printf("  kept in:  %s\n", path);
    else
        printf("  not kept: %s\n", problem);
}

void soak_report_finding(struct soak_report *report, const struct finding *finding,
                         const char *path, const char *problem)
{
    report->findings++;
    report->kept += problem == NULL;
    if (problem != NULL && report->findings - report->kept > UNKEPT_PRINTED_MAX)
        return;
    soak_report_clear(report);
    if (report->json) /* a path that is not UTF-8 is left out */
        report_print_json(json_pack("{s:s, s:I, s:s, s:s, s:s, s:o*, s:s*}", "event", "finding",
                                    "seed", (json_int_t)finding->seed, "options", finding->options,
                                    "checker", finding->checker, "text", finding->because, "file",
                                    problem == NULL ? json_string(path) : NULL, "not_kept",
                                    problem));
    else
        report_print_finding(finding, path, problem);
    (void)fflush(stdout);
}

static const char *report_end_name(enum soak_end end)
{
    static const char *const names[] = {[SOAK_END_SEEDS] = "seeds",
                                        [SOAK_END_TIME] = "time",
                                        [SOAK_END_SIGNAL] = "signal",
                                        [SOAK_END_ERROR] = "error"};

    assert(end >= SOAK_END_SEEDS && end <= SOAK_END_ERROR);
    return names[end];
}

static void report_print_summary_json(const struct soak_report *report, enum soak_end end)
{
    json_t *kinds = json_object();

    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++)
        if (soak_plan_step(report->plan, kind) != 0)
            (void)json_object_set_new(kinds, soak_kind_name(kind),
                                      json_pack("{s:I, s:I, s:i}", "runs",
                                                (json_int_t)report->runs[kind], "skipped",
                                                (json_int_t)report->skipped[kind], "step",
                                                (int)soak_plan_step(report->plan, kind)));
    report_print_json(json_pack(
        "{s:s, s:b, s:s, s:s, s:f, s:I, s:I, s:I, s:I, s:I, s:o}", "event", "summary", "ok",
        report->findings == 0 && end != SOAK_END_ERROR, "ended_by", report_end_name(end), "version",
        DECREE_VERSION_STRING, "seconds", report_seconds(report), "runs",
        (json_int_t)report_runs(report), "findings", (json_int_t)report->findings, "kept",
        (json_int_t)report->kept, "first_seed", (json_int_t)report->plan->first, "next_seed",
        (json_int_t)report->covered_end, "kinds", kinds));
}

static void report_print_kind(const struct soak_report *report, unsigned kind)
{
    uint64_t step = soak_plan_step(report->plan, kind);
    uint64_t first = (report->plan->first + step - 1) / step * step;

    printf("  %-10s %" PRIu64 " run%s", soak_kind_name(kind), report->runs[kind],
           report->runs[kind] == 1 ? "" : "s");
    if (first < report->covered_end)
        printf(", seeds %" PRIu64 "..%" PRIu64, first, (report->covered_end - 1) / step * step);
    if (first < report->covered_end && step > 1)
        printf(" in steps of %" PRIu64, step);
    if (report->skipped[kind] > 0)
        printf(", without %" PRIu64 " that contradict the knobs", report->skipped[kind]);
    printf("\n");
}

static void report_print_summary(const struct soak_report *report, enum soak_end end)
{
    char passed[TIME_BYTES];

    printf("%s: %" PRIu64 " run%s in %s, %.1f per second, %" PRIu64 " finding%s",
           report->findings == 0 && end != SOAK_END_ERROR ? "ok" : "FAILED", report_runs(report),
           report_runs(report) == 1 ? "" : "s", report_time(passed, report_seconds(report)),
           report_rate(report), report->findings, report->findings == 1 ? "" : "s");
    if (report->findings > 0)
        printf(", %" PRIu64 " kept in %s", report->kept, report->plan->folder);
    printf("\n");
    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++)
        if (soak_plan_step(report->plan, kind) != 0)
            report_print_kind(report, kind);
    if (report->plan->last == SOAK_SEED_MAX || report->covered_end > report->plan->last)
        printf("To continue, give --seed %" PRIu64 "\n", report->covered_end);
    else
        printf("To continue, give --seeds %" PRIu64 "..%" PRIu64 "\n", report->covered_end,
               report->plan->last);
}

void soak_report_end(struct soak_report *report, enum soak_end end)
{
    soak_report_clear(report);
    if (report->json)
        report_print_summary_json(report, end);
    else
        report_print_summary(report, end);
}
