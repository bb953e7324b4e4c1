/* SPDX-License-Identifier: MIT */
/* stall.h -- notices that commands cannot be decided, whatever the cause. It only observes, and writes nothing.
 *
 * Heartbeats and reads can succeed while no command does: links may lose large messages, or the peers may be unable to vote.
 * So a member is stalled when one of these has lasted for STALL_SECONDS:
 *
 *     - Its own proposals wait, and none is completed.
 *     - It has voted for the next slot, and that slot is not decided.
 *     - It leads, and too many voters are so far behind that they could not vote for another slot.
 *
 * A leader that gets nothing decided resigns (give_way.h), but the cause may lie elsewhere. So until its successor has decided
 * a slot, a wait of only two heartbeats already counts as a stall.
 *
 * A stalled leader says so in its greetings, because its followers may have seen none of the commands that wait.
 */
#ifndef DECREE_MEMBER_STALL_H
#define DECREE_MEMBER_STALL_H

#include "log_core.h"
#include "peers.h"
#include "write_admission.h"

#define STALL_SECONDS 5u

struct stall_clock {
    uint64_t progress; /* A counter of completed work. The wait ends when it rises. */
    uint64_t since_ns; /* when the wait began; 0 if nothing waits */
};

struct stall {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    const struct log_core *log;

    struct stall_clock proposals, slots, syncs;
    decree_node_id leader, former_leader; /* the last two known leaders */
    decree_slot applied_at_change;
    bool is_announced; /* This node leads, and gets no slot decided. */
};

/* Checks whether commands are being decided. Call this once in each heartbeat. */
void stall_tick(struct stall *stall);

/* Returns true if this member or its leader is stalled. Progress ends a stall at once. */
bool stall_is_on(const struct stall *stall);

/* Returns whether the log stands still, and what may hold it up. */
struct write_facts stall_facts(const struct stall *stall);

#endif
