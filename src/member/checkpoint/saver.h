/* SPDX-License-Identifier: MIT */
/* saver.h -- writes the state of the node to a checkpoint beside its work, so that the
 * journal can be cut.
 *
 *     begin    the machine and the core save the state after the last applied slot; both cores append
 *              again what the journal needs without its beginning (from first_lsn on)
 *     save     a piece after the other goes to the journal, in short slices with pauses
 *     finish   when the appended records are durable; then the journal deletes what is older
 *
 * The state is saved between two turns, when all decisions are applied. So the machine's state, the
 * core's set of performed commands and the rewritten votes belong to the same slot.
 */
#ifndef DECREE_MEMBER_SAVER_H
#define DECREE_MEMBER_SAVER_H

#include "loader.h"
#include "part.h"

#define SAVER_QUIET_NS UINT64_C(250000000) /* without a command: no writer is left to disturb */
#define SAVER_SIZE_NS UINT64_C(100000000)  /* between two questions for the state's size */

enum saving_state {
    SAVER_NONE = 0,
    SAVER_SAVING,   /* the machine returns bytes */
    SAVER_SAVED,    /* it has returned the last ones */
    SAVER_FINISHING /* the journal checks the file and gives it its name */
};

struct saving { /* one checkpoint */
    enum saving_state state;
    void *save;                 /* of the machine; NULL: complete */
    struct decree_value *piece; /* being filled */
    uint8_t *room;              /* its bytes */
    uint32_t filled;
    bool first;    /* the next piece is the first */
    bool is_local; /* see machine_exchange.h */
    decree_slot slot;
    uint64_t state_bytes;  /* save_size() at the beginning */
    decree_lsn first_lsn;  /* of the records that the journal needs beside the checkpoint */
    decree_lsn needed_lsn; /* must be durable before the end; 0: not yet known */
    bool appends_again;    /* records that must outlive the cut are still being appended ... */
    uint64_t again_bytes;  /* ... of about this size */
    uint64_t next_ns;      /* time of the next slice */
    uint64_t given_ns;     /* of the last piece */
    uint64_t began_ns;
    uint64_t asked; /* it answers the requests up to this one */
};

struct saver {
    const struct view *view;
    struct effects *out;
    const struct decree_machine *machine;
    const struct machine_exchange *exchange;

    struct saving saving;
    bool has_checkpoint;
    bool may_be_local;        /* the latest one; a checkpoint that has failed may have its name */
    bool is_needed;           /* a peer waits for a checkpoint that it can load */
    uint64_t saved_bytes;     /* save_size() of the state in the latest checkpoint; 0: not known */
    uint64_t sized_ns;        /* when save_size() was last asked */
    uint64_t rests_until_ns;  /* after a checkpoint */
    uint64_t command_ns;      /* when a record with a value was last appended */
    uint64_t asked, answered; /* requests for a checkpoint that begins after them */
    uint32_t refusals;        /* of save_begin(), in a row */
};

/* Returns true if a checkpoint could begin. While the machine has a loaded state and the core has not followed, the
 * two do not belong together. Under load, checkpoints take at most half of the time. But after a bulk load the rest
 * would only leave a long journal for a restart. */
static inline bool saver_is_ready(const struct saver *saver)
{
    const struct view *view = saver->view;

    return !view->is_writing && view_is_in_step(view) && view->now_ns >= saver->saving.next_ns &&
           (view->now_ns >= saver->rests_until_ns ||
            view->now_ns - saver->command_ns >= SAVER_QUIET_NS);
}

/* Asks the machine for the size of its state; 0: unknown. Returns true if a checkpoint would be much smaller than the
 * latest one. Call it once in SAVER_SIZE_NS. */
bool saver_measure(struct saver *saver, uint64_t *ret_bytes);

/* Returns false if the machine does not begin to save. Otherwise the engine lets the cores rewrite their records, and
 * then calls saver_write_head() or saver_abandon(). sum may be NULL. */
bool saver_begin(struct saver *saver, bool is_local);
void saver_write_head(struct saver *saver, const struct decree_paxos *paxos,
                      const struct command_sum *sum, decree_lsn first_lsn);

/* In place of that function, for a state from a peer. It replaces no records of this node. */
void saver_copy_head(struct saver *saver, const struct loader *loader);

/* A record is appended. */
void saver_count(struct saver *saver, const struct decree_value *value, bool is_of_register);

/* While a checkpoint is under way: does the next slice. rewritten: the journal's last record; 0 while the cores may
 * still rewrite some. */
void saver_turn(struct saver *saver, decree_lsn rewritten);
uint64_t saver_wake_at(const struct saver *saver);

/* The journal has carried out an order. Returns true if that has completed the checkpoint. */
bool saver_on_written(struct saver *saver, int error);

/* Gives up, if there is a checkpoint under way. */
void saver_abandon(struct saver *saver);

#endif
