/* SPDX-License-Identifier: MIT */
/* insight_calls.h -- calls the methods of decree.v1.Insight from a client. */
#ifndef DECREE_CMD_INSIGHT_CALLS_H
#define DECREE_CMD_INSIGHT_CALLS_H

#include "client.h"
#include "insight.pb-c.h"

/* Works like client_request(), for the methods of this service. */
enum grpc_status insight_ask(struct client *client, const ProtobufCMessage *request,
                             ProtobufCMessage **ret_response);

#endif
