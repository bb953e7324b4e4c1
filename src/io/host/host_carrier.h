/* SPDX-License-Identifier: MIT */
/* host_carrier.h -- lets another component, the carrier, run a host that has no loop, threads or
 * sockets of its own.
 *
 * The carrier supplies the host's journal and transport. It also runs the host's turns, each on
 * any thread. One carrier can serve many hosts at once.
 *
 * Such a host needs a data directory, and members that can change. host_open() is given no loop,
 * and runs no turn.
 */
#ifndef DECREE_IO_HOST_CARRIER_H
#define DECREE_IO_HOST_CARRIER_H

#include "journal_thread.h"
#include "peer_links.h"

struct host;

/* The parts that a host hands to its carrier once it has read its data directory. */
struct host_carried {
    struct engine *engine;
    decree_node_id self;
    /* The carrier takes ownership of this journal, unless its start() returns an error. */
    struct disk_journal *disk;
    const struct journal_thread_options *journal;
};

struct host_carrier {
    /* Requests a turn. Any thread may call this. `calls` is true if the host's owner has work for
     * that turn. `stirs` is true if the engine has work. */
    void (*wake)(struct host_carrier *carrier, bool calls, bool stirs);
    /* Supplies the journal and the transport. The host closes neither of them. Errors: NOMEM. */
    int (*start)(struct host_carrier *carrier, const struct host_carried *carried,
                 struct journal **ret_journal, struct transport **ret_transport);
    /* Sets the host's peers, as peer_links_set() does. `names` has the name of each peer. */
    int (*route)(struct host_carrier *carrier, const struct peer_address *peers,
                 const char *const *names, uint32_t count);
    void (*measure)(struct host_carrier *carrier, struct journal_metrics *ret_metrics);
    uint32_t first_segment_bytes, log_slots_max;
};

/* The functions of the host's owner that the carrier calls. The first three run on the thread of a
 * turn. */
struct host_owner_calls {
    void (*on_thread)(void *context, bool is_on); /* called before and after each turn */
    /* Called before the host's turn, if the owner has asked for that by passing `calls` to the
     * carrier's wake(). If is_awake is false, the host sleeps, and this function may only read. */
    void (*on_call)(void *context, bool is_awake);
    /* The host shall close. While this returns true, the carrier runs further turns first. */
    bool (*delays_stop)(void *context);
    void (*on_stop)(void *context); /* the host is about to close */
    void (*close)(void *context);   /* the carrier is closing, so the owner must close its host */
};

/* Returns the carrier that runs the host, or NULL if the host has a loop of its own. */
struct host_carrier *host_carrier(const struct host *host);

/* Runs one turn, and returns true if another is due at once. Before the call, the carrier sets the
 * engine's time and polls the journal. */
bool host_carried_turn(struct host *host);

/* Returns true while requests wait for the engine. */
bool host_carried_is_busy(struct host *host);
bool host_carried_has_ended(const struct host *host);

/* Frees the host. Returns true if its data directory is to be erased. */
bool host_carried_close(struct host *host);

#endif
