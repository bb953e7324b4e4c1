/* SPDX-License-Identifier: MIT */
/* engine_cores.h -- the cores of an engine, for the lab, which shows their state and holds their
 * timers, and for backups of the registers. Only the engine steps them.
 */
#ifndef DECREE_NODE_ENGINE_CORES_H
#define DECREE_NODE_ENGINE_CORES_H

#include "engine.h"

struct decree_paxos *engine_log_core(const struct engine *engine);

/* The engine must have registers. */
struct decree_registers *engine_register_core(const struct engine *engine);

/* For checkers: returns the version below which this node has compacted a key; whether it has a vote for a version. */
uint64_t engine_register_first(const struct engine *engine, struct decree_register_key key);
bool engine_register_keeps(const struct engine *engine, struct decree_register_key key,
                           uint64_t version);

/* The next turn wakes both cores, because their timers were moved. */
void engine_wake_cores(struct engine *engine);

#endif
