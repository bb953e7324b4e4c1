/* SPDX-License-Identifier: MIT */
/* engine_rest.h -- lets the owner of many engines find those that have nothing to do but
 * heartbeats. The owner can then stop their clocks and shrink their memory. Stopping an engine
 * by mistake only delays its work, because safety does not depend on any clock. */
#ifndef DECREE_MEMBER_ENGINE_REST_H
#define DECREE_MEMBER_ENGINE_REST_H

#include "engine.h"

/* Returns a number that changes with each command, read or request to the side core that this node
 * has a part in. */
uint64_t engine_activity(const struct engine *engine);

/* Returns true if no request is open, and no work with the journal or with a checkpoint is under way. */
bool engine_is_idle(const struct engine *engine);

/* Returns true if the node is idle, and each member in contact with it has the same log, roster and
 * data of the side core. */
bool engine_is_calm(const struct engine *engine);

/* Returns true if the peer has sent anything within an election timeout. */
bool engine_hears(const struct engine *engine, decree_node_id id);

/* Returns true if the node has never voted, learned a decision, or accepted a peer as a member of
 * its cluster. */
bool engine_is_untouched(const struct engine *engine);

/* Stops the engine's clock for this duration. The engine leaves that time out of all later times
 * and deadlines. */
void engine_pause(struct engine *engine, uint64_t duration_ns);

/* engine_own_ns() returns the engine's clock, which does not count pauses. engine_behind_ns()
 * returns how far engine_set_now() with `now_ns` would advance that clock. */
uint64_t engine_own_ns(const struct engine *engine);
uint64_t engine_behind_ns(const struct engine *engine, uint64_t now_ns);

/* Returns engine_wake_at() on the owner's clock, or 0 if a turn is due at once. */
uint64_t engine_due_at(const struct engine *engine);

/* engine_rest() releases as much memory as possible, in an idle engine that was opened with the
 * allocator engine_config.pages. Until engine_rise(), the owner may only read the engine's state or
 * close it. engine_rise() returns false without memory. */
void engine_rest(struct engine *engine);
bool engine_rise(struct engine *engine);

/* Calls pages_trim() for the engine's memory. The call takes some tens of microseconds. It is
 * worthwhile after a start or a change of members. */
void engine_trim(struct engine *engine);

#endif
