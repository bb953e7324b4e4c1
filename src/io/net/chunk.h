/* SPDX-License-Identifier: MIT */
/* chunk.h -- reference-counted buffers for received bytes, which values can point into.
 *
 * The receiver holds a reference on a chunk, and so does each message whose values lie in it. So bytes
 * go from the socket to the journal, the peers and the state machine without another copy. But a value
 * keeps its whole chunk in memory. Therefore values are copied out unless they fill a large part of
 * the chunk (see decode.c). A chunk without values is used again.
 *
 * The inbox cuts a stream of bytes into frames:
 *
 *     chunk:   [ taken frames | start: a frame, perhaps cut short :used |   room   ]
 *
 *     space = inbox_space(inbox, &size)    the memory for the next read
 *     inbox_filled(inbox, count)           count bytes were read
 *     inbox_peek(inbox, &size)             the bytes that are not taken yet
 *     inbox_expect(inbox, size)            the frame that begins there has size bytes
 *     inbox_take(inbox, size)              removes size bytes
 *
 * A frame that does not fit into the chunk moves to a chunk of its own. The size of the new chunk
 * is not taken from the frame's header, which is untrusted. The new chunk grows as bytes arrive, to
 * at most twice the bytes received, or twice the largest frame so far. So a sender cannot waste
 * much more memory than it has sent bytes.
 */
#ifndef DECREE_NET_CHUNK_H
#define DECREE_NET_CHUNK_H

#include <stddef.h>
#include <stdint.h>

#define CHUNK_BYTES (64u << 10)

/* A buffer of received bytes. Its reference count is not atomic, because one thread owns it. */
struct chunk {
    uint32_t refs;
    size_t capacity;
    uint8_t *data;
};

/* Returns a chunk with one reference; NULL when out of memory. */
struct chunk *chunk_new(size_t capacity);
struct chunk *chunk_ref(struct chunk *chunk);
void chunk_unref(struct chunk *chunk); /* NULL is fine */

struct inbox {
    struct chunk *chunk; /* NULL before the first read */
    size_t start, used;  /* the offsets of the first byte not yet taken, and of the free room */
    size_t expected;     /* the size of the frame at `start`, or 0 if unknown */
    size_t largest;      /* the size of the largest frame taken so far */
};

void inbox_init(struct inbox *inbox);
void inbox_release(struct inbox *inbox);

/* Returns room for at least one byte, or NULL when out of memory. The room is valid until the next
 * call. */
uint8_t *inbox_space(struct inbox *inbox, size_t *ret_size);
void inbox_filled(struct inbox *inbox, size_t count);

const uint8_t *inbox_peek(const struct inbox *inbox, size_t *ret_size);
void inbox_expect(struct inbox *inbox, size_t size);
void inbox_take(struct inbox *inbox, size_t size);

#endif
