/* SPDX-License-Identifier: MIT */
/* snapshot_commands.h -- the subcommands of `decree snapshot`; each gets its own word as argv[0]
 * and returns the exit status. */
#ifndef DECREE_CMD_SNAPSHOT_COMMANDS_H
#define DECREE_CMD_SNAPSHOT_COMMANDS_H

#include <stdint.h>

[[nodiscard]] int snapshot_save(int argc, char **argv);
[[nodiscard]] int snapshot_status(int argc, char **argv);
[[nodiscard]] int snapshot_restore(int argc, char **argv);
[[nodiscard]] int snapshot_convert(int argc, char **argv);

/* The cluster from which a snapshot was saved, and the store's revision at that time. */
struct snapshot_origin {
    uint64_t identity; /* of the cluster, or 0 if the file does not name it */
    int64_t revision;  /* 0 if the file cannot be read */
    uint64_t sum;      /* snapshot_sum_shorten() of its SHA-256, or 0 */
    bool is_damaged;
};

/* Reads a whole snapshot, as `decree snapshot status` does. If it is damaged or cannot be read,
 * this sets is_damaged and writes the reason to `sentence`. A file of etcd's format whose only
 * fault is a wrong SHA-256 can still be restored, so the other fields are filled for it too. */
struct snapshot_origin snapshot_read_origin(const char *path, char *sentence);

/* Gives the same origin sooner, because it does not compute the SHA-256 of a file of etcd's format.
 * So is_damaged may be false for a damaged file that names its cluster. */
struct snapshot_origin snapshot_skim_origin(const char *path);

#endif
