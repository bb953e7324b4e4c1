/* SPDX-License-Identifier: MIT */
/* leader.c -- gives slots to commands; see leader.h. */
#include "leader.h"

#include <assert.h>

#include "ballot.h"
#include "configuration.h"

void leader_adopt(struct leader *leader, const struct requests *performed, struct outbox *outbox)
{
    struct scout *scout = leader->scout;

    assert(!leader->active);
    assert(scout->running);
    assert(ballot_equal(leader->acceptor->promised, scout->ballot));
    assert(scout->last <= scout->base + scout->window);
    leader->active = true;
    leader->closed = false;
    leader->ballot = scout->ballot;
    leader->inherit_last = scout->last > scout->base ? scout->last : scout->base;
    commander_start(&leader->commander, scout->ballot, scout->base + 1);
    requests_copy(&leader->proposed, performed);
    scout->running = false;
    outbox_timer(outbox, TIMER_PREPARE, UINT64_MAX);
    outbox_trace(outbox, DECREE_TRACE_ADOPTED, leader->ballot.node, leader->ballot,
                 leader->inherit_last + 1, 0);
}

void leader_deactivate(struct leader *leader, struct outbox *outbox)
{
    leader->active = false;
    outbox_timer(outbox, TIMER_ANNOUNCE, UINT64_MAX);
    outbox_timer(outbox, TIMER_VOTE, UINT64_MAX);
}

static bool leader_has_room(const struct leader *leader, const struct outbox *outbox)
{
    decree_slot slot = leader->commander.next;

    return !leader->closed && leader->acceptor->log->end == 0 &&
           log_fits(leader->acceptor->log, slot) && outbox_has_room(outbox, 1);
}

/* Assigns the next slot to the command, and sends the p2a to the leader's own acceptor. The
 * commander later sends the p2a to the other members. commander.next only grows, so a slot gets
 * only one command in a ballot (invariant C1). */
static void leader_propose_next(struct leader *leader, const struct decree_command *command,
                                struct outbox *outbox)
{
    struct decree_pvalue pvalue = {
        .ballot = leader->ballot, .slot = leader->commander.next, .command = *command};
    struct decree_message p2a = {.type = DECREE_P2A,
                                 .from = outbox->config->self,
                                 .to = outbox->config->self,
                                 .ballot = leader->ballot,
                                 .round = outbox->epoch,
                                 .slot = pvalue.slot,
                                 .pvalues = &pvalue,
                                 .pvalue_count = 1};
    uint32_t origin = membership_index(&outbox->members, command->origin);
    struct membership next;

    assert(ballot_equal(leader->acceptor->promised, leader->ballot));
    assert(!leader->closed);
    leader->closed = configuration_of(command, outbox->epoch, 0, &next);
    commander_proposed(&leader->commander);
    acceptor_on_p2a(leader->acceptor, &p2a, outbox);
    assert(pvalue.slot <= leader->acceptor->log->last);
    if (origin != DECREE_MEMBERS_MAX)
        requests_mark(&leader->proposed, origin, command);
}

/* This is "update" in the paper. Before any new command, the leader proposes the commands that the
 * scout found, each in its old slot. So if a command was chosen in a lower ballot, this ballot
 * proposes the same command (invariant C2). */
bool leader_inherit(struct leader *leader, struct outbox *outbox)
{
    static const struct decree_command noop = {0};

    assert(leader->active);
    assert(!leader->scout->running);
    while (leader->commander.next <= leader->inherit_last) {
        const struct decree_pvalue *found;

        if (!leader_has_room(leader, outbox))
            return false;
        assert(ballot_equal(leader->scout->ballot, leader->ballot));
        assert(leader->commander.next <= leader->scout->last);
        found = scout_pvalue(leader->scout, leader->commander.next);
        leader_propose_next(leader, found == NULL ? &noop : &found->command, outbox);
        if (leader->closed)
            leader->inherit_last = leader->commander.next - 1;
    }
    scout_forget(leader->scout);
    return true;
}

bool leader_propose(struct leader *leader, const struct decree_command *command,
                    struct outbox *outbox)
{
    uint32_t origin = membership_index(&outbox->members, command->origin);

    assert(leader->active);
    assert(leader->commander.next > leader->inherit_last);
    assert(origin != DECREE_MEMBERS_MAX); /* message_is_sane() drops the proposals of strangers. */
    if (requests_seen(&leader->proposed, origin, command))
        return true;
    if (!leader_has_room(leader, outbox))
        return false;
    leader_propose_next(leader, command, outbox);
    return true;
}

bool leader_is_current(const struct leader *leader)
{
    return leader->active && leader->acceptor->log->decided >= leader->inherit_last;
}
