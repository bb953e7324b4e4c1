/* SPDX-License-Identifier: MIT */
/* copy_source.h -- serves this node's state to a member that copies it; see copy_stream.h.
 *
 * The stream is no snapshot, but covers all state that exists when it begins: promises only rise, and
 * a vote gives way only to another vote, a decision or a compaction. It leaves out keys that are added
 * later, and versions that are added after their key has begun, so it ends while clients write.
 */
#ifndef DECREE_REGISTER_COPY_SOURCE_H
#define DECREE_REGISTER_COPY_SOURCE_H

#include "cell.h"
#include "copy_stream.h"

/* The state for one member that copies from this node. It is all zero if it is not in use. */
struct copy_source {
    uint64_t number;            /* the number in the requests of the member that copies */
    uint64_t name;              /* a number that identifies the stream */
    uint64_t page;              /* the last page that was made */
    struct decree_value *bytes; /* the bytes of that page, or NULL */
    struct copy_stream stream;  /* bytes for later pages */
    struct cell *cell;          /* the key that the stream has reached */
    uint64_t version;           /* the next version of that key; 0 if the key has not begun */
    /* The cell's first, chosen and last version when the stream reached it. */
    uint64_t first, chosen, last;
};

void copy_source_on_pull(struct decree_registers *registers,
                         const struct decree_register_message *pull);

/* Frees all streams. The members that copy from this node then begin again. */
void copy_source_stop_all(struct decree_registers *registers);

#endif
