/* SPDX-License-Identifier: MIT */
/* client_keepers.c -- simulated clients that keep leases alive; see etcd_client.h.
 *
 * Such a client, a "keeper", renews another client's lease (client_leases.c) on a stream: in
 * good time, at the last moment, in bursts, or not at all. At times it stops reading, or closes
 * its side of the stream. In runs with users, it also tries to renew a forbidden lease right
 * after a permitted one.
 */
#include "etcd_client.h"

#include <inttypes.h>

/* A client has at most this many lease renewals under way. */
#define RENEWALS_MAX 4u

struct keeper {
    struct etcd_client client;
    struct renewal {
        int64_t id; /* the lease's id; 0 if this entry is free */
        struct check_call call;
    } renewals[RENEWALS_MAX];
    /* The next renewal comes after this percentage of the lease's time. */
    uint64_t percent;
    /* If chance_node is not 0, the client renews chance_lease at that node when it acts next. If
     * chance_lease is 0, the client picks its session's lease or another recently granted one. */
    unsigned chance_node;
    int64_t chance_lease;
    int64_t permitted; /* the last lease that its stream has renewed; 0: none */
    /* If this is not 0, the client renews this lease on its stream when it acts next. */
    int64_t tried;
    /* The client reads no answers until this time. It is 0 while the client reads. */
    uint64_t deaf_until_ns;
};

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

/* Sends a renewal. Each lease has only one under way, because answers may overtake each other. */
static void keeper_renew(struct keeper *keeper, int64_t id)
{
    struct etcd_client *client = &keeper->client;
    struct renewal *renewal = find_renewal(keeper, 0);

    if (renewal == NULL || find_renewal(keeper, id) != NULL || client->has_said_all)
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

/* ---- rights ---- */

static bool keeper_may_renew(const struct etcd_client *client, int64_t id)
{
    return model_judge_lease(client_model(client), client_stream_member(client)->step,
                             client->caller, AUTH_WRITE, id) == KV_OK;
}

static bool keeper_has_users(const struct etcd_client *client)
{
    return client_model(client)->steps[client_stream_member(client)->step].rights->is_enabled;
}

static void keeper_try(struct keeper *keeper, int64_t id)
{
    if (keeper->deaf_until_ns != 0 || keeper->client.clients->phase != ETCD_PHASE_WORK)
        return;
    keeper->tried = id;
    client_rest(&keeper->client, 0);
}

/* Plans to renew again the lease that this stream has renewed last. It always does so if the
 * user has lost the right to that lease, and otherwise only sometimes. This tests that the
 * member does not rely on a stale permission: it caches a stream's last permission until a key
 * or a right changes. */
static void keeper_sees(struct etcd_client *client)
{
    struct keeper *keeper = (struct keeper *)client;

    if (keeper->permitted == 0 || !keeper_has_users(client))
        return;
    if (!keeper_may_renew(client, keeper->permitted) || client_one_in(client, 8)) {
        keeper_try(keeper, keeper->permitted);
        keeper->permitted = 0;
    }
}

/* Tries to renew leases that the user may not renew. A renewal needs the right to write all keys of
 * the lease, so any user may renew a lease without keys. This function also tries the newest lease,
 * which perhaps has no key yet, and can become forbidden when it gets one. */
static void keeper_try_forbidden(struct keeper *keeper)
{
    struct etcd_client *client = &keeper->client;
    const struct model *model = client_model(client);

    if (model->lease_count > 0)
        keeper_try(keeper, model->leases[model->lease_count - 1].id);
    for (int i = 0; i < 3; i++) {
        int64_t id = client_draw_lease(client);

        if (!keeper_may_renew(client, id))
            keeper_try(keeper, id);
    }
}

/* ---- turns ---- */

static void keeper_tempt(struct etcd_client *client, unsigned node, int64_t lease)
{
    struct keeper *keeper = (struct keeper *)client;
    const struct sim_options *options = client->clients->options;

    if (keeper->deaf_until_ns != 0 || (lease != 0 && !client_one_in(client, options->sessions)))
        return;
    keeper->chance_node = node;
    keeper->chance_lease = lease;
    client_rest(client, client_one_in(client, 2) && lease == 0
                            ? random_between(&client->prng, 0, options->election)
                            : random_magnitude(&client->prng, 10 * SIM_MICROSECOND,
                                               2 * options->heartbeat));
}

/* Renews a lease at the moment that keeper_tempt() has noted. The renewal is then likely to race
 * with the lease's expiry, with a command that records its remaining time, or with a change of
 * leader. Afterwards the client usually lets the lease expire, which tests that it lasts for the
 * promised time. */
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

/* Ends a pause in which the client did not read its stream. Its renewals may have waited behind the
 * unread answers, so the checker lets their leases live longer. */
static void keeper_end_deafness(struct keeper *keeper)
{
    for (unsigned i = 0; i < RENEWALS_MAX && keeper->deaf_until_ns != 0; i++)
        if (keeper->renewals[i].id != 0)
            check_lease_touched(keeper->client.clients->checks, keeper->renewals[i].id);
    keeper->deaf_until_ns = 0;
}

/* At random, stops reading the stream, or tries to renew a lease that is not its own. Returns false
 * if the client does nothing unusual now. */
static bool keeper_misbehaves(struct keeper *keeper)
{
    struct etcd_client *client = &keeper->client;
    bool works = client->clients->phase == ETCD_PHASE_WORK;
    int64_t tried = keeper->tried;

    keeper->tried = 0;
    if (client->stream == NULL || client_member(client) == NULL)
        return false;
    if (keeper->deaf_until_ns != 0 && client_now(client) >= keeper->deaf_until_ns) {
        keeper_end_deafness(keeper);
        client_read_on(client);
        return false;
    }
    if (works && tried != 0) {
        keeper_renew(keeper, tried);
    } else if (works && keeper->deaf_until_ns == 0 && keeper->chance_node == 0 &&
               client_one_in(client, 48)) {
        keeper->deaf_until_ns = client_now(client) + 2 * client->clients->options->heartbeat;
        keeper_renew(keeper, client_draw_lease(client));
        keeper_renew(keeper, client_draw_lease(client));
    } else if (keeper->deaf_until_ns == 0) {
        return false;
    } else if (works) {
        keeper_renew(keeper, client_draw_lease(client));
    }
    return true;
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
    if (keeper_misbehaves(keeper))
        return random_between(&client->prng, SIM_MILLISECOND, options->heartbeat);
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
    if (client->stream != NULL && !client->has_said_all && client_one_in(client, 12))
        client_half_close(client);
    session->renewed_ns = now_ns;
    keeper->percent = percents[prng_below(&client->prng, sizeof(percents) / sizeof(percents[0]))];
    return random_magnitude(&client->prng, SIM_MILLISECOND, options->heartbeat);
}

/* ---- answers ---- */

static void keeper_check_header(const struct etcd_client *client, const struct renewal *renewal,
                                const Etcdserverpb__ResponseHeader *header)
{
    const struct model *model = client_model(client);

    if (header == NULL || header->revision < model->steps[renewal->call.own_step].revision ||
        header->revision > model_now(model)->revision)
        etcd_checks_fail(client->clients->checks, "leases",
                         "node %u renews lease %" PRId64
                         "; expected a revision that it had during the call",
                         renewal->call.node, renewal->id);
}

static bool keeper_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct keeper *keeper = (struct keeper *)client;
    struct etcd_member *member = client_stream_member(client);
    const Etcdserverpb__LeaseKeepAliveResponse *response;
    struct renewal *renewal;

    if (keeper->deaf_until_ns != 0)
        return false;
    response = client_read(client, &etcdserverpb__lease_keep_alive_response__descriptor, message,
                           size);
    renewal = response != NULL && response->id != 0 ? find_renewal(keeper, response->id) : NULL;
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
    keeper_check_header(client, renewal, response->header);
    renewal->id = 0;
    keeper->permitted = response->ttl > 0 ? response->id : 0;
    if (keeper_has_users(client) && client_one_in(client, 2))
        keeper_try_forbidden(keeper);
    /* A leader proves by a linearizable read that it still leads, and relies on that proof for the
     * renewals of the next 50 ms (lessor.h). Depose it now, to test that those are safe. */
    if (member->status.leading && client_one_in(client, 12))
        etcd_member_depose(member);
    client->clients->answers++;
    return true;
}

static void keeper_closed(struct etcd_client *client)
{
    struct keeper *keeper = (struct keeper *)client;

    keeper_end_deafness(keeper);
    memset(keeper->renewals, 0, sizeof(keeper->renewals));
    keeper->permitted = 0;
}

static bool keeper_may_end(const struct etcd_client *client)
{
    return client->has_said_all && !keeper_waits_since((const struct keeper *)client, UINT64_MAX);
}

static bool keeper_waits(const struct etcd_client *client)
{
    return client->has_said_all || keeper_waits_since((const struct keeper *)client, UINT64_MAX);
}

const struct etcd_role etcd_keeper = {.size = sizeof(struct keeper),
                                      .act = keeper_act,
                                      .receive = keeper_receive,
                                      .closed = keeper_closed,
                                      .sees = keeper_sees,
                                      .may_end = keeper_may_end,
                                      .tempt = keeper_tempt,
                                      .waits = keeper_waits};
