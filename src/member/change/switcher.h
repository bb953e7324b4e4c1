/* SPDX-License-Identifier: MIT */
/* switcher.h -- decides when the cluster switches to a later version of its machine (decree/machine.h).
 *
 * The version in force is a field of the roster, so it changes at the same slot for all members. Each greeting names the
 * versions that its sender can run. That is not enough for a switch, because a member may be downgraded right after its
 * greeting. So a switch takes two rosters:
 *
 *     1. All members are in contact, and can run the version. A first roster names it as next_version.
 *     2. Each member that can run the version stores it in its metadata. From then on, a program that lacks the version
 *        refuses to open this metadata. Once the metadata is durable, the member's greetings say that it agrees.
 *     3. All members agree in the present epoch. The leader proposes a second roster, in which the version is in force.
 *
 * If a member cannot agree, or does not do so in time, the switch is cancelled: a roster drops next_version, and the members
 * take their agreement back. The cancelling roster and that of step 3 have the same epoch, so only one of them takes effect.
 *
 * A new cluster begins at version 1. Its commands wait until it is known that a quorum can run version 1. A founder's
 * program may no longer support that version. If the running founders that do support it are no quorum, the leader switches
 * to a later version without being asked. It does not wait for founders that have never started.
 */
#ifndef DECREE_MEMBER_SWITCHER_H
#define DECREE_MEMBER_SWITCHER_H

#include "peers.h"

struct switcher {
    const struct view *view;
    const struct peers *peers;
    /* These settings are copied from struct engine_versions. is_automatic is called
     * machine.switches_by_itself there. */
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
    /* The voters in contact that can run the version are no quorum, and at least one founder in
     * contact has dropped support for it. */
    SUPPORT_LACKING
};

enum version_support switcher_support(const struct switcher *switcher, uint32_t version);

/* Returns the versions of the machine that a member can run. Both numbers are 0 if this node does
 * not hear from the member. */
struct version_range switcher_range_of(const struct switcher *switcher, decree_node_id member);

/* While a new cluster waits for its first switch, returns a member that supports none of this
 * member's versions. Otherwise returns 0. */
decree_node_id switcher_stranger(const struct switcher *switcher);

/* Returns the version to which this node agrees to switch. The engine stores it as
 * metadata.agreed_version. */
uint32_t switcher_agreement(const struct switcher *switcher);

/* Returns true if this member should propose a roster (list of members) that begins, completes or
 * cancels a switch of the machine's version. `agrees` says that its own agreement to the switch is
 * on disk. */
bool switcher_next_step(struct switcher *switcher, bool leads, bool agrees,
                        struct switch_step *ret_step);

/* Returns the progress of a switch to this version, according to the roster and the greetings. */
struct engine_switch switcher_progress(const struct switcher *switcher, uint32_t version);

#endif
