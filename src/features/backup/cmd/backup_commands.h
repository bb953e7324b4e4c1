/* SPDX-License-Identifier: MIT */
/* backup_commands.h -- declares the subcommands of `decree backup`, and the function with which
 * `decree snapshot restore` reads a backup. */
#ifndef DECREE_CMD_BACKUP_COMMANDS_H
#define DECREE_CMD_BACKUP_COMMANDS_H

#include "client_options.h"

/* A backup whose newest copy is older is out of date, unless --max-age says otherwise. */
#define BACKUP_AGE_MS_MAX 60000

struct backup_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *command, *folder;
    /* The second argument is the file for `export`, and the prefix for `changes` and `undo`. */
    const char *second;
    const char *to; /* the value of --to; NULL means the latest moment */
    int64_t keep_ms, full_every_ms, age_ms_max;
    /* These are the revisions that `undo` reverts, or 0 if the user has named none. */
    int64_t first_revision, last_revision;
    /* A backup may have the same revision more than once, if it has followed clusters with
     * different histories. This selects one history by the number of one of the backup's files. 0
     * allows any history. */
    uint64_t history;
    bool wants_deletions, is_dry_run, allows_other_cluster, may_lack_auth;
};

/* These carry out the subcommands of `decree backup`, and return the exit status. */
[[nodiscard]] int backup_follow(const struct backup_arguments *arguments);
[[nodiscard]] int backup_status(const struct backup_arguments *arguments);
[[nodiscard]] int backup_list(const struct backup_arguments *arguments);
[[nodiscard]] int backup_changes(const struct backup_arguments *arguments);
[[nodiscard]] int backup_verify(const struct backup_arguments *arguments);
[[nodiscard]] int backup_undo(const struct backup_arguments *arguments);
[[nodiscard]] int backup_export(const struct backup_arguments *arguments);

/* If *folder has the copies of several backups, this lists them on standard error, and sets *folder
 * to the newest, or fails if that is unclear. A path that ends with "/." means the backup at the top. Call it only once. Returns
 * 0, or an error with a message in `error_text`. */
[[nodiscard]] int backup_choose_copy(const char **folder, char *error_text);

/* Lets a backup's folder be used in place of a snapshot file. It acts only if *file is such a
 * folder, or if `to` is not NULL. It then builds a snapshot of the moment `to`, or of the latest
 * moment, as a nameless file in the folder `scratch`. *file is set to a path that opens this
 * snapshot for as long as the process lives. Returns 0, or an error with a message in
 * `error_text`. */
[[nodiscard]] int backup_replace_folder(const char **file, const char *to, bool may_lack_auth,
                                        const char *scratch, char *error_text);

#endif
