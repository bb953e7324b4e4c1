/* SPDX-License-Identifier: MIT */
/* client_leases.c -- sessions and their keepers; see etcd_client.h.
 *
 * A session has one lease at a time. It attaches keys to it, asks about it, and takes locks with it. Its keeper renews
 * the lease on a stream: in good time, at the last moment, in bursts, or not at all.
 */
#include "etcd_client.h"

#include <inttypes.h>

#include "election.pb-c.h"
#include "lock.pb-c.h"

#define RENEWALS_MAX 4u /* of a keeper, at a time */

struct session {
    struct etcd_client client;
    int64_t lease, seconds; /* 0: it has none */
    int64_t last_lease;
    uint64_t renewed_ns; /* when the last grant or renewal was sent */
    const char *held;    /* the key of its lock; NULL: none */
    int64_t asked;       /* the lease of its question; 0: it has asked for the list */
    bool with_keys, campaigns, has_won;
};

struct keeper {
    struct etcd_client client;
    struct renewal {
        int64_t id; /* 0: the place is free */
        struct check_call call;
    } renewals[RENEWALS_MAX];
    uint64_t percent; /* of the lease's time after which it renews next */
    unsigned
        chance_node; /* not 0: it renews this lease there when it acts next; lease 0: a recent one */
    int64_t chance_lease;
};

/* ---- sessions ---- */

/* A lock that it holds ends with the lease. */
static void session_drop_lease(struct session *session)
{
    session->last_lease = session->lease < MODEL_LEASE_IDS ? session->lease : 0;
    session->lease = 0;
    session->held = NULL;
}

/* An id is not used again after a lock that was not won: the member of that call may delete its key late. */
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
    session->campaigns = client_one_in(client, 4);
    session->has_won = false;
    pb_string(&client->clients->out, 1, is_rare ? "a1" : "a0");
    pb_number(&client->clients->out, 2, session->lease);
    client_trace(client, client->node, "lock %s lease %" PRId64, keys->key, session->lease);
    client_open(client,
                session->campaigns ? "/v3electionpb.Election/Campaign" : "/v3lockpb.Lock/Lock",
                keys);
}

/* The session takes no further lock with this lease unless the key is certainly gone. */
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

static uint64_t session_act(struct etcd_client *client)
{
    struct session *session = (struct session *)client;
    uint64_t choice = prng_below(&client->prng, 32);
    struct model_op *op;

    if (client_member(client) == NULL)
        return client->clients->options->heartbeat;
    if (client->clients->phase != ETCD_PHASE_WORK) {
        if (check_leases_end(client->clients->checks) > 0 && choice < 16)
            session_ask(session);
    } else if (session->lease == 0) {
        session_grant(session);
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

static void session_answered(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct session *session = (struct session *)client;
    const struct model_op *op = client->call.op;
    const Etcdserverpb__LeaseGrantResponse *grant;

    if (op == NULL && session->asked != 0) {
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

/* The header of a campaign has the revision at which it entered. */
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

/* In the quiet phases it only asks about leases. */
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

/* ---- keepers ---- */

static struct session *session_of(const struct etcd_client *keeper)
{
    return (struct session *)keeper->clients->all[keeper->id - 2];
}

static struct renewal *find_renewal(struct keeper *keeper, int64_t id)
{
    for (unsigned i = 0; i < RENEWALS_MAX; i++)
        if (keeper->renewals[i].id == id)
            return &keeper->renewals[i];
    return NULL;
}

/* Answers may overtake each other, so a lease has one renewal at a time. */
static void keeper_renew(struct keeper *keeper, int64_t id)
{
    struct etcd_client *client = &keeper->client;
    struct renewal *renewal = find_renewal(keeper, 0);

    if (renewal == NULL || find_renewal(keeper, id) != NULL)
        return;
    if (client->stream == NULL)
        client_open(client, "/etcdserverpb.Lease/LeaseKeepAlive", NULL);
    *renewal = (struct renewal){id, client_describe(client, client->node, NULL, false)};
    check_lease_touched(client->clients->checks, id);
    client_trace(client, client->node, "renew %" PRId64, id);
    pb_number(&client->clients->out, 1, id);
    client_send(client);
}

static bool keeper_waits_since(const struct keeper *keeper, uint64_t since_ns)
{
    for (unsigned i = 0; i < RENEWALS_MAX; i++)
        if (keeper->renewals[i].id != 0 && keeper->renewals[i].call.sent_ns <= since_ns)
            return true;
    return false;
}

static void keeper_tempt(struct etcd_client *client, unsigned node, int64_t lease)
{
    struct keeper *keeper = (struct keeper *)client;
    const struct sim_options *options = client->clients->options;

    if (lease != 0 && !client_one_in(client, options->sessions))
        return;
    keeper->chance_node = node;
    keeper->chance_lease = lease;
    client_rest(client, client_one_in(client, 2) && lease == 0
                            ? random_between(&client->prng, 0, options->election)
                            : random_magnitude(&client->prng, 10 * SIM_MICROSECOND,
                                               2 * options->heartbeat));
}

/* The renewal is the lease's last one as a rule, so that its promise is put to the test. */
static void keeper_take_chance(struct keeper *keeper)
{
    struct etcd_client *client = &keeper->client;
    struct session *session = session_of(client);
    int64_t id = keeper->chance_lease != 0                         ? keeper->chance_lease
                 : session->lease != 0 && client_one_in(client, 2) ? session->lease
                                                                   : client_draw_lease(client);
    unsigned node = keeper->chance_node;

    if (keeper->chance_lease != 0 || client_one_in(client, 4))
        keeper->chance_node = 0;
    if (keeper->chance_lease != 0 && client_one_in(client, 3))
        node = 1 + node % client->clients->members->cluster->node_count;
    if (!etcd_member_serves(&client->clients->members->all[node]) ||
        (client->clients->nodes >> node & 1) == 0)
        return;
    if (client->stream_call.node != node)
        client_close(client);
    client->node = node;
    keeper_renew(keeper, id);
    if (session->lease == id)
        keeper->percent = 200;
}

static uint64_t keeper_act(struct etcd_client *client)
{
    static const uint64_t percents[] = {0,  0,  1,  2,  10,  33,  33,  33,
                                        50, 60, 80, 95, 100, 103, 110, 150};
    struct keeper *keeper = (struct keeper *)client;
    struct session *session = session_of(client);
    const struct sim_options *options = client->clients->options;
    uint64_t now_ns = client_now(client), look_ns = 2 * options->heartbeat;
    uint64_t limit_ns = client_patience_ns(client);
    uint64_t due_ns = session->renewed_ns +
                      (uint64_t)session->seconds * SIM_SECOND * keeper->percent / 100;

    if (now_ns > limit_ns && client->clients->checks->steady_ns < now_ns - limit_ns &&
        keeper_waits_since(keeper, now_ns - limit_ns))
        etcd_checks_fail(client->clients->checks, "liveness",
                         "node %u leaves a renewal open; expected that a steady cluster answers",
                         client->stream_call.node);
    if (client->clients->phase != ETCD_PHASE_WORK)
        return options->election;
    if (keeper->chance_node != 0) {
        keeper_take_chance(keeper);
        return random_magnitude(&client->prng, SIM_MILLISECOND, options->election / 2);
    }
    if (client->clients->checks->steady_ns == UINT64_MAX &&
        client_one_in(client, now_ns > options->timeout &&
                                      keeper_waits_since(keeper, now_ns - options->timeout)
                                  ? 3
                                  : 24)) {
        client_close(client);
        client_move(client);
    }
    if (client_member(client) == NULL)
        return look_ns;
    if (client_one_in(client, client->is_stirred ? 2 : 16))
        keeper_renew(keeper, client_draw_lease(client));
    if (session->lease == 0 || (now_ns < due_ns && !client->is_stirred))
        return session->lease != 0 && due_ns - now_ns < look_ns ? due_ns - now_ns : look_ns;
    keeper_renew(keeper, session->lease);
    if (client_one_in(client, 4))
        keeper_renew(keeper, client_draw_lease(client));
    session->renewed_ns = now_ns;
    keeper->percent = percents[prng_below(&client->prng, sizeof(percents) / sizeof(percents[0]))];
    return random_magnitude(&client->prng, SIM_MILLISECOND, options->heartbeat);
}

static bool keeper_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    const Etcdserverpb__LeaseKeepAliveResponse *response = client_read(
        client, &etcdserverpb__lease_keep_alive_response__descriptor, message, size);
    struct renewal *renewal = response != NULL && response->id != 0
                                  ? find_renewal((struct keeper *)client, response->id)
                                  : NULL;
    struct etcd_member *member = &client->clients->members->all[client->stream_call.node];

    if (renewal == NULL) {
        etcd_checks_fail(client->clients->checks, "leases",
                         "node %u answers a renewal; expected one that was sent",
                         client->stream_call.node);
        return true;
    }
    client_trace(client, renewal->call.node, "renewed %" PRId64 " for %" PRId64 " s", response->id,
                 response->ttl);
    check_lease_renewed(client->clients->checks, &renewal->call, response->id, response->ttl);
    if (response->ttl == 0 && session_of(client)->lease == response->id)
        session_drop_lease(session_of(client));
    renewal->id = 0;
    if (member->status.leading && client_one_in(client, 12)) /* its proof is still fresh */
        etcd_member_depose(member);
    client->clients->answers++;
    return true;
}

static void keeper_closed(struct etcd_client *client)
{
    struct keeper *keeper = (struct keeper *)client;

    memset(keeper->renewals, 0, sizeof(keeper->renewals));
}

static bool keeper_waits(const struct etcd_client *client)
{
    return keeper_waits_since((const struct keeper *)client, UINT64_MAX);
}

const struct etcd_role etcd_keeper = {.size = sizeof(struct keeper),
                                      .act = keeper_act,
                                      .receive = keeper_receive,
                                      .closed = keeper_closed,
                                      .tempt = keeper_tempt,
                                      .waits = keeper_waits};
