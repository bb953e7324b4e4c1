/* SPDX-License-Identifier: MIT */
/* backup_folder.h -- lists, reads and locks the folder of a backup (backup_file.h). Readers need no lock, and may work
 * while `decree backup --follow` writes. Errors are those of decree/error.h, with a text in folder->error_text.
 */
#ifndef DECREE_CMD_BACKUP_FOLDER_H
#define DECREE_CMD_BACKUP_FOLDER_H

#include <limits.h>
#include <stdio.h>

#include "backup_moments.h"
#include "sentence.h"

#define BACKUP_CHANGES ".changes"
#define BACKUP_SNAPSHOT ".snapshot"

/* This code is returned instead of an errno if a file can be read, but has wrong contents. */
#define BACKUP_WRONG (-1)

struct backup_folder {
    const char *path;
    uint64_t *numbers; /* These are the numbers of the files of changes, in ascending order. */
    size_t count, capacity;
    uint64_t *snapshots; /* These are the numbers of the snapshot files, in any order. */
    size_t snapshot_count, snapshot_capacity;
    uint64_t last_snapshot; /* the highest number of a snapshot file; 0: none */
    /* The end marker (backup_file.h): a position that the files of changes must reach, unless some
     * are lost. It is read before the files are listed. */
    struct backup_marker marker;
    int marker_fault; /* the result of reading the end marker: 0, an errno, or BACKUP_WRONG */
    struct backup_moments moments;
    uint64_t damaged_file; /* the number of the last damaged file; 0: none */
    /* This is the number of the last file of changes whose preceding file is missing or truncated,
     * or 0. */
    uint64_t torn_file;
    int last_errno; /* the errno behind the last DECREE_IO */
    char error_text[SENTENCE_BYTES];
};

struct backup_path {
    char text[PATH_MAX];
};

struct backup_path backup_path(const char *folder, uint64_t number, const char *ending);

/* Lists the files of folder->path, and forgets what was read before. Errors: INVALID, IO, NOMEM. */
[[nodiscard]] int backup_folder_list(struct backup_folder *folder);
void backup_folder_release(struct backup_folder *folder);

/* Lists the folder, and notes in folder->moments what can be restored. Damage is no error, and gets
 * a warning on standard error. Errors: those of backup_folder_list(), and VERSION. */
[[nodiscard]] int backup_folder_read(struct backup_folder *folder);

/* Works like backup_folder_read(), but reads only the files that the newest span needs. A span is a
 * period in which the backup saw each change as it happened. */
[[nodiscard]] int backup_folder_read_newest(struct backup_folder *folder);

/* Fills folder->moments from only the files `first` to `last`. The folder must be listed
 * already. */
[[nodiscard]] int backup_folder_read_between(struct backup_folder *folder, uint64_t first,
                                             uint64_t last);

/* Checks that the folder has not lost its newest changes, and that `latest` is the last moment
 * in them. The caller must have read up to the last file. Errors: CORRUPT; IO; NOT_FOUND if the
 * follower has begun a new chain, and has no full snapshot yet. */
[[nodiscard]] int backup_folder_check_end(struct backup_folder *folder,
                                          const struct backup_moment *latest);

/* Returns the highest number that a file of the folder has, or has had. */
uint64_t backup_folder_last_number(const struct backup_folder *folder);

/* Returns true if the files of changes up to `number` were all deleted since the folder was listed,
 * as --keep does. The newest file never expires. */
bool backup_folder_has_expired(const struct backup_folder *folder, uint64_t number);

/* Opens a file of changes. The reader must be closed even after an error. */
[[nodiscard]] int backup_folder_open_file(struct backup_folder *folder, uint64_t number,
                                          struct backup_reader *ret_reader);

/* Closes the reader. Returns `error` if that is not 0, and otherwise IO if a read has failed. */
[[nodiscard]] int backup_folder_close_file(struct backup_folder *folder, uint64_t number,
                                           struct backup_reader *reader, int error);

/* Gives the size of a snapshot file, and the SHA-256 at its end. Returns 0, an errno, or BACKUP_WRONG. */
[[nodiscard]] int backup_snapshot_identify(const char *path, struct backup_full *ret_full);

/* Returns true if the snapshot with this number is missing, or if its size or SHA-256 differs from
 * `full`. A file that cannot be read does not count as lost. */
bool backup_folder_has_lost_snapshot(const struct backup_folder *folder, uint64_t number,
                                     const struct backup_full *full);

/* Returns true if the folder now has an end marker (backup_file.h) whose checksum is right. */
bool backup_folder_has_marker(const struct backup_folder *folder);

/* Writes the end marker (backup_file.h), which records how far the files of changes are synced.
 * Returns false if it cannot. */
bool backup_folder_write_marker(const struct backup_folder *folder,
                                const struct backup_marker *marker);

/* Creates the folder if it is missing, and locks it until the process ends. *lock keeps the lock
 * file's descriptor, and must be -1 at the first call. A later call locks again if somebody has
 * deleted that file. Errors: IO, LOCKED. */
[[nodiscard]] int backup_folder_lock(struct backup_folder *folder, int *lock);
bool backup_folder_is_followed(const struct backup_folder *folder);

/* The file "backup.denied" exists from the time when a server has refused the follower's login until the
 * follower is up to date again. So authentication is on, even if the backup has missed that.
 * backup_folder_is_denied() copies the reason to ret_reason, which has SENTENCE_BYTES. */
void backup_folder_note_denial(const struct backup_folder *folder, const char *reason);
void backup_folder_end_denial(const struct backup_folder *folder);
bool backup_folder_is_denied(const struct backup_folder *folder, char *ret_reason);

/* Returns true if the path still names this open file. */
bool backup_path_names(const char *path, int file);

#endif
