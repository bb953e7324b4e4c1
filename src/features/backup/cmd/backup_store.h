/* SPDX-License-Identifier: MIT */
/* backup_store.h -- finds the moment that a user asks for in a backup, and rebuilds the store as it
 * was then. Errors are those of decree/error.h, with a text in folder->error_text. */
#ifndef DECREE_CMD_BACKUP_STORE_H
#define DECREE_CMD_BACKUP_STORE_H

#include "backup_folder.h"
#include "file_store.h"

/*
 * Reads the folder, and finds the moment that the value of --to names. NULL means the latest one.
 * Errors: INVALID, CORRUPT, and those of reading.
 */
[[nodiscard]] int backup_moment_find(struct backup_folder *folder, const char *to,
                                     struct backup_moment *ret_moment);

/* Finds the latest state of the store that the backup can restore. The folder must be read already.
 * Errors: those of backup_folder_check_end(), and NOT_FOUND if the backup has no full snapshot yet
 * from which a restore can begin. */
[[nodiscard]] int backup_moment_latest(struct backup_folder *folder,
                                       struct backup_moment *ret_moment);

/* A store that is restored from a backup. A process has only one such store open at a time, because
 * each may take the process's whole memory budget. A second thread that needs a store waits in
 * backup_store_load(). */
struct backup_store {
    struct file_store file;
    /* If the owner sets this after backup_store_load(), the replay skips the compactions, so the
     * store keeps its whole history. */
    bool keeps_history;
    bool drops_values;
    /* This counts the restored leases whose TTL is unknown. They get the TTL
     * REPLAY_STAND_IN_SECONDS. */
    uint64_t stand_ins;
    /* If this has a complete copy of the registers and the ordered log, it replaces the snapshot's. */
    struct extras_replay extras;
};

/* backup_store_load() loads the snapshot on which the moment is based, and backup_store_replay()
 * applies the changes up to the moment. backup_store_open() does both.
 *
 * The store keeps its values in the folder of the file `near` (file_store_open()). NULL means the
 * snapshot's folder. Close the store even after an error. Errors: CORRUPT, VERSION, IO, NOMEM. */
[[nodiscard]] int backup_store_load(struct backup_store *store, struct backup_folder *folder,
                                    const struct backup_moment *moment, const char *near);
[[nodiscard]] int backup_store_replay(struct backup_store *store, struct backup_folder *folder,
                                      const struct backup_moment *moment);
[[nodiscard]] int backup_store_open(struct backup_store *store, struct backup_folder *folder,
                                    const struct backup_moment *moment, const char *near);
void backup_store_close(struct backup_store *store);

/* Restores the moment as a test, and closes the store again. The values are checked but not
 * kept, because the success of a restore does not depend on their contents. Unless ret_extras_ms is
 * NULL, it gets backup_store_extras_ms(). */
[[nodiscard]] int backup_store_try(struct backup_folder *folder, const struct backup_moment *moment,
                                   int64_t *ret_extras_ms);

/* Returns true if authentication is on in the newest state that can still be restored. */
bool backup_store_ends_with_auth(struct backup_folder *folder);

/* Returns the time of a replayed store's registers and ordered log. It is 0 if the store has none, and
 * its member, of release 0.6.0, would not have told of any. */
int64_t backup_store_extras_ms(const struct backup_store *store, const struct backup_folder *folder,
                               const struct backup_moment *moment);

#endif
