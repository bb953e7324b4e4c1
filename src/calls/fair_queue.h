/* SPDX-License-Identifier: MIT */
/* fair_queue.h -- a queue of calls in which all clients get equal shares, by cost.
 *
 *     the queue --+-- a client --+-- a connection -- ticket, ticket, ...
 *                 |              +-- a connection -- ticket
 *                 +-- a client ----- a connection -- ticket, ticket
 *
 * Clients take turns, and so do the connections of one client. So a client gains nothing by more
 * connections. The tickets of one connection stay in their order.
 *
 * The method is deficit round robin (Shreedhar and Varghese, 1995). Each round gives a share the same
 * credit, and the share is served while it has some left. A call is charged after it was served,
 * because the cost of a read is not known before. A large call leaves a debt for the next rounds.
 */
#ifndef DECREE_CALLS_FAIR_QUEUE_H
#define DECREE_CALLS_FAIR_QUEUE_H

#include <stdint.h>

#include "linked_list.h"

/* The queue may forget a connection that has had no open ticket (no call) for this long. */
#define FAIR_IDLE_MS 1000u
/* The number of buckets in the hash table of shares (struct fair_share), which never grows. With
 * 10,000 busy connections, a bucket has about ten shares, and a search visits half of them. */
#define FAIR_BUCKETS 1024u

/* The account of a client, or of one of its connections. */
struct fair_share {
    uint64_t key;
    struct fair_share *next; /* the next share in the same bucket */
    /* A connection points to its client's share here. In a client's share this is NULL. */
    struct fair_share *client;
    /* Links the share into the round-robin list of its parent, while it has a waiting ticket. */
    struct list_link turn;
    /* A connection lists its waiting tickets here. A client lists its connections that have waiting
     * tickets. */
    struct list_link waiting;
    struct list_link age; /* a connection's place in fair_queue.idle */
    int64_t credit;
    uint64_t open_cost; /* the cost of all open tickets, whether they wait or not */
    /* In a client's share: the number of its connections, and how many of them have an open
     * ticket. */
    uint32_t connections, busy_connections;
    uint64_t used_ms; /* when the connection became idle */
    /* write_shares.c uses these fields to detect a connection that writes too much. They begin as
     * 0, and the queue does not read them. */
    uint64_t burst_cost, burst_ms, heavy_until_ms;
};

/* A ticket represents one call in a fair queue. It begins as all zero. */
struct fair_ticket {
    struct list_link link;
    struct fair_queue *waits_in; /* NULL unless the ticket waits */
    struct fair_share *share;    /* NULL unless the ticket is open */
    uint64_t cost;
};

struct fair_queue {
    struct list_link round; /* the clients that have waiting tickets */
    struct list_link idle;  /* the connections without an open ticket, oldest first */
    int64_t quantum;        /* the credit that a share gets in each round */
    /* When a waiting ticket was last served. The code that serves the queue sets this. */
    uint64_t moved_ms;
    struct fair_share *buckets[FAIR_BUCKETS];
};

void fair_queue_init(struct fair_queue *queue, uint32_t quantum);

/* Frees the accounts of all clients and connections. No ticket may be open. */
void fair_queue_release(struct fair_queue *queue);

/* Returns the account of the connection with this key, or NULL. `key` is already a hash. */
struct fair_share *fair_queue_find(struct fair_queue *queue, uint64_t key);

/* Makes the share of a new connection, and forgets the connections that were idle for long. Returns
 * NULL when out of memory. */
struct fair_share *fair_queue_add(struct fair_queue *queue, uint64_t key, uint64_t client_key,
                                  uint64_t now_ms);

/* fair_ticket_open() attaches a ticket to a connection's share, and adds `cost`, at least 1, to its
 * open_cost. The share is not freed while it has an open ticket. fair_ticket_close() undoes this,
 * and also removes a waiting ticket from the queue. */
void fair_ticket_open(struct fair_ticket *ticket, struct fair_share *share, uint64_t cost);
void fair_ticket_close(struct fair_ticket *ticket, struct fair_queue *queue, uint64_t now_ms);

/* These put an open ticket into the queue, and take it out again. */
void fair_ticket_wait(struct fair_ticket *ticket, struct fair_queue *queue);
void fair_ticket_end_wait(struct fair_ticket *ticket);

static inline bool fair_queue_is_empty(const struct fair_queue *queue)
{
    return list_alone(&queue->round);
}

/* Returns the ticket whose turn it is, and leaves it in the queue, which must not be empty. */
struct fair_ticket *fair_queue_next(struct fair_queue *queue);

/* Charges a connection and its client for a ticket that has had its turn. */
void fair_queue_charge(const struct fair_queue *queue, struct fair_share *share, uint64_t cost);

#endif
