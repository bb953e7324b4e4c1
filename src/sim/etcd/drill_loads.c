/* SPDX-License-Identifier: MIT */
/* drill_loads.c -- floods the budget of a port that has little memory; see drill.h.
 *
 * The budget is the shipped one. HTTP/2 is a model: a connection sends its streams in turns, and uses
 * up its window before it hears that it must wait. The log takes whole requests in their order.
 *
 *     the swarm    many connections with large requests
 *     the rival    another user on the same host, with a few such connections
 *     the modest   two connections with small requests and unread watches; one is on the swarm's host
 */
#include "drill.h"

#include <stdio.h>

#include "arithmetic.h"
#include "client_budget.h"

#define LOAD_MEMORY_BYTES ((size_t)4 << 20)
#define LOAD_STREAMS 2u
#define LOAD_WATCHES 24u
#define LOAD_WINDOW_BYTES 16384
#define LOAD_EVENT_BYTES 4000u
#define LOAD_TICKS 2000u
#define LOAD_TICKS_PER_REQUEST 4u /* The log takes so long for a large request. */

enum load_role { LOAD_MODEST = 1, LOAD_RIVAL, LOAD_SWARM, LOAD_ROLES };

struct load_stream {
    struct budget_claim claim;
    struct byte_buffer body;
    struct list_link link; /* in the log, once the request is whole */
};

struct load_connection {
    struct budget_account account;
    struct budget_claim burst, watches[LOAD_WATCHES];
    struct load_stream streams[LOAD_STREAMS];
    struct channel_peer peer;
    enum load_role role;
    size_t request_bytes;
    size_t window_bytes; /* what it sends before it hears that it is held back */
    bool is_held;
    unsigned answers;
};

struct load_port {
    struct drill *drill;
    struct client_budget budget;
    struct load_connection *connections;
    size_t count;
    struct list_link log;
    unsigned answers[LOAD_ROLES];
};

static void load_on_room(struct budget_claim *claim)
{
    (void)claim; /* The next tick sees that the claim no longer waits. */
}

static void load_connect(struct load_port *port, unsigned number, size_t large_bytes)
{
    struct load_connection *connection = &port->connections[number];

    *connection = (struct load_connection){
        .role = number < 2    ? LOAD_MODEST
                : number < 10 ? LOAD_RIVAL
                              : LOAD_SWARM,
        .request_bytes = number < 2 ? (size_t)random_between(&port->drill->prng, 9000, 30000)
                                    : large_bytes,
        .window_bytes = client_budget_burst_bytes(&port->budget)};
    (void)snprintf(connection->peer.address, CHANNEL_ADDRESS_BYTES, "host%d:%u", number > 0,
                   number);
    budget_account_init(&connection->account, &port->budget, &connection->peer);
    budget_claim_init(&connection->burst, &connection->account);
    for (unsigned i = 0; i < LOAD_WATCHES; i++)
        budget_claim_init(&connection->watches[i], &connection->account);
    for (unsigned i = 0; i < LOAD_STREAMS; i++) {
        budget_claim_init(&connection->streams[i].claim, &connection->account);
        list_init(&connection->streams[i].link);
    }
}

static void load_end_request(struct load_stream *stream)
{
    list_remove(&stream->link);
    budget_claim_release(&stream->claim);
    byte_buffer_release(&stream->body);
}

static void load_disconnect(struct load_connection *connection)
{
    budget_claim_release(&connection->burst);
    for (unsigned i = 0; i < LOAD_WATCHES; i++)
        budget_claim_release(&connection->watches[i]);
    for (unsigned i = 0; i < LOAD_STREAMS; i++)
        load_end_request(&connection->streams[i]);
    budget_account_release(&connection->account);
}

static void load_answer(struct load_port *port, struct load_stream *stream)
{
    struct load_connection *connection = list_owner(stream->claim.account, struct load_connection,
                                                    account);

    if (connection->role == LOAD_RIVAL)
        client_budget_name_user(&port->budget, &connection->peer, "rival", 5);
    connection->answers++;
    port->answers[connection->role]++;
    load_end_request(stream);
}

/* Returns true if the socket is read, and the windows let the stream send a frame. */
static bool load_may_send(struct load_connection *connection, struct load_stream *stream)
{
    if (!connection->is_held)
        return true;
    if (connection->window_bytes > 0) {
        if (!budget_claim_cover_window(&connection->burst, connection->window_bytes, load_on_room))
            return false;
        connection->window_bytes -= BUDGET_SMALL_BYTES;
        return true;
    }
    budget_claim_release(&connection->burst);
    if (budget_claim_granted(&stream->claim) == 0 && !budget_claim_waits(&stream->claim) &&
        list_alone(&stream->link))
        budget_claim_await_grant(&stream->claim, connection->request_bytes, load_on_room);
    return !budget_claim_waits(&stream->claim);
}

static void load_send(struct load_port *port, struct load_connection *connection,
                      struct load_stream *stream)
{
    static const uint8_t FRAME[BUDGET_SMALL_BYTES];
    size_t size = (size_t)min_u64(connection->request_bytes - stream->body.size, sizeof(FRAME));

    if (!load_may_send(connection, stream) || size == 0 ||
        !budget_claim_append(&stream->claim, &stream->body, FRAME, size, connection->request_bytes))
        return;
    connection->is_held |= !budget_claim_admit(&stream->claim, connection->request_bytes);
    if (stream->body.size < connection->request_bytes)
        return;
    budget_claim_end_body(&stream->claim, &stream->body);
    if (connection->role == LOAD_MODEST)
        load_answer(port, stream);
    else
        list_append(&port->log, &stream->link);
}

/* The watches of the modest have used up their windows. The swarm's have room, but not its sockets. */
static void load_notify(struct load_port *port, struct load_connection *connection)
{
    struct budget_claim *watch =
        &connection->watches[random_between(&port->drill->prng, 0, LOAD_WATCHES - 1)];
    int64_t window = connection->role == LOAD_MODEST ? 0 : LOAD_WINDOW_BYTES;

    if (budget_claim_may_add(watch, LOAD_EVENT_BYTES, window, true))
        budget_claim_set_unsent(watch, watch->bytes + LOAD_EVENT_BYTES, window, true);
}

static void load_check(struct load_port *port)
{
    const struct budget_account *modest = &port->connections[0].account;
    size_t used = client_budget_used(&port->budget), unsent = client_budget_unsent(&port->budget);

    drill_expect(port->drill, !port->connections[0].is_held && !port->connections[1].is_held,
                 "a modest connection is held back; expected that only the flood waits");
    drill_expect(
        port->drill,
        budget_account_may_send(modest, BUDGET_ANSWERS, LOAD_EVENT_BYTES) &&
            budget_account_may_send(modest, BUDGET_EVENTS, LOAD_EVENT_BYTES),
        "a stream that is read has no room; expected that unread ones hold up only themselves");
    drill_expect(port->drill, used <= LOAD_MEMORY_BYTES && unsent <= LOAD_MEMORY_BYTES / 2,
                 "requests take %zu bytes, and answers %zu; expected both within their limits",
                 used, unsent);
}

static void load_run(struct load_port *port)
{
    memset(port->answers, 0, sizeof(port->answers));
    for (unsigned tick = 0; tick < LOAD_TICKS && drill_goes_on(port->drill); tick++) {
        for (size_t i = 0; i < port->count; i++) {
            struct load_connection *connection = &port->connections[i];

            for (unsigned j = 0; j < 3 * LOAD_STREAMS; j++)
                load_send(
                    port, connection,
                    &connection->streams[connection->role == LOAD_MODEST ? 0 : j % LOAD_STREAMS]);
            load_notify(port, connection);
        }
        if (tick % LOAD_TICKS_PER_REQUEST == 0 && !list_alone(&port->log))
            load_answer(port, list_owner(port->log.next, struct load_stream, link));
        client_budget_turn(&port->budget);
        load_check(port);
    }
}

/* A connection asks for one large answer after another, and reads none. Each round is a second. */
static void load_leave_unread(struct load_port *port, struct load_connection *connection,
                              size_t bytes)
{
    unsigned made = 0;
    size_t unsent;

    for (unsigned round = 0; round < 2 * LOAD_WATCHES; round++) {
        if (made < LOAD_WATCHES &&
            budget_account_answer_room(&connection->account, LOAD_WINDOW_BYTES) >= bytes)
            budget_claim_set_unsent(&connection->watches[made++], bytes, 0, false);
        for (unsigned i = 0; i < made; i++)
            budget_claim_check_unread(&connection->watches[i]);
    }
    unsent = client_budget_unsent(&port->budget);
    drill_expect(port->drill, unsent > LOAD_MEMORY_BYTES / 4 && unsent <= LOAD_MEMORY_BYTES / 2,
                 "answers wait behind %zu unread bytes; expected that only near the port's limit",
                 unsent);
    for (unsigned i = 0; i < made; i++)
        budget_claim_release(&connection->watches[i]);
}

void drill_loads(struct drill *drill)
{
    struct load_port *port = model_new(&drill->heap, sizeof(*port));
    size_t large_bytes = (size_t)random_between(&drill->prng, 70000, 150000);
    const unsigned *answers = port->answers;

    port->drill = drill;
    port->count = (size_t)random_between(&drill->prng, 40, 80);
    port->connections = model_new(&drill->heap, port->count * sizeof(*port->connections));
    list_init(&port->log);
    client_budget_init(&port->budget,
                       (struct budget_limits){LOAD_MEMORY_BYTES, LOAD_MEMORY_BYTES / 2,
                                              LOAD_MEMORY_BYTES / 16, LOAD_MEMORY_BYTES});
    for (unsigned i = 0; i < port->count; i++)
        load_connect(port, i, large_bytes);
    load_leave_unread(port, &port->connections[0], large_bytes);
    load_run(port); /* The shares are judged only after the flood's beginning. */
    load_run(port);
    drill_expect(drill,
                 4 * answers[LOAD_SWARM] < 5 * answers[LOAD_RIVAL] &&
                     4 * answers[LOAD_RIVAL] < 5 * answers[LOAD_SWARM],
                 "two greedy clients got %u and %u answers; expected equal shares",
                 answers[LOAD_SWARM], answers[LOAD_RIVAL]);
    for (size_t i = 0; i < port->count; i++) {
        drill_expect(drill, port->connections[i].answers > LOAD_STREAMS,
                     "connection %zu starves; expected that it is only slowed", i);
        load_disconnect(&port->connections[i]);
    }
    drill_events(drill);
}
