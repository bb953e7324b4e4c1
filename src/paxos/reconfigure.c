/* SPDX-License-Identifier: MIT */
/* reconfigure.c -- switches the core to the next configuration; see reconfigure.h. */
#include "reconfigure.h"

#include <assert.h>
#include <string.h>

#include "configuration.h"
#include "leadership.h"

/* Sets before[i] to the present index of the member that gets index i, or to DECREE_MEMBERS_MAX if
 * that member is new. */
static void reconfigure_find_places(const struct membership *now, const struct membership *next,
                                    uint32_t before[DECREE_MEMBERS_MAX])
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        before[i] = i < next->count ? membership_index(now, next->ids[i]) : DECREE_MEMBERS_MAX;
}

static void reconfigure(struct decree_paxos *paxos, const struct membership *next, uint64_t epoch,
                        struct decree_value *value)
{
    struct outbox *outbox = &paxos->outbox;
    uint32_t before[DECREE_MEMBERS_MAX];

    assert(!paxos->scout.running);
    assert(next->count <= DECREE_MEMBERS_MAX);
    assert(next->voters != 0);
    reconfigure_find_places(&outbox->members, next, before);
    requests_move(&paxos->replica.performed, before);
    requests_move(&paxos->leader.proposed, before);
    catchup_move(&paxos->catchup, before);
    election_move(&paxos->election, before);
    give_way_move(&paxos->give_way, before);
    outbox->members = *next;
    outbox->epoch = epoch;
    if (next->self != DECREE_MEMBERS_MAX)
        paxos->catchup.is_guest = false;
    decree_value_ref(value);
    decree_value_unref(paxos->configuration);
    paxos->configuration = value;
    paxos->configured = paxos->log.delivered + 1;
    outbox_trace(outbox, DECREE_TRACE_CONFIGURED, 0, (struct decree_ballot){0},
                 paxos->log.delivered + 1, epoch);
}

void reconfigure_load(struct decree_paxos *paxos, const struct membership *members, uint64_t epoch,
                      struct decree_value *value)
{
    assert(!paxos->leader.active && !paxos->scout.running);
    reconfigure(paxos, members, epoch, value);
}

static bool reconfigure_has_same_votes(const struct membership *now, const struct membership *next)
{
    for (uint32_t i = 0; i < now->count; i++)
        if ((now->voters >> i & 1) != 0 &&
            (next->voters >> membership_index(next, now->ids[i]) & 1) == 0)
            return false;
    return membership_size(now->voters) == membership_size(next->voters) &&
           now->prepare_quorum == next->prepare_quorum && now->vote_quorum == next->vote_quorum;
}

/* Returns true if the leader may keep its ballot in the next configuration, without a new phase
 * 1. The voters and quorums must stay the same. Also, the leader's phase 1 must have found no
 * vote in the slot of the change or above it. */
static bool reconfigure_keeps_ballot(const struct decree_paxos *paxos,
                                     const struct membership *next)
{
    const struct leader *leader = &paxos->leader;

    return leader->active && paxos->log.delivered > leader->inherit_last &&
           leader->commander.next == paxos->log.delivered + 1 &&
           reconfigure_has_same_votes(&paxos->outbox.members, next);
}

/* Changes the configuration of a core that has started. Usually the leader's ballot ends with
 * the old configuration, and the leader runs phase 1 again if it is still a voter.
 * reconfigure_keeps_ballot() has the exception. */
static void reconfigure_live(struct decree_paxos *paxos, const struct membership *next,
                             uint64_t epoch, struct decree_value *value)
{
    struct outbox *outbox = &paxos->outbox;
    decree_node_id leader = paxos->leader.active ? paxos->config.self : paxos->election.leader.node;
    bool leads_on = leader == paxos->config.self && membership_votes(next);
    struct decree_ballot last = leadership_ballot(paxos);

    assert(paxos->log.end == 0);
    assert(paxos->log.delivered == paxos->log.decided);
    if (paxos->leader.active && outbox_has_messages(outbox, DECREE_MEMBERS_MAX))
        commander_announce_all(&paxos->leader.commander,
                               outbox); /* The members that leave get this announcement too. */
    if (reconfigure_keeps_ballot(paxos, next)) {
        reconfigure(paxos, next, epoch, value);
        paxos->leader.closed = false;
        commander_start(&paxos->leader.commander, paxos->leader.ballot, paxos->log.delivered + 1);
        return;
    }
    leadership_stop(paxos, paxos->acceptor.promised);
    reconfigure(paxos, next, epoch, value);
    if (leads_on) {
        leadership_succeed(paxos, last);
    } else if (leader != paxos->config.self &&
               (next->voters & (1u << membership_index(next, leader))) == 0) {
        election_end_leader(&paxos->election, outbox);
    }
    /* Send this node's proposals again, because the leader has dropped those that arrived while
     * the change was being decided. */
    replica_anew(&paxos->replica, outbox);
}

bool reconfigure_if_due(struct decree_paxos *paxos)
{
    struct log *log = &paxos->log;
    struct decree_value *value = paxos->replica.configured;
    struct decree_command command = {.incarnation = DECREE_CONFIGURES, .value = value};
    uint64_t epoch = paxos->outbox.epoch;
    struct membership next;

    if (log->end == 0 || log->delivered < log->end)
        return false;
    assert(log->delivered == log->end);
    assert(log->decided == log->end);
    log->end = 0;
    paxos->replica.configured = NULL;
    /* replica_perform() has stored the value of slot log->end in replica.configured, even if the
     * command is a duplicate. */
    assert(value != NULL);
    if (!configuration_of(&command, epoch, paxos->config.self, &next)) {
        decree_value_unref(value);
        return true;
    }
    paxos->configured_ballot = log_at(log, log->delivered)->ballot;
    if (paxos->started)
        reconfigure_live(paxos, &next, epoch + 1, value);
    else
        reconfigure(paxos, &next, epoch + 1, value);
    decree_value_unref(value);
    return true;
}

void decree_paxos_members(const struct decree_paxos *paxos, struct decree_members *ret_members)
{
    const struct membership *now = &paxos->outbox.members;

    *ret_members = (struct decree_members){.epoch = 0};
    if (paxos->configuration != NULL) {
        int error = configuration_decode(paxos->configuration->data, paxos->configuration->size,
                                         ret_members);

        assert(error == 0);
        return;
    }
    assert(now->voters == membership_all(now)); /* struct decree_config has no learners. */
    ret_members->count = now->count;
    memcpy(ret_members->ids, now->ids, sizeof(ret_members->ids));
    ret_members->prepare_quorum = now->prepare_quorum;
    ret_members->vote_quorum = now->vote_quorum;
}
