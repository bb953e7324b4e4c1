/* SPDX-License-Identifier: MIT */
/* client_session.c -- calls for leases, and for observing elections; see client_session.h. */
#include "client_session.h"

#include <assert.h>
#include <stdlib.h>

#include "client_inside.h"

/* After this much silence, an observer checks that it has missed nothing. */
#define OBSERVER_SILENCE_MS 4000u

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
    struct client *client;
    ProtobufCBinaryData prefix, prefix_end;
    bool is_doubted; /* A read has got no answer, or a value that the stream has not brought. */
};

/* Returns true if `pair` is newer than the last value passed to take(). This filters out repeats,
 * because each new stream begins with the present value. A later leader's key has a higher
 * create_revision, and a later value of the same leader has a higher mod_revision. */
static bool observation_lacks(const struct observation *observation, const Mvccpb__KeyValue *pair)
{
    return pair->create_revision > observation->create_revision ||
           (pair->create_revision == observation->create_revision &&
            pair->mod_revision > observation->mod_revision);
}

static bool take_leader(void *context, const uint8_t *message, size_t size)
{
    struct observation *observation = context;
    V3electionpb__LeaderResponse *response = v3electionpb__leader_response__unpack(NULL, size,
                                                                                   message);
    bool more = response != NULL && response->kv != NULL;

    observation->is_doubted = false;
    if (more && observation_lacks(observation, response->kv)) {
        observation->create_revision = response->kv->create_revision;
        observation->mod_revision = response->kv->mod_revision;
        more = observation->take(observation->context, response);
    }
    v3electionpb__leader_response__free_unpacked(response, NULL);
    return more;
}

/* A proxy answers pings itself, also for a frozen member. So a read on a connection of its own tells
 * whether a silent stream is behind. That stream gets one more wait, because the value may be on its way. */
static bool observation_waits_on(void *context)
{
    struct observation *observation = context;
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    struct client *probe;
    enum grpc_status code;

    if (observation->is_doubted)
        return false;
    if (client_new_probe(&probe, observation->client, OBSERVER_SILENCE_MS) != 0)
        return true;
    request.key = observation->prefix;
    request.range_end = observation->prefix_end;
    request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
    request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
    request.limit = 1;
    request.keys_only = true;
    code = client_range(probe, &request, &response);
    observation->is_doubted = code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED;
    if (code == GRPC_OK) {
        observation->is_doubted = response->n_kvs > 0 &&
                                  observation_lacks(observation, response->kvs[0]);
        etcdserverpb__range_response__free_unpacked(response, NULL);
    }
    client_free(probe);
    return true;
}

static enum grpc_status observation_run(struct observation *observation,
                                        const V3electionpb__LeaderRequest *request)
{
    static const struct client_talk talk = {
        .silence_ms = OBSERVER_SILENCE_MS, .take = take_leader, .waits_on = observation_waits_on};
    struct client *client = observation->client;

    for (size_t tried = 1;; tried++) {
        enum grpc_status code = client_talk(client, "/v3electionpb.Election/Observe",
                                            &request->base, &talk, observation);
        bool ends_round = tried % client_endpoint_count(client) == 0;

        if (code != GRPC_OK && code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED)
            return code;
        if (ends_round && !client->has_connected)
            return code;
        observation->is_doubted = false;
        client_next(client);
        if (ends_round)
            uv_sleep(ROUND_PAUSE_MS);
    }
}

enum grpc_status client_observe(struct client *client, const V3electionpb__LeaderRequest *request,
                                bool (*take)(void *context,
                                             const V3electionpb__LeaderResponse *response),
                                void *context)
{
    size_t size = request->name.len + 1;
    uint8_t *keys = malloc(2 * size);
    struct observation observation = {.take = take, .context = context, .client = client};
    enum grpc_status code;

    assert(take != NULL);
    if (keys == NULL) {
        client_set_error(client, "out of memory for the request");
        return GRPC_RESOURCE_EXHAUSTED;
    }
    observation.prefix = (ProtobufCBinaryData){size, memcpy(keys, request->name.data, size - 1)};
    observation.prefix_end = (ProtobufCBinaryData){size, memcpy(keys + size, keys, size - 1)};
    observation.prefix.data[size - 1] = '/';
    observation.prefix_end.data[size - 1] = '/' + 1;
    code = observation_run(&observation, request);
    free(keys);
    return code;
}
