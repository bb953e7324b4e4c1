/* SPDX-License-Identifier: MIT */
/* client_leases.c -- simulated clients ("sessions") that use leases, locks and elections; see
 * etcd_client.h.
 *
 * A session has one lease at a time. It attaches keys to it, asks about it, and takes locks with it.
 */
#include "etcd_client.h"

#include <inttypes.h>

#include "election.pb-c.h"
#include "lock.pb-c.h"

void session_drop_lease(struct session *session)
{
    session->last_lease = session->lease < MODEL_LEASE_IDS ? session->lease : 0;
    session->lease = 0;
    session->held = NULL;
}

/* Asks for a lease, sometimes with the id of the session's previous lease. That id is not reused
 * after a lock call that did not win. The member that served the call may still delete the call's
 * key later. The key is named after the lease's id, so that could delete the key of a new lock
 * call. */
static void session_grant(struct session *session)
{
    struct etcd_client *client = &session->client;
    struct model_op *op = client_new_op(client, COMMAND_LEASE_GRANT);
    uint64_t most = (client->clients->options->lease_time + SIM_SECOND - 1) / SIM_SECOND;

    op->number = (int64_t)(client_one_in(client, 3) ? most
                                                    : random_between(&client->prng, 1, most));
    if (session->last_lease != 0 && client_one_in(client, 3))
        op->lease = session->last_lease;
    else if (!client_one_in(client, 8))
        op->lease = ++client->clients->leases;
    assert(op->lease < MODEL_LEASE_IDS);
    client_perform(client, op, false);
}

static void session_ask(struct session *session)
{
    struct etcd_client *client = &session->client;

    session->asked = client_one_in(client, 6)                          ? 0
                     : session->lease == 0 || client_one_in(client, 2) ? client_draw_lease(client)
                                                                       : session->lease;
    session->with_keys = client_one_in(client, 2);
    pb_number(&client->clients->out, 1, session->asked);
    pb_number(&client->clients->out, 2, session->asked != 0 && session->with_keys);
    if (session->asked != 0)
        client_invoke(client, "/etcdserverpb.Lease/LeaseTimeToLive", "time to live?");
    else
        client_invoke(client, "/etcdserverpb.Lease/LeaseLeases", "leases?");
}

static void session_lock(struct session *session)
{
    struct etcd_client *client = &session->client;
    struct model_op *keys = client_new_op(client, COMMAND_RANGE);
    bool is_rare = client_one_in(client, 8);

    keys->key = is_rare ? "a1/" : "a0/";
    keys->end = is_rare ? "a10" : "a00";
    session->campaigns = client_one_in(client, 2);
    session->has_won = false;
    pb_string(&client->clients->out, 1, is_rare ? "a1" : "a0");
    pb_number(&client->clients->out, 2, session->lease);
    client_trace(client, client->node, "lock %s lease %" PRId64, keys->key, session->lease);
    client_open(client,
                session->campaigns ? "/v3electionpb.Election/Campaign" : "/v3lockpb.Lock/Lock",
                keys);
}

/* Deletes the key of the lock. The session takes no further lock with this lease unless the key is
 * certainly gone. */
static void session_unlock(struct session *session)
{
    struct etcd_client *client = &session->client;
    struct model_op *op = client_new_op(client, COMMAND_DELETE_RANGE);

    op->key = session->held;
    check_lock_released(client->clients->checks, session->held);
    session->asked = session->lease;
    session_drop_lease(session);
    session->last_lease = 0;
    client_perform(client, op, false);
}

/* Sends a Proclaim. At times the request has a wrong create revision for the session's key, and
 * must be refused. */
static void session_proclaim(struct session *session)
{
    struct etcd_client *client = &session->client;
    struct byte_buffer *out = &client->clients->out;

    session->proclaimed = (struct model_pair){.key = session->held,
                                              .value = client_draw_value(client)};
    session->proclaimed.create = session->made - client_one_in(client, 5);
    pb_string(out, 2, session->held);
    pb_number(out, 3, session->proclaimed.create);
    pb_number(out, 4, session->lease);
    pb_wrap(out, 1, 0);
    pb_string(out, 2, (const char *)session->proclaimed.value.data);
    client_invoke(client, "/v3electionpb.Election/Proclaim", "proclaim");
}

static uint64_t session_act(struct etcd_client *client)
{
    struct session *session = (struct session *)client;
    uint64_t choice = prng_below(&client->prng, 32);
    struct model_op *op;

    if (client_member(client) == NULL)
        return client->clients->options->heartbeat;
    session->proclaimed.key = NULL;
    if (client->clients->phase != ETCD_PHASE_WORK) {
        if (check_leases_end(client->clients->checks) > 0 && choice < 16)
            session_ask(session);
    } else if (session->lease == 0) {
        session_grant(session);
    } else if (session->held != NULL && session->made != 0 && client_one_in(client, 2)) {
        session_proclaim(session);
    } else if (choice < 10) {
        if (session->held == NULL)
            session_lock(session);
        else if (choice < 7)
            session_unlock(session);
    } else if (choice < 16) {
        session_ask(session);
    } else if (choice < 21) {
        op = client_new_op(client, COMMAND_PUT);
        op->key = client_key(client, prng_below(&client->prng, client->clients->options->keys));
        op->value = client_draw_value(client);
        op->lease = session->lease;
        client_perform(client, op, false);
    } else if (choice == 21) {
        op = client_new_op(client, COMMAND_LEASE_REVOKE);
        op->lease = client_one_in(client, 2) ? session->lease : client_draw_lease(client);
        client_perform(client, op, false);
    } else if (choice < 26) {
        session_drop_lease(session);
    }
    return client_pause(client, 4 * client->clients->options->heartbeat);
}

static void session_on_told(struct session *session, const uint8_t *message, size_t size)
{
    struct etcd_client *client = &session->client;
    struct etcd_clients *clients = client->clients;
    const Etcdserverpb__LeaseTimeToLiveResponse *told = client_read(
        client, &etcdserverpb__lease_time_to_live_response__descriptor, message, size);
    const char *keys;

    if (told == NULL)
        return;
    for (size_t i = 0; i < told->n_keys; i++) {
        text_add(&clients->text, " ");
        byte_buffer_append(&clients->text, told->keys[i].data, told->keys[i].len);
    }
    keys = text_take(&clients->text);
    client_trace(client, client->call.node, "lease %" PRId64 " has %" PRId64 " s", session->asked,
                 told->ttl);
    check_lease_told(clients->checks, &client->call, session->asked, told->ttl, told->grantedttl,
                     session->with_keys || keys[0] != '\0' ? keys : NULL);
}

static void session_on_listed(struct etcd_client *client, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseLeasesResponse *list = client_read(
        client, &etcdserverpb__lease_leases_response__descriptor, message, size);
    int64_t *ids;

    if (list == NULL)
        return;
    ids = model_new(&client->clients->scratch, list->n_leases * sizeof(*ids));
    for (size_t i = 0; i < list->n_leases; i++)
        ids[i] = list->leases[i]->id;
    check_leases_listed(client->clients->checks, &client->call, ids, list->n_leases);
}

static void session_on_proclaimed(struct session *session, const uint8_t *message, size_t size)
{
    struct etcd_client *client = &session->client;
    const V3electionpb__ProclaimResponse *response = client_read(
        client, &v3electionpb__proclaim_response__descriptor, message, size);

    if (response != NULL)
        check_proclaimed(client->clients->checks, &client->call, &session->proclaimed,
                         response->header != NULL ? response->header->revision : 0);
}

static void session_answered(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct session *session = (struct session *)client;
    const struct model_op *op = client->call.op;
    const Etcdserverpb__LeaseGrantResponse *grant;

    if (session->proclaimed.key != NULL) {
        session_on_proclaimed(session, message, size);
    } else if (op == NULL && session->asked != 0) {
        session_on_told(session, message, size);
    } else if (op == NULL) {
        session_on_listed(client, message, size);
    } else if (op->kind == COMMAND_DELETE_RANGE) {
        session->lease = session->asked;
    } else if (op->kind == COMMAND_LEASE_GRANT) {
        grant = client_read(client, &etcdserverpb__lease_grant_response__descriptor, message, size);
        if (grant == NULL)
            return;
        check_lease_granted(client->clients->checks, &client->call, grant->id);
        session->lease = grant->id;
        session->seconds = grant->ttl;
        session->renewed_ns = client->call.sent_ns;
    }
}

/* Handles the answer to a Lock or a Campaign. For a Campaign, the checker is not given the
 * header's revision, because that shows when the campaign began, and not when it won. */
static bool session_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct session *session = (struct session *)client;
    const void *response = client_read(client,
                                       session->campaigns
                                           ? &v3electionpb__campaign_response__descriptor
                                           : &v3lockpb__lock_response__descriptor,
                                       message, size);
    const V3electionpb__CampaignResponse *campaign = response;
    const V3lockpb__LockResponse *lock = response;
    ProtobufCBinaryData key;

    if (response == NULL)
        return true;
    key = session->campaigns ? campaign->leader->key : lock->key;
    session->held = model_string(&client_model(client)->heap, key.data, key.len);
    session->made = session->campaigns ? campaign->leader->rev : 0;
    session->has_won = true;
    client_trace(client, client->stream_call.node, "HOLDS %s", session->held);
    check_lock_won(client->clients->checks, &client->stream_call, session->held,
                   session->campaigns ? 0 : lock->header->revision);
    return true;
}

static void session_closed(struct etcd_client *client)
{
    struct session *session = (struct session *)client;

    if (session->has_won && session->lease != 0)
        return;
    session_drop_lease(session);
    session->last_lease = 0;
}

/* Returns true while the session waits for a lock. The run need not wait for anything else,
 * because in its last phases a session only sends questions about leases. */
static bool session_waits(const struct etcd_client *client)
{
    return client->stream != NULL;
}

const struct etcd_role etcd_session = {.size = sizeof(struct session),
                                       .act = session_act,
                                       .answered = session_answered,
                                       .receive = session_receive,
                                       .closed = session_closed,
                                       .waits = session_waits};
