/* SPDX-License-Identifier: MIT */
/* folder_remains.h -- reads the saved store and the journal's commands from a data folder, however
 * damaged it is. No file is changed. */
#ifndef DECREE_CMD_FOLDER_REMAINS_H
#define DECREE_CMD_FOLDER_REMAINS_H

#include <decree/paxos.h>

#include "byte_buffer.h"
#include "folder_layout.h"

struct folder_remains { /* The struct is all zero at first, and must not be moved. */
    /* These are the bytes of the store from the latest checkpoint, or else from base.snapshot. No
     * checksum has been compared. */
    struct byte_buffer saved;
    bool is_base; /* `saved` is from base.snapshot. */
    /* `saved` has the format of a snapshot, not that of a checkpoint's image. */
    bool is_snapshot;
    /* No store is saved, and none is needed, because the journal has the whole history. */
    bool begins_empty;
    bool knows_slot;  /* `slot` is exact. */
    decree_slot slot; /* The saved store has at least the commands up to this slot. */

    /* These are the journal's undamaged votes, one per slot, sorted by slot. A command that the
     * Paxos core would skip has no value. */
    struct decree_pvalue *votes;
    size_t vote_count, vote_capacity;
    decree_slot last_slot; /* the highest slot that is known to have had a vote */
    bool knows_end; /* The file "synced" is undamaged, so no slot after last_slot has had a vote. */

    /*
     * These votes come from damaged records, so their bytes may be wrong. They are sorted by slot,
     * and each has a value.
     */
    struct decree_pvalue *damaged;
    size_t damaged_count, damaged_capacity;

    struct fs_split split;
    char journal_dir[LAYOUT_PATH_BYTES];
    struct fs *trial;
    struct disk_journal *journal; /* it holds the folder's lock */
};

/* Reads the saved store and the votes, and locks the folder. An error's text goes to `error_text`,
 * a buffer of SENTENCE_BYTES. Errors: INVALID (no member has had the folder), LOCKED, VERSION, IO,
 * NOMEM. Release the remains after an error too. */
[[nodiscard]] int folder_remains_read(struct folder_remains *remains,
                                      const struct folder_layout *layout, char *error_text);

/* Works like folder_remains_read(), but reads only the journal's votes, and leaves the folder
 * unlocked. */
[[nodiscard]] int folder_remains_read_votes(struct folder_remains *remains, struct fs *fs,
                                            const char *data_dir, char *error_text);
void folder_remains_release(struct folder_remains *remains);

#endif
