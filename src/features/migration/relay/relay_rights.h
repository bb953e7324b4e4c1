/* SPDX-License-Identifier: MIT */
/* relay_rights.h -- checks the rights of requests that decree passes on to etcd under its own certificate (rights_check.h).
 *
 * The rules are those of the store (kv_auth.h). This file only turns each request into the command or the keys that the store judges.
 *
 * Two decoders can read the same bytes differently, for example if a field comes twice, or is empty but present. So a checked
 * message is encoded again from what decree has decoded, and etcd gets these bytes.
 */
#ifndef DECREE_MIGRATION_RELAY_RIGHTS_H
#define DECREE_MIGRATION_RELAY_RIGHTS_H

#include "etcd_errors.h"

/* The leases that a request names. The client's right to use their keys is still to be checked. All
 * zero is an empty list. */
struct relay_leases {
    int64_t *ids; /* The owner frees this with free(). */
    size_t count, capacity;
    enum auth_access access;
};

/* Returns the user that the call's certificate names, borrowed from the call. If the call has a
 * token, its certificate is ignored, and no user is returned. */
struct command_caller relay_rights_caller(const struct grpc_call *call);

/* Checks the caller's rights for one message. It does not check the leases that the message
 * names, but adds them to `leases`. Check each of them later with relay_rights_cover_lease(). */
enum etcd_error relay_rights_judge(const struct kv *users, struct command_caller caller,
                                   const ProtobufCMessageDescriptor *type,
                                   struct byte_buffer *message, struct relay_leases *leases);

/* Returns true if the caller may use all keys of a lease. `answer` is etcd's answer to LeaseTimeToLive, which lists them. */
bool relay_rights_cover_lease(const struct kv *users, struct command_caller caller,
                              enum auth_access access, struct kv_bytes answer);

/* Rewrites an Authenticate request so that it has only one name and one password. Protobuf allows a
 * field to occur several times, and the last one is kept. So etcd cannot read another name than
 * decree does. */
enum etcd_error relay_rights_write_login(struct byte_buffer *message);

#endif
