/* SPDX-License-Identifier: MIT */
/* host_common.h -- opens, runs and closes a node on a libuv loop. The host of the log (host.h) and
 * the host of a synod share this code.
 *
 *     init             a way for other threads to wake the loop
 *                      (the owner locks its data directory, opens its transport, and reads the journal)
 *     start_journal    gives the journal a thread
 *     start            turns begin
 *     close            closes the transport and the handles on the loop; then the journal, which
 *                      writes what is queued; then frees the owner
 *
 * If a step before start() fails, abandon() closes what is open.
 */
#ifndef DECREE_IO_HOST_COMMON_H
#define DECREE_IO_HOST_COMMON_H

#include "host_carrier.h"
#include "journal_thread.h"
#include "listen_watch.h"
#include "loop_part.h"
#include "transport.h"
#include "waker.h"

struct host_common {
    uv_loop_t *loop;
    /* If set, this carrier runs the node, and no loop is needed (host_carrier.h). The owner sets it
     * before host_common_init(). */
    struct host_carrier *carrier;
    struct loop_part part;
    struct waker waker;
    bool has_waker;
    bool is_running;           /* true from host_common_start() until the close */
    struct disk_journal *disk; /* set by the owner; valid until the journal has a thread */
    struct journal_thread *journal_thread; /* NULL without a data directory */
    struct journal *journal;               /* set by start_journal(), or by the owner */
    struct transport *transport;           /* set by the owner */
    struct listen_watch *listen_watches;
    void (*free_owner)(void *owner);
    void *owner;
    void (*closed)(void *context);
    void *closed_context;
};

/* Initializes `common`, which must be all zero and embedded in its owner's struct. When everything
 * else is closed, free_owner() is called. It must call host_common_release() and free the owner.
 * Errors, each with a text: IO. */
[[nodiscard]] int host_common_init(struct host_common *common, uv_loop_t *loop,
                                   void (*free_owner)(void *owner), void *owner, char *error_text);

/* Makes the loop run a turn; any thread may call this. context is the struct host_common. */
void host_common_wake(void *context);

/* Starts the journal's thread. The wake function in `given` need not be set. Errors, each with a
 * text: as journal_thread_start(). */
[[nodiscard]] int host_common_start_journal(struct host_common *common,
                                            const struct journal_thread_options *given,
                                            char *error_text);

/* Starts the turns. This must be the last step of opening. libuv calls the newest prepare handle
 * first, so the node's turn then runs before the transport's turns. The transport can thus write
 * the node's messages in the same iteration of the loop. */
void host_common_start(struct host_common *common, const struct loop_part_calls *calls,
                       void *context);

/* Sets the loop part's timer to fire when uv_hrtime() is at_ns; libuv may fire it a little early. */
void host_common_set_timer(struct host_common *common, uint64_t at_ns);

/* Begins to close. closed(context) is called later, from the loop, when the owner is freed. */
void host_common_close(struct host_common *common, void (*closed)(void *context), void *context);

/* Closes after an error, and runs the loop until that is done. */
void host_common_abandon(struct host_common *common);

/* Frees what is left. Call it when no thread can call host_common_wake() again. */
void host_common_release(struct host_common *common);

#endif
