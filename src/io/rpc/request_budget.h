/* SPDX-License-Identifier: MIT */
/* request_budget.h -- limits the memory for the incoming requests of one port, whatever their
 * protocol.
 *
 * Each connection has an account, and each request a claim. The budget is divided into pools:
 *
 *     pool       16ths   holds
 *     LOOSE      4       bodies that clients have sent without waiting
 *     BURST      4       what clients may still send before they have learned that they must wait
 *     GRANTED    5       room for whole bodies, which clients have waited for
 *     INFLATED   2       compressed bodies after their inflation
 *     HEADS      1       large headers of web requests over HTTP/2
 *
 * Usually all bodies are in LOOSE. An account is *over* when that pool is full, or when the account uses half of it.
 * HTTP/1.1 or HTTP/2 then holds the client back, and each further body may arrive only after the budget has granted
 * room for its whole size. This prevents a deadlock among half-received bodies: a granted body needs no more memory to
 * arrive, and its answer frees the grant. Accounts get their grants round-robin, and one account has at most half of
 * GRANTED. An empty pool grants any size.
 *
 * An HTTP/2 client may send a whole window before it hears that it must wait. So its connection is
 * not read until BURST has room for that window, and its account is *parked* meanwhile. The LOOSE
 * bytes of the accounts that are not parked count against the size of BURST too. The LOOSE bytes of
 * parked accounts do not count there, so a parked account blocks no other account.
 *
 * Two small amounts are outside of the budget: BUDGET_FREE_BYTES of each request, and twice BUDGET_SMALL_BYTES of
 * each connection. So small requests never wait.
 *
 * No function calls back, except request_budget_turn().
 */
#ifndef DECREE_RPC_REQUEST_BUDGET_H
#define DECREE_RPC_REQUEST_BUDGET_H

#include <stdint.h>

#include "byte_buffer.h"
#include "linked_list.h"

#define BUDGET_FREE_BYTES BYTE_BUFFER_FIRST_BYTES
/* An account with at most this many bytes never counts as over its limit. While the pool LOOSE
 * is full, each read from a socket is limited to this size too. */
#define BUDGET_SMALL_BYTES 4096u
#define BUDGET_STALLED_TEXT "the client has stalled in a request, and others need its memory"

enum budget_pool {
    BUDGET_LOOSE = 1,
    BUDGET_BURST,
    BUDGET_GRANTED,
    BUDGET_INFLATED,
    BUDGET_HEADS,
    BUDGET_POOLS
};

struct request_budget {
    size_t bytes_max;
    size_t bytes[BUDGET_POOLS];
    size_t parked_bytes; /* the bytes in the pool LOOSE of connections that are not being read */
    /* The connections whose next request waits only for room in the pool GRANTED. They are served
     * round-robin. */
    struct list_link accounts;
    struct list_link bursts;    /* claims that wait for room in the pool BURST, oldest first */
    struct list_link inflaters; /* claims that wait for room in the pool INFLATED, oldest first */
    uint32_t waiting_count;     /* the number of all waiting claims */
};

struct budget_account {
    struct request_budget *budget;
    size_t bytes[BUDGET_POOLS];
    struct list_link link;
    struct list_link claims; /* the claims that wait for room in the pool GRANTED, oldest first */
    /* The bytes of requests and answers that this connection has transferred since the last check
     * for a stall. */
    size_t moved_bytes;
    uint32_t stalled_checks;
    bool is_parked;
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
};

void request_budget_init(struct request_budget *budget, size_t bytes_max);

/* Gives room to the waiting claims that fit now, and calls their callbacks. Call it in each turn of
 * the loop. */
void request_budget_turn(struct request_budget *budget);

/* Returns the memory that requests use. The pool BURST is left out, because it only reserves room
 * for bytes that clients may still send. */
size_t request_budget_used(const struct request_budget *budget);

/* Returns true if the pool LOOSE, for bodies that clients send without waiting, is full.
 * Connections are then read in pieces of BUDGET_SMALL_BYTES. */
bool request_budget_is_tight(const struct request_budget *budget);

/* Returns the most that one connection may reserve in the pool BURST. That pool covers what a
 * client may still send before it learns that it must wait. */
size_t request_budget_burst_bytes(const struct request_budget *budget);

/* Initializes the account of a connection. It needs no release of its own, once its claims are
 * released. */
void budget_account_init(struct budget_account *account, struct request_budget *budget);
bool budget_account_is_over(const struct budget_account *account);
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

/* Shrinks the body's buffer to the body's size, but not below BUDGET_FREE_BYTES. If the buffer is
 * still larger than that, its memory counts in the claim's pool. */
void budget_claim_trim(struct budget_claim *claim, struct byte_buffer *body);

/* Call this when the body is complete. The claim stops waiting, and gives back the part of its
 * grant that the body does not use. */
void budget_claim_end_body(struct budget_claim *claim, struct byte_buffer *body);

/* These make the claim wait for room in the pool GRANTED or BURST. When ready() is called, the
 * claim has `bytes` in that pool, instead of its earlier bytes. */
void budget_claim_await_grant(struct budget_claim *claim, size_t bytes, budget_ready *ready);
void budget_claim_await_burst(struct budget_claim *claim, size_t bytes, budget_ready *ready);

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
    return claim->pool == BUDGET_GRANTED ? claim->bytes : 0;
}

#endif
