/* SPDX-License-Identifier: MIT */
/* folder_layout.h -- where a member keeps its files in the folder DATA that its user names.
 *
 *     DATA/identity, ...                  flat: a folder that was made with decree's own options, or by an earlier release
 *     DATA/member/identity, ...           nested: one that was made under etcd's name or with its flags, because runbooks remove
 *                                         and move DATA/member
 *     DATA/member/decree/identity, ...    taken over: beside etcd's member/snap and member/wal
 *
 * A nested folder also has an empty member/wal, and a placeholder as member/snap/db. Start scripts take a folder without them for
 * an empty one. And etcd fails on the placeholder, where it would otherwise serve an empty store.
 *
 * With --wal-dir, a folder that is not flat has its journal in WAL_DIR/decree. The file "journal-dir" then has that path, and a
 * newline. A start looks only at its existence: a member without the flag would miss its journal.
 *
 * Commit b77d9452 is the first that writes these files.
 */
#ifndef DECREE_CMD_FOLDER_LAYOUT_H
#define DECREE_CMD_FOLDER_LAYOUT_H

#include "fs_split.h"
#include "start_plan.h"

#define LAYOUT_PATH_BYTES (FS_PATH_MAX + 32u) /* the journal refuses a path that is cut here */
#define JOURNAL_DIR_NAME "journal-dir"
#define TAKEOVER_RECORD_NAME "takeover"

enum layout_kind { LAYOUT_FLAT = 1, LAYOUT_NESTED, LAYOUT_INHERITED };

struct folder_layout {
    enum layout_kind kind;
    const char *given, *wal_dir;  /* borrowed; wal_dir may be NULL */
    char home[LAYOUT_PATH_BYTES]; /* of decree's files */
    char member[LAYOUT_PATH_BYTES], etcd_log[LAYOUT_PATH_BYTES];
    bool has_etcd;           /* files of etcd */
    bool awaits_inheritance; /* no member has started from them yet */
    /* If the folder has two states: */
    const char *first, *second;
    char etcd_state[LAYOUT_PATH_BYTES], taken[LAYOUT_PATH_BYTES];
    /* For folder_layout_prepare(): */
    bool has_made_given;
    char journal[LAYOUT_PATH_BYTES];
    struct fs_split split;
    int journal_lock;
};

/* Only looks. nests: a new folder is nested. The layout must not be copied. */
void folder_layout_find(struct folder_layout *layout, const char *given, const char *wal_dir,
                        bool nests);

/* Errors, with a sentence of SENTENCE_BYTES: as start_check_place(). A folder that does not exist is fine. */
int folder_layout_check(const struct folder_layout *layout, char *sentence);

/* Makes what a nested folder has for scripts. Errors, with a sentence: IO. */
int folder_layout_mark(struct folder_layout *layout, char *sentence);

/* Removes that again if the folder has no state, as after a start that has failed. */
void folder_layout_unmark(const struct folder_layout *layout);

/* The file system for the journal; NULL: the usual one. It is valid as long as the layout. Errors, with a sentence: IO, LOCKED,
 * IDENTITY. */
int folder_layout_open_journal(struct folder_layout *layout, struct fs **ret_fs, char *sentence);

/* Returns true if the journal is not with the other files. */
bool folder_layout_is_split(const struct folder_layout *layout);

/* Returns true if the folder has a checkpoint, a slab file or a base. */
bool folder_has_saved_state(const char *folder);

/* As fs_make_directories(). The path begins with top, and each new directory below top inherits its owner (fs_owner.h). */
int folder_make_below(const char *top, const char *path);

bool folder_is_placeholder(const char *path);

bool folder_has(const char *folder, const char *name);

/* Returns true if the folder has a file whose name ends so. */
bool folder_has_ending(const char *folder, const char *ending);

#endif
