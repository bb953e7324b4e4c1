/* SPDX-License-Identifier: MIT */
/* client_session.c -- calls for leases, and for observing elections; see client_session.h. */
#include "client_session.h"

#include <assert.h>

#include "client_inside.h"

/* The call is safe to repeat, because a lease whose answer is lost has no keys, and expires. */
enum grpc_status client_lease_grant(struct client *client, int64_t seconds, int64_t *ret_lease)
{
    static const struct client_method method = {
        "/etcdserverpb.Lease/LeaseGrant", &etcdserverpb__lease_grant_response__descriptor, true};
    Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    Etcdserverpb__LeaseGrantResponse *response;
    enum grpc_status code;

    request.ttl = seconds;
    code = client_call(client, &method, &request.base, (ProtobufCMessage **)&response);
    if (code != GRPC_OK)
        return code;
    *ret_lease = response->id;
    etcdserverpb__lease_grant_response__free_unpacked(response, NULL);
    return code;
}

/* A lease that is already gone counts as revoked, so the call is safe to repeat. */
enum grpc_status client_lease_revoke(struct client *client, int64_t lease)
{
    static const struct client_method method = {
        "/etcdserverpb.Lease/LeaseRevoke", &etcdserverpb__lease_revoke_response__descriptor, true};
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    Etcdserverpb__LeaseRevokeResponse *response;
    enum grpc_status code;

    request.id = lease;
    code = client_call(client, &method, &request.base, (ProtobufCMessage **)&response);
    if (code == GRPC_OK)
        etcdserverpb__lease_revoke_response__free_unpacked(response, NULL);
    return code == GRPC_NOT_FOUND ? GRPC_OK : code;
}

static bool take_renewal(void *context, const uint8_t *message, size_t size)
{
    Etcdserverpb__LeaseKeepAliveResponse **response = context;

    *response = etcdserverpb__lease_keep_alive_response__unpack(NULL, size, message);
    return *response != NULL;
}

enum grpc_status client_renew(struct client *client, int64_t lease, uint64_t timeout_ms,
                              Etcdserverpb__LeaseKeepAliveResponse **ret_response)
{
    Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
    Etcdserverpb__LeaseKeepAliveResponse *response = NULL;
    enum grpc_status code;

    assert(timeout_ms > 0);
    request.id = lease;
    code = client_stream_kept(client, "/etcdserverpb.Lease/LeaseKeepAlive", &request.base,
                              timeout_ms, take_renewal, &response);
    if (response != NULL) {
        *ret_response = response;
        return GRPC_OK;
    }
    if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
        client_next(client);
    return code == GRPC_OK ? GRPC_INTERNAL : code;
}

enum grpc_status client_lease_keep_alive(struct client *client, int64_t lease, uint64_t timeout_ms,
                                         int64_t *ret_seconds)
{
    Etcdserverpb__LeaseKeepAliveResponse *response;
    enum grpc_status code = client_renew(client, lease, timeout_ms, &response);

    if (code != GRPC_OK)
        return code;
    *ret_seconds = response->ttl;
    etcdserverpb__lease_keep_alive_response__free_unpacked(response, NULL);
    return GRPC_OK;
}

struct observation {
    bool (*take)(void *context, const V3electionpb__LeaderResponse *response);
    void *context;
    /* These revisions identify the last value of the election's leader that was passed to
     * take(). */
    int64_t create_revision, mod_revision;
};

/* Returns true if `pair` is newer than the last value passed to take(), and then remembers its
 * revisions. This filters out repeats, because each new stream begins with the present value. A
 * later leader's key has a higher create_revision, and a later value of the same leader has a
 * higher mod_revision. */
static bool observation_advance(struct observation *observation, const Mvccpb__KeyValue *pair)
{
    if (pair->create_revision < observation->create_revision ||
        (pair->create_revision == observation->create_revision &&
         pair->mod_revision <= observation->mod_revision))
        return false;
    observation->create_revision = pair->create_revision;
    observation->mod_revision = pair->mod_revision;
    return true;
}

static bool take_leader(void *context, const uint8_t *message, size_t size)
{
    struct observation *observation = context;
    V3electionpb__LeaderResponse *response = v3electionpb__leader_response__unpack(NULL, size,
                                                                                   message);
    bool more = false;

    if (response != NULL && response->kv != NULL)
        more = !observation_advance(observation, response->kv) ||
               observation->take(observation->context, response);
    v3electionpb__leader_response__free_unpacked(response, NULL);
    return more;
}

enum grpc_status client_observe(
    struct client *client, const V3electionpb__LeaderRequest *request, uint64_t timeout_ms,
    bool (*take)(void *context, const V3electionpb__LeaderResponse *response), void *context)
{
    const struct client_talk talk = {.silence_ms = timeout_ms, .take = take_leader};
    struct observation observation = {.take = take, .context = context};

    assert(take != NULL);
    for (size_t tried = 1;; tried++) {
        enum grpc_status code = client_talk(client, "/v3electionpb.Election/Observe",
                                            &request->base, &talk, &observation);
        bool ends_round = tried % client_endpoint_count(client) == 0;

        if (code != GRPC_OK && code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED)
            return code;
        if (ends_round && !client->has_connected)
            return code;
        client_next(client);
        if (ends_round)
            uv_sleep(ROUND_PAUSE_MS);
    }
}
