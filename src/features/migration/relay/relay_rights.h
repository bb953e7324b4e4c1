/* SPDX-License-Identifier: MIT */
/* relay_rights.h -- judges the requests that etcd cannot judge when decree passes them on; relay_hearing.h says which.
 *
 * The rules are those of the store (kv_auth.h). This file only turns each request into the command or the keys that the store judges.
 *
 * Two decoders can read the same bytes differently, for example if a field comes twice, or is empty but present. So a message on
 * which decree relies is written anew from what decree has read.
 */
#ifndef DECREE_ETCD_RELAY_RIGHTS_H
#define DECREE_ETCD_RELAY_RIGHTS_H

#include "etcd_errors.h"

struct relay_leases { /* whose keys the caller must be allowed to use; all zero: none */
    int64_t *ids;     /* for free() */
    size_t count, room;
    enum auth_access access;
};

/* The user that the call's certificate names, borrowed from the call. A call with a token has none. */
struct command_caller relay_rights_caller(const struct grpc_call *call);

/* Judges one message of that user, except for the leases that it adds to the list. */
enum etcd_error relay_rights_judge(const struct kv *users, struct command_caller caller,
                                   const ProtobufCMessageDescriptor *type,
                                   struct byte_buffer *message, struct relay_leases *leases);

/* Judges one of these by etcd's answer to LeaseTimeToLive. */
bool relay_rights_cover_lease(const struct kv *users, struct command_caller caller,
                              enum auth_access access, struct kv_bytes answer);

/* Leaves one name and one password in a request of Authenticate. */
enum etcd_error relay_rights_write_login(struct byte_buffer *message);

#endif
