/* SPDX-License-Identifier: MIT */
/* client_budget.h -- shares the memory for requests and unsent answers among the clients of one
 * port, whatever their protocol. docs/internals/load.md has the design.
 *
 *     the port's account -- a client's account -- a connection's account -- a claim, for each buffer
 *
 * The bytes of a claim count in all three accounts, in one of these pools:
 *
 *     pool       16ths   holds
 *     LOOSE      3       bodies that clients have sent without waiting
 *     RESERVED   2       room for the whole bodies of modest clients, while LOOSE is full
 *     GRANTED    5       room for whole bodies, which clients have waited for
 *     BURST      4       what clients may still send before they have learned that they must wait
 *     INFLATED   1       compressed bodies after their inflation
 *     HEADS      1       large headers of web requests over HTTP/2
 *
 *     ANSWERS            unsent answers of unary calls
 *     BLOCKED            the same, if they exceed the window of their stream
 *     EVENTS             unsent messages of streams
 *     UNREAD             the same, if they exceed the window of their stream; also other bytes that nobody reads
 *
 *     WATCHES            the watches themselves, and what other streams keep (grpc_hold())
 *
 * The four pools of unsent bytes have one limit together, and WATCHES has its own.
 *
 * A connection is *parked* while it waits for BURST, and is not read. The LOOSE bytes of the other
 * connections count against the size of BURST too. Those of parked connections do not, so that these
 * cannot block each other.
 *
 * Two small amounts are outside of the budget: BUDGET_FREE_BYTES of each buffer, and twice BUDGET_SMALL_BYTES of
 * each connection.
 *
 * No function calls back, except client_budget_turn().
 */
#ifndef DECREE_CALLS_CLIENT_BUDGET_H
#define DECREE_CALLS_CLIENT_BUDGET_H

#include <stdint.h>

#include "byte_buffer.h"
#include "channel_peer.h"
#include "linked_list.h"

#define BUDGET_FREE_BYTES BYTE_BUFFER_FIRST_BYTES
/* An account with at most this many bytes never counts as over its limit. While the pool LOOSE
 * is full, each read from a socket is limited to this size too. */
#define BUDGET_SMALL_BYTES 4096u
#define BUDGET_STALLED_TEXT "the client has stalled in a request, and others need its memory"
#define BUDGET_BUCKETS 1024u
#define BUDGET_QUEUES 3u /* Claims can wait for this many pools, which come first. */

enum budget_pool {
    BUDGET_GRANTED = 1,
    BUDGET_BURST,
    BUDGET_INFLATED,
    BUDGET_LOOSE,
    BUDGET_RESERVED,
    BUDGET_HEADS,
    BUDGET_ANSWERS,
    BUDGET_BLOCKED,
    BUDGET_EVENTS,
    BUDGET_UNREAD,
    BUDGET_WATCHES,
    BUDGET_POOLS
};

/* An account's part in the queue for one pool. The times are virtual, and count bytes. */
struct budget_queue {
    /* A connection lists its waiting claims here, oldest first. The other accounts list the queues
     * of their waiting children, by `finish`. */
    struct list_link waiting;
    struct list_link link;
    uint32_t count; /* the number of waiting children */
    uint64_t clock; /* what each of them would have got if bytes were granted one by one */
    uint64_t start,
        finish; /* when the account's next claim would begin and end, by its parent's clock */
    struct budget_account *account;
};

struct budget_account {
    struct client_budget *budget;
    struct budget_account *parent;
    size_t bytes[BUDGET_POOLS];
    uint32_t holders[BUDGET_POOLS]; /* the number of children with bytes in each pool */
    size_t parked_bytes;            /* the LOOSE bytes of parked connections */
    struct budget_queue queues[BUDGET_QUEUES];
    uint64_t key;
    struct budget_account *next; /* the next account in the same bucket */
    uint32_t references;         /* a client's connections, and its streams with watches */
    /* The other fields are for connections. */
    size_t moved_bytes; /* what it has transferred since the last check for a stall */
    uint32_t stalled_checks;
    bool is_parked, has_user;
    bool has_streams; /* The owner sets this when the client opens a stream. */
};

struct budget_limits {
    size_t request_bytes, answer_bytes, connection_answer_bytes, watch_bytes;
};

struct client_budget {
    struct budget_limits limits;
    struct budget_account port;
    struct budget_account others; /* stands in for clients whose account could not be allocated */
    uint32_t waiting_count;       /* the number of all waiting claims */
    struct budget_account *clients[BUDGET_BUCKETS], *connections[BUDGET_BUCKETS];
};

struct budget_claim;

/* Is called when the claim's wait has ended. */
typedef void budget_ready(struct budget_claim *claim);

struct budget_claim {
    struct budget_account *account;
    struct list_link link;
    budget_ready *ready; /* NULL unless the claim waits */
    size_t bytes, wanted_bytes;
    enum budget_pool pool, wanted_pool;
    bool is_still; /* Nothing of its answer was sent since budget_claim_check_unread(). */
};

/* The memory of one stream's watches, or of its grpc_hold(). It counts for a client and not for a connection, because a
 * proxy has many users on one connection. It is all zero at first. */
struct budget_watches {
    struct budget_account *client;
    size_t bytes;
};

void client_budget_init(struct client_budget *budget, struct budget_limits limits);

/* Gives room to the waiting claims that fit now, and calls their callbacks. Call it in each turn of
 * the loop. */
void client_budget_turn(struct client_budget *budget);

/* Returns the memory that requests use. The pool BURST is left out, because it only reserves room
 * for bytes that clients may still send. */
size_t client_budget_used(const struct client_budget *budget);
size_t client_budget_unsent(const struct client_budget *budget);

/* Returns true if the pool LOOSE, for bodies that clients send without waiting, is full.
 * Connections are then read in pieces of BUDGET_SMALL_BYTES. */
bool client_budget_is_tight(const struct client_budget *budget);

/* Returns the most that one connection may reserve in the pool BURST. That pool covers what a
 * client may still send before it learns that it must wait. */
size_t client_budget_burst_bytes(const struct client_budget *budget);

/* Moves a connection to the account of a user. It stays with the first user that calls on it. */
void client_budget_name_user(struct client_budget *budget, const struct channel_peer *peer,
                             const void *name, size_t name_size);

/* Returns the account of a connection, or NULL. */
struct budget_account *client_budget_find(struct client_budget *budget,
                                          const struct channel_peer *peer);

/* Returns how many unsent bytes any stream may add, whether or not its client reads them. */
size_t client_budget_plenty(const struct client_budget *budget);

/* Counts the memory of a new watch. Returns false if the client has no room for it. */
bool budget_watches_add(struct budget_watches *watches, struct client_budget *budget,
                        uint64_t client_key, size_t bytes);
void budget_watches_remove(struct budget_watches *watches, size_t bytes);

/* These open and close the account of a connection. Its claims must be released before it. */
void budget_account_init(struct budget_account *account, struct client_budget *budget,
                         const struct channel_peer *peer);
void budget_account_release(struct budget_account *account);

/* Returns true if the connection may add this many unsent bytes to a pool. */
bool budget_account_may_send(const struct budget_account *account, enum budget_pool pool,
                             size_t bytes);

/* Returns the size of the largest answer that may be made now for a stream with this window, or
 * SIZE_MAX for any size. */
size_t budget_account_answer_room(const struct budget_account *account, int64_t window);

/* Returns how many bytes a stream with this window, and with nothing unsent, may add now. It is 0
 * only while the connection has events within their windows. So a stream never waits for one that
 * is not read. */
size_t budget_account_event_room(const struct budget_account *account, int64_t window);

/* Returns true if the account has at most BUDGET_SMALL_BYTES in the pool LOOSE, has nothing in the
 * pool GRANTED, and waits for no grant. */
bool budget_account_is_idle(const struct budget_account *account);

/* Returns true if the client has stalled: it has sent next to nothing for some seconds, while
 * claims were waiting for room. Call this once a second. is_awaited says that the account holds
 * memory that cannot be freed until the client continues. */
bool budget_account_check_stall(struct budget_account *account, bool is_awaited);

void budget_claim_init(struct budget_claim *claim, struct budget_account *account);
/* Gives the memory that a request has claimed back to the budget, and ends the claim's wait for
 * room. The claim may be used again. */
void budget_claim_release(struct budget_claim *claim);

/* Records that the claim now uses `bytes` in `pool`, instead of its earlier amount. It checks no
 * limit, because the memory is allocated already. */
void budget_claim_set(struct budget_claim *claim, enum budget_pool pool, size_t bytes);

/* Appends to the claim's body, and counts its memory. expected_bytes is the size that the client
 * has announced for the whole body, or 0. Returns false if memory runs out. */
bool budget_claim_append(struct budget_claim *claim, struct byte_buffer *body, const void *data,
                         size_t size, size_t expected_bytes);

/* Call this when a body has grown. Returns false if the connection must be held back, so that its
 * further bodies arrive only with a grant. */
bool budget_claim_admit(struct budget_claim *claim, size_t expected_bytes);

/* Counts the unsent bytes of a call. `window` is what its client is ready to take of them. */
void budget_claim_set_unsent(struct budget_claim *claim, size_t bytes, int64_t window,
                             bool is_stream);

/* Counts the unsent bytes of a stream in steps: while memory is plentiful, the claim also gets room
 * for the next events. Those that it covers need no accounting. */
void budget_claim_set_events(struct budget_claim *claim, size_t bytes, int64_t window);

static inline bool budget_claim_covers(const struct budget_claim *claim, size_t unsent, size_t more)
{
    return unsent > 0 && unsent + more <= claim->bytes;
}

/* Call this once a second for an answer whose window is used up. If nobody reads it, it stops
 * holding up the other answers of its connection, as far as the port has memory for that. */
void budget_claim_check_unread(struct budget_claim *claim);

/* Returns true if a call with unsent bytes may add more. */
bool budget_claim_may_add(const struct budget_claim *claim, size_t bytes, int64_t window,
                          bool is_stream);

/* Shrinks the body's buffer to the body's size, but not below BUDGET_FREE_BYTES. If the buffer is
 * still larger than that, its memory counts in the claim's pool. */
void budget_claim_trim(struct budget_claim *claim, struct byte_buffer *body);

/* Call this when the body is complete. The claim stops waiting, and gives back the part of its
 * grant that the body does not use. */
void budget_claim_end_body(struct budget_claim *claim, struct byte_buffer *body);

/* Makes the claim wait for room in the pool GRANTED. When ready() is called, the
 * claim has `bytes` in that pool, instead of its earlier bytes. */
void budget_claim_await_grant(struct budget_claim *claim, size_t bytes, budget_ready *ready);

/* Returns true if a connection that is held back may be read, although it can still send `bytes`.
 * Otherwise it is parked until ready() is called. */
bool budget_claim_cover_window(struct budget_claim *burst, size_t bytes, budget_ready *ready);

/* Returns true if a body may be decompressed now. Otherwise the claim waits, and the caller must
 * ask again after ready() was called. */
bool budget_claim_may_inflate(struct budget_claim *claim, budget_ready *ready);

/* Counts the memory of a request's headers. Returns false if they have no room. They cannot wait,
 * because flow control does not cover headers. */
bool budget_claim_take_head(struct budget_claim *claim, size_t bytes);

static inline bool budget_claim_waits(const struct budget_claim *claim)
{
    return claim->ready != NULL;
}

/* Returns true if the claim has no memory, and does not wait. That holds for most requests, which
 * are small. */
static inline bool budget_claim_is_empty(const struct budget_claim *claim)
{
    return claim->bytes == 0 && claim->ready == NULL;
}

static inline size_t budget_claim_granted(const struct budget_claim *claim)
{
    return claim->pool == BUDGET_GRANTED || claim->pool == BUDGET_RESERVED ? claim->bytes : 0;
}

#endif
