/* SPDX-License-Identifier: MIT */
/* host.h -- an engine on a libuv loop, with a real clock, disk and network.
 *
 *     sockets, timers, threads --> the callbacks of one iteration of the loop --> one turn
 *
 *     turn:  journal_thread_poll, poll_transport            what the other threads have done
 *            requests -> engine until it is full            in order; the rest stays queued
 *            engine_turn
 *            status for other threads, timer, after_turn
 *
 * The turn hangs on a uv_prepare handle, so it runs once, after all callbacks of an iteration and
 * just before the loop would sleep: many steps, one take, one write to the disk and one to each
 * peer.
 *
 * All on the loop's thread unless said otherwise. The loop's thread must ignore or block SIGPIPE.
 */
#ifndef DECREE_NODE_HOST_H
#define DECREE_NODE_HOST_H

#include <uv.h>

#include "cluster_spec.h"
#include "engine.h"
#include "engine_compare.h"
#include "engine_room.h"
#include "failpoints.h"
#include "host_members.h"
#include "journal_thread.h"
#include "logger.h"
#include "peer_network.h"
#include "request_queue.h"
#include "tls_context.h"

struct host;
struct host_carrier;
struct machine_threads;
struct spill_heap;
struct spinner;

struct host_memory {                    /* bounds; 0 and NULL take the defaults */
    uint64_t proposal_bytes, log_bytes; /* as in decree_config */
    uint64_t vote_bytes;                /* as in engine_config */
    uint64_t link_bytes;                /* of the messages that wait for one peer */
    struct spill_heap *salvage; /* borrowed; its files take the votes of a damaged journal */
};

struct host_options { /* copied, strings too; 0 and NULL take the defaults */
    struct cluster_spec cluster;
    decree_node_id self;
    struct host_member_options members;
    const char *cluster_token; /* default "decree" */
    const char *data_dir;      /* NULL: nothing is kept */
    enum peer_network network; /* between members that have an address; default tcp */
    const char *listen_host;   /* for the other members; NULL: at this one's own address */
    uint16_t listen_port;
    const struct peer_address *more_listen; /* as in peer_links.h */
    uint32_t more_listen_count;
    /* While the name to listen on is no address of this machine, the host runs without a network and looks it up again.
     * Not with more_listen. */
    bool waits_for_name;
    struct tls_policy tls;  /* between the members; the owner keeps the context current */
    struct decree_hub *hub; /* talk through memory instead */
    struct decree_transport *transport; /* talk over this instead */
    struct decree_machine machine;
    struct machine_exchange exchange; /* of the machine; used if the members can change */
    const struct decree_disk_machine *disk_machine; /* in its place; see engine_copy_machine() */
    struct machine_threads *machine_threads; /* for that; borrowed. NULL: the loop calls it */
    struct engine_versions versions;         /* of either machine; see engine_copy_versions() */
    struct engine_checks checks;             /* of the machine; used if the members can change */
    uint32_t prepare_quorum, vote_quorum;
    uint32_t heartbeat_ms, election_ms;
    uint32_t value_bytes_max;
    bool without_registers;
    uint64_t register_versions; /* kept of each key; default: all */
    bool scout_on_demand;       /* as in decree_config */
    uint64_t
        journal_bytes; /* size at which a checkpoint replaces the journal; default: 64 to 192 MiB */
    uint64_t segment_bytes_max; /* of the journal, unless a record needs more; 0: no bound */
    bool announces_promptly, peers_poll; /* as in engine_config */
    bool cached_writes;  /* the journal uses the page cache, and only its thread writes */
    bool writes_on_loop; /* the journal has no threads, so a turn may wait for the disk */
    bool is_offline;     /* for host_recover(): the node uses no network */
    struct host_memory memory;
    struct host_carrier *carrier;  /* see host_carrier.h; borrowed; NULL: none */
    const struct pages *pages;     /* as in engine_config */
    struct failpoints *failpoints; /* borrowed; NULL: none; not with a hub */
    struct fs *fs;                 /* of the journal; borrowed; default: fs_system() */
    const struct logger *logger;   /* borrowed; may be NULL */
    /* The journal has failed; called on its thread, for an owner that ends its process at once. May be NULL.
     * If it returns, the host ends with ENGINE_FATE_FAILED. */
    void (*journal_failed)(void *context, const char *sentence);
    void *journal_failed_context;
    /* Called about once a second while the data directory is read; text: what is being done, and how far
     * it is. May be NULL. */
    void (*loading)(void *context, const char *text);
    void *loading_context;
    /* Called with that context when the journal is read, and no file is changed yet. An error ends the start. May be NULL. */
    int (*check_replay)(void *context, const struct engine *engine);
    /* After completions were called; may be NULL. May ask more of the engine: another turn
     * follows. */
    void (*after_turn)(void *context);
    void *after_turn_context;
    struct spinner *spinner; /* of the loop, for this host alone; borrowed; may be NULL */
};

/* Opens the data directory, replays it, listens and starts; does not run the loop, except to clean
 * up after a failure. sentence holds SENTENCE_BYTES. Errors: as decree_node_open(). */
int host_open(struct host **ret_host, uv_loop_t *loop, const struct host_options *options,
              char *sentence);

/* Any thread. As request_new(), but quicker for a thread that proposes much. */
struct request *host_new_proposal(struct host *host, uint32_t size, decree_done *done,
                                  void *argument);

/* Any thread. Takes a request on its way; it is completed with 0 or LOST, or, of a
 * register, with its answer. Errors, and the request is still the caller's: FULL, TOO_LARGE,
 * INVALID, MISUSE, CLOSED. */
int host_submit(struct host *host, struct request *request);

/* The same for the loop's thread while the loop does not run: this wakes it. */
int host_submit_waking(struct host *host, struct request *request);

/* The engine, its clock set, for engine_propose() and engine_read() outside of completions: what is
 * asked of it is handed out when this iteration of the loop ends. NULL: the host is closing, or
 * has met its fate (host_members.h). */
struct engine *host_engine(struct host *host);

/* As engine_version(). */
uint32_t host_machine_version(const struct host *host);

/* About the size of all registers. Unlike host_engine(), it causes no further iteration of the loop. */
uint64_t host_kept_register_bytes(const struct host *host);

/* After host_engine(): what was asked found no room, so the loop need not stay awake for it. */
void host_not_taken(struct host *host);

/* Any thread. The status as of the last turn. */
void host_status(struct host *host, struct decree_status *ret_status);

/* The same for the loop's thread, without a copy; borrowed until the next turn. */
const struct decree_status *host_latest_status(const struct host *host);

/* Writes the names of the members that this one has no connection to, "n2, n3"; an empty text if there are
 * none. */
void host_unconnected_members(const struct host *host, char *ret_text, size_t size);

/* Writes how far this member is with a checkpoint that it gets from another one, "receiving a checkpoint
 * from n2: 41 %". A member that joins or repairs itself reports that too.
 * Returns false otherwise. */
bool host_catching_up(const struct host *host, char *ret_text, size_t size);

/* The fate, a complaint of the journal, a dispute, or the state of a repair; NULL when all is well.
 * Borrowed until the next turn. */
const char *host_trouble(const struct host *host);

/* Whether the journal waits for space, so that this member votes for nothing. */
bool host_disk_is_full(const struct host *host);

/* For the guard of the disk's room. All but the first pass on to journal_thread.h or engine.h, and cause no turn. */
uint64_t host_segment_bytes(const struct host *host);
struct journal_growth host_journal_growth(const struct host *host);
void host_trim_journal(struct host *host);
uint64_t host_proposal_bytes(const struct host *host);
void host_refuse_peers(struct host *host, bool is_on);
struct engine_shortage host_shortage(const struct host *host);
void host_note_room(struct host *host, const struct shortage_room *room, uint64_t admitted);

/* See engine_compare.h. */
struct engine_comparison host_comparison(const struct host *host);
bool host_is_disputed(const struct host *host);

/* Begins to close: no more turns; the disk gets what is queued; everything open completes with
 * LOST; then closed(context) is called, from the loop, and the host is gone. Not from a
 * completion. */
void host_close(struct host *host, void (*closed)(void *context), void *context);

#endif
