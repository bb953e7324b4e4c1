/* SPDX-License-Identifier: MIT */
/* folder_remains.h -- reads the saved store and the commands of a data folder, however damaged it is. No file is changed. */
#ifndef DECREE_CMD_FOLDER_REMAINS_H
#define DECREE_CMD_FOLDER_REMAINS_H

#include <decree/paxos.h>

#include "byte_buffer.h"
#include "folder_layout.h"

struct folder_remains { /* all zero at first; it must not move */
    /* The store's part of the latest checkpoint, or else the base. No checksum has been compared. */
    struct byte_buffer saved;
    bool is_base;     /* It is the base, in either form. */
    bool is_snapshot; /* It has the form of a snapshot, not that of an image. */
    bool
        begins_empty; /* nothing is saved, and nothing needs to be: the journal has all of the history */
    bool knows_slot;  /* up to which the saved store has the commands */
    decree_slot slot; /* if that is not known, the store has at least the commands up to this one */

    /* One vote for each slot that has a whole one, in order. A command that the core would skip has no value. */
    struct decree_pvalue *votes;
    size_t vote_count, vote_capacity;
    decree_slot last_slot; /* the highest slot that is known to have had a vote */
    bool knows_end;        /* the file "synced" is whole, so no later slot has had one */

    /* Votes as they read in damaged records, by slot. Each has a value. */
    struct decree_pvalue *damaged;
    size_t damaged_count, damaged_capacity;

    struct fs_split split;
    char journal_dir[LAYOUT_PATH_BYTES];
    struct fs *trial;
    struct disk_journal *journal; /* it holds the folder's lock */
};

/* Errors, with a sentence of SENTENCE_BYTES: INVALID (no member has had the folder), LOCKED, VERSION, IO, NOMEM. Release the remains
 * after an error too. */
int folder_remains_read(struct folder_remains *remains, const struct folder_layout *layout,
                        char *sentence);

/* Reads only the votes, and leaves the folder unlocked. Errors: the same. */
int folder_remains_read_votes(struct folder_remains *remains, struct fs *fs, const char *data_dir,
                              char *sentence);
void folder_remains_release(struct folder_remains *remains);

#endif
