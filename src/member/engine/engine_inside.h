/* SPDX-License-Identifier: MIT */
/* engine_inside.h -- defines struct engine, which owns the parts of a member (part.h), steps them, and carries
 * out their effects. Each file in this list calls only the files below it:
 *
 *     engine_open.c      opens, restores, starts and closes; returns state
 *     engine_receive.c   what the transport and the journal report
 *     engine.c           requests, and the turn
 *     engine_send.c      the messages of the cores
 *     engine_annex.c     wrapped commands, and the protocol that they need
 *     engine_machine.c   a machine on disk
 *     engine_checkpoints.c   checkpoints, and the state that goes between members
 *     engine_room.c      a disk that has no room for the peers' commands
 *     engine_members.c   the roster, and the parts that depend on it
 *     engine_replay.c    the notes of the machine's digest
 *     engine_versions.c  the version of the machine
 *     engine_clock.c     the time of the machine, and its wake-ups
 *     engine_effects.c   carries out the effects of parts
 */
#ifndef DECREE_MEMBER_ENGINE_INSIDE_H
#define DECREE_MEMBER_ENGINE_INSIDE_H

#include "abilities.h"
#include "applier.h"
#include "arithmetic.h"
#include "backlog.h"
#include "compare.h"
#include "disk_pressure.h"
#include "engine_members.h"
#include "follow.h"
#include "lsn_map.h"
#include "member_repair.h"
#include "preference.h"
#include "reconfigurer.h"
#include "saver.h"
#include "scrubber.h"
#include "stall.h"
#include "state_receiver.h"
#include "state_sender.h"
#include "timekeeper.h"
#include "vote_pause.h"

/* The round trips to one peer. Only one heartbeat is timed at once. */
struct round_trips {
    decree_node_id peer;
    bool was_late;           /* The last timed answer came after the next round had begun. */
    uint64_t round, sent_ns; /* the heartbeat that is being timed; round 0: none */
    struct histogram times;
};

struct founders_wait { /* see engine_founders.c */
    bool is_on;
    uint32_t reported; /* the seats that were last reported as missing */
    uint64_t report_ns;
    uint64_t yields_until_ns; /* see founders_yield() */
};

struct engine_clock {       /* see engine_clock.c; all times in ns are on the owner's clock */
    bool is_used;           /* The machine uses the time, */
    uint32_t first_version; /* from this version on. */
    bool is_due, is_proposing;
    bool proposes_for_switch, has_stamped_for_switch;
    /* What wake_at of a machine in memory has returned at the slot `polled`. */
    uint64_t wake_ms;
    decree_slot polled;
    uint64_t woken_for_ms, woken_ns; /* of the last wake-up */
    uint64_t alarm_ns, warn_ns;
    struct timekeeper keeper;
};

struct engine {
    struct journal *journal;
    struct transport *transport;
    struct decree_machine machine;
    struct machine_exchange exchange;
    engine_told *told_owner; /* see engine_listen() */
    void *told_context;
    struct engine_hooks hooks;
    struct journal_sink journal_sink;
    struct transport_sink transport_sink;
    struct engine_members_config config; /* its `metadata` and `contact` are kept in the view */

    /* The journal's last durable record, as of the last time that the cores' effects were taken. */
    decree_lsn persisted_seen;
    bool can_save; /* machine and journal support checkpoints */
    bool peers_poll;
    uint32_t sessions_max, decided_place;
    /* The program has called engine_await(), and waits for a switch of the machine's version or
     * for a checkpoint. engine_is_idle() returns false meanwhile. */
    bool is_awaited;
    /* The engine drops the commands that peers send. */
    bool refuses_peers;
    /* The peers that are repeating a request for decided slots, as a set of roster_seat_bit(). */
    uint32_t asking_again;
    /* The peers whose last answer said that they cannot vote, as a set of roster_seat_bit(). */
    uint32_t not_voting;
    /* Each peer counts as able to vote until this time, which is one election timeout after it last
     * said that it can. The index is the peer's seat minus 1. */
    uint64_t voting_until_ns[DECREE_MEMBERS_MAX];
    /* When the disk is full, this member may ask a peer for its whole state. This is the id of
     * the last such request. */
    uint64_t whole_request;
    /* engine_warn() reports nothing before this time. */
    uint64_t warn_ns;
    bool was_contradicted; /* compare_is_contradicted() after the last compare_turn() */
    /* The number of the last round of heartbeats. */
    uint64_t round;
    struct {
        struct decree_ballot ballot;
        decree_slot decided;
    } told; /* what the leader announced in its last p2a */
    /* How many bytes of old records the journal was last asked to keep, with keep_tail(). */
    uint64_t tail_bytes;
    struct engine_counters counters;
    /* The owner's clock is ahead of the engine's by this much, because the engine was paused
     * (engine_rest.h). */
    uint64_t paused_ns;

    /* The deadline for the next turn of the parts that depend on the roster. */
    uint64_t tick_ns;
    /* The roster has changed, and the engine has yet to pass it to the side core, the table of
     * peers and its owner. */
    bool new_roster;
    /* Since its start, this node has been the leader at some time before the cluster had a
     * roster. */
    bool has_led;
    uint64_t kept_term; /* the highest round of a leader that a restart would find */
    /* The node had diverged, and has been repaired since its start. The files that were set
     * aside for the repair must be kept. */
    bool keeps_files;
    /* When the journal is durable up to this lsn, the latest applied change of members survives a
     * restart. It is 0 until that sync is requested. */
    decree_lsn applied_lsn;
    /* The repair of this node is complete when the journal is durable up to this lsn. It is 0 while
     * the lsn is not known yet. */
    decree_lsn repaired_lsn;
    uint64_t moved_era;
    struct prng prng;

    struct log_core log;
    struct side_core *side; /* may be NULL */
    struct saver saver;
    struct export *export; /* see engine_export.h; NULL while there is none */
    uint64_t exports;      /* how many have begun */
    struct loader loader;
    struct annex annex;
    struct abilities abilities;
    struct follow follow;
    struct scrubber scrubber;
    struct rollback_check rollback_check;
    struct view view;
    struct effects out;
    struct lsn_map lsns;
    struct peers peers;
    struct compare compare;
    struct reconfigurer reconfigurer;
    struct switcher switcher;
    struct versions versions;
    struct replay_check replay;
    decree_slot restored_change; /* the last slot with a restored vote for a change of members */
    struct preference preference;
    struct stall stall;
    bool has_lost_file; /* The journal reports JOURNAL_FILE_LOST. */
    /* Between these times of that loss, the others have had a leader and all of this node's slots. */
    uint64_t spared_from_ns, spared_until_ns;
    struct founders_wait founders;
    struct repair repair;
    struct state_sender sender;
    struct state_receiver receiver;
    struct backlog backlog;
    struct vote_pause vote_pause;
    struct disk_pressure disk_pressure;
    struct applier *applier; /* NULL: the machine is in memory */
    uint64_t room_ns;        /* the last time that the applier's queue had room */

    struct round_trips round_trips[DECREE_MEMBERS_MAX]; /* the index is the seat minus 1 */
    struct histogram no_round_trips;                    /* stays empty */
    struct engine_clock clock;
    struct roster scratch;
};

static inline bool engine_is_silent(const struct engine *engine)
{
    return engine->view.fate != ENGINE_FATE_NONE || engine->view.metadata.recovering ||
           engine->has_lost_file;
}

/* Returns true if the peer, which may be NULL, may exchange protocol messages with this node.
 * Greetings and other notes (messages.h) always pass. */
static inline bool engine_works_with(const struct engine *engine, const struct peer *peer)
{
    return engine->rollback_check.has_heard && !engine->founders.is_on &&
           peers_is_partner(&engine->peers, peer);
}

/* Returns true for the log's messages that promise nothing and count in no quorum. Such messages may
 * be sent and received even while the node takes no part in the protocol. */
static inline bool engine_is_about_the_past(enum decree_message_type type)
{
    return type == DECREE_CATCH_UP || type == DECREE_DECISION;
}

/* Returns true while this node receives a peer's state, until the Paxos core has moved to that
 * state's slot. */
static inline bool engine_takes_state(const struct engine *engine)
{
    return engine->receiver.incoming.state != RECEIVER_NONE &&
           engine->receiver.incoming.need != RECEIVER_NEEDS_PART;
}

/* Returns true while a peer's state is on its way, so that this node need not ask for slots. */
static inline bool engine_gets_state(const struct engine *engine)
{
    return state_receiver_is_moving(&engine->receiver);
}

/* Returns false while a machine on disk has no state in its files that a restart could use. For a
 * machine in memory, it always returns true. */
static inline bool engine_has_state(const struct engine *engine)
{
    return engine->applier == NULL || applier_is_whole(engine->applier);
}

/* Returns true if the engine takes no command now. is_own says that the command comes from this
 * member's program, and not from a peer. */
static inline bool engine_refuses_commands(const struct engine *engine, bool is_own)
{
    return (engine->refuses_peers && !is_own) ||
           (engine->applier != NULL && !applier_has_room(engine->applier, is_own));
}

/* ---- engine_receive.c ---- */

/* Fills in the sinks to which the journal and the transport report. */
void engine_connect_sinks(struct engine *engine);

/* ---- engine.c ---- */

/* Applies the decisions, and completes the proposals that were made here. */
void engine_apply(struct engine *engine, const struct decree_effects *effects);

/* ---- engine_clock.c ---- */

void engine_open_clock(struct engine *engine, const struct engine_config *config);

/* engine_stamps() returns true if this member's commands need the time, and engine_stamp() then adds it. Errors: FULL until
 * the peers have answered. */
bool engine_stamps(const struct engine *engine);
[[nodiscard]] int engine_stamp(struct engine *engine, struct wrapper *wrapper);

/* Returns the time that the machine gets with the applied slot, or 0 if it gets none. */
uint64_t engine_machine_ms(const struct engine *engine);

/* Returns true while this member must not agree to the switch of the version that is under way. */
bool engine_delays_switch(const struct engine *engine);

struct clock_entry {
    uint32_t flags; /* of a wrapper; 0: nothing is to be proposed */
    decree_done *done;
};

/* Call these two only if clock.is_used. The caller proposes the entry, with the engine as the completion's argument, and
 * sets clock.is_proposing. engine_clock_due() returns when a turn is due, but at most wake_ns. */
struct clock_entry engine_turn_clock(struct engine *engine);
uint64_t engine_clock_due(const struct engine *engine, uint64_t wake_ns);

void engine_on_clock_message(struct engine *engine, const struct member_message *message);

/* ---- engine_send.c ---- */

/* Sends and flushes the messages of both cores. */
void engine_send_messages(struct engine *engine, const struct decree_effects *effects,
                          uint32_t side_count);

/* Returns true if this member would stall the cluster by taking the lead. A leader decides nothing
 * before it has all earlier slots, and it needs disk space for new commands. */
bool engine_cannot_lead(const struct engine *engine);

/* ---- engine_annex.c ---- */

/* Stops the machine, because a wrapped command could not be entered. */
void engine_fail_annex(struct engine *engine, int error);

/* Keeps the result of a machine in memory, if the command is a request. */
void engine_keep_answer(struct engine *engine, const struct unwrapped *unwrapped,
                        const void *result);

/* Completes a wrapped command of this node that the machine does not get. */
void engine_answer(struct engine *engine, const struct decree_pvalue *decision,
                   const struct unwrapped *unwrapped);

/* ---- engine_machine.c ---- */

/* Opens a machine on disk, and the queue of its commands. Call this after members_open(). Errors:
 * NOMEM. */
[[nodiscard]] int engine_open_applier(struct engine *engine, const struct engine_config *config);
void engine_turn_applier(struct engine *engine);

/* ---- engine_checkpoints.c ---- */

/* If this node is the leader, it asks another voter to take over. */
void engine_leave_lead(struct engine *engine);

/* These advance checkpoints and state transfers, after the cores' effects are carried out. */
void engine_turn_saver(struct engine *engine);
void engine_turn_streams(struct engine *engine);

/* Finishes or abandons the receipt of a peer's state, if new commands would conflict with it; see
 * state_receiver_make_way(). Call this before decisions are applied. */
void engine_make_way(struct engine *engine);

/* These two are called while commands wait for a repair of the machine (backlog.h). */
void engine_turn_backlog(struct engine *engine);
uint64_t engine_backlog_wake_at(const struct engine *engine);

/* These offer this node's state to a peer. engine_offer_checkpoint() is for a peer that lacks slots
 * which the journal has dropped. engine_offer_base() is for one that lacks the restored state with
 * which the cluster began. */
void engine_offer_checkpoint(struct engine *engine, decree_node_id to);
void engine_offer_base(struct engine *engine, decree_node_id to);

/* These are in engine_export.c. The first ends the export, if there is one: call it before the machine's state is
 * replaced or converted. The second drops an export that is idle, and returns true if one reads a machine in memory. */
void engine_drop_export(struct engine *engine);
bool engine_export_holds_machine(struct engine *engine);

/* Offers this node's state to lagging peers, if no peer objects to it any more. */
void engine_end_withholding(struct engine *engine);

/* engine_on_checkpoint_message() handles a peer's message of a state transfer. The other two are
 * callbacks of the journal. */
void engine_on_checkpoint_message(struct engine *engine, const struct member_message *message);
void engine_on_checkpointed(void *context, uint64_t bytes, int error, const char *what);
void engine_on_checkpoint_read(void *context, decree_node_id to, const struct journal_piece *piece);

/* Makes the Paxos core continue after the slot of the checkpoint that was just loaded. Errors: as
 * decree_paxos_step(). */
[[nodiscard]] int engine_follow_loader(struct engine *engine);

/* ---- engine_room.c ---- */

/* Returns true while this member drops its peers' commands, for lack of disk space. */
bool engine_is_paused(const struct engine *engine);

/* Returns true if a lack of disk space has made this member lag by its whole window, the range of
 * slots in which an acceptor may vote. It then cannot vote for a new slot, even if the others need
 * it. While unapplied votes fill their memory limit, the window shrinks to one slot. */
bool engine_is_left_behind(const struct engine *engine);

/* Returns true if this member leads but lags, and its votes for new commands would take the disk
 * space that it needs to catch up. */
bool engine_rejects_proposals(const struct engine *engine);

/* Returns false if a message with commands must be dropped, for lack of disk space. */
bool engine_has_room_for(struct engine *engine, const struct decree_message *message);

/* Abandons the receipt of a peer's state that has just begun, if that state would not fit on the
 * disk. */
void engine_judge_stream(struct engine *engine);

/* Asks a peer for its state, for a member that has no disk space for the peers' commands. Call
 * this once in each heartbeat while that lasts, unless a state is being received. Returns true
 * if some peer is ahead of this member, which then can catch up only by a peer's state. */
bool engine_ask_for_smaller_state(struct engine *engine);

/* ---- engine_members.c ---- */

/* Call members_open() after both cores are open, members_prepare() after the last record is
 * restored, and members_start() after the cores have started. */
void members_open(struct engine *engine, const struct engine_members_config *config);
[[nodiscard]] int members_prepare(struct engine *engine, struct journal_members *ret_members);
void members_start(struct engine *engine);

/* Call members_on_configuration() when a configuration is decided, whether or not it takes effect.
 * Call members_on_load() when the core has loaded a checkpoint. */
void members_on_configuration(struct engine *engine, const struct decree_value *command);
void members_on_load(struct engine *engine);

void members_on_note(struct engine *engine, const struct member_message *note);

/* Ends the node if its data directory is an old copy. That shows when the log has commands from a
 * start of this node that its journal does not know (rollback_check.h). */
void members_check_twin(struct engine *engine);

/* Stores the round of a new leader. Call it before the votes for that leader are appended. */
void members_keep_term(struct engine *engine);

/* Returns true if all members have greeted this one at some time. Until then its checkpoints have
 * their first form (loader.h), because it may be alone among peers whose release it refuses. */
bool members_have_met(struct engine *engine);

/* Advances the parts that depend on the roster, after the cores' effects are carried out. It has
 * nothing to do before members_wake_at(), unless one of them waits for something. */
void members_turn(struct engine *engine);

/* Returns when members_turn() must run next. marks_ns is the deadline for rollback_check_turn(). */
static inline uint64_t members_due_at(const struct engine *engine, uint64_t marks_ns)
{
    if (engine->view.fate != ENGINE_FATE_NONE)
        return UINT64_MAX;
    return (engine->out.wants & WANT_TURN) != 0 ? engine->view.now_ns
                                                : min_u64(engine->tick_ns, marks_ns);
}

static inline uint64_t members_wake_at(const struct engine *engine)
{
    return members_due_at(engine, engine->rollback_check.wake_ns);
}

static inline bool members_await(const struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;

    return engine->rollback_check.is_waiting || engine->view.is_repairing ||
           (roster->flags & ROSTER_MOVING) != 0 ||
           (roster->identity == 0 && engine->view.has_roster && !engine->has_led);
}

/* ---- engine_founders.c ---- */

/* Spares this founder the wait, also in later starts. Call this before members_prepare(). */
void founders_waive(struct engine *engine);
void founders_start(struct engine *engine);

/* Returns true if this node has just founded a cluster alone, and the greeting shows that there is an
 * earlier one. The node then ends, and its data directory stays refused. */
bool founders_yield(struct engine *engine, const struct greeting *greeting);

/* Takes a message for another id. The node yields if that is a greeting whose roster gives the id its name. */
void founders_overhear(struct engine *engine, const struct peer_message *message);

/* Call this in each turn while founders.is_on. */
void founders_turn(struct engine *engine);

/* ---- engine_replay.c ---- */

/* Checks a machine in memory, if it has reached a note. Returns false if this has stopped it. */
bool engine_check_replay(struct engine *engine);

/* Stops the machine if its state at the applied slot contradicts a note or a majority. */
void engine_check_slot(struct engine *engine);

/* Call both for each restored record. The second returns true if the decisions so far should not be
 * applied yet, because a later note may spare a digest. */
void engine_restore_note(struct engine *engine, const struct decree_record *record);
bool engine_reads_ahead(struct engine *engine, const struct decree_record *record);

/* Returns true while no checkpoint may replace the journal, because the replay is not checked. */
bool engine_awaits_digest(const struct engine *engine);

/* The id of the read in the stage PROOF_READS, and its completion. */
#define PROOF_READ (ROLLBACK_CHECK_READ - 1)
void engine_on_proof_read(struct engine *engine);

/* Returns true if a new proposal or read must wait; see MISSED SLOTS in replay_check.h. */
bool engine_defers_request(struct engine *engine);

/* Continues the comparison of the slots that this node missed before its start. Then it notes the
 * machine's digest in the journal, if that is due. */
void engine_turn_replay(struct engine *engine);

/* ---- engine_versions.c ---- */

/* Sets up the handling of the machine's versions. Call this before the first call of the
 * machine. */
void engine_open_versions(struct engine *engine, const struct engine_config *config);

/* Switches the machine to this version, unless it has this one or a later one. The caller takes the
 * version from the roster that governs the next slot. */
void engine_on_version(struct engine *engine, uint32_t version);

/* Takes over the machine's version from a checkpoint. Call this when the machine or the core has
 * loaded it. */
void engine_on_loaded_version(struct engine *engine);

/* Returns false if the machine must not be called any more, after an error with its version. If the
 * node has started, this also ends the node. */
bool engine_check_versions(struct engine *engine);

/* Call this when the latest roster may have changed. If that roster asks for a switch to another
 * version of the machine (switcher.h), the node agrees if it can run that version. Otherwise it
 * withdraws any earlier agreement. */
void engine_follow_versions(struct engine *engine);

/* Warns if a new cluster cannot begin, because its founders have no version in common. */
void engine_warn_of_versions(struct engine *engine);

/* Returns true if this node has durably agreed to switch its state machine to the version
 * roster.next_version. */
bool engine_agrees(const struct engine *engine);

/* Returns true if the peer needs a saved state in place of the first slots, because its program no
 * longer supports the machine's version in those slots. */
bool engine_skips_versions(const struct engine *engine, const struct peer *peer);

/* ---- engine_effects.c ---- */

/* Carries out the effects that the parts have added to engine->out. Call this after each call of a
 * part that may add some. */
void engine_carry_out(struct engine *engine);

/* Returns true if the message names its sender's run, because only one run of a member may give it
 * (succession.h). Greetings and samples have the run in their values. */
bool stamp_names_run_in(const struct peer_message *message);

/* Queues a message of the protocols, unless its receiver must not get it. Returns true if it was
 * queued. Greetings and other notes (messages.h) do not use this. */
bool engine_send(struct engine *engine, struct peer_message *message);

/* These carry out an effect (part.h) at once, without adding it to the list. */
void engine_send_now(struct engine *engine, struct peer_letter letter);
void engine_report(struct engine *engine, enum engine_event_type type, decree_node_id peer,
                   decree_slot slot);
void engine_end(struct engine *engine, struct ending end);

/* Reports an incompatibility with a peer to the owner. It may recur with each request of that peer,
 * so the reports are rate-limited. */
void engine_warn(struct engine *engine, enum engine_difference kind, decree_node_id peer);

/* engine_metadata_to_keep() encodes this node's id, roster and repair flags (struct
 * member_metadata) for the journal, and returns no contents if memory runs out.
 * engine_save_metadata() stores them if they have changed. */
struct journal_members engine_metadata_to_keep(const struct engine *engine);
void engine_save_metadata(struct engine *engine);
bool engine_has_kept_metadata(const struct engine *engine);

#endif
