/* SPDX-License-Identifier: MIT */
/* relay_link.c -- see relay_link.h. */
#include "relay_link.h"

#include <stdio.h>

#include "checksum.h"
#include "grpc_client.h"
#include "method_table.h"

#define DIAL_MS 2000u
#define REDIAL_MS 200u
#define PROBE_EVERY_MS 1000u
#define PROBE_AGAIN_MS 200u /* After a failed probe, the next probe is sent this much later. */
/* If a probe has had no answer for this long, new calls prefer another member of etcd. */
#define PROBE_SLOW_MS 500u
/* A member of etcd counts as not serving if a probe has had no answer for this long. */
#define PROBE_MS 4000u
/* This is the interval of pings to etcd. etcd drops a client that pings more often than every 5
 * s. */
#define RELAY_PING_MS 6000u
/* The connection to a member of etcd is closed if its probes fail for this long while another
 * member serves. Such a member is cut off or frozen, and the calls to it have timed out by then.
 * Closing the connection makes clients resume their streams at another member. */
#define OUTSIDER_MS 4000u

enum fitness { CANNOT_TAKE_CALLS = 1, FAILS, IS_SLOW, SERVES };

struct relay_connection {
    struct list_link link;
    struct relay_link *owner;
    struct grpc_client *client;
    struct relay_url *url; /* NULL if the connection takes no new calls */
    char name[256];
    bool is_ready, serves, is_probing;
    size_t call_count; /* the open calls, not counting the probe */
    struct grpc_client_call probe;
    uint64_t probed_ms; /* the time of the dial, or the beginning of the last probe */
    uint64_t pinged_ms;
    /* Since this time, this member of etcd has failed its probes while another one serves.
     * Otherwise it is 0. */
    uint64_t outside_since_ms;
};

struct upstream_call {
    struct grpc_client_call call;
    struct relay_connection *connection;
    /* request.owner is NULL until the call has begun, and after it was cancelled. */
    struct relay_request request;
};

static uint64_t connection_now_ms(const struct relay_connection *connection)
{
    return uv_now(connection->owner->loop);
}

/* ---- the choice of a member ---- */

static enum fitness fitness_of(const struct relay_connection *connection)
{
    if (connection == NULL || !connection->is_ready ||
        grpc_client_is_going_away(connection->client))
        return CANNOT_TAKE_CALLS;
    if (!connection->serves)
        return FAILS;
    return connection->is_probing &&
                   connection_now_ms(connection) - connection->probed_ms >= PROBE_SLOW_MS
               ? IS_SLOW
               : SERVES;
}

static enum fitness best_fitness(const struct relay_link *link)
{
    enum fitness best = CANNOT_TAKE_CALLS;

    for (size_t i = 0; i < link->url_count; i++)
        if (fitness_of(link->urls[i].connection) > best)
            best = fitness_of(link->urls[i].connection);
    return best;
}

/* Returns how many connections can get a call now, which are those with the best enum fitness.
 * If no member of etcd serves, the connections to failing members count. Calls then still go
 * there, so that clients get etcd's own error. */
size_t relay_link_count(const struct relay_link *link)
{
    enum fitness best = best_fitness(link);
    size_t count = 0;

    for (size_t i = 0; i < link->url_count && best != CANNOT_TAKE_CALLS; i++)
        count += fitness_of(link->urls[i].connection) == best;
    return count;
}

/* Returns a connection that has the best enum fitness, or NULL if none can take a call. It passes
 * over `skipped` such connections first. */
static struct relay_connection *choose(struct relay_link *link, size_t skipped)
{
    enum fitness best = best_fitness(link);
    size_t at = link->chosen;

    if (best == CANNOT_TAKE_CALLS)
        return NULL;
    while (fitness_of(link->urls[at].connection) != best)
        at = (at + 1) % link->url_count;
    link->chosen = at;
    while (skipped > 0) {
        at = (at + 1) % link->url_count;
        skipped -= fitness_of(link->urls[at].connection) == best;
    }
    return link->urls[at].connection;
}

static void note_failure(struct relay_link *link, const char *url, const char *reason)
{
    (void)snprintf(link->failure, sizeof(link->failure), "%.255s: %.400s", url, reason);
}

const char *relay_link_trouble(const struct relay_link *link)
{
    return best_fitness(link) >= IS_SLOW ? "" : link->failure;
}

/* ---- calls ---- */

static bool is_from_learner(const struct reply *reply)
{
    return reply->code != GRPC_OK && strstr(reply->text, "not supported for learner") != NULL;
}

/* Returns true if the call has ended because the member of etcd is stopping. That can show as a
 * reset, as CANCELLED, or with TLS even as no status at all. All of these must reach the client
 * as UNAVAILABLE, because only then does it resume its stream. */
static bool is_broken_off(const struct reply *reply)
{
    return reply->has_status ? reply->code == GRPC_CANCELLED
                             : reply->http_status == 0 || reply->http_status == 200;
}

static void on_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct upstream_call *upstream = call->context;

    upstream->request.message(upstream->request.owner, message, size);
}

static void on_piece(struct grpc_client_call *call, const uint8_t *data, size_t size, bool is_last)
{
    struct upstream_call *upstream = call->context;

    upstream->request.piece(upstream->request.owner, data, size, is_last);
}

static void on_done(struct grpc_client_call *call)
{
    struct upstream_call *upstream = call->context;
    struct relay_end end = {call->reply.code, call->reply.text,
                            call->surely_not_done || is_from_learner(&call->reply)};
    char text[REPLY_TEXT_BYTES];

    upstream->connection->call_count--;
    if (is_broken_off(&call->reply)) {
        (void)snprintf(text, sizeof(text), "decree: etcd at %.200s has broken off the call: %.250s",
                       upstream->connection->name, call->reply.text);
        end.status = GRPC_UNAVAILABLE;
        end.text = text;
    }
    if (upstream->request.owner != NULL)
        upstream->request.ended(upstream->request.owner, &end);
    reply_release(&call->reply);
    free(upstream);
}

struct upstream_call *relay_link_begin(struct relay_link *link, const struct relay_request *request)
{
    struct relay_connection *connection = choose(link, request->skipped_members);
    struct upstream_call *upstream = connection != NULL ? malloc(sizeof(*upstream)) : NULL;
    size_t count_before;

    if (upstream == NULL)
        return NULL;
    *upstream = (struct upstream_call){.connection = connection, .request = *request};
    upstream->request.owner = NULL;
    upstream->call = (struct grpc_client_call){
        .path = request->path,
        .timeout_ms = request->timeout_ms,
        .requires_leader = request->requires_leader,
        .token = request->token,
        .is_of_gateway = request->hides_certificate,
        .api_version = method_path_has_data(request->path) ? RELAY_API_VERSION : NULL,
        .done = on_done,
        .message = on_message,
        .piece = request->piece != NULL ? on_piece : NULL,
        .context = upstream};
    count_before = connection->call_count++;
    grpc_client_start(connection->client, &upstream->call);
    if (connection->call_count == count_before)
        return NULL;
    upstream->request.owner = request->owner;
    return upstream;
}

int relay_link_send(struct upstream_call *upstream, const uint8_t *message, size_t size)
{
    return grpc_client_send(upstream->connection->client, &upstream->call, message, size);
}

void relay_link_half_close(struct upstream_call *upstream)
{
    grpc_client_half_close(upstream->connection->client, &upstream->call);
}

void relay_link_cancel(struct upstream_call *upstream)
{
    upstream->request.owner = NULL;
    grpc_client_cancel(upstream->connection->client, &upstream->call, GRPC_CANCELLED, "");
}

/* ---- probes ---- */

/* Returns true if the answer to a probe shows that the member serves. The probe carries no
 * token, so etcd may refuse it. Such a refusal counts as a success, because etcd checks the
 * token only after its linearizable read, which needs a quorum. */
static bool shows_service(const struct reply *reply)
{
    return reply->has_status && !is_from_learner(reply) && reply->code != GRPC_UNAVAILABLE &&
           reply->code != GRPC_DEADLINE_EXCEEDED && reply->code != GRPC_CANCELLED &&
           reply->code != GRPC_UNIMPLEMENTED && strstr(reply->text, "deadline exceeded") == NULL;
}

static void on_probe_done(struct grpc_client_call *call)
{
    struct relay_connection *connection = call->context;

    connection->is_probing = false;
    connection->serves = shows_service(&call->reply);
    if (connection->serves)
        connection->owner->failure[0] = '\0';
    else if (connection->url != NULL)
        note_failure(connection->owner, connection->name, call->reply.text);
    reply_release(&call->reply);
}

/* Tests a member of etcd with a linearizable MemberList. That method touches no data, so
 * other_clients.c cannot mistake it for a client that bypasses decree, and refuse the cut-over.
 * With etcd 3.4 the test is weaker: that version only checks that the member has a leader. */
static void probe(struct relay_connection *connection)
{
    static const uint8_t linearizable[] = {0, 0, 0, 0, 2, 0x08, 1};

    connection->probe = (struct grpc_client_call){.path = "/etcdserverpb.Cluster/MemberList",
                                                  .body = linearizable,
                                                  .body_size = sizeof(linearizable),
                                                  .requires_leader = true,
                                                  .done = on_probe_done,
                                                  .context = connection};
    connection->is_probing = true;
    connection->probed_ms = connection_now_ms(connection);
    grpc_client_start(connection->client, &connection->probe);
}

/* ---- connections ---- */

static void connection_retire(struct relay_connection *connection)
{
    if (connection->url != NULL)
        connection->url->connection = NULL;
    connection->url = NULL;
}

static void on_connection_ready(void *context)
{
    struct relay_connection *connection = context;

    connection->is_ready = true;
    connection->pinged_ms = connection_now_ms(connection);
    probe(connection);
}

static void on_connection_closed(void *context, const char *reason)
{
    struct relay_connection *connection = context;
    struct relay_link *link = connection->owner;

    if (connection->url != NULL)
        note_failure(link, connection->name, reason);
    connection_retire(connection);
    list_remove(&connection->link);
    free(connection);
    loop_part_let_go(link->owner);
}

static void dial(struct relay_link *link, size_t index)
{
    struct relay_connection *connection = calloc(1, sizeof(*connection));
    const struct grpc_client_sink sink = {connection, on_connection_ready, on_connection_closed};
    const char *url = link->source->urls[index];
    char reason[LINK_TEXT_BYTES] = "out of memory";
    struct endpoint endpoint;

    link->urls[index].dial_ms = uv_now(link->loop) + REDIAL_MS;
    if (connection != NULL && source_tls_endpoint(&link->tls, link->source, url, &endpoint, reason))
        connection->client = grpc_client_open(link->loop, &endpoint, &sink);
    if (connection == NULL || connection->client == NULL) {
        note_failure(link, url, reason);
        free(connection);
        return;
    }
    connection->owner = link;
    connection->url = &link->urls[index];
    connection->url->connection = connection;
    connection->probed_ms = uv_now(link->loop);
    (void)snprintf(connection->name, sizeof(connection->name), "%s", url);
    list_init(&connection->link);
    list_append(&link->connections, &connection->link);
    loop_part_hold(link->owner);
}

static void connection_probe_in_turn(struct relay_connection *connection, bool one_serves)
{
    uint64_t now_ms = connection_now_ms(connection), age_ms = now_ms - connection->probed_ms;

    if (connection->serves || !one_serves)
        connection->outside_since_ms = 0;
    else if (connection->outside_since_ms == 0)
        connection->outside_since_ms = now_ms;
    if (connection->outside_since_ms != 0 && now_ms - connection->outside_since_ms >= OUTSIDER_MS)
        grpc_client_close(connection->client, "that member does not serve");
    else if (connection->is_probing && age_ms >= PROBE_MS)
        grpc_client_cancel(connection->client, &connection->probe, GRPC_DEADLINE_EXCEEDED,
                           "no answer in time");
    else if (!connection->is_probing &&
             age_ms >= (connection->serves ? PROBE_EVERY_MS : PROBE_AGAIN_MS))
        probe(connection);
}

/* Pings the member of etcd when that is due, and closes the connection if the last ping got no
 * answer. A failed probe alone would not justify closing, because the member may only be busy.
 * Pings are sent only while a call is open, because etcd accepts none otherwise. */
static void connection_ping_in_turn(struct relay_connection *connection)
{
    if (connection_now_ms(connection) - connection->pinged_ms < RELAY_PING_MS)
        return;
    connection->pinged_ms = connection_now_ms(connection);
    if (grpc_client_is_silent(connection->client))
        grpc_client_close(connection->client, "etcd does not answer pings");
    else if (connection->call_count > 0 || connection->is_probing)
        grpc_client_ping(connection->client);
}

static void connection_tend(struct relay_connection *connection, bool is_wanted, bool one_serves)
{
    if (!is_wanted || (connection->is_ready && grpc_client_is_going_away(connection->client)))
        connection_retire(connection);
    if (connection->url == NULL && connection->call_count == 0) {
        grpc_client_close(connection->client, "decree has closed the connection");
    } else if (connection->is_ready) {
        connection_ping_in_turn(connection);
        if (connection->url != NULL)
            connection_probe_in_turn(connection, one_serves);
    } else if (connection_now_ms(connection) - connection->probed_ms > DIAL_MS) {
        grpc_client_close(connection->client, "no answer in time");
    }
}

bool relay_link_tend(struct relay_link *link, bool is_wanted)
{
    bool one_serves = best_fitness(link) == SERVES;

    for (struct list_link *at = link->connections.next; at != &link->connections; at = at->next)
        connection_tend(list_owner(at, struct relay_connection, link), is_wanted, one_serves);
    if (!is_wanted) {
        link->failure[0] = '\0';
    } else if (link->source != NULL && !source_tls_fits(&link->tls, link->source)) {
        /* The old TLS context is freed only when no connection uses it. */
        if (list_alone(&link->connections))
            source_tls_release(&link->tls);
    } else {
        for (size_t i = 0; i < link->url_count; i++)
            if (link->urls[i].connection == NULL && uv_now(link->loop) >= link->urls[i].dial_ms)
                dial(link, i);
    }
    return !list_alone(&link->connections);
}

/* ---- the link ---- */

void relay_link_init(struct relay_link *link, uv_loop_t *loop, struct loop_part *owner)
{
    *link = (struct relay_link){.loop = loop, .owner = owner};
    list_init(&link->connections);
}

static void close_all(struct relay_link *link, const char *reason)
{
    for (struct list_link *at = link->connections.next; at != &link->connections; at = at->next) {
        struct relay_connection *connection = list_owner(at, struct relay_connection, link);

        connection_retire(connection);
        grpc_client_close(connection->client, reason);
    }
}

void relay_link_set_source(struct relay_link *link, struct kv_bytes bytes, uint64_t number)
{
    uint64_t sum = checksum(bytes.data, bytes.size, 0);

    if (sum == link->source_sum)
        return;
    close_all(link, "decree has closed the connection");
    decree__v1__migration_source__free_unpacked(link->source, NULL);
    link->source = decree__v1__migration_source__unpack(NULL, bytes.size, bytes.data);
    link->source_sum = sum;
    link->url_count = link->source != NULL ? link->source->n_urls : 0;
    if (link->url_count > RELAY_LINK_URLS_MAX)
        link->url_count = RELAY_LINK_URLS_MAX;
    link->chosen = link->url_count > 0 ? (size_t)(number % link->url_count) : 0;
    link->failure[0] = '\0';
}

void relay_link_close(struct relay_link *link)
{
    close_all(link, "etcdserver: server stopped");
}

void relay_link_release(struct relay_link *link)
{
    decree__v1__migration_source__free_unpacked(link->source, NULL);
    source_tls_release(&link->tls);
}
