/* SPDX-License-Identifier: MIT */
/* call_share.c -- finds the account in a fair queue to which a call is charged; see
 * call_share.h. */
#include "call_share.h"

#include "caller.h"
#include "client_key.h"
#include "services.h"

uint64_t call_client_key(const struct grpc_call *call)
{
    const struct caller *caller = call_caller(call);

    if (caller->kind == CALLER_USER)
        return client_key_of_name(caller->name, caller->name_size);
    return call->is_local ? call->client_key : client_key_of_peer(grpc_call_peer(call));
}

/* Finds or adds the call's entry in the queue. Its hash key combines the client's address and the
 * user's name, because a proxy has many users on one connection. */
struct fair_share *call_share(const struct grpc_call *call, struct fair_queue *queue)
{
    uint64_t user_key = call_caller(call)->kind == CALLER_USER ? call_client_key(call) : 0;
    uint64_t key = client_key_of_connection(grpc_call_peer(call)) + user_key;
    struct fair_share *share = fair_queue_find(queue, key);

    if (share != NULL)
        return share;
    return fair_queue_add(queue, key, call_client_key(call), tasks_now_ms(call_tasks(call)));
}
