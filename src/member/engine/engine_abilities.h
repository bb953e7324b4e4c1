/* SPDX-License-Identifier: MIT */
/* engine_abilities.h -- members may differ in whether they can load a checkpoint, and whether they serve registers.
 *
 * A member that is behind a cut of the journals can only catch up by a checkpoint. So a node cuts its journal when
 * every member has said that it can load one. Once the cluster has its identity, which locks out release 0.1.0, two
 * kinds of silent members do not delay that:
 *
 *     - a member that has never started. It has no votes, and begins with a checkpoint like an added member.
 *     - any member, if a peer has a checkpoint already. That peer has heard the members that this node has missed.
 *
 * The field count of a heartbeat says what its sender can do: 0: it cannot load; 1: it can; 2: it has a checkpoint.
 * Earlier releases take 2 for 1. Only the files of the engine include this header.
 */
#ifndef DECREE_NODE_ENGINE_ABILITIES_H
#define DECREE_NODE_ENGINE_ABILITIES_H

#include "engine.h"

struct engine_abilities { /* sets are by engine_member_bit() */
    uint32_t unable;      /* peers that cannot load */
    uint32_t without_registers;
    bool peer_has_checkpoint;
    uint64_t report_ns; /* the earliest time for the next rare report */
};

/* For the field count of this node's heartbeats. */
uint32_t abilities_describe(const struct engine *engine);
void abilities_on_heartbeat(struct engine *engine, const struct decree_message *heartbeat);

/* Returns true if the journal may be cut from now on. The journal remembers that. */
bool abilities_permit_cut(const struct engine *engine);

/* Returns true while the first checkpoint waits all the same, because a member that came later cannot load. */
bool abilities_delay_cut(const struct engine *engine);

/* Returns true if the peer knows the messages of a checkpoint. One that cannot load then reports what it lacks. */
bool abilities_may_offer(const struct engine *engine, decree_node_id to);

/* For the differences that each request of a peer shows anew. */
void abilities_report_rarely(struct engine *engine, enum engine_difference difference,
                             decree_node_id peer);

/* Returns true if so many voters run without registers that the operation cannot get its quorums. */
bool abilities_lack_registers(const struct engine *engine,
                              enum decree_register_operation operation);

#endif
