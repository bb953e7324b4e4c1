/* SPDX-License-Identifier: MIT */
/* client_session.h -- the client's calls for leases, and for observing elections.
 *
 * They return codes like the calls of client.h. After GRPC_OK, the caller frees the response with
 * its _free_unpacked(response, NULL).
 */
#ifndef DECREE_CLIENT_CLIENT_SESSION_H
#define DECREE_CLIENT_CLIENT_SESSION_H

#include "client.h"
#include "election.pb-c.h"

enum grpc_status client_lease_grant(struct client *client, int64_t seconds, int64_t *ret_lease);
enum grpc_status client_lease_revoke(struct client *client, int64_t lease);

/* Renews a lease once, at one server. A TTL of 0 in the response means that the lease does not
 * exist. If the server does not answer in time, the next call goes to the next server. */
enum grpc_status client_renew(struct client *client, int64_t lease, uint64_t timeout_ms,
                              Etcdserverpb__LeaseKeepAliveResponse **ret_response);

/* Works like client_renew(), but returns only the lease's remaining seconds, which are 0 if it does
 * not exist. */
enum grpc_status client_lease_keep_alive(struct client *client, int64_t lease, uint64_t timeout_ms,
                                         int64_t *ret_seconds);

/* Observes an election, and calls take() with each value that a leader proclaims. take() borrows
 * the response. If a server fails or is frozen, the observation continues at the next one, without
 * repeating a value.
 *
 * Returns GRPC_CANCELLED when take() returns false, the server's error if it refuses the call,
 * or UNAVAILABLE if no server was ever reached.
 */
enum grpc_status client_observe(struct client *client, const V3electionpb__LeaderRequest *request,
                                bool (*take)(void *context,
                                             const V3electionpb__LeaderResponse *response),
                                void *context);

#endif
