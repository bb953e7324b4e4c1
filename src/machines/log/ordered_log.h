/* SPDX-License-Identifier: MIT */
/* ordered_log.h -- the log as a state machine: decided commands go in, and become items with
 * indexes.
 *
 * Items are numbered from 1 without gaps, in the order in which they were decided. A malformed
 * command changes nothing. A request is not entered again if one of the log's last
 * DECREE_LOG_WINDOW items has the same origin and request id. All this depends only on the
 * commands, so every member has the same log.
 *
 * A command can limit the log. Each new item then drops the oldest items, but at most
 * LOG_DROPS_MAX of them, so a lowered limit takes effect gradually. Dropping changes neither the
 * indexes nor the remembered request ids.
 *
 * The bytes of an item stay where they are until the owner calls ordered_log_sweep() or
 * ordered_log_free().
 */
#ifndef DECREE_LOG_ORDERED_LOG_H
#define DECREE_LOG_ORDERED_LOG_H

#include "log_command.h"
#include "scrub.h"

struct ordered_log;

struct ordered_log_result {
    /* This is 0, or CONFLICT if the request id was already used with other values, or INVALID if
     * the command is malformed. */
    int error;
    /* If this is false without an error, the item existed already, or the command set a limit. */
    bool entered;
    /* The item's index. It is 0 after INVALID. After a command that sets limits, it is the index of
     * the log's last item. */
    uint64_t index;
};

struct ordered_log_stats {
    uint64_t first, last;  /* the items that are kept; first is last + 1 if there are none */
    uint64_t item_bytes;   /* the size of these items */
    uint64_t memory_bytes; /* the memory that is allocated for the items */
    uint64_t repeated;     /* the repeated requests, whose item existed already */
    uint64_t conflicts;
    uint64_t malformed; /* the number of commands that could not be decoded */
};

/* Returns an empty log, or NULL without memory. */
struct ordered_log *ordered_log_new(void);
void ordered_log_free(struct ordered_log *log); /* NULL is allowed */

/* Applies a decided command, which is borrowed for the call. After the error NOMEM the log lacks an item, so the
 * replica cannot go on. */
struct ordered_log_result ordered_log_apply(struct ordered_log *log, const uint8_t *data,
                                            size_t size);

uint64_t ordered_log_first(const struct ordered_log *log);
uint64_t ordered_log_last(const struct ordered_log *log);
struct log_limits ordered_log_limits(const struct ordered_log *log);

/* Returns the lowest index whose item can still be read. Dropped items can be read until
 * ordered_log_sweep() frees them. */
uint64_t ordered_log_readable(const struct ordered_log *log);

/* Returns the decoded command of the item with this index, which must be from
 * ordered_log_readable() to the last item. The bytes are borrowed from the log. If ret_bytes is not
 * NULL, it gets the size of the command. */
struct log_command ordered_log_item(const struct ordered_log *log, uint64_t index,
                                    size_t *ret_bytes);

/* Returns the index of the item with this request id, even if that item was dropped. Returns 0
 * if there is no such item, or if its id is no longer remembered. */
uint64_t ordered_log_find(const struct ordered_log *log, decree_node_id origin,
                          uint64_t request_id);

/* Frees the memory of the dropped items whose index is less than `below`. Call it after each
 * command. Pass the lowest index that is still being read, or UINT64_MAX if nobody reads. */
void ordered_log_sweep(struct ordered_log *log, uint64_t below);

void ordered_log_stats(const struct ordered_log *log, struct ordered_log_stats *ret_stats);

/* ordered_log_digest() returns a checksum by which members compare their logs. It covers only
 * the last item and its index, because members may keep different numbers of items. */
#define ORDERED_LOG_DIGEST_KIND 1u
uint64_t ordered_log_digest(const struct ordered_log *log);

/* Continues a pass that compares the kept items with their checksums. */
struct scrub_slice ordered_log_scrub(struct ordered_log *log, uint64_t work);

/* ---- for log_state.c ---- */

/* Returns the sum of log_item_checksum() over the kept items, as they were entered. */
uint64_t ordered_log_sum(const struct ordered_log *log);

struct log_remembered {    /* what is left of a dropped item */
    decree_node_id origin; /* 0: it had no request id */
    uint64_t request_id;
    uint32_t checksum; /* the checksum of the item's command */
};

/* Returns the lowest index that the log knows anything about. That is the oldest item whose
 * request id is remembered, or the first kept item, whichever is lower. */
uint64_t ordered_log_begin(const struct ordered_log *log);

/* Returns the origin, request id and checksum of an item, which may be a dropped one. */
struct log_remembered ordered_log_remembered(const struct ordered_log *log, uint64_t index);

/* Returns the command of an item whose bytes ordered_log_sweep() has not freed. */
const uint8_t *ordered_log_command(const struct ordered_log *log, uint64_t index,
                                   uint32_t *ret_size);

/* These restore a saved log. First make an empty log continue at the index `next`, then add the
 * dropped items, and then the kept ones. Errors: NOMEM; CORRUPT if the bytes are not an item. */
void ordered_log_continue(struct ordered_log *log, uint64_t next, const struct log_limits *limits);
[[nodiscard]] int ordered_log_restore_dropped(struct ordered_log *log,
                                              const struct log_remembered *remembered);
[[nodiscard]] int ordered_log_restore(struct ordered_log *log, const uint8_t *data, size_t size);

#endif
