/* SPDX-License-Identifier: MIT */
/* client_observer.c -- a simulated client that calls Observe of etcd's Election service; see
 * etcd_client.h. It observes the election in which the clients of client_leases.c campaign. At
 * times it stops reading, or moves to another member. */
#include "etcd_client.h"

#include <inttypes.h>

#include "election.pb-c.h"

struct observing {
    struct etcd_client client;
    struct check_observer check;
    bool is_deaf;
};

static uint64_t observer_act(struct etcd_client *client)
{
    static const struct model_op keys = {.kind = COMMAND_RANGE, .key = "a0/", .end = "a00"};
    struct observing *observing = (struct observing *)client;
    bool works = client->clients->phase == ETCD_PHASE_WORK;
    uint64_t pause_ns = client_pause(client, 6 * client->clients->options->heartbeat);

    if (works && client_one_in(client, 12)) {
        client_close(client);
        client_move(client);
    }
    if (client_member(client) == NULL || (client->stream == NULL && !works))
        return pause_ns;
    if (client->stream == NULL) {
        client_open(client, "/v3electionpb.Election/Observe", NULL);
        observing->check = (struct check_observer){.call = client->stream_call};
        observing->check.call.op = &keys;
        pb_string(&client->clients->out, 1, "a0");
        client_trace(client, client->node, "observe");
        client_send(client);
    } else if (observing->is_deaf) {
        observing->check.reads_since_ns = client_now(client);
        client_read_on(client);
    } else {
        check_observer_knows(client->clients->checks, &observing->check,
                             client_patience_ns(client));
    }
    observing->is_deaf = works && client_one_in(client, 4);
    return pause_ns;
}

static bool observer_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct observing *observing = (struct observing *)client;
    const V3electionpb__LeaderResponse *response;
    struct model_pair pair;

    if (observing->is_deaf)
        return false;
    response = client_read(client, &v3electionpb__leader_response__descriptor, message, size);
    if (response == NULL)
        return true;
    pair = pb_pair(&client->clients->scratch, response->kv);
    client_trace(client, client->stream_call.node, "leader of %" PRId64 " @%" PRId64, pair.create,
                 pair.mod);
    check_observed(client->clients->checks, &observing->check, &pair);
    return true;
}

static void observer_rests(struct etcd_client *client, int64_t revision)
{
    const struct observing *observing = (const struct observing *)client;

    if (!observing->is_deaf)
        check_observer_complete(client->clients->checks, &observing->check, revision);
}

/* Returns false. The observer keeps its stream open to the end, but the run does not wait for
 * it. */
static bool observer_waits(const struct etcd_client *)
{
    return false;
}

const struct etcd_role etcd_observer = {.size = sizeof(struct observing),
                                        .act = observer_act,
                                        .receive = observer_receive,
                                        .rests = observer_rests,
                                        .waits = observer_waits};
