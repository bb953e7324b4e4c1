/* SPDX-License-Identifier: MIT */
/* serve_folder.h -- prepares the data folder for a start. It takes over the data of etcd, and opens
 * the journal's folder. */
#ifndef DECREE_CMD_SERVE_FOLDER_H
#define DECREE_CMD_SERVE_FOLDER_H

#include "serve_settings.h"

/* If the folder has data of etcd from which no member has started, this takes them over and reads
 * the settings again. The options must have their logger. The errors are those of the hook
 * `inherit` in command_feature.h. An error's text goes to `sentence`, a buffer of
 * SENTENCE_BYTES. */
int serve_folder_inherit(struct serve_settings *settings, const struct serve_flags *flags,
                         char *sentence);

/*
 * Finishes preparing the folder, calls `run`, and cleans up afterwards. `run` is serve_run() or
 * works like it.
 */
int serve_folder_run(struct serve_settings *settings,
                     int (*run)(struct serve_options *options, char *sentence), char *sentence);

#endif
