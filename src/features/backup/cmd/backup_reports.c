/* SPDX-License-Identifier: MIT */
/* backup_reports.c -- decree backup status, list and changes. They read the folder, and need no server. */
#include <inttypes.h>

#include <decree/error.h>

#include "backup_commands.h"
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
    return command_fail(exit_status(error), "%s: %s\n", arguments->command, folder->sentence);
}

/* ---- status ---- */

/* Restores the latest moment as a test. Returns NOT_FOUND if the backup has no complete copy of the
 * store. */
static int status_try_restore(const struct backup_arguments *arguments,
                              struct backup_folder *folder)
{
    struct backup_moment latest;
    int error = backup_moment_latest(folder, &latest);

    if (error == 0)
        error = backup_store_try(folder, &latest);
    if (error != 0 && (error != DECREE_NOT_FOUND || folder->moments.span_count > 0))
        fprintf(stderr, "%s: %s\n", arguments->command, folder->sentence);
    return error;
}

int backup_status(const struct backup_arguments *arguments)
{
    struct backup_folder folder = {.path = arguments->folder};
    int status, error = backup_folder_read_newest(&folder);
    bool is_followed, is_fresh, is_damaged = folder.damaged_file != 0 || folder.torn_file != 0;
    struct backup_place last = {0};
    int64_t age_ms;

    if (error != 0)
        return report_fail(arguments, &folder, error);
    if (folder.moments.span_count > 0)
        last = folder.moments.spans[folder.moments.span_count - 1].last;
    age_ms = os_wall_ms() - last.time_ms;
    is_fresh = last.file != 0 && llabs(age_ms) <= arguments->age_ms_max;
    is_followed = backup_folder_is_followed(&folder);
    error = status_try_restore(arguments, &folder);
    is_fresh = is_fresh && error != DECREE_NOT_FOUND;
    is_damaged = is_damaged || error == DECREE_CORRUPT;
    if (arguments->settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_bool(&json, "fresh", is_fresh);
        json_put_bool(&json, "following", is_followed);
        json_put_bool(&json, "damaged", is_damaged);
        if (last.file != 0) {
            json_put_real(&json, "ageSeconds", (double)age_ms / 1000, 3);
            json_put_text(&json, "time", backup_time_text(last.time_ms).text);
            json_put_signed(&json, "revision", last.revision);
        }
        json_line_end_object(&json);
    } else {
        if (last.file == 0)
            puts("There is no complete copy yet.");
        else if (age_ms < -arguments->age_ms_max)
            printf(
                "The newest copy is dated %s ahead, so the clock here or the follower's is wrong: revision %" PRId64
                " of %s.\n",
                backup_age_text(-age_ms).text, last.revision, backup_time_text(last.time_ms).text);
        else
            printf("The newest copy is %s old%s: revision %" PRId64 " of %s.\n",
                   backup_age_text(age_ms).text,
                   age_ms <= arguments->age_ms_max ? "" : ", which exceeds --max-age",
                   last.revision, backup_time_text(last.time_ms).text);
        if (last.file != 0 && error != 0)
            puts("The latest moment cannot be restored.");
        puts(is_followed ? "A follower is running." : "No follower is running.");
    }
    backup_folder_release(&folder);
    status = output_finish();
    if (is_damaged)
        return exit_status(DECREE_CORRUPT);
    if (error != 0 && error != DECREE_NOT_FOUND)
        return exit_status(error);
    return is_fresh ? status : EXIT_FAILED;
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
        json_put_hex(&json, "cluster", chain->cluster_id);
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
                   chain->cluster_id, chain->first_revision, chain->last.revision);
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
