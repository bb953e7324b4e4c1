/* SPDX-License-Identifier: MIT */
/* answers.h -- keeps copies of the results that a machine in memory has returned for requests.
 *
 * An answer replaces the one at its place (sessions.h). Beyond ANSWERS_BYTES_MAX, the oldest ones are dropped. Whether a
 * request is applied never depends on this table. So a result with uninitialised padding, or with a text that a later
 * program words differently, cannot make members differ.
 *
 * BYTES. Numbers are little-endian.
 *
 *     4   the number of answers; then each answer, the oldest one first:
 *         4       its place
 *         8       the id of its session
 *         varint  the number of its request
 *         varint  0 for the result NULL, or else 1 + the result's size
 *         ...     the result
 */
#ifndef DECREE_MEMBER_ANSWERS_H
#define DECREE_MEMBER_ANSWERS_H

#include <decree/node.h>

#include "bytes.h"

#define ANSWERS_BYTES_MAX ((size_t)16 << 20)

struct answers; /* NULL is an empty table. */

void answers_free(struct answers *answers);

/* Keeps a copy of the result, which may be NULL. Errors, after which the place is empty: TOO_LARGE, NOMEM. */
[[nodiscard]] int answers_keep(struct answers **answers, uint32_t place,
                               struct decree_request_id request, const void *result, size_t size);

/* Returns the copy, which is valid until the table changes. Errors: EXPIRED. */
[[nodiscard]] int answers_find(const struct answers *answers, uint32_t place,
                               struct decree_request_id request, void **ret_result);

size_t answers_bytes_max(const struct answers *answers);
void answers_write(const struct answers *answers, struct writer *writer);

/* Adds to an empty table, which the caller frees also after an error. Errors: CORRUPT, NOMEM. */
[[nodiscard]] int answers_read(struct answers **answers, struct reader *reader);

#endif
