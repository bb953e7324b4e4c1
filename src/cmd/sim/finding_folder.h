/* SPDX-License-Identifier: MIT */
/* finding_folder.h -- the folder in which `decree sim --forever` keeps its failed runs
 * ("findings"), as GROUP-SEED-HASH.txt.
 *
 * GROUP names the checker or the assertion that has failed. HASH is a hash of the run's options.
 * The number of files is limited for each group, so a frequent failure leaves room for a rare
 * one. Several processes may share a folder.
 */
#ifndef DECREE_CMD_FINDING_FOLDER_H
#define DECREE_CMD_FINDING_FOLDER_H

#include <limits.h>

#include "finding.h"

#define FINDING_GROUP_FILES_MAX 20u
#define FINDING_FOLDER_FILES_MAX 1000u

/* Returns NULL if files can be made in the folder, or else the reason. Leaves no new folder behind. */
const char *finding_folder_check(const char *folder);

/* Writes the file of a failed run, whole or not at all, and makes the folder if necessary. Returns
 * NULL, or the reason why the file is not kept. */
const char *finding_folder_keep(const char *folder, const struct finding *finding,
                                char path[PATH_MAX]);

#endif
