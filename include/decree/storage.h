/* SPDX-License-Identifier: MIT */
/* storage.h -- a storage of your own for a node's journal, and a test for it.
 *
 *     struct decree_storage storage = {.context = db, .create = create, ...};
 *     options.storage = &storage;
 *     decree_node_open(&node, &options, &why);           or decree_member_open()
 *
 * A storage is a set of files: arrays of bytes with names. They may live in a database, an encrypted container or on a
 * raw device. decree still handles formats, checksums and repairs, so the storage needs to know nothing about Paxos.
 * Its only duty is not to lose what it has synced. These rules must hold after a crash or a power cut:
 *
 *  1. A file has everything that was written to it before its last sync(name).
 *  2. Every create, rename and remove before the last sync(NULL) has happened.
 *  3. Each create, rename and remove after that sync has happened entirely, or not at all.
 *  4. An unsynced write leaves each sector unchanged, fully written, or written up to some byte. Sectors have 512 bytes,
 *     counted from the start of the file. Beyond the file's former end, "unchanged" means zeros, or missing. Bytes
 *     outside of the write do not change.
 *
 * A storage that makes each call atomic and durable, or commits all calls at each sync, keeps all four rules.
 *
 * Your program must ensure that only one node at a time uses a storage. Calls never overlap, but they may come from
 * different threads of the node. They must not call the node. Names have up to 63 letters, digits and dots. Files of the
 * journal have 16 MiB, or 64 MiB if value_bytes_max is above 4 MiB, and the node fills them with zeros first. One further
 * file has the saved state.
 */
#ifndef DECREE_STORAGE_H
#define DECREE_STORAGE_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

/* All functions are required. They return 0 or a negative errno, such as -ENOSPC. Unlike the
 * functions of disk.h, they must not return a code of error.h.
 *
 * If create or write fails, the node logs the error, stops voting, and tries again. After
 * -ENOSPC, it also frees what space it can. If sync fails, the node ends with
 * DECREE_FATE_FAILED.
 */
struct decree_storage { /* the node copies this struct */
    void *context;
    /* Makes an empty file. The name is not in use. */
    int (*create)(void *context, const char *name);
    /* Returns -ENOENT if the name is not in use. The functions below get only files that exist. */
    int (*size)(void *context, const char *name, uint64_t *ret_bytes);
    /* Reads exactly size bytes, all within the file. It sees all earlier writes, synced or not. */
    int (*read)(void *context, const char *name, uint64_t offset, void *data, size_t size);
    /* Writes all bytes, at most 1 MiB. It may make the file longer, but offset is never beyond its end. */
    int (*write)(void *context, const char *name, uint64_t offset, const void *data, size_t size);
    /* Makes the bytes and the size of a file durable, also those from before a restart. With name NULL, it makes all
     * creates, renames and removes durable. It may do more. */
    int (*sync)(void *context, const char *name);
    /* Renames a file. If the name `to` is in use, that file is replaced in one step. */
    int (*rename)(void *context, const char *from, const char *to);
    int (*remove)(void *context, const char *name);
    /* Calls each(argument, name) for every file, in any order. */
    int (*list)(void *context, void (*each)(void *argument, const char *name), void *argument);
};

/* Works like decree_node_recover(), for a member with this storage. */
int decree_storage_recover(const struct decree_storage *storage,
                           struct decree_recovery *ret_recovery, char **ret_error_text);

/* Describes a storage to decree_storage_check(). The test needs one of two ways to simulate power cuts:
 *
 *   - If your storage keeps its data in files or on a device, let it use `disk` instead during the test. That
 *     argument of open is a simulated storage. It loses and tears all that the rules allow, and may fail with -EIO
 *     in the middle of your functions. Its write takes any size and offset; a gap reads as zeros.
 *   - Otherwise, implement cut_power.
 */
struct decree_storage_trial {
    uint64_t seed; /* the same seed makes the same calls */
    /* The number of rounds; default 500. Each ends with a restart, most with a power cut. */
    uint32_t rounds;
    /* If this is set, the test only restarts the storage, and so cannot find a missing sync. Set
     * this if the storage can use neither the simulated disk nor cut_power. */
    bool without_power_cuts;
    void *context;
    /* Opens the storage with the data that it has, as a start of your program would. At first it must be empty.
     * ret_storage is all zero. Returns 0, or an error after freeing all. */
    int (*open)(void *context, const struct decree_storage *disk,
                struct decree_storage *ret_storage);
    /* Frees the open storage as the end of a process would: it must save nothing. */
    void (*close)(void *context, struct decree_storage *storage);
    /* Simulates a power cut; may be NULL. It is called after close, and must drop the data that
     * are not durable yet. It may drop all of them, or use `random` to choose a part. */
    void (*cut_power)(void *context, uint64_t random);
};

/* Tests a storage. It makes thousands of calls, cuts the power between and within them, and
 * checks that the files obey the four rules at the top of this header. It needs 17 MiB in the
 * storage, and removes its files if the test passes.
 *
 * Errors: CONFLICT if the storage breaks a rule; INVALID, NOMEM. After an error, ret_error_text,
 * unless it is NULL, receives the reason and the preceding calls; free it with free().
 */
int decree_storage_check(const struct decree_storage_trial *trial, char **ret_error_text);

#ifdef __cplusplus
}
#endif

#endif
