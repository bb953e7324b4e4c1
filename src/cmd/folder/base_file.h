/* SPDX-License-Identifier: MIT */
/* base_file.h -- writes the file base.snapshot of a new data folder (snapshot_file.h), as base.snapshot.part at first.
 *
 *     base_file_open() -> base_file_add() ..., or base_file_add_store() -> base_file_end() -> base_file_close()
 *                      -> base_file_name()
 *
 * A file that does not end well is emptied, which frees its space. Its name stays, so that no member takes the folder for a
 * new one. Errors, with a sentence: IO, NOMEM.
 */
#ifndef DECREE_CMD_BASE_FILE_H
#define DECREE_CMD_BASE_FILE_H

#include "etcd_snapshot.h"
#include "host_store.h"
#include "snapshot_file.h"

#define BASE_PART_NAME SNAPSHOT_BASE_NAME ".part"

struct base_file;

/* All three are borrowed until the file is closed, which is needed after an error too. logger: as in struct progress. */
int base_file_open(struct base_file **ret_file, const char *folder, const struct logger *logger,
                   char *sentence);

/* So many bytes will be added. For the progress. */
void base_file_expect(struct base_file *file, const char *work, uint64_t bytes);
int base_file_add(struct base_file *file, const uint8_t *data, size_t size);

/* values: the file in which the store has left its values; NULL: it has them itself. */
int base_file_add_store(struct base_file *file, const struct kv *kv, struct etcd_snapshot *values);

/* Appends the SHA-256, and makes all durable. ret_bytes may be NULL. */
int base_file_end(struct base_file *file, uint8_t ret_sum[static SHA256_BYTES],
                  uint64_t *ret_bytes);
void base_file_close(struct base_file *file); /* NULL is fine */

int base_file_name(const char *folder, char *sentence);

/* While this is on, SIGINT and SIGTERM empty an open file before they end the process. */
void base_file_mind_signals(bool minds);

/* A store is loaded as a member would load it, within the same budget of memory. */
struct base_store {
    struct member_memory memory;
    struct host_store store;
    struct kv_options
        options; /* for the store. It ends the process when neither memory nor disk has room */
};

/* folder must exist, and is borrowed; it takes what exceeds the memory. Errors: NOMEM. Release it after an error too. */
int base_store_init(struct base_store *store, const struct memory_limit *limit, const char *folder);
void base_store_release(struct base_store *store);

#endif
