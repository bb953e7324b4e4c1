/* SPDX-License-Identifier: MIT */
/* run_folder.h -- the folder in which the processes of one group find each other and keep their
 * data.
 *
 *     DIR/cluster     the number of processes and their addresses; the first process writes it
 *     DIR/ID/pid      the pid file of process ID; see pid_file.h
 *     DIR/ID/data/    its journal
 *     DIR/ID/log      its output, if `decree master` started it
 *
 * The cluster file is one line: "decree-processes 1 COUNT HOST PORT TOKEN". Process ID talks to its
 * peers on PORT + ID. HOST is a loopback address that is chosen at random for this folder. So the
 * ports of two groups do not collide, and a restarted process gets its old address back. On a
 * system without further loopback addresses, HOST is 127.0.0.1.
 */
#ifndef DECREE_CMD_RUN_FOLDER_H
#define DECREE_CMD_RUN_FOLDER_H

#include "cluster_spec.h"
#include "sentence.h"

#define RUN_FOLDER_DEFAULT "decree.run"
#define RUN_FOLDER_VARIABLE "DECREE_RUN_DIR"
#define RUN_PATH_BYTES 1024u

struct run_folder {
    char path[RUN_PATH_BYTES];
    uint32_t count;
    char host[16];
    uint16_t port;
    char token[33];
};

/* Returns the folder's path: `given` if that is not NULL, or else the value of RUN_FOLDER_VARIABLE,
 * or else the default. */
const char *run_folder_name(const char *given);

/* Opens the folder. If it is new, this creates it with its parents, and chooses the addresses.
 * Errors: INVALID, if it was made for another count; IO; CORRUPT. An error's text goes to
 * `sentence`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int run_folder_open(struct run_folder *folder, const char *path, uint32_t count,
                                  char *sentence);

/* Lists the processes as the members of a cluster. Process N has the name "N" and the member id N +
 * 1. */
void run_folder_cluster(const struct run_folder *folder, struct cluster_spec *ret_cluster);

/* Writes "PATH/ID/NAME" to ret_path, which holds RUN_PATH_BYTES. If `name` is NULL, it writes
 * "PATH/ID". */
void run_folder_path(const char *path, uint32_t id, const char *name, char *ret_path);

/* Makes a new folder for one run of `decree master`, which only this user can access. On failure,
 * it returns IO and writes the reason to `sentence`. */
[[nodiscard]] int run_folder_make_fresh(char *ret_path, char *sentence);

/* Writes the path of the directory in which run_folder_make_fresh() makes its folders. */
void run_folder_fresh_root(char *ret_path);

/* Deletes the folder and everything in it. */
void run_folder_remove(const char *path);

#endif
