/* SPDX-License-Identifier: MIT */
/* part.h -- the interface between the engine and the parts of a member, such as the saver and the
 * reconfigurer. Parts read a shared view, and return effects.
 *
 *     engine --- a call; the view --->  part, with its own state
 *     engine <-------- effects --------
 *
 * A part changes its own struct, and steps the cores that it was given. It knows neither the engine nor the journal,
 * the transport or the owner's hooks. What it wants from these is an effect, and the engine carries out the effects
 * in their order when the call has returned. The pointers at the head of a part's struct are all its inputs.
 */
#ifndef DECREE_MEMBER_PART_H
#define DECREE_MEMBER_PART_H

#include <assert.h>

#include "machine_exchange.h"
#include "member_metadata.h"
#include "messages.h"

/* One call of a part of the member produces at most this many effects. That leaves room for a
 * greeting message to each peer. */
#define EFFECTS_MAX (4 * DECREE_MEMBERS_MAX)

/* The state of the whole member, as its parts see it. Only the engine writes it. */
struct view {
    decree_node_id self;
    uint64_t now_ns;
    uint64_t incarnation;
    bool is_started;
    /* The engine is still reading the cores' output, so no core may be given an event. */
    bool is_busy;
    bool is_writing; /* the journal is working on a checkpoint */
    bool can_load;   /* The member can load a peer's checkpoint. */
    /* The machine implements machine_exchange.h. */
    bool can_exchange;
    decree_slot applied;
    /* The machine was loaded with a state that has all slots up to this one. */
    decree_slot machine_slot;
    /* The machine lacks the commands from this slot on, because they wait for its repair
     * (backlog.h). It is 0 if the machine lacks none. */
    decree_slot held_slot;
    decree_lsn persisted; /* the last durable record, in the journal's numbers */
    decree_lsn awaited;   /* The journal was asked to sync up to this lsn. */
    /* This member and the members that it sends to, as a set of roster_seat_bit(). */
    uint32_t seats;
    struct version_range versions; /* the versions that this program's machine can run */
    /* This version of the machine is in force at the applied slot, or at machine_slot if that is
     * later. */
    uint32_t version;

    /* The following fields are all zero if the members cannot change. */
    bool has_roster;
    bool is_volatile, lacks_base; /* see engine_members.h */
    bool is_repairing;   /* The node has lost records, or is making a new cluster of itself. */
    bool lacks_founders; /* Not all founders have answered yet; see engine_founders.c. */
    bool took_effect;    /* The configuration that was decided last has taken effect. */
    enum engine_fate fate;
    uint64_t run, folder;
    uint64_t started_ns, heartbeat_ns, election_ns;
    uint64_t applied_epoch;
    struct membership configured; /* the members as the core knows them in applied_epoch */
    struct roster_contact contact;
    struct member_metadata metadata;
};

/* Returns false while the Paxos core must stay silent, because the node has not yet applied the
 * slot that added it, or has lost records. */
static inline bool view_takes_part(const struct view *view)
{
    return !view->is_repairing && view->configured.self != DECREE_MEMBERS_MAX;
}

/* Returns true if the machine has the state of the applied slot. */
static inline bool view_is_in_step(const struct view *view)
{
    return view->applied >= view->machine_slot && view->held_slot == 0;
}

/* Returns true if this member has proposed the command since its start. */
static inline bool view_has_proposed(const struct view *view, const struct decree_command *command)
{
    return view->is_started && command->origin == view->self &&
           command->incarnation == view->incarnation;
}

/* Returns true if the node `id` cannot begin with this slot, and needs a checkpoint, because it
 * lacks the restored state that the cluster began with. lacks_base is what that node reports of
 * itself. */
static inline bool view_needs_base(const struct view *view, decree_node_id id, bool lacks_base,
                                   decree_slot slot)
{
    return slot == 1 && (view->metadata.roster.flags & ROSTER_HAS_BASE) != 0 &&
           (lacks_base || roster_added_in(id) != 0);
}

enum effect_type {
    EFFECT_SEND = 1,
    EFFECT_EVENT,      /* reports an event to the owner */
    EFFECT_DIFFERENCE, /* reports an incompatible peer to the owner */
    EFFECT_END,        /* the node takes no further part */
    EFFECT_WRITE,      /* the next piece of a checkpoint goes to the journal */
    EFFECT_FINISH,     /* the journal completes the checkpoint */
    EFFECT_SAVE_REFUSED,
    EFFECT_TRANSFER_BEGINS,
    EFFECT_TRANSFER_ENDS
};

struct ending {
    enum engine_fate fate;
    decree_node_id peer; /* the peer that has revealed the reason, or 0 */
    /* For ENGINE_FATE_OUTDATED, this is the highest incarnation (number of a start) that the node
     * is known to have had. */
    uint64_t twin;
};

struct effect { /* an effect holds a reference on its value */
    enum effect_type type;
    union {
        struct peer_letter send;
        struct engine_event event;
        struct ending end;
        struct {
            enum engine_difference kind;
            decree_node_id peer;
        } difference;
        struct {
            struct decree_value *piece;
            bool is_first;
        } write;
        struct { /* the arguments of the journal's finish_checkpoint() */
            decree_lsn first_lsn;
            uint64_t again_bytes;
        } finish;
        struct { /* the arguments of the hook on_transfer() */
            decree_node_id from;
            decree_slot slot;
            uint64_t bytes;
            int error;
        } transfer;
    } u;
};

/* Requests of a part to the engine that need no data and no order. If several parts make the same
 * one, the engine carries it out once. */
enum want {
    /* The parts that depend on the roster get a turn before the next heartbeat. */
    WANT_TURN = 1 << 0,
    WANT_GREETINGS = 1 << 1, /* The next turn greets all peers. */
    WANT_PEERS = 1 << 2,     /* The next turn notifies the owner that the peers have changed. */
    WANT_SAVE = 1 << 3       /* The next turn stores struct member_metadata on disk. */
};

struct effects {
    uint32_t wants;
    uint32_t count, done;
    struct effect list[EFFECTS_MAX];
};

static inline void effects_add(struct effects *out, struct effect effect)
{
    assert(out->count < EFFECTS_MAX);
    out->list[out->count++] = effect;
}

static inline void effects_send(struct effects *out, struct peer_letter letter)
{
    effects_add(out, (struct effect){EFFECT_SEND, {.send = letter}});
}

/* Sends a message of a state transfer. Without memory it is lost, as any message may be. */
static inline void effects_send_stream(struct effects *out, decree_node_id to,
                                       const struct stream_message *message)
{
    struct decree_value *bytes = stream_encode(message);

    if (bytes != NULL)
        effects_send(out, letter_of(MEMBER_STREAM, to, bytes));
}

/* Returns when to call the machine again during a state transfer. `step` is the result of the
 * last call. After EXCHANGE_WAIT it is in a millisecond, and otherwise in the owner's next turn. */
static inline uint64_t stream_next_ns(const struct view *view, int step)
{
    return view->now_ns + (step == EXCHANGE_WAIT ? UINT64_C(1000000) : UINT64_C(1000));
}

static inline void effects_report(struct effects *out, enum engine_event_type type,
                                  decree_node_id peer, decree_slot slot)
{
    effects_add(
        out, (struct effect){EFFECT_EVENT, {.event = {.type = type, .peer = peer, .slot = slot}}});
}

static inline void effects_report_difference(struct effects *out, enum engine_difference kind,
                                             decree_node_id peer)
{
    effects_add(out, (struct effect){EFFECT_DIFFERENCE, {.difference = {kind, peer}}});
}

static inline void effects_end(struct effects *out, enum engine_fate fate, decree_node_id peer)
{
    effects_add(out, (struct effect){EFFECT_END, {.end = {.fate = fate, .peer = peer}}});
}

#endif
