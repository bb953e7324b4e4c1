/* SPDX-License-Identifier: MIT */
/* wrapper.h -- encodes the commands that the library reads before the machine gets them.
 *
 * Such a command has DECREE_WRAPPED in its incarnation. All other commands are the program's bytes alone. A wrapper is
 * proposed only while PROTOCOL_0_7 is in force. Numbers are little-endian. Commit 8b4edfa6 is the first that writes one.
 *
 *     1   flags; the fields of those that are set follow in this order
 *
 *     WRAPPER_OPENS     8       the id of a new session; not 0
 *                        4       the most sessions that the table may have; 1 to DECREE_SESSIONS_MAX
 *     WRAPPER_REQUEST   8       the id of a session; not 0
 *                        varint  the number of the request; not 0
 *     WRAPPER_TIME      8       the proposer's estimate of the cluster's time, in milliseconds since 1970
 *     WRAPPER_COMMAND   ...     the program's bytes, up to the end
 *
 * A request always has a command, and a wrapper that opens a session has none. The flag WRAPPER_WAKES has no field. It
 * marks a wake-up of the machine, which has a time and an empty command, and nothing else.
 */
#ifndef DECREE_MEMBER_WRAPPER_H
#define DECREE_MEMBER_WRAPPER_H

#include <decree/node.h>

/* A wrapper has at most this many bytes before the program's. */
#define WRAPPER_HEAD_BYTES_MAX 32u

enum wrapper_flag {
    WRAPPER_COMMAND = 1 << 0,
    WRAPPER_OPENS = 1 << 1,
    WRAPPER_REQUEST = 1 << 2,
    WRAPPER_TIME = 1 << 3,
    WRAPPER_WAKES = 1 << 4,
    WRAPPER_FLAGS = (1 << 5) - 1
};

struct wrapper {
    uint32_t flags;
    struct decree_request_id request; /* With WRAPPER_OPENS, only the session is set. */
    uint32_t sessions_max;
    uint64_t time_ms;
    const uint8_t *data; /* borrowed */
    uint32_t size;
};

/* Returns NULL without memory. */
struct decree_value *wrapper_encode(const struct wrapper *wrapper);

/* Returns false if the bytes are invalid. The wrapper borrows them. */
bool wrapper_decode(const struct decree_value *value, struct wrapper *ret_wrapper);

#endif
