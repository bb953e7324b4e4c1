/* SPDX-License-Identifier: MIT */
/* fair_queue.c -- a queue of calls in which all clients get equal shares; see fair_queue.h. */
#include "fair_queue.h"

#include <stdlib.h>

#include "arithmetic.h"

/* Limits the charge for one call, in rounds of credit. Reads are charged by time. Without a limit,
 * a pause of the whole process during a read would shut its client out for as long again. */
#define DEBT_ROUNDS_MAX 1024u

/* ---- the table of shares ---- */

void fair_queue_init(struct fair_queue *queue, uint32_t quantum)
{
    assert(quantum > 0);
    *queue = (struct fair_queue){.quantum = quantum};
    list_init(&queue->round);
    list_init(&queue->idle);
}

static struct fair_share *share_find(struct fair_queue *queue, uint64_t key, bool is_client)
{
    struct fair_share *share = queue->buckets[key % FAIR_BUCKETS];

    while (share != NULL && (share->key != key || (share->client == NULL) != is_client))
        share = share->next;
    return share;
}

struct fair_share *fair_queue_find(struct fair_queue *queue, uint64_t key)
{
    return share_find(queue, key, false);
}

static struct fair_share *share_new(struct fair_queue *queue, uint64_t key,
                                    struct fair_share *client)
{
    struct fair_share **bucket = &queue->buckets[key % FAIR_BUCKETS];
    struct fair_share *share = malloc(sizeof(*share));

    if (share == NULL)
        return NULL;
    *share = (struct fair_share){
        .key = key, .next = *bucket, .client = client, .credit = queue->quantum};
    list_init(&share->turn);
    list_init(&share->waiting);
    list_init(&share->age);
    *bucket = share;
    return share;
}

static void share_free(struct fair_queue *queue, struct fair_share *share)
{
    struct fair_share **place = &queue->buckets[share->key % FAIR_BUCKETS];

    assert(share->open_cost == 0 && list_alone(&share->turn));
    while (*place != share)
        place = &(*place)->next;
    *place = share->next;
    list_remove(&share->age);
    free(share);
}

static void forget_idle_shares(struct fair_queue *queue, uint64_t now_ms)
{
    for (struct list_link *link = queue->idle.next; link != &queue->idle;) {
        struct fair_share *share = list_owner(link, struct fair_share, age);
        struct fair_share *client = share->client;

        if (now_ms - share->used_ms < FAIR_IDLE_MS)
            return;
        link = link->next;
        share_free(queue, share);
        if (--client->connections == 0)
            share_free(queue, client);
    }
}

void fair_queue_release(struct fair_queue *queue)
{
    assert(fair_queue_is_empty(queue));
    forget_idle_shares(queue, UINT64_MAX);
}

struct fair_share *fair_queue_add(struct fair_queue *queue, uint64_t key, uint64_t client_key,
                                  uint64_t now_ms)
{
    struct fair_share *client, *share;

    forget_idle_shares(queue, now_ms);
    client = share_find(queue, client_key, true);
    if (client == NULL)
        client = share_new(queue, client_key, NULL);
    if (client == NULL)
        return NULL;
    share = share_new(queue, key, client);
    if (share == NULL) {
        if (client->connections == 0)
            share_free(queue, client);
        return NULL;
    }
    client->connections++;
    share->used_ms = now_ms;
    list_append(&queue->idle, &share->age);
    return share;
}

/* ---- tickets ---- */

void fair_ticket_open(struct fair_ticket *ticket, struct fair_share *share, uint64_t cost)
{
    assert(ticket->share == NULL && cost > 0);
    ticket->share = share;
    ticket->cost = cost;
    if (share->open_cost == 0) {
        list_remove(&share->age);
        share->client->busy_connections++;
    }
    share->open_cost += cost;
    share->client->open_cost += cost;
}

void fair_ticket_close(struct fair_ticket *ticket, struct fair_queue *queue, uint64_t now_ms)
{
    struct fair_share *share = ticket->share;

    if (ticket->waits_in != NULL)
        fair_ticket_end_wait(ticket);
    ticket->share = NULL;
    share->open_cost -= ticket->cost;
    share->client->open_cost -= ticket->cost;
    if (share->open_cost > 0)
        return;
    share->client->busy_connections--;
    share->used_ms = now_ms;
    list_append(&queue->idle, &share->age);
}

void fair_ticket_wait(struct fair_ticket *ticket, struct fair_queue *queue)
{
    struct fair_share *share = ticket->share, *client = share->client;

    assert(ticket->waits_in == NULL);
    ticket->waits_in = queue;
    list_init(&ticket->link);
    list_append(&share->waiting, &ticket->link);
    if (list_alone(&share->turn))
        list_append(&client->waiting, &share->turn);
    if (list_alone(&client->turn))
        list_append(&queue->round, &client->turn);
}

void fair_ticket_end_wait(struct fair_ticket *ticket)
{
    struct fair_share *share = ticket->share, *client = share->client;

    assert(ticket->waits_in != NULL);
    ticket->waits_in = NULL;
    list_remove(&ticket->link);
    if (list_alone(&share->waiting))
        list_remove(&share->turn);
    if (list_alone(&client->waiting))
        list_remove(&client->turn);
}

/* ---- turns ---- */

/* Returns the first share in the round-robin list that has credit. Each share before it gets
 * another quantum of credit, and moves to the end of the list. */
static struct fair_share *first_with_credit(struct list_link *round, int64_t quantum)
{
    assert(!list_alone(round));
    for (;;) {
        struct fair_share *share = list_owner(round->next, struct fair_share, turn);

        if (share->credit > 0)
            return share;
        share->credit += quantum;
        list_remove(&share->turn);
        list_append(round, &share->turn);
    }
}

struct fair_ticket *fair_queue_next(struct fair_queue *queue)
{
    struct fair_share *client = first_with_credit(&queue->round, queue->quantum);
    struct fair_share *share = first_with_credit(&client->waiting, queue->quantum);

    return list_owner(share->waiting.next, struct fair_ticket, link);
}

void fair_queue_charge(const struct fair_queue *queue, struct fair_share *share, uint64_t cost)
{
    int64_t charge = (int64_t)min_u64(cost, DEBT_ROUNDS_MAX * (uint64_t)queue->quantum);

    share->credit -= charge;
    share->client->credit -= charge;
}
