/* SPDX-License-Identifier: MIT */
/* metrics_space.h -- the size and the free space of the data directory's file system.
 *
 * statvfs() hangs with its disk, so a thread of its own calls it, every two seconds. In libuv's
 * pool, a hung call would take a thread from the handshakes.
 */
#ifndef DECREE_SERVER_METRICS_SPACE_H
#define DECREE_SERVER_METRICS_SPACE_H

#include "byte_buffer.h"

struct metrics_space;

/* Borrows the path. Returns NULL without a path, memory or a thread; the other functions take NULL,
 * and the figures are missing then. */
struct metrics_space *metrics_space_start(const char *directory);

/* Gives the latest measurement. Returns false if it has failed. Never waits for the disk. */
bool metrics_space_read(struct metrics_space *space, uint64_t *ret_bytes, uint64_t *ret_free_bytes);

/* Writes the latest measurement, if it has succeeded. Never waits for the disk. */
void metrics_space_put(struct metrics_space *space, struct byte_buffer *out);

/* Waits for a running measurement. */
void metrics_space_free(struct metrics_space *space);

#endif
