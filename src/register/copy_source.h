/* SPDX-License-Identifier: MIT */
/* copy_source.h -- serves this node's state to a member that copies it; see copy_stream.h.
 *
 * The state may change while it is streamed. The stream still covers all that existed when it
 * began, because promises only rise, and a vote is replaced only by another vote, a decision or
 * a compaction.
 *
 * The stream leaves out keys that are added after it began, and versions that are added after it
 * has reached their key. So it comes to an end even while clients write.
 */
#ifndef DECREE_REGISTER_COPY_SOURCE_H
#define DECREE_REGISTER_COPY_SOURCE_H

#include "cell.h"
#include "copy_stream.h"

/* The state for one member that copies from this node. It is all zero if it is not in use. */
struct copy_source {
    uint64_t number;            /* the number that all requests of the copying member carry */
    uint64_t name;              /* a number that identifies the stream */
    uint64_t page;              /* the last page that was made */
    struct decree_value *bytes; /* the bytes of that page, or NULL */
    struct copy_stream stream;  /* encoded records that are not in a page yet */
    struct cell *cell;          /* the key that the stream has reached */
    uint64_t version;           /* the next version of that key; 0 if the key has not begun */
    /* The key's first uncompacted, latest chosen and last version, at the time when the stream
     * reached that key. */
    uint64_t first, chosen, last;
};

void copy_source_on_pull(struct decree_registers *registers,
                         const struct decree_register_message *pull);

/* Frees all streams. The members that copy from this node then begin again. */
void copy_source_stop_all(struct decree_registers *registers);

#endif
