/* SPDX-License-Identifier: MIT */
/* engine_inside.h -- struct engine, which owns the parts of a member (part.h), steps them, and carries out their
 * effects. Each file in this list calls only the files below it:
 *
 *     engine_open.c      opens, restores, starts and closes; returns state
 *     engine.c           messages, requests and turns of the cores
 *     engine_machine.c   a machine on disk
 *     engine_checkpoints.c   checkpoints, and the state that goes between members
 *     engine_room.c      a disk that has no room for the peers' commands
 *     engine_members.c   the roster, and the parts that depend on it
 *     engine_versions.c  the version of the machine
 *     engine_effects.c   carries out the effects of parts
 */
#ifndef DECREE_MEMBER_ENGINE_INSIDE_H
#define DECREE_MEMBER_ENGINE_INSIDE_H

#include "abilities.h"
#include "abstention.h"
#include "applier.h"
#include "arithmetic.h"
#include "compare.h"
#include "engine_members.h"
#include "follow.h"
#include "giver.h"
#include "holder.h"
#include "member_repair.h"
#include "preference.h"
#include "saver.h"
#include "scrubber.h"
#include "shortage.h"
#include "stall.h"
#include "steward.h"
#include "taker.h"
#include "transfer.h"

struct engine {
    struct journal *journal;
    struct transport *transport;
    struct decree_machine machine;
    struct machine_exchange exchange;
    struct engine_hooks hooks;
    struct journal_sink journal_sink;
    struct transport_sink transport_sink;
    struct engine_members_config config; /* its `standing` and `contact` are kept in the view */

    /* The journal's durable lsn, as of the last take. */
    decree_lsn persisted_seen;
    bool can_save; /* machine and journal support checkpoints */
    bool peers_poll;
    /* The owner waits for a switch or a save, so the engine is not idle; see engine_await(). */
    bool is_awaited;
    /* The engine drops the commands that peers send. */
    bool refuses_peers;
    /* A bit for the seat of each peer that has asked for the same slots before. */
    uint32_t asking_again;
    /* A bit for the seat of each peer whose last answer said that it cannot vote. */
    uint32_t not_voting;
    /* The number of the last request for a peer's whole state that was made for lack of disk
     * space. */
    uint64_t whole_request;
    /* The earliest time at which a recurring difference is reported again. */
    uint64_t warn_ns;
    /* The number of the last round of heartbeats, and when it was sent. */
    uint64_t round, round_sent_ns;
    struct {
        struct decree_ballot ballot;
        decree_slot decided;
    } told;              /* what the leader announced in its last p2a */
    uint64_t tail_bytes; /* the value last passed to the journal's keep_tail() */
    struct engine_counters counters;
    /* The owner's clock is ahead of the engine's by this much, because the engine was paused
     * (engine_rest.h). */
    uint64_t paused_ns;

    /* The deadline for the next turn of the parts that depend on the roster. */
    uint64_t tick_ns;
    /* The registers, the peers and the owner do not have the latest roster yet. */
    bool new_roster;
    /* The registers get no members until a peer has accepted this member's data folder. */
    bool registers_wait;
    /* This node has led since its start, before there was a roster. */
    bool has_led;
    /* The files that were set aside are kept, because the node had diverged and is being
     * repaired. */
    bool keeps_files;
    /* Once this record is durable, a restart also knows the applied roster. */
    decree_lsn applied_lsn;
    /* The doubt ends when this record is durable. It is 0 while that record is not known. */
    decree_lsn repaired_lsn;
    uint64_t moved_era;
    uint64_t losses_reported; /* the lost versions of registers that were reported */
    struct prng prng;

    struct log_core log;
    struct register_core registers;
    struct saver saver;
    struct loader loader;
    struct transfer transfer;
    struct abilities abilities;
    struct follow follow;
    struct scrubber scrubber;
    struct marks marks;
    struct view view;
    struct effects out;
    struct lsn_map lsns;
    struct peers peers;
    struct compare compare;
    struct steward steward;
    struct switcher switcher;
    struct versions versions;
    struct preference preference;
    struct stall stall;
    struct repair repair;
    struct giver giver;
    struct taker taker;
    struct holder holder;
    struct abstention abstention;
    struct shortage shortage;
    struct applier *applier; /* NULL: the machine is in memory */
    uint64_t room_ns;        /* the last time that the applier's queue had room */

    struct histogram round_trips[DECREE_MEMBERS_MAX];
    struct roster scratch;
};

static inline bool engine_is_silent(const struct engine *engine)
{
    return engine->view.fate != ENGINE_FATE_NONE || engine->view.standing.recovering;
}

/* Returns true if the peer, which may be NULL, may exchange protocol messages with this node.
 * Greetings and other notes (messages.h) always pass. */
static inline bool engine_works_with(const struct engine *engine, const struct peer *peer)
{
    return engine->marks.has_heard && peers_is_partner(&engine->peers, peer);
}

/* Returns true for messages that promise nothing and count in no quorum. They may pass even while
 * the node takes no part in the protocol. */
static inline bool engine_is_about_the_past(enum decree_message_type type)
{
    return type == DECREE_CATCH_UP || type == DECREE_DECISION || type == DECREE_CHECKPOINT ||
           type == DECREE_CHECKPOINT_ASK || type == DECREE_SURVEY || type == DECREE_SURVEY_ASK;
}

/* Returns true while a stream is to replace the machine's state, or the core has to follow it. */
static inline bool engine_takes_state(const struct engine *engine)
{
    return engine->taker.taking.state != TAKER_NONE &&
           engine->taker.taking.need != TAKER_NEEDS_PART;
}

/* Returns true while a peer's state is on its way, so that this node need not ask for slots. */
static inline bool engine_gets_state(const struct engine *engine)
{
    return transfer_is_moving(&engine->transfer) || taker_is_moving(&engine->taker);
}

/* Returns false while a restart would find the member without a state. */
static inline bool engine_has_state(const struct engine *engine)
{
    return engine->applier == NULL || applier_is_whole(engine->applier);
}

/* ---- engine.c ---- */

/* Fills in the sinks to which the journal and the transport report. */
void engine_connect_sinks(struct engine *engine);

/* Applies the decisions, and completes the proposals that were made here. */
void engine_apply(struct engine *engine, const struct decree_effects *effects);

/* ---- engine_machine.c ---- */

/* Opens the queue for a machine on disk, and the machine. Call this after members_open(). Errors:
 * NOMEM. */
int engine_open_applier(struct engine *engine, const struct engine_config *config);
void engine_turn_applier(struct engine *engine);

/* ---- engine_checkpoints.c ---- */

/* Asks another voter to lead, if this node does. */
void engine_leave_lead(struct engine *engine);

/* These run at the end of a take. Call the second only during a transfer, and the third only if the
 * machine can exchange its state. */
void engine_turn_saver(struct engine *engine);
void engine_turn_transfer(struct engine *engine);
void engine_turn_streams(struct engine *engine);

/* Call this before decisions are applied while a peer's state is being received. */
void engine_make_way(struct engine *engine);

/* These two are called while commands wait for a repair of the machine (holder.h). */
void engine_turn_holder(struct engine *engine);
uint64_t engine_holder_wake_at(const struct engine *engine);

/* The first is for a peer that lacks slots which the journal has dropped. The second is for a peer
 * that lacks the state before the first slot. */
void engine_offer_checkpoint(struct engine *engine, decree_node_id to);
void engine_offer_base(struct engine *engine, decree_node_id to);

/* The first handles a member's CHECKPOINT or CHECKPOINT_ASK. The other two belong to the journal's
 * sink. */
void engine_on_checkpoint_message(struct engine *engine, const struct decree_message *message);
void engine_on_checkpointed(void *context, uint64_t bytes, int error, const char *what);
void engine_on_checkpoint_read(void *context, decree_node_id to, const struct journal_piece *piece);

/* Makes the core continue after the loader's checkpoint. Errors: as decree_paxos_step(). */
int engine_follow_loader(struct engine *engine);

/* ---- engine_room.c ---- */

/* Returns true while this member drops its peers' commands, for lack of disk space. */
bool engine_is_paused(const struct engine *engine);

/* Returns false if the message, which has commands, must be dropped. */
bool engine_has_room_for(struct engine *engine, const struct decree_message *message);

/* Gives up a stream that has just begun, if its state does not fit the disk. */
void engine_judge_stream(struct engine *engine);

/* Asks for a peer's state in place of its commands. Call this once in each heartbeat, while the
 * member lacks disk space and receives no state. Returns true if a peer is ahead, so that only its
 * state can help. */
bool engine_ask_for_smaller_state(struct engine *engine);

/* ---- engine_members.c ---- */

/* Call the first after both cores are open, the second after the last record is restored, and the
 * third after the cores have started. */
void members_open(struct engine *engine, const struct engine_members_config *config);
int members_prepare(struct engine *engine, struct journal_members *ret_members);
void members_start(struct engine *engine);

/* Call the first when a configuration is decided, with or without effect, and the second when the
 * core has loaded a checkpoint. */
void members_on_configuration(struct engine *engine, const struct decree_value *command);
void members_on_load(struct engine *engine);

void members_on_note(struct engine *engine, const struct decree_message *message);
void members_on_heartbeat(struct engine *engine, const struct decree_message *heartbeat);

/* Ends the node if the log has commands from a start of it that its journal does not know
 * (marks.h). */
void members_check_twin(struct engine *engine);

/* Returns true if all members can read the sum of commands in a checkpoint. */
bool members_know_sums(struct engine *engine);

/* Runs at the end of a take. It has nothing to do before members_wake_at(), unless something is
 * awaited. */
void members_turn(struct engine *engine);

static inline uint64_t members_wake_at(const struct engine *engine)
{
    if (engine->view.fate != ENGINE_FATE_NONE)
        return UINT64_MAX;
    return (engine->out.wants & WANT_TURN) != 0 ? engine->view.now_ns
                                                : min_u64(engine->tick_ns, engine->marks.wake_ns);
}

static inline bool members_await(const struct engine *engine)
{
    const struct roster *roster = &engine->view.standing.roster;

    return engine->marks.is_waiting || engine->view.is_repairing ||
           (roster->flags & ROSTER_MOVING) != 0 ||
           (roster->identity == 0 && engine->view.has_roster && !engine->has_led);
}

/* ---- engine_versions.c ---- */

/* Call this before the first call of the machine. */
void engine_open_versions(struct engine *engine, const struct engine_config *config);

/* Switches the machine to this version, unless it has this one or a later one. The caller takes the
 * version from the roster that governs the next slot. */
void engine_on_version(struct engine *engine, uint32_t version);

/* Call this when the machine or the core has received the loader's state. */
void engine_on_loaded_version(struct engine *engine);

/* Returns false if the machine must get no further call, because of its version. A started node ends then. */
bool engine_check_versions(struct engine *engine);

/* Call this when the latest roster may have changed. The node agrees to that roster's next version,
 * or withdraws its agreement. */
void engine_follow_versions(struct engine *engine);

/* Warns if a new cluster cannot begin, because its founders have no version in common. */
void engine_warn_of_versions(struct engine *engine);

/* Returns true if this node's agreement to the next version is durable. */
bool engine_agrees(const struct engine *engine);

/* Returns true if the peer needs a state in place of the first slots, because it has dropped their version. */
bool engine_skips_versions(const struct engine *engine, const struct peer *peer);

/* ---- engine_effects.c ---- */

/* Call this after each call of a part that may have effects. */
void engine_carry_out(struct engine *engine);

/* Queues a message other than a note, unless its receiver must not get it. Returns true if it did. */
bool engine_send(struct engine *engine, const struct peer_message *message);

/* These carry out an effect (part.h) at once, without adding it to the list. */
void engine_send_now(struct engine *engine, struct packed packed);
void engine_report(struct engine *engine, enum engine_event_type type, decree_node_id peer,
                   decree_slot slot);
void engine_end(struct engine *engine, struct ending end);

/* Reports a difference that shows again with each request of a peer, but only from time to time. */
void engine_warn(struct engine *engine, enum engine_difference kind, decree_node_id peer);

/* The first encodes the standing for the journal, and returns no contents if memory runs out. The
 * second stores the standing if it has changed. */
struct journal_members engine_standing_to_keep(const struct engine *engine);
void engine_save_standing(struct engine *engine);

#endif
