/* SPDX-License-Identifier: MIT */
/* machine_exchange.h -- the interface to a state machine that has files of its own, and sends its state to peers as a stream.
 *
 * The checkpoint of such a machine is called local: it only names these files, so no peer can load it. A member that is
 * behind gets the state as a stream instead, which the peer's machine makes on demand.
 *
 *     receiver                                     sender
 *     take_begin: a hint, "I have this" ---------> give_begin, after its last applied slot
 *     take_next ... <----------------------------- give_next ...
 *     take_finish ..., take_switch ..., take_end   give_end
 *     local_begin, save_next ..., save_end
 *     on_checkpoint: the checkpoint has its name
 *
 * The engine checks each piece, and delivers each byte once and in order. Neither side stores the stream.
 *
 * CRASHES. The received state becomes durable in one step, when the receiver's new checkpoint gets
 * its final name. After an earlier crash, the member loads its previous checkpoint. So the machine
 * must keep the files of the previous checkpoint until on_checkpoint(). It must also keep the files
 * of a failed checkpoint until then, because that checkpoint may have got its final name despite
 * the error. At a start, the machine deletes the remains of an unfinished stream.
 *
 * Alternatively, a machine may replace its files in take_switch(), in one durable step that also stores the slot. At its
 * next start, it then ignores the older checkpoint, and reports that slot to the engine (machine_slot in
 * engine_members.h). The engine skips the commands up to that slot. If it catches up from a peer that is not beyond that
 * slot, it fetches only the state of the Paxos core.
 *
 * All functions are called on the machine's thread, and should return within a millisecond. Only an engine with a roster
 * uses them.
 */
#ifndef DECREE_PORT_MACHINE_EXCHANGE_H
#define DECREE_PORT_MACHINE_EXCHANGE_H

#include <decree/node.h>

#define EXCHANGE_HINT_BYTES_MAX 4096u
#define EXCHANGE_ROOM_BYTES_MIN (64u << 10)
#define EXCHANGE_PREFETCH_MAX 32u

/* The result of a step. A function may also return an error, which is negative and ends the
 * stream. */
enum exchange_step {
    EXCHANGE_DONE = 0,
    EXCHANGE_MORE, /* call again in the next turn */
    EXCHANGE_WAIT  /* call again in a millisecond, because another thread is at work */
};

/* A machine that implements repair_part_begin may return this from apply. It means that the machine
 * is damaged, and has not applied the command. The engine retries the command from time to time,
 * and queues the later commands meanwhile (backlog.h). */
#define EXCHANGE_HELD ((void *)1)

/* A hint tells the sender what the receiver has already. Only the machine interprets it. A size of
 * 0 asks for the whole state. */
struct exchange_hint {
    size_t size;
    uint8_t bytes[EXCHANGE_HINT_BYTES_MAX];
};

/* The machine's callbacks for sending and receiving its state. If this struct is all zeros, peers
 * receive the machine's checkpoint files instead of a stream. */
struct machine_exchange {
    void *context; /* If this is NULL, the context of the struct decree_machine is used. */

    /* Announces the commands that will probably be applied next, so that the machine can prefetch
     * the memory that they will read. count is at most EXCHANGE_PREFETCH_MAX. May be NULL. */
    void (*prefetch)(void *context, const struct decree_value *const *commands, uint32_t count);

    /* Returns the command that the machine applies in the slot in which a recovery has begun a new
     * cluster, with one reference. `leap` is that of the recovery (member_repair.h), and is not 0.
     * This function may be NULL, and must not return NULL. */
    struct decree_value *(*recovery_command)(uint64_t leap);

    /* ---- checkpoints ---- */

    /* Works like save_begin, but begins a local checkpoint. The engine continues with the
     * machine's usual save_next and save_end. save_next must return 0 only when all files that
     * the checkpoint names are durable. The machine's load functions must accept both local and
     * ordinary checkpoints.
     *
     * While some member cannot receive a stream, such as one of an earlier release, the engine
     * calls save_begin instead. If save_begin is NULL, all checkpoints are local. Such a member
     * then cannot catch up once its peers have deleted the records that it needs.
     */
    void *(*local_begin)(void *context);
    /* Tells the machine that the latest checkpoint is durable under its final name, so the files of
     * earlier states can be deleted. The latest checkpoint holds the state that the machine has
     * last saved, or last loaded from a peer. May be NULL. */
    void (*on_checkpoint)(void *context);
    /* Returns true if a local checkpoint is due although the journal is short, because it would free files. Called in most
     * turns. May be NULL. */
    bool (*wants_checkpoint)(void *context);

    /* ---- the sender; it may have a stream for each peer, and a checkpoint under way ---- */

    /* Begins to send the state as it is now. Commands that are applied later must not change the
     * stream. `hint` comes from the receiver, and may contain any bytes. Returns a handle for the
     * other give functions, or NULL if it cannot begin now; the receiver then asks again. */
    void *(*give_begin)(void *context, const struct exchange_hint *hint);
    /* Writes the next bytes, perhaps none. size is at least EXCHANGE_ROOM_BYTES_MIN. Returns an
     * enum exchange_step; DONE comes with or after the last bytes. */
    int (*give_next)(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size);
    /* Returns the approximate size of the whole stream, or 0 if that is not known yet. The
     * engine uses it to report progress. The sender also keeps that many bytes of its journal,
     * from which the receiver can catch up afterwards. */
    uint64_t (*give_size)(void *context, void *give);
    /* Frees the handle from give_begin, whether or not the stream is complete. */
    void (*give_end)(void *context, void *give);

    /* ---- the receiver; it has one stream, and gets no command from take_begin to take_end ---- */

    /* Begins to receive a state. It fills `hint`, which is empty at first, with a description of
     * what this machine already has. If wants_all is set, the last stream was refused, and the
     * hint must ask for the whole state. Returns a handle for the other take functions, or NULL
     * if it cannot begin now. */
    void *(*take_begin)(void *context, bool wants_all, struct exchange_hint *hint);
    /* Passes the machine an unapplied command, which this member will drop when it switches to the
     * new state. The command may hold the last good copy of data that are damaged in the stream.
     * The command may be undecided. All these calls come before the first take_next, and the bytes
     * are valid until take_end. Returns false when out of memory. May be NULL. */
    bool (*take_spare)(void *context, void *take, const uint8_t *command, size_t size);
    /* Consumes some of the next bytes, and sets ret_taken to their number. Returns an enum
     * exchange_step. MORE and DONE mean the same here: the engine calls again with the remaining
     * bytes. WAIT slows the sender down. The present state stays as it is. */
    int (*take_next)(void *context, void *take, const uint8_t *data, size_t size,
                     size_t *ret_taken);
    /* Checks and completes the new state, after all bytes are taken. It is called until it returns
     * DONE. */
    int (*take_finish)(void *context, void *take);
    /* Switches to the new state, which has all commands up to `slot`. The engine calls it until
     * it returns DONE, and stops earlier only if the engine closes. While a command waits to be
     * applied, the calls follow each other without pauses. Readers see the old state until DONE.
     * After an error, the old state stays. */
    int (*take_switch)(void *context, void *take, decree_slot slot);
    /* Frees the handle from take_begin. The new state is dropped unless take_switch has returned
     * DONE. */
    void (*take_end)(void *context, void *take);

    /* ---- a machine that has lost something; these are called once in a heartbeat, and may be NULL ---- */

    /* Returns true while the machine has damage, so that it may be unable to send its state to a
     * peer (vote_pause.h). */
    bool (*is_damaged)(void *context);
    /* Returns true while the machine needs a whole state from a peer, although the log has no
     * gap. The engine then asks the peers in turn for a state at its own applied slot or later.
     * Applying a new command aborts that stream. That does not happen while commands are held
     * back by EXCHANGE_HELD. */
    bool (*lacks_state)(void *context);
    /* Begins to repair a damaged part of the state, and describes that part in `hint`. Returns a
     * handle like that of take_begin, or NULL if the machine needs no repair.
     *
     * The engine asks the peers in turn for a stream of that part, and keeps applying commands
     * meanwhile. It calls take_next, take_finish and take_end as usual, but not take_switch.
     * When take_finish has returned DONE, it calls repair_part_begin again at once.
     */
    void *(*repair_part_begin)(void *context, struct exchange_hint *hint);
};

#endif
