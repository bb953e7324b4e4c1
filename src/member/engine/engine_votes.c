/* SPDX-License-Identifier: MIT */
/* engine_votes.c -- see engine_votes.h. */
#include "engine_votes.h"

#include "engine_inside.h"
#include "repair.h"

bool engine_votes_have_room(const struct engine *engine, const struct decree_message *message)
{
    struct decree_status status;

    if (message->pvalue_count == 0 || engine->vote_bytes_max == 0 ||
        paxos_ahead_bytes(engine->paxos) <= engine->vote_bytes_max)
        return true;
    decree_paxos_status(engine->paxos, &status);
    if (message->type == DECREE_P2A)
        return message->slot <= status.decided + 1 || message->slot <= status.accepted;
    return message->type != DECREE_PROPOSE;
}
