/* SPDX-License-Identifier: MIT */
/* os.h -- declares the services of Linux that decree needs and that libuv lacks.
 *
 * Errors are negative errnos. A function that returns nothing is a hint, which the system
 * may ignore. New descriptors are closed on exec.
 */
#ifndef DECREE_OS_H
#define DECREE_OS_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

/* ---- files ---- */

/* Makes contents and size durable, also against a failure of power. */
[[nodiscard]] int os_sync(int file);

/* Works like os_sync(), and also syncs all attributes. For a directory, it syncs the names. */
[[nodiscard]] int os_sync_whole(int file);

/* Waits until the written data have been handed to the disk. Unlike os_sync(), this does not
 * make them durable. */
[[nodiscard]] int os_write_back(int file);

/* Writes the pieces at this offset. Returns the number of bytes written, which may be fewer than
 * asked for. */
[[nodiscard]] ssize_t os_write_at(int file, const struct iovec *pieces, int count, uint64_t offset);

/* Allocates disk space for the first `bytes` of a file in one step; new bytes are zeros. Returns
 * -EOPNOTSUPP if the file system cannot do that. */
[[nodiscard]] int os_reserve(int file, uint64_t bytes);

/* Works like os_reserve(), but only for an empty file. If the file system cannot reserve space,
 * it writes zeros instead. */
[[nodiscard]] int os_reserve_surely(int file, uint64_t bytes);

enum os_file_use { OS_FILE_IN_ORDER = 1, OS_FILE_SOON, OS_FILE_NOT_SOON };

/* Hints how a part of the file will be read. A size of 0 means up to its end. */
void os_file_advise(int file, uint64_t offset, uint64_t size, enum os_file_use use);

/* Locks the file against all other descriptors, even those of this process, until it is closed.
 * Returns -EWOULDBLOCK if another descriptor has the lock.
 */
[[nodiscard]] int os_lock(int file);

/* Returns a new file without a name, or -EOPNOTSUPP if that is impossible in this directory. */
[[nodiscard]] int os_open_unnamed(const char *directory);

/* Like mkstemp(). */
[[nodiscard]] int os_open_temporary(char *pattern);

/* ---- direct writes: past the page cache, and each durable when it ends ---- */

/* Returns true if direct writes in this directory are known to be durable. Use the other
 * os_direct_ functions only if it does. ret_kind gets the name of the file system. */
bool os_direct_is_durable(const char *directory, char *ret_kind, size_t kind_bytes);

/* Opens a file for direct writes, and returns its descriptor. */
[[nodiscard]] int os_direct_open(const char *path);

/* Returns true if writes to this file may be sectors of 512 bytes, instead of blocks of 4 KiB. */
bool os_direct_takes_sectors(int file);

/*
 * Chooses whether the writes to an ordinary descriptor bypass the page cache. That does not make
 * them durable.
 */
[[nodiscard]] int os_direct_set(int file, bool is_direct);

/* Returns the offset of the file's first hole at or after `offset`. A hole is a part that was
 * never written, even if its space is reserved. */
int64_t os_direct_hole(int file, uint64_t offset);

struct os_direct_queue {
    unsigned long context; /* the kernel's context for asynchronous I/O; 0 before the first write */
};

/*
 * Begins a write. A queue holds only one at a time. When the write has ended, the kernel raises the
 * event whose descriptor is `event`.
 */
[[nodiscard]] int os_direct_begin(struct os_direct_queue *queue, int file, const void *bytes,
                                  size_t size, uint64_t offset, int event);

/* Gets the result of os_direct_begin(), which is the number of bytes written. Without `wait`, it
 * returns -EINPROGRESS if the write has not ended. */
[[nodiscard]] ssize_t os_direct_end(struct os_direct_queue *queue, bool wait);

void os_direct_release(struct os_direct_queue *queue);

/* ---- memory ---- */

/* Returns pages of zeros, which the caller frees with munmap(), or NULL. */
void *os_map_zeros(size_t size);

/* Works like os_map_zeros(), for pages of which most stay untouched. */
void *os_map_sparse(size_t size);

/* Hints that these pages are all zeros again, so they need no memory. */
void os_drop_zeros(void *pages, size_t size);

/* Hints that these pages are written in large pieces, so huge pages suit them. */
void os_want_huge_pages(void *pages, size_t size);

/* Returns the usable size of a block from malloc(). */
size_t os_block_bytes(void *block);

/*
 * Hints that much memory from malloc() was freed, and is not needed soon. It may take some
 * milliseconds.
 */
void os_trim_heap(void);

/* ---- sockets ---- */

/* Creates a socket, which is non-blocking unless `blocks` is set. Like socket(), it returns -1 and
 * sets errno on failure. */
[[nodiscard]] int os_socket(int family, int type, bool blocks);

/* Like send(), but a closed connection raises no signal. */
[[nodiscard]] ssize_t os_send(int socket, const void *bytes, size_t size);

/* Like recv(), but never waits. */
[[nodiscard]] ssize_t os_receive_now(int socket, void *bytes, size_t size);

/* Returns the bytes that the other machine has acknowledged, or 0 if that is unknown. */
uint64_t os_tcp_acked(int socket);

/* Counts the packets with data that a connection has sent, and those that it had to send again.
 * Both are 0 if they are unknown. */
void os_tcp_packets(int socket, uint32_t *ret_sent, uint32_t *ret_lost);

/* Returns how many bytes were written to the socket but are not yet acknowledged by the other
 * machine, or 0 if that is unknown. */
uint64_t os_tcp_waiting(int socket);

/* Makes the socket count as full while this many bytes have not begun to leave, if the system can.
 * Bytes on their way do not count, so a long link stays as fast. */
void os_tcp_limit_unsent(int socket, int bytes);

/* Returns true if the connection has been reset. */
bool os_tcp_is_reset(int socket);

/*
 * Sets the time between the probes of a socket with SO_KEEPALIVE, and how many may go unanswered.
 */
void os_tcp_probes(int socket, int interval_s, int count);

/* ---- events: a descriptor that any thread can make readable ---- */

struct os_event {
    int descriptor;
};

[[nodiscard]] int os_event_open(struct os_event *ret_event);
void os_event_raise(const struct os_event *event);
void os_event_clear(const struct os_event *event);
void os_event_close(struct os_event *event);

/* ---- time ---- */

/* Returns the milliseconds since 1970. This clock jumps when somebody sets it. */
int64_t os_wall_ms(void);

/* ---- random numbers ---- */

/* Returns false if the system gives no random number, as in some sandboxes. */
bool os_random(uint64_t *ret_number);

#endif
