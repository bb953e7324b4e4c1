/* SPDX-License-Identifier: MIT */
/* shortage.c -- decides what a member does when its disk is too full for its peers' commands; see
 * shortage.h. */
#include "shortage.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "membership.h"

/* A member stops voting after a gap in its log when its unapplied votes reach 1 / GAP_VOTES_PART of
 * the free disk space. The share is small because each such vote is written at least three times,
 * and the member does not know how much space the missing commands need. */
#define GAP_VOTES_PART 32u

static uint64_t shortage_left_bytes(const struct shortage *shortage)
{
    return shortage->limit_bytes - min_u64(shortage->admitted_bytes, shortage->limit_bytes);
}

static void shortage_pause(struct shortage *shortage, uint64_t lacked_bytes, uint64_t now_ns)
{
    if (shortage->is_paused)
        return;
    shortage->is_paused = true;
    shortage->paused_ns = now_ns;
    shortage->lacked_bytes = lacked_bytes;
}

void shortage_on_state(struct shortage *shortage)
{
    shortage->is_paused = shortage->wants_whole = false;
    memset(shortage->proved_until_ns, 0, sizeof(shortage->proved_until_ns));
}

void shortage_on_room(struct shortage *shortage, const struct shortage_room *room,
                      uint64_t admitted, uint64_t now_ns)
{
    uint64_t left;

    assert(admitted <= shortage->admitted_bytes);
    shortage->is_measured = true;
    shortage->room = *room;
    shortage->limit_bytes = saturated_sum(admitted, room->command_bytes);
    left = shortage_left_bytes(shortage);
    if (room->is_stuck) {
        shortage_pause(shortage, 0, now_ns);
    } else if (left >= SHORTAGE_GRACE_BYTES) {
        shortage->grace_bytes = 0;
        if (left >= shortage->lacked_bytes)
            shortage_on_state(shortage);
    }
}

/* ---- commands ---- */

bool shortage_admits_at_once(struct shortage *shortage, uint64_t bytes)
{
    if (shortage->is_measured && (shortage->is_paused || bytes > shortage_left_bytes(shortage)))
        return false;
    shortage->admitted_bytes += bytes;
    return true;
}

bool shortage_admits(struct shortage *shortage, const struct shortage_peers *peers, uint64_t bytes,
                     bool is_vote, uint64_t now_ns)
{
    bool fits = bytes <= shortage_left_bytes(shortage);
    bool has_grace = bytes <= SHORTAGE_SMALL_BYTES &&
                     shortage->grace_bytes + bytes <= SHORTAGE_GRACE_BYTES;

    if (shortage->is_paused && !peers->is_needed)
        return false;
    if (!fits && !has_grace && !(is_vote && peers->is_needed)) {
        shortage_pause(shortage, bytes, now_ns);
        return false;
    }
    shortage->grace_bytes += !fits && has_grace ? bytes : 0;
    shortage->admitted_bytes += bytes;
    return true;
}

bool shortage_shuns_gaps(const struct shortage *shortage, uint64_t voted_bytes,
                         uint64_t state_bytes)
{
    const struct shortage_room *room = &shortage->room;
    uint64_t left = room->beside_bytes - min_u64(state_bytes, room->beside_bytes);

    return shortage->is_measured && (room->is_tight || voted_bytes >= left / GAP_VOTES_PART);
}

bool shortage_is_on(const struct shortage *shortage, const struct shortage_peers *peers,
                    uint64_t now_ns)
{
    return shortage->is_paused && now_ns - shortage->paused_ns >= SHORTAGE_WAIT_NS &&
           (!peers->is_needed || peers->ahead != 0);
}

/* ---- states ---- */

/* Returns the set of the peers that have lately proved that they have a whole state, and that it
 * includes everything in this member's state. */
static uint32_t shortage_proved(const struct shortage *shortage, uint64_t now_ns)
{
    uint32_t proved = 0;

    for (uint32_t seat = 0; seat < DECREE_MEMBERS_MAX; seat++)
        proved |= (uint32_t)(now_ns < shortage->proved_until_ns[seat]) << seat;
    return proved;
}

/* Normally only peers that are ahead are asked. But if the journal waits for space (is_stuck),
 * the member needs room even if it lacks no slot, and only replacing its state can make room. So
 * it then also asks peers that have applied exactly as much. */
bool shortage_asks(struct shortage *shortage, const struct shortage_peers *peers, uint64_t now_ns)
{
    uint32_t senders = peers->ahead | (shortage->room.is_stuck ? peers->level : 0);

    if (senders == 0 || shortage->gives_up || now_ns < shortage->ask_ns ||
        !shortage_is_on(shortage, peers, now_ns))
        return false;
    shortage->asks_whole = shortage->wants_whole || shortage->room.is_stuck;
    shortage->wants_whole = false;
    if (shortage->asks_whole && (senders & ~shortage_proved(shortage, now_ns)) != 0)
        senders &= ~shortage_proved(shortage, now_ns);
    do
        shortage->asked_seat = (shortage->asked_seat + 1) % DECREE_MEMBERS_MAX;
    while ((senders >> shortage->asked_seat & 1) == 0);
    shortage->ask_ns = now_ns + SHORTAGE_WAIT_NS;
    return true;
}

static bool shortage_fits_beside(const struct shortage_room *room, uint64_t bytes, bool is_whole)
{
    return !room->is_stuck &&
           bytes <= max_u64(room->beside_bytes, is_whole ? room->whole_bytes : 0);
}

enum shortage_verdict shortage_judge(struct shortage *shortage, const struct shortage_peers *peers,
                                     uint32_t seat, uint64_t bytes, bool is_whole, uint64_t now_ns)
{
    bool is_proof = is_whole && bytes <= shortage->room.instead_bytes;
    bool fits = shortage_fits_beside(&shortage->room, bytes, is_whole);
    bool whole_could_fit = bytes <= shortage->room.instead_bytes ||
                           shortage_fits_beside(&shortage->room, bytes, true);
    bool is_new_proof;

    assert(seat < DECREE_MEMBERS_MAX && peers->quorum > 0);
    if (!shortage->is_measured || fits)
        return SHORTAGE_TAKE;
    shortage_pause(shortage, bytes, now_ns);
    is_new_proof = is_proof && now_ns >= shortage->proved_until_ns[seat];
    if (is_whole)
        shortage->proved_until_ns[seat] = is_proof ? now_ns + SHORTAGE_PROOF_NS : 0;
    shortage->wants_whole = is_new_proof || (!is_whole && whole_could_fit);
    if (shortage->wants_whole)
        shortage->ask_ns = now_ns;
    if (!is_proof ||
        membership_size(shortage_proved(shortage, now_ns) & peers->able) < peers->quorum)
        return SHORTAGE_DECLINE;
    shortage->gives_up = true;
    return SHORTAGE_GIVE_UP;
}
