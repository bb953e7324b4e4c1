/* SPDX-License-Identifier: MIT */
/* checkpoint_inside.h -- shared by checkpoint.c and checkpoint_writer.c; nobody else includes it. */
#ifndef DECREE_STORE_CHECKPOINT_INSIDE_H
#define DECREE_STORE_CHECKPOINT_INSIDE_H

#include "checkpoint.h"

#define CHECKPOINT_NEW_NAME "checkpoint.new"

void checkpoint_header_write(const struct checkpoint_header *header, uint8_t *data);

/* checkpoint_reader_open() for a file of any name. */
int checkpoint_reader_open_name(struct checkpoint_reader *reader,
                                const struct checkpoint_place *place, const char *name,
                                uint64_t number, struct store_error *ret_error);

#endif
