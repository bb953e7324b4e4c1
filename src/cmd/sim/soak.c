/* SPDX-License-Identifier: MIT */
/* soak.c -- runs `decree sim --forever`, and reports and keeps its failed runs.
 *
 * The workers get the seeds in order, and one worker makes all runs of a seed. At the end the
 * workers finish their seeds, so the covered seeds are one range without holes.
 */
#include "soak.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include <decree/version.h>

#include "checksum.h"
#include "commands.h"
#include "finding.h"
#include "message_json.h"
#include "soak_plan.h"
#include "soak_worker.h"
#include "thread_util.h"
#include "utf8.h"

#define SOAK_POLL_MS 250
/* After a signal, the current runs get this long to finish. */
#define SOAK_GRACE_NS (2 * SIM_SECOND)

/* ---- the folder of failed runs ---- */

/* This section manages the folder in which `decree sim --forever` keeps its failed runs
 * ("findings"), as GROUP-SEED-HASH.txt.
 *
 * GROUP names the checker or the assertion that has failed. HASH is a hash of the run's options.
 * The number of files is limited for each group, so a frequent failure leaves room for a rare
 * one. Several processes may share a folder.
 */

#define FINDING_GROUP_FILES_MAX 20u
#define FINDING_FOLDER_FILES_MAX 1000u

#define GROUP_BYTES (FINDING_NAME_BYTES + 16u)
#define FOLDER_BYTES_MAX (PATH_MAX - NAME_MAX - 2)

static FILE *folder_open_draft(const char *folder, char draft[PATH_MAX])
{
    (void)snprintf(draft, PATH_MAX, "%s/.draft-%ld", folder, (long)getpid());
    return fopen(draft, "we");
}

/* Makes the folder and its parents. Returns how many are new, or a negative errno. */
static int folder_make(const char *folder)
{
    char path[PATH_MAX];
    const char *at = folder;
    int made = 0, error;

    do {
        at += strcspn(at, "/");
        at += strspn(at, "/");
        (void)snprintf(path, sizeof(path), "%.*s", (int)(at - folder), folder);
        error = mkdir(path, 0777) == 0 ? 0 : errno;
        made += error == 0;
    } while (*at != '\0');
    return error == 0 || error == EEXIST ? made : -error;
}

static void folder_unmake(const char *folder, int made)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s", folder);
    for (char *last = path; made > 0 && rmdir(last) == 0; made--)
        last = dirname(last);
}

/* Returns NULL if files can be made in the folder, or else the reason. Leaves no new folder behind. */
static const char *finding_folder_check(const char *folder)
{
    char draft[PATH_MAX];
    const char *reason = NULL;
    FILE *file;
    int made;

    if (strlen(folder) > FOLDER_BYTES_MAX)
        return strerror(ENAMETOOLONG);
    made = folder_make(folder);
    if (made < 0)
        return strerror(-made);
    file = folder_open_draft(folder, draft);
    if (file == NULL) {
        reason = strerror(errno);
    } else {
        (void)fclose(file);
        (void)unlink(draft);
    }
    folder_unmake(folder, made);
    return reason;
}

static unsigned folder_short_hash(const char *text)
{
    return (unsigned)(checksum(text, strlen(text), 0) & 0xffffff);
}

/* Writes the part of a finding's file name that comes before the seed. */
static void folder_name_group(const struct finding *finding, char group[GROUP_BYTES])
{
    if (strcmp(finding->checker, FINDING_ASSERTION) == 0)
        (void)snprintf(group, GROUP_BYTES, "%s_%06x-", finding->checker,
                       folder_short_hash(finding->because));
    else
        (void)snprintf(group, GROUP_BYTES, "%s-", finding->checker);
    for (char *at = group; *at != '\0'; at++)
        if (*at == ' ' || *at == '/' || (*at == '-' && at[1] != '\0'))
            *at = '_';
}

static const char *folder_check_room(const char *folder, const char *group)
{
    DIR *directory = opendir(folder);
    uint64_t all = 0, alike = 0;

    if (directory == NULL)
        return strerror(errno);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        all += entry->d_name[0] != '.';
        alike += strncmp(entry->d_name, group, strlen(group)) == 0;
    }
    (void)closedir(directory);
    if (alike >= FINDING_GROUP_FILES_MAX)
        return "the folder has enough findings like this one";
    return all >= FINDING_FOLDER_FILES_MAX ? "the folder has too many files" : NULL;
}

static const char *folder_write(const char *folder, const struct finding *finding, const char *path)
{
    char draft[PATH_MAX];
    FILE *file = folder_open_draft(folder, draft);
    int error = 0;

    if (file == NULL)
        return strerror(errno);
    finding_write(finding, file);
    if (fflush(file) != 0 || ferror(file) || fsync(fileno(file)) != 0)
        error = errno;
    if (fclose(file) != 0 && error == 0)
        error = errno;
    if (error == 0 && rename(draft, path) != 0)
        error = errno;
    if (error == 0)
        return NULL;
    (void)unlink(draft);
    return strerror(error);
}

/* Writes the file of a failed run, whole or not at all, and makes the folder if necessary. Returns
 * NULL, or the reason why the file is not kept. */
static const char *finding_folder_keep(const char *folder, const struct finding *finding,
                                       char path[PATH_MAX])
{
    char group[GROUP_BYTES];
    const char *reason;
    int made;

    assert(strlen(folder) <= FOLDER_BYTES_MAX);
    folder_name_group(finding, group);
    (void)snprintf(path, PATH_MAX, "%s/%s%" PRIu64 "-%06x.txt", folder, group, finding->seed,
                   folder_short_hash(finding->options));
    made = folder_make(folder);
    if (made < 0)
        return strerror(-made);
    reason = access(path, F_OK) == 0 ? NULL : folder_check_room(folder, group);
    return reason != NULL ? reason : folder_write(folder, finding, path);
}

/* ---- the output ---- */

/* This section prints the output of `decree sim --forever`: progress on stderr, failed runs and
 * the summary on stdout. */

enum soak_end { SOAK_END_SEEDS = 1, SOAK_END_TIME, SOAK_END_SIGNAL, SOAK_END_ERROR };

struct soak_report {
    const struct soak_plan *plan;
    bool json;

    /* The fields from here to `skipped` change while the seeds run. */
    uint64_t passed_ns;
    uint64_t covered_end; /* All seeds from the first one to just before this one are finished. */
    uint64_t runs[SOAK_KINDS_END], skipped[SOAK_KINDS_END];

    uint64_t findings, kept;
    uint64_t progress_at_ns; /* when the next line of progress is due */
    bool is_terminal, has_open_line;
};

#define TERMINAL_EVERY_NS (250 * SIM_MILLISECOND)
#define LINES_EVERY_NS_MAX (300 * SIM_SECOND)
#define UNKEPT_PRINTED_MAX 100u
#define LINE_BYTES 400u
#define TIME_BYTES 32u

/* Starts the report, and prints which runs are planned. It borrows `plan`. */
static void soak_report_begin(struct soak_report *report, const struct soak_plan *plan, bool json)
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

/* Prints the progress if it is due. */
static void soak_report_progress(struct soak_report *report)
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

/* Removes the line of progress from a terminal. */
static void soak_report_clear(struct soak_report *report)
{
    if (report->has_open_line)
        (void)fputs("\r\033[K", stderr);
    report->has_open_line = false;
}

static void report_print_finding_json(const struct finding *finding, const char *path,
                                      const char *problem)
{
    struct json_writer json = json_line_begin_object();

    json_put_text(&json, "event", "finding");
    json_put_unsigned(&json, "seed", finding->seed);
    json_put_text(&json, "options", finding->options);
    json_put_text(&json, "checker", finding->checker);
    json_put_text(&json, "text", finding->because);
    if (problem != NULL)
        json_put_text(&json, "not_kept", problem);
    else if (utf8_is_text((const uint8_t *)path, strlen(path)))
        json_put_text(&json, "file", path);
    json_line_end_object(&json);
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

/* Counts and prints a failed run. `problem` says why its file was not kept, or is NULL if the file
 * is at `path`. */
static void soak_report_finding(struct soak_report *report, const struct finding *finding,
                                const char *path, const char *problem)
{
    report->findings++;
    report->kept += problem == NULL;
    if (problem != NULL && report->findings - report->kept > UNKEPT_PRINTED_MAX)
        return;
    soak_report_clear(report);
    if (report->json)
        report_print_finding_json(finding, path, problem);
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
    struct json_writer json = json_line_begin_object();

    json_put_text(&json, "event", "summary");
    json_put_bool(&json, "ok", report->findings == 0 && end != SOAK_END_ERROR);
    json_put_text(&json, "ended_by", report_end_name(end));
    json_put_text(&json, "version", DECREE_VERSION_STRING);
    json_put_real(&json, "seconds", report_seconds(report), 6);
    json_put_unsigned(&json, "runs", report_runs(report));
    json_put_unsigned(&json, "findings", report->findings);
    json_put_unsigned(&json, "kept", report->kept);
    json_put_unsigned(&json, "first_seed", report->plan->first);
    json_put_unsigned(&json, "next_seed", report->covered_end);
    json_begin_object(&json, "kinds");
    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++) {
        if (soak_plan_step(report->plan, kind) == 0)
            continue;
        json_begin_object(&json, soak_kind_name(kind));
        json_put_unsigned(&json, "runs", report->runs[kind]);
        json_put_unsigned(&json, "skipped", report->skipped[kind]);
        json_put_unsigned(&json, "step", soak_plan_step(report->plan, kind));
        json_end_object(&json);
    }
    json_end_object(&json);
    json_line_end_object(&json);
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

static void soak_report_end(struct soak_report *report, enum soak_end end)
{
    soak_report_clear(report);
    if (report->json)
        report_print_summary_json(report, end);
    else
        report_print_summary(report, end);
}

/* ---- the main loop ---- */

struct soak {
    const struct soak_plan *plan;
    struct soak_report report;
    struct soak_worker workers[SOAK_JOBS_MAX];
    uint64_t next_seed, begun_ns;
    /* Unfinished runs are given up at this time, which counts from begun_ns. */
    uint64_t abandon_at_ns;
    enum soak_end end; /* why no more seeds are started; 0 until then */
    int signals;
};

/* Blocks the signals that end a soak, and returns a descriptor that reports them. The workers
 * inherit the signal mask. So a Ctrl-C, which reaches the whole process group, does not kill
 * them and is not taken for a crash. A signal that is ignored, as under nohup, stays ignored. */
static int soak_open_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    sigset_t signals;

    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction action;

        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&signals, numbers[i]);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* if SIGCHLD were ignored, exit statuses would be lost */
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

static void soak_fail(struct soak *soak, const char *what, int error)
{
    soak_report_clear(&soak->report);
    (void)fprintf(stderr, "decree sim: cannot %s: %s; try fewer --jobs\n", what, strerror(error));
    soak->end = SOAK_END_ERROR;
    soak->abandon_at_ns = 0;
}

/* Gives the worker its next run: the same seed with the next kind of simulation, or else the next
 * seed. Returns false if there is none. */
static bool soak_advance(struct soak *soak, struct soak_worker *worker)
{
    if (worker->kind != 0)
        worker->kind = soak_plan_next_kind(soak->plan, worker->seed, worker->kind);
    if (worker->kind == 0 && soak->end == 0) {
        worker->seed = soak->next_seed++;
        worker->kind = soak_plan_next_kind(soak->plan, worker->seed, 0);
        assert(worker->kind != 0);
        if (worker->seed == soak->plan->last)
            soak->end = SOAK_END_SEEDS;
    }
    return worker->kind != 0;
}

static bool soak_is_possible(const struct soak *soak, const struct soak_worker *worker)
{
    struct sim_choice choice = soak_plan_choice(soak->plan, worker->seed, worker->kind);
    struct sim_options options;

    return sim_choice_options(&choice, &options) == NULL;
}

static void soak_ask(struct soak *soak, struct soak_worker *worker)
{
    int error = soak->end == SOAK_END_ERROR ? 0 : soak_worker_ask(worker, soak->plan);

    if (error != 0)
        soak_fail(soak, "start a worker", -error);
}

static void soak_employ(struct soak *soak, struct soak_worker *worker)
{
    while (soak_advance(soak, worker) && !soak_is_possible(soak, worker))
        soak->report.skipped[worker->kind]++;
    if (worker->kind != 0)
        soak_ask(soak, worker);
}

static void soak_take_result(struct soak *soak, struct soak_worker *worker)
{
    struct finding finding;
    char path[PATH_MAX];
    enum soak_outcome outcome = soak_worker_take(worker, soak->plan, &finding);

    if (outcome == SOAK_RUN_KILLED) {
        soak_ask(soak, worker);
        return;
    }
    if (outcome == SOAK_RUN_FAILED)
        soak_report_finding(&soak->report, &finding, path,
                            finding_folder_keep(soak->plan->folder, &finding, path));
    soak->report.runs[worker->kind]++;
    soak_employ(soak, worker);
}

static void soak_take_signal(struct soak *soak)
{
    struct signalfd_siginfo info;

    (void)!read(soak->signals, &info, sizeof(info));
    if (soak->abandon_at_ns != UINT64_MAX)
        return;
    soak->end = SOAK_END_SIGNAL;
    soak->abandon_at_ns = soak->report.passed_ns + SOAK_GRACE_NS;
}

static void soak_note_time(struct soak *soak)
{
    uint64_t duration_ns = soak->plan->duration_ns;

    soak->report.passed_ns = thread_now_ns() - soak->begun_ns;
    if (soak->end == 0 && duration_ns != 0 && soak->report.passed_ns >= duration_ns)
        soak->end = SOAK_END_TIME;
}

/* Waits for results and signals, and handles them. */
static void soak_turn(struct soak *soak)
{
    struct pollfd polls[SOAK_JOBS_MAX + 1];
    unsigned jobs = soak->plan->jobs;

    for (unsigned i = 0; i < jobs; i++)
        polls[i] = (struct pollfd){.fd = soak->workers[i].kind != 0 ? soak->workers[i].socket : -1,
                                   .events = POLLIN};
    polls[jobs] = (struct pollfd){.fd = soak->signals, .events = POLLIN};
    if (poll(polls, jobs + 1, SOAK_POLL_MS) < 0 && errno != EINTR)
        soak_fail(soak, "wait for the workers", errno);
    soak_note_time(soak);
    if (polls[jobs].revents != 0)
        soak_take_signal(soak);
    for (unsigned i = 0; i < jobs; i++)
        if (polls[i].revents != 0)
            soak_take_result(soak, &soak->workers[i]);
}

/* Returns the lowest seed that is not finished. */
static uint64_t soak_covered_end(const struct soak *soak)
{
    uint64_t end = soak->next_seed;

    for (unsigned i = 0; i < soak->plan->jobs; i++)
        if (soak->workers[i].kind != 0 && soak->workers[i].seed < end)
            end = soak->workers[i].seed;
    return end;
}

static void soak_loop(struct soak *soak)
{
    struct soak_report *report = &soak->report;

    for (unsigned i = 0; i < soak->plan->jobs; i++)
        soak_employ(soak, &soak->workers[i]);
    while ((report->covered_end = soak_covered_end(soak)) < soak->next_seed &&
           report->passed_ns < soak->abandon_at_ns) {
        soak_report_progress(report);
        soak_turn(soak);
    }
    for (unsigned i = 0; i < soak->plan->jobs; i++)
        soak_worker_stop(&soak->workers[i]);
}

int soak_run(const struct soak_plan *plan, bool json)
{
    struct soak soak = {.plan = plan, .next_seed = plan->first, .abandon_at_ns = UINT64_MAX};
    const char *problem = finding_folder_check(plan->folder);

    assert(plan->jobs >= 1 && plan->jobs <= SOAK_JOBS_MAX);
    if (problem != NULL) {
        (void)fprintf(stderr,
                      "decree sim: cannot keep findings in %s: %s; give another folder with "
                      "--findings\n",
                      plan->folder, problem);
        return EX_CANTCREAT;
    }
    soak.signals = soak_open_signals();
    if (soak.signals < 0) {
        (void)fprintf(stderr, "decree sim: cannot wait for signals: %s\n", strerror(errno));
        return EX_OSERR;
    }
    soak.begun_ns = thread_now_ns();
    soak_report_begin(&soak.report, plan, json);
    soak_loop(&soak);
    soak_report_end(&soak.report, soak.end);
    (void)close(soak.signals);
    if (soak.report.findings > 0)
        return EXIT_FAILED;
    return soak.end == SOAK_END_ERROR ? EX_OSERR : EXIT_OK;
}
