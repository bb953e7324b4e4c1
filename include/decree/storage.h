/* SPDX-License-Identifier: MIT */
/* storage.h -- a storage of your own for a node's journal, and a test for it.
 *
 *     struct decree_storage storage = {.struct_size = sizeof(storage), .context = db, .create = create, ...};
 *     struct decree_node_extras extras = {.struct_size = sizeof(extras), .storage = &storage};
 *     decree_node_open_with(&node, &options, &extras, &why);           or decree_member_open()
 *
 * A storage is a set of files: arrays of bytes with names. They may live in a database, an encrypted container or on a
 * raw device. decree keeps its formats, checksums and repairs, so the storage knows nothing about Paxos. It only must
 * not lose what it has synced. After a crash or a power cut:
 *
 *  1. A file has what was written to it before its last sync(name).
 *  2. The files have the names that they had at the last sync(NULL).
 *  3. Each later create, rename and remove has happened entirely, or not at all.
 *  4. Of a later write, each sector (512 bytes, counted from the start of the file) is as before, as written, or as
 *     written up to some byte. Beyond the former end, "as before" means zeros, or missing. Other bytes do not change.
 *
 * A storage that makes each call atomic and durable, or commits all calls at each sync, keeps all four rules.
 *
 * One node at a time may use a storage, and your program must ensure that. Calls never overlap, but those of a node
 * with threads come from several. They must not call the node. Names have up to 63 letters, digits and dots. Files of the
 * journal have 16 MiB, or 64 with a value_bytes_max above 4 MiB, and the node fills them with zeros first. One further
 * file has the saved state.
 */
#ifndef DECREE_STORAGE_H
#define DECREE_STORAGE_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

/* All functions are required, and return 0 or a negative errno, such as -ENOSPC. They never return a code of error.h, as
 * the functions of disk.h do. After an error of create or write, the node logs it,
 * stops voting, and tries again; after -ENOSPC it also frees what it can. An error of sync ends the node with
 * DECREE_FATE_FAILED. */
struct decree_storage { /* the node copies this struct */
    size_t struct_size;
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

/* Describes a storage to decree_storage_check(). There are two ways to cut its power.
 *
 * If it keeps its data in files or on a device, let it use the argument `disk` of open in their place during the
 * test. That is a simulated storage which loses and tears all that the rules allow, and fails in the middle of your
 * functions, with -EIO. Its write takes any size and offset; a gap reads as zeros. Or else set cut_power. */
struct decree_storage_trial {
    size_t struct_size;
    uint64_t seed; /* the same seed makes the same calls */
    /* The number of rounds; default 500. Each ends with a restart, most with a power cut. */
    uint32_t rounds;
    /* If this is set, the test only restarts the storage, and so cannot find a missing sync. Set
     * this if the storage can use neither the simulated disk nor cut_power. */
    bool without_power_cuts;
    void *context;
    /* Opens the storage with the data that it has, as a start of your program would. At first it must be empty.
     * ret_storage has its struct_size already. Returns 0, or an error after freeing all. */
    int (*open)(void *context, const struct decree_storage *disk,
                struct decree_storage *ret_storage);
    /* Frees the open storage as the end of a process would: it must save nothing. */
    void (*close)(void *context, struct decree_storage *storage);
    /* May be NULL. Called after close. It drops what the medium has not made durable, or a part that depends on
     * `random`. */
    void (*cut_power)(void *context, uint64_t random);
};

/* Tests a storage: makes thousands of calls, cuts the power between and within them, and compares the files with the
 * rules above. It needs 17 MiB there, and removes its files if it passes. Returns 0, or CONFLICT if the storage breaks a
 * rule; also INVALID, NOMEM. Then ret_error_text, unless it is NULL, receives the reason and the calls that led there;
 * free it with free(). */
int decree_storage_check(const struct decree_storage_trial *trial, char **ret_error_text);

#ifdef __cplusplus
}
#endif

#endif
