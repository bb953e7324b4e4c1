/* SPDX-License-Identifier: MIT */
/* etcd_snapshot.h -- reads a file of etcd: a snapshot, which is its database with a SHA-256 behind it, or the bare database
 * member/snap/db. Long work reports its progress on standard error. */
#ifndef DECREE_CMD_ETCD_SNAPSHOT_H
#define DECREE_CMD_ETCD_SNAPSHOT_H

#include "etcd_database.h"
#include "etcd_file.h"

#define ETCD_DAMAGE_ADVICE \
    "restore a snapshot, or start the other members with --lost-members and the name of this one"

struct etcd_snapshot {
    const char *path;
    bool skips_sum; /* a wrong SHA-256 is no error */
    /* Both are options for the load; see struct etcd_database_options. leaves_values keeps large
     * values out of the store. skipping_bytes, unless 0, is the memory for building the store
     * without its index. */
    bool leaves_values;
    uint64_t skipping_bytes;
    /* A member that takes over etcd's data directory sets this logger, which receives the progress.
     * The file is then treated as etcd's own database, not as a saved snapshot. Commands leave it
     * NULL. */
    const struct logger *logger;
    /* etcd_snapshot_read() fills the following fields. */
    bool has_sum;
    uint64_t sum_at; /* the offset of the SHA-256, if there is one */
    struct etcd_database database;
    struct etcd_file file;
};

/* Fills a new store, or only checks the file if kv is NULL. An error's text goes to `error_text`, a
 * buffer of SENTENCE_BYTES. Errors: IO, NOMEM, INVALID (not a database of etcd), VERSION, CORRUPT,
 * TOO_LARGE. */
[[nodiscard]] int etcd_snapshot_read(struct etcd_snapshot *snapshot, struct kv *kv,
                                     char *error_text);

#endif
