/* SPDX-License-Identifier: MIT */
/* backup_heir.h -- decides whether a store that cannot continue a backup's changes may begin a new chain of
 * files in its folder. Such a store is an HEIR.
 *
 * A folder belongs to one store, its OWNER, because --keep deletes the older chains. These are heirs:
 *
 *   1. The owner, if a compaction has removed changes that the backup lacks. But an old copy of the owner's
 *      disks has its identity too. So this ends once a store with that identity has shown another history.
 *   2. A cluster that was recovered from the owner, which its roster shows.
 *   3. A store that proves by its digest (history_digest.h) that it has the backup's whole history, or that it
 *      has leapt (kv_leap()) from one of the backup's moments. A rehearsal can prove that too, so most of the
 *      endpoints must lead to the store.
 *
 * While the follower finds neither the owner nor an heir, the file "backup.refusal" makes `decree backup status`
 * fail. It has "1" if the identity has shown another history and else "0", a space, and a sentence.
 */
#ifndef DECREE_CMD_BACKUP_HEIR_H
#define DECREE_CMD_BACKUP_HEIR_H

#include "backup_proof.h"

struct heir_search {
    struct backup_owner owner; /* all zero if the folder has none yet */
    bool has_forked;           /* A store with the owner's identity has shown another history. */
    struct history_answer refused; /* the last store whose proof has failed */
    char refusal[SENTENCE_BYTES];  /* as in the file; empty if there is none */
};

enum heir_result {
    HEIR_FOUND = 1, /* The heir is the owner now. */
    HEIR_REFUSED,
    HEIR_UNKNOWN /* No server has answered, or the owner can continue after all. */
};

/* Asks all endpoints for an heir. `end` is the last whole frame of the open chain, or all zero. Unless
 * the result is HEIR_UNKNOWN, folder->error_text explains it. */
enum heir_result backup_find_heir(struct heir_search *search, struct backup_folder *folder,
                                  struct client *client, const struct backup_place *end);

/* Finds the owner of a folder whose newest files are read, and reads the refusal. */
void backup_begin_search(struct heir_search *search, struct backup_folder *folder);

/* Reads the refusal that a follower has left in the folder, if any. */
void backup_read_refusal(struct heir_search *search, const char *folder);

/* Call this when the owner is followed again. */
void backup_end_refusal(struct heir_search *search, const char *folder);

#endif
