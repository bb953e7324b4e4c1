/* SPDX-License-Identifier: MIT */
/* etcd_file.h -- reads a file of etcd for the parsers in src/etcd_files/. It reads ahead while they
 * read sequentially. */
#ifndef DECREE_CMD_ETCD_FILE_H
#define DECREE_CMD_ETCD_FILE_H

#include <stdatomic.h>
#include <time.h>

#include "bolt.h"
#include "fs_util.h"
#include "progress.h"

struct etcd_file { /* all zero while it is closed */
    char path[FS_PATH_MAX];
    bool is_open;
    int descriptor;
    uint64_t size;
    struct timespec changed;
    struct progress progress; /* counts the bytes read through etcd_file_port() */
    char *error_text; /* All errors write their text to this borrowed buffer of SENTENCE_BYTES. */
    uint8_t *window;
    uint64_t window_at;
    size_t window_size, window_capacity, ahead;
    /* If this is set, pages below the offset *needless_end are dropped from the page cache once
     * etcd_file_port() has read them sequentially. The owner sets it if each page is read only
     * once. Another thread may raise the offset. */
    const atomic_uint_fast64_t *needless_end;
    /* This range of the file has been read sequentially, and is still in the page cache. */
    uint64_t run_begin, run_end;
    /* This counts the reads outside of run_begin to run_end since that range last grew. */
    unsigned strays;
};

/* Opens the file for reading. Errors: IO. */
[[nodiscard]] int etcd_file_open(struct etcd_file *file, const char *path, char *error_text);
void etcd_file_close(struct etcd_file *file);

/* Locks the database, so that no etcd can start on it until the file is closed. Returns false if an
 * etcd runs on it. */
bool etcd_file_lock(const struct etcd_file *file);

struct bolt_file etcd_file_port(struct etcd_file *file);

/* Announces a coming read at this offset. This is the `expect` callback of struct bolt. Its context
 * is the file. */
void etcd_file_expect(void *context, uint64_t at);

/* Reads `size` bytes at this offset. They are valid until the next read. Errors: IO, NOMEM. */
[[nodiscard]] int etcd_file_see(struct etcd_file *file, uint64_t at, size_t size,
                                const uint8_t **ret_data);

/* Returns the error IO if somebody has written to the file since it was opened. */
[[nodiscard]] int etcd_file_check_unchanged(const struct etcd_file *file);

#endif
