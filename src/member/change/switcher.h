/* SPDX-License-Identifier: MIT */
/* switcher.h -- decides when the cluster switches to a later version of its machine (decree/machine.h).
 *
 * The version in force is a field of the roster, so it changes at one slot. Each greeting names the versions that its
 * sender can run. But a member may be rolled back right after it has greeted, and one of release 0.3.0 would then apply
 * later commands under the old version. So a switch takes two rosters:
 *
 *     1. All members are heard and can run the version. A roster names it as next_version.
 *     2. Each member that can run it stores that in its standing, which no program without the version opens. When the
 *        standing is durable, its greetings say that it agrees.
 *     3. All members agree in the present epoch. The leader proposes a roster in which the version is in force.
 *
 * If a member cannot agree, or does not do so in time, a roster drops next_version, and the members take their agreement
 * back. That roster and the one of step 3 have the same epoch, so only one of them takes effect.
 *
 * A new cluster is at version 1, and its commands wait until a quorum is known to be able to run that. If a founder's program no
 * longer has version 1, and the other running founders are no quorum, the leader switches without a request. It does not wait
 * for founders that have never started.
 */
#ifndef DECREE_MEMBER_SWITCHER_H
#define DECREE_MEMBER_SWITCHER_H

#include "peers.h"

struct switcher {
    const struct view *view;
    const struct peers *peers;
    /* These are copied from struct engine_versions. is_automatic is its switches_by_itself. */
    bool is_automatic, is_stand_in;

    uint32_t wanted;   /* the version that this member's program asks for, or 0 */
    uint32_t pending;  /* the roster's next_version, as last seen */
    uint64_t since_ns; /* when `pending` got its present value */
};

struct switch_step { /* the versions to put into the next roster */
    uint32_t machine_version, next_version;
};

enum version_support {
    SUPPORT_UNKNOWN = 1, /* Too few voters are in contact with this node. */
    SUPPORT_QUORUM,      /* A quorum is in contact with this node, and can run the version. */
    /* No quorum in contact can run the version, and a founder in contact has a program that no
     * longer supports it. */
    SUPPORT_LACKING
};

enum version_support switcher_support(const struct switcher *switcher, uint32_t version);

/* Returns the versions of the machine that a member can run. Both numbers are 0 if this node does
 * not hear from the member. */
struct version_range switcher_range_of(const struct switcher *switcher, decree_node_id member);

/* If a new cluster waits for its first switch, returns a member that has no version in common with this one. Otherwise 0. */
decree_node_id switcher_stranger(const struct switcher *switcher);

/* Returns the version to which this node agrees to switch. The engine stores it as
 * standing.agreed_version. */
uint32_t switcher_agreement(const struct switcher *switcher);

/* Returns true if this member should propose a roster that begins, completes or cancels a switch.
 * `agrees` says that its own agreement to the switch is on disk. */
bool switcher_next_step(struct switcher *switcher, bool leads, bool agrees,
                        struct switch_step *ret_step);

/* Says how far a switch to this version has come, as far as the roster and the greetings show it. */
struct engine_switch switcher_progress(const struct switcher *switcher, uint32_t version);

#endif
