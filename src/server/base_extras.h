/* SPDX-License-Identifier: MIT */
/* base_extras.h -- reads the files in which a restored data directory keeps the snapshot's ordered
 * log and registers. These two are called the extras of the snapshot.
 *
 *     base.log         the bytes of machines/log/log_state.h
 *     base.registers   the bytes of member/registers/register_backup.h; the host reads them
 *
 * A file is missing if the snapshot has nothing for it. Each file ends with a checksum of 8 bytes.
 * The checksums go into the cluster's token, so members that were restored from different data
 * refuse each other. When a checkpoint has replaced the restored state, base.snapshot is shrunk, and
 * each of these files is cut down to its checksum.
 *
 * Commit 86f3e2fc is the first that writes these files.
 */
#ifndef DECREE_SERVER_BASE_EXTRAS_H
#define DECREE_SERVER_BASE_EXTRAS_H

#include "etcd_ports.h"
#include "extras.h"
#include "log_state.h"
#include "register_backup.h"

#define BASE_LOG_NAME "base.log"

extern const char *const base_extras_names[EXTRAS_STREAMS];

/* ---- loading and checking a snapshot's ordered log and registers, from any source ---- */

struct extras_load { /* all zero at first */
    struct log_load *log_load;
    struct register_seeding *seeding;
    /* extras_load_end() sets the following fields. */
    /* The loaded ordered log, or NULL if the snapshot has none. The owner may take it over. */
    struct ordered_log *log;
    struct register_totals registers;
    enum extras_stream stream; /* after an error, the stream that caused it */
};

/* extras_load_add() loads the next bytes of the ordered log or the registers. It can be used as
 * the callback `take` of struct extras_reader, with a struct extras_load as the context.
 * extras_load_end() checks that the log and the registers are complete. Errors: CORRUPT, VERSION,
 * NOMEM. */
[[nodiscard]] int extras_load_add(void *context, enum extras_stream stream, struct kv_bytes bytes);
[[nodiscard]] int extras_load_end(struct extras_load *load);
void extras_load_release(struct extras_load *load);

/* Explains an error of extras_load_add() or extras_load_end() in the buffer `error_text`, and
 * returns the error. `path` names the file that was being loaded. */
int extras_load_explain(const struct extras_load *load, int error, const char *path,
                        char *error_text);

/* ---- the files; errors come with a sentence of SENTENCE_BYTES ---- */

/* Mixes the checksums of base.log and base.registers into `sum`, which is that of base.snapshot.
 * Errors: IO. */
[[nodiscard]] int base_extras_mix(const char *data_dir, uint8_t sum[SHA256_BYTES],
                                  char *error_text);

/* Checks base.log and base.registers. If base.log exists, its contents replace *log. Errors: IO,
 * CORRUPT, VERSION, NOMEM. */
[[nodiscard]] int base_extras_load(const char *data_dir, struct ordered_log **log,
                                   char *error_text);

/* Shrinks base.log and base.registers to their checksums. A file that cannot be shrunk stays as it
 * is. */
void base_extras_shrink(const char *data_dir);

#endif
