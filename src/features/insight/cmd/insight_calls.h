/* SPDX-License-Identifier: MIT */
/* insight_calls.h -- calls the methods of decree.v1.Insight from a client. */
#ifndef DECREE_CMD_INSIGHT_CALLS_H
#define DECREE_CMD_INSIGHT_CALLS_H

#include "client.h"
#include "insight.pb-c.h"

/* Works like client_request(), for the methods of this service. */
enum grpc_status insight_ask(struct client *client, const ProtobufCMessage *request,
                             ProtobufCMessage **ret_response);

/* Works like insight_ask(), for a response with the field member_id. A balancer may pass each call
 * to another member, so this repeats the call until the member `id` answers. If that does not
 * happen, *ret_response is the last answer of another one. Any member will do if `id` is 0. */
enum grpc_status insight_ask_at(struct client *client, uint64_t id, const ProtobufCMessage *request,
                                ProtobufCMessage **ret_response);

/* Returns true if such a response is known to come from another member than `id`. */
bool insight_is_from_other(const ProtobufCMessage *response, uint64_t id);

#endif
