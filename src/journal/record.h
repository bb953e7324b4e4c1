/* SPDX-License-Identifier: MIT */
/* record.h -- encodes and decodes one record of the journal; format.h has the layout. */
#ifndef DECREE_STORE_RECORD_H
#define DECREE_STORE_RECORD_H

#include <decree/paxos.h>

#include "bytes.h"
#include "format.h"

/* A record that was read from a buffer. Its lsn and value are not set, and the value's bytes are
 * borrowed. */
struct record_image {
    struct decree_record record;
    bool has_value;
    uint32_t value_size;
    const uint8_t *value;
};

/* Returns the whole size of the encoded record. */
uint64_t record_size(const struct decree_record *record);

/* Writes the part of the record before the value, which has at most RECORD_HEADER_BYTES_MAX
 * bytes. */
void record_write_header(struct writer *writer, const struct decree_record *record);

/* Returns the checksum that follows a record. `header` is what record_write_header() wrote, and
 * `value` may be NULL. */
uint64_t record_checksum(const uint8_t *header, size_t header_size,
                         const struct decree_value *value, uint64_t chain);

/* Works like record_checksum(), for a value in a buffer. `value` is NULL if the record has none. */
uint64_t record_checksum_bytes(const uint8_t *header, size_t header_size, const uint8_t *value,
                               size_t value_size, uint64_t chain);

/* Reads only the part before the value. It does not set the value's bytes, and checks no checksum.
 * Returns false if the bytes do not have the form of a record, or end too early. */
bool record_read_header(struct reader *reader, struct record_image *ret_image);

/* Reads a whole record and checks it. On entry, chain is the checksum before the record; on return,
 * it is the record's own. Returns false if the record is damaged or cut off. */
bool record_read(struct reader *reader, uint64_t *chain, struct record_image *ret_image);

/* Returns true if this release knows the record's type and all its fields. record_read() must have
 * checked the record. */
bool record_known(const struct record_image *image);

#endif
