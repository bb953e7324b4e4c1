/* SPDX-License-Identifier: MIT */
/* demo_load.h -- a client that writes without pause, reads each write back, and records the
 * acknowledged writes.
 *
 * It has its own thread and connection. The main thread polls demo_load_progress(). After
 * demo_load_stop(), demo_load_verify() compares the acknowledged writes with a node's data.
 */
#ifndef DECREE_CMD_DEMO_LOAD_H
#define DECREE_CMD_DEMO_LOAD_H

#include <stddef.h>
#include <stdint.h>

#define DEMO_REASON_BYTES 256u

struct demo_load;

struct demo_progress {
    uint64_t writes, reads; /* how many writes and reads have succeeded */
    uint64_t last_ns;       /* when the last write was acknowledged, by uv_hrtime() */
    /* The longest time between two acknowledged writes, since the last demo_load_begin_gap(). */
    uint64_t gap_ns;
    bool has_failed;
    char reason[DEMO_REASON_BYTES]; /* why the writer has failed */
};

/* Starts the writer. Returns NULL if memory runs out, or the thread cannot start. */
struct demo_load *demo_load_start(const char *endpoints);

void demo_load_progress(struct demo_load *load, struct demo_progress *ret_progress);

/* Resets gap_ns. The next gap counts from the last acknowledged write. */
void demo_load_begin_gap(struct demo_load *load);

/* Ends the writer's thread. `load` may be NULL, or already stopped. */
void demo_load_stop(struct demo_load *load);

/* Returns true if this endpoint's own store has every acknowledged write, with the right value and
 * revision. Otherwise ret_reason, of DEMO_REASON_BYTES, says what is wrong. */
bool demo_load_verify(const struct demo_load *load, const char *endpoint, char *ret_reason);

void demo_load_free(struct demo_load *load);

#endif
