/* SPDX-License-Identifier: MIT */
/* engine_founding.h -- keeps apart two clusters that have the same founders. Such a second
 * cluster can arise when a founder has lost its disk.
 *
 * Only the identity in the roster distinguishes the two. So a member that might meet such a
 * cluster must learn its own cluster's identity before it holds any acknowledged command.
 */
#ifndef DECREE_MEMBER_ENGINE_FOUNDING_H
#define DECREE_MEMBER_ENGINE_FOUNDING_H

#include "engine.h"

/* Makes this member hold back its commands until the cluster has decided its first roster (list of
 * members), which gives it its identity. That roster is proposed without waiting for absent
 * founders. Call this before engine_start(). */
void engine_found_first(struct engine *engine);

/* Returns true if this peer's last greeting names another cluster identity than this node's, and
 * neither cluster was made by a recovery. */
bool engine_is_rival(const struct engine *engine, decree_node_id member);

#endif
