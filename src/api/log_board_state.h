/* SPDX-License-Identifier: MIT */
/* log_board_state.h -- saves and loads the items on a board, as struct decree_machine does. All is
 * called on the loop's thread. The format is that of log_state.h. */
#ifndef DECREE_NODE_LOG_BOARD_STATE_H
#define DECREE_NODE_LOG_BOARD_STATE_H

#include <decree/node.h>

#include "log_board.h"

void *log_board_save_begin(struct log_board *board);
int log_board_save_next(struct log_board *board, void *save, uint8_t *data, size_t size,
                        size_t *ret_size);
void log_board_save_end(struct log_board *board, void *save);

void *log_board_load_begin(void);
int log_board_load_next(void *load, const uint8_t *data, size_t size);
int log_board_load_end(struct log_board *board, void *load, bool accept);

#endif
