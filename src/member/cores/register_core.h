/* SPDX-License-Identifier: MIT */
/* register_core.h -- wraps the core of the registers, and tracks this member's unfinished
 * requests to it. It runs in the same turns as the core of the log, over the same journal,
 * transport and clock.
 *
 * Open requests are in a table with a list of free places. The core knows a request by the index
 * of its place.
 *
 * A "call" is a message from a proposer outside the cluster to this node's acceptor. Open calls
 * are in a ring, indexed by their numbers. The core answers a call when its record is durable,
 * but may also drop it for lack of room. So an old call without an answer is reported as lost
 * when a new call needs its place.
 *
 * The table and the ring are each allocated when they are first needed.
 */
#ifndef DECREE_MEMBER_REGISTER_CORE_H
#define DECREE_MEMBER_REGISTER_CORE_H

#include <decree/node.h>

#include "lsn_map.h"
#include "pages.h"
#include "part.h"

struct register_core {
    const struct view *view;
    const struct lsn_map *lsns;
    const struct pages *pages;     /* the allocator for the tables; may be NULL */
    struct decree_registers *core; /* NULL: the member has no registers */
    /* These are record numbers of the registers, and not lsns of the journal. */
    uint64_t records, sync_asked, persisted;
    uint64_t wake_at_ns;
    bool stepped; /* The core has handled an event since its effects were last taken. */
    /* A request was refused as FULL, and none was accepted since. */
    bool full_reported;
    struct register_waiter *waiters;
    uint32_t waiters_max, waiters_open, waiters_free;
    /* Entries from this index on were never used, so they are not in the free list. */
    uint32_t waiters_used;
    struct register_call *calls;
    uint64_t calls_numbered;
    uint32_t calls_open;
};

/* Opens the core of the registers. Errors: as decree_registers_open(). Call register_core_close()
 * after an error too. */
[[nodiscard]] int register_core_open(struct register_core *registers,
                                     const struct decree_registers_config *config);

/* Completes open requests with LOST. The member has no registers afterwards. */
void register_core_close(struct register_core *registers);

/* ---- without registers, these do nothing ---- */

/* Frees the tables of open requests, to save memory while the member is idle. Does nothing if a
 * request is open. */
void register_core_rest(struct register_core *registers);
/* Undoes register_core_rest(). Returns false without memory. */
bool register_core_rise(struct register_core *registers);

/* Restores a record from the journal. Call lsn_map_restored() for it first. Errors: CORRUPT,
 * NOMEM. */
[[nodiscard]] int register_core_restore(struct register_core *registers,
                                        struct decree_value *value);

/* Passes the core an event that has no data. Returns false if memory runs out, which only happens
 * with REWRITE. */
bool register_core_tell(struct register_core *registers, enum decree_register_event_type type);

/* For a checkpoint, the core appends the old records that it still needs to the journal again.
 * Returns true while more of them may come. */
bool register_core_is_rewriting(const struct register_core *registers);

/* Gives the core the members of the roster; see register_members.h. While the roster is NULL,
 * requests wait. */
void register_core_set_members(struct register_core *registers, const struct roster *roster);

/* Returns when the core needs its next turn. While the lsn map is full it needs none, because
 * its effects cannot be taken. The core then fills up and refuses messages, until the journal
 * has made progress. */
static inline uint64_t register_core_wake_at(const struct register_core *registers)
{
    if (registers->core == NULL || !lsn_map_has_room(registers->lsns))
        return UINT64_MAX;
    return registers->stepped ? registers->view->now_ns : registers->wake_at_ns;
}

static inline bool register_core_has_persisted(const struct register_core *registers)
{
    return registers->lsns->registers_persisted > registers->persisted && registers->core != NULL;
}

/* ---- these need registers ---- */

/* Passes an event to the core. Errors: as decree_registers_step(). */
[[nodiscard]] int register_core_step(struct register_core *registers,
                                     struct decree_register_event *event);

/* Reports the journal's progress and the time to the core. */
void register_core_step_due(struct register_core *registers);

/* Takes the core's effects, such as records and messages. Returns false if they must wait,
 * because the lsn map is full. */
bool register_core_take(struct register_core *registers,
                        struct decree_register_effects *ret_effects);

/* Calls the completions of the requests that these effects answer, also those of proposers outside
 * the cluster. */
void register_core_answer(struct register_core *registers,
                          const struct decree_register_effects *effects);

/* These start a request to the registers. See engine_register() and engine_register_call() for the
 * arguments and errors. */
[[nodiscard]] int register_core_request(struct register_core *registers,
                                        const struct decree_register_request *request,
                                        decree_register_done *done, void *argument);
[[nodiscard]] int register_core_call(struct register_core *registers,
                                     const struct decree_register_message *message,
                                     engine_register_replied *done, void *argument);

#endif
