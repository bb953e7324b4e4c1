/* SPDX-License-Identifier: MIT */
/* log_board.c -- shares the items of the ordered log between threads; see log_board.h. */
#include "log_board.h"

#include <assert.h>
#include <stdlib.h>

#include "time_units.h"

/* A timeout of more than a year counts as no timeout. */
#define TIMEOUT_MS_MAX (UINT64_C(1000) * 86400 * 365)

struct log_retired {
    struct log_retired *next;
    struct ordered_log *items;
};

int log_board_init(struct log_board *board)
{
    *board = (struct log_board){.items = ordered_log_new()};
    if (board->items == NULL)
        return DECREE_NOMEM;
    if (uv_mutex_init(&board->lock) != 0) {
        ordered_log_free(board->items);
        return DECREE_NOMEM;
    }
    if (uv_cond_init(&board->grown) != 0) {
        uv_mutex_destroy(&board->lock);
        ordered_log_free(board->items);
        return DECREE_NOMEM;
    }
    return 0;
}

void log_board_release(struct log_board *board)
{
    assert(board->sleepers == 0);
    assert(board->readers == NULL);
    assert(board->retired == NULL);
    uv_cond_destroy(&board->grown);
    uv_mutex_destroy(&board->lock);
    ordered_log_free(board->items);
}

/* ---- readers ---- */

static bool is_read(const struct log_board *board, const struct ordered_log *items)
{
    for (const struct log_reader *reader = board->readers; reader != NULL; reader = reader->next)
        if (reader->items == items)
            return true;
    return false;
}

static void free_retired(struct log_board *board)
{
    struct log_retired **link = &board->retired;

    while (*link != NULL) {
        struct log_retired *retired = *link;

        if (is_read(board, retired->items)) {
            link = &retired->next;
            continue;
        }
        *link = retired->next;
        ordered_log_free(retired->items);
        free(retired);
    }
}

/* Returns the lowest index that a reader of board->items needs, or UINT64_MAX if there is none. */
static uint64_t lowest_read(const struct log_board *board)
{
    uint64_t lowest = UINT64_MAX;

    for (const struct log_reader *reader = board->readers; reader != NULL; reader = reader->next)
        if (reader->items == board->items && reader->index < lowest)
            lowest = reader->index;
    return lowest;
}

void log_board_read(struct log_board *board, struct log_reader *reader, uint64_t index)
{
    if (reader->items == NULL) {
        reader->next = board->readers;
        board->readers = reader;
    }
    reader->items = board->items;
    reader->index = index;
    if (board->retired != NULL)
        free_retired(board);
}

void log_board_end_read(struct log_board *board, struct log_reader *reader)
{
    struct log_reader **link = &board->readers;

    if (reader->items == NULL)
        return;
    while (*link != reader)
        link = &(*link)->next;
    *link = reader->next;
    reader->items = NULL;
    if (board->retired != NULL)
        free_retired(board);
}

/* ---- changes ---- */

struct ordered_log_result log_board_apply(struct log_board *board, const uint8_t *command,
                                          size_t size)
{
    struct ordered_log_result result;

    uv_mutex_lock(&board->lock);
    result = ordered_log_apply(board->items, command, size);
    if (ordered_log_first(board->items) > 1)
        ordered_log_sweep(board->items, lowest_read(board));
    if (result.entered && board->sleepers > 0)
        uv_cond_broadcast(&board->grown);
    uv_mutex_unlock(&board->lock);
    return result;
}

int log_board_replace(struct log_board *board, struct ordered_log *items)
{
    struct log_retired *retired = malloc(sizeof(*retired));

    if (retired == NULL)
        return DECREE_NOMEM;
    uv_mutex_lock(&board->lock);
    *retired = (struct log_retired){.next = board->retired, .items = board->items};
    board->retired = retired;
    board->items = items;
    free_retired(board);
    uv_cond_broadcast(&board->grown);
    uv_mutex_unlock(&board->lock);
    return 0;
}

/* ---- waiting ---- */

void log_board_sleep(struct log_board *board)
{
    board->sleepers++;
    uv_cond_wait(&board->grown, &board->lock);
    board->sleepers--;
}

void log_board_end(struct log_board *board)
{
    uv_mutex_lock(&board->lock);
    board->has_ended = true;
    uv_cond_broadcast(&board->grown);
    uv_mutex_unlock(&board->lock);
}

int log_board_wait(struct log_board *board, uint64_t index, uint64_t timeout_ms)
{
    bool forever = timeout_ms > TIMEOUT_MS_MAX;
    uint64_t until_ns = forever ? 0 : uv_hrtime() + timeout_ms * MS_NS;
    int error = 0;

    uv_mutex_lock(&board->lock);
    while (ordered_log_last(board->items) < index && !board->has_ended) {
        uint64_t now_ns = uv_hrtime();

        if (forever) {
            log_board_sleep(board);
            continue;
        }
        if (now_ns >= until_ns)
            break;
        board->sleepers++;
        (void)uv_cond_timedwait(&board->grown, &board->lock, until_ns - now_ns);
        board->sleepers--;
    }
    if (ordered_log_last(board->items) < index)
        error = board->has_ended ? DECREE_CLOSED : DECREE_NOT_FOUND;
    uv_mutex_unlock(&board->lock);
    return error;
}
