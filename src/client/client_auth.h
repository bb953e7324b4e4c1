/* SPDX-License-Identifier: MIT */
/* client_auth.h -- the client's calls of the Auth service. */
#ifndef DECREE_CLIENT_CLIENT_AUTH_H
#define DECREE_CLIENT_CLIENT_AUTH_H

#include "client.h"

/* Calls the method that takes this type of request. Returns GRPC_OK with its response, for
 * protobuf_c_message_free_unpacked(); or another code. */
enum grpc_status client_auth_call(struct client *client, const ProtobufCMessage *request,
                                  ProtobufCMessage **ret_response);

#endif
