/* SPDX-License-Identifier: MIT */
/* annex.h -- the library's own part of the replicated state, which wrapped commands (wrapper.h) change.
 *
 * THE SESSIONS AND THE TIME follow from the log alone, so they move with the Paxos core: each decision passes here, also one
 * that the machine skips because its state has it already. A machine on disk may be far ahead of the checkpoint after a
 * crash. The replay still finds the same verdicts as before, and needs nothing from the machine.
 *
 * THE ANSWERS come from apply, so they move with the machine: they are replaced when it loads a state. A machine on disk
 * stores its answers itself. Only so can they become durable in one step with their commands, which no replay repeats.
 *
 * BYTES. An annex that is not empty is saved in the head of each checkpoint and stream (loader.h). It names no slot and no
 * member, so it also suits a new cluster. Commit 8b4edfa6 is the first that writes one.
 *
 *     1   version: 1
 *     8   the time, little-endian
 *         the sessions (sessions.h)
 *         the answers (answers.h)
 */
#ifndef DECREE_MEMBER_ANNEX_H
#define DECREE_MEMBER_ANNEX_H

#include "answers.h"
#include "sessions.h"
#include "wrapper.h"

/* No saved annex is larger. */
#define ANNEX_BYTES_MAX ((size_t)160 << 20)

struct annex { /* all zero: empty */
    struct sessions *sessions;
    uint64_t now_ms; /* the latest time of any wrapper */
    struct answers *answers;
};

/* The outcome of a wrapped command. */
struct unwrapped {
    struct wrapper wrapper;
    bool is_applied; /* The machine gets the wrapper's bytes. */
    int error;       /* The command is refused with this error. */
    /* The place is 0 unless the command is a request that is applied or repeated. */
    struct session_cell cell;
};

/* `unwrapped` may be NULL. */
static inline bool unwrapped_is_wake_up(const struct unwrapped *unwrapped)
{
    return unwrapped != nullptr && (unwrapped->wrapper.flags & WRAPPER_WAKES) != 0;
}

static inline bool annex_is_empty(const struct annex *annex)
{
    return annex->sessions == nullptr && annex->now_ms == 0 && annex->answers == nullptr;
}

void annex_release(struct annex *annex);

/* Enters a decided wrapper. Errors, after which this member cannot go on: CORRUPT, NOMEM. */
[[nodiscard]] int annex_enter(struct annex *annex, const struct decree_value *command,
                              struct unwrapped *ret_unwrapped);

/* Returns a checksum of all that follows from the log, in constant time. */
uint64_t annex_digest(const struct annex *annex);

/* These take over the parts of a loaded annex that move with the core, and with the machine. */
void annex_follow_core(struct annex *annex, struct annex *loaded);
void annex_follow_machine(struct annex *annex, struct annex *loaded);

size_t annex_bytes_max(const struct annex *annex);
void annex_write(const struct annex *annex, struct writer *writer);

/* Fills an empty annex, which the caller releases also after an error. Errors: VERSION, CORRUPT, NOMEM. */
[[nodiscard]] int annex_read(struct annex *annex, const uint8_t *data, size_t size);

#endif
