/* SPDX-License-Identifier: MIT */
/* backup_reports.c -- decree backup status, list and changes. They read the folder, and need no server. */
#include <inttypes.h>

#include <decree/error.h>

#include "backup_commands.h"
#include "backup_heir.h"
#include "backup_revisions.h"
#include "backup_store.h"
#include "backup_text.h"
#include "exit_status.h"
#include "go_quote.h"
#include "message_json.h"
#include "os.h"
#include "output_finish.h"

static int report_fail(const struct backup_arguments *arguments, struct backup_folder *folder,
                       int error)
{
    backup_folder_release(folder);
    return command_fail(exit_status(error), "%s: %s\n", arguments->command, folder->error_text);
}

/* ---- status ---- */

struct backup_health {
    struct backup_place last; /* the last moment that a quorum has confirmed, or all zero */
    int64_t age_ms;
    int64_t extras_ms; /* see backup_store_extras_ms() */
    struct heir_search search;
    int error; /* of the test restore */
    bool is_followed, is_fresh, is_damaged;
};

/* Restores the latest moment as a test. Returns NOT_FOUND if the backup has no complete copy of the
 * store. */
static int status_try_restore(const struct backup_arguments *arguments,
                              struct backup_folder *folder, int64_t *ret_extras_ms)
{
    struct backup_moment latest;
    int error = backup_moment_latest(folder, &latest);

    if (error == 0)
        error = backup_store_try(folder, &latest, ret_extras_ms);
    if (error != 0 && (error != DECREE_NOT_FOUND || folder->moments.span_count > 0))
        fprintf(stderr, "%s: %s\n", arguments->command, folder->error_text);
    return error;
}

static void status_judge(const struct backup_arguments *arguments, struct backup_folder *folder,
                         struct backup_health *health)
{
    int64_t now_ms = os_wall_ms();

    if (folder->moments.span_count > 0)
        health->last = folder->moments.spans[folder->moments.span_count - 1].last;
    health->is_followed = backup_folder_is_followed(folder);
    if (!backup_folder_is_denied(folder, health->search.refusal))
        backup_read_refusal(&health->search, folder->path);
    health->error = status_try_restore(arguments, folder, &health->extras_ms);
    health->age_ms = now_ms - health->last.time_ms;
    health->is_fresh = health->last.file != 0 && llabs(health->age_ms) <= arguments->age_ms_max &&
                       (health->extras_ms == 0 ||
                        now_ms - health->extras_ms <= arguments->age_ms_max) &&
                       health->error != DECREE_NOT_FOUND && health->search.refusal[0] == '\0';
    if (health->extras_ms != 0 && now_ms - health->extras_ms > arguments->age_ms_max &&
        health->age_ms <= arguments->age_ms_max)
        fprintf(
            stderr,
            "%s: the registers and the ordered log are %s old, which exceeds --max-age. %s\n",
            arguments->command, backup_age_text(now_ms - health->extras_ms).text,
            folder->moments.follows_extras
                ? "They need a quorum, and a second for each 32 MiB"
                : "Upgrade the members and the follower, since release 0.6.0 has them only in full snapshots");
    if (health->search.refusal[0] != '\0')
        fprintf(stderr, "%s: %s\n", arguments->command, health->search.refusal);
    health->is_damaged = folder->damaged_file != 0 || folder->torn_file != 0 ||
                         health->error == DECREE_CORRUPT;
}

static void status_print_json(const struct backup_health *health)
{
    struct json_writer json = json_line_begin_object();

    json_put_bool(&json, "fresh", health->is_fresh);
    json_put_bool(&json, "following", health->is_followed);
    json_put_bool(&json, "damaged", health->is_damaged);
    if (health->last.file != 0) {
        json_put_real(&json, "ageSeconds", (double)health->age_ms / 1000, 3);
        json_put_text(&json, "time", backup_time_text(health->last.time_ms).text);
        json_put_signed(&json, "revision", health->last.revision);
    }
    json_line_end_object(&json);
}

static void status_print(const struct backup_health *health, int64_t age_ms_max)
{
    const struct backup_place *last = &health->last;

    if (last->file == 0)
        puts("There is no complete copy yet.");
    else if (health->age_ms < -age_ms_max)
        printf(
            "The newest copy is dated %s ahead, so the clock here or the follower's is wrong: revision %" PRId64
            " of %s.\n",
            backup_age_text(-health->age_ms).text, last->revision,
            backup_time_text(last->time_ms).text);
    else
        printf("The newest copy is %s old%s: revision %" PRId64 " of %s.\n",
               backup_age_text(health->age_ms).text,
               health->age_ms <= age_ms_max ? "" : ", which exceeds --max-age", last->revision,
               backup_time_text(last->time_ms).text);
    if (last->file != 0 && health->error != 0)
        puts("The latest moment cannot be restored.");
    puts(
        health->is_followed
            ? "A follower is running."
            : "No follower is running, so new writes have no backup. Start `decree backup --follow`; for a copy, use `decree backup verify`.");
}

int backup_status(const struct backup_arguments *arguments)
{
    struct backup_folder folder = {.path = arguments->folder};
    int status, error = backup_folder_read_newest(&folder);
    struct backup_health health = {};

    if (error != 0)
        return report_fail(arguments, &folder, error);
    status_judge(arguments, &folder, &health);
    backup_folder_release(&folder);
    if (arguments->settings.format == OUTPUT_JSON)
        status_print_json(&health);
    else
        status_print(&health, arguments->age_ms_max);
    status = output_finish();
    if (health.is_damaged)
        return exit_status(DECREE_CORRUPT);
    if (health.error != 0 && health.error != DECREE_NOT_FOUND)
        return exit_status(health.error);
    return health.is_fresh && health.is_followed ? status : EXIT_FAILED;
}

/* ---- list ---- */

static void list_print_json(const struct backup_moments *moments)
{
    struct json_writer json = json_line_begin_object();

    json_begin_array(&json, "histories");
    for (size_t i = 0; i < moments->span_count;) {
        size_t index = moments->spans[i].chain;
        const struct backup_chain *chain = &moments->chains[index];

        json_begin_object(&json, NULL);
        json_put_hex(&json, "cluster", chain->owner.cluster_id);
        json_put_signed(&json, "firstRevision", chain->first_revision);
        json_put_signed(&json, "lastRevision", chain->last.revision);
        json_begin_array(&json, "times");
        for (; i < moments->span_count && moments->spans[i].chain == index; i++) {
            const struct backup_span *span = &moments->spans[i];

            json_begin_object(&json, NULL);
            json_put_text(&json, "from", backup_time_text(span->first.time_ms).text);
            json_put_text(&json, "to", backup_time_text(span->last.time_ms).text);
            json_put_signed(&json, "firstRevision", span->first.revision);
            json_put_signed(&json, "lastRevision", span->last.revision);
            json_end_object(&json);
        }
        json_end_array(&json);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_line_end_object(&json);
}

static void list_print(const struct backup_moments *moments)
{
    if (moments->span_count == 0)
        puts("There is no complete copy yet.");
    for (size_t i = 0; i < moments->span_count; i++) {
        const struct backup_span *span = &moments->spans[i];
        const struct backup_chain *chain = &moments->chains[span->chain];

        if (i == 0 || span->chain != span[-1].chain)
            printf("Cluster %" PRIx64 ": every revision from %" PRId64 " to %" PRId64
                   ", and these times:\n",
                   chain->owner.cluster_id, chain->first_revision, chain->last.revision);
        printf("  %s to %s  revisions %" PRId64 " to %" PRId64 "\n",
               backup_time_text(span->first.time_ms).text,
               backup_time_text(span->last.time_ms).text, span->first.revision,
               span->last.revision);
    }
}

int backup_list(const struct backup_arguments *arguments)
{
    struct backup_folder folder = {.path = arguments->folder};
    int error = backup_folder_read(&folder);

    if (error != 0)
        return report_fail(arguments, &folder, error);
    if (arguments->settings.format == OUTPUT_JSON)
        list_print_json(&folder.moments);
    else
        list_print(&folder.moments);
    backup_folder_release(&folder);
    return output_finish();
}

/* ---- changes ---- */

struct changes_table {
    const struct backup_arguments *arguments;
    bool has_heading;
    /* After a gap or a restore of the cluster, a backup begins a new chain of files, which users
     * see as another "history". This is the number of the first file in the chain of the last
     * printed line. */
    uint64_t history;
};

static bool changes_print_line(void *context, const struct backup_revision *line)
{
    struct changes_table *table = context;
    struct backup_text time = backup_time_text(line->time_ms);
    ProtobufCBinaryData key = {line->first_key.size, line->first_key.data};
    char *quoted;

    if (line->deletions == 0 && table->arguments->wants_deletions)
        return true;
    if (table->arguments->settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_signed(&json, "revision", line->revision);
        json_put_text(&json, "time", time.text);
        json_put_bool(&json, "late", line->is_late);
        json_put_unsigned(&json, "puts", line->puts);
        json_put_unsigned(&json, "deletions", line->deletions);
        json_put_unsigned(&json, "history", line->history);
        json_put_base64(&json, "firstKey", key.data, key.len);
        json_line_end_object(&json);
        return ferror(stdout) == 0;
    }
    if (table->has_heading && line->history != table->history && fflush(stdout) == 0)
        fprintf(stderr,
                "-- History @%" PRIu64 " ends, and @%" PRIu64
                " follows, after a gap or a restore of the cluster.\n",
                table->history, line->history);
    table->history = line->history;
    quoted = go_quote(key.data, key.len);
    if (!table->has_heading)
        printf("%-10s  %-30s  %8s  %9s  FIRST KEY\n", "REVISION", "TIME", "PUTS", "DELETIONS");
    printf("%-10" PRId64 "  %s%-*s  %8" PRIu64 "  %9" PRIu64 "  %s\n", line->revision,
           line->is_late ? "<" : "", line->is_late ? 29 : 30, time.text, line->puts,
           line->deletions, quoted != NULL ? quoted : "?");
    table->has_heading = true;
    free(quoted);
    return ferror(stdout) == 0;
}

int backup_changes(const struct backup_arguments *arguments)
{
    struct changes_table table = {.arguments = arguments};
    struct backup_folder folder = {.path = arguments->folder};
    int error = backup_revisions_visit(&folder, arguments->second != NULL ? arguments->second : "",
                                       changes_print_line, &table);

    if (error != 0)
        return report_fail(arguments, &folder, error);
    backup_folder_release(&folder);
    if (!table.has_heading && arguments->settings.format != OUTPUT_JSON)
        fprintf(stderr, "The backup has no such change.\n");
    if (folder.damaged_file != 0 || folder.torn_file != 0)
        return exit_status(DECREE_CORRUPT);
    return output_finish();
}
