/* SPDX-License-Identifier: MIT */
/* engine_room.h -- for the owner of an engine with a roster who measures the room on its disk; see shortage.h. */
#ifndef DECREE_MEMBER_ENGINE_ROOM_H
#define DECREE_MEMBER_ENGINE_ROOM_H

#include "shortage.h"

struct engine;

struct engine_shortage {
    uint64_t admitted_bytes; /* of all commands of peers so far */
    uint64_t voted_bytes;    /* of the commands that it has voted for and not applied */
    bool is_paused;          /* The owner keeps measuring, because only that can end the pause. */
    bool is_on;              /* The pause lasts, and the cluster goes on without this member. */
    bool gives_up; /* The owner closes the engine, deletes the machine's files, and starts again. */
};

struct engine_shortage engine_shortage(const struct engine *engine);

/* admitted is the admitted_bytes from before the measurement. */
void engine_note_room(struct engine *engine, const struct shortage_room *room, uint64_t admitted);

#endif
