/* SPDX-License-Identifier: MIT */
/* register_service.h -- shared by the handlers of decree.v1.Register. */
#ifndef DECREE_ETCD_REGISTER_SERVICE_H
#define DECREE_ETCD_REGISTER_SERVICE_H

#include "services.h"

/* Checks the key and the caller's rights, and sends the request to the registers. Returns as a handler does. */
int register_ask(struct grpc_call *call, struct decree_register_request *request,
                 const ProtobufCBinaryData *value, decree_register_done *done);

#endif
