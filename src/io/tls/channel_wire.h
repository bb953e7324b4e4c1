/* SPDX-License-Identifier: MIT */
/* channel_wire.h -- the BIO between a session and the bytes of its socket. It makes no system call, and
 * reads from and writes to whichever buffers the channel points it at. */
#ifndef DECREE_TLS_CHANNEL_WIRE_H
#define DECREE_TLS_CHANNEL_WIRE_H

#include <openssl/ssl.h>

#include "byte_buffer.h"

/* This limits the output that TLS produces by itself, such as replies to key updates, while the
 * peer does not read. */
#define CHANNEL_WIRE_OUTPUT_BYTES_MAX (512u * 1024)

struct channel_wire {
    /* The received bytes that the session has not taken yet. They are in `kept`, or in a shared
     * buffer. */
    const uint8_t *input;
    size_t input_size;
    /* How many more times OpenSSL may read from this BIO before it has to wait. One TLS record
     * takes two reads. */
    uint32_t reads_left;
    /* The number of TLS records read and written. Counting stops once there are enough to regard
     * the connection as busy; see channel_wire_count_record(). */
    uint32_t records;
    struct byte_buffer kept;
    struct byte_buffer *output; /* points to `unsent`, or to a shared buffer */
    struct byte_buffer unsent;
};

/* Returns the BIO_METHOD through which OpenSSL reads and writes a channel's bytes, or NULL when out
 * of memory. The caller frees it with BIO_meth_free(). */
BIO_METHOD *channel_wire_method(void);

/* channel_wire_attach(), channel_wire_add() and channel_wire_keep() return false when out of
 * memory. */
bool channel_wire_attach(struct channel_wire *wire, const BIO_METHOD *method, SSL *session);
bool channel_wire_add(struct channel_wire *wire, const uint8_t *bytes, size_t size);
/* Copies the unread input from the buffer that a group's channels share into `kept`, so that it
 * survives the next read. If no input remains, this frees `kept`. */
bool channel_wire_keep(struct channel_wire *wire);

/* Counts a record. After enough records the session counts as busy, and keeps its two buffers of
 * 17 KiB. Until then OpenSSL frees them after each record, which costs a tenth of the time for a
 * small record. */
void channel_wire_count_record(struct channel_wire *wire, SSL *session);

/* Moves up to room bytes of input to target, and returns their number. */
size_t channel_wire_take(struct channel_wire *wire, void *target, size_t room);

#endif
