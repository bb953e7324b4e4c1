/* SPDX-License-Identifier: MIT */
/* recovery_trial.h -- finds out whether a server would start after the recovery of its folder.
 *
 * The recovery itself, host_recover(), does not look at the state machine. A trial does: it
 * loads the base, the checkpoint and the tables of the slab files, and applies the journal to
 * that store. If the journal has gaps, the trial logs the lost commands (lost_commands.h). It
 * also logs the keys of later writes whose results may differ now (kv_doubts.h).
 *
 * A trial changes no file, with one exception. If it passes and the folder is damaged, it sets
 * aside the slab files that no checkpoint names.
 */
#ifndef DECREE_CMD_RECOVERY_TRIAL_H
#define DECREE_CMD_RECOVERY_TRIAL_H

#include "member_memory.h"

struct fs;

struct recovery_trial_options { /* all borrowed */
    const char *data_dir;
    struct fs *fs; /* the journal's file system; NULL: the usual one */
    const struct memory_limit *memory_limit;
    /* The server is allowed to drop damaged records of slab files when it starts. */
    bool accepts_damage;
    const struct logger *logger;
    /* If this is not NULL, it gets the revision of the recovered store, provided that it is known. */
    int64_t *ret_revision;
    uint64_t
        leap; /* the number of the recovery's COMMAND_LEAP; the trial fails if that would not work */
};

/* Tries the recovery, to see whether a server would start afterwards. Two kinds of folder pass
 * without being judged: one without a valid identity, for which no recovery will run, and one that
 * belongs to another program than the server. An error's text goes to `error_text`, a buffer of
 * SENTENCE_BYTES. The errors are those of host_recover() and of snapshot_base_load(). */
[[nodiscard]] int recovery_trial_run(const struct recovery_trial_options *options,
                                     char *error_text);

/* Checks that a leap to the clock (kv.h) can pass all earlier revisions, as far as the store's own
 * `revision` shows. Errors: INVALID. */
[[nodiscard]] int recovery_check_clock(int64_t revision, char *error_text);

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
