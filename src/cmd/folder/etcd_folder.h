/* SPDX-License-Identifier: MIT */
/* etcd_folder.h -- reads the folder of a stopped etcd, and changes nothing in it.
 *
 *     member/snap/db                 the database (etcd_database.h)
 *     member/snap/INDEX.snap.db      a database from the leader that has not replaced db yet
 *     member/snap/TERM-INDEX.snap    the members, before 3.6 (etcd_view.h)
 *     member/wal/SEQUENCE-INDEX.wal  the log (etcd_wal.h), unless --wal-dir names another folder
 *     member/wal/N.tmp               the next file of the log. Its presence proves a crash; its absence proves nothing
 *
 * Numbers in names have 16 hexadecimal digits. An error's text goes to `error_text`, a buffer of
 * SENTENCE_BYTES.
 */
#ifndef DECREE_CMD_ETCD_FOLDER_H
#define DECREE_CMD_ETCD_FOLDER_H

#include "etcd_snapshot.h"
#include "etcd_tail.h"

#define ETCD_NAME_BYTES 48u

struct etcd_names { /* The names are sorted. */
    char (*items)[ETCD_NAME_BYTES];
    size_t count, capacity;
};

struct etcd_folder {        /* The owner sets the fields up to `error_text`, and zeroes the rest. */
    const char *snap, *log; /* the paths of etcd's folders snap and wal */
    /* This advice is appended to the text of an error about damage. */
    const char *advice;
    /* If this is set, it is no error that etcd's log ends before the database's last entry. */
    bool drops_writes;
    char *error_text;

    /* This is the file db, or the INDEX.snap.db that was about to replace it. It is locked. */
    struct etcd_file database;
    struct etcd_position position;
    struct etcd_wal wal;
    struct etcd_names log_names;
    struct etcd_file log_file;
    size_t log_file_number;
};

/* Opens etcd's database and log. Errors: LOCKED (etcd runs), CORRUPT, VERSION, IDENTITY (log or
 * database is missing), IO, NOMEM. Close it after an error too. */
[[nodiscard]] int etcd_folder_open(struct etcd_folder *folder);
void etcd_folder_close(struct etcd_folder *folder);

struct etcd_payloads etcd_folder_payloads(struct etcd_folder *folder);

/* Counts the writes in etcd's log that its database lacks. `kv` must have been filled from that
 * database. If `kv` was built without its index, this function builds the index when it needs
 * it. Errors: IO, NOMEM. */
int etcd_folder_count_missing(struct etcd_folder *folder, struct kv *kv,
                              struct etcd_tail *ret_tail);

/* Lists the files in `path` that are named NUMBER-NUMBER with this ending. The caller frees
 * names->items, after an error too. Errors: IO, NOMEM. */
[[nodiscard]] int etcd_folder_list(const char *path, const char *ending, struct etcd_names *names,
                                   char *error_text);

/* Writes the error text for a parser's error at offset `at` of the file, and returns that error. */
int etcd_folder_explain(const struct etcd_folder *folder, const struct etcd_file *file, int error,
                        const char *reason, uint64_t at);

/* A stamp is a cheap fingerprint of etcd's folder. If two stamps differ, etcd has worked on the
 * folder between them. A field is 0 if its file is missing or cannot be read. */
struct etcd_stamp {
    uint64_t log_end;  /* the offset of the log's end in its last file */
    uint64_t log;      /* a checksum of that file's name, and of the bytes around the end */
    uint64_t database; /* the index of db's last entry, plus 1 */
};

/* Takes the fingerprint of etcd's folders snap and wal. The caller has set stamp->log_end. */
void etcd_stamp_take(const char *snap, const char *log, struct etcd_stamp *stamp);

/* Opens and locks etcd's database, the file db in the folder `snap`. Errors: LOCKED, IO. Close the
 * file after an error too. */
[[nodiscard]] int etcd_folder_lock(const char *snap, struct etcd_file *file, char *error_text);

#endif
