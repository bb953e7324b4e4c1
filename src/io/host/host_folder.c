/* SPDX-License-Identifier: MIT */
/* host_folder.c -- finds out which member a data directory belongs to, checks the options against it, and locks it.
 *
 * A first start writes the identity, then the standing, then records. So a directory with an identity but no
 * standing is from a release without rosters if it has records. Otherwise it is unused, and a node that joins
 * makes it anew.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host_inside.h"
#include "members_file.h"

/* Small segments reuse memory sooner, and a new node writes less before it serves. Measured with
 * 1000 proposals outstanding: 16 MiB is a third faster than 64, and 4 is no faster than 16. */
#define SEGMENT_BYTES (16u << 20)
#define IDENTITY_ADVICE \
    "its token, members, quorums and base.snapshot must be the same as when the data directory was created; a new cluster needs another directory"

/* ---- reading ---- */

static int explain_unreadable(const struct store_error *error, char *error_text)
{
    return sentence_fail(
        error_text, error->code, "%s%s", error->text,
        error->code != DECREE_CORRUPT
            ? ""
            : "; if a majority of the members runs, empty the directory, run `decree member "
              "replace NAME` against them, and start this member again; otherwise run "
              "`decree recover` on a member whose file \"identity\" is whole");
}

static int read_standing(struct fs *fs, const char *data_dir, struct standing *standing,
                         char *error_text)
{
    struct store_error store_error = {0};
    struct decree_value *contents;
    int error = members_file_read(fs, data_dir, &contents, &store_error);

    if (error != 0)
        return explain_unreadable(&store_error, error_text);
    if (contents == NULL)
        return DECREE_NOT_FOUND;
    error = standing_decode(contents, standing);
    decree_value_unref(contents);
    if (error == 0)
        return 0;
    (void)store_error_set(&store_error, error, 0, "%s/members is %s", data_dir,
                          error == DECREE_VERSION ? "from a later release" : "damaged");
    return explain_unreadable(&store_error, error_text);
}

int host_read_standing(const char *data_dir, struct standing *standing, char *error_text)
{
    return read_standing(fs_system(), data_dir, standing, error_text);
}

/* Changes start->standing only on success. For a recovery, a damaged one is NOT_FOUND. */
static int load_standing(const struct host *host, struct host_start *start, char *error_text)
{
    struct standing *stored = calloc(1, sizeof(*stored));
    int error;

    if (stored == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = read_standing(host->fs, host->data_dir, stored, error_text);
    if (error == 0)
        start->standing = *stored;
    free(stored);
    start->is_lost = error == DECREE_CORRUPT && host->members.force_new_cluster;
    if (!start->is_lost)
        return error;
    error_text[0] = '\0';
    return DECREE_NOT_FOUND;
}

static struct disk_journal_options disk_options(const struct host *host,
                                                const struct host_start *start, const char *token,
                                                decree_node_id id)
{
    uint32_t record_bytes_max = host_record_bytes_max(host, &start->options);

    return (struct disk_journal_options){
        .fs = host->fs,
        .directory = host->data_dir,
        .cluster_token = token,
        .member_name = host->name,
        .member_id = id,
        .segment_bytes = record_bytes_max <= SEGMENT_BYTES / 4 ? SEGMENT_BYTES : 0,
        .value_bytes_max = record_bytes_max,
    };
}

int host_open_disk(struct host *host, const struct host_start *start, char *error_text)
{
    struct disk_journal_options disk = disk_options(host, start, start->token,
                                                    start->standing.self);
    struct store_error store_error = {0};
    int error = host_common_open_disk(&host->common, &disk, IDENTITY_ADVICE, error_text);

    if (error != DECREE_CORRUPT || !host->members.can_change)
        return error;
    (void)store_error_set(&store_error, error, 0, "%s", error_text);
    return explain_unreadable(&store_error, error_text);
}

/* ---- a directory without a standing ---- */

static int stop_at_record(void *context, const struct decree_record *record)
{
    (void)context;
    (void)record;
    return DECREE_FULL;
}

static bool folder_is_unused(const struct host *host, const struct host_start *start,
                             const struct identity *identity)
{
    struct disk_journal_options options = disk_options(host, start, identity->cluster_token,
                                                       identity->member_id);
    struct store_error ignored = {0};
    struct disk_journal *disk;
    bool is_unused;

    if (identity->version != IDENTITY_VERSION || disk_journal_open(&disk, &options, &ignored) != 0)
        return false;
    is_unused = disk_journal_recover(disk, stop_at_record, NULL, &ignored) == 0;
    disk_journal_close(disk);
    return is_unused;
}

static int make_standing(const struct host *host, struct host_start *start,
                         const struct identity *identity, char *error_text)
{
    struct store_error store_error = {0};

    if (host->members.force_new_cluster)
        return host_standing_of_survivor(start, identity, error_text);
    if (!folder_is_unused(host, start, identity))
        return host_standing_of_options(start, error_text);
    /* A restore writes a founder's identity, which shows whether the base is complete. */
    start->standing.fresh = true;
    if (roster_added_in(identity->member_id) == 0 &&
        (host->members.has_base || !host->members.join))
        return host_standing_of_options(start, error_text);
    if (disk_journal_erase(host->fs, host->data_dir, &store_error) != 0)
        return explain_unreadable(&store_error, error_text);
    return host_standing_of_newcomer(host, start, error_text);
}

/* ---- a directory with a standing ---- */

/* A node that joins has never needed the settings of the founders. */
static bool options_are_outdated(const struct host *host, const struct standing *standing)
{
    return (standing->roster.flags & ROSTER_CHANGED) != 0 || roster_added_in(standing->self) != 0 ||
           standing->recovering || host->members.force_new_cluster || host->members.join;
}

/* Sets the token and the id that the directory must have. */
static int expect_identity(const struct host *host, struct host_start *start,
                           const struct identity *identity, char *error_text)
{
    if (!options_are_outdated(host, &start->standing))
        return host_standing_of_options(start, error_text);
    if (strcmp(identity->member_name, host->name) != 0)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "%s belongs to member \"%s\", not to \"%s\"; start the member under its own name, "
            "or use another directory",
            host->data_dir, identity->member_name, host->name);
    memcpy(start->token, identity->cluster_token, sizeof(start->token));
    if (host->members.id != 0)
        start->standing.self = host->members.id;
    return 0;
}

/* ---- any directory ---- */

static int find_standing(const struct host *host, struct host_start *start, char *error_text)
{
    struct store_error store_error = {0};
    struct identity identity;
    int error;

    if (!host->members.can_change)
        return host_standing_of_options(start, error_text);
    if (host->data_dir == NULL)
        return host_standing_of_newcomer(host, start, error_text);
    error = load_standing(host, start, error_text);
    if (error != 0 && error != DECREE_NOT_FOUND)
        return error;
    start->is_stored = error == 0;
    error = identity_read(host->fs, host->data_dir, &identity, &store_error);
    if (error == DECREE_NOT_FOUND)
        return host_standing_of_newcomer(host, start, error_text);
    if (error != 0)
        return explain_unreadable(&store_error, error_text);
    return start->is_stored ? expect_identity(host, start, &identity, error_text)
                            : make_standing(host, start, &identity, error_text);
}

/* The same log leads to another state from another beginning. A later member gets the base from its peers. */
static int check_base(const struct host *host, const struct host_start *start, char *error_text)
{
    bool is_needed = (start->standing.roster.flags & ROSTER_HAS_BASE) != 0;

    if (host->members.has_base && !is_needed)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "%s has a base.snapshot, but its cluster began without one; remove that file",
            host->name);
    if (!host->members.has_base && is_needed && roster_added_in(start->standing.self) == 0)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "%s lacks the base.snapshot that its cluster began with; put that file back, or "
            "empty the data directory and run `decree member replace %s`",
            host->name, host->name);
    return 0;
}

/* Another process may have used the directory until it was locked, so the standing is read again. */
static int lock_folder(struct host *host, struct host_start *start, char *error_text)
{
    int error = host_open_disk(host, start, error_text);

    if (error != 0 || !host->members.can_change)
        return error;
    host->erases_folder = disk_journal_is_new(host->common.disk);
    error = load_standing(host, start, error_text);
    if (error != 0 && error != DECREE_NOT_FOUND)
        return error;
    if (start->is_stored != (error == 0) || start->is_new != host->erases_folder)
        return sentence_fail(error_text, DECREE_LOCKED,
                             "another process has just changed %s; try again", host->data_dir);
    if (start->is_lost)
        return host_find_lost_doubt(host, start, error_text);
    /* A refused recovery may have stored its guess with the doubt. The repair needs the real founders. */
    if (host_roster_is_guess(&start->standing.roster) &&
        !options_are_outdated(host, &start->standing))
        return host_standing_of_options(start, error_text);
    return 0;
}

int host_open_folder(struct host *host, struct host_start *start, char *error_text)
{
    int error = find_standing(host, start, error_text);

    if (error == 0 && host->data_dir != NULL)
        error = lock_folder(host, start, error_text);
    if (error != 0)
        return error;
    start->was_recovering = start->standing.recovering;
    if (host->members.force_new_cluster && start->is_new)
        log_warn(host->logger, "nothing_to_recover",
                 "node=%s reason=\"the member has no data, so it starts like any new one\"",
                 host->name);
    else if (host->members.force_new_cluster)
        start->standing.recovering = true;
    return check_base(host, start, error_text);
}
