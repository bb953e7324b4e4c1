/* SPDX-License-Identifier: MIT */
/* write_shares.c -- divides the log's throughput fairly among the clients that write; see
 * write_shares.h. */
#include "write_shares.h"

#include "arithmetic.h"
#include "call_share.h"
#include "time_units.h"
#include "write_cost.h"

/* The default of light_bytes. A connection counts as heavy when its unfinished writes cost more
 * than light_bytes. Writes of this cost delay other writes by less than one sync of a fast disk. */
#define LIGHT_BYTES (UINT64_C(64) << 10)
/* A connection stays light if it sends at most light_bytes in this time, even if the answers are
 * late. Otherwise one client's flood would make the other clients heavy, because their calls pile
 * up behind it. */
#define LIGHT_MS 64u
/* A connection is always heavy if its unfinished writes exceed this many times light_bytes, however
 * slowly it has sent them. */
#define PILED_LIGHTS 16u
/* A client's connections are judged together if more than CLIENT_LIGHTS of them have unfinished
 * writes, and those writes cost more than CLIENT_LIGHTS * light_bytes in total. */
#define CLIENT_LIGHTS 4u
/* A connection stays heavy for this long after it last exceeded a limit. Otherwise a greedy client
 * would look light just after a batch of answers, when it has few open calls. */
#define HEAVY_MS 250u
/* The least size of the window while only heavy clients use the log, in multiples of light_bytes.
 * That is enough to keep a fast disk busy. */
#define WIDE_LIGHTS 32u
#define WIDE_SLACK_NS UINT64_C(50000000)
#define NARROW_SLACK_NS UINT64_C(500000)
/* A narrow window forgets its measurements at this interval, because the leader or the links may
 * have changed. */
#define RESTART_NS UINT64_C(10000000000)
/* The log is busy if it applies BUSY_LIGHTS times light_bytes within BUSY_MS. */
#define BUSY_LIGHTS 8u
#define BUSY_MS 250u
/* The least time between two throttle requests. A throttle request is a command that asks all members to slow down their
 * heavy connections (write_shares.h). */
#define THROTTLE_MS UINT64_C(200)
/* A light client keeps the window narrow only if its calls are at most this far apart. That is long
 * enough for a client that renews a lease of 5 s. */
#define THROTTLE_MS_MAX 2000u
/* The window stays narrow for this long after the log has become busy. That gives the first throttle request
 * (write_shares.h) time to arrive before the window widens. */
#define FIRST_THROTTLE_MS 100u
/* A write of more than this many times light_bytes is huge. Even one such write at a time can keep a
 * disk busy without a pause. */
#define HUGE_LIGHTS 3u
/* After a huge write, the queued writes pause for REST_TIMES as long as that write was delayed. */
#define REST_TIMES 3u
/* The longest pause for each REST_STEP_BYTES of the write. A disk needs longer to recover from a
 * larger write. But the pause must stay short compared with the round trip to a distant member. */
#define REST_MS_MAX 8u
#define REST_STEP_BYTES (UINT64_C(256) << 10)
/* A write counts as at most this many times REST_STEP_BYTES when its pause is computed. That covers
 * the largest request of the default settings. A txn that compares many keys can cost far more, and
 * must not stop the other heavy clients for seconds. */
#define REST_STEPS_MAX 6u

static uint64_t shares_now_ms(const struct write_shares *shares)
{
    return tasks_now_ms(shares->services->tasks);
}

static uint64_t shares_now_ns(const struct write_shares *shares)
{
    return tasks_now_ns(shares->services->tasks);
}

/* ---- heavy writes take turns ---- */

static bool may_serve_a_write(const struct write_shares *shares)
{
    return !fair_queue_is_empty(&shares->queue) && write_window_is_open(&shares->window);
}

/* Schedules a pause of the queued writes after a huge write was slow, if light clients are active.
 * The window alone would keep the disks saturated. The disks' background work would then pile up,
 * and come in bursts that stall all writes. There is at most one pause per round trip. */
static void plan_rest(struct write_shares *shares, const struct grpc_turn *turn, uint64_t now_ns)
{
    uint64_t taken_ns = now_ns - turn->began_ns;
    uint64_t waited_ns = taken_ns - min_u64(taken_ns, shares->window.quickest_ns);
    uint64_t steps = min_u64(max_u64(turn->ticket.cost / REST_STEP_BYTES, 1), REST_STEPS_MAX);

    if (turn->ticket.cost <= HUGE_LIGHTS * shares->light_bytes || shares->last_throttle_ms == 0 ||
        shares->narrow_until_ms == 0 || turn->began_ns < shares->rest_began_ns)
        return;
    shares->rest_began_ns = now_ns;
    shares->rest_until_ms = shares_now_ms(shares) +
                            min_u64(REST_TIMES * waited_ns / MS_NS, steps * REST_MS_MAX);
}

static void serve_writes_soon(struct write_shares *shares)
{
    if (may_serve_a_write(shares))
        tasks_add_first(shares->services->tasks, &shares->serving);
}

/* Passes waiting calls to their handlers, until the window is full. If the backend has no room for
 * a call, the call stays in the queue. Its client is still charged, so that another client comes
 * next. */
static void serve_writes(struct task *task)
{
    struct write_shares *shares = list_owner(task, struct write_shares, serving);
    uint64_t now_ms = shares_now_ms(shares);

    if (now_ms < shares->rest_until_ms) {
        tasks_add_in(shares->services->tasks, task, shares->rest_until_ms - now_ms);
        return;
    }
    while (may_serve_a_write(shares)) {
        struct fair_ticket *ticket = fair_queue_next(&shares->queue);

        fair_queue_charge(&shares->queue, ticket->share, ticket->cost);
        if (grpc_handle_again(call_of_ticket(ticket)) == DECREE_FULL) {
            tasks_poll(shares->services->tasks, task);
            return;
        }
        /* A call that is still queued here waits for something else, such as a check of its
         * rights. */
        if (ticket->waits_in != NULL)
            fair_ticket_close(ticket, &shares->queue, now_ms);
        if (!tasks_spend(shares->services->tasks))
            break;
    }
    serve_writes_soon(shares);
}

/* Adds a write's cost to the connection's burst_cost. That is a leaky bucket, which drains by
 * light_bytes in each LIGHT_MS. */
static void note_burst(const struct write_shares *shares, const struct fair_ticket *ticket,
                       uint64_t now_ms)
{
    struct fair_share *share = ticket->share;
    uint64_t paced = (now_ms - share->burst_ms) * shares->light_bytes / LIGHT_MS;

    share->burst_cost -= min_u64(share->burst_cost, paced);
    share->burst_cost = min_u64(share->burst_cost + ticket->cost, share->open_cost);
    share->burst_ms = now_ms;
}

/* Returns true if a connection is heavy. When a client's connections are judged together, a
 * connection with less than half of their mean cost stays light. It may belong to another program,
 * because all programs on one host count as one client. */
static bool judge_heavy(const struct write_shares *shares, struct fair_share *share,
                        uint64_t now_ms)
{
    const struct fair_share *client = share->client;

    if (min_u64(share->burst_cost, share->open_cost) > shares->light_bytes ||
        share->open_cost > PILED_LIGHTS * shares->light_bytes ||
        (client->busy_connections > CLIENT_LIGHTS &&
         client->open_cost > CLIENT_LIGHTS * shares->light_bytes &&
         2 * share->open_cost * client->busy_connections >= client->open_cost))
        share->heavy_until_ms = now_ms + HEAVY_MS;
    return now_ms < share->heavy_until_ms || !list_alone(&share->waiting);
}

/* Returns the share in which a command takes its turn, or NULL if it skips the queue. Revocations
 * and compactions cannot flood the log, so they wait only for earlier writes of their connection.
 * Probes, which revoke the lease 0, and alarms never wait. */
static struct fair_share *share_of_write(struct write_shares *shares, const struct grpc_call *call,
                                         const struct command *command)
{
    enum command_op op = command->op;
    struct fair_share *share = NULL;

    if (op == COMMAND_PUT || op == COMMAND_TXN || op == COMMAND_DELETE_RANGE ||
        op == COMMAND_LEASE_GRANT)
        return call_share(call, &shares->queue);
    if (op == COMMAND_COMPACT || (op == COMMAND_LEASE_REVOKE && command->u.lease_revoke != 0))
        share = fair_queue_is_empty(&shares->queue) ? NULL : call_share(call, &shares->queue);
    return share != NULL && !list_alone(&share->waiting) ? share : NULL;
}

/* If the connection's fair_share cannot be allocated, the call is admitted, and no client is
 * charged for it. */
bool write_shares_admit(struct grpc_call *call, const struct command *command, bool takes_room)
{
    struct write_shares *shares = call_services(call)->write_shares;
    struct grpc_turn *turn = &call->turn;
    uint64_t now_ms = shares_now_ms(shares);
    struct backend *backend = shares->services->backend;
    struct write_facts facts = {.is_queued = true};
    struct fair_share *share;

    if (turn->ticket.waits_in != NULL) /* serve_writes() has chosen this call */
        return true;
    share = share_of_write(shares, call, command);
    if (share == NULL)
        return true;
    fair_ticket_open(&turn->ticket, share,
                     call->in->size + write_cost_of_work(call_kv(call), command));
    note_burst(shares, &turn->ticket, now_ms);
    turn->is_heavy = judge_heavy(shares, share, now_ms);
    if (!turn->is_heavy ||
        (fair_queue_is_empty(&shares->queue) && write_window_is_open(&shares->window)))
        return true;
    /* A refusal must not wait in the queue. On a full disk that does not move, so the client would see only a timeout. */
    if (takes_room && backend_admit(backend, &facts) != WRITE_FOR_CLIENT_TURN)
        return true;
    (void)backend_count_write(backend, WRITE_FOR_CLIENT_TURN);
    fair_ticket_wait(&turn->ticket, &shares->queue);
    return false;
}

bool write_shares_hold(struct grpc_call *call)
{
    struct write_shares *shares = call_services(call)->write_shares;
    struct grpc_turn *turn = &call->turn;

    if (turn->ticket.share == NULL || turn->ticket.waits_in != NULL ||
        fair_queue_is_empty(&shares->queue))
        return false;
    turn->is_heavy = true;
    fair_ticket_wait(&turn->ticket, &shares->queue);
    return true;
}

void write_shares_offered(struct grpc_call *call, bool is_taken)
{
    struct write_shares *shares = call_services(call)->write_shares;
    struct grpc_turn *turn = &call->turn;
    bool waits = turn->ticket.waits_in != NULL;

    if (turn->ticket.share == NULL)
        return;
    if (!is_taken && !waits)
        fair_ticket_close(&turn->ticket, &shares->queue, shares_now_ms(shares));
    if (!is_taken || !turn->is_heavy)
        return;
    if (waits) {
        fair_ticket_end_wait(&turn->ticket);
        (void)backend_count_write(shares->services->backend, WRITE_ADMITTED);
    }
    turn->began_ns = shares_now_ns(shares);
    write_window_begin(&shares->window, turn->ticket.cost);
}

/* ---- throttle requests ---- */

static void on_throttle_applied(void *argument, int, decree_slot, void *)
{
    ((struct write_shares *)argument)->is_proposing = false;
}

static void propose_throttle(struct task *task)
{
    struct write_shares *shares = list_owner(task, struct write_shares, proposing);
    struct backend *backend = shares->services->backend;
    struct decree_value *throttle = command_value(&(struct command){.op = COMMAND_LEASE_REVOKE});

    shares->is_proposing = throttle != NULL &&
                           backend->ops->propose(backend, throttle, on_throttle_applied, shares) ==
                               0;
    decree_value_unref(throttle);
}

static bool needs_throttle(const struct write_shares *shares, uint64_t now_ms)
{
    return now_ms < shares->busy_until_ms && now_ms >= shares->next_throttle_ms &&
           !shares->is_proposing;
}

/* Schedules the task that proposes a throttle request. It is not proposed here, because the backend takes no
 * command from inside a completion. */
static void request_throttle(struct write_shares *shares, uint64_t now_ms)
{
    shares->next_throttle_ms = now_ms + THROTTLE_MS;
    tasks_add_first(shares->services->tasks, &shares->proposing);
}

/* A light write causes a throttle request only when it completes. When it begins, it cannot be told from the
 * first write of a greedy client. */
void write_shares_done(struct grpc_call *call, bool is_applied)
{
    struct write_shares *shares = call_services(call)->write_shares;
    struct grpc_turn *turn = &call->turn;
    uint64_t now_ms = shares_now_ms(shares), now_ns;

    if (turn->ticket.share == NULL)
        return;
    if (!judge_heavy(shares, turn->ticket.share, now_ms) && !turn->is_heavy &&
        needs_throttle(shares, now_ms))
        request_throttle(shares, now_ms);
    fair_ticket_close(&turn->ticket, &shares->queue, now_ms);
    if (!turn->is_heavy)
        return;
    if (is_applied)
        shares->queue.moved_ms = now_ms;
    now_ns = shares_now_ns(shares);
    write_window_end(&shares->window, turn->ticket.cost, turn->began_ns, now_ns);
    plan_rest(shares, turn, now_ns);
    serve_writes_soon(shares);
}

void write_shares_note_neighbour(const struct grpc_call *call)
{
    struct write_shares *shares = call_services(call)->write_shares;
    uint64_t now_ms = shares_now_ms(shares);
    struct fair_share *share;

    if (!needs_throttle(shares, now_ms) || call->is_own)
        return;
    share = call_share(call, &shares->queue);
    if (share != NULL && !judge_heavy(shares, share, now_ms))
        request_throttle(shares, now_ms);
}

static void widen_window(struct write_shares *shares)
{
    shares->narrow_until_ms = 0;
    write_window_restart(&shares->window, WIDE_LIGHTS * shares->light_bytes, WIDE_SLACK_NS,
                         shares_now_ns(shares));
    serve_writes_soon(shares);
}

static void narrow_window(struct write_shares *shares, uint64_t until_ms)
{
    uint64_t now_ns = shares_now_ns(shares);

    if (shares->narrow_until_ms == 0 || now_ns - shares->window.restarted_ns >= RESTART_NS)
        write_window_restart(&shares->window, shares->light_bytes, NARROW_SLACK_NS, now_ns);
    shares->narrow_until_ms = max_u64(shares->narrow_until_ms, until_ms);
}

/* Handles an applied throttle request: keeps the window narrow for twice the interval between the last two
 * throttle requests. So a single light call costs a greedy client little, and a light client that calls
 * regularly always finds a narrow window. */
static void follow_throttle(struct write_shares *shares, uint64_t now_ms)
{
    uint64_t gap_ms = now_ms - shares->last_throttle_ms;

    if (shares->last_throttle_ms == 0 || gap_ms < THROTTLE_MS || gap_ms > THROTTLE_MS_MAX)
        gap_ms = THROTTLE_MS;
    shares->last_throttle_ms = now_ms;
    shares->next_throttle_ms = now_ms + THROTTLE_MS;
    narrow_window(shares, now_ms + 2 * gap_ms);
}

static void measure_log(struct write_shares *shares, uint64_t now_ms)
{
    uint64_t cost = shares->services->backend->applied_cost;

    if (cost - shares->measured_cost >= BUSY_LIGHTS * shares->light_bytes)
        shares->busy_until_ms = now_ms + BUSY_MS;
    else if (now_ms - shares->measured_ms < BUSY_MS)
        return;
    shares->measured_ms = now_ms;
    shares->measured_cost = cost;
}

/* The window is kept narrow while the log is not busy, so that a flood begins with a narrow window.
 * But a pause of the disk in the middle of a flood does not narrow a wide window. */
void write_shares_turn(struct write_shares *shares)
{
    uint64_t throttles = shares->services->backend->throttles, now_ms = shares_now_ms(shares);

    measure_log(shares, now_ms);
    if (throttles != shares->throttles) {
        shares->throttles = throttles;
        follow_throttle(shares, now_ms);
    } else if (now_ms >= shares->busy_until_ms &&
               (shares->narrow_until_ms != 0 || shares->window.used_bytes == 0)) {
        shares->last_throttle_ms = 0;
        narrow_window(shares, now_ms + FIRST_THROTTLE_MS);
    } else if (shares->narrow_until_ms != 0 && now_ms >= shares->narrow_until_ms) {
        widen_window(shares);
    }
}

void write_shares_init(struct write_shares *shares, const struct services *services,
                       uint64_t light_bytes)
{
    *shares = (struct write_shares){.services = services,
                                    .light_bytes = light_bytes > 0 ? light_bytes : LIGHT_BYTES};
    fair_queue_init(&shares->queue, (uint32_t)shares->light_bytes);
    task_init(&shares->serving, serve_writes, NULL);
    task_init(&shares->proposing, propose_throttle, NULL);
    narrow_window(shares, shares_now_ms(shares) + FIRST_THROTTLE_MS);
}

void write_shares_release(struct write_shares *shares)
{
    fair_queue_release(&shares->queue);
}
