/* SPDX-License-Identifier: MIT */
/* snapshot_annex.h -- decree's own buckets (etcd/files/annex.h) in a file of etcd's format, for the commands. Errors come with a
 * sentence of SENTENCE_BYTES. */
#ifndef DECREE_CMD_SNAPSHOT_ANNEX_H
#define DECREE_CMD_SNAPSHOT_ANNEX_H

#include "base_annex.h"

struct snapshot_annex {
    bool has_registers, has_log; /* maybe only deleted or dropped ones */
    struct register_totals registers;
    uint64_t log_items, alarms;
    bool has_run_in_etcd;
};

/* Checks them. A store that was loaded from the same file gets the alarms and the remaining times of its leases; kv may be NULL.
 * Errors: IO, NOMEM, CORRUPT, VERSION. */
int snapshot_annex_read(const char *path, struct kv *kv, struct snapshot_annex *ret_annex,
                        char *sentence);

/* Gives them to a reader of the caller. Errors: the same. */
int snapshot_annex_walk(const char *path, struct annex_reader *reader, char *sentence);

/* Prints what a person should know before the registers or the log are used. */
void snapshot_annex_warn(const struct snapshot_annex *annex);

/* Writes and syncs the files of base_annex.h. Errors: IO, NOMEM, CORRUPT. */
int snapshot_annex_restore(const char *path, const char *data_dir, char *sentence);

#endif
