/* SPDX-License-Identifier: MIT */
/* node.h -- a member of a cluster: the core with a disk, a network and your state machine.
 *
 *     struct decree_node_options options = {
 *         .name = "n1",
 *         .cluster = "n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003",
 *         .data_dir = "./n1",
 *         .machine = {.context = &counter, .apply = apply, .save = save, .load = load, .digest_saved_bytes = true},
 *     };
 *     decree_node_open(&node, &options, NULL);
 *     decree_node_propose(node, "+1", 2, done, NULL);
 *     decree_node_propose_wait(node, "+1", 2, 5000, NULL, NULL);       the same, blocking
 *
 * A node runs a loop thread and threads for its disk. Any thread may call decree_node_propose() and
 * decree_node_read(). apply and the completions are called on the loop thread and must not block.
 * member.h opens the same node without threads, and groups.h many of them on shared threads.
 *
 * The option cluster names the first members, the founders. A new cluster begins when all of them run.
 * decree_node_change() changes the members while the cluster runs; the data directories remember them, so
 * the options of a member stay as they are. A damaged directory is repaired from the other members. A
 * member whose directory is lost must be replaced.
 *
 * If the disk fails a sync, the node logs the reason and ends with DECREE_FATE_FAILED. It acknowledges
 * nothing more, and the process continues. A full disk only makes the node wait.
 */
#ifndef DECREE_NODE_H
#define DECREE_NODE_H

#include <decree/paxos.h>
#include <decree/register.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The functions of a machine that keeps its state in files of its own, see disk.h. */
struct decree_disk_machine;
struct decree_position;

#define DECREE_MACHINE_VERSION_MAX 65535

/* The versions of a machine's code, see machine.h. All zero: the machine has only version 1. The functions get the
 * machine's context. They are called like apply: on its thread, and between its other calls. */
struct decree_machine_versions {
    /* The program can run all versions from oldest to newest; 0 means 1. A new cluster begins
     * with the version in `oldest`. Raise `oldest` to N only after every member has saved its
     * state under version N or later; see decree_node_save(). */
    uint32_t oldest, newest;

    /* A machine that begins to use the time in a later version names that version here. Under earlier ones it gets no
     * time and no wake-up, and its commands are those of the old program. Default: all versions use the time. */
    uint32_t first_with_time;

    /* If this is set, the cluster switches by itself as soon as all members can run a later version. That saves a step,
     * but the way back ends when the last member is upgraded. By default the cluster waits for decree_node_switch(). */
    bool switches_by_itself;

    /* Required with versions. Tells the machine which version its state has from now on. Later calls of apply,
     * of the save functions and of the digest must follow that version. The node calls enter
     * before it first calls any of these, and again after each convert and each load. The
     * machine only needs to remember the number, and need not save it. */
    void (*enter)(void *context, uint32_t version);

    /* Converts the state from one version to another, at the slot of a switch. A switch may skip
     * versions. Like apply, convert must have the same outcome at all members, and a replay
     * calls it again. The node first ends any save that is under way. Returns 0, or an error if
     * this member cannot go on: the node then ends with DECREE_FATE_FAILED, or its open fails.
     *
     * A machine in memory gets NULL as position, and needs no convert if its state keeps its
     * form. A machine on disk always needs convert. It must store the position together with the
     * converted state in one atomic step, as in apply.
     *
     * If `oldest` is above 1, the initial state of a new cluster already has that version.
     * convert may still be called, with `from` equal to `oldest`, and `to` may be the same
     * number. Members may differ in `oldest`, so converting an initial state must give exactly
     * the initial state of the later version.
     */
    int (*convert)(void *context, uint32_t from, uint32_t to,
                   const struct decree_position *position);

    /* May be NULL. Called just before load_begin, with the version under which the coming bytes were saved. The present
     * state keeps its own version until enter is called. */
    void (*loading)(void *context, uint32_t version);
};

/* The replicated program: a deterministic state machine. A start applies old commands again, so read machine.h
 * before you change what apply does.
 *
 * All functions are called on the loop thread and delay everything else there, so each call should take at
 * most a millisecond. */
struct decree_machine {
    void *context; /* the first argument of all functions */
    /* Called once for each decided command, in the order of slots, on the loop thread; not for
     * no-ops and the cluster's own entries, so slots have gaps.
     * The outcome must depend on the commands and on tick alone, not on a clock or random numbers. data
     * is valid during the call. If the command was proposed on this node, its completion is called
     * next and receives the returned pointer as result. The pointer may be NULL. */
    void *(*apply)(void *context, decree_slot slot, const uint8_t *data, uint32_t size);
    /* Needed for decree_node_propose_once(), at all members. Returns the size of the result that apply has just returned,
     * unless that is NULL. The node keeps a copy of these bytes for repetitions, so they must hold no pointer. */
    size_t (*result_size)(void *context, const void *result);

    /* Optional. Gets the cluster's time, in milliseconds since 1970: just before each apply, and alone in a
     * wake-up. Keep it for apply, and deal with all that is due by now, such as leases that end. Like a command, the time
     * is equal at all members and in each replay. It never goes back.
     *
     * The time of a command lies between its proposal and its decision, so a client counts its lease from when it asked.
     * It follows the clocks of a majority of the voters; while they disagree, it continues at the right speed. Commands need
     * release 0.7.0 at all members, and fail with REFUSED until then. */
    void (*tick)(void *context, uint64_t now_ms);
    /* Optional, with tick. Returns the time at which the state next needs a tick, or 0 for never. If no command comes by
     * then, the leader adds a wake-up to the log. It is called between commands, at some members only, so it must be quick
     * and change nothing. */
    uint64_t (*wake_at)(void *context);

    /* Optional, both or none. With them, the node writes the state to a file from time to time and when it closes,
     * and deletes the part of the journal that the file replaces. A member that was away for long receives the state
     * instead of all commands. Without them, the journal is kept, and each start applies all commands again.
     *
     * save returns the whole state in memory from malloc(), which the node frees; after an error, the node tries again
     * later. load replaces the whole state. It returns an error, such as CORRUPT, only if it has changed nothing. Both
     * return 0 otherwise. */
    int (*save)(void *context, void **ret_data, size_t *ret_size);
    int (*load)(void *context, const void *data, size_t size);

    /* A state of more than some MiB takes the next six functions instead, which work in slices.
     *
     * Begins to save the state as it is now. apply is called between the next calls, and its changes
     * must not appear in what save_next returns. Returns a pointer for these calls, or NULL if the
     * state cannot be saved now: the node tries again later. */
    void *(*save_begin)(void *context);
    /* Writes the next bytes, up to size, to data, and their number to ret_size: also fewer, or none,
     * if the time is up. size is at least 128 KiB. Returns 1 if there are more, 0 at the end, or an
     * error, which ends the saving. */
    int (*save_next)(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size);
    /* Frees what save_begin has made, complete or not. */
    void (*save_end)(void *context, void *save);

    /* Begins to load a state that save_next wrote, at this or another member. The present state
     * stays as it is until load_end. Returns a pointer for these calls, or NULL without memory. */
    void *(*load_begin)(void *context);
    /* Takes the next bytes, in portions of any size. Returns 0 or an error, such as CORRUPT. */
    int (*load_next)(void *context, void *load, const uint8_t *data, size_t size);
    /* If accept is true, all bytes have come: the loaded state replaces the present one. Otherwise it
     * is dropped. Frees what load_begin has made. Returns 0, or an error if the bytes are no complete
     * state; then the present one stays. */
    int (*load_end)(void *context, void *load, bool accept);

    /* May be NULL: returns about how many bytes a saved state would have now, or 0 if it is just
     * changing. When the state has become much smaller, the node saves it anew, so deleted data give
     * their disk space back also if nothing is written after that. While it grows as fast as the
     * journal, the node waits for the end of a burst of commands before it saves. Must be quick. */
    uint64_t (*save_size)(void *context);

    /* Returns a number that is equal for equal states, also after a load and in later releases of the program; or 0 if
     * it has none at the moment. With it, a node checks two things:
     *
     *   - It notes digests in its journal. If a replay contradicts a note, the open fails with VERSION.
     *   - It compares its state with its peers' at equal slots. If it differs from a majority of the voters, it ends with
     *     DECREE_FATE_DIVERGED. Without a majority, the nodes log the error members_differ and go on.
     *
     * It is called like apply, between commands; also during a save, the open and the close. A busy node spends about
     * 1 % of its time on it, so a slow digest is called less often, and a crash leaves more commands without a note.
     *
     * A node with data_dir or storage needs one of digest, digest_saved_bytes and without_digest. */
    uint64_t (*digest)(void *context);
    /* Only digests of equal versions are compared, so raise this number when the digest changes. */
    uint32_t digest_version;
    /* The digest is a checksum of what save returns. Equal states must then have equal bytes. */
    bool digest_saved_bytes;
    bool without_digest; /* nothing notices a changed apply, or members that differ */

    struct decree_machine_versions versions;

    /* For a state in files of its own: these functions replace apply, tick, and those that save and load. */
    const struct decree_disk_machine *disk;
};

enum decree_log_level { DECREE_LOG_DEBUG = 1, DECREE_LOG_INFO, DECREE_LOG_WARN, DECREE_LOG_ERROR };

/* A network in memory for nodes of one process: pass the same hub to each. */
struct decree_hub;

/* A network of your own, see transport.h. */
struct decree_transport;

/* A storage of your own, see storage.h. */
struct decree_storage;

enum decree_role {
    DECREE_ROLE_VOTER = 1,
    DECREE_ROLE_LEARNER, /* has all commands and takes requests, but counts in no quorum */
    DECREE_ROLE_JOINING, /* a learner that becomes a voter when it has caught up */
    DECREE_ROLE_LEAVING  /* it leaves when the others have taken over, and should run until then */
};

/* Of a member, as this node sees it. */
enum decree_progress {
    DECREE_PROGRESS_CURRENT = 1,
    DECREE_PROGRESS_BEHIND,    /* it lags, or it may lag because this node knows no leader */
    DECREE_PROGRESS_SILENT,    /* not heard within an election timeout */
    DECREE_PROGRESS_REPAIRING, /* its directory was damaged; it does not vote meanwhile */
    DECREE_PROGRESS_EMPTIED,   /* it has lost its directory, and must be replaced */
};

struct decree_member {
    decree_node_id id;
    enum decree_role role;
    enum decree_progress progress;
    decree_slot applied; /* as it has last reported */
    char name[64];
    char address[264]; /* "host:port"; empty if it has none */
};

struct decree_member_list {
    bool changing; /* a change is not complete yet */
    uint32_t prepare_quorum, vote_quorum;
    uint32_t count;
    struct decree_member members[DECREE_MEMBERS_MAX];
};

/* Why a node takes no further part in its cluster. Close it in each case. The next step depends on the fate:
 *
 *     OUTDATED, DIVERGED             open it again at once, with a machine in its first state
 *     FAILED                         remove the cause, and open it again
 *     UNFIT                          open it with another program
 *     EMPTIED, FOREIGN, SUPERSEDED   do not open it again: an operator has to replace or add the member
 *     REMOVED                        do not open it again; its data can be deleted
 *
 * A node without data_dir can never be opened again. A diverged node that cannot repair itself says so in its text. */
enum decree_fate {
    DECREE_FATE_REMOVED = 1,
    DECREE_FATE_EMPTIED,    /* the member has lost its data: replace it, and join */
    DECREE_FATE_FOREIGN,    /* the directory is of another cluster or member */
    DECREE_FATE_SUPERSEDED, /* a new cluster was recovered from this one */
    DECREE_FATE_OUTDATED,   /* the directory has lost records; the next open repairs it */
    DECREE_FATE_FAILED, /* the disk has failed a sync, or memory has run out; see decree_node_fate() */
    /* The node has applied other commands than a majority of the voters, or has another state (see
     * decree_machine.digest). Drop the machine's state. The next open repairs the node. */
    DECREE_FATE_DIVERGED,
    /* This program cannot run the machine's version in force (machine.h), or its state contradicts a note. */
    DECREE_FATE_UNFIT
};

struct decree_member_options {
    /* A change has added this node to a running cluster. The option cluster lists it and at least one
     * running member. Ignored once the data directory belongs to a member. */
    bool join;
    /* The same on a hub or your own transport: the id that the change gave to this node. cluster and
     * the quorums are those of the founders, and name is required. Give it at every start. */
    decree_node_id join_as;
    /* Both may be NULL. They get decree_node_options.context, are called on the loop thread, possibly before
     * decree_node_open() has returned, and must not block. Their arguments are valid during the call.
     * changed: with the members at the start, and when anything but their progress has changed. */
    void (*changed)(void *context, const struct decree_member_list *list);
    /* Called once; text says why, and what to do. Open requests end with LOST, and new ones fail
     * with CLOSED. Close the node from another thread. */
    void (*ended)(void *context, enum decree_fate fate, const char *text);
};

/* TLS between the members; all zero: none. Both sides of each connection show a certificate of the CA, and
 * that of the called member must be for its host in cluster. Any such certificate can vote, so the CA
 * should sign nothing else, or the allowed names must be set. Files are in PEM. The node takes changed
 * files by itself, and keeps the old ones if the new ones are unusable. Not for a hub or your own transport. */
struct decree_tls_options {
    const char *certs_dir; /* made by `decree cert member`; the default of the next four */
    const char *cert_file, *key_file, *ca_file; /* required without certs_dir */
    const char *crl_file;                       /* revoked certificates */
    /* Lists with commas; at most one of the two. The certificate of a caller must match one entry. */
    const char *allowed_common_names, *allowed_hostnames;
    /* Also works with members that have no TLS, and so lets anybody in. This is for switching a running
     * cluster: restart each member with it, then each without it. */
    bool allow_plaintext;
};

struct decree_node;

struct decree_node_options {   /* strings and structs are copied; 0 and NULL mean the default */
    const char *name;          /* this node's name in cluster; default: the first */
    const char *cluster;       /* "name=host:port,...", the same on all; ids are 1, 2, ... */
    const char *cluster_token; /* nodes with another token are refused; default "decree" */
    const char *data_dir;      /* created if missing; required for a member with an address */
    const char *network;       /* between the members: "tcp", "http" or "grpc"; default tcp */
    struct decree_hub *hub;    /* a network in memory instead */
    struct decree_transport *transport;   /* your own network instead */
    struct decree_machine machine;        /* required */
    uint32_t prepare_quorum, vote_quorum; /* default: majorities */
    uint32_t heartbeat_ms;                /* default 100 */
    uint32_t election_ms;                 /* default 1000 */
    uint32_t value_bytes_max;             /* of a command of this node; default 2 MiB */
    bool without_registers;               /* no decree_node_register(), and no acceptor for it */
    uint64_t register_versions;           /* kept of each key; default: all */
    enum decree_log_level log_level;      /* default: WARN */
    /* Receives log lines, on any of the node's threads; NULL: standard error. */
    void (*log)(void *context, enum decree_log_level level, const char *line);
    /* Called on the loop thread when the node learns of another leader, possibly before the open has returned. leader
     * is 0 while none is known, and decree_node_self(node) while this node leads. It is a hint: briefly, two nodes
     * may both believe that they lead. */
    void (*leader_changed)(void *context, struct decree_node *node, decree_node_id leader);
    void *context;          /* of log, leader_changed and the functions in members */
    uint64_t journal_bytes; /* a saved state replaces a larger journal; default 64 to 512 MiB */
    struct decree_member_options members;
    struct decree_tls_options tls;
    /* "host:port" on which the node listens, such as "0.0.0.0:7001" in a container or behind NAT. The others still
     * call the address in cluster, which is the default. */
    const char *listen;
    /* "first": this member leads whenever it is well. "last": only while no other can. The default is "normal". */
    const char *lead;
    const struct decree_storage *storage; /* instead of the files in data_dir */
    /* A new cluster begins with the state in this file of decree_node_export_wait(). Give the same file to all founders,
     * whose data_dir must be new; names and addresses are free. Slots continue 10^9 above the file's. Later starts, and
     * members that join, ignore it; only with members.join_as the first start needs it. */
    const char *found_from;
    /* "host:port" at which the node answers GET /metrics for Prometheus, to anybody and without TLS. Default: nowhere. */
    const char *metrics_listen;
    /* Makes no socket admin.sock in data_dir. Through it, this process's user and root can run `decree status`, `member`,
     * `move-leader` and `snapshot save`, with `--data DIR`. Groups and nodes with storage have none. */
    bool without_admin;
    /* A member with an address may lack data_dir. It forgets its votes when it is closed, so it must be replaced. If it
     * is opened again while its cluster runs, it ends with DECREE_FATE_EMPTIED. */
    bool without_data_dir;
    /* A new cluster gives its ids in the order of the names, so founders may list each other in any order. Set it at
     * all founders. Without it, a new founder takes the order of one that runs already, or else its own. Not for a hub
     * or your own transport. */
    bool ids_by_name;
    /* For a quick close, or a test of a replay; see decree_node_close(). */
    bool without_save_at_close;
    bool disk_threads; /* for decree_member_open(), see there */
    /* The sessions that the cluster keeps when this node opens one; default 16384. The table never shrinks. */
    uint32_t sessions_max;
};

/* Opens the data directory, replays it into the machine, starts the threads and returns. Elections
 * follow later. A node with a new directory first asks its peers whether the cluster runs
 * already; one that joins waits some seconds for them.
 * On failure ret_error_text, unless it is NULL, receives a sentence that the caller
 * frees with free(). Errors: INVALID, QUORUM, NOMEM, LOCKED, IDENTITY, CORRUPT, VERSION, IO; NOT_FOUND for found_from. */
int decree_node_open(struct decree_node **ret_node, const struct decree_node_options *options,
                     char **ret_error_text);

/* Called once, on the loop thread. error is 0, or LOST if the outcome is unknown. That happens when
 * the node closes or ends first, or catches up by loading a peer's state, or to a state that a voter
 * contradicts. result is the pointer that apply returned; for a read it is NULL. */
typedef void decree_done(void *argument, int error, decree_slot slot, void *result);

/* Proposes a command, and calls done after this node has applied it. Copies data. Any thread may
 * call this. After an error, done is not called: FULL, TOO_LARGE, CLOSED, NOMEM. */
int decree_node_propose(struct decree_node *node, const void *data, size_t size, decree_done *done,
                        void *argument);

/* Calls done when the machine has applied every command that was decided before this call. Then
 * done, on the loop thread, can read the machine linearizably. Any thread may call this. Errors are
 * those of decree_node_propose().
 *
 * This needs a quorum. To read without one, read the machine itself: under a lock of your own that apply and load_end
 * also take, or on the owner's thread of member.h. Such a read sees the state after some decided command, but that
 * state may be of any age, and may lack a command that another node has acknowledged. */
int decree_node_read(struct decree_node *node, decree_done *done, void *argument);

/* Copies what the caller of a blocking function needs. It runs on the loop thread between two commands, so it may read
 * the state. It is called only while the caller still waits, so argument may point to the caller's stack. */
typedef void decree_take(void *argument, void *result);

#define DECREE_FOREVER UINT64_MAX

/* Proposes a command, and blocks until this node has applied it, but at most for timeout_ms. Returns 0 exactly if it
 * has called take, unless that is NULL, with the pointer that apply returned. Errors: LOST, also after the timeout: the
 * command may still be applied; FULL: the node had no room until the timeout; TOO_LARGE, CLOSED, NOMEM; MISUSE on the
 * loop thread. */
int decree_node_propose_wait(struct decree_node *node, const void *data, size_t size,
                             uint64_t timeout_ms, decree_take *take, void *argument);

/* The same for a linearizable read. take receives the machine's context as result. */
int decree_node_read_wait(struct decree_node *node, uint64_t timeout_ms, decree_take *take,
                          void *argument);

/* REQUESTS. After LOST, or when a member dies, a client does not know whether its command was applied. So it opens a
 * session once, numbers its commands, and repeats each with the same id, at any member, until it has an answer:
 *
 *     struct decree_request_id id = {0};
 *     decree_node_open_session_wait(node, 5000, &id.session, NULL);
 *     id.number++;
 *     while (decree_node_propose_once_wait(node, id, "+1", 2, 5000, take, &answer) == DECREE_LOST)
 *         continue;
 *
 * The machine gets the command once, and a repetition gets the first result. That holds through restarts, saves and changes
 * of members. The machine needs result_size, or recall if it is on disk.
 *
 * A session remembers its last DECREE_SESSION_WINDOW numbers, so that many requests may be under way. When a cluster has
 * options.sessions_max sessions, a new one ends the least recently used one. A node keeps the latest 16 MiB of results.
 * Beyond these bounds a request gets EXPIRED: it is not applied and never will be, but an earlier attempt may have been. */
#define DECREE_SESSION_WINDOW 8u
#define DECREE_SESSIONS_MAX 1048576u     /* the limit of options.sessions_max */
#define DECREE_RESULT_BYTES_MAX 1048576u /* A larger result is not kept. */

struct decree_request_id {
    uint64_t session; /* random, and below 2^63 */
    uint64_t number;  /* The client counts its requests, from 1. */
};

/* Opens a session, which is valid at all members and needs no close. done gets a pointer to its uint64_t id as result.
 * A cluster's first session ends the way back to release 0.6.0, so done gets REFUSED while a member is not known to run a
 * later one. Any thread may call this. Errors: those of decree_node_propose(); MISUSE if the machine has neither
 * result_size nor recall. */
int decree_node_open_session(struct decree_node *node, decree_done *done, void *argument);

/* The same, blocking. It waits for an old member too, and the text of REFUSED names it. ret_error_text may be NULL; after
 * an error, the caller frees the text with free(). Errors: also those of decree_node_propose_wait(). */
int decree_node_open_session_wait(struct decree_node *node, uint64_t timeout_ms,
                                  uint64_t *ret_session, char **ret_error_text);

/* These work like decree_node_propose() and decree_node_propose_wait(), for a request. Its id takes 32 bytes of
 * value_bytes_max. The result may be the node's copy, so only read it; a repetition has a slot of its own. Further
 * outcomes: EXPIRED; CONFLICT if the id was used for other bytes; REFUSED as above. Further errors of the call: INVALID for a
 * session or number 0; MISUSE as above. */
int decree_node_propose_once(struct decree_node *node, struct decree_request_id id,
                             const void *data, size_t size, decree_done *done, void *argument);
int decree_node_propose_once_wait(struct decree_node *node, struct decree_request_id id,
                                  const void *data, size_t size, uint64_t timeout_ms,
                                  decree_take *take, void *argument);

/* Returns this node's id. That of a founder is its place in the cluster, from 1, but see ids_by_name. Later
 * members have ids from 33 to 2^31 - 1, and no id is used twice. Any thread may call this. */
decree_node_id decree_node_self(const struct decree_node *node);

/* Called once, on the loop thread. answer is valid during the call. */
typedef void decree_register_done(void *argument, const struct decree_register_answer *answer);

/* Sends a request to the registers, see decree/register.h. Copies key and value. The request's name
 * is ignored, and its deadline is a time of CLOCK_MONOTONIC. done also receives LOST if the node
 * closes. Any thread may call this. After an error, done is not called: INVALID, FULL, TOO_LARGE,
 * CLOSED, NOMEM, or MISUSE if the node was opened without registers. done receives MISUSE if too many
 * other voters were. */
int decree_node_register(struct decree_node *node, const struct decree_register_request *request,
                         decree_register_done *done, void *argument);

/* Copies the core's status after the last turn of the loop. Any thread may call this. */
void decree_node_status(struct decree_node *node, struct decree_status *ret_status);

struct decree_metrics {              /* counts since the node was opened, unless they say "now" */
    uint64_t leader;                 /* now; 0: none is known */
    uint64_t members, members_heard; /* now; heard within an election timeout, with this node */
    uint64_t applied;                /* now: every slot up to this one */
    uint64_t leader_changes, elections; /* new leaders that it has seen; its own attempts to lead */
    uint64_t proposals, reads, register_requests; /* of this node's program */
    uint64_t messages_sent, messages_received;    /* of the log */
    uint64_t bytes_sent, bytes_received;          /* over sockets, with the present members */
    uint64_t syncs, sync_ns;                      /* of the journal, and their total time */
    uint64_t journal_bytes, checkpoint_bytes;     /* now */
    uint64_t checkpoints, transfers;              /* saved states: written; received from a peer */
    uint64_t turns, turn_ns; /* of the loop, and their total time, which includes that of apply */
};

/* Fills in the metrics. Any thread may call this. It waits for the loop thread, but at most for 100 ms, and then returns
 * the earlier values. */
void decree_node_metrics(struct decree_node *node, struct decree_metrics *ret_metrics);

/* Returns why the node has ended, or 0 while it takes part; it is set before members.ended is called. After
 * DECREE_FATE_FAILED, *ret_errno is the errno of the failure; else 0. *ret_text is the text that members.ended
 * gets, or empty, and is valid until the node closes. Both may be NULL. Any thread may call this. */
enum decree_fate decree_node_fate(struct decree_node *node, int *ret_errno, const char **ret_text);

/* Lets the loop thread poll for up to spin_us microseconds before it sleeps, while events come that often
 * and its core is free. This trades CPU time for the latency of single commands; 500 suits one machine or
 * a fast network. The default, 0, switches it off. Any thread may call this. Errors: INVALID above 10,000;
 * MISUSE for a node of member.h or groups.h. */
int decree_node_spin(struct decree_node *node, uint32_t spin_us);

/* Copies the members as this node knows them. Any thread may call this. */
void decree_node_members(struct decree_node *node, struct decree_member_list *ret_list);

enum decree_change_kind {
    DECREE_CHANGE_ADD = 1,     /* to: "name=host:port". It votes when it has caught up */
    DECREE_CHANGE_ADD_LEARNER, /* likewise, but it waits for PROMOTE */
    DECREE_CHANGE_ADD_VOTER,   /* likewise, but quorums count it even before it runs */
    DECREE_CHANGE_PROMOTE,     /* member */
    DECREE_CHANGE_REMOVE,      /* member */
    DECREE_CHANGE_UPDATE,      /* member; to: its new "host:port" */
    DECREE_CHANGE_REPLACE,     /* member; to: as for ADD, or NULL for the same name and address */
    DECREE_CHANGE_SET, /* to: all voters, with commas; a present member needs only its name */
    /* Ends a change that waits for former voters that are gone for good. Register versions that only they
     * had are lost, and they must stay off. */
    DECREE_CHANGE_SETTLE
};

struct decree_change {
    enum decree_change_kind kind;
    decree_node_id member;
    const char *to;                       /* names alone if the founders have no addresses */
    uint32_t prepare_quorum, vote_quorum; /* SET only; default: majorities */
    uint32_t timeout_ms;                  /* default 30000 */
    bool force;                           /* even if too few running voters are left */
};

/* Called once, on the loop thread. text explains an error, and is valid during the call.
 *   0         decree_node_members() shows the change. added is the new member of ADD or REPLACE, and
 *             otherwise 0. Start the new members now; the list is changing until they have taken over
 *   INVALID   the change is malformed
 *   REFUSED   it is impossible or unsafe; nothing has changed
 *   LOST      the time is up, or the node has ended or closes; the change may still happen
 *   NOMEM */
typedef void decree_change_done(void *argument, int error, decree_node_id added, const char *text);

/* Asks for a change of the members, at any member. Copies change and its string. Any thread may call
 * this. After an error, done is not called: FULL, CLOSED, NOMEM. */
int decree_node_change(struct decree_node *node, const struct decree_change *change,
                       decree_change_done *done, void *argument);

/* Makes the voter with the id to the leader. Ask at the leader, or at that voter. With to 0, this node only gives up
 * the lead, if it has it, to the voter that has come furthest: do that before a planned stop, and the cluster needs no
 * election timeout. done is called once, on the loop thread, with the new leader in the place of added. Its errors:
 * REFUSED, with the reason; LOST after timeout_ms. Any thread may call this. After an error, done is not called: FULL
 * while another hand-over is under way, CLOSED. */
int decree_node_hand_over(struct decree_node *node, decree_node_id to, uint64_t timeout_ms,
                          decree_change_done *done, void *argument);

/* The same, blocking. Errors: all of these; MISUSE on the loop thread. */
int decree_node_hand_over_wait(struct decree_node *node, decree_node_id to, uint64_t timeout_ms);

/* decree_node_change(), blocking for at most the timeout of the change. ret_added and ret_error_text may be NULL. After an
 * error, the caller frees the text with free(). Errors: those of the call and of its completion; MISUSE on the loop thread. */
int decree_node_change_wait(struct decree_node *node, const struct decree_change *change,
                            decree_node_id *ret_added, char **ret_error_text);

/* Blocks until all changes of the members that were decided before this call are over: the new members vote, and the former
 * ones may be closed. At a member that a change removes, it returns 0 when that member has ended with DECREE_FATE_REMOVED.
 * Errors: LOST after the timeout, for example because a new member does not run; CLOSED: the node has ended for another
 * reason; FULL, NOMEM; MISUSE on the loop thread. */
int decree_node_settle_wait(struct decree_node *node, uint64_t timeout_ms);

/* Ends the functions named decree_node_*_wait() for this node, so that you can join your threads before you close it. Those
 * that block now return LOST, and their requests may still take effect. All later ones return CLOSED, and request nothing.
 * The node continues, and so do the functions with completions. Any thread may call this, but no signal handler. */
void decree_node_end_waits(struct decree_node *node);

/* Writes a backup to a file, for found_from, while the node continues. It has the machine's state and version, the sessions and
 * the registers, with all that any member has acknowledged before this call. The file appears whole or not at all. It replaces
 * only an earlier export of this cluster, or the file that this was founded from. ret_error_text is that of
 * decree_node_open(). Errors: LOST after the timeout, as without a quorum; REFUSED: the file must stay, or the machine
 * cannot save, or is a broadcast's; IO, CLOSED, NOMEM, or the machine's; MISUSE on the loop thread. */
int decree_node_export_wait(struct decree_node *node, const char *path, uint64_t timeout_ms,
                            char **ret_error_text);

struct decree_recovery {
    decree_slot decided; /* the member knew all slots up to this one as decided */
    uint64_t kept;       /* later commands that it had voted for; they are decided now */
    uint64_t missing;    /* slots between these that it lacks; they stay empty */
    bool damaged;        /* the directory had lost records */
};

/* For a cluster whose majority is lost for ever: makes a new cluster of the closed member with this
 * directory. Commands and register versions that only the others had are lost. Then open the node with
 * its usual options, and add members. Blocks. ret_recovery may be NULL; ret_error_text is that of
 * decree_node_open(). Errors: NOT_FOUND, LOCKED, CORRUPT, VERSION, IO, NOMEM. */
int decree_node_recover(const char *data_dir, struct decree_recovery *ret_recovery,
                        char **ret_error_text);

/* Saves the state, stops the node, syncs its journal, completes open requests with LOST, joins the threads
 * and frees the memory. Do not call this from a completion. The caller ensures that no other call for this
 * node runs at the same time or later. NULL is allowed.
 *
 * The node takes no requests during the save, but it still votes and applies commands. The save is left out if the
 * node has ended, if nothing has changed, or if the state may be wrong because it has served nobody since a replay.
 * If the save fails, or makes no progress for 10 s, the node logs state_not_saved. The journal has all commands anyway. */
void decree_node_close(struct decree_node *node);

/* Free a hub after all nodes that use it are closed. */
int decree_hub_new(struct decree_hub **ret_hub);
void decree_hub_free(struct decree_hub *hub);

#ifdef __cplusplus
}
#endif

#endif
