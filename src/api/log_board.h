/* SPDX-License-Identifier: MIT */
/* log_board.h -- shares the items of the ordered log between threads. The loop thread adds
 * items, and other threads read them and wait for new ones.
 *
 * Adding an item costs a system call only if a thread is waiting. Threads read items without the
 * lock, although the loop thread may drop items meanwhile, or replace them all by a loaded
 * state. That is safe because each reader registers first, and its items stay in memory until
 * log_board_end_read().
 */
#ifndef DECREE_API_LOG_BOARD_H
#define DECREE_API_LOG_BOARD_H

#include <uv.h>

#include "ordered_log.h"

struct log_retired;

struct log_reader {
    struct log_reader *next;
    const struct ordered_log *items; /* NULL while the reader is not reading */
    uint64_t index;                  /* the lowest index that it reads */
};

struct log_board {
    uv_mutex_t lock;
    uv_cond_t grown;
    /* The lock guards the following fields. */
    struct ordered_log *items;
    uint32_t sleepers;
    bool has_ended; /* no item will follow */
    struct log_reader *readers;
    struct log_retired *retired; /* replaced logs that are still being read */
};

/* Errors: NOMEM. */
[[nodiscard]] int log_board_init(struct log_board *board);
void log_board_release(struct log_board *board);

/* Applies a decided command, and wakes the waiting threads if it adds an item. */
struct ordered_log_result log_board_apply(struct log_board *board, const uint8_t *command,
                                          size_t size);

/* Replaces all items by those of a loaded state, which the board then owns. Errors: NOMEM. */
[[nodiscard]] int log_board_replace(struct log_board *board, struct ordered_log *items);

/* Declares that no more items will be added, and wakes all threads that wait for one. */
void log_board_end(struct log_board *board);

/* Waits until the item exists. Errors: NOT_FOUND after the timeout, CLOSED after log_board_end(). */
[[nodiscard]] int log_board_wait(struct log_board *board, uint64_t index, uint64_t timeout_ms);

/* Waits for the next item, or until another thread signals `grown`. The caller holds the lock. */
void log_board_sleep(struct log_board *board);

/* Registers the reader, which keeps the items from `index` on in memory. Call it again to
 * advance the index. The caller holds the lock. */
void log_board_read(struct log_board *board, struct log_reader *reader, uint64_t index);

/* Notes that the reader has finished. A second call is harmless. The caller holds the board's
 * lock. */
void log_board_end_read(struct log_board *board, struct log_reader *reader);

#endif
