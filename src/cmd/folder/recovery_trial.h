/* SPDX-License-Identifier: MIT */
/* recovery_trial.h -- finds out whether a server would start after the recovery of its folder.
 *
 * A recovery itself knows no state machine (host_recover()). The trial also loads the base, the checkpoint and the tables of the slab
 * files, and applies the journal to that store. If the journal has gaps, it logs the lost commands (lost_commands.h), and the keys of
 * the later writes that may have other results now (kv_doubts.h).
 *
 * Only a trial that has passed changes something: in a damaged folder, it sets aside the slab files that no checkpoint names.
 */
#ifndef DECREE_CMD_RECOVERY_TRIAL_H
#define DECREE_CMD_RECOVERY_TRIAL_H

#include "member_memory.h"

struct fs;

struct recovery_trial_options { /* all borrowed */
    const char *data_dir;
    struct fs *fs; /* the journal's file system; NULL: the usual one */
    const struct memory_limit *memory_limit;
    bool accepts_damage; /* the start will give up the damaged records of slab files */
    const struct logger *logger;
};

/* Tries the recovery, to see whether a server would start afterwards. A folder without a valid
 * identity passes, because nothing recovers it. So does the folder of another program than the
 * server. Errors, with a text of SENTENCE_BYTES: as host_recover(), and as snapshot_base_load(). */
int recovery_trial_run(const struct recovery_trial_options *options, char *error_text);

#define RECOVERY_DESPITE_DAMAGE "--force-new-cluster --accept-damaged-values"

enum recovery_outlook {
    RECOVERY_MAY_WORK,
    RECOVERY_NEEDS_LOSSES, /* It works only with RECOVERY_DESPITE_DAMAGE. */
    RECOVERY_FAILS         /* Too much of the folder is damaged. */
};

/* Predicts whether a recovery would work, so that a refused start can give the right advice. It
 * changes no file, and the options should have no logger. */
enum recovery_outlook recovery_trial_foresee(const struct recovery_trial_options *options,
                                             bool *ret_is_log_damaged);

#endif
