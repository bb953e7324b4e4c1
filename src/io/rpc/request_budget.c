/* SPDX-License-Identifier: MIT */
/* request_budget.c -- see request_budget.h. */
#include "request_budget.h"

#define BURSTS_IN_POOL 8u
/* The size that a client announces for a body is not trusted. The whole size is allocated only when
 * the missing bytes are at most this many times the bytes that have arrived. */
#define EXPECTED_TIMES 4u
#define INFLATERS_PER_TURN 64u
/* A client counts as stalled after this many checks, which come once a second. */
#define STALLED_CHECKS_MAX 3u

static size_t pool_bytes_max(const struct request_budget *budget, enum budget_pool pool)
{
    static const size_t SIXTEENTHS[BUDGET_POOLS] = {[BUDGET_LOOSE] = 4,
                                                    [BUDGET_BURST] = 4,
                                                    [BUDGET_GRANTED] = 5,
                                                    [BUDGET_INFLATED] = 2,
                                                    [BUDGET_HEADS] = 1};

    return budget->bytes_max / 16 * SIXTEENTHS[pool];
}

void request_budget_init(struct request_budget *budget, size_t bytes_max)
{
    assert(bytes_max > 0);
    *budget = (struct request_budget){.bytes_max = bytes_max};
    list_init(&budget->accounts);
    list_init(&budget->bursts);
    list_init(&budget->inflaters);
}

size_t request_budget_used(const struct request_budget *budget)
{
    return budget->bytes[BUDGET_LOOSE] + budget->bytes[BUDGET_GRANTED] +
           budget->bytes[BUDGET_INFLATED] + budget->bytes[BUDGET_HEADS];
}

bool request_budget_is_tight(const struct request_budget *budget)
{
    return budget->bytes[BUDGET_LOOSE] >= pool_bytes_max(budget, BUDGET_LOOSE);
}

size_t request_budget_burst_bytes(const struct request_budget *budget)
{
    return pool_bytes_max(budget, BUDGET_BURST) / BURSTS_IN_POOL;
}

/* ---- accounts ---- */

void budget_account_init(struct budget_account *account, struct request_budget *budget)
{
    *account = (struct budget_account){.budget = budget};
    list_init(&account->link);
    list_init(&account->claims);
}

bool budget_account_is_over(const struct budget_account *account)
{
    size_t bytes = account->bytes[BUDGET_LOOSE];

    return bytes > BUDGET_SMALL_BYTES &&
           (request_budget_is_tight(account->budget) ||
            bytes >= pool_bytes_max(account->budget, BUDGET_LOOSE) / 2);
}

bool budget_account_is_idle(const struct budget_account *account)
{
    return account->bytes[BUDGET_LOOSE] <= BUDGET_SMALL_BYTES &&
           account->bytes[BUDGET_GRANTED] == 0 && list_alone(&account->claims);
}

bool budget_account_check_stall(struct budget_account *account, bool is_awaited)
{
    bool is_stalled = is_awaited && account->budget->waiting_count > 0 &&
                      account->moved_bytes < BUDGET_SMALL_BYTES;

    account->moved_bytes = 0;
    account->stalled_checks = is_stalled ? account->stalled_checks + 1 : 0;
    return account->stalled_checks >= STALLED_CHECKS_MAX;
}

static void account_park(struct budget_account *account, bool is_parked)
{
    assert(account->is_parked != is_parked);
    account->is_parked = is_parked;
    if (is_parked)
        account->budget->parked_bytes += account->bytes[BUDGET_LOOSE];
    else
        account->budget->parked_bytes -= account->bytes[BUDGET_LOOSE];
}

/* Puts the account into the queue for grants if it has waiting claims, and removes it otherwise.
 * This also brings back an account that request_budget_turn() has removed for using up its share of
 * the pool GRANTED. */
static void account_update_turn(struct budget_account *account)
{
    if (list_alone(&account->claims))
        list_remove(&account->link);
    else if (list_alone(&account->link))
        list_append(&account->budget->accounts, &account->link);
}

/* ---- claims ---- */

void budget_claim_init(struct budget_claim *claim, struct budget_account *account)
{
    *claim = (struct budget_claim){.account = account, .pool = BUDGET_LOOSE};
    list_init(&claim->link);
}

void budget_claim_set(struct budget_claim *claim, enum budget_pool pool, size_t bytes)
{
    struct budget_account *account = claim->account;
    struct request_budget *budget = account->budget;
    bool had_grant = claim->pool == BUDGET_GRANTED;

    assert(account->bytes[claim->pool] >= claim->bytes);
    if (account->is_parked && claim->pool == BUDGET_LOOSE)
        budget->parked_bytes -= claim->bytes;
    account->bytes[claim->pool] -= claim->bytes;
    budget->bytes[claim->pool] -= claim->bytes;
    claim->pool = pool;
    claim->bytes = bytes;
    account->bytes[pool] += bytes;
    budget->bytes[pool] += bytes;
    if (account->is_parked && pool == BUDGET_LOOSE)
        budget->parked_bytes += bytes;
    if (had_grant)
        account_update_turn(account);
}

static void claim_begin_wait(struct budget_claim *claim, struct list_link *queue,
                             enum budget_pool pool, budget_ready *ready)
{
    assert(!budget_claim_waits(claim));
    assert(ready != NULL);
    claim->ready = ready;
    claim->wanted_pool = pool;
    claim->account->budget->waiting_count++;
    list_append(queue, &claim->link);
}

static void claim_end_wait(struct budget_claim *claim)
{
    assert(budget_claim_waits(claim));
    claim->ready = NULL;
    claim->account->budget->waiting_count--;
    list_remove(&claim->link);
    if (claim->wanted_pool == BUDGET_BURST)
        account_park(claim->account, false);
    account_update_turn(claim->account);
}

void budget_claim_release(struct budget_claim *claim)
{
    if (budget_claim_waits(claim))
        claim_end_wait(claim);
    if (claim->bytes > 0)
        budget_claim_set(claim, BUDGET_LOOSE, 0);
    claim->pool = BUDGET_LOOSE;
}

/* Before the claim waits, the bytes of any earlier grant move to the pool LOOSE. Otherwise
 * claims that hold grants could wait for each other for ever. */
void budget_claim_await_grant(struct budget_claim *claim, size_t bytes, budget_ready *ready)
{
    budget_claim_set(claim, BUDGET_LOOSE, claim->bytes);
    claim->wanted_bytes = bytes;
    claim_begin_wait(claim, &claim->account->claims, BUDGET_GRANTED, ready);
    account_update_turn(claim->account);
}

void budget_claim_await_burst(struct budget_claim *claim, size_t bytes, budget_ready *ready)
{
    claim->wanted_bytes = bytes;
    claim_begin_wait(claim, &claim->account->budget->bursts, BUDGET_BURST, ready);
    account_park(claim->account, true);
}

static bool budget_may_inflate(const struct request_budget *budget)
{
    return budget->bytes[BUDGET_INFLATED] <= pool_bytes_max(budget, BUDGET_INFLATED);
}

bool budget_claim_may_inflate(struct budget_claim *claim, budget_ready *ready)
{
    struct request_budget *budget = claim->account->budget;

    if (budget_claim_waits(claim))
        claim_end_wait(claim);
    if (budget_may_inflate(budget))
        return true;
    claim_begin_wait(claim, &budget->inflaters, BUDGET_INFLATED, ready);
    return false;
}

bool budget_claim_take_head(struct budget_claim *claim, size_t bytes)
{
    const struct budget_account *account = claim->account;
    size_t bytes_max = pool_bytes_max(account->budget, BUDGET_HEADS);

    if (bytes <= BUDGET_FREE_BYTES)
        return true;
    if (account->bytes[BUDGET_HEADS] + bytes > bytes_max / 2 ||
        account->budget->bytes[BUDGET_HEADS] + bytes > bytes_max)
        return false;
    budget_claim_set(claim, BUDGET_HEADS, bytes);
    return true;
}

/* ---- bodies ---- */

static bool body_resize(struct byte_buffer *body, size_t capacity)
{
    uint8_t *data;

    assert(capacity >= body->size && capacity > 0);
    data = realloc(body->data, capacity);
    if (data == NULL)
        return false;
    body->data = data;
    body->capacity = capacity;
    return true;
}

/* Returns the capacity to allocate for a growing body. Spare room avoids repeated copying. But
 * the client may lie about the expected size. So unless the claim has a grant, the spare room is
 * in proportion to the bytes that have arrived. */
static size_t body_capacity(const struct budget_claim *claim, size_t size, size_t expected_bytes)
{
    const struct budget_account *account = claim->account;
    size_t granted = budget_claim_granted(claim), capacity = 2 * size;

    if (size <= granted && expected_bytes == 0)
        return capacity < granted ? capacity : granted;
    if (size <= granted)
        return granted;
    if (request_budget_is_tight(account->budget) || budget_account_is_over(account) ||
        account->bytes[BUDGET_BURST] > 0)
        return size;
    return expected_bytes >= size && expected_bytes - size <= EXPECTED_TIMES * size ? expected_bytes
                                                                                    : capacity;
}

bool budget_claim_append(struct budget_claim *claim, struct byte_buffer *body, const void *data,
                         size_t size, size_t expected_bytes)
{
    size_t new_size = body->size + size;

    claim->account->moved_bytes += size;
    if (new_size > BUDGET_FREE_BYTES) {
        if (new_size > body->capacity &&
            !body_resize(body, body_capacity(claim, new_size, expected_bytes)))
            return false;
        if (body->capacity > claim->bytes)
            budget_claim_set(claim, claim->pool, body->capacity);
    }
    byte_buffer_append(body, data, size);
    return !body->failed;
}

void budget_claim_trim(struct budget_claim *claim, struct byte_buffer *body)
{
    size_t capacity = body->size > BUDGET_FREE_BYTES ? body->size : BUDGET_FREE_BYTES;

    if (body->capacity > capacity)
        /* If shrinking the buffer fails, its old capacity is counted below. */
        (void)body_resize(body, capacity);
    budget_claim_set(claim, claim->pool, body->capacity > BUDGET_FREE_BYTES ? body->capacity : 0);
}

void budget_claim_end_body(struct budget_claim *claim, struct byte_buffer *body)
{
    if (budget_claim_waits(claim))
        claim_end_wait(claim);
    if (budget_claim_granted(claim) > body->size + 1)
        budget_claim_trim(claim, body);
}

/* ---- the ends of waits ---- */

static struct budget_claim *first_claim(const struct list_link *queue)
{
    return list_owner(queue->next, struct budget_claim, link);
}

static void claim_wake(struct budget_claim *claim)
{
    budget_ready *ready = claim->ready;

    claim_end_wait(claim);
    if (claim->wanted_pool != BUDGET_INFLATED)
        budget_claim_set(claim, claim->wanted_pool, claim->wanted_bytes);
    ready(claim);
}

static bool has_room(size_t bytes, size_t more_bytes, size_t bytes_max)
{
    return bytes == 0 || bytes + more_bytes <= bytes_max;
}

/* Grants room to the waiting claims, account by account. Small claims may not overtake a large
 * claim, because the large claim could then wait for ever. */
static void budget_grant(struct request_budget *budget)
{
    size_t bytes_max = pool_bytes_max(budget, BUDGET_GRANTED);

    while (!list_alone(&budget->accounts)) {
        struct budget_account *account = list_owner(budget->accounts.next, struct budget_account,
                                                    link);
        struct budget_claim *claim = first_claim(&account->claims);
        bool is_in_share = has_room(account->bytes[BUDGET_GRANTED], claim->wanted_bytes,
                                    bytes_max / 2);

        if (is_in_share && !has_room(budget->bytes[BUDGET_GRANTED], claim->wanted_bytes, bytes_max))
            return;
        list_remove(&account->link);
        if (is_in_share)
            claim_wake(claim);
    }
}

static void budget_allow_bursts(struct request_budget *budget)
{
    while (!list_alone(&budget->bursts)) {
        struct budget_claim *claim = first_claim(&budget->bursts);
        size_t bytes = budget->bytes[BUDGET_LOOSE] - budget->parked_bytes +
                       budget->bytes[BUDGET_BURST];

        if (!has_room(bytes, claim->wanted_bytes, pool_bytes_max(budget, BUDGET_BURST)))
            return;
        claim_wake(claim);
    }
}

void request_budget_turn(struct request_budget *budget)
{
    if (budget->waiting_count == 0)
        return;
    budget_grant(budget);
    budget_allow_bursts(budget);
    for (unsigned i = 0;
         i < INFLATERS_PER_TURN && !list_alone(&budget->inflaters) && budget_may_inflate(budget);
         i++)
        claim_wake(first_claim(&budget->inflaters));
}
