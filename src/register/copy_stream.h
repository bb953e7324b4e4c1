/* SPDX-License-Identifier: MIT */
/* copy_stream.h -- encodes the state of an acceptor as a stream of records. The stream is sent in
 * pages, and a page may end in the middle of a record. Each record is:
 *
 *     4 bytes   size of the record, little-endian
 *     then      the record, as in register_record.h
 *
 * The kinds of records have these meanings:
 *
 *     promise     a promise for every version, or for one that is undecided
 *     learned     a chosen value
 *     late vote   the source has an undecided vote; the value is left out. Of the mark, only the
 *                 place in a run (run.h) is set, which guides the order of resolutions. A mark of the
 *                 kind MARK_LOSS means that the source has lost the chosen value (LOSS in copy.c).
 *     compact     a compaction. It follows a `learned` record for the same or a higher version,
 *                 unless the source has lost that version.
 *
 * The receiver asks for one page after the other, and all its requests carry the same number. Page 0
 * is empty: the source reads its state only when it is asked for page 1. A source repeats its last
 * page on request. A source that does not know the request's number, for example after a restart,
 * sends page 0 of a stream with a new name. The receiver then begins again. Both the request and
 * the page have the key "*".
 */
#ifndef DECREE_REGISTER_COPY_STREAM_H
#define DECREE_REGISTER_COPY_STREAM_H

#include "register_outbox.h"
#include "register_record.h"

/* No member has values above this size, whatever its own limit is. */
#define COPY_VALUE_BYTES_MAX (64u << 20)

struct copy_stream { /* all zero: empty */
    uint8_t *data;
    /* The bytes [start, start + size) have not been read from the stream yet. */
    size_t start, size, capacity;
};

void copy_stream_release(struct copy_stream *stream);

/* These append to the stream. They return false if memory runs out, and the stream is useless
 * then. */
bool copy_stream_put_bytes(struct copy_stream *stream, const uint8_t *data, size_t size);
bool copy_stream_put_record(struct copy_stream *stream, const struct register_record *record);

/* Removes up to bytes_max bytes from a stream that is not empty, and returns them as a page.
 * Returns NULL if memory runs out. */
struct decree_value *copy_stream_take_page(struct copy_stream *stream, uint32_t bytes_max);

/* Takes a record, which is borrowed until the next put. Errors: NOT_FOUND if it is not whole yet;
 * CORRUPT. */
[[nodiscard]] int copy_stream_take_record(struct copy_stream *stream, uint32_t value_bytes_max,
                                          struct register_record *ret_record);

/* Sends a request for a page, or a page, once all records so far are durable. The message is lost
 * if the outbox is full or memory runs out. */
void copy_stream_send(struct register_outbox *outbox,
                      const struct decree_register_message *message);

#endif
