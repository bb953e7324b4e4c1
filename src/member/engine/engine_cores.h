/* SPDX-License-Identifier: MIT */
/* engine_cores.h -- gives access to the protocol cores of an engine. The lab in web/ shows their
 * state and pauses their timers, and backups read the registers. Only the engine steps them. */
#ifndef DECREE_MEMBER_ENGINE_CORES_H
#define DECREE_MEMBER_ENGINE_CORES_H

#include "engine.h"

struct decree_paxos *engine_log_core(const struct engine *engine);

/* Returns the core of the registers. The engine must have registers. */
struct decree_registers *engine_register_core(const struct engine *engine);

/* Tests use these two. engine_register_first() returns the version below which this node has
 * compacted a key. engine_register_keeps() returns true if the node has a vote for `version`. */
uint64_t engine_register_first(const struct engine *engine, struct decree_register_key key);
bool engine_register_keeps(const struct engine *engine, struct decree_register_key key,
                           uint64_t version);

/* Makes the next turn wake both cores. Call it after changing their timers. */
void engine_wake_cores(struct engine *engine);

#endif
