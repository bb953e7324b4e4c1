/* SPDX-License-Identifier: MIT */
/* sessions.h -- the table that says whether a request (decree/node.h) was applied before.
 *
 * A session has DECREE_SESSION_WINDOW cells. The cell of the request with the number n is n modulo that window, and holds
 * the highest number that was applied there. So a request is new if its number is above its cell's, and a repetition if
 * both are equal. Otherwise nothing is known of it, and it is refused.
 *
 * NO REQUEST IS APPLIED TWICE. A cell's number never falls. Only a command of its own makes a session, and the proposer
 * draws a new id for each such command, which the core applies once. So a session that has left the table never returns.
 *
 * Each session has an index, from 0 and without gaps. A new session in a full table takes that of the least recently used
 * one. The "place" of a cell is 1 + index * window + the cell's position. The result of a request is kept under that place.
 *
 * BYTES. Numbers are little-endian.
 *
 *     4   the number of sessions; then each session, the least recently used one first:
 *         8   its id
 *         4   its index
 *             for each cell: its number as a varint; unless that is 0, 4 bytes of the command's quick_checksum()
 */
#ifndef DECREE_MEMBER_SESSIONS_H
#define DECREE_MEMBER_SESSIONS_H

#include <decree/node.h>

#include "bytes.h"

#define SESSIONS_DEFAULT 16384u

struct sessions; /* NULL is an empty table. */

void sessions_free(struct sessions *sessions);

/* Adds a session. A table with `most` sessions or more drops one first. Errors: CONFLICT if the id is in use, NOMEM. */
[[nodiscard]] int sessions_open(struct sessions **sessions, uint64_t id, uint32_t most);

struct session_cell {
    uint32_t place;
    bool is_repeated;
};

/* Notes a request with this command. Errors, after which it must not be applied: EXPIRED; CONFLICT if its first command was
 * another one. */
[[nodiscard]] int sessions_admit(struct sessions *sessions, struct decree_request_id request,
                                 const uint8_t *data, uint32_t size, struct session_cell *ret_cell);

/* Returns a checksum of all sessions with their cells, in constant time. */
uint64_t sessions_digest(const struct sessions *sessions);

size_t sessions_bytes_max(const struct sessions *sessions);
void sessions_write(const struct sessions *sessions, struct writer *writer);

/* Adds to an empty table, which the caller frees also after an error. Errors: CORRUPT, NOMEM. */
[[nodiscard]] int sessions_read(struct sessions **sessions, struct reader *reader);

#endif
