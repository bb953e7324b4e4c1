/* SPDX-License-Identifier: MIT */
/* host.h -- runs a member's engine on a libuv loop, with a real clock, disk and network.
 *
 *     sockets, timers, threads --> the callbacks of one iteration of the loop --> one turn
 *
 *     turn:  journal_thread_poll, poll_transport            what the other threads have done
 *            requests -> engine until it is full            in order; the rest stays queued
 *            engine_turn
 *            status for other threads, timer, after_turn
 *
 * The turn runs from a uv_prepare handle, so it runs once, after all callbacks of an iteration and
 * just before the loop would sleep: all their work shares one write to the disk and one to each
 * peer.
 *
 * All functions are for the loop's thread, unless their comment says otherwise. The loop's thread
 * must ignore or block SIGPIPE.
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

struct export_reader;
struct host;
struct host_carrier;
struct machine_threads;
struct spill_heap;
struct spinner;

/* Limits for the memory of a host. 0 and NULL select the defaults. */
struct host_memory {
    uint64_t proposal_bytes, log_bytes; /* as in decree_config */
    uint64_t vote_bytes;                /* as in engine_config */
    uint64_t link_bytes;                /* the limit for the messages that wait for one peer */
    /* The heap in which the votes from a damaged journal are kept. It stores them in files, and is
     * borrowed. */
    struct spill_heap *salvage;
};

/* The options are copied, with their strings. 0 and NULL select the defaults. */
struct host_options {
    struct cluster_spec cluster;
    decree_node_id self;
    struct host_member_options members;
    const char *cluster_token; /* default "decree" */
    const char *data_dir;      /* the data directory; if NULL, nothing is stored on disk */
    const char *found_from;    /* an export with which a new cluster begins; see host_base.h */
    enum peer_network network; /* the protocol between members with addresses; default tcp */
    /* The address on which to listen for peers. NULL means this member's address in `cluster`. */
    const char *listen_host;
    uint16_t listen_port;
    const struct peer_address *more_listen; /* as in peer_links.h */
    uint32_t more_listen_count;
    /* If set, the host runs without a network until the name to listen on resolves to an address of
     * this machine. It cannot be combined with more_listen. */
    bool waits_for_name;
    /* TLS between the members. The owner keeps its certificates up to date. */
    struct tls_policy tls;
    struct decree_hub *hub;             /* if set, replaces the network with a hub in memory */
    struct decree_transport *transport; /* if set, replaces the network */
    struct decree_machine machine;
    /* Says how peers get the machine's state (machine_exchange.h). It is used if the members can
     * change. */
    struct machine_exchange exchange;
    /* A state machine on disk, which replaces `machine`; see engine_copy_machine(). */
    const struct decree_disk_machine *disk_machine;
    /* The threads that run disk_machine, which are borrowed. If NULL, the loop runs it. */
    struct machine_threads *machine_threads;
    /* the versions of the machine's code; see engine_copy_versions() */
    struct engine_versions versions;
    struct engine_checks checks; /* the machine's checks; used if the members can change */
    uint32_t prepare_quorum, vote_quorum;
    uint32_t heartbeat_ms, election_ms;
    uint32_t value_bytes_max, sessions_max;
    bool without_registers;
    uint64_t register_versions; /* how many versions of each register are kept; default: all */
    bool scout_on_demand;       /* as in decree_config */
    /* A checkpoint is due when the journal has grown by this much. The default is 64 to 192 MiB. */
    uint64_t journal_bytes;
    /* The limit for the size of a journal segment. It is raised if the largest allowed record needs
     * more. 0 means no limit. */
    uint64_t segment_bytes_max;
    bool announces_promptly, peers_poll; /* as in engine_config */
    bool cached_writes;  /* the journal uses the page cache, and only its thread writes */
    bool writes_on_loop; /* the journal has no threads, so a turn may wait for the disk */
    bool is_offline;     /* for host_recover(): the node uses no network */
    struct host_memory memory;
    /* If set, this carrier runs the host, and no loop is needed (host_carrier.h). It is
     * borrowed. */
    struct host_carrier *carrier;
    const struct pages *pages;     /* as in engine_config */
    struct failpoints *failpoints; /* borrowed; may be NULL; not allowed with a hub */
    /* The file system of the journal. It is borrowed, and the default is fs_system(). */
    struct fs *fs;
    /* A watch that also has the owner's files. It is borrowed, and may be NULL. With it, the loss of
     * a file does not end the node, so the owner can still read the state. */
    struct file_watch *watch;
    const struct logger *logger; /* borrowed; may be NULL */
    /* Called on the journal's thread when the journal has failed, so that the owner can end its
     * process at once. May be NULL. If it returns, the host ends with ENGINE_FATE_FAILED. */
    void (*journal_failed)(void *context, const char *sentence);
    void *journal_failed_context;
    /* Called about once a second while the data directory is read. `text` describes the step and
     * its progress. May be NULL. */
    void (*loading)(void *context, const char *text);
    void *loading_context;
    /* Called with loading_context when the journal is read, and no file is changed yet. An error
     * ends the start. May be NULL. */
    int (*check_replay)(void *context, const struct engine *engine);
    /* Called after the completions of a turn; may be NULL. It may give the engine more work, and
     * another turn then follows. */
    void (*after_turn)(void *context);
    void *after_turn_context;
    /* Lets the loop poll briefly before it sleeps (spinner.h). Only this host may use it. It is
     * borrowed, and may be NULL. */
    struct spinner *spinner;
};

/* Opens the data directory, replays the journal, listens and starts the node. It does not run the
 * loop, except to clean up after a failure. `sentence` has SENTENCE_BYTES, and gets the text of an
 * error. Errors: as decree_node_open(). */
[[nodiscard]] int host_open(struct host **ret_host, uv_loop_t *loop,
                            const struct host_options *options, char *sentence);

/* Works like request_new(), but is quicker for a thread that proposes much. Any thread may call
 * it. */
struct request *host_new_proposal(struct host *host, uint32_t size, decree_done *done,
                                  void *argument);

/* Submits a request; any thread may call this. The request later completes as in decree/node.h. A
 * register's request completes with the register's answer. If this function returns an error,
 * the caller still owns the request. Errors: FULL, TOO_LARGE, INVALID, MISUSE, CLOSED. */
[[nodiscard]] int host_submit(struct host *host, struct request *request);

/* Works like host_submit(), for the loop's own thread while the loop is not running. It wakes the
 * loop. */
[[nodiscard]] int host_submit_waking(struct host *host, struct request *request);

/* Returns the engine with its clock set, for engine_propose() and engine_read() outside of
 * completions. The requests are processed when this iteration of the loop ends. Returns NULL if the
 * host is closing or its node has ended (host_members.h). */
struct engine *host_engine(struct host *host);

/* Saves the state before a close (engine_save_last()), and refuses all further requests. While this returns true, let the
 * host run, and ask again after its next turn. */
bool host_saves_before_close(struct host *host);

/* These call the functions of engine_export.h. The first fails with CLOSED if the node has ended. */
[[nodiscard]] int host_export_read(struct host *host, struct export_reader *reader, uint8_t *data,
                                   size_t *ret_size);
void host_export_end(struct host *host, const struct export_reader *reader);
void host_refuse_exports(struct host *host); /* Any thread may call this. */

/* Calls engine_note_last_state(), unless the node has ended. */
void host_note_last_state(struct host *host);

/* Returns the member because of which a request was last refused; see engine_old_member(). Any thread may
 * call this. */
decree_node_id host_old_member(const struct host *host);

/* Returns the version of the state machine's code that is in force; see engine_version(). */
uint32_t host_machine_version(const struct host *host);

/* Returns the newest version of the state machine's code that a member supports; see
 * engine_member_versions(). Unlike host_engine(), this causes no further turn of the loop. */
uint32_t host_member_version(const struct host *host, decree_node_id member);

/* Returns the approximate size of all registers. Unlike host_engine(), it causes no further
 * iteration of the loop. */
uint64_t host_kept_register_bytes(const struct host *host);

/* Call this after host_engine() if the engine had no room for the request. host_engine() keeps the
 * loop awake for another turn. This function lets the loop sleep again, unless the engine has other
 * work due. */
void host_not_taken(struct host *host);

/* Returns engine_write_reason(). */
enum write_reason host_write_reason(const struct host *host);

/* Copies the status as of the last turn. Any thread may call this. */
void host_status(struct host *host, struct decree_status *ret_status);

/* Returns the status without a copy, for the loop's thread. It is borrowed until the next turn. */
const struct decree_status *host_latest_status(const struct host *host);

/* Writes the names of the members to which this node has no connection, such as "n2, n3". With
 * are_connected, it writes those that have taken its connection but are not heard. The text may be empty. */
void host_missing_members(const struct host *host, bool are_connected, char *ret_text, size_t size);

/* Returns true if this member is catching up, and writes its progress, such as "receiving a
 * checkpoint from n2: 41 %". It is catching up while it receives a checkpoint, joins the
 * cluster, or repairs itself. */
bool host_catching_up(const struct host *host, char *ret_text, size_t size);

/* Returns a text that describes this member's trouble: the node has ended, the journal has an
 * error, the state differs from the peers', or a repair is running. It is NULL when all is well,
 * and borrowed until the next turn. */
const char *host_trouble(const struct host *host);

/* Returns a text that names a lost file (file_watch.h), or NULL if none is lost. */
const char *host_lost_file(const struct host *host);

/* Returns true if the journal waits for disk space. This member casts no votes meanwhile. */
bool host_disk_is_full(const struct host *host);

/* These functions are for the code that watches the free space of the disk. All but the first only
 * forward to journal_thread.h or engine.h, and cause no turn. */
uint64_t host_segment_bytes(const struct host *host);
struct journal_growth host_journal_growth(const struct host *host);
void host_trim_journal(struct host *host);
uint64_t host_proposal_bytes(const struct host *host);
void host_refuse_peers(struct host *host, bool is_on);
struct engine_disk_pressure host_shortage(const struct host *host);
void host_note_room(struct host *host, const struct disk_room *room, uint64_t admitted);

/* These return the result of comparing this member's state with its peers'; see
 * engine_compare.h. */
struct engine_comparison host_comparison(const struct host *host);
bool host_is_disputed(const struct host *host);

/* Begins to close the host. No more turns run, the queued records are written, and all open
 * requests complete with LOST. Then the host is freed, and the loop calls closed(context). Do not
 * call this from a completion. */
void host_close(struct host *host, void (*closed)(void *context), void *context);

#endif
