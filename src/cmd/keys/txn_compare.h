/* SPDX-License-Identifier: MIT */
/* txn_compare.h -- reads a compare of a txn: TARGET("KEY") OP "VALUE". */
#ifndef DECREE_CMD_TXN_COMPARE_H
#define DECREE_CMD_TXN_COMPARE_H

#include "rpc.pb-c.h"

/* The compare points into the line, which is changed. Returns NULL, or the problem. */
const char *txn_compare_read(Etcdserverpb__Compare *compare, char *line);

#endif
