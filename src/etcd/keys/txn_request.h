/* SPDX-License-Identifier: MIT */
/* txn_request.h -- decodes an etcdserverpb.TxnRequest, checks it, and turns it into a command.
 *
 * The decoded txn is allocated in an arena, and borrows its keys and values from the message.
 * The limits on depth and on ops are checked before anything is allocated.
 *
 * As in etcd, a nested txn may have as many ops as the txn around it has left of the limit.
 * decree also bounds the total of ops on all levels, and the depth. The bound on the depth only
 * matters if the limit on ops is above its default.
 */
#ifndef DECREE_ETCD_TXN_REQUEST_H
#define DECREE_ETCD_TXN_REQUEST_H

#include "arena.h"
#include "etcd_errors.h"
#include "kv_messages.h"

/* All levels together may have this many ops and compares, or twice the limit of one level if that
 * is more. */
#define TXN_TREE_OPS_MIN 4096u

/* The field numbers of RequestOp and of ResponseOp in proto/rpc.proto. */
enum op_field { OP_RANGE = 1, OP_PUT, OP_DELETE_RANGE, OP_TXN };

struct txn_request;

/* The details of a txn's operation that are needed for the response, but are not in its command. */
struct txn_op {
    struct range_request range; /* the whole request, if the op is a range */
    /* The nested txn, if the operation is one. */
    struct txn_request *txn;
};

struct txn_request {
    struct command command;
    struct txn_op *success, *failure; /* one for each op in the branches of `command` */
    bool read_only;                   /* Both branches have nothing but ranges. */
    bool serializable; /* All ranges are serializable, so they may show an old state. */
};

/* Decodes a TxnRequest, and checks it as etcd does. If it returns ETCD_OK and *ret_txn is NULL, the
 * message is malformed or too large for the arena. */
enum etcd_error txn_request_read(struct arena *arena, size_t ops_max, const uint8_t *message,
                                 size_t size, struct txn_request **ret_txn);

#endif
