/* SPDX-License-Identifier: MIT */
/* txn_lines.h -- builds a txn from lines: compares (txn_compare.h), and requests (key_request.h). */
#ifndef DECREE_CMD_TXN_LINES_H
#define DECREE_CMD_TXN_LINES_H

#include "rpc.pb-c.h"

#define TXN_LINES_MAX \
    65536u /* a server takes 128 in each part, unless it has another --max-txn-ops */
#define TXN_BYTES_MAX ((size_t)64 * 1024 * 1024)

enum txn_part { TXN_COMPARES = 1, TXN_SUCCESS, TXN_FAILURE };

struct txn_lines {
    Etcdserverpb__TxnRequest request;
    Etcdserverpb__Compare *compares[TXN_LINES_MAX];
    Etcdserverpb__RequestOp *success[TXN_LINES_MAX], *failure[TXN_LINES_MAX];
    struct txn_line *last;
    size_t count, bytes;
};

/* Returns NULL when out of memory. */
struct txn_lines *txn_lines_new(void);

/* Adds a copy of a line that is not blank. Returns NULL, or the problem. A request's wrong options end the process. */
const char *txn_lines_add(struct txn_lines *txn, enum txn_part part, unsigned number,
                          const char *text);

void txn_lines_free(struct txn_lines *txn);

#endif
