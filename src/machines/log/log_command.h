/* SPDX-License-Identifier: MIT */
/* log_command.h -- encodes and decodes the commands of the ordered log. The main command appends an
 * item:
 *
 *    1       LOG_MACHINE: for the log
 *    1       1: enter an item
 *    varint  origin: the id of the member that proposed it, 1 to LOG_ORIGIN_MAX
 *    varint  request id; 0: none
 *    varint  number of values, 1 to DECREE_LOG_VALUES_MAX; for each:
 *      varint  size
 *      ...     the value
 *
 * Nothing may follow. The command has no index, because the log numbers the items itself. Releases
 * whose members are fixed accept only origins up to 31. That does no harm: a cluster gets higher ids
 * only when no member runs such a release any more.
 *
 * Another command limits the items that all members keep:
 *
 *    1       LOG_MACHINE
 *    1       2: limit the log
 *    varint  number of items; 0: as before, UINT64_MAX: no limit
 *    varint  bytes of their commands; likewise
 *
 * While authentication is on, a command that appends an item has the following prefix. A member that
 * applies the command checks the user's rights, and passes the command to the log without the prefix.
 *
 *    1       LOG_MACHINE
 *    1       3: on behalf of a user
 *    8       the auth revision of the user's proof, little-endian
 *    2       size of the name, little-endian
 *    ...     the name
 */
#ifndef DECREE_LOG_LOG_COMMAND_H
#define DECREE_LOG_LOG_COMMAND_H

#include <decree/log.h>

#include "bytes.h"

#define LOG_MACHINE 0x4cu
#define LOG_ORIGIN_MAX INT32_MAX
#define LOG_COMMAND_BYTES_MAX (UINT32_C(1) << 30) /* A larger command is malformed. */

struct log_command {
    decree_node_id origin;
    uint64_t request_id;
    uint32_t value_count;
    struct reader values; /* after decoding, log_command_next() reads the values from here */
};

/* Returns the size of a command with these values. A result above LOG_COMMAND_BYTES_MAX means that
 * no such command can exist. value_count must be in its range. */
size_t log_command_size(const struct log_command *command, const struct decree_log_value *values);

/* Writes the command to data, which has room for size == log_command_size() bytes. */
void log_command_encode(const struct log_command *command, const struct decree_log_value *values,
                        uint8_t *data, size_t size);

/* Decodes a command from untrusted bytes, and checks its values too. Returns false if they are
 * malformed. The result borrows data. */
bool log_command_decode(const uint8_t *data, size_t size, struct log_command *ret_command);

/* Returns the next value of a decoded command, which is borrowed. Call it at most value_count
 * times. */
struct decree_log_value log_command_next(struct log_command *command);

/* ---- limits ---- */

#define LOG_LIMITS_BYTES_MAX (2 + 2 * VARINT_BYTES_MAX)

/* In both fields, 0 keeps the present limit, and UINT64_MAX means no limit. */
struct log_limits {
    uint64_t items, bytes;
};

/* Writes the command that limits the log. Returns its size. */
uint32_t log_limits_encode(const struct log_limits *limits, uint8_t data[LOG_LIMITS_BYTES_MAX]);

/* Returns false if the bytes are no such command. */
bool log_limits_decode(const uint8_t *data, size_t size, struct log_limits *ret_limits);

/* ---- users ---- */

#define LOG_USER_HEAD_BYTES 12u

struct log_user {
    uint64_t revision;
    const uint8_t *name;
    uint16_t name_size;
};

/* Writes the prefix that names the user of a command: LOG_USER_HEAD_BYTES, and then the name. */
void log_user_encode(const struct log_user *user, uint8_t *data);

/* Decodes the prefix that names the user of a command, and returns its size. Returns 0 if the bytes
 * name no user. The result borrows data. */
size_t log_user_decode(const uint8_t *data, size_t size, struct log_user *ret_user);

#endif
