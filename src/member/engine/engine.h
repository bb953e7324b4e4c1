/* SPDX-License-Identifier: MIT */
/* engine.h -- a member of the cluster without I/O of its own: it drives the core, the journal, the
 * transport and the state machine.
 *
 *     messages, proposals, reads, time                    engine_turn()
 *     -------------------------------->  core.step x N  --------------->  core.take
 *                                            ^                                |
 *                                            |     journal.append   <---------+  1. records
 *                                            |     transport.send, flush         2. messages
 *                                            |     machine.apply, done           3. decisions
 *                                            +---  journal.fetch                 4. fetches
 *                                          persisted, fetched
 *
 * An engine may have a second core (side_core.h). Its records go to the same journal, so one sync serves both.
 *
 * The engine has no thread, socket, clock or stdio. Its owner sets the time, passes everything in,
 * and calls engine_turn() when nothing more has arrived. The same calls with the same bytes have
 * the same effects. The libuv host (host.h) and the simulator use the same engine.
 *
 *     engine_open(&engine, &config);
 *     ... open the journal with engine_journal_sink(engine) ...
 *     ... if it has a checkpoint: engine_load() for its contents, engine_load_end() ...
 *     ... engine_restore() for each record ...
 *     ... open the transport with engine_transport_sink(engine) ...
 *     engine_set_now(engine, now);
 *     engine_start(engine, journal, transport);
 *     for (;;) {                                      // an iteration of the owner's loop
 *         engine_set_now(engine, now);
 *         ... everything that has arrived: sinks, engine_propose(), engine_read() ...
 *         engine_turn(engine);
 *         ... sleep until engine_wake_at(engine), or until something arrives ...
 *     }
 *     ... close transport and journal ...
 *     engine_close(engine);
 *
 * All calls come from one thread. The engine is still using the core's effects while it makes these
 * callbacks: apply, completions, on_decision, and the append, send, flush and fetch of the journal
 * or the transport. So these callbacks must not call the engine, except for the sink's persisted(),
 * engine_status() and the other functions that only return state.
 */
#ifndef DECREE_NODE_ENGINE_H
#define DECREE_NODE_ENGINE_H

#include <decree/node.h>

#include "engine_types.h"
#include "histogram.h"
#include "journal.h"
#include "machine.h"
#include "machine_exchange.h"
#include "pages.h"
#include "transport.h"
#include "write_admission.h"

struct engine;
struct engine_members_config;
struct side_config;

struct engine_hooks { /* each may be NULL */
    void *context;
    /* Called for every decision in order of slots, no-ops included, just before it is applied; also
     * while restoring. command is borrowed. In place of a wrapped command, it gets the bytes
     * for the machine, or a no-op. */
    void (*on_decision)(void *context, decree_slot slot, const struct decree_command *command);
    /* Called after the engine has handed a batch of messages to the transport, and of records to
     * the journal. It is called only if the same batch has no decision or read that completes a
     * request of this node. It must not call the engine. */
    void (*on_passed_on)(void *context);
    /* Called when the journal reports an I/O problem. */
    void (*on_trouble)(void *context, int system_errno, const char *what);
    /* A checkpoint with the state after this slot is durable. */
    void (*on_checkpoint)(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns);
    /* The state machine has refused to save its state for a minute, so the journal grows. */
    void (*on_checkpoint_refused)(void *context);
    /* Reports that this node and a peer have incompatible abilities, once for each peer. If the
     * problem keeps recurring, the report is repeated from time to time; see engine_warn(). */
    void (*on_difference)(void *context, enum engine_difference difference, decree_node_id peer);
    /* This node begins to receive a peer's checkpoint. */
    void (*on_transfer_begin)(void *context, decree_node_id from, uint64_t bytes);
    /* A peer's checkpoint with the state after this slot was loaded. If error is not 0, the
     * transfer has failed instead. */
    void (*on_transfer)(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                        int error);
};

struct engine_config {
    struct decree_config core;                   /* as for decree_paxos_open() */
    const struct side_config *side;              /* NULL: no side core */
    const struct engine_members_config *members; /* see engine_members.h; may be NULL */
    struct decree_machine machine;
    struct machine_exchange exchange;
    /* A machine on disk, which is used instead of `machine`; see engine_machine.h. */
    struct engine_disk disk;
    /* The versions of the machine, whether it is in memory or on disk. Versions can be used only if
     * the field `members` is set. */
    struct engine_versions versions;
    uint32_t sessions_max; /* as in decree_node_options */
    /* A machine that uses the time needs this. Without it, a member does not tell its peers its clock. */
    struct wall_clock wall;
    struct engine_hooks hooks;
    /* This limits the memory for votes that are not applied; see log_core_has_room(). 0 means no
     * limit. */
    uint64_t vote_bytes_max;
    uint64_t recovery_leap; /* applies if this start is a recovery; see member_repair.h */
    /* The core keeps only recent slots in memory; see paxos_keep_recent(). */
    bool keeps_recent;
    /* A leader announces each decision at once; see paxos_announce_promptly(). */
    bool announces_promptly;
    /* The peers busy-poll their sockets, so a message to them is cheap. All messages are then sent
     * before this member writes to its own journal. */
    bool peers_poll;
    /* The allocator for large tables, which is borrowed. NULL selects the C library. */
    const struct pages *pages;
};

struct engine_counters {
    uint64_t turns, takes;
    uint64_t messages_refused; /* messages dropped because the core was full */
    uint64_t records, decisions, proposals, reads, side_requests;
    uint64_t checkpoints, transfers; /* checkpoints written, and loaded from peers */
    /* Messages of the log, counted by type. */
    uint64_t sent[DECREE_MESSAGE_TYPES], received[DECREE_MESSAGE_TYPES];
    struct write_tally writes;
};

/* Allocates all memory of the core; config is copied. Errors: as
 * decree_paxos_open(). */
[[nodiscard]] int engine_open(struct engine **ret_engine, const struct engine_config *config);

/* Closes the engine. Open proposals and reads complete with LOST, in order. NULL is allowed. */
void engine_close(struct engine *engine);

/* Completes all open requests with LOST. Afterwards the owner may only read the state, and close. */
void engine_abandon(struct engine *engine);

/* These return the callbacks through which the journal and the transport report to the engine. They
 * live as long as the engine. */
const struct journal_sink *engine_journal_sink(struct engine *engine);
const struct transport_sink *engine_transport_sink(struct engine *engine);

/* Sets the time for all following calls. It must never go back. */
void engine_set_now(struct engine *engine, uint64_t now_ns);

/* Loads the contents of a checkpoint, in portions of any size. Errors: CORRUPT, NOMEM; VERSION: the
 * machine cannot load its state; or an error of the machine. */
[[nodiscard]] int engine_load(struct engine *engine, const uint8_t *data, size_t size);

/* Ends the loading of a checkpoint, after engine_load() has got all of it. The journal's records
 * then need not begin with the first slot. Errors: as engine_load(); INVALID: the checkpoint was
 * written with other limits of the core. */
[[nodiscard]] int engine_load_end(struct engine *engine);

/* Restores one record of the journal, oldest first, before engine_start(). Applies the decisions
 * that follow from it. record is borrowed. Errors: CORRUPT. */
[[nodiscard]] int engine_restore(struct engine *engine, const struct decree_record *record);

/* Call this after the last record. It returns true if the journal is cut, but has only records of
 * the side core. Each checkpoint appends the log's promise again, so such a journal is damaged, and
 * the engine must not start. */
bool engine_lacks_records(const struct engine *engine);

/* Begins to take part in the protocol, after all records are restored. Runs the first turn. journal
 * and transport are borrowed until engine_close(). */
void engine_start(struct engine *engine, struct journal *journal, struct transport *transport);

/* Proposes a command. The engine takes its own reference on value. A later turn calls done when the
 * command is applied here, with the result of apply; or with LOST. Errors, without a call of done:
 * FULL (call again after a turn), TOO_LARGE; for a machine that uses the time also NOMEM, and those of
 * engine_need_protocol(). */
[[nodiscard]] int engine_propose(struct engine *engine, struct decree_value *value,
                                 decree_done *done, void *argument);

/* Returns the reason why proposals have waited for a while, or WRITE_ADMITTED. */
enum write_reason engine_write_reason(const struct engine *engine);

/* Proposes a configuration from decree_members_encode(), see <decree/paxos.h>. It works like
 * engine_propose(), but the result is NULL whether or not the change took effect. Errors: also
 * INVALID, QUORUM. */
[[nodiscard]] int engine_configure(struct engine *engine, struct decree_value *value,
                                   decree_done *done, void *argument);

/* Returns the members, as decree_paxos_members() does. */
void engine_members(const struct engine *engine, struct decree_members *ret_members);

/* Begins a linearizable read. A later turn calls done when the state may be read, with result NULL;
 * or with LOST. Errors, without a call of done: FULL. */
[[nodiscard]] int engine_read(struct engine *engine, decree_done *done, void *argument);

/* Tries to become the leader at once, even if another node leads. Does nothing while the node
 * reaches no quorum or its journal does not keep up. */
void engine_campaign(struct engine *engine);

/* Asks a peer to take over as leader, which it does as in engine_campaign(). Does nothing unless
 * this node leads. There is no retry if the message is lost. */
void engine_hand_over(struct engine *engine, decree_node_id to);

/* Works like engine_hand_over(), for a leader that only wants to stop leading. The difference is
 * that the peer `to` may then pass the lead on to a member of higher rank (preference.h). */
void engine_resign(struct engine *engine, decree_node_id to);

/* Sends a few bytes to the owner of a peer's engine, outside of the log. They may be lost, delayed or
 * duplicated. Returns false if they were certainly not sent. `value` is borrowed. */
bool engine_tell(struct engine *engine, decree_node_id to, struct decree_value *value);

/* Sets the function that gets such bytes. It borrows them, and must not call the engine. */
typedef void engine_told(void *context, decree_node_id from, const struct decree_value *value);
void engine_listen(struct engine *engine, engine_told *told, void *context);

/* Does all work that is due: it appends records, sends messages and applies decisions. Returns
 * false if there was nothing to do. */
bool engine_turn(struct engine *engine);

/* Returns the latest time for the next engine_turn() if nothing arrives earlier, or UINT64_MAX if
 * there is no deadline. */
uint64_t engine_wake_at(const struct engine *engine);

/* Works like engine_wake_at(), but allows a short delay in recording how far the peers' journals
 * have come (rollback_check.h), because no request waits for that. Under a light load, the next
 * command then wakes the node first, which saves a wake-up. */
uint64_t engine_sleep_until(const struct engine *engine);

/* Returns the number of proposals, reads and requests to the side core that are not complete. */
uint32_t engine_open_count(const struct engine *engine);

/* Returns the total size of this node's proposals that are not complete. */
uint64_t engine_proposal_bytes(const struct engine *engine);

/* While is_on is set, the engine drops the commands that peers send, and requests no missing slots.
 * The peers send their commands again later. */
void engine_refuse_peers(struct engine *engine, bool is_on);

/* Returns the slot up to which this node has applied all decisions. */
decree_slot engine_applied(const struct engine *engine);

/* Returns the last slot that the machine's state contains. It may be ahead of engine_applied()
 * because the machine has loaded a later state, or behind because commands wait until the damaged
 * machine is repaired (backlog.h). */
decree_slot engine_machine_slot(const struct engine *engine);

/* Returns the member from which this node is receiving a checkpoint, or 0. *ret_received gets the
 * number of bytes that have arrived, and *ret_bytes the total size, which may be an estimate. */
decree_node_id engine_transfer_progress(const struct engine *engine, uint64_t *ret_received,
                                        uint64_t *ret_bytes);

/* Returns the approximate size of the side core's records that must stay in the journal after a
 * checkpoint. */
uint64_t engine_side_bytes(const struct engine *engine);

/* Returns the log's core, which only the engine may step. After a change of a core's timers, engine_wake_cores() makes the
 * next turn wake both cores. */
struct decree_paxos *engine_log_core(const struct engine *engine);
void engine_wake_cores(struct engine *engine);

void engine_status(const struct engine *engine, struct decree_status *ret_status);
void engine_counters(const struct engine *engine, struct engine_counters *ret_counters);

/* Returns the times between a heartbeat and a member's answer, in nanoseconds. The histogram is
 * borrowed until the engine closes. */
const struct histogram *engine_round_trips(const struct engine *engine, decree_node_id member);

#endif
