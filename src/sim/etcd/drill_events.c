/* SPDX-License-Identifier: MIT */
/* drill_events.c -- sends events to very many streams within the budget of a small port; see drill.h.
 *
 * The budget is the shipped one. HTTP/2 is a model: in each tick, a connection adds what the budget
 * allows, and then sends some frames. The socket of the first connection is never read, and a third
 * of all streams get no further window.
 */
#include "drill.h"

#include <stdio.h>

#include "arithmetic.h"
#include "client_budget.h"

#define FAN_MEMORY_BYTES ((size_t)1 << 20)
#define FAN_CONNECTIONS 4u
#define FAN_STREAMS 150u
#define FAN_FRAME_BYTES 16384u
#define FAN_TICKS_MAX 20000u

struct fan_stream {
    struct budget_claim claim;
    size_t due, unsent, window;
    bool is_read;
};

struct fan_connection {
    struct budget_account account;
    struct fan_stream streams[FAN_STREAMS];
};

static void fan_connect(struct drill *drill, struct client_budget *budget,
                        struct fan_connection *connection, unsigned number)
{
    struct channel_peer peer = {.has_tls = false};

    (void)snprintf(peer.address, sizeof(peer.address), "proxy:%u", number);
    budget_account_init(&connection->account, budget, &peer);
    for (unsigned i = 0; i < FAN_STREAMS; i++) {
        struct fan_stream *stream = &connection->streams[i];

        budget_claim_init(&stream->claim, &connection->account);
        stream->due = (size_t)random_between(&drill->prng, 1, 100000);
        stream->window = (size_t)random_magnitude(&drill->prng, 1000, 65535);
        stream->is_read = number > 0 && i % 3 != 0;
    }
}

static void fan_add(struct drill *drill, struct fan_stream *stream)
{
    size_t size = (size_t)min_u64(stream->due, random_magnitude(&drill->prng, 100, 60000));
    bool is_covered = budget_claim_covers(&stream->claim, stream->unsent, size);
    int64_t window = (int64_t)stream->window;

    if (stream->unsent == 0)
        size = (size_t)min_u64(size, budget_account_event_room(stream->claim.account, window));
    else if (!is_covered && !budget_claim_may_add(&stream->claim, size, window, true))
        return;
    stream->due -= size;
    stream->unsent += size;
    if (!is_covered)
        budget_claim_set_events(&stream->claim, stream->unsent, window);
    drill_expect(drill, stream->unsent <= max_u64(stream->claim.bytes, BUDGET_FREE_BYTES),
                 "%zu unsent bytes count as %zu; expected that all count", stream->unsent,
                 stream->claim.bytes);
}

static void fan_send(struct fan_stream *stream)
{
    size_t size = (size_t)min_u64(min_u64(stream->unsent, stream->window), FAN_FRAME_BYTES);

    stream->unsent -= size;
    stream->window -= stream->is_read ? 0 : size;
    budget_claim_set_events(&stream->claim, stream->unsent, (int64_t)stream->window);
}

/* Returns true while a stream that is read still lacks events. */
static bool fan_tick(struct drill *drill, struct fan_connection *connection, bool is_read)
{
    bool lacks = false;

    for (unsigned i = 0; i < FAN_STREAMS; i++)
        if (connection->streams[i].due > 0)
            fan_add(drill, &connection->streams[i]);
    for (unsigned i = 0; i < FAN_STREAMS && is_read; i++) {
        struct fan_stream *stream = &connection->streams[i];

        if (stream->unsent > 0 && prng_below(&drill->prng, 2) == 0)
            fan_send(stream);
        lacks |= stream->is_read && stream->due + stream->unsent > 0;
    }
    return lacks;
}

void drill_events(struct drill *drill)
{
    struct client_budget *budget = model_new(&drill->heap, sizeof(*budget));
    struct fan_connection *connections = model_new(&drill->heap,
                                                   FAN_CONNECTIONS * sizeof(*connections));
    bool lacks = true;

    client_budget_init(budget,
                       (struct budget_limits){.request_bytes = FAN_MEMORY_BYTES,
                                              .answer_bytes = FAN_MEMORY_BYTES,
                                              .connection_answer_bytes = FAN_MEMORY_BYTES / 4});
    for (unsigned i = 0; i < FAN_CONNECTIONS; i++)
        fan_connect(drill, budget, &connections[i], i);
    for (unsigned tick = 0; tick < FAN_TICKS_MAX && lacks && drill_goes_on(drill); tick++) {
        lacks = false;
        for (unsigned i = 0; i < FAN_CONNECTIONS; i++)
            lacks |= fan_tick(drill, &connections[i], i > 0);
        drill_expect(drill, client_budget_unsent(budget) <= FAN_MEMORY_BYTES,
                     "unsent events take %zu bytes; expected that they stay within their limit",
                     client_budget_unsent(budget));
    }
    drill_expect(drill, !lacks,
                 "a stream that is read starves; expected that it gets all its events");
    for (unsigned i = 0; i < FAN_CONNECTIONS; i++) {
        for (unsigned j = 0; j < FAN_STREAMS; j++)
            budget_claim_release(&connections[i].streams[j].claim);
        budget_account_release(&connections[i].account);
    }
}
