/* SPDX-License-Identifier: MIT */
/* log_board_state.c -- the saving is one of the board's readers. */
#include "log_board_state.h"

#include <stdlib.h>

#include "log_state.h"

struct board_save {
    struct log_save *log;
    struct log_reader reader;
};

static void move_reader(struct log_board *board, struct board_save *save)
{
    uv_mutex_lock(&board->lock);
    log_board_read(board, &save->reader, log_save_lowest(save->log));
    uv_mutex_unlock(&board->lock);
}

void *log_board_save_begin(struct log_board *board)
{
    struct board_save *save = calloc(1, sizeof(*save));

    if (save == NULL)
        return NULL;
    save->log = log_save_new(board->items);
    if (save->log == NULL) {
        free(save);
        return NULL;
    }
    move_reader(board, save);
    return save;
}

int log_board_save_next(struct log_board *board, void *save, uint8_t *data, size_t size,
                        size_t *ret_size)
{
    struct board_save *saving = save;
    int result;

    if (saving->reader.items != board->items)
        return DECREE_LOST; /* another state was loaded meanwhile */
    result = log_save_next(saving->log, data, size, ret_size);
    move_reader(board, saving);
    return result;
}

void log_board_save_end(struct log_board *board, void *save)
{
    struct board_save *saving = save;

    uv_mutex_lock(&board->lock);
    log_board_end_read(board, &saving->reader);
    uv_mutex_unlock(&board->lock);
    log_save_free(saving->log);
    free(saving);
}

void *log_board_load_begin(void)
{
    return log_load_new();
}

int log_board_load_next(void *load, const uint8_t *data, size_t size)
{
    return log_load_next(load, data, size);
}

int log_board_load_end(struct log_board *board, void *load, bool accept)
{
    struct ordered_log *items = accept ? log_load_take(load) : NULL;
    int error = accept && items == NULL ? DECREE_CORRUPT : 0;

    if (items != NULL)
        error = log_board_replace(board, items);
    if (error != 0)
        ordered_log_free(items);
    log_load_free(load);
    return error;
}
