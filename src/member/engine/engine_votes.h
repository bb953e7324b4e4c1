/* SPDX-License-Identifier: MIT */
/* engine_votes.h -- bounds the memory of the votes for slots that are not applied yet.
 *
 * A member that is behind keeps each new vote in memory until it has caught up. A leader keeps what other
 * members propose until it is decided, and these members may have more memory. So above a bound the engine
 * drops the messages that would add more. That is safe, because any message may be lost. Messages for the
 * next slot and for gaps are always taken, so the log advances and frees the memory.
 *
 * Only the files of the engine include it.
 */
#ifndef DECREE_NODE_ENGINE_VOTES_H
#define DECREE_NODE_ENGINE_VOTES_H

#include "engine.h"

bool engine_votes_have_room(const struct engine *engine, const struct decree_message *message);

#endif
