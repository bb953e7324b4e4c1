/* SPDX-License-Identifier: MIT */
/* state_stream.h -- writes and reads the saved state of a machine, which is a sequence of elements.
 * Writer and reader may each cut the bytes into portions of any size.
 *
 *     element   head    numbers, at most STATE_HEAD_BYTES_MAX bytes
 *               body    bytes, possibly none
 *     ...
 *     end       8       the sum
 *
 * The sum begins with 0. For each head, and then for each body that is not empty, it becomes the
 * checksum (checksum.h) of these bytes, seeded with the sum so far.
 */
#ifndef DECREE_BASE_STATE_STREAM_H
#define DECREE_BASE_STATE_STREAM_H

#include "byte_buffer.h"
#include "bytes.h"

#define STATE_HEAD_BYTES_MAX 64u
#define STATE_SUM_BYTES 8u

/* ---- writing ---- */

struct state_writer { /* initialise it with zeros */
    uint8_t head[STATE_HEAD_BYTES_MAX];
    size_t head_at, head_size;
    const uint8_t *body; /* the element's body, which is borrowed until it is written */
    size_t body_size;
    uint64_t sum;
};

/* Begins an element of the saved state. The caller writes the element's head (its numbers) to the
 * returned writer, and then calls state_add(). */
struct writer state_head(struct state_writer *state);

/* Completes the element that state_head() has begun, with the bytes of its body. `body` may be NULL
 * if size is 0. state_write() must have written all of the previous element. */
void state_add(struct state_writer *state, const struct writer *head, const void *body,
               size_t size);

/* Adds an element that names the format: four letters, and one byte for the version. */
void state_add_format(struct state_writer *state, const char magic[static 4], uint8_t version);

/* Adds the checksum of all elements as the last element. */
void state_add_sum(struct state_writer *state);

/* Writes as much of the element as output has room for. Returns true if it is complete. */
bool state_write(struct state_writer *state, struct writer *output);

/* ---- reading ---- */

struct state_reader {         /* initialise it with zeros */
    struct byte_buffer bytes; /* input that no element has consumed yet */
    size_t wanted;            /* bytes that the next element needs, if known */
    uint64_t sum;
    bool has_ended; /* The final checksum was read, and is right. */
    int error;      /* After an error, no more bytes are taken. */
};

#define STATE_MORE 1 /* A state_take function returns this if its element is not complete yet. */

/* Parses one element of the input, and moves input->at behind it. Returns 0, STATE_MORE, or an
 * error such as CORRUPT. */
typedef int state_take(void *context, struct reader *input);

/* Adds a portion of input, and calls `take` for each element that is complete. Errors: NOMEM;
 * CORRUPT: bytes follow the sum; and those of `take`. Later calls repeat the first error. */
[[nodiscard]] int state_read(struct state_reader *state, const uint8_t *data, size_t size,
                             state_take *take, void *context);

/* Returns true if the input so far is one whole saved state, and its final checksum is right. */
static inline bool state_is_whole(const struct state_reader *state)
{
    return state->has_ended && state->error == 0;
}

/* A state_take function calls this if it could not read a number of a head. `available` is the
 * number of input bytes from the beginning of the element. Returns STATE_MORE if the head may only
 * be incomplete, and CORRUPT if enough bytes for any head were available. */
[[nodiscard]] int state_incomplete(size_t available);

/* A state_take function calls this to add the bytes of an element's head or body to the running
 * checksum. */
void state_sum(struct state_reader *state, const uint8_t *data, size_t size);

/* A state_take function calls this to read the element of state_add_format(). Returns 0,
 * STATE_MORE, CORRUPT for other letters, or VERSION. */
[[nodiscard]] int state_take_format(struct state_reader *state, struct reader *input,
                                    const char magic[static 4], uint8_t version);

/* A state_take function calls this to read the checksum at the end of the state. Returns 0,
 * STATE_MORE, or CORRUPT if the checksum is wrong. */
[[nodiscard]] int state_take_sum(struct state_reader *state, struct reader *input);

void state_reader_release(struct state_reader *state);

#endif
