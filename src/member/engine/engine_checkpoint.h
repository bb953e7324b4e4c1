/* SPDX-License-Identifier: MIT */
/* engine_checkpoint.h -- writes the state of the node to a checkpoint beside its work, so that the
 * journal can be cut.
 *
 *     begin    the machine and the core save the state after the last applied slot; both cores append
 *              again what the journal needs without its beginning (from first_lsn on)
 *     save     a piece after the other goes to the journal, in short slices with pauses
 *     finish   when the appended records are durable; then the journal deletes what is older
 *
 * Only the files of the engine include it. Without a machine that can save, or a journal that can write
 * checkpoints, these functions do nothing.
 */
#ifndef DECREE_NODE_ENGINE_CHECKPOINT_H
#define DECREE_NODE_ENGINE_CHECKPOINT_H

#include "engine.h"

enum engine_checkpoint_state {
    ENGINE_CHECKPOINT_NONE = 0,
    ENGINE_CHECKPOINT_SAVING,   /* the machine returns bytes */
    ENGINE_CHECKPOINT_SAVED,    /* it has returned the last ones */
    ENGINE_CHECKPOINT_FINISHING /* the journal checks the file and gives it its name */
};

struct engine_checkpoint {
    enum engine_checkpoint_state state;
    void *save;                 /* of the machine; NULL: complete */
    struct decree_value *piece; /* being filled */
    uint8_t *room;              /* its bytes */
    uint32_t filled;
    bool first;   /* the next piece is the first */
    bool writing; /* the journal has an order */
    decree_slot slot;
    uint64_t state_bytes; /* save_size() at the beginning */
    decree_lsn first_lsn; /* of the records that the journal needs beside the checkpoint */
    decree_lsn
        needed_lsn;     /* the last record that must be durable before the end; 0: not yet known */
    bool appends_again; /* records that must outlive the cut are still being appended ... */
    uint64_t again_bytes; /* ... of about this size */
    uint64_t next_ns;     /* time of the next slice */
    uint64_t given_ns;    /* of the last piece */
    uint64_t began_ns;
};

/* True if a turn has something to do for the checkpoint; and the time when it will have. */
bool engine_checkpoint_due(const struct engine *engine);
uint64_t engine_checkpoint_wake_at(const struct engine *engine);

/* A record is appended; and all records of a take are. */
void engine_checkpoint_count(struct engine *engine, const struct decree_value *value,
                             bool is_of_register);
void engine_checkpoint_appended(struct engine *engine);

/* The end of a turn: begins a checkpoint if the journal wants one, or does the next slice. */
void engine_checkpoint_turn(struct engine *engine);

/* The journal has carried out an order for the checkpoint. */
void engine_checkpoint_written(struct engine *engine, uint64_t bytes, int error, const char *what);

/* Gives up, if there is a checkpoint under way. */
void engine_checkpoint_abandon(struct engine *engine);

#endif
