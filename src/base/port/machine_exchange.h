/* SPDX-License-Identifier: MIT */
/* machine_exchange.h -- the interface to a state machine that has files of its own, and sends its state to peers as a stream.
 *
 * The checkpoint of such a machine is local: it only names these files, so no peer can load it. A member that is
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
 * CRASHES. The name of the receiver's own checkpoint is the one durable step. Before it, a start loads the checkpoint
 * before, so a machine keeps the files of that one until on_checkpoint(). A checkpoint that has failed may have its
 * name all the same, so its files stay until then too. A start deletes what a stream has left.
 *
 * A machine may instead replace its files in take_switch(), in one durable step that includes the slot. Its next start
 * then tells the engine this slot (machine_slot in engine_members.h), and ignores the older checkpoint. The engine
 * applies no command up to that slot, and needs only the core's part from a peer that is not further.
 *
 * All functions are called on the machine's thread, and should return within a millisecond. Only an engine with a roster uses them.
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

/* A machine with mend_begin may return this from apply. It means that the machine is damaged, and
 * has not applied the command. The engine offers the same command again from time to time, and
 * keeps the later ones (holder.h). */
#define EXCHANGE_HELD ((void *)1)

/* A hint tells the sender what the receiver has already. Only the machine interprets it. A size of
 * 0 asks for the whole state. */
struct exchange_hint {
    size_t size;
    uint8_t bytes[EXCHANGE_HINT_BYTES_MAX];
};

/* If this struct is all zeros, peers receive the machine's checkpoints as they are. */
struct machine_exchange {
    void *context; /* If this is NULL, the context of the struct decree_machine is used. */

    /* These commands will probably be applied next, so the machine may prefetch the memory that they will read. count
     * is at most EXCHANGE_PREFETCH_MAX. May be NULL. */
    void (*prefetch)(void *context, const struct decree_value *const *commands, uint32_t count);

    /* ---- checkpoints ---- */

    /* Works like save_begin, but begins a local checkpoint. The machine's save_next and save_end follow, and its
     * load_begin takes both kinds. save_next returns 0 only when all files that it names are durable.
     *
     * The engine calls save_begin instead while a member lacks this port, as earlier releases do. If save_begin is
     * NULL, all checkpoints are local, and such a member cannot catch up once the journals have been cut. */
    void *(*local_begin)(void *context);
    /* Notifies the machine that the state which was saved last, or loaded last from a peer's
     * checkpoint, is durable under its final name. No start needs the files of earlier states. May
     * be NULL. */
    void (*on_checkpoint)(void *context);
    /* Returns true if a local checkpoint is due although the journal is short, because it would free files. Called in most
     * turns. May be NULL. */
    bool (*wants_checkpoint)(void *context);

    /* ---- the sender; it may have a stream for each peer, and a checkpoint under way ---- */

    /* Begins a stream of the state as it is now, for a receiver with this hint, which may be any
     * bytes. Later commands must not show in it. Returns a pointer for the next calls, or NULL if
     * it cannot begin now; the receiver then asks again. */
    void *(*give_begin)(void *context, const struct exchange_hint *hint);
    /* Writes the next bytes, perhaps none. size is at least EXCHANGE_ROOM_BYTES_MIN. Returns an
     * enum exchange_step; DONE comes with or after the last bytes. */
    int (*give_next)(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size);
    /* Returns about how many bytes the whole stream has, or 0 if that is not known yet. The engine
     * uses it to report progress, and the sender keeps that many bytes of its journal for the
     * receiver. */
    uint64_t (*give_size)(void *context, void *give);
    /* Frees what give_begin has made, complete or not. */
    void (*give_end)(void *context, void *give);

    /* ---- the receiver; it has one stream, and gets no command from take_begin to take_end ---- */

    /* Describes the present state in the hint, which is empty at first. If wants_all is set, the
     * last stream was refused, and the hint must ask for the whole state. Returns a pointer for the
     * next calls, or NULL if it cannot begin now. */
    void *(*take_begin)(void *context, bool wants_all, struct exchange_hint *hint);
    /* Consumes some of the next bytes, and sets ret_taken to their number. Returns an enum
     * exchange_step. MORE and DONE mean the same here: the engine calls again with the remaining
     * bytes. WAIT slows the sender down. The present state stays as it is. */
    int (*take_next)(void *context, void *take, const uint8_t *data, size_t size,
                     size_t *ret_taken);
    /* Checks and completes the new state, after all bytes are taken. It is called until it returns
     * DONE. */
    int (*take_finish)(void *context, void *take);
    /* Changes over to the new state, which has all commands up to the slot. It is called until it returns DONE, and
     * readers see the old state until then. The engine does not give up meanwhile, unless it closes. If a command has
     * to be applied first, it calls without pauses. After an error the present state stays. */
    int (*take_switch)(void *context, void *take, decree_slot slot);
    /* Frees what take_begin has made. Unless take_switch is done, the new state is dropped. */
    void (*take_end)(void *context, void *take);

    /* ---- a machine that has lost something; these are called once in a heartbeat, and may be NULL ---- */

    /* Returns true while the machine has damage, so that it may be unable to send its state to a
     * peer (abstention.h). */
    bool (*is_damaged)(void *context);
    /* Returns true while the machine needs a state although the log lacks no slot. The engine then
     * asks the peers in turn for one that is at least at its applied slot. Each decision meanwhile
     * ends that stream, unless commands wait because of EXCHANGE_HELD. */
    bool (*lacks_state)(void *context);
    /* Begins to repair a part of the state, or returns NULL if the machine needs no repair. The
     * result is a pointer as from take_begin, and the hint names the part. The engine asks the
     * peers in turn for a stream of that part. The stream ends with take_finish and take_end,
     * without take_switch, and commands are applied meanwhile. After DONE, this function is called
     * again at once. */
    void *(*mend_begin)(void *context, struct exchange_hint *hint);
};

#endif
