/* SPDX-License-Identifier: MIT */
/* folder_layout.h -- where a member keeps its files in the folder DATA that its user names.
 *
 * There are three layouts:
 *
 *     flat          DATA/identity, ...                 made with decree's own options, or by an earlier release
 *     nested        DATA/member/identity, ...          made when decree runs under the name etcd, or with etcd's flags
 *     taken over    DATA/member/decree/identity, ...   beside etcd's member/snap and member/wal
 *
 * The nested layout exists because runbooks for etcd remove or move DATA/member. It also has an empty folder member/wal,
 * and a placeholder file member/snap/db, because start scripts for etcd consider a folder without them empty. The
 * placeholder is a link to a file that cannot be read, so a job that copies it as a backup fails. It also makes a real etcd
 * fail on this folder, instead of serving an empty store.
 *
 * In a folder that was taken over, etcd's outdated database moves to member/snap/db.before-decree, and the placeholder takes
 * its name. Release 0.7.0 is the first that does so.
 *
 * Such a folder also has a symbolic link member/.touch to "decree". At its start, etcd 3.4 to 3.7 writes and
 * deletes a file of that name, so it fails while member/decree is a folder. Once that folder is gone, etcd deletes the
 * link, and leaves an empty file member/decree. Commit f18d9aec is the first that makes the link.
 *
 * With --wal-dir, the journal is in WAL_DIR/decree, except in the flat layout. The file "journal-dir" then holds that path
 * and a newline. A start checks only whether this file exists, to notice that the flag --wal-dir is missing. A salvage
 * reads the path, so a start corrects it once the journal is open.
 *
 * Commit b77d9452 is the first that writes these files.
 */
#ifndef DECREE_CMD_FOLDER_LAYOUT_H
#define DECREE_CMD_FOLDER_LAYOUT_H

#include "fs_split.h"
#include "start_plan.h"

/* The size of a buffer for a path. A longer path is truncated. That is safe, because the
 * truncated path is still too long for the journal, which refuses it. */
#define LAYOUT_PATH_BYTES (FS_PATH_MAX + 32u)
#define JOURNAL_DIR_NAME "journal-dir"
#define TAKEOVER_RECORD_NAME "takeover"
/* The presence of this file says that the member has known authentication to be on, and must not open its
 * peer port. Release 0.7.0 is the first that writes it. */
#define HAD_USERS_NAME "had-users"
#define OLD_DATABASE_NAME "db.before-decree"

enum layout_kind { LAYOUT_FLAT = 1, LAYOUT_NESTED, LAYOUT_INHERITED };

struct folder_layout {
    enum layout_kind kind;
    const char *given, *wal_dir;  /* borrowed; wal_dir may be NULL */
    char home[LAYOUT_PATH_BYTES]; /* the folder with decree's files */
    char member[LAYOUT_PATH_BYTES], etcd_log[LAYOUT_PATH_BYTES];
    bool has_etcd; /* The folder has files of etcd. */
    /* The folder has data of etcd, and no member has started from them yet. */
    bool awaits_inheritance;
    /* A folder may hold data in several layouts. These are the paths of the first two that were
     * found, or NULL. */
    const char *first, *second;
    char etcd_state[LAYOUT_PATH_BYTES], taken[LAYOUT_PATH_BYTES];
    /* folder_layout_mark() and folder_layout_open_journal() use the following fields. */
    bool has_made_given;
    bool is_in_use; /* The folder has no data yet, but another process has started in it. */
    char journal[LAYOUT_PATH_BYTES];
    struct fs_split split;
    int journal_lock;
};

/* Finds the folder's layout, and changes no file. If `nests` is true, a new folder gets the
 * nested layout. The struct points into itself, so it must not be copied. */
void folder_layout_find(struct folder_layout *layout, const char *given, const char *wal_dir,
                        bool nests);

/* Checks whether a member can start in the folder. A folder that does not exist is fine. The errors
 * are those of start_check_place(). An error's text goes to `error_text`, a buffer of
 * SENTENCE_BYTES. */
[[nodiscard]] int folder_layout_check(const struct folder_layout *layout, char *error_text);

/* Returns true for the folder of a program that embeds the library, or of `decree log`. */
bool folder_is_of_program(const char *folder);

/* Makes the empty member/wal and the placeholder member/snap/db, which start scripts for etcd
 * expect. On failure, it returns IO and writes the reason to `error_text`. */
[[nodiscard]] int folder_layout_mark(struct folder_layout *layout, char *error_text);

/* Renames etcd's database to OLD_DATABASE_NAME, and puts the placeholder in its place. Errors: IO. */
[[nodiscard]] int folder_layout_retire_database(const struct folder_layout *layout,
                                                char *error_text);

/* Undoes that, unless member/snap/db is another file than the placeholder by now. Errors: IO. */
[[nodiscard]] int folder_layout_recall_database(const struct folder_layout *layout,
                                                char *error_text);

/* Undoes folder_layout_mark() if the folder has no data, as after a start that has failed. */
void folder_layout_unmark(const struct folder_layout *layout);

/* Sets *ret_fs to the file system that the journal must use, or to NULL for the usual one. That
 * file system is valid as long as `layout` is. It fails with IO, LOCKED or IDENTITY, and writes the
 * reason to `error_text`. */
[[nodiscard]] int folder_layout_open_journal(struct folder_layout *layout, struct fs **ret_fs,
                                             char *error_text);

/* Writes the journal's path to the file "journal-dir" in `home`, unless the file has it already. It
 * fails as directory_replace() does, and writes the reason to `error_text`. */
[[nodiscard]] int folder_record_journal(const char *home, const char *journal, char *error_text);

/* Returns true if the journal is in another folder than the member's other files (--wal-dir). */
bool folder_layout_is_split(const struct folder_layout *layout);

/* Returns true if the folder has a checkpoint, a slab file or a base. */
bool folder_has_saved_state(const char *folder);

/* Works like fs_make_directories(). `path` begins with `top`, and each new directory below `top`
 * gets the owner of its parent (fs_owner.h). */
[[nodiscard]] int folder_make_below(const char *top, const char *path);

bool folder_is_placeholder(const char *path);
bool folder_is_empty_file(const char *path);

bool folder_has(const char *folder, const char *name);

/* Returns true if the folder has a file whose name has this ending. */
bool folder_has_ending(const char *folder, const char *ending);

#endif
