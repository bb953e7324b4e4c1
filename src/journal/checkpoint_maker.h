/* SPDX-License-Identifier: MIT */
/* checkpoint_maker.h -- a thread that writes a checkpoint while the journal thread goes on.
 *
 *     give(first piece) ... give(piece), finish(first_lsn)     one order at a time; collect() reports
 *                                                              when it is carried out
 *
 * It writes a little, syncs it and rests for as long as that took, so that the batches of the journal
 * do not queue behind it. Beside an idle journal it does not rest. After an error, or when it is cancelled, the unfinished file is deleted,
 * and further orders fail until the first piece of another one.
 */
#ifndef DECREE_STORE_CHECKPOINT_MAKER_H
#define DECREE_STORE_CHECKPOINT_MAKER_H

#include <pthread.h>

#include "checkpoint.h"

enum checkpoint_maker_state {
    CHECKPOINT_MAKER_IDLE = 1,
    CHECKPOINT_MAKER_BUSY,
    CHECKPOINT_MAKER_DONE /* until checkpoint_maker_collect() */
};

struct checkpoint_order {
    const uint8_t *data; /* a piece, borrowed until collected; NULL: finish */
    size_t size;
    bool first;           /* the piece begins a file */
    decree_lsn first_lsn; /* to finish: see struct checkpoint_header */
};

struct checkpoint_report {
    struct checkpoint_order order;
    int result;
    struct store_error error;        /* if result is not 0 */
    struct checkpoint_header header; /* of the finished file */
};

struct checkpoint_maker {
    struct checkpoint_place place;
    void (*done)(void *context); /* an order is carried out; called on the maker's thread */
    void *done_context;
    const _Atomic uint64_t *journal_bytes; /* changes whenever the journal writes */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    pthread_t thread;
    enum checkpoint_maker_state state;
    bool stopping, cancelled;
    struct checkpoint_report report;
    struct checkpoint_writer writer; /* the thread's own, as the fields below */
    uint64_t piece_began_ns;
    uint64_t journal_bytes_seen, journal_wrote_ns;
};

/* Starts the thread. place is copied, without its pace. Error: IO. */
int checkpoint_maker_start(struct checkpoint_maker *maker, const struct checkpoint_place *place,
                           const _Atomic uint64_t *journal_bytes, void (*done)(void *context),
                           void *done_context);

/* Hands over an order; only when idle. */
void checkpoint_maker_give(struct checkpoint_maker *maker, const struct checkpoint_order *order);

/* Any thread. Has the unfinished file deleted soon, because its space is needed. */
void checkpoint_maker_cancel(struct checkpoint_maker *maker);

/* Returns true if an order was carried out since the last call; the maker is then idle again. */
bool checkpoint_maker_collect(struct checkpoint_maker *maker, struct checkpoint_report *ret_report);

/* Gives up what is being written and joins the thread. */
void checkpoint_maker_stop(struct checkpoint_maker *maker);

#endif
