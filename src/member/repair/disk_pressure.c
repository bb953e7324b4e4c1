/* SPDX-License-Identifier: MIT */
/* disk_pressure.c -- decides what a member does when its disk is too full for its peers' commands;
 * see disk_pressure.h. */
#include "disk_pressure.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "membership.h"

/* A member stops voting after a gap in its log when its unapplied votes reach 1 / GAP_VOTES_PART of
 * the free disk space. The share is small because each such vote is written at least three times,
 * and the member does not know how much space the missing commands need. */
#define GAP_VOTES_PART 32u

static uint64_t disk_pressure_left_bytes(const struct disk_pressure *pressure)
{
    return pressure->limit_bytes - min_u64(pressure->admitted_bytes, pressure->limit_bytes);
}

static void disk_pressure_pause(struct disk_pressure *pressure, uint64_t lacked_bytes,
                                uint64_t now_ns)
{
    if (pressure->is_paused)
        return;
    pressure->is_paused = true;
    pressure->paused_ns = now_ns;
    pressure->lacked_bytes = lacked_bytes;
}

void disk_pressure_on_state(struct disk_pressure *pressure)
{
    pressure->is_paused = pressure->wants_whole = false;
    memset(pressure->proved_until_ns, 0, sizeof(pressure->proved_until_ns));
}

void disk_pressure_on_room(struct disk_pressure *pressure, const struct disk_room *room,
                           uint64_t admitted, uint64_t now_ns)
{
    uint64_t left;

    assert(admitted <= pressure->admitted_bytes);
    pressure->is_measured = true;
    pressure->room = *room;
    pressure->limit_bytes = saturated_sum(admitted, room->command_bytes);
    left = disk_pressure_left_bytes(pressure);
    if (room->is_stuck) {
        disk_pressure_pause(pressure, 0, now_ns);
    } else if (left >= DISK_PRESSURE_GRACE_BYTES) {
        pressure->grace_bytes = 0;
        if (left >= pressure->lacked_bytes)
            disk_pressure_on_state(pressure);
    }
}

/* ---- commands ---- */

bool disk_pressure_admits_at_once(struct disk_pressure *pressure, uint64_t bytes)
{
    if (pressure->is_measured &&
        (pressure->is_paused || bytes > disk_pressure_left_bytes(pressure)))
        return false;
    pressure->admitted_bytes += bytes;
    return true;
}

bool disk_pressure_admits(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                          uint64_t bytes, bool is_vote, uint64_t now_ns)
{
    bool fits = bytes <= disk_pressure_left_bytes(pressure);
    bool has_grace = bytes <= DISK_PRESSURE_SMALL_BYTES &&
                     pressure->grace_bytes + bytes <= DISK_PRESSURE_GRACE_BYTES;

    if (pressure->is_paused && !peers->is_needed)
        return false;
    if (!fits && !has_grace && !(is_vote && peers->is_needed)) {
        disk_pressure_pause(pressure, bytes, now_ns);
        return false;
    }
    pressure->grace_bytes += !fits && has_grace ? bytes : 0;
    pressure->admitted_bytes += bytes;
    return true;
}

bool disk_pressure_rejects_gaps(const struct disk_pressure *pressure, uint64_t voted_bytes,
                                uint64_t state_bytes)
{
    const struct disk_room *room = &pressure->room;
    uint64_t left = room->beside_bytes - min_u64(state_bytes, room->beside_bytes);

    return pressure->is_measured && (room->is_tight || voted_bytes >= left / GAP_VOTES_PART);
}

bool disk_pressure_is_on(const struct disk_pressure *pressure,
                         const struct disk_pressure_peers *peers, uint64_t now_ns)
{
    return pressure->is_paused && now_ns - pressure->paused_ns >= DISK_PRESSURE_WAIT_NS &&
           (!peers->is_needed || peers->ahead != 0);
}

/* ---- states ---- */

/* Returns the set of the peers that have lately proved that they have a whole state, and that it
 * includes everything in this member's state. */
static uint32_t disk_pressure_proved(const struct disk_pressure *pressure, uint64_t now_ns)
{
    uint32_t proved = 0;

    for (uint32_t seat = 0; seat < DECREE_MEMBERS_MAX; seat++)
        proved |= (uint32_t)(now_ns < pressure->proved_until_ns[seat]) << seat;
    return proved;
}

/* Normally only peers that are ahead are asked. But if the journal waits for space (is_stuck),
 * the member needs room even if it lacks no slot, and only replacing its state can make room. So
 * it then also asks peers that have applied exactly as much. */
bool disk_pressure_asks(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                        uint64_t now_ns)
{
    uint32_t senders = peers->ahead | (pressure->room.is_stuck ? peers->level : 0);

    if (senders == 0 || pressure->gives_up || now_ns < pressure->ask_ns ||
        !disk_pressure_is_on(pressure, peers, now_ns))
        return false;
    pressure->asks_whole = pressure->wants_whole || pressure->room.is_stuck;
    pressure->wants_whole = false;
    if (pressure->asks_whole && (senders & ~disk_pressure_proved(pressure, now_ns)) != 0)
        senders &= ~disk_pressure_proved(pressure, now_ns);
    do
        pressure->asked_seat = (pressure->asked_seat + 1) % DECREE_MEMBERS_MAX;
    while ((senders >> pressure->asked_seat & 1) == 0);
    pressure->ask_ns = now_ns + DISK_PRESSURE_WAIT_NS;
    return true;
}

static bool disk_pressure_fits_beside(const struct disk_room *room, uint64_t bytes, bool is_whole)
{
    return !room->is_stuck &&
           bytes <= max_u64(room->beside_bytes, is_whole ? room->whole_bytes : 0);
}

enum disk_pressure_verdict disk_pressure_judge(struct disk_pressure *pressure,
                                               const struct disk_pressure_peers *peers,
                                               uint32_t seat, uint64_t bytes, bool is_whole,
                                               uint64_t now_ns)
{
    bool is_proof = is_whole && bytes <= pressure->room.instead_bytes;
    bool fits = disk_pressure_fits_beside(&pressure->room, bytes, is_whole);
    bool whole_could_fit = bytes <= pressure->room.instead_bytes ||
                           disk_pressure_fits_beside(&pressure->room, bytes, true);
    bool is_new_proof;

    assert(seat < DECREE_MEMBERS_MAX && peers->quorum > 0);
    if (!pressure->is_measured || fits)
        return DISK_PRESSURE_TAKE;
    disk_pressure_pause(pressure, bytes, now_ns);
    is_new_proof = is_proof && now_ns >= pressure->proved_until_ns[seat];
    if (is_whole)
        pressure->proved_until_ns[seat] = is_proof ? now_ns + DISK_PRESSURE_PROOF_NS : 0;
    pressure->wants_whole = is_new_proof || (!is_whole && whole_could_fit);
    if (pressure->wants_whole)
        pressure->ask_ns = now_ns;
    if (!is_proof ||
        membership_size(disk_pressure_proved(pressure, now_ns) & peers->able) < peers->quorum)
        return DISK_PRESSURE_DECLINE;
    pressure->gives_up = true;
    return DISK_PRESSURE_GIVE_UP;
}
