/* SPDX-License-Identifier: MIT */
/* engine_annex.h -- the engine's functions for wrapped commands (annex.h), and for the protocol that they need. */
#ifndef DECREE_MEMBER_ENGINE_ANNEX_H
#define DECREE_MEMBER_ENGINE_ANNEX_H

#include <decree/disk.h>

#include "annex.h"

struct engine;

/* Returns true if the machine keeps the results of requests. `disk` is NULL for one in memory. */
static inline bool engine_takes_requests(const struct decree_machine *machine,
                                         const struct decree_disk_machine *disk)
{
    return disk != nullptr ? disk->recall != nullptr : machine->result_size != nullptr;
}

/* Returns 0 if PROTOCOL_0_7 is in force. Otherwise it asks the cluster to raise the protocol, which lapses unless the call is
 * repeated within an election timeout. Errors: FULL while that is under way; REFUSED while a member prevents it. */
[[nodiscard]] int engine_need_protocol(struct engine *engine);

/* Returns a member that is not known to have PROTOCOL_0_7, or 0. */
decree_node_id engine_old_member(const struct engine *engine);

/* These work like engine_propose(), and like the functions of decree/node.h. They copy the bytes. Errors: also NOMEM, and
 * those of engine_need_protocol(). */
[[nodiscard]] int engine_open_session(struct engine *engine, decree_done *done, void *argument);
[[nodiscard]] int engine_propose_once(struct engine *engine, struct decree_request_id request,
                                      const struct decree_value *command, decree_done *done,
                                      void *argument);

/* In the hook on_decision, returns the place of the command's result (sessions.h), or 0 if it is no request. */
uint32_t engine_decided_place(const struct engine *engine);

/* A start that opens a second engine for the same machine moves the answers to it with these. */
struct answers *engine_take_answers(struct engine *engine);
void engine_give_answers(struct engine *engine, struct answers *answers);

#endif
