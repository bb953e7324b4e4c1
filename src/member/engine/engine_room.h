/* SPDX-License-Identifier: MIT */
/* engine_room.h -- lets the owner of an engine with a roster report the free space on its disk; see
 * disk_pressure.h. */
#ifndef DECREE_MEMBER_ENGINE_ROOM_H
#define DECREE_MEMBER_ENGINE_ROOM_H

#include "disk_pressure.h"

struct engine;

struct engine_disk_pressure {
    uint64_t admitted_bytes; /* the total size of the commands accepted from peers */
    /* The size of the commands that the member has voted for but not applied. */
    uint64_t voted_bytes;
    /* The member drops its peers' commands for lack of disk space. The owner must keep measuring
     * the free space, because only a new measurement can end the pause. */
    bool is_paused;
    /* The disk has stayed full: the member has dropped commands for a while, and the cluster
     * continues without it. */
    bool is_on;
    /* The member lags so far that it cannot vote, even if the others need it. */
    bool is_left_behind;
    /* The owner must close the engine, delete the machine's files, and start again. */
    bool gives_up;
};

struct engine_disk_pressure engine_disk_pressure(const struct engine *engine);

/* Reports a measurement of the free disk space. `admitted` is the value that
 * engine_disk_pressure.admitted_bytes had before the measurement. */
void engine_note_room(struct engine *engine, const struct disk_room *room, uint64_t admitted);

#endif
