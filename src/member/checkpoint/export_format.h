/* SPDX-License-Identifier: MIT */
/* export_format.h -- the file to which a node of the library exports its state, and from which a new
 * cluster is founded. Numbers are little-endian.
 *
 *     head     0  8  "decreeX\n"
 *              8  4  version of this format: 1
 *             12  4  version of the machine's state
 *             16  4  1 for a machine on disk, else 0
 *             20  4  the enum program_kind
 *             24  8  slot: the state has all commands up to it
 *             32  8  the cluster's identity; while it has none, the next number
 *             40  8  the id of the member's data directory
 *             48  8  the sum of the file from which the cluster was founded, or 0
 *             56  8  the kind of the digest (engine_compare.h)
 *             64  8  the digest of the state, or 0
 *     chunks   0  4  part; the parts come in rising order, and each is the concatenation of its chunks, if any
 *              4  4  size, from 1 to EXPORT_CHUNK_BYTES
 *              8     bytes
 *     end      0  8  zeros
 *              8  8  the sum: XXH3 of all bytes before, seed 0
 */
#ifndef DECREE_MEMBER_EXPORT_FORMAT_H
#define DECREE_MEMBER_EXPORT_FORMAT_H

#include <decree/paxos.h>

#include "program_kind.h"

#define EXPORT_HEAD_BYTES 72u
#define EXPORT_CHUNK_HEAD_BYTES 8u
#define EXPORT_CHUNK_BYTES (256u << 10)
#define EXPORT_SUM_BYTES 8u
/* The file is made in pieces of at most this size. */
#define EXPORT_PIECE_BYTES (EXPORT_HEAD_BYTES + EXPORT_CHUNK_HEAD_BYTES + EXPORT_CHUNK_BYTES)

enum export_part {
    EXPORT_ANNEX = 1, /* see annex.h */
    EXPORT_MACHINE,   /* what save_next writes; on disk, a peer's stream (applier_state.h) */
    EXPORT_SIDE,      /* what side_core_export() writes */
};

struct export_head {
    uint32_t version;
    bool is_on_disk;
    enum program_kind program;
    decree_slot slot;
    uint64_t cluster, folder, source, digest_kind, digest;
};

void export_head_write(const struct export_head *head, uint8_t data[static EXPORT_HEAD_BYTES]);

/* Reads the first bytes of a file. Errors: INVALID: it is no export; VERSION; CORRUPT. */
[[nodiscard]] int export_head_read(const uint8_t *data, size_t size, struct export_head *ret_head);

/* Returns NULL if it is proven that `later` continues the export `old`, whose sum is old_sum. Otherwise it
 * returns the reason against that, as the text that follows "because". */
const char *export_explain_unrelated(const struct export_head *old, uint64_t old_sum,
                                     const struct export_head *later);

#endif
