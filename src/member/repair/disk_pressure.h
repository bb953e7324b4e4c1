/* SPDX-License-Identifier: MIT */
/* disk_pressure.h -- decides what a member does when its disk has no room for its peers' commands. It does no I/O.
 *
 * The peers may have larger disks. If the member took all their commands, it would have no room left for a checkpoint, and
 * could never free anything. A later deletion would not help, because the member must apply all writes before it first. So
 * the member takes up to three steps:
 *
 *  1. It pauses. It drops the commands for which it has no room, unless the other voters need its vote for a quorum.
 *  2. It asks its peers in turn for their state. The first piece of a state tells its size. The member takes a state that
 *     fits on the disk beside its own.
 *  3. If a peer's state fits only in place of its own, it gives up its own. The engine's owner deletes the machine's files,
 *     and starts the member again. The member then lacks its state as after damage, and takes a peer's.
 *
 * An acceptor votes only within its window of slots. So a member that has paused for more slots than that cannot vote until it has
 * caught up, even if it is needed. Nor can a lagging member whose votes have filled their memory (log_core_has_room()). Such a
 * member tells its peers so, and counts as failed.
 *
 * A lagging member also limits its votes for commands that it cannot apply yet, so that it keeps
 * enough disk space to catch up (disk_pressure_rejects_gaps()).
 *
 * SAFETY. To drop a message is always safe. Step 3 leaves journal and checkpoint alone, so the member keeps all its promises
 * and votes. But its state may include decided slots that no journal has any more. So step 3 needs a quorum of other voters.
 * Each of them must be able to vote. Each must also have shown, within the last seconds, that it has a whole state which
 * includes everything in the member's own.
 */
#ifndef DECREE_MEMBER_DISK_PRESSURE_H
#define DECREE_MEMBER_DISK_PRESSURE_H

#include <decree/paxos.h>

/* A member that has dropped its peers' commands for this long begins to ask them for their state. A
 * shorter pause is usual while a checkpoint frees room. This is also the time between two such
 * requests. */
#define DISK_PRESSURE_WAIT_NS UINT64_C(2000000000)

/* When a peer has shown that it has a whole state which includes this member's state, the member
 * relies on that proof for this long. */
#define DISK_PRESSURE_PROOF_NS UINT64_C(10000000000)

/* Even without room, the member accepts commands of up to DISK_PRESSURE_SMALL_BYTES, until they add
 * up to DISK_PRESSURE_GRACE_BYTES. They may be the deletions that make room. */
#define DISK_PRESSURE_SMALL_BYTES (UINT64_C(16) << 10)
#define DISK_PRESSURE_GRACE_BYTES (UINT64_C(1) << 20)

struct disk_room { /* the free disk space, as the owner has measured it */
    /* The peers' commands may take this many more bytes. */
    uint64_t command_bytes;
    uint64_t beside_bytes; /* A state transfer of this size fits beside the present state. */
    /* A whole state of this size fits if the present one is deleted first. */
    uint64_t instead_bytes;
    bool is_tight; /* Space is so short that checkpoints are written early, to free some. */
    bool is_stuck; /* The journal waits for space. */
    /* A peer's whole state of this size fits beside the present state. This may be more than
     * beside_bytes, because the present state will be replaced, and so needs no room for another
     * checkpoint. */
    uint64_t whole_bytes;
};

/* These are sets of peers, as bit masks. The member in seat n has bit n - 1. */
struct disk_pressure_peers {
    uint32_t able; /* the other voters that are heard, and can vote */
    /* These peers can send their state as a stream, and have applied more than this member. */
    uint32_t ahead;
    /* These peers can send their state as a stream, and have applied the same slots as this
     * member. */
    uint32_t level;
    /* The number of voters that are needed to elect a leader and to decide. */
    uint32_t quorum;
    bool is_needed; /* This member is a voter, and the `able` ones are not a quorum without it. */
};

enum disk_pressure_verdict { DISK_PRESSURE_TAKE = 1, DISK_PRESSURE_DECLINE, DISK_PRESSURE_GIVE_UP };

/* This struct begins as all zero. Until the free space is measured, all commands are accepted. */
struct disk_pressure {
    bool is_measured;
    struct disk_room room;
    uint64_t admitted_bytes; /* the total size of the commands accepted from peers */
    uint64_t limit_bytes;    /* the limit for admitted_bytes */
    uint64_t grace_bytes;    /* the bytes of small commands accepted beyond limit_bytes */

    bool is_paused;
    uint64_t paused_ns;
    /* The member accepts its peers' commands again when it has room for this many bytes. */
    uint64_t lacked_bytes;

    uint32_t asked_seat; /* the peer last asked for its state, as roster_seat() - 1 */
    uint64_t ask_ns;     /* the earliest time of the next request for a state */
    /* A transfer of only the changes does not fit, so the next request is for the whole state. */
    bool wants_whole;
    bool asks_whole; /* The last request was for the whole state. */
    /* Until this time, each peer counts as having a whole state that contains this member's. The
     * index is the seat minus 1. */
    uint64_t proved_until_ns[DECREE_MEMBERS_MAX];
    /* The member must delete its own state, to make room for a peer's. */
    bool gives_up;
};

/* Reports a new measurement of the free disk space. `admitted` is the value that
 * pressure->admitted_bytes had when the measurement began. */
void disk_pressure_on_room(struct disk_pressure *pressure, const struct disk_room *room,
                           uint64_t admitted, uint64_t now_ns);

/* This is the fast path for a peer's commands of this size. It returns true, and counts them, if
 * they fit and the member is not pausing. Otherwise call disk_pressure_admits(). */
bool disk_pressure_admits_at_once(struct disk_pressure *pressure, uint64_t bytes);

/* Decides about a peer's message with commands of this size. Returns false if it must be dropped
 * for lack of disk space. is_vote says that its commands are not decided yet. */
bool disk_pressure_admits(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                          uint64_t bytes, bool is_vote, uint64_t now_ns);

/* Returns true if the member lacks the room to vote in slots that come after a gap in its log. It
 * could not apply such a command before the gap is filled. Until then, each checkpoint would write
 * the vote to the journal again, and so take the room that filling the gap needs.
 *
 * voted_bytes is the size of the commands that the member has voted for, but not applied.
 * state_bytes is the size of the peer's state that it is receiving, or 0. */
bool disk_pressure_rejects_gaps(const struct disk_pressure *pressure, uint64_t voted_bytes,
                                uint64_t state_bytes);

/* Returns true if the member has dropped its peers' commands for DISK_PRESSURE_WAIT_NS, and the
 * cluster continues without it or a peer is ahead of it. */
bool disk_pressure_is_on(const struct disk_pressure *pressure,
                         const struct disk_pressure_peers *peers, uint64_t now_ns);

/* Returns true if the caller should now ask the peer in pressure->asked_seat for its state. If
 * asks_whole is set, it must ask for the whole state. */
bool disk_pressure_asks(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                        uint64_t now_ns);

/* Decides whether to accept a state transfer of this size that a peer has begun. `seat` is the
 * peer's seat minus 1. is_whole says that the transfer is a whole state which contains this
 * member's. */
enum disk_pressure_verdict disk_pressure_judge(struct disk_pressure *pressure,
                                               const struct disk_pressure_peers *peers,
                                               uint32_t seat, uint64_t bytes, bool is_whole,
                                               uint64_t now_ns);

/* Call this when the member has taken a peer's state. */
void disk_pressure_on_state(struct disk_pressure *pressure);

#endif
