/* SPDX-License-Identifier: MIT */
/* machines_state.h -- saves and loads the states of several machines as one; machines.h defines the
 * format. The functions are those of struct decree_machine, with a struct machines as context. */
#ifndef DECREE_NODE_MACHINES_STATE_H
#define DECREE_NODE_MACHINES_STATE_H

#include "machines.h"

void *machines_save_begin(void *context);
int machines_save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size);
void machines_save_end(void *context, void *save);
uint64_t machines_save_size(void *context);

void *machines_load_begin(void *context);
int machines_load_next(void *context, void *load, const uint8_t *data, size_t size);
int machines_load_end(void *context, void *load, bool accept);

#endif
