/* SPDX-License-Identifier: MIT */
/* backup_commands.h -- the parts of `decree backup`, and what `decree snapshot restore` needs of them. */
#ifndef DECREE_CMD_BACKUP_COMMANDS_H
#define DECREE_CMD_BACKUP_COMMANDS_H

#include "client_options.h"

struct backup_arguments {
    struct client_settings settings; /* first: see command_line_default() */
    const char *command, *folder;
    const char *second; /* the file of export; the prefix of changes and undo */
    const char *to;     /* NULL: the latest moment */
    int64_t keep_ms, full_every_ms, age_ms_max;
    int64_t first_revision, last_revision; /* of undo; 0: none is named */
    uint64_t history; /* of these revisions: the number of one of its files; 0: any */
    bool wants_deletions, is_dry_run, allows_other_cluster;
};

/* Each returns the exit status. */
int backup_follow(const struct backup_arguments *arguments);
int backup_status(const struct backup_arguments *arguments);
int backup_list(const struct backup_arguments *arguments);
int backup_changes(const struct backup_arguments *arguments);
int backup_verify(const struct backup_arguments *arguments);
int backup_undo(const struct backup_arguments *arguments);
int backup_export(const struct backup_arguments *arguments);

/* If *file is a backup's folder, or `to` is not NULL: writes the snapshot of that moment to a file without a name in the folder
 * `scratch`, and sets *file to a path that opens it while the process lives. Returns 0, or an error with a sentence. */
int backup_replace_folder(const char **file, const char *to, const char *scratch, char *sentence);

#endif
