/* SPDX-License-Identifier: MIT */
/* engine_registers.h -- the registers (decree/register.h) as the side core of an engine (side_core.h), for the engine's owner. */
#ifndef DECREE_MEMBER_ENGINE_REGISTERS_H
#define DECREE_MEMBER_ENGINE_REGISTERS_H

#include "engine.h"

struct side_config {
    struct decree_registers_config registers; /* A roster replaces self, members and quorums. */
    /* The node sends its peers no lists of versions (register/catch_up.h). In the lab, only the user may begin requests. */
    bool without_catch_up;
};

/* Begins an operation on registers. The request is borrowed for the call, and its name is ignored.
 * A later turn calls done. Errors, without a call of done: FULL (call again after a turn), INVALID,
 * TOO_LARGE, NOMEM; MISUSE if the engine has no registers, or too few voters have them. */
[[nodiscard]] int engine_register(struct engine *engine,
                                  const struct decree_register_request *request,
                                  decree_register_done *done, void *argument);

/* `error` is 0 or LOST. `reply` is borrowed for the call, and NULL with LOST. */
typedef void engine_register_replied(void *argument, int error,
                                     const struct decree_register_message *reply);

/* Sends a PREPARE or an ACCEPT to this node's acceptor of registers, for a proposer outside of the
 * cluster. from, to and number are ignored. A later turn calls done when the answer is durable.
 * Errors, without a call of done: as for engine_register(). */
[[nodiscard]] int engine_register_call(struct engine *engine,
                                       const struct decree_register_message *message,
                                       engine_register_replied *done, void *argument);

/* Returns the core, for backups and the lab. The engine must have registers, and only it steps them. */
struct decree_registers *engine_register_core(const struct engine *engine);

/* Tests use these two. engine_register_first() returns the version below which this node has
 * compacted a key. engine_register_keeps() returns true if the node has a vote for `version`. */
uint64_t engine_register_first(const struct engine *engine, struct decree_register_key key);
bool engine_register_keeps(const struct engine *engine, struct decree_register_key key,
                           uint64_t version);

#endif
