/* SPDX-License-Identifier: MIT */
/* slab_disk.h -- the functions through which the store reaches its slab files (slab_file.h), and
 * the worker threads that do the slow I/O.
 *
 *     the store's thread                     a worker
 *     start(job) --------------------------> slab_job_run(job): create, write, sync, map, punch, remove ...
 *     is_done(job) <------------------------
 *
 * No answer of the store depends on when a job ends, or whether it succeeds. Functions that return an int return 0 or an
 * error. A crash keeps what sync() and sync_folder() have covered, and any part of the rest.
 */
#ifndef DECREE_KV_SLAB_DISK_H
#define DECREE_KV_SLAB_DISK_H

#include <stddef.h>
#include <stdint.h>

#include "command.h"

struct slab_job;

/* At most this many jobs that punch holes or remove files run at a time. They are called chores. */
#define SLAB_CHORES_MAX 16u

/* The errors that the store tells apart. Any other error is an errno. */
enum slab_error {
    SLAB_NO_MEMORY = -1, /* out of memory, or out of file descriptors */
    SLAB_MISSING = -2,
    SLAB_SHORT = -3,
    SLAB_NO_HOLES = -4, /* the file system cannot punch holes */
    SLAB_CANCELLED = -5,
    SLAB_BAD_SOURCE = -6
};

enum slab_event_kind {
    SLAB_WRITE_FAILED = 1, /* A write has failed. Only the first failure of a series is reported. */
    SLAB_WRITES_AGAIN,
    SLAB_FILE_FLAWED, /* the file is missing or short, or has a wrong header (error 0) */
    SLAB_VALUE_DAMAGED,
    SLAB_TABLE_DAMAGED,
    /* A reader has met a damaged table, and cannot continue. report() must not return. */
    SLAB_TABLE_NEEDED,
    /* A command needs a damaged value, and the cluster has no other member. report() must not
     * return. */
    SLAB_VALUE_NEEDED,
    SLAB_REPAIRED
};

struct slab_event {
    enum slab_event_kind kind;
    uint64_t file;
    /* For a value or a table, this is the errno if the disk cannot read it, or 0 if its checksum is
     * wrong. */
    int error;
    int64_t first, last; /* the first and the last revision in the slab */
    struct kv_bytes key; /* the key of a damaged value; empty if it is not known */
    uint64_t file_bytes; /* the size that the file should have; 0 if it is not known */
};

struct slab_disk {
    void *context;

    /* ---- for the store's thread ---- */

    /* Starts a job on a worker. Urgent jobs (is_urgent) run one at a time, in order, and so do
     * the jobs that are not urgent. Jobs that punch holes or remove files may run at the same
     * time as any other job. */
    void (*start)(void *context, struct slab_job *job);
    /* Returns true if the job is done. With `wait`, it waits for that. */
    bool (*is_done)(void *context, struct slab_job *job, bool wait);
    void (*report)(void *context, const struct slab_event *event);
    /* The store calls prepare() before it fills the memory of a new slab, and discard() before it
     * frees the memory of one. has_file says whether that slab has moved to a file. Both may be
     * NULL. */
    void (*prepare)(void *context, uint8_t *bytes, size_t size);
    void (*discard)(void *context, uint8_t *bytes, size_t size, bool has_file);
    /* Returns true if this thread has lately had to wait for the disk to read mapped bytes. May be
     * NULL. If it is set, prefetch() must be set too. */
    bool (*is_cold)(void *context);
    /* Returns a number that grows whenever this thread reads from the disk. May be NULL. */
    uint64_t (*count_reads)(void *context);

    /* ---- for any thread ---- */

    /* Creates a file that will have this size. It must leave room on the disk for the journal,
     * unless frees_space says that writing the file frees other space. */
    int (*create)(void *context, uint64_t number, uint64_t size, bool frees_space, int *ret_file);
    int (*open)(void *context, uint64_t number, bool writes, int *ret_file);
    void (*close)(void *context, int file);
    /* Appends bytes to a file. Unless `hurries` is set, it waits until they are on the disk.
     * values_at is the offset at which the file's large values begin; building the index does
     * not read that part. */
    int (*write)(void *context, int file, const uint8_t *data, size_t size, uint64_t offset,
                 uint64_t values_at, bool hurries);
    /* Pauses a job, to leave the disk to the journal. While clients write, this waits `factor`
     * times as long as the job has worked since its last pause. May be NULL. */
    void (*rest)(void *context, uint32_t factor);
    int (*sync)(void *context, int file);
    int (*sync_folder)(void *context);
    /* Gets the size of the file, and the space that it takes. */
    int (*measure)(void *context, int file, uint64_t *ret_size, uint64_t *ret_disk_bytes);
    /* Frees the space of whole blocks. They read as zeros afterwards. */
    int (*punch)(void *context, int file, uint64_t offset, uint64_t size);
    void (*remove)(void *context, uint64_t number);
    int (*list)(void *context, void (*visit)(void *argument, uint64_t number), void *argument);

    /* Maps `size` bytes, even if the file is shorter, or if `file` is -1. Bytes that are missing or
     * unreadable appear as zeros. The mapping outlasts the file's name and its descriptor. */
    int (*map)(void *context, int file, uint64_t size, const uint8_t **ret_mapped);
    void (*unmap)(void *context, const uint8_t *mapped, uint64_t size);
    /* Tries again to read these mapped bytes, if a read of their file has failed before. Returns
     * 0, or the errno if the read still fails. May be NULL. */
    int (*reread)(void *context, uint64_t number, const uint8_t *bytes, size_t size);
    /* Announces that these mapped bytes will be read soon, and does not wait for them. May be
     * NULL. */
    void (*prefetch)(void *context, const uint8_t *bytes, size_t size);
};

#endif
