/* SPDX-License-Identifier: MIT */
/* log_core.c -- tracks the open proposals and reads of the log's core; see log_core.h. */
#include "log_core.h"

#include <assert.h>

#include "repair.h"
#include "rest.h"

#define PROPOSALS_MAX_DEFAULT 4096u
#define READS_MAX_DEFAULT 8192u

int log_core_open(struct log_core *log, const struct decree_config *config, bool is_guest)
{
    struct decree_config core = *config;

    log->proposals_max = core.proposals_max = core.proposals_max != 0 ? core.proposals_max
                                                                      : PROPOSALS_MAX_DEFAULT;
    log->reads_max = core.reads_max = core.reads_max != 0 ? core.reads_max : READS_MAX_DEFAULT;
    log->wake_at_ns = UINT64_MAX;
    log->reads_free = NO_PLACE;
    return paxos_open_in(&log->paxos, &core, is_guest, log->pages);
}

/* Allocates a table for `count` open requests, unless it exists. Returns false without memory. */
static bool log_core_take_waiters(const struct log_core *log, struct waiter **table, uint32_t count)
{
    if (*table == NULL)
        *table = pages_take(log->pages, count * sizeof(**table));
    return *table != NULL;
}

static void log_core_give_waiters(struct log_core *log)
{
    pages_give(log->pages, log->proposals, log->proposals_max * sizeof(*log->proposals));
    pages_give(log->pages, log->reads, log->reads_max * sizeof(*log->reads));
    log->proposals = log->reads = NULL;
    log->reads_used = 0;
    log->reads_free = NO_PLACE;
}

void log_core_close(struct log_core *log)
{
    decree_paxos_close(log->paxos);
    log_core_give_waiters(log);
}

void log_core_rest(struct log_core *log)
{
    if (log->proposals_open == 0 && log->reads_open == 0)
        log_core_give_waiters(log);
    paxos_rest(log->paxos);
}

void log_core_step_surely(struct log_core *log, struct decree_event *event)
{
    int error = log_core_step(log, event);

    assert(error == 0);
}

bool log_core_take_over(struct log_core *log, enum decree_event_type type,
                        const struct decree_pvalue *pvalues, uint32_t count)
{
    struct decree_event event = {.type = type, .u.fetched = {.pvalues = pvalues, .count = count}};

    return log_core_step(log, &event) == 0;
}

bool log_core_is_full(const struct log_core *log)
{
    return log->vote_bytes_max != 0 && paxos_ahead_bytes(log->paxos) > log->vote_bytes_max;
}

bool log_core_has_room(const struct log_core *log, const struct decree_message *message)
{
    struct decree_status status;

    if (message->pvalue_count == 0 || !log_core_is_full(log))
        return true;
    decree_paxos_status(log->paxos, &status);
    if (message->type == DECREE_P2A)
        return message->slot <= status.decided + 1 || message->slot <= status.accepted;
    return message->type != DECREE_PROPOSE;
}

/* ---- requests ---- */

/* Refuses a request, and returns `error`. The first refusal in a row makes the next turn take the
 * core's effects, which frees room. Later refusals do not, because a caller that retries after each
 * turn would then keep the loop spinning. */
static int log_core_refuse(struct log_core *log, int error)
{
    if (!log->full_reported)
        log->stepped = true;
    log->full_reported = true;
    return error;
}

int log_core_propose(struct log_core *log, struct decree_event *event, decree_done *done,
                     void *argument)
{
    uint64_t sequence = decree_paxos_last_sequence(log->paxos) + 1;
    struct waiter *place;
    int error;

    assert(log->view->is_started);
    assert(done != NULL);
    assert(event->type == DECREE_EVENT_PROPOSE || event->type == DECREE_EVENT_PROPOSE_WRAPPED ||
           event->type == DECREE_EVENT_CONFIGURE);
    if (!log_core_take_waiters(log, &log->proposals, log->proposals_max))
        return log_core_refuse(log, DECREE_FULL);
    place = &log->proposals[sequence & (log->proposals_max - 1)];
    if (place->done != NULL)
        return log_core_refuse(log, DECREE_FULL);
    error = log_core_step(log, event);
    if (error != 0)
        return log_core_refuse(log, error);
    assert(decree_paxos_last_sequence(log->paxos) == sequence);
    assert(log->proposals_open < log->proposals_max);
    *place = (struct waiter){.done = done, .argument = argument, .sequence = sequence};
    place->size =
        (event->type == DECREE_EVENT_CONFIGURE ? event->u.configure : event->u.propose)->size;
    log->proposal_bytes += place->size;
    log->proposals_open++;
    log->proposals_made++;
    return 0;
}

/* Makes sure that the free list of reads has an entry. Returns false if it cannot. */
static bool log_core_find_read_place(struct log_core *log)
{
    if (log->reads_free == NO_PLACE && log->reads_used < log->reads_max &&
        log_core_take_waiters(log, &log->reads, log->reads_max)) {
        log->reads_free = log->reads_used++;
        log->reads[log->reads_free].next_free = NO_PLACE;
    }
    return log->reads_free != NO_PLACE;
}

int log_core_read(struct log_core *log, decree_done *done, void *argument)
{
    struct decree_event event = {.type = DECREE_EVENT_READ};
    struct waiter *place;
    int error;

    assert(log->view->is_started);
    assert(done != NULL);
    if (!log_core_find_read_place(log))
        return log_core_refuse(log, DECREE_FULL);
    event.u.read = log->reads_free;
    error = log_core_step(log, &event);
    if (error != 0)
        return log_core_refuse(log, error);
    assert(log->reads_free < log->reads_used);
    assert(log->reads_open < log->reads_used);
    place = &log->reads[log->reads_free];
    assert(place->done == NULL);
    log->reads_free = place->next_free;
    *place = (struct waiter){.done = done, .argument = argument, .next_free = NO_PLACE};
    log->reads_open++;
    log->reads_made++;
    return 0;
}

/* ---- completions ---- */

void log_core_complete(struct log_core *log, const struct decree_pvalue *decision, int error,
                       void *result)
{
    const struct decree_command *command = &decision->command;
    struct waiter *place, waiter;

    if (log->proposals_open == 0 || command->origin != log->view->self ||
        (command->incarnation & ~DECREE_CONFIGURES) != log->view->incarnation)
        return;
    place = &log->proposals[command->sequence & (log->proposals_max - 1)];
    waiter = *place;
    if (waiter.done == NULL || waiter.sequence != command->sequence)
        return;
    place->done = NULL;
    assert(log->proposals_open > 0);
    assert(log->proposal_bytes >= waiter.size);
    log->proposals_open--;
    log->proposal_bytes -= waiter.size;
    assert(log->proposals_open > 0 || log->proposal_bytes == 0);
    waiter.done(waiter.argument, error, error == 0 ? decision->slot : 0, result);
}

void log_core_complete_read(struct log_core *log, uint64_t name, int error, decree_slot slot)
{
    struct waiter waiter;

    assert(name < log->reads_max);
    assert(log->reads_open > 0);
    waiter = log->reads[name];
    assert(waiter.done != NULL);
    log->reads[name] = (struct waiter){.next_free = log->reads_free};
    log->reads_free = (uint32_t)name;
    log->reads_open--;
    waiter.done(waiter.argument, error, error == 0 ? slot : 0, NULL);
}

static void waiter_lose(struct waiter *place)
{
    struct waiter waiter = *place;

    place->done = NULL;
    if (waiter.done != NULL)
        waiter.done(waiter.argument, DECREE_LOST, 0, NULL);
}

void log_core_lose_dropped(struct log_core *log)
{
    uint64_t last = decree_paxos_last_sequence(log->paxos);
    uint64_t first = last < log->proposals_max ? 1 : last - log->proposals_max + 1;

    for (uint64_t sequence = first; sequence <= last && log->proposals != NULL; sequence++) {
        struct waiter *place = &log->proposals[sequence & (log->proposals_max - 1)];

        if (place->done == NULL || place->sequence != sequence ||
            decree_paxos_is_open(log->paxos, sequence))
            continue;
        assert(log->proposals_open > 0);
        assert(log->proposal_bytes >= place->size);
        log->proposals_open--;
        log->proposal_bytes -= place->size;
        waiter_lose(place);
    }
}

void log_core_lose_all(struct log_core *log)
{
    uint64_t sequence = decree_paxos_last_sequence(log->paxos) + 1;

    assert(log->view->is_busy);
    for (uint32_t i = 0; i < log->proposals_max && log->proposals_open > 0; i++)
        waiter_lose(&log->proposals[(sequence + i) & (log->proposals_max - 1)]);
    for (uint32_t i = 0; i < log->reads_used; i++)
        waiter_lose(&log->reads[i]);
    log->proposals_open = log->reads_open = 0;
    log->proposal_bytes = 0;
}
