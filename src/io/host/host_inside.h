/* SPDX-License-Identifier: MIT */
/* host_inside.h -- the inside of struct host, for the files of the host alone.
 *
 * Each file calls only files that are below it in this list.
 *
 *     host_recover.c     makes a new cluster of one member
 *     host_open.c        opens and closes the host
 *     host_start.c       does the I/O for start.h
 *     host_callers.c     listens for the members that a sole founder has forgotten
 *     host_transport.c   opens the transport
 *     host_engine.c      derives the settings of the engine
 *     host_base.c        founds a cluster from an export
 *     host_events.c      logs the events about members
 *     host_observe.c     logs the events of the protocol core
 *     host.c             runs the turn, and reports the node's end
 *     host_members.c     keeps the roster, and updates the links to its members
 */
#ifndef DECREE_HOST_HOST_INSIDE_H
#define DECREE_HOST_HOST_INSIDE_H

#include "engine_machine.h"
#include "export_format.h"
#include "host.h"
#include "host_common.h"
#include "host_metrics.h"
#include "machine_threads.h"
#include "peer_links.h"
#include "start.h"

#define HOST_TROUBLE_BYTES 512u

/* See host_base.h. */
struct host_base { /* all zero if the cluster was not founded from an export */
    uint64_t sum;
    decree_slot slot;
    uint32_t version;
    bool is_due;   /* The data directory does not have the export yet. */
    bool is_begun; /* This start has written to it. */
    struct export_head head;
};

/* The state that is needed only while the host opens. */
struct host_start {
    struct host_options options; /* the options, with their defaults filled in */
    struct host *host;
    struct start run;
    struct host_base base;
    struct roster_contact contact; /* this node's name and addresses */
    uint64_t began_ns;             /* when the present step began */
    /* `done` counts the bytes or records that this step has read. reported_ns is the time of the
     * last progress report. */
    uint64_t done, reported_ns;
    struct roster answer; /* the roster (list of members) that a peer has sent */
    /* An error text if the checkpoint is from a state machine on disk and this one is in memory, or
     * the reverse. */
    const char *other_kind;
    bool needs_registers; /* The journal has registers, but the library is built without them. */
    /* The roster from a peer that lists the founders in another order. Its count is 0 if none
     * came. */
    struct roster other_order;
    char tls_reason[PEER_LINKS_ERROR_BYTES];
    struct roster_contact callers[DECREE_MEMBERS_MAX]; /* see host_hear_callers() */
    uint32_t caller_count;
};

struct host {
    atomic_bool refuses_exports;
    /* common.part keeps the loop from sleeping while the engine has work that was submitted between
     * turns. */
    struct host_common common;
    uint64_t timer_at_ns; /* when the timer will fire; UINT64_MAX: not set */
    uv_thread_t thread;   /* the thread that runs the loop */

    bool is_feeding; /* While this is set, a turn is running and will still pick up new requests. */
    bool writes_on_loop;

    struct engine *engine;
    /* Connects the engine to the threads that run a state machine on disk (machine_threads.h). */
    struct machine_lane lane;
    /* The network transport itself, not wrapped in the layer that injects faults (failpoints). It
     * is NULL if the host uses no network. */
    struct transport *peers;
    struct transport solo; /* a dummy transport for a cluster of one without an address */
    bool is_tls_only;
    /* The links must be updated to match the engine's peers, because the last attempt ran out of
     * memory. */
    bool links_due;
    bool (*poll_transport)(struct transport *transport); /* NULL if the transport needs no polls */

    struct request_queue requests;
    atomic_bool closing;
    _Atomic decree_node_id old_member; /* see host_old_member() */
    struct last_save last_save;
    uint32_t value_bytes_max;
    bool stamps; /* The machine uses the time, so each command needs room for a wrapper. */
    uint32_t register_value_bytes_max; /* the largest value of a register; 0 without registers */

    uv_mutex_t status_lock;
    struct decree_status status;

    struct host_member_options members;
    struct roster *roster; /* a cache; read it with host_roster() */
    struct value_source roster_source;
    struct decree_value *roster_bytes; /* the encoded roster of the last answer to GET /roster */
    bool roster_due; /* The roster has changed, and on_roster() has not been called yet. */
    bool is_recovering;
    bool has_ended;            /* the owner has been notified that the node has ended */
    char fate[SENTENCE_BYTES]; /* why the node has ended; empty while it runs */
    /* A text about the progress of the repair. It is empty if no repair is needed. */
    char repair[HOST_TROUBLE_BYTES];
    /* A text about a state that differs from the peers' (engine_compare.h), or empty. */
    char dispute[HOST_TROUBLE_BYTES];
    int failure; /* the errno of the failure that has ended the node, or 0 */
    struct fs *fs;
    bool outlives_files; /* see host_options.watch */
    const struct pages *pages;
    char *data_dir;     /* NULL if nothing is stored on disk */
    bool erases_folder; /* the folder is erased when the host closes */

    struct cluster_spec cluster; /* a copy of host_options.cluster */
    decree_node_id self;
    char name[ROSTER_NAME_BYTES];
    const struct logger *logger;
    struct failpoints *failpoints; /* NULL if the node has no failpoints */
    char trouble[HOST_TROUBLE_BYTES];
    int trouble_errno;
    uint64_t segment_bytes; /* the size of a journal segment */
    struct histogram turn_ns;
    uint64_t traces[HOST_TRACES], votes, leader_changes;
    struct decree_ballot last_leader; /* the ballot of the last leader that this node has seen */
    bool is_reconfigured;             /* The members have changed since that ballot began. */
    void (*after_turn)(void *context);
    void *after_turn_context;
    struct spinner *spinner; /* NULL if the loop never polls before it sleeps */
};

/* These hooks log the engine's events and the journal's errors. `context` is the host. */
void host_on_trace(void *context, const struct decree_trace *trace);
void host_on_trouble(void *context, int system_errno, const char *what);
/* Reports a decided slot to the failpoints. This hook is set only if the host has failpoints. */
void host_on_decision(void *context, decree_slot slot, const struct decree_command *command);

/* These are in host_metrics.c. */
void host_metrics_init(struct host *host);
void host_count_trace(struct host *host, const struct decree_trace *trace);

void host_on_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns);
void host_on_checkpoint_refused(void *context);
void host_on_difference(void *context, enum engine_difference difference, decree_node_id id);
void host_on_transfer_begin(void *context, decree_node_id from, uint64_t bytes);
void host_on_transfer(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                      int error);

/* If a function of the program's machine has made a load fail with `error`, this says so in a text
 * of HOST_TROUBLE_BYTES, and returns true. */
bool host_explain_load(const struct host *host, int error, char *ret_text);

/* ---- the steps of opening; each error comes with a text of SENTENCE_BYTES ---- */

/* Locks and reads the data directory, and opens transport, engine and journal. */
[[nodiscard]] int host_start_parts(struct host *host, struct host_start *start, char *error_text);

/* Copies this node's id and roster from the file "members" into the host, and sets
 * start->contact. */
void host_take_metadata(struct host *host, struct host_start *start);

[[nodiscard]] int host_open_engine(struct host *host,
                                   const struct host_start *start); /* writes no error text */
/* Waits at a sole founder's port for nodes that greet it, and lists them in start->callers. */
void host_hear_callers(struct host_start *start);
[[nodiscard]] int host_open_transport(struct host *host, const struct host_start *start,
                                      char *error_text);

/* Opens the journal of a node without a data directory. Errors, without a text: NOMEM. */
[[nodiscard]] int host_open_volatile_journal(struct host *host);

/* Returns the size of the largest value of a register, or 0 if the host has no registers. */
uint32_t host_register_bytes_max(const struct host_options *options);

/* Returns the size of the largest value in a journal record, for the log or for a register. */
uint32_t host_record_bytes_max(const struct host *host, const struct host_options *options);

/* ---- while it runs ---- */

/* Returns a member's name for log lines, or "?" if the node is unknown. */
const char *host_name_of(const struct host *host, decree_node_id id);

void host_on_event(void *context, const struct engine_event *event);
void host_update_links(struct host *host);

/* Calls the owner's callbacks on_roster() (the members have changed) and on_fate() (the node has
 * ended), if they are due. They may close the host. */
void host_notify(struct host *host);

/* Returns true if the member runs in a program of the user, and not in the server. */
bool host_is_embedded(const struct host *host);

/* Fails all requests that the engine has not taken yet. Their error is LOST. */
void host_lose_requests(struct host *host);

void host_turn(struct host *host);

/* Called when the timer fires. The turn of this iteration sets the timer again. */
void host_on_timer(void *context);

#endif
