/* SPDX-License-Identifier: MIT */
/* relay_rights.h -- judges the calls that etcd cannot judge when decree passes them on.
 *
 * A token goes along with its call, and etcd checks it. A certificate does not: etcd sees the one of decree, which may be root's.
 * So a call without a token is judged here, by the copy of etcd's users.
 */
#ifndef DECREE_ETCD_RELAY_RIGHTS_H
#define DECREE_ETCD_RELAY_RIGHTS_H

#include "etcd_errors.h"

/* For each message of a call. */
enum etcd_error relay_rights_judge(struct grpc_call *call, const uint8_t *message, size_t size);

#endif
