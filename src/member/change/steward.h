/* SPDX-License-Identifier: MIT */
/* steward.h -- proposes rosters: for the changes that operators ask for, one after the other, and for the leader's
 * own steps. The leader gives the cluster its identity, records the folders of members, promotes learners, begins and ends moves, and switches the version of the machine
 * (switcher.h). All that it needs is in the roster and in the greetings. So the next leader continues where this one stops.
 *
 * A roster has no effect if another one was decided first. Then the change is checked and proposed again. A
 * refusal is final only after a linearizable read, because this node may not know the latest roster.
 */
#ifndef DECREE_MEMBER_STEWARD_H
#define DECREE_MEMBER_STEWARD_H

#include "switcher.h"

struct steward {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    struct switcher *switcher;
    struct log_core *log;
    struct prng *prng;
    /* These fields are explained in struct engine_members_config. */
    bool saves_slots;
    bool (*may_promote)(void *context, const struct roster_member *member);
    void *context;

    struct change_request *requests; /* oldest first; the first is under way */
    bool proposing, reading;
    bool begins_switch;         /* The proposed roster begins a switch of the version. */
    const struct greeting *own; /* this node's own greeting; valid only during a turn */
    struct roster next;

    /* Commands wait until the cluster has its identity; see engine_founding.h. */
    bool founds_first;
    bool has_commands; /* This run has applied a command of the machine. */
    /* steward_holds_commands() stays false for the rest of this run. */
    bool has_begun;
};

/* Returns true while this member must not propose commands, because a new cluster has not settled its version (switcher.h) or
 * its identity (engine_founding.h). */
bool steward_holds_commands(struct steward *steward);

/* Works like engine_change(). */
int steward_request(struct steward *steward, const struct roster_change *change,
                    uint64_t timeout_ns, engine_changed *done, void *argument);

/* Advances the present request or the leader's own steps. `own` is what this node reports of itself
 * in its greetings. */
void steward_turn(struct steward *steward, const struct greeting *own);

/* Completes all requests with LOST. */
void steward_lose_all(struct steward *steward);

#endif
