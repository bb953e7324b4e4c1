/* SPDX-License-Identifier: MIT */
/* kv_propose.h -- proposes the command for a client's write, and passes its outcome back to the
 * client. */
#ifndef DECREE_ETCD_KV_PROPOSE_H
#define DECREE_ETCD_KV_PROPOSE_H

#include "async_call.h"
#include "kv_messages.h"
#include "rpc.pb-c.h"
#include "services.h"

/* Encodes a command like command_value(), with the call's user as its caller. */
struct decree_value *command_value_of_call(const struct grpc_call *call,
                                           const struct command *command);

/* Proposes the command, if the store has room for it. After an error done is not called. Errors:
 * those of backend_ops.propose, BACKEND_NO_SPACE and BACKEND_MEMORY_FULL. */
[[nodiscard]] int kv_offer(struct backend *backend, const struct command *command,
                           decree_done *done, void *argument);

/* Checks the user's rights, keeps the call, and proposes the command. The check comes first, so a
 * refused command reaches neither the journal nor the quota. A greedy client's call may first wait
 * for its turn (write_shares.h). The handler passes the result on to async_call_offered(). If that
 * result is 0, `then` is called once, even after an error or if the client has gone. */
typedef void kv_completed(struct grpc_call *call, int error, const struct kv_result *result);
[[nodiscard]] int kv_ask(struct grpc_call *call, const struct command *command, kv_completed *then);

/* kv_propose() keeps the call and proposes the command. When that is applied, `then` answers the
 * call. It is not called after an error, or if the client has gone. If it is NULL, the answer is a
 * header alone. Returns what the handler has to return: 0, or FULL. */
typedef void kv_applied(struct grpc_call *call, const struct kv_result *outcome);
[[nodiscard]] int kv_propose(struct grpc_call *call, const struct command *command,
                             kv_applied *then);

/* Works like kv_propose(), for a command that deletes keys, which it reports with
 * kv_report_deletion(). */
[[nodiscard]] int kv_propose_deletion(struct grpc_call *call, const struct command *command,
                                      kv_applied *then);

/* Reports the keys that a command has deleted to the hook on_deletion (service_feature.h). Call
 * this in the completion of kv_ask(), before kv_proposed(). */
void kv_report_deletion(const struct grpc_call *call, int error, const struct kv_result *result);

/* Resumes the call in the completion of kv_ask(). Returns the command's outcome if the call is to
 * be answered with it now. Returns NULL if its client has gone, or if it was answered with the
 * error. */
const struct kv_result *kv_proposed(struct grpc_call *call, int error,
                                    const struct kv_result *outcome);

/* These return the header of a response that shows the store at this revision, as decree's own
 * struct and as a message of protobuf-c. */
struct response_header kv_header(const struct grpc_call *call, int64_t revision);
Etcdserverpb__ResponseHeader kv_header_message(const struct grpc_call *call, int64_t revision);

/* Begins a response with its header; see grpc_reply_begin(). */
struct byte_buffer *kv_reply_begin(struct grpc_call *call, int64_t revision);

/* Responds with a header alone. */
void kv_reply(struct grpc_call *call, int64_t revision);

#endif
