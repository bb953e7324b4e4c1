/* SPDX-License-Identifier: MIT */
/* call_share.c -- finds the account in a fair queue to which a call is charged; see
 * call_share.h. */
#include "call_share.h"

#include "caller.h"
#include "client_key.h"
#include "services.h"

/* Finds or adds the call's entry in the queue. Its hash key combines the client's address and the
 * user's name, because a proxy has many users on one connection. */
struct fair_share *call_share(const struct grpc_call *call, struct fair_queue *queue)
{
    const struct channel_peer *peer = grpc_call_peer(call);
    const struct caller *caller = call_caller(call);
    bool has_user = caller->kind == CALLER_USER;
    uint64_t client_key = has_user ? client_key_of_name(caller->name, caller->name_size) : 0;
    uint64_t key = client_key_of_connection(peer) + client_key;
    struct fair_share *share = fair_queue_find(queue, key);

    if (share != NULL)
        return share;
    if (!has_user)
        client_key = call->is_local ? call->client_key : client_key_of_peer(peer);
    return fair_queue_add(queue, key, client_key, tasks_now_ms(call_tasks(call)));
}
