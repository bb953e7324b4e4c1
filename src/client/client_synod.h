/* SPDX-License-Identifier: MIT */
/* client_synod.h -- the client's call of decree.v1.Synod, which nodes of `decree synod` answer.
 *
 * GRPC_OK, with a response to be freed by its _free_unpacked(response, NULL); UNAVAILABLE also while the node
 * knows of no chosen value, see client_was_answered(); or another code.
 */
#ifndef DECREE_CLIENT_CLIENT_SYNOD_H
#define DECREE_CLIENT_CLIENT_SYNOD_H

#include "client.h"
#include "decree.pb-c.h"

enum grpc_status client_synod_value(struct client *client, Decree__V1__ChosenValue **ret_chosen);

#endif
