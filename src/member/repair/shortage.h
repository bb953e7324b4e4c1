/* SPDX-License-Identifier: MIT */
/* shortage.h -- decides what a member does when its disk has no room for its peers' commands. It is pure.
 *
 * The peers may have larger disks. If the member took all their commands, it would have no room left for a checkpoint, and could
 * never free anything. It could not reach a later deletion either, because all the writes before it come first. So the member:
 *
 *  1. pauses. It drops the commands for which it has no room, unless the other voters need its vote for a quorum.
 *  2. asks its peers in turn for their state, and learns its size from the first piece. It takes a state that fits beside its own.
 *  3. gives up its own state, if a peer's state fits only in the place of it. Its owner deletes the machine's files, and starts
 *     it again. It then lacks its state as after damage, and takes a peer's.
 *
 * SAFETY. To drop a message is always safe. Step 3 leaves journal and checkpoint alone, so the member keeps all its promises and
 * votes. But its state may stand for decided slots that no journal has any more. So voters that are a quorum without it must each
 * have shown a whole state that contains its own, within the last seconds, and they must be able to vote.
 */
#ifndef DECREE_MEMBER_SHORTAGE_H
#define DECREE_MEMBER_SHORTAGE_H

#include <decree/paxos.h>

/* A shorter pause is usual while a checkpoint frees room. This is also the time between two questions for a state. */
#define SHORTAGE_WAIT_NS UINT64_C(2000000000)

/* A peer's state counts as proved for so long after the peer has shown it. */
#define SHORTAGE_PROOF_NS UINT64_C(10000000000)

/* Commands up to the first size may take the second in all, although there is no room. They may be the deletions that make some. */
#define SHORTAGE_SMALL_BYTES (UINT64_C(16) << 10)
#define SHORTAGE_GRACE_BYTES (UINT64_C(1) << 20)

struct shortage_room {      /* as the owner has measured it, in bytes */
    uint64_t command_bytes; /* The peers' commands may take so much more. */
    uint64_t beside_bytes;  /* A stream of this size fits beside the present state. */
    uint64_t instead_bytes; /* A whole state of this size fits in the place of it. */
    bool is_tight;          /* Checkpoints come early, to free room. */
    bool is_stuck;          /* The journal waits for space. */
};

/* The sets have a bit for the index of each seat, which is the seat less 1. */
struct shortage_peers {
    uint32_t able;   /* the other voters that are heard, and can vote */
    uint32_t ahead;  /* the peers that can give a stream, and have applied more than this member */
    uint32_t level;  /* those that have applied as much */
    uint32_t quorum; /* so many voters can elect a leader and decide */
    bool is_needed;  /* This member is a voter, and the able ones are no quorum. */
};

enum shortage_verdict { SHORTAGE_TAKE = 1, SHORTAGE_DECLINE, SHORTAGE_GIVE_UP };

struct shortage { /* begins as all zero, and then bounds nothing */
    bool is_measured;
    struct shortage_room room;
    uint64_t admitted_bytes; /* of all commands of peers */
    uint64_t limit_bytes;    /* for that number */
    uint64_t grace_bytes;    /* that small commands have taken beyond the limit */

    bool is_paused;
    uint64_t paused_ns;
    uint64_t lacked_bytes; /* The pause ends when there is room for so many. */

    uint32_t asked_seat; /* the index of the peer that was asked last */
    uint64_t ask_ns;     /* the earliest time of the next question */
    bool
        wants_whole; /* The changes alone do not fit, so the next question is for the whole state. */
    bool asks_whole;                              /* The last question was for the whole state. */
    uint64_t proved_until_ns[DECREE_MEMBERS_MAX]; /* by seat */
    bool gives_up;                                /* step 3 is due */
};

/* The measurement began when shortage->admitted_bytes had the value `admitted`. */
void shortage_on_room(struct shortage *shortage, const struct shortage_room *room,
                      uint64_t admitted, uint64_t now_ns);

/* Returns true, and counts the commands, if there is room for them and no pause. Otherwise shortage_admits() decides. */
bool shortage_admits_at_once(struct shortage *shortage, uint64_t bytes);

/* Returns false if the message must be dropped. is_vote: its commands are not decided yet. */
bool shortage_admits(struct shortage *shortage, const struct shortage_peers *peers, uint64_t bytes,
                     bool is_vote, uint64_t now_ns);

/* Returns true if the member should not vote in a slot behind a gap in its log. It could not apply such a command, so each
 * checkpoint would write the vote again. */
bool shortage_shuns_gaps(const struct shortage *shortage, const struct shortage_peers *peers);

/* Returns true if the pause lasts, and the cluster goes on without this member. */
bool shortage_is_on(const struct shortage *shortage, const struct shortage_peers *peers,
                    uint64_t now_ns);

/* Returns true if the peer in shortage->asked_seat is to be asked for its state now; for all of it if asks_whole is set. */
bool shortage_asks(struct shortage *shortage, const struct shortage_peers *peers, uint64_t now_ns);

/* The peer with this seat's index has begun a stream of this size. is_whole: it is a whole state that contains this member's. */
enum shortage_verdict shortage_judge(struct shortage *shortage, const struct shortage_peers *peers,
                                     uint32_t seat, uint64_t bytes, bool is_whole, uint64_t now_ns);

/* The member has taken a peer's state. */
void shortage_on_state(struct shortage *shortage);

#endif
