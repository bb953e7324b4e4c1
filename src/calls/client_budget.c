/* SPDX-License-Identifier: MIT */
/* client_budget.c -- see client_budget.h. */
#include "client_budget.h"

#include "arithmetic.h"
#include "client_key.h"

/* A connection, a client and the port may take so many quarters of a pool. So a client leaves room
 * for others, however many connections it has. */
enum { CONNECTION_QUARTERS = 2, CLIENT_QUARTERS, PORT_QUARTERS };

#define BURSTS_IN_POOL 8u
/* A connection may have this much of RESERVED, however many other connections its client has. They
 * may belong to other programs on the same host. */
#define MODEST_BYTES (64u << 10)
/* The size that a client announces for a body is not trusted. The whole size is allocated only when
 * the missing bytes are at most this many times the bytes that have arrived. */
#define EXPECTED_TIMES 4u
/* A stream whose watches take at most this much may use a reserve beyond its client's part. */
#define FEW_WATCHES_BYTES (32u << 10)
#define INFLATERS_PER_TURN 64u
/* A client counts as stalled after this many checks, which come once a second. */
#define STALLED_CHECKS_MAX 3u

static size_t pool_bytes_max(const struct client_budget *budget, enum budget_pool pool)
{
    static const size_t SIXTEENTHS[BUDGET_POOLS] = {
        [BUDGET_LOOSE] = 3, [BUDGET_RESERVED] = 2, [BUDGET_GRANTED] = 5,
        [BUDGET_BURST] = 4, [BUDGET_INFLATED] = 1, [BUDGET_HEADS] = 1,
    };

    return budget->limits.request_bytes / 16 * SIXTEENTHS[pool];
}

static void account_begin(struct budget_account *account, struct client_budget *budget,
                          struct budget_account *parent, uint64_t key)
{
    *account = (struct budget_account){.budget = budget, .parent = parent, .key = key};
    for (unsigned i = 0; i < BUDGET_QUEUES; i++) {
        account->queues[i].account = account;
        list_init(&account->queues[i].waiting);
        list_init(&account->queues[i].link);
    }
}

void client_budget_init(struct client_budget *budget, struct budget_limits limits)
{
    assert(limits.request_bytes > 0);
    *budget = (struct client_budget){.limits = limits};
    account_begin(&budget->port, budget, NULL, 0);
    account_begin(&budget->others, budget, &budget->port, 0);
}

size_t client_budget_used(const struct client_budget *budget)
{
    const size_t *bytes = budget->port.bytes;

    return bytes[BUDGET_LOOSE] + bytes[BUDGET_RESERVED] + bytes[BUDGET_GRANTED] +
           bytes[BUDGET_INFLATED] + bytes[BUDGET_HEADS];
}

size_t client_budget_unsent(const struct client_budget *budget)
{
    const size_t *bytes = budget->port.bytes;

    return bytes[BUDGET_ANSWERS] + bytes[BUDGET_BLOCKED] + bytes[BUDGET_EVENTS] +
           bytes[BUDGET_UNREAD];
}

bool client_budget_is_tight(const struct client_budget *budget)
{
    return budget->port.bytes[BUDGET_LOOSE] >= pool_bytes_max(budget, BUDGET_LOOSE);
}

size_t client_budget_burst_bytes(const struct client_budget *budget)
{
    return pool_bytes_max(budget, BUDGET_BURST) / BURSTS_IN_POOL;
}

/* ---- the queues: weighted fair queueing, among clients and among the connections of each ---- */

static struct budget_queue *queue_at(const struct list_link *link)
{
    return list_owner(link, struct budget_queue, link);
}

static void queue_leave(struct budget_account *account, enum budget_pool pool)
{
    account->parent->queues[pool - 1].count -= !list_alone(&account->queues[pool - 1].link);
    list_remove(&account->queues[pool - 1].link);
}

/* Gives an account its place for a claim of this size, or none if the size is 0. So a small claim
 * passes large ones, but only until the clock has reached their ends. */
static void queue_place(struct budget_account *account, enum budget_pool pool, uint64_t bytes)
{
    struct budget_queue *queue = &account->queues[pool - 1];
    struct budget_queue *parent = &account->parent->queues[pool - 1];
    struct list_link *behind = &parent->waiting;

    if (list_alone(&queue->link))
        queue->start = max_u64(queue->start, parent->clock);
    else if (queue->finish == queue->start + bytes)
        return;
    queue_leave(account, pool);
    if (bytes == 0)
        return;
    queue->finish = queue->start + bytes;
    while (behind->previous != &parent->waiting &&
           queue_at(behind->previous)->finish > queue->finish)
        behind = behind->previous;
    list_append(behind, &queue->link);
    parent->count++;
}

static void queue_place_client(struct budget_account *client, enum budget_pool pool)
{
    const struct list_link *waiting = &client->queues[pool - 1].waiting;
    const struct budget_queue *first = list_alone(waiting) ? NULL : queue_at(waiting->next);

    queue_place(client, pool, first != NULL ? first->finish - first->start : 0);
}

static struct budget_claim *first_claim(const struct budget_queue *queue)
{
    return list_owner(queue->waiting.next, struct budget_claim, link);
}

/* A parked connection may have renewals of leases in its socket, so one with streams goes first. */
static size_t claim_cost(const struct budget_claim *claim)
{
    bool is_urgent = claim->wanted_pool == BUDGET_BURST && claim->account->has_streams;

    return is_urgent ? BUDGET_FREE_BYTES : claim->wanted_bytes;
}

static void queue_update(struct budget_account *account, enum budget_pool pool)
{
    const struct budget_queue *queue = &account->queues[pool - 1];

    queue_place(account, pool, list_alone(&queue->waiting) ? 0 : claim_cost(first_claim(queue)));
    queue_place_client(account->parent, pool);
}

static void queue_charge(struct budget_account *account, enum budget_pool pool, size_t bytes)
{
    for (; account->parent != NULL; account = account->parent) {
        struct budget_queue *queue = &account->queues[pool - 1];
        struct budget_queue *parent = &account->parent->queues[pool - 1];

        parent->clock = max_u64(parent->clock + bytes / parent->count, queue->start);
        queue->start += bytes;
        queue_leave(account, pool);
    }
}

/* ---- accounts ---- */

/* Replaces `less` bytes of a connection by `more`, in all three accounts. */
static void account_count(struct budget_account *account, enum budget_pool pool, size_t less,
                          size_t more)
{
    bool is_parked = account->is_parked && pool == BUDGET_LOOSE;

    assert(account->bytes[pool] >= less);
    for (; account != NULL && less != more; account = account->parent) {
        size_t before = account->bytes[pool];

        account->bytes[pool] = before - less + more;
        if (is_parked)
            account->parked_bytes = account->parked_bytes - less + more;
        if (account->parent != NULL) {
            account->parent->holders[pool] += before == 0;
            account->parent->holders[pool] -= account->bytes[pool] == 0;
        }
    }
}

static struct budget_account **account_place(struct budget_account **buckets, uint64_t key)
{
    struct budget_account **place = &buckets[key % BUDGET_BUCKETS];

    while (*place != NULL && (*place)->key != key)
        place = &(*place)->next;
    return place;
}

static struct budget_account *client_account_ref(struct client_budget *budget, uint64_t key)
{
    struct budget_account **place = account_place(budget->clients, key), *client;

    if (*place == NULL && (*place = malloc(sizeof(**place))) != NULL)
        account_begin(*place, budget, &budget->port, key);
    client = *place != NULL ? *place : &budget->others;
    client->references++;
    return client;
}

static void client_account_unref(struct budget_account *client)
{
    if (--client->references > 0 || client == &client->budget->others)
        return;
    *account_place(client->budget->clients, client->key) = client->next;
    free(client);
}

void budget_account_init(struct budget_account *account, struct client_budget *budget,
                         const struct channel_peer *peer)
{
    account_begin(account, budget, NULL, client_key_of_connection(peer));
    account->next = budget->connections[account->key % BUDGET_BUCKETS];
    budget->connections[account->key % BUDGET_BUCKETS] = account;
    account->parent = client_account_ref(budget, client_key_of_peer(peer));
}

void budget_account_release(struct budget_account *account)
{
    struct budget_account **place = &account->budget->connections[account->key % BUDGET_BUCKETS];

    for (unsigned pool = 1; pool < BUDGET_POOLS; pool++)
        assert(account->bytes[pool] == 0);
    while (*place != account)
        place = &(*place)->next;
    *place = account->next;
    client_account_unref(account->parent);
    account->parent = NULL;
}

struct budget_account *client_budget_find(struct client_budget *budget,
                                          const struct channel_peer *peer)
{
    return *account_place(budget->connections, client_key_of_connection(peer));
}

void client_budget_name_user(struct client_budget *budget, const struct channel_peer *peer,
                             const void *name, size_t name_size)
{
    struct budget_account *account = client_budget_find(budget, peer);
    size_t bytes[BUDGET_POOLS];

    if (account == NULL || account->has_user)
        return;
    account->has_user = true;
    memcpy(bytes, account->bytes, sizeof(bytes));
    for (enum budget_pool pool = 1; pool < BUDGET_POOLS; pool++)
        account_count(account, pool, bytes[pool], 0);
    for (enum budget_pool pool = 1; pool <= BUDGET_QUEUES; pool++) {
        queue_leave(account, pool);
        queue_place_client(account->parent, pool);
        account->queues[pool - 1].start = 0;
    }
    client_account_unref(account->parent);
    account->parent = client_account_ref(budget, client_key_of_name(name, name_size));
    for (enum budget_pool pool = 1; pool < BUDGET_POOLS; pool++)
        account_count(account, pool, 0, bytes[pool]);
    for (enum budget_pool pool = 1; pool <= BUDGET_QUEUES; pool++)
        queue_update(account, pool);
}

/* Divides `bytes` equally between this account and its siblings that use the pool. */
static size_t account_share(const struct budget_account *account, enum budget_pool pool,
                            size_t bytes)
{
    return bytes / (account->parent->holders[pool] + (account->bytes[pool] == 0));
}

/* Returns true if the account stays within so many quarters of a pool. An account with nothing in
 * the pool has room for any size. */
static bool account_has_room(const struct budget_account *account, enum budget_pool pool,
                             size_t more_bytes, size_t quarters)
{
    size_t bytes = account->bytes[pool];

    if (pool == BUDGET_BURST)
        bytes += account->bytes[BUDGET_LOOSE] - account->parked_bytes;
    return bytes == 0 || bytes + more_bytes <= pool_bytes_max(account->budget, pool) / 4 * quarters;
}

static bool account_is_over(const struct budget_account *account)
{
    size_t bytes = account->bytes[BUDGET_LOOSE];

    return bytes > BUDGET_SMALL_BYTES &&
           (client_budget_is_tight(account->budget) ||
            bytes >= pool_bytes_max(account->budget, BUDGET_BURST) / 2);
}

static bool account_awaits_grant(const struct budget_account *account)
{
    return !list_alone(&account->queues[BUDGET_GRANTED - 1].waiting);
}

bool budget_account_is_idle(const struct budget_account *account)
{
    return account->bytes[BUDGET_LOOSE] <= BUDGET_SMALL_BYTES &&
           account->bytes[BUDGET_GRANTED] == 0 && !account_awaits_grant(account);
}

static size_t bytes_below(size_t limit, size_t used)
{
    return limit > used ? limit - used : 0;
}

size_t client_budget_plenty(const struct client_budget *budget)
{
    return bytes_below(budget->limits.answer_bytes / 2, client_budget_unsent(budget));
}

static size_t budget_spare_bytes(const struct client_budget *budget)
{
    return bytes_below(budget->limits.answer_bytes / 4 * 3, client_budget_unsent(budget));
}

/* The last quarter of the memory is only for connections below their share of a 16th, in each pool. */
static size_t account_send_room(const struct budget_account *account, enum budget_pool pool)
{
    const struct budget_limits *limits = &account->budget->limits;
    size_t room = bytes_below(limits->connection_answer_bytes, account->bytes[pool]);
    size_t spare = budget_spare_bytes(account->budget), share;

    if (room <= spare)
        return room;
    share = account_share(account, pool,
                          account_share(account->parent, pool, limits->answer_bytes / 16));
    return (size_t)min_u64(room, max_u64(spare, bytes_below(share, account->bytes[pool])));
}

bool budget_account_may_send(const struct budget_account *account, enum budget_pool pool,
                             size_t bytes)
{
    return account->bytes[pool] + bytes == 0 || bytes < account_send_room(account, pool);
}

size_t budget_account_event_room(const struct budget_account *account, int64_t window)
{
    size_t plenty = client_budget_plenty(account->budget);
    uint64_t room;

    if (plenty >= account->budget->limits.connection_answer_bytes + BUDGET_SMALL_BYTES)
        return plenty;
    room = max_u64(plenty, account_send_room(account, BUDGET_EVENTS));
    if (room < BUDGET_SMALL_BYTES && account->bytes[BUDGET_EVENTS] > 0)
        return 0;
    room = min_u64(max_u64(room, BUDGET_SMALL_BYTES), window > 0 ? (uint64_t)window : 0);
    return (size_t)max_u64(max_u64(room, plenty), BUDGET_FREE_BYTES);
}

size_t budget_account_answer_room(const struct budget_account *account, int64_t window)
{
    /* Each read asks this twice, and most connections have nothing unsent. */
    if (account->bytes[BUDGET_ANSWERS] == 0 && account->bytes[BUDGET_BLOCKED] == 0)
        return SIZE_MAX;
    if (!budget_account_may_send(account, BUDGET_ANSWERS, 0))
        return 0;
    if (budget_account_may_send(account, BUDGET_BLOCKED, 0))
        return SIZE_MAX;
    return window > 0 ? (size_t)window : 0;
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
    size_t bytes = account->bytes[BUDGET_LOOSE];

    assert(account->is_parked != is_parked);
    account_count(account, BUDGET_LOOSE, bytes, 0);
    account->is_parked = is_parked;
    account_count(account, BUDGET_LOOSE, 0, bytes);
}

/* ---- claims ---- */

void budget_claim_init(struct budget_claim *claim, struct budget_account *account)
{
    *claim = (struct budget_claim){.account = account, .pool = BUDGET_LOOSE};
    list_init(&claim->link);
}

void budget_claim_set(struct budget_claim *claim, enum budget_pool pool, size_t bytes)
{
    if (pool != claim->pool)
        account_count(claim->account, claim->pool, claim->bytes, 0);
    account_count(claim->account, pool, pool == claim->pool ? claim->bytes : 0, bytes);
    claim->pool = pool;
    claim->bytes = bytes;
}

static void claim_begin_wait(struct budget_claim *claim, enum budget_pool pool, size_t bytes,
                             budget_ready *ready)
{
    assert(!budget_claim_waits(claim) && ready != NULL && bytes > 0);
    claim->ready = ready;
    claim->wanted_pool = pool;
    claim->wanted_bytes = bytes;
    claim->account->budget->waiting_count++;
    list_append(&claim->account->queues[pool - 1].waiting, &claim->link);
    queue_update(claim->account, pool);
}

static void claim_end_wait(struct budget_claim *claim)
{
    assert(budget_claim_waits(claim));
    claim->ready = NULL;
    claim->account->budget->waiting_count--;
    list_remove(&claim->link);
    if (claim->wanted_pool == BUDGET_BURST)
        account_park(claim->account, false);
    queue_update(claim->account, claim->wanted_pool);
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
    claim_begin_wait(claim, BUDGET_GRANTED, bytes, ready);
}

bool budget_claim_cover_window(struct budget_claim *burst, size_t bytes, budget_ready *ready)
{
    if (burst->account->bytes[BUDGET_LOOSE] <= BUDGET_SMALL_BYTES) {
        budget_claim_release(burst);
    } else if (burst->bytes == 0 && !budget_claim_waits(burst)) {
        claim_begin_wait(burst, BUDGET_BURST, bytes, ready);
        account_park(burst->account, true);
    }
    return !budget_claim_waits(burst);
}

static bool claim_fits(const struct budget_claim *claim, enum budget_pool pool, size_t bytes)
{
    const struct budget_account *account = claim->account;

    return account_has_room(account, pool, bytes, CONNECTION_QUARTERS) &&
           account_has_room(account->parent, pool, bytes, CLIENT_QUARTERS) &&
           account_has_room(&account->budget->port, pool, bytes, PORT_QUARTERS);
}

/* The inflated size is not known yet, so each body asks for the same room. */
bool budget_claim_may_inflate(struct budget_claim *claim, budget_ready *ready)
{
    if (budget_claim_waits(claim))
        claim_end_wait(claim);
    if (claim_fits(claim, BUDGET_INFLATED, BUDGET_SMALL_BYTES))
        return true;
    claim_begin_wait(claim, BUDGET_INFLATED, BUDGET_SMALL_BYTES, ready);
    return false;
}

bool budget_claim_take_head(struct budget_claim *claim, size_t bytes)
{
    if (bytes <= BUDGET_FREE_BYTES)
        return true;
    if (!claim_fits(claim, BUDGET_HEADS, bytes))
        return false;
    budget_claim_set(claim, BUDGET_HEADS, bytes);
    return true;
}

/* ---- answers ---- */

static enum budget_pool pool_of_unsent(size_t bytes, int64_t window, bool is_stream)
{
    if (!is_stream)
        return (int64_t)bytes > window ? BUDGET_BLOCKED : BUDGET_ANSWERS;
    return (int64_t)bytes > window ? BUDGET_UNREAD : BUDGET_EVENTS;
}

void budget_claim_set_unsent(struct budget_claim *claim, size_t bytes, int64_t window,
                             bool is_stream)
{
    budget_claim_set(claim, pool_of_unsent(bytes, window, is_stream),
                     bytes > BUDGET_FREE_BYTES ? bytes : 0);
    claim->is_still = false;
}

void budget_claim_set_events(struct budget_claim *claim, size_t bytes, int64_t window)
{
    size_t room = bytes > BUDGET_FREE_BYTES ? (size_t)min_u64(bytes, BUDGET_SMALL_BYTES) : 0;

    /* Otherwise each stream that is hardly read would grow by one step after another. */
    if (room > 0 && client_budget_plenty(claim->account->budget) == 0)
        room = 0;
    budget_claim_set_unsent(claim, bytes + room, window + (int64_t)room, true);
}

void budget_claim_check_unread(struct budget_claim *claim)
{
    if (claim->is_still && claim->pool == BUDGET_BLOCKED &&
        budget_spare_bytes(claim->account->budget) > 0)
        budget_claim_set(claim, BUDGET_UNREAD, claim->bytes);
    claim->is_still = true;
}

/* The pieces of an answer can be made at any time, so they do not run ahead of the window. */
bool budget_claim_may_add(const struct budget_claim *claim, size_t bytes, int64_t window,
                          bool is_stream)
{
    size_t unsent = is_stream && claim->bytes == 0 ? BUDGET_FREE_BYTES : claim->bytes;

    return (is_stream || (int64_t)claim->bytes < window) &&
           budget_account_may_send(claim->account,
                                   pool_of_unsent(unsent + bytes, window, is_stream), bytes);
}

/* ---- watches ---- */

/* A client may take six eighths of the pool, and all clients seven. Streams with few watches get one
 * eighth more, because they may belong to other programs on the host of a leak, or behind its
 * proxy. One ordinary watch always fits, since the number of streams has its own limit. */
static bool watches_have_room(const struct budget_watches *watches, size_t bytes)
{
    const struct budget_account *client = watches->client;
    size_t eighth = client->budget->limits.watch_bytes / 8;
    size_t reserve = watches->bytes + bytes <= FEW_WATCHES_BYTES ? eighth : 0;

    return watches->bytes + bytes <= BUDGET_FREE_BYTES ||
           (client->bytes[BUDGET_WATCHES] + bytes <= 6 * eighth + reserve &&
            client->parent->bytes[BUDGET_WATCHES] + bytes <= 7 * eighth + reserve);
}

static void watches_count(struct budget_watches *watches, size_t bytes)
{
    account_count(watches->client, BUDGET_WATCHES, watches->bytes, bytes);
    watches->bytes = bytes;
    if (bytes > 0)
        return;
    client_account_unref(watches->client);
    watches->client = NULL;
}

bool budget_watches_add(struct budget_watches *watches, struct client_budget *budget,
                        uint64_t client_key, size_t bytes)
{
    bool has_room;

    if (watches->client == NULL)
        watches->client = client_account_ref(budget, client_key);
    has_room = watches_have_room(watches, bytes);
    watches_count(watches, watches->bytes + (has_room ? bytes : 0));
    return has_room;
}

void budget_watches_remove(struct budget_watches *watches, size_t bytes)
{
    assert(bytes > 0 && bytes <= watches->bytes);
    watches_count(watches, watches->bytes - bytes);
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

/* Moves a small rest to a new buffer. realloc() would leave it in place, before a hole that is just too
 * small for the next body of the same size. */
static void body_move_rest(struct byte_buffer *body)
{
    uint8_t *data = malloc(BUDGET_FREE_BYTES);

    if (data == NULL)
        return;
    memcpy(data, body->data, body->size);
    free(body->data);
    body->data = data;
    body->capacity = BUDGET_FREE_BYTES;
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
    if (client_budget_is_tight(account->budget) || account_is_over(account) ||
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
            budget_claim_set(claim, claim->pool == BUDGET_RESERVED ? BUDGET_LOOSE : claim->pool,
                             body->capacity);
    }
    byte_buffer_append(body, data, size);
    return !body->failed;
}

/* Returns true if a whole body is within the shares of its client and its connection in RESERVED.
 * The clients divide only half of that pool, because earlier ones may have had larger shares. */
static bool body_is_modest(const struct budget_account *account, size_t bytes)
{
    size_t bytes_max = pool_bytes_max(account->budget, BUDGET_RESERVED);
    size_t client_share = account_share(account->parent, BUDGET_RESERVED, bytes_max / 2);
    uint64_t share = max_u64(account_share(account, BUDGET_LOOSE, client_share), MODEST_BYTES);

    return !account_awaits_grant(account) && account->bytes[BUDGET_RESERVED] + bytes <= share &&
           account->parent->bytes[BUDGET_RESERVED] + bytes <= client_share &&
           account->budget->port.bytes[BUDGET_RESERVED] + bytes <= bytes_max;
}

bool budget_claim_admit(struct budget_claim *claim, size_t expected_bytes)
{
    size_t bytes = (size_t)max_u64(claim->bytes, expected_bytes + 1);

    if (claim->pool == BUDGET_LOOSE && expected_bytes > 0 &&
        client_budget_is_tight(claim->account->budget) && body_is_modest(claim->account, bytes))
        budget_claim_set(claim, BUDGET_RESERVED, bytes);
    return !account_is_over(claim->account);
}

void budget_claim_trim(struct budget_claim *claim, struct byte_buffer *body)
{
    /* If shrinking the buffer fails, its old capacity is counted below. */
    if (body->size <= BUDGET_FREE_BYTES && body->capacity > BUDGET_FREE_BYTES)
        body_move_rest(body);
    else if (body->size > BUDGET_FREE_BYTES && body->capacity > body->size)
        (void)body_resize(body, body->size);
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

/* Returns the next claim of a client, or NULL if the client has had its part of the pool. */
static struct budget_claim *client_next_claim(const struct budget_queue *client,
                                              enum budget_pool pool)
{
    for (struct list_link *link = client->waiting.next; link != &client->waiting;
         link = link->next) {
        struct budget_claim *claim = first_claim(queue_at(link));

        if (account_has_room(claim->account, pool, claim->wanted_bytes, CONNECTION_QUARTERS))
            return account_has_room(client->account, pool, claim->wanted_bytes, CLIENT_QUARTERS)
                       ? claim
                       : NULL;
    }
    return NULL;
}

/* Ends the wait of the next claim. Returns false if that has no room. No later claim gets the room
 * instead, because a large one could then wait for ever. */
static bool budget_serve(struct client_budget *budget, enum budget_pool pool)
{
    const struct list_link *clients = &budget->port.queues[pool - 1].waiting;
    struct budget_claim *claim = NULL;
    budget_ready *ready;

    for (struct list_link *link = clients->next; link != clients && claim == NULL;
         link = link->next)
        claim = client_next_claim(queue_at(link), pool);
    if (claim == NULL || !account_has_room(&budget->port, pool, claim->wanted_bytes, PORT_QUARTERS))
        return false;
    ready = claim->ready;
    queue_charge(claim->account, pool, claim->wanted_bytes);
    claim_end_wait(claim);
    if (pool != BUDGET_INFLATED)
        budget_claim_set(claim, pool, claim->wanted_bytes);
    ready(claim);
    return true;
}

void client_budget_turn(struct client_budget *budget)
{
    if (budget->waiting_count == 0)
        return;
    while (budget_serve(budget, BUDGET_GRANTED) || budget_serve(budget, BUDGET_BURST))
        continue;
    for (unsigned i = 0; i < INFLATERS_PER_TURN && budget_serve(budget, BUDGET_INFLATED); i++)
        continue;
}
