/* SPDX-License-Identifier: MIT */
/* migrate_print.c -- see migrate_print.h. */
#include "migrate_print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "advice.h"
#include "message_json.h"
#include "relay_port.h"
#include "short_text.h"

static const struct {
    const char *phase, *meaning, *next;
} PHASES[] = {
    {"none", "decree serves, and has no migration.", NULL},
    {"copying", "etcd serves, and decree copies it.", NULL},
    {"following", "etcd serves, and decree follows it.",
     "Point all clients at decree, which passes their calls on to etcd. Then run\n`decree migrate --cut-over`."},
    {"fenced", "Clients wait while decree takes the last changes from etcd.", NULL},
    {"serving", "decree serves.",
     "If etcd still runs, it answers reads with old data, so stop it, but keep its folders.\n`decree migrate --back` begins the way back, and "
     "`decree migrate --finish` forgets etcd."},
    {"returning", "decree serves, and brings etcd up to date.", NULL},
    {"closed", "Clients wait while etcd gets the last changes.", NULL},
    {"opening", "etcd has all data. Clients wait until it is unlocked.", NULL},
    {"passing", "etcd serves, and decree only passes calls on to it.",
     "Point all clients at etcd. Then stop decree."},
    {"lifting", "etcd has all data, and decree lifts its fence there.", NULL},
    {"recalling", "decree serves, and fences etcd again.", NULL},
};

static const Decree__V1__MigrationProgress *progress_of(const Decree__V1__MigrationReport *report)
{
    static const Decree__V1__MigrationProgress none = DECREE__V1__MIGRATION_PROGRESS__INIT;

    return report->progress != NULL ? report->progress : &none;
}

/* Returns by how many revisions decree is behind etcd, or etcd behind decree while the data returns
 * to etcd. The report's figure for etcd is updated only twice a second, so the difference can be
 * negative. That counts as 0. */
static int64_t lag_of(const Decree__V1__MigrationReport *report)
{
    int64_t lag = progress_of(report)->etcd_revision - report->revision;

    if (strcmp(report->phase, "returning") == 0)
        return progress_of(report)->etcd_revision > 0 && lag < 0 ? -lag : 0;
    return strcmp(report->phase, "following") == 0 && lag > 0 ? lag : 0;
}

static bool has_lag(const Decree__V1__MigrationReport *report)
{
    return strcmp(report->phase, "following") == 0 ||
           (strcmp(report->phase, "returning") == 0 && progress_of(report)->etcd_revision > 0);
}

void migrate_print_line(FILE *stream, const char *prefix, const char *text)
{
    char *clean = strdup(text);

    for (char *at = clean; at != nullptr && *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    advice_print(stream, "%s%s\n", prefix, clean != nullptr ? clean : "out of memory");
    free(clean);
}

static void describe_pace(const Decree__V1__MigrationReport *report, const char *activity,
                          char *line)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);
    uint64_t seconds = progress->left_ms / 1000 + 1;
    char left[64] = "", limit[64] = "";

    if (progress->left_ms > 0)
        (void)snprintf(left, sizeof(left), ", etcd catches up in about %" PRIu64 " %s",
                       seconds < 120 ? seconds : seconds / 60, seconds < 120 ? "s" : "min");
    if (progress->limit_per_second > 0)
        (void)snprintf(limit, sizeof(limit), ", writers limited to %" PRIu64 " a second",
                       progress->limit_per_second);
    (void)snprintf(line, MIGRATE_LINE_BYTES, "%s: revision %" PRId64 ", lag %" PRId64 "%s%s",
                   activity, report->revision, lag_of(report), left, limit);
}

void migrate_print_new_etcd(const Decree__V1__MigrationReport *report, const char *endpoint)
{
    char urls[MIGRATE_LINE_BYTES] = "URLS";

    for (size_t i = 0, at = 0; i < report->n_etcd_urls && at < sizeof(urls); i++)
        at += (size_t)snprintf(urls + at, sizeof(urls) - at, "%s%s", i > 0 ? "," : "",
                               report->etcd_urls[i]);
    fprintf(
        stderr,
        "Go back to a new etcd; writers go on meanwhile. Add your options for TLS and users to these commands.\n"
        "1. Stop the old etcd, and move its folders away. Keep them if it has changes that decree lacks.\n"
        "2. Start this command, which waits for the new etcd:\n"
        "     decree migrate --endpoints %s --back",
        endpoint);
    migrate_print_line(stderr, " --to ", urls);
    fprintf(
        stderr,
        "3. Save a snapshot, and copy it to each member of etcd:\n"
        "     decree snapshot save back.snapshot --endpoints %s\n"
        "4. Restore it on each, with the values of that member's flags, and start etcd. In 3.4 the tool is etcdctl:\n"
        "     etcdutl snapshot restore back.snapshot --data-dir DIR --name NAME --initial-cluster CLUSTER "
        "--initial-advertise-peer-urls PEER_URL\n",
        endpoint);
}

void migrate_describe_progress(const Decree__V1__MigrationReport *report, char *line)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);
    const char *activity = progress->activity[0] != '\0' ? progress->activity : report->phase;
    char done[SHORT_TEXT_SIZE_BYTES], total[SHORT_TEXT_SIZE_BYTES];

    short_text_size(done, sizeof(done), (double)progress->done_bytes);
    short_text_size(total, sizeof(total), (double)progress->total_bytes);
    if (progress->trouble[0] != '\0')
        (void)snprintf(line, MIGRATE_LINE_BYTES, "%s; it tries again after: %s", activity,
                       progress->trouble);
    else if (progress->total_bytes > 0)
        (void)snprintf(line, MIGRATE_LINE_BYTES, "%s: %s of %s", activity, done, total);
    else if (strcmp(report->phase, "returning") == 0 &&
             (progress->left_ms > 0 || progress->limit_per_second > 0))
        describe_pace(report, activity, line);
    else if (has_lag(report))
        (void)snprintf(line, MIGRATE_LINE_BYTES, "%s: revision %" PRId64 ", lag %" PRId64, activity,
                       report->revision, lag_of(report));
    else
        (void)snprintf(line, MIGRATE_LINE_BYTES, "%s", activity);
}

/* Warns that etcd has made revisions that decree lacks, and prints an etcdctl command that lists
 * them. That command names etcd's address. Otherwise etcdctl would ask decree, and show decree's
 * own revisions of the same numbers. */
static void print_strays(const Decree__V1__MigrationReport *report)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);
    char line[MIGRATE_LINE_BYTES];

    printf("ALARM:   etcd has made %" PRId64
           " revision%s that decree lacks, so the way back needs a new etcd. This lists them:\n",
           progress->stray_revisions, progress->stray_revisions == 1 ? "" : "s");
    (void)snprintf(
        line, sizeof(line), "etcdctl --endpoints %.200s watch --prefix '' --rev %" PRId64,
        report->n_etcd_urls > 0 ? report->etcd_urls[0] : "ETCD", progress->fenced_revision + 1);
    migrate_print_line(stdout, "           ", line);
    printf(
        "         Add your options for TLS and users. In a locked etcd 3.4 or 3.5, the user is decree-migration.\n");
}

static void print_fence(const Decree__V1__MigrationReport *report)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);

    if (progress->etcd_is_open)
        printf("ALARM:   etcd takes writes too, and decree cannot fence it; stop etcd now\n");
    else if (progress->fence_lifts > 0)
        printf("ALARM:   etcd was found without its fence, and decree has fenced it again (%" PRIu64
               " in all)\n",
               progress->fence_lifts);
    if (progress->stray_revisions > 0)
        print_strays(report);
    if (progress->etcd_is_replaced)
        printf("warning: a new etcd has these addresses, and decree does not fence it\n");
}

bool migrate_etcd_is_away(const Decree__V1__MigrationReport *report)
{
    return report->relay_trouble[0] != '\0' &&
           strcmp(report->relay_trouble, RELAY_USERS_TROUBLE) != 0;
}

void migrate_print_status(const Decree__V1__MigrationReport *report, bool names_next_step)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);
    char line[MIGRATE_LINE_BYTES];
    size_t at = 0;

    while (at < sizeof(PHASES) / sizeof(PHASES[0]) && strcmp(PHASES[at].phase, report->phase) != 0)
        at++;
    if (migrate_etcd_is_away(report) && strcmp(report->phase, "closed") != 0)
        printf("etcd is to serve, but this member of decree reaches no etcd that does.\n");
    else if (report->refuses_calls && strcmp(report->phase, "passing") == 0)
        printf("etcd serves, and decree refuses calls, because it has not copied etcd's users.\n");
    else
        migrate_print_line(stdout, "",
                           at < sizeof(PHASES) / sizeof(PHASES[0]) ? PHASES[at].meaning
                                                                   : report->phase);
    short_text_list(line, sizeof(line), report->etcd_urls, report->n_etcd_urls);
    if (report->n_etcd_urls > 0)
        migrate_print_line(stdout, "etcd:    ", line);
    migrate_describe_progress(report, line);
    if (progress->activity[0] != '\0' || progress->trouble[0] != '\0')
        migrate_print_line(stdout, "now:     ", line);
    if (progress->equal_revision > 0)
        printf("equal:   both had the hash %" PRIu32 " at revision %" PRId64 "\n",
               progress->equal_hash, progress->equal_revision);
    if (progress->uncompared[0] != '\0')
        migrate_print_line(stdout, "warning: ", progress->uncompared);
    if (progress->paused_ms > 0)
        printf("pause:   %" PRIu64 " ms\n", progress->paused_ms);
    if (progress->slowed_ms > 0)
        printf("slowed:  while etcd caught up, each write waited up to %" PRIu64 " ms\n",
               progress->slowed_ms);
    print_fence(report);
    if (report->failure[0] != '\0')
        migrate_print_line(stdout, "failure: ", report->failure);
    if (report->relay_trouble[0] != '\0')
        migrate_print_line(stdout, "warning: this member cannot pass calls on to ",
                           report->relay_trouble);
    if (strcmp(report->phase, "serving") == 0 && !report->keeps_history)
        printf(
            "warning: decree has freed the history that etcd lacks, so the way back needs --to\n");
    if (migrate_etcd_is_away(report))
        advice_print(
            stdout,
            "Start or fix etcd. If it is lost for good, run `decree migrate --without etcd`.\n");
    else if (names_next_step && strcmp(report->phase, "passing") == 0 && report->failure[0] != '\0')
        advice_print(
            stdout,
            "Fix that failure, and begin again with `decree migrate --from`. To give the move "
            "up,\npoint all clients at etcd, and stop decree.\n");
    else if (names_next_step && at < sizeof(PHASES) / sizeof(PHASES[0]) &&
             PHASES[at].next != NULL && !report->wants_cut_over)
        advice_print(stdout, "%s\n", PHASES[at].next);
}

void migrate_print_json(const Decree__V1__MigrationReport *report)
{
    const Decree__V1__MigrationProgress *progress = progress_of(report);
    struct json_writer json = json_line_begin_object();

    json_put_unsigned(&json, "attempt", report->attempt);
    json_put_text(&json, "phase", report->phase);
    json_put_text(&json, "serves", report->serves);
    json_put_text(&json, "activity", progress->activity);
    json_put_text(&json, "trouble",
                  progress->trouble[0] != '\0' ? progress->trouble : report->relay_trouble);
    json_put_text(&json, "failure", report->failure);
    if (progress->uncompared[0] != '\0')
        json_put_text(&json, "uncompared", progress->uncompared);
    if (report->refuses_calls)
        json_put_bool(&json, "refuses_calls", true);
    json_put_unsigned(&json, "left_ms", progress->left_ms);
    json_put_unsigned(&json, "slowed_ms", progress->slowed_ms);
    json_put_unsigned(&json, "fence_lifts", progress->fence_lifts);
    json_put_signed(&json, "stray_revisions", progress->stray_revisions);
    json_put_bool(&json, "etcd_is_open", progress->etcd_is_open);
    json_put_signed(&json, "revision", report->revision);
    json_put_signed(&json, "lag", lag_of(report));
    json_put_signed(&json, "equal_revision", progress->equal_revision);
    json_put_unsigned(&json, "equal_hash", progress->equal_hash);
    json_put_unsigned(&json, "paused_ms", progress->paused_ms);
    json_put_bool(&json, "wants_cut_over", report->wants_cut_over);
    json_put_bool(&json, "keeps_history", report->keeps_history);
    json_line_end_object(&json);
}
