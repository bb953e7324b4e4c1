/* SPDX-License-Identifier: MIT */
/* read_shares.c -- divides the event loop's time fairly among the clients that read; see
 * read_shares.h. */
#include "read_shares.h"

#include "arithmetic.h"
#include "call_share.h"
#include "write_shares.h"

/* The time that one turn of the loop may spend on reads while clients write. It is short, because a
 * write waits for the reads of about four turns. */
#define SHORT_TURN_NS UINT64_C(200000)
/* While no client writes, reads may take this many times as long in each turn of the loop, which
 * saves system calls. */
#define LONG_TURN_TIMES 10u
/* Receiving a call and sending its answer happen elsewhere in the turn, and are not measured. They
 * count as this time, plus a nanosecond for each byte of the answer. */
#define CALL_NS 1000u

/* Answers a call. Returns the nanoseconds that its client is charged for that. */
static uint64_t answer_read(struct read_shares *shares, struct grpc_call *call)
{
    const struct tasks *tasks = shares->services->tasks;
    uint64_t began_ns = tasks_now_ns(tasks), cost_ns;

    call->turn.then(call);
    cost_ns = tasks_now_ns(tasks) - began_ns + CALL_NS + call->out->size;
    shares->left_ns -= min_u64(shares->left_ns, cost_ns);
    return cost_ns;
}

static void serve_reads(struct task *task)
{
    struct read_shares *shares = list_owner(task, struct read_shares, serving);
    struct backend *backend = shares->services->backend;
    struct tasks *tasks = shares->services->tasks;

    tasks_note_bulk(tasks, (uint64_t)kv_revision(backend->ops->kv(backend)));
    shares->queue.moved_ms = tasks_now_ms(tasks);
    while (!fair_queue_is_empty(&shares->queue) && shares->left_ns > 0) {
        struct fair_ticket *ticket = fair_queue_next(&shares->queue);
        struct fair_share *share = ticket->share;

        fair_ticket_close(ticket, &shares->queue, shares->queue.moved_ms);
        fair_queue_charge(&shares->queue, share, answer_read(shares, call_of_ticket(ticket)));
    }
    if (!fair_queue_is_empty(&shares->queue))
        tasks_add_first(tasks, task);
}

/* If the connection's fair_share cannot be allocated, the call is answered at once. */
void read_shares_answer(struct grpc_call *call, void (*answer)(struct grpc_call *call))
{
    struct read_shares *shares = call_services(call)->read_shares;
    bool is_first = fair_queue_is_empty(&shares->queue);
    struct fair_share *share = is_first && shares->left_ns > 0 ? NULL
                                                               : call_share(call, &shares->queue);

    write_shares_note_neighbour(call);
    call->turn.then = answer;
    if (share == NULL) {
        (void)answer_read(shares, call);
        return;
    }
    fair_ticket_open(&call->turn.ticket, share, CALL_NS);
    fair_ticket_wait(&call->turn.ticket, &shares->queue);
    if (is_first)
        tasks_add_first(call_tasks(call), &shares->serving);
}

void read_shares_turn(struct read_shares *shares)
{
    struct backend *backend = shares->services->backend;
    bool has_writers = tasks_note_writes(shares->services->tasks,
                                         (uint64_t)kv_revision(backend->ops->kv(backend)));

    shares->left_ns = shares->short_turn_ns * (has_writers ? 1 : LONG_TURN_TIMES);
}

void read_shares_init(struct read_shares *shares, const struct services *services,
                      uint64_t short_turn_ns)
{
    shares->services = services;
    shares->left_ns = shares->short_turn_ns = short_turn_ns > 0 ? short_turn_ns : SHORT_TURN_NS;
    fair_queue_init(&shares->queue, (uint32_t)shares->short_turn_ns);
    task_init(&shares->serving, serve_reads, NULL);
}

void read_shares_release(struct read_shares *shares)
{
    fair_queue_release(&shares->queue);
}
