/* SPDX-License-Identifier: MIT */
/* serve_folder.c -- prepares the data folder for a start; see serve_folder.h. */
#include "serve_folder.h"

#include "base_annex.h"
#include "base_image.h"
#include "command_feature.h"
#include "data_folder.h"
#include "etcd_file.h"
#include "recovery_trial.h"
#include "register_backup.h"

int serve_folder_inherit(struct serve_settings *settings, const struct serve_flags *flags,
                         char *sentence)
{
    struct serve_options *options = &settings->options;
    const struct logger *logger = options->logger;
    int error;

    if (!settings->layout.awaits_inheritance)
        return 0;
    error = command_hooks().inherit(options, &settings->layout, sentence);
    if (error == 0)
        error = serve_settings_read_inherited(settings, flags, sentence);
    options->logger = logger;
    /* The hook `inherit` has already made the new cluster. */
    options->settings.force_new_cluster = false;
    return error;
}

/* Updates the file "journal-dir" in case --wal-dir has moved, because a salvage finds the journal
 * through that file. This runs only once the journal is open, so a wrong --wal-dir is never
 * recorded. */
static void record_journal_dir(const struct serve_options *options)
{
    char sentence[SENTENCE_BYTES];

    if (options->journal_dir != NULL &&
        folder_record_journal(options->data_dir, options->journal_dir, sentence) != 0)
        log_warn(options->logger, "wal_dir_not_recorded",
                 "reason=\"%s\" hint=\"the next start tries again\"", sentence);
}

int serve_folder_run(struct serve_settings *settings,
                     int (*run)(struct serve_options *options, char *sentence), char *sentence)
{
    static const char *const needed[] = {
        SNAPSHOT_BASE_NAME, BASE_LOG_NAME, REGISTER_BACKUP_NAME, FOUNDERS_NAME,
        JOURNAL_DIR_NAME,   "snap/db",     TAKEOVER_RECORD_NAME, NULL};
    struct serve_options *options = &settings->options;
    struct folder_layout *layout = &settings->layout;
    struct etcd_file lock = {.is_open = false};
    int error = command_hooks().guard_folder != NULL
                    ? command_hooks().guard_folder(layout, &lock, sentence)
                    : 0;

    if (error == 0 && options->failpoints_host != NULL && layout->wal_dir != NULL)
        error = sentence_fail(sentence, DECREE_INVALID, "--failpoints does not go with --wal-dir");
    if (error == 0)
        error = folder_layout_mark(layout, sentence);
    if (error == 0)
        error = folder_layout_open_journal(layout, &options->fs, sentence);
    options->journal_dir = options->fs != NULL ? layout->journal : NULL;
    options->needed_files = needed;
    options->on_journal_open = record_journal_dir;
    if (error == 0 && layout->wal_dir != NULL && options->fs == NULL)
        log_info(
            options->logger, "flag_without_effect",
            "flag=--wal-dir reason=\"earlier releases can open this folder, so its journal stays in it\"");
    if (error == 0 && options->settings.force_new_cluster)
        error = recovery_trial_run(
            &(struct recovery_trial_options){options->data_dir, options->fs, &options->memory_limit,
                                             options->settings.accepts_damage, options->logger,
                                             NULL},
            sentence);
    if (error == 0)
        error = run(options, sentence);
    folder_layout_unmark(layout);
    etcd_file_close(&lock);
    return error;
}
