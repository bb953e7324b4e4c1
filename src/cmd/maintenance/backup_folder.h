/* SPDX-License-Identifier: MIT */
/* backup_folder.h -- the folder of a backup on the disk (backup_file.h). Readers need no lock, and may work beside the follower.
 * Errors are those of decree/error.h, with a text in the folder's sentence. */
#ifndef DECREE_CMD_BACKUP_FOLDER_H
#define DECREE_CMD_BACKUP_FOLDER_H

#include <limits.h>
#include <stdio.h>

#include "backup_moments.h"
#include "sentence.h"

#define BACKUP_CHANGES ".changes"
#define BACKUP_SNAPSHOT ".snapshot"

struct backup_folder {
    const char *path;
    uint64_t *numbers; /* of the files of changes, ascending */
    size_t count, room;
    struct backup_moments moments;
    uint64_t damaged_file,
        torn_file; /* the last that is damaged, and that lacks the end of the one before; 0: none */
    char sentence[SENTENCE_BYTES];
};

struct backup_path {
    char text[PATH_MAX];
};

struct backup_path backup_path(const char *folder, uint64_t number, const char *ending);

/* Lists the files of folder->path, and forgets what was read before. Errors: INVALID, IO, NOMEM. */
int backup_folder_list(struct backup_folder *folder);
void backup_folder_release(struct backup_folder *folder);

/* Both list the folder, and fill its moments. The second reads only as much as the newest span needs. Damage is no error, and gets
 * a warning on standard error. Errors: those of the listing, and VERSION. */
int backup_folder_read(struct backup_folder *folder);
int backup_folder_read_newest(struct backup_folder *folder);

/* The reader needs a close after an error too. The close returns `error`, or else IO if a read has failed. */
int backup_folder_open_file(struct backup_folder *folder, uint64_t number,
                            struct backup_reader *ret_reader);
int backup_folder_close_file(struct backup_folder *folder, uint64_t number,
                             struct backup_reader *reader, int error);

/* Gives the size of a snapshot file, and the SHA-256 at its end. */
bool backup_snapshot_identify(const char *path, struct backup_full *ret_full);

/* Makes the folder if it is missing, and locks it until the process ends. Errors: IO, LOCKED. */
int backup_folder_lock(struct backup_folder *folder);
bool backup_folder_is_followed(const struct backup_folder *folder);

/* Deletes the files that are only needed for moments before this time, the oldest first. */
void backup_folder_trim(struct backup_folder *folder, int64_t time_ms);

#endif
