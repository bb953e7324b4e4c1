/* SPDX-License-Identifier: MIT */
/* register_members.c -- see register_members.h; copy.c shows why moves and repairs are safe. */
#include "register_members.h"

#include <assert.h>
#include <string.h>

#include "round.h"

void registers_begin_step(struct decree_registers *registers, uint64_t now_ns)
{
    register_outbox_begin(&registers->outbox);
    if (now_ns > registers->now_ns)
        registers->now_ns = now_ns;
}

/* --- configurations --- */

static bool registers_same_members(const struct membership *a, const struct membership *b)
{
    return a->count == b->count && a->voters == b->voters &&
           a->prepare_quorum == b->prepare_quorum && a->vote_quorum == b->vote_quorum &&
           memcmp(a->ids, b->ids, a->count * sizeof(a->ids[0])) == 0;
}

/* Restarts all rounds and copies after a change of members. They refer to members by index, and
 * the indexes may have changed. */
static void registers_begin_again(struct decree_registers *registers)
{
    round_restart_all(registers);
    copy_source_stop_all(registers);
    copy_stop(registers, &registers->move);
    if (registers->before.voters != 0 && membership_votes(&registers->outbox.members))
        copy_begin(registers, &registers->move);
    if (copy_is_under_way(&registers->repair))
        copy_begin(registers, &registers->repair);
}

void registers_set_members(struct decree_registers *registers,
                           const struct register_members *members, uint64_t now_ns)
{
    struct membership *now = &registers->outbox.members;
    struct membership before = {.voters = members->voters_before};

    assert(members->now.count <= DECREE_MEMBERS_MAX);
    if (before.voters != 0) {
        before.prepare_quorum = members->prepare_quorum_before;
        before.vote_quorum = members->vote_quorum_before;
    }
    if (members->era == registers->era && registers_same_members(&members->now, now) &&
        registers_same_members(&before, &registers->before))
        return;
    registers_begin_step(registers, now_ns);
    *now = members->now;
    now->self = membership_index(now, registers->outbox.self);
    registers->before = before;
    registers->era = members->era;
    registers_begin_again(registers);
    registers_end_step(registers);
}

void registers_allow_runs(struct decree_registers *registers, bool allowed)
{
    registers->runs_allowed = allowed;
}

/* A node that has lost records also waits until the records rescued from its damaged journal are
 * durable in the new one. The copy from the peers relies on them, because it appends no records for
 * state that the node already has. */
bool registers_have_moved(const struct decree_registers *registers)
{
    return copy_is_durable(registers, &registers->move) &&
           (!registers->acceptor.needs_repair || registers_are_salvaged(registers));
}

/* --- repair --- */

void registers_require_repair(struct decree_registers *registers, uint64_t incarnation)
{
    assert(!registers->started);
    registers->acceptor.needs_repair = registers->acceptor.was_cut = true;
    if (incarnation > registers->incarnation_min)
        registers->incarnation_min = incarnation;
}

int registers_salvage(struct decree_registers *registers, struct decree_value *record)
{
    struct register_record fields;

    assert(registers->acceptor.needs_repair);
    assert(!registers->started);
    if (record == NULL || !register_record_decode(record, &fields))
        return 0; /* an unreadable record counts as lost */
    return registers_restore_record(registers, &fields);
}

void registers_begin_repair(struct decree_registers *registers, uint64_t now_ns)
{
    if (!registers->acceptor.needs_repair || registers->repair.stage != COPY_IDLE)
        return;
    registers_begin_step(registers, now_ns);
    copy_begin(registers, &registers->repair);
    registers_end_step(registers);
}

bool registers_are_salvaged(const struct decree_registers *registers)
{
    return registers->salvaged != 0 && registers->outbox.persisted >= registers->salvaged;
}

bool registers_are_repaired(const struct decree_registers *registers)
{
    return registers_are_salvaged(registers) && copy_is_durable(registers, &registers->repair);
}

void registers_end_repair(struct decree_registers *registers, uint64_t now_ns)
{
    if (!registers->acceptor.needs_repair)
        return;
    registers_begin_step(registers, now_ns);
    registers->acceptor.needs_repair = false;
    copy_stop(registers, &registers->repair);
    /* Continue the copy for a change of voters at once. This node now counts as a source again,
     * which may be all that the copy was waiting for. */
    registers->move.due_ns = 0;
    round_restart_all(registers); /* The rounds then ask this node's acceptor at once. */
    registers_end_step(registers);
}
