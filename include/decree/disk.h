/* SPDX-License-Identifier: MIT */
/* disk.h -- a state machine that keeps its state in files of its own, such as a database.
 *
 *     static const struct decree_disk_machine queue_files = {.open = queue_open, .apply = queue_apply, .sync = queue_sync, ...};
 *
 *     options.machine = (struct decree_machine){.context = &queue, .digest = queue_digest, .disk = &queue_files};
 *     decree_node_open(&node, &options, NULL);
 *
 * options.data_dir is required. Keep the machine's files outside of it.
 *
 * ONE RULE. Each command comes with a position. The machine must store the position of its last command together
 * with its state, in one atomic step, and return that position from open. The node then passes it only later
 * commands. The machine may lose the changes since its last sync in a crash, because the node can replay those
 * commands from its journal.
 *
 * THREADS. The node makes one call at a time, on a separate thread, so a call may take long. Only the calls
 * while the node opens and closes come from another thread. Completions run on the loop thread, between two
 * calls. So they may read the machine without a lock, but must not block. A node of member.h makes all calls on
 * its owner's thread, unless options.disk_threads is set.
 *
 * ERRORS. Functions return 0 or a code of error.h, such as DECREE_IO. Unlike the functions of storage.h, they
 * must not return a negative errno: the numbers overlap, so -EIO would be reported as DECREE_QUORUM. Return the
 * text of strerror() from explain instead.
 *
 * An error means that this member cannot go on: the node ends with DECREE_FATE_FAILED, or its open fails. Only
 * errors of the save functions are harmless. Refusing a command is not an error: all members refuse it alike,
 * store its position, and report the refusal in the command's result.
 *
 * TIME. A machine that sets wake_at (node.h) gets the time with each entry, in place of tick. wake_at may always return 0.
 *
 * VERSIONS. machine.h shows how to change what apply does, or the form of the files.
 */
#ifndef DECREE_DISK_H
#define DECREE_DISK_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Says up to which command a state has been applied. Store all 24 bytes as they are; the struct never grows. All
 * zero: the empty state. The node uses the last two fields to recognise a state that is not this member's. */
struct decree_position {
    /* This is the slot of the last command. Successive commands may skip slots. */
    decree_slot slot;
    uint64_t history; /* a checksum of all commands so far */
    uint64_t owner;   /* differs between the members, so leave it out of digests */
};

struct decree_entry { /* a decided command, or a wake-up */
    /* This is the position of the state after this command. */
    struct decree_position position;
    const uint8_t *data; /* valid during the call */
    uint32_t size;
    /* The command was proposed at this node, and its completion gets `result`. */
    bool is_awaited;
    /* apply may set this. It must stay valid until the machine's next call. */
    void *result;
    /* If this is not 0, the command is a request, and apply must store its result under this number; see recall. */
    uint32_t place;
    uint64_t now_ms; /* as for tick; 0 unless the machine has wake_at */
    /* The entry has no command. Deal with all that is due by now_ms, as before a command, and store the position. */
    bool is_wake_up;
};

/* The functions get the context of struct decree_machine, which also has the digest and the versions. */
struct decree_disk_machine {
    /* Opens or creates the files, cleans up after a crash, and sets the position of the state that it finds.
     * ret_position is all zero at first. The node has locked its data directory. */
    int (*open)(void *context, struct decree_position *ret_position);
    /* Closes the files; may be NULL. It is called once for each successful open. A node that
     * repairs itself closes the machine and opens it again. */
    void (*close)(void *context);

    /* Applies 1 to 1024 commands, in order. The outcome must depend on the entries alone: not on a clock or random
     * numbers, nor on how the commands are divided into calls. Need not wait for the disk. */
    int (*apply)(void *context, struct decree_entry *entries, uint32_t count);
    /* Makes the present state durable, including what was already in the files when open() was
     * called. The node then deletes the older part of its journal. Called rarely, and before close. May be NULL if
     * the state is always durable after open() and apply(). */
    int (*sync)(void *context);

    /* The save and load functions below copy the state to a member that is too far behind,
     * because the commands that it needs are in no journal. A machine runs at most
     * one save or one load at a time. */

    /* Begins to save the state as it is now, and sets ret_bytes to its approximate size. The
     * node keeps calling apply and sync during the save, but the saved bytes must not reflect
     * these later commands. After an error, the peer that needs the state asks again. */
    int (*save_begin)(void *context, uint64_t *ret_bytes);
    /* Writes the next bytes, up to size, to data, and their number to ret_size. size is at least 128 KiB. Returns 1 if
     * there may be more, 0 at the end, or an error. */
    int (*save_next)(void *context, uint8_t *data, size_t size, size_t *ret_size);
    /* Ends a save. It follows each successful save_begin, even if the save is not complete. */
    void (*save_end)(void *context);

    /* Begins to receive a peer's state, beside the present one. No command is applied until load_end. */
    int (*load_begin)(void *context);
    /* Takes the next bytes that the peer's save_next wrote, in portions of any size. The node has checked them. */
    int (*load_next)(void *context, const uint8_t *data, size_t size);
    /* Ends a load, and follows each successful load_begin. If position is NULL, drops the bytes. Otherwise all bytes
     * have come, and they replace the present state, with this position. That must be atomic too: after a crash, open
     * finds the old state or the new one. The node calls sync before it relies on the new one. */
    int (*load_end)(void *context, const struct decree_position *position);

    /* Needed for decree_node_propose_once(), at all members. No replay repeats a command that the files have, so its result
     * must be in them. apply stores it under entry.place, in the same atomic step as the position and whether or not it is
     * awaited. It replaces the earlier result of that place, and is a part of the state. Places are at most
     * sessions_max * DECREE_SESSION_WINDOW.
     *
     * recall sets *ret_result to such a result, in the form of entry.result. It may return NOT_FOUND, which is no failure. */
    int (*recall)(void *context, uint32_t place, void **ret_result);

    /* May be NULL. Called after an error; returns its reason for the node's message, such as "cannot write queue.log:
     * No space left on device". The node copies the text. */
    const char *(*explain)(void *context);
};

#ifdef __cplusplus
}
#endif

#endif
