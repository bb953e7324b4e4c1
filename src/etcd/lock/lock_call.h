/* SPDX-License-Identifier: MIT */
/* lock_call.h -- a call that has a contender: what Lock and Campaign share. */
#ifndef DECREE_ETCD_LOCK_CALL_H
#define DECREE_ETCD_LOCK_CALL_H

#include "kv_messages.h"
#include "lock_contender.h"
#include "rpc.pb-c.h"
#include "services.h"

/* Handlers of the stream's events. Each method has its own for message, and calls lock_call_begin()
 * there. */
void lock_call_open(struct grpc_call *call);
void lock_call_half_close(struct grpc_call *call);
void lock_call_gone(struct grpc_call *call);

/* Makes the contender. Its events get the call as context. A second message of one call is ignored,
 * as in etcd. Returns what the handler has to return: 0, or FULL. */
int lock_call_begin(struct grpc_call *call, size_t size, const struct lock_request *request,
                    const struct lock_contender_events *events);

/* For won(). Returns false if the call has ended, or there is no memory for the response. */
bool lock_call_answer(struct grpc_call *call, const ProtobufCMessage *response);

/* For lost(). */
void lock_call_lost(struct grpc_call *call, enum etcd_error error);

/* Does what kv_proposed() does, with errors as bare texts. */
const struct kv_result *lock_call_outcome(struct grpc_call *call, int error, void *result);

#endif
