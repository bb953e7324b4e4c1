/* SPDX-License-Identifier: MIT */
/* user_folder.h -- a real folder for a user's machine on disk, and a model of what a crash leaves of it.
 *
 * The machine may use any library to access the folder. At each decree_sim_fsync(), the model lists
 * the folder; such a listing is called a "look". The model also notes what that fsync makes durable:
 * the bytes of a file, or the names in the folder. After a loss of power:
 *
 *     - the folder has the names of any one look since the folder's last fsync;
 *     - each file has its durable size, its present size, or, if it has grown, a size in between;
 *     - each sector has either its durable or its present contents.
 *
 * The model keeps each known file open, so that the file's inode number is not used again.
 */
#ifndef DECREE_SIM_USER_FOLDER_H
#define DECREE_SIM_USER_FOLDER_H

#include <sys/types.h>

#include "byte_buffer.h"
#include "prng.h"

#define FOLDER_PATH_BYTES 512u
#define FOLDER_NAME_BYTES 256u

struct folder_file {
    int descriptor; /* -1: the file is only in the model */
    ino_t inode;
    struct byte_buffer durable, present;
};

struct folder_name {
    size_t look, file;
    char text[FOLDER_NAME_BYTES];
};

/* A model of the folder's files. It is empty when it is all zero. A "look" is one listing of the
 * folder. Look 0 has the durable names, and last_look the present ones. */
struct folder_model {
    struct folder_file *files;
    size_t file_count, file_capacity;
    /* The names of all listings of the folder, sorted by the listing's number (`look`), and then by
     * text. */
    struct folder_name *names;
    size_t name_count, name_capacity;
    size_t last_look;
};

struct user_folder {
    char path[FOLDER_PATH_BYTES];
    struct folder_model model;
    bool is_modelled;
    /* NULL, or the text of the first problem. Either a file operation of the simulator has failed,
     * or the folder has something that the model does not support, such as a subfolder. */
    const char *mistake;
    uint64_t fsyncs;
    /* If this is not NULL, one fsync is chosen at random, and `moment` becomes a copy of the model
     * just before it. */
    struct prng *prng;
    struct folder_model moment;
    uint64_t moments;
};

/* These make an empty folder in TMPDIR, and delete it. */
void user_folder_open(struct user_folder *folder);
void user_folder_close(struct user_folder *folder);

/* From now on, this thread's calls of decree_sim_fsync() concern this folder. NULL means none. */
void user_folder_enter(struct user_folder *folder);

/* Overwrites `copy` with the folder's present state. */
void user_folder_copy(struct user_folder *folder, struct folder_model *copy);

/* Replaces the folder's files with those of `copy`, which becomes empty. */
void user_folder_restore(struct user_folder *folder, struct folder_model *copy);

void folder_model_lose_power(struct folder_model *model, struct prng *prng);
void folder_model_release(struct folder_model *model);

#endif
