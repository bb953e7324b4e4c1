/* SPDX-License-Identifier: MIT */
/* saver.h -- writes a checkpoint while the node goes on working, so that the beginning of the journal
 * can be deleted.
 *
 *     begin    The machine and the core begin to save their state after the last applied slot. Both
 *              cores append the old records that they still need to the journal again, from first_lsn on.
 *     save     The state goes to the journal piece by piece, in short slices with pauses.
 *     finish   When the appended records are durable, the checkpoint is completed. The journal then
 *              deletes the older records.
 *
 * A checkpoint begins between two turns, when all decisions are applied. So the machine's state, the
 * core's set of performed commands and the rewritten votes belong to the same slot.
 */
#ifndef DECREE_MEMBER_SAVER_H
#define DECREE_MEMBER_SAVER_H

#include "loader.h"
#include "part.h"

/* After each checkpoint there is a pause, before the next may begin. That pause ends early if no
 * command has come for this long, because a checkpoint then disturbs no writer. */
#define SAVER_QUIET_NS UINT64_C(250000000)
/* The machine is asked for the size of its state at this interval. */
#define SAVER_SIZE_NS UINT64_C(100000000)

enum saving_state {
    SAVER_NONE = 0,
    SAVER_SAVING,   /* The machine is still writing its state. */
    SAVER_SAVED,    /* The machine has written all of its state. */
    SAVER_FINISHING /* The journal checks the file, and renames it. */
};

struct saving { /* a checkpoint that is being written */
    enum saving_state state;
    void *save;                 /* the machine's handle for the save; NULL once it is complete */
    struct decree_value *piece; /* the piece that is being filled */
    uint8_t *buffer;            /* the bytes of `piece` */
    uint32_t filled;
    struct decree_value *head; /* NULL once all of it is in pieces */
    uint32_t head_at;
    bool first; /* No piece has gone to the journal yet. */
    /* The checkpoint relies on the machine's own files, so no peer can load it; see
     * machine_exchange.h. */
    bool is_local;
    decree_slot slot;
    uint64_t state_bytes; /* the result of save_size() when the checkpoint began */
    decree_lsn first_lsn; /* The checkpoint replaces the journal's records before this lsn. */
    /* The record with this lsn must be durable before the checkpoint is finished. The value is 0
     * until that record is known. */
    decree_lsn needed_lsn;
    /* Records that the journal still needs after the checkpoint are being appended again. */
    bool appends_again;
    uint64_t again_bytes; /* The approximate size of the old records that were appended again. */
    /* The saver does its next short slice of work on the checkpoint at this time. */
    uint64_t next_ns;
    uint64_t given_ns; /* when the last piece was given to the journal */
    uint64_t began_ns;
    /* The value of saver.asked when this checkpoint began. It satisfies the requests up to that
     * number. */
    uint64_t asked;
};

struct saver {
    const struct view *view;
    struct effects *out;
    const struct decree_machine *machine;
    const struct machine_exchange *exchange;

    struct saving saving;
    bool has_checkpoint;
    /* The latest checkpoint on disk may be a local one, which no peer can load. Even a failed
     * attempt at a local checkpoint sets this, because its file may have been renamed into
     * place. */
    bool may_be_local;
    /* A peer waits for a checkpoint that it can load, so a local one will not do. */
    bool is_needed;
    /* The result of save_size() for the latest checkpoint, or 0 if it is unknown. */
    uint64_t saved_bytes;
    /* This is the time of the last call of saver_measure(). */
    uint64_t sized_ns;
    /* The pause after the last checkpoint ends at this time. */
    uint64_t rests_until_ns;
    uint64_t command_ns; /* when a record with a value was last appended */
    /* `asked` counts the requests for a checkpoint, and `answered` those that are satisfied. A
     * request is satisfied only by a checkpoint that began after it. */
    uint64_t asked, answered;
    decree_slot saved_slot; /* of the latest checkpoint */
    /* These count the calls of save_next() that gave bytes, and the checkpoints that were given up. */
    uint64_t slices, abandoned;
    uint32_t refusals; /* how often in a row save_begin() has refused */
};

/* Returns true if a checkpoint could begin now. None can begin while the machine has loaded a
 * state that the Paxos core has not moved to yet.
 *
 * Each checkpoint is followed by a pause, so that checkpoints take at most half of the time
 * under load. The pause ends early when commands stop. Otherwise a bulk load would leave a long
 * journal, which a restart would have to read.
 */
static inline bool saver_is_ready(const struct saver *saver)
{
    const struct view *view = saver->view;

    return !view->is_writing && view_is_in_step(view) && view->now_ns >= saver->saving.next_ns &&
           (view->now_ns >= saver->rests_until_ns ||
            view->now_ns - saver->command_ns >= SAVER_QUIET_NS);
}

/* Asks the machine for the size of its state, which is 0 if unknown. Returns true if a checkpoint
 * would be much smaller than the latest one. Call it once in SAVER_SIZE_NS. */
bool saver_measure(struct saver *saver, uint64_t *ret_bytes);

/* saver_begin() starts a checkpoint, and returns false if the machine does not begin to save. After
 * a success, the engine lets the cores append the records that the journal still needs, and then
 * calls saver_write_head() or saver_abandon(). The saver adds the machine's slot and version to
 * `parts`, and abandons the checkpoint if memory runs out. */
bool saver_begin(struct saver *saver, bool is_local);
void saver_write_head(struct saver *saver, struct head_parts parts, decree_lsn first_lsn);

/* Call this instead of saver_write_head() when the state has come from a peer. Such a checkpoint
 * replaces no records of this node. */
void saver_copy_head(struct saver *saver, const struct loader *loader, struct head_parts parts);

/* Counts a record that is appended to the journal. */
void saver_count(struct saver *saver, const struct decree_value *value, bool is_of_side);

/* Does the next short step of the checkpoint that is under way. Pass 0 as `rewritten` while the
 * cores are still appending their old records again. Afterwards, pass the lsn of the journal's
 * last record. */
void saver_turn(struct saver *saver, decree_lsn rewritten);
uint64_t saver_wake_at(const struct saver *saver);

/* Call this when the journal has written a piece, or finished the checkpoint. Returns true if that
 * has completed the checkpoint. */
bool saver_on_written(struct saver *saver, int error);

/* Abandons the checkpoint that is under way, if there is one. */
void saver_abandon(struct saver *saver);

#endif
