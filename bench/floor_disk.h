/* SPDX-License-Identifier: MIT */
/* floor_disk.h -- makes the cheapest possible durable write. It overwrites one block of an
 * existing file, bypasses the page cache, and is asynchronous without a thread. If the file
 * system does not support that, the write blocks. */
#ifndef DECREE_BENCH_FLOOR_DISK_H
#define DECREE_BENCH_FLOOR_DISK_H

#include <linux/aio_abi.h>
#include <stdint.h>

struct floor_disk {
    int file;
    int event; /* an eventfd that counts the finished writes */
    aio_context_t context;
    uint64_t writes;
    uint8_t *bytes;
};

/* Ends the process, with errno's text, unless the step has worked. */
void floor_check(bool has_worked, const char *step);

/* Returns both ends of a TCP connection over loopback. */
void floor_connect(int ret_ends[2]);

/* Creates a file without a name in this directory, and fills it. */
void floor_disk_open(struct floor_disk *disk, const char *directory);

void floor_disk_begin(struct floor_disk *disk);
void floor_disk_end(struct floor_disk *disk);

#endif
