/* SPDX-License-Identifier: MIT */
/* engine_founding.h -- keeps two clusters apart that have the same founders. They can arise when a founder has lost its
 * disk.
 *
 * Only the identity in a roster tells such clusters apart. So a member that may meet one has to know its identity before it
 * holds an acknowledged command.
 */
#ifndef DECREE_MEMBER_ENGINE_FOUNDING_H
#define DECREE_MEMBER_ENGINE_FOUNDING_H

#include "engine.h"

/* Makes this member hold back its commands until the cluster has its first roster, and so its
 * identity. That roster does not wait for absent founders. Call this before engine_start(). */
void engine_found_first(struct engine *engine);

/* Returns true if the last greeting of this peer has another identity, and neither cluster comes from a recovery. */
bool engine_is_rival(const struct engine *engine, decree_node_id member);

#endif
