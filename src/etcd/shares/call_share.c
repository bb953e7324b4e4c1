/* SPDX-License-Identifier: MIT */
/* call_share.c -- finds the account in a fair queue to which a call is charged; see
 * call_share.h. */
#include "call_share.h"

#include "caller.h"
#include "quick_checksum.h"
#include "services.h"

static uint64_t key_of_text(const char *text)
{
    return quick_checksum((const uint8_t *)text, strlen(text));
}

static uint64_t key_of_stranger(const struct channel_peer *peer)
{
    const char *port = strrchr(peer->address, ':');

    if (peer->common_name[0] != '\0')
        return key_of_text(peer->common_name);
    if (port == NULL)
        return key_of_text(peer->address);
    return quick_checksum((const uint8_t *)peer->address, (size_t)(port - peer->address));
}

/* Finds or adds the call's entry in the queue. Its hash key combines the client's address and the
 * user's name, because a proxy has many users on one connection. */
struct fair_share *call_share(const struct grpc_call *call, struct fair_queue *queue)
{
    const struct channel_peer *peer = grpc_call_peer(call);
    const struct caller *caller = call_caller(call);
    bool has_user = caller->kind == CALLER_USER;
    uint64_t user_key = has_user ? quick_checksum(caller->name, caller->name_size) : 0;
    uint64_t key = key_of_text(peer->address) + user_key;
    struct fair_share *share = fair_queue_find(queue, key);

    if (share != NULL)
        return share;
    return fair_queue_add(queue, key, has_user ? user_key : key_of_stranger(peer),
                          tasks_now_ms(call_tasks(call)));
}
