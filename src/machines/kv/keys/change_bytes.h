/* SPDX-License-Identifier: MIT */
/* change_bytes.h -- encodes one change of the history, for code that copies a history to another store.
 *
 *     byte      1 for a deletion, 0 for a put
 *     varint    main revision
 *     varint    sub revision
 *     BYTES     key
 *
 * A put continues with:
 *
 *     varint    create_revision
 *     varint    version
 *     8 bytes   lease
 *     BYTES     value
 *
 * BYTES is a size as a varint, followed by that many bytes.
 */
#ifndef DECREE_KV_CHANGE_BYTES_H
#define DECREE_KV_CHANGE_BYTES_H

#include "kv.h"

size_t kv_change_bytes_max(const struct kv_change *change);
void kv_change_write(struct writer *writer, const struct kv_change *change);

/* Returns false if the bytes are malformed, or if no store can have that change. */
bool kv_change_read(struct reader *reader, struct kv_change *ret_change);

#endif
