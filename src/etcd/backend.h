/* SPDX-License-Identifier: MIT */
/* backend.h -- defines the interface through which etcd's services reach the replicated store.
 *
 *     kv_service, cluster_service, ...  -- propose, read, kv, status, roster -->  backend
 *     register_service, paxoskv_service -- ask_register, call_acceptor -------->
 *                                       <-- done -------------------------------
 *
 * An implementation embeds struct backend as its first member. All calls and completions are on one
 * thread. propose() and read() may be called at any time, except from inside a completion. After
 * such a call, the implementation makes sure that a turn of the event loop follows. A completion is
 * called exactly once, and never from inside propose() or read().
 */
#ifndef DECREE_ETCD_BACKEND_H
#define DECREE_ETCD_BACKEND_H

#include <decree/node.h>

#include "engine_members.h"
#include "kv.h"
#include "write_admission.h"

enum lease_event {
    LEASE_RENEWED = 1, /* the lease was renewed, or newly granted */
    LEASE_ENDED,
    LEASE_CHECKPOINTED, /* The lease's remaining time was written to the log. */
    LEASE_QUESTIONED    /* a member asks for the lease's remaining time */
};

enum backend_role {
    BACKEND_VOTER = 1,
    BACKEND_LEARNER,
    BACKEND_JOINING,  /* a learner that becomes a voter when it has caught up */
    BACKEND_IN_DOUBT, /* The member has lost records, and does not vote until it is repaired. */
    BACKEND_GONE      /* The member was removed from the cluster. */
};

struct extras_source;
struct host_metrics;
struct member_memory;

struct backend {
    const struct backend_ops *ops;
    /* The ids that clients see, from the roster. They change only if the founders have begun with
     * different ones, and the cluster's id also in a recovery. */
    uint64_t cluster_id;
    uint64_t member_id;
    enum backend_role role; /* this member's role, as of the last turn */
    bool has_lost_file;     /* The member sends its clients away. */
    /* It does so too while its cluster continues without it (disk_pressure.h). */
    bool is_out_of_room;
    const char *client_url; /* this member's first URL for clients, or NULL */
    uint64_t restored_sum;  /* see SnapshotResponse in rpc.proto */
    /* The release of libdecree if the member is embedded in a program, and otherwise NULL. Such a member
     * has no store, and hand_over() works at any voter. */
    const char *embedded_release;
    const char *lead_refusal; /* why the last hand_over() has failed, if that is known */
    uint64_t repairs;         /* how often this member has been repaired */
    /* How many promotions MemberPromote has made at this member, and how many have failed. */
    uint64_t promotions, promotions_failed;
    /* Called for each lease that a command names, after the command was applied. The lease need not
     * exist. May be NULL. */
    void (*on_lease_event)(void *context, int64_t id, enum lease_event event);
    /* Called with what another member has sent by backend_ops.tell. May be NULL. */
    void (*on_lease_message)(void *context, uint64_t member_id, const struct decree_value *value);
    void *lease_context;
    /* Called for each auth command that was applied without an error. May be NULL. */
    void (*on_auth_command)(void *context, const struct command *command);
    void *auth_context;
    /* Called for each command that was applied without an error, with its size. May be NULL. */
    void (*on_command)(void *context, size_t size, const struct kv_result *result);
    void *command_context;
    /* Called for each command that was applied without an error, unless the command writes keys
     * or compacts. Backups use this hook to stream the commands about leases and users. May be
     * NULL. */
    void (*on_side_command)(void *context, const struct command *command);
    void *side_context;
    /* When a lasting stream of such changes was last up to date, by the clock of the tasks; 0: never. */
    uint64_t followed_ms;
    /* Counts how often the store was replaced by one with a later revision. Services that keep
     * revisions or leases between turns check this number for a change. */
    uint64_t store_changes;
    /* The revisions before and after the last leap (kv.h) since the start. It counts as a change of the store. */
    int64_t leapt_from, leapt_to;
    /* The total cost (write_cost.h) of the applied commands. `throttles` counts those commands that ask
     * the members to slow down greedy clients (write_shares.h). */
    uint64_t applied_cost, throttles;
    /* The numbers of leases that were granted, revoked and expired. An expired lease also counts as
     * revoked. */
    uint64_t leases_granted, leases_revoked, leases_expired;
    /* The source from which a snapshot reads the member's ordered log and registers. It is NULL
     * if the member has neither. */
    const struct extras_source *extras;
    /* Counts the reads that have met a damaged value (kv_repair.h). It is NULL if the store has no
     * files. */
    const uint64_t *damaged_reads;
    struct member_memory *memory; /* The member's memory budget, or NULL if it has none. */
    /* Reads the node's metrics. Returns false if there is no node now. It is NULL for a backend
     * that never has a node. */
    bool (*metrics)(struct backend *backend, struct host_metrics *ret_metrics);
};

/* Returns the reason why the member sends its clients to other members, or NULL if it serves. */
static inline const char *backend_refusal(const struct backend *backend)
{
    if (backend->has_lost_file)
        return "decree: this member has lost a file, and cannot serve now; see file_lost in its log";
    if (backend->is_out_of_room)
        return "decree: this member has a full disk, and cannot serve now; see disk_too_small in its log";
    return NULL;
}

struct backend_status {
    uint64_t leader_id; /* 0 if no leader is known */
    /* A leader is known, or the voters have just changed and are electing one. */
    bool expects_leader;
    uint64_t term;          /* the round of the leader's ballot, or 0 without a leader */
    uint64_t decided;       /* slots known to be decided */
    uint64_t applied;       /* slots applied to the store */
    uint64_t storage_bytes; /* the size of the store on disk, or in memory if there is no disk */
    uint64_t storage_in_use_bytes; /* the part of storage_bytes that records need */
    /* Writes fail when more bytes than this are in use. A negative number means no limit. */
    int64_t storage_quota_bytes;
    uint64_t journal_bytes, checkpoint_bytes; /* the sizes of these files on disk */
    bool is_disk_low;  /* The disk is low on space, so the member refuses writes that add data. */
    bool is_disk_full; /* The disk is full, so the member cannot vote. */
    /* Without a leader, this is a human-readable guess at the reason, or NULL. It is valid until
     * the status is requested again. */
    const char *leaderless_reason;
    bool is_unanswered; /* There is no leader, and a peer takes connections but is not heard. */
    /* A human-readable text on how much of another member's checkpoint has arrived. It is NULL if
     * this member needs none. */
    const char *catching_up;
    /* A human-readable text if a leader is known but commands are not decided. Otherwise it is
     * NULL. */
    const char *stall;
    enum write_reason write_reason; /* why writes have waited for a while, or WRITE_ADMITTED */
    /* If not NULL, this text names a lost file, and the member takes no part in its cluster. */
    const char *lost_file;
    /* A human-readable description of a problem, or NULL. It is valid until the next turn. */
    const char *trouble;
};

#define UNANSWERED_CAUSES \
    "another process may run as this member, the way back may be cut, or the other side may be frozen or refuse this member"

#define LOST_FILE_ADVICE                                                                               \
    "Put the files back, and the member continues by itself. If they are gone and the others have no " \
    "quorum, run `decree snapshot save --without-quorum FILE` at its endpoint before you stop it, because it may have the last copy."

/* The completion of call_acceptor(), which is called once. `reply` is borrowed for the call.
 * `error` is 0 or LOST, and with LOST `reply` is NULL. */
typedef void backend_replied(void *argument, int error,
                             const struct decree_register_message *reply);

/* The errors of backend_count_write() for a refusal. They are positive, because the backend's own errors are negative. */
#define BACKEND_NO_SPACE 1
#define BACKEND_MEMORY_FULL 3

struct backend_ops {
    /* Proposes a command (machines/kv/command.h) for the log. `command` is borrowed, and the
     * backend takes its own reference. On success, `done` gets a const struct kv_result, which
     * is borrowed for the call. After an error, `done` gets no result. These errors are returned
     * without a call of `done`: FULL (try again later), TOO_LARGE, CLOSED, NOMEM. */
    int (*propose)(struct backend *backend, struct decree_value *command, decree_done *done,
                   void *argument);

    /* Begins a linearizable read. done is called when the store shows all that was decided before
     * this call. Errors: FULL, CLOSED. */
    int (*read)(struct backend *backend, decree_done *done, void *argument);

    /* Returns the current store. */
    const struct kv *(*kv)(struct backend *backend);

    /* Performs a txn that only reads, on the store as it is now. The outcome is borrowed until the
     * next query, or the next turn. */
    const struct kv_result *(*query)(struct backend *backend, const struct decree_value *command);

    /* Returns the term for clients, which never falls. It must be cheap, because every response
     * needs it. */
    uint64_t (*term)(struct backend *backend);

    void (*status)(struct backend *backend, struct backend_status *ret_status);

    /* Sends a request to the registers. Errors, without a call of done: FULL, INVALID, TOO_LARGE,
     * NOMEM, CLOSED; MISUSE: this member has no registers. */
    int (*ask_register)(struct backend *backend, const struct decree_register_request *request,
                        decree_register_done *done, void *argument);

    /* Sends a PREPARE or an ACCEPT to this member's acceptor of registers, for a proposer outside
     * of the cluster. Errors, without a call of done: as ask_register. */
    int (*call_acceptor)(struct backend *backend, const struct decree_register_message *message,
                         backend_replied *done, void *argument);

    /* These serve backend_admit() and backend_count_write(), and may be NULL. room() adds the facts of the quota and the disk. */
    void (*room)(struct backend *backend, struct write_facts *facts);
    void (*count_write)(struct backend *backend, enum write_reason reason);

    /* If this member is the leader, this asks another member to take over. The request may be
     * lost. */
    void (*hand_over)(struct backend *backend, uint64_t member_id);

    /* Sends bytes to a member's on_lease_message, as engine_tell() does. May be NULL. */
    bool (*tell)(struct backend *backend, uint64_t member_id, struct decree_value *value);

    /* Returns the members, which are borrowed until the next turn, or NULL if there is no node
     * now. */
    const struct roster *(*roster)(struct backend *backend);
    struct engine_progress (*progress)(struct backend *backend, decree_node_id member);

    /* Asks for a change of members, as engine_change() does. It sets change->strict and
     * change->learners_max from the server's settings. Errors, without a call of done: FULL, NOMEM,
     * CLOSED. */
    int (*change_members)(struct backend *backend, struct roster_change *change,
                          uint64_t timeout_ns, engine_changed *done, void *argument);
};

/* Adds the facts of memory, quota and disk to those of a write that adds data, and returns write_admit()'s answer. This
 * may raise the alarm, so do not call it from a completion. */
enum write_reason backend_admit(struct backend *backend, struct write_facts *facts);

/* Counts an answer, and returns 0 or its error: FULL for a wait; BACKEND_NO_SPACE, BACKEND_MEMORY_FULL, CORRUPT. */
int backend_count_write(struct backend *backend, enum write_reason reason);

/* Returns the encoded command, with one reference; NULL when out of memory. */
struct decree_value *command_value(const struct command *command);

/* Updates the counters after a command, and calls the on_ hooks of struct backend. Each
 * implementation of the backend calls this after each command. */
void backend_report_leases(struct backend *backend, const uint8_t *data, size_t size,
                           const struct kv_result *result);

/* Returns the role of a member of the roster, as far as this member knows. */
enum backend_role backend_role_of(struct backend *backend, const struct roster_member *member);

static inline bool backend_role_is_learner(enum backend_role role)
{
    return role == BACKEND_LEARNER || role == BACKEND_JOINING || role == BACKEND_IN_DOUBT;
}

/* Returns the member with this public id, or NULL. It is borrowed until the next turn. */
const struct roster_member *backend_find_member(struct backend *backend, uint64_t member_id);

/* These return the ids that releases before 0.6.0 give to a cluster and its founders. They are never
 * 0. start_plan.c chooses those of a new cluster. */
uint64_t backend_cluster_id(const char *cluster_token);
uint64_t backend_member_id(const char *cluster_token, const char *member_name);

#endif
