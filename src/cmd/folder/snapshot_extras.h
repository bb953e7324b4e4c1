/* SPDX-License-Identifier: MIT */
/* snapshot_extras.h -- lets commands read decree's own data in a snapshot of etcd's format, such as
 * registers and the ordered log.
 *
 * They are in additional buckets of the database (etcd_files/extras.h). An error's text goes to
 * `error_text`, a buffer of SENTENCE_BYTES.
 */
#ifndef DECREE_CMD_SNAPSHOT_EXTRAS_H
#define DECREE_CMD_SNAPSHOT_EXTRAS_H

#include "base_extras.h"

struct snapshot_extras {
    /* These say that the file has registers, or an ordered log. They are true even if all registers
     * were deleted, or all items dropped. */
    bool has_registers, has_log;
    struct register_totals registers;
    uint64_t log_items, alarms;
    uint64_t identity; /* of the cluster that was saved, or 0 if the file does not name it */
    bool has_run_in_etcd;
};

/* Checks decree's own buckets in the file, and counts their contents. `kv` is NULL, or the store
 * that was loaded from the same file. That store then gets the alarms and the leases' remaining
 * times from these buckets. Errors: IO, NOMEM, CORRUPT, VERSION. */
[[nodiscard]] int snapshot_extras_read(const char *path, struct kv *kv,
                                       struct snapshot_extras *ret_extras, char *error_text);

/* Passes decree's own buckets to the caller's reader. Errors: as snapshot_extras_read(). */
[[nodiscard]] int snapshot_extras_walk(const char *path, struct extras_reader *reader,
                                       char *error_text);

/* Prints what the user should know before using the snapshot's registers or its ordered log. */
void snapshot_extras_warn(const struct snapshot_extras *extras);

/* Restores the registers and the ordered log to the data folder, as the files that base_extras.h
 * describes, and syncs them. Errors: IO, NOMEM, CORRUPT. */
[[nodiscard]] int snapshot_extras_restore(const char *path, const char *data_dir, char *error_text);

#endif
