/* SPDX-License-Identifier: MIT */
/* reconfigurer.h -- proposes changes of the roster, which is the list of members.
 *
 * The reconfigurer handles operators' requests, one at a time. On the leader it also makes these changes
 * by itself:
 *
 *   - it gives the cluster its identity;
 *   - it records the members' data directories;
 *   - it promotes learners;
 *   - it begins and ends changes of voters;
 *   - it switches the version of the machine (switcher.h).
 *
 * All that it needs for these is in the roster and in the greetings. So the next leader continues where
 * this one stops.
 *
 * Any member raises the protocol in force (protocol.h) when a command needs that and no member is old. One roster is enough.
 * A member that goes back to an old release before it has learnt of that roster is refused by all that know it, and only
 * these have commands of the new kind.
 *
 * A proposed roster has no effect if another one was decided first. The change is then checked and
 * proposed again. A refusal is final only after a linearizable read, because this node may not know the
 * latest roster.
 */
#ifndef DECREE_MEMBER_RECONFIGURER_H
#define DECREE_MEMBER_RECONFIGURER_H

#include "switcher.h"

struct reconfigurer {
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

    /* The queue of requests, oldest first. Only the first one is being worked on. */
    struct change_request *requests;
    bool proposing, reading;
    /* The seats of the voters that leave if the open request or its proposal takes effect. */
    uint32_t leaving;
    /* The proposed list of members begins a switch of the machine's version. */
    bool begins_switch;
    /* what this node reports of itself to its peers; valid only during a turn */
    const struct greeting *own;
    struct roster next;

    /* A command waits for PROTOCOL_0_7 until this time. */
    uint64_t raises_until_ns;
    /* The program may need that protocol, so the leader notes in the roster which members have it. */
    bool notes_protocols;

    /* Commands wait until the cluster has its identity; see engine_founding.h. */
    bool founds_first;
    bool has_commands; /* The node has applied a command since its start. */
    /* Once this is set, reconfigurer_holds_commands() returns false until the node restarts. */
    bool has_begun;
};

/* Returns true while this member must not propose commands, because a new cluster has not settled its version (switcher.h) or
 * its identity (engine_founding.h). */
bool reconfigurer_holds_commands(struct reconfigurer *reconfigurer);

/* Queues a request for a change of members. See engine_change() for the arguments and errors. */
[[nodiscard]] int reconfigurer_request(struct reconfigurer *reconfigurer,
                                       const struct roster_change *change, uint64_t timeout_ns,
                                       engine_changed *done, void *argument);

/* Advances the first request in the queue, or a change that the leader makes by itself. `own` is
 * what this node reports of itself in its greetings. */
void reconfigurer_turn(struct reconfigurer *reconfigurer, const struct greeting *own);

/* Completes all requests with LOST. */
void reconfigurer_lose_all(struct reconfigurer *reconfigurer);

#endif
