/* SPDX-License-Identifier: MIT */
/* txn_response.h -- what a txn did, as an etcdserverpb.TxnResponse. */
#ifndef DECREE_ETCD_TXN_RESPONSE_H
#define DECREE_ETCD_TXN_RESPONSE_H

#include "answer.h"
#include "txn_request.h"

/* Appends the response after its header; result is that of the txn's command. */
void txn_response_write(struct answer *answer, const struct txn_request *txn,
                        const struct kv_result *result);

#endif
