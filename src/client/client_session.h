/* SPDX-License-Identifier: MIT */
/* client_session.h -- the client's calls for leases, and for observers of elections.
 *
 * As those of client.h: GRPC_OK, with a response to be freed by its _free_unpacked(response, NULL); or
 * another code.
 */
#ifndef DECREE_CLIENT_CLIENT_SESSION_H
#define DECREE_CLIENT_CLIENT_SESSION_H

#include "client.h"
#include "election.pb-c.h"

enum grpc_status client_lease_grant(struct client *client, int64_t seconds, int64_t *ret_lease);
enum grpc_status client_lease_revoke(struct client *client, int64_t lease);

/* One renewal, by one server; a TTL of 0 says that there is no such lease any more. If that server
 * does not answer within the time, the next call goes to the next. */
enum grpc_status client_renew(struct client *client, int64_t lease, uint64_t timeout_ms,
                              Etcdserverpb__LeaseKeepAliveResponse **ret_response);

/* The same. ret_seconds: what is left, 0 if there is no such lease any more. */
enum grpc_status client_lease_keep_alive(struct client *client, int64_t lease, uint64_t timeout_ms,
                                         int64_t *ret_seconds);

/* Hands on what leaders proclaim, a V3electionpb__LeaderResponse that is borrowed for the call, until
 * take is false (GRPC_CANCELLED) or a server refuses. After a failure it continues at the next server, with the
 * present proposal if that is new. It returns UNAVAILABLE if it has never reached a server. */
enum grpc_status client_observe(
    struct client *client, const V3electionpb__LeaderRequest *request, uint64_t timeout_ms,
    bool (*take)(void *context, const V3electionpb__LeaderResponse *response), void *context);

#endif
