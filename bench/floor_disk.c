/* SPDX-License-Identifier: MIT */
/* floor_disk.c -- makes the cheapest durable writes; see floor_disk.h. */
#include "floor_disk.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BLOCK_BYTES 4096u
#define FILE_BYTES (4u << 20)
/* Each block is written this many times before the next, because one block of a real journal
 * holds the records of this many puts. */
#define WRITES_PER_BLOCK 12u

void floor_check(bool has_worked, const char *step)
{
    if (has_worked)
        return;
    (void)fprintf(stderr, "floor: cannot %s: %s\n", step, strerror(errno));
    _exit(1);
}

void floor_connect(int ret_ends[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr *any = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0), one = 1;

    ret_ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    floor_check(listener >= 0 && ret_ends[0] >= 0 && bind(listener, any, size) == 0 &&
                    listen(listener, 1) == 0 && getsockname(listener, any, &size) == 0 &&
                    connect(ret_ends[0], any, size) == 0,
                "connect over loopback");
    ret_ends[1] = accept(listener, NULL, NULL);
    floor_check(ret_ends[1] >= 0, "accept a connection");
    for (int i = 0; i < 2; i++)
        floor_check(setsockopt(ret_ends[i], IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)) == 0,
                    "set TCP_NODELAY");
    close(listener);
}

void floor_disk_open(struct floor_disk *disk, const char *directory)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/floor-XXXXXX", directory);
    *disk = (struct floor_disk){.file = mkostemp(path, O_DSYNC),
                                .event = eventfd(0, 0),
                                .bytes = aligned_alloc(BLOCK_BYTES, FILE_BYTES)};
    floor_check(disk->file >= 0 && unlink(path) == 0, "make a file in the directory");
    floor_check(disk->event >= 0 && disk->bytes != NULL &&
                    syscall(SYS_io_setup, 1, &disk->context) == 0,
                "prepare asynchronous writes");
    (void)fcntl(disk->file, F_SETFL, O_DIRECT);
    memset(disk->bytes, 0, FILE_BYTES);
    floor_check(write(disk->file, disk->bytes, FILE_BYTES) == FILE_BYTES, "fill the file");
    memset(disk->bytes, 1, BLOCK_BYTES); /* some disks do not store zeros */
}

void floor_disk_begin(struct floor_disk *disk)
{
    uint64_t offset = disk->writes++ / WRITES_PER_BLOCK * BLOCK_BYTES % FILE_BYTES;
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_PWRITE,
                           .aio_fildes = (uint32_t)disk->file,
                           .aio_buf = (uintptr_t)disk->bytes,
                           .aio_nbytes = BLOCK_BYTES,
                           .aio_offset = (int64_t)offset,
                           .aio_flags = IOCB_FLAG_RESFD,
                           .aio_resfd = (uint32_t)disk->event};
    struct iocb *requests[] = {&request};

    floor_check(syscall(SYS_io_submit, disk->context, 1, requests) == 1, "begin a write");
}

void floor_disk_end(struct floor_disk *disk)
{
    struct io_event event = {0};

    floor_check(syscall(SYS_io_getevents, disk->context, 1, 1, &event, NULL) == 1, "end a write");
    errno = event.res < 0 ? (int)-event.res : ENOSPC;
    floor_check(event.res == BLOCK_BYTES, "write");
}
