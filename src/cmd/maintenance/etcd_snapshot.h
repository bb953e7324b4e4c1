/* SPDX-License-Identifier: MIT */
/* etcd_snapshot.h -- reads a file of etcd: a snapshot, which is its database with a SHA-256 behind it, or the bare database
 * member/snap/db. Long work reports its progress on standard error. */
#ifndef DECREE_CMD_ETCD_SNAPSHOT_H
#define DECREE_CMD_ETCD_SNAPSHOT_H

#include "etcd_database.h"

struct etcd_snapshot {
    const char *path;
    bool skips_sum; /* a wrong SHA-256 is no error */
    /* Results: */
    bool has_sum;
    struct etcd_database database;
};

/* Fills a new store, or only checks the file if kv is NULL. Errors, with a sentence of SENTENCE_BYTES: IO, NOMEM, INVALID (it is
 * something else), VERSION, CORRUPT, TOO_LARGE. */
int etcd_snapshot_read(struct etcd_snapshot *snapshot, struct kv *kv, char *sentence);

#endif
