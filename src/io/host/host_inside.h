/* SPDX-License-Identifier: MIT */
/* host_inside.h -- the inside of struct host, for the files of the host alone.
 *
 *     host.c             the turn                          host_open.c        opening and closing
 *     host_members.c     the roster, and the fate          host_folder.c      whose data directory it is
 *     host_transport.c   the transport and its links       host_join.c        the standing of a new node
 *     host_observe.c     log lines of the core             host_replay.c      reading, and damage
 *     host_events.c      log lines about members           host_recover.c     a new cluster of one node
 */
#ifndef DECREE_NODE_HOST_INSIDE_H
#define DECREE_NODE_HOST_INSIDE_H

#include "host.h"
#include "host_common.h"
#include "host_metrics.h"
#include "identity.h"

#define HOST_TROUBLE_BYTES 512u

struct host_start {                    /* needed only while the host opens */
    struct host_options options;       /* with defaults */
    bool is_offline;                   /* for host_recover() */
    char token[IDENTITY_TEXT_MAX + 1]; /* of the data directory's identity */
    struct standing standing;
    bool is_new;    /* the node has no data */
    bool is_stored; /* the standing is from the data directory */
    bool is_lost;   /* the stored standing is missing or damaged, which only a recovery accepts */
    bool was_recovering; /* an earlier run has begun a recovery */
    bool is_damaged;
    struct roster_contact contact; /* of this node */
    decree_slot machine_slot;      /* see engine_members_config */
};

struct host {
    /* The loop stays awake while the engine has work from callers outside of turns. */
    struct host_common common;
    uint64_t timer_at_ns; /* when the timer will fire; UINT64_MAX: not set */
    uv_thread_t thread;   /* the loop's */

    struct engine *engine;
    struct transport *peers; /* the transport over a network, without failpoints; else NULL */
    bool is_tls_only;
    bool links_due; /* they differ from the engine's peers, for lack of memory */
    bool (*poll_transport)(struct transport *transport); /* NULL if the transport needs no polls */

    struct request_queue requests;
    atomic_bool closing;
    uint32_t value_bytes_max;
    uint32_t register_value_bytes_max; /* 0: without registers */

    uv_mutex_t status_lock;
    struct decree_status status;

    struct host_member_options members;
    struct roster *roster; /* a cache; read it with host_roster() */
    struct value_source roster_source;
    struct decree_value *roster_bytes; /* of the last answer to GET /roster */
    bool roster_due;                   /* on_roster() must be called */
    bool is_recovering;
    bool has_ended;                   /* the owner has been notified of the fate */
    char fate[SENTENCE_BYTES];        /* its text; empty: none */
    char repair[HOST_TROUBLE_BYTES];  /* how the repair is doing; empty: none is needed */
    char dispute[HOST_TROUBLE_BYTES]; /* see engine_compare.h; empty: none */
    int failure;                      /* see host_failure() */
    struct fs *fs;
    char *data_dir;     /* NULL: none */
    bool erases_folder; /* when the host is closed */

    struct cluster_spec cluster; /* of the options */
    decree_node_id self;
    char name[ROSTER_NAME_BYTES];
    const struct logger *logger;
    struct failpoints *failpoints; /* NULL: none */
    char trouble[HOST_TROUBLE_BYTES];
    uint64_t restored;
    uint64_t loaded_bytes;                            /* of the checkpoint */
    void (*loading)(void *context, const char *text); /* NULL: nobody asks */
    void *loading_context;
    uint64_t loading_at_ns; /* of the last report */
    struct histogram turn_ns;
    uint64_t traces[HOST_TRACES], votes, leader_changes;
    void (*after_turn)(void *context);
    void *after_turn_context;
};

/* Hooks that log events; context is the host. */
void host_on_trace(void *context, const struct decree_trace *trace);
void host_on_trouble(void *context, int system_errno, const char *what);
/* With failpoints only. */
void host_on_decision(void *context, decree_slot slot, const struct decree_command *command);

/* host_metrics.c */
void host_metrics_init(struct host *host);
void host_count_trace(struct host *host, const struct decree_trace *trace);

void host_on_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns);
void host_on_checkpoint_refused(void *context);
void host_on_difference(void *context, enum engine_difference difference, decree_node_id id);
void host_on_transfer_begin(void *context, decree_node_id from, uint64_t bytes);
void host_on_transfer(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                      int error);

/* Count what is read from the data directory, and report the progress: a record of the journal; bytes of
 * a checkpoint of total bytes. */
void host_restored_one(struct host *host);
void host_loaded_some(struct host *host, size_t size, uint64_t total);

/* ---- the steps of opening; each error comes with a text of SENTENCE_BYTES ---- */

/* host_open(), or the same without a network. */
int host_open_as(struct host **ret_host, uv_loop_t *loop, const struct host_options *options,
                 bool is_offline, char *error_text);

/* Finds standing and token, and locks the data directory, if the node has one. */
int host_open_folder(struct host *host, struct host_start *start, char *error_text);
int host_open_disk(struct host *host, const struct host_start *start, char *error_text);

/* Make standing and token: from the options alone; or for a node without data, which asks its peers. */
int host_standing_of_options(struct host_start *start, char *error_text);
int host_standing_of_newcomer(const struct host *host, struct host_start *start, char *error_text);

/* The standing for the recovery of a data directory that does not know its members. */
int host_standing_of_survivor(struct host_start *start, const struct identity *identity,
                              char *error_text);

/* Returns true for the roster of host_standing_of_survivor(). */
bool host_roster_is_guess(const struct roster *roster);

/* When the standing is lost, only the files that were set aside show a doubt. */
int host_find_lost_doubt(const struct host *host, struct host_start *start, char *error_text);

/* Takes over id and roster of the standing, and sets start->contact. */
void host_take_standing(struct host *host, struct host_start *start);

int host_open_engine(struct host *host, const struct host_start *start, char *error_text);
int host_open_transport(struct host *host, const struct host_start *start, char *error_text);

/* Reads the data directory and starts the journal. After damage, the host has another engine. */
int host_open_journal(struct host *host, struct host_start *start, char *error_text);

/* Runs the started engine, without the loop, until the new cluster is durable. */
int host_await_recovery(struct host *host, char *error_text);

/* The sizes of the largest value of a register, 0 without registers, and of the largest record. */
uint32_t host_register_bytes_max(const struct host_options *options);
uint32_t host_record_bytes_max(const struct host *host, const struct host_options *options);

/* ---- while it runs ---- */

/* For log lines; "?" if the node is unknown. */
const char *host_name_of(const struct host *host, decree_node_id id);

/* Applies members->wording to a text of SENTENCE_BYTES. */
void host_reword(const struct host_member_options *members, char *text);

void host_on_event(void *context, const struct engine_event *event);
void host_update_links(struct host *host);

/* Calls on_roster() and on_fate() if they are due. They may close the host. */
void host_notify(struct host *host);

/* Completes the requests that the engine has not taken with LOST. */
void host_lose_requests(struct host *host);

void host_turn(struct host *host);

/* The timer fired; the turn of this iteration sets it again. */
void host_on_timer(void *context);

#endif
