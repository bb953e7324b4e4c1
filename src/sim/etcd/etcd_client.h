/* SPDX-License-Identifier: MIT */
/* etcd_client.h -- a simulated client of etcd's services. It uses one member and one login, and has
 * at most one call and one stream open. Each client has one of these roles:
 *
 *     client_keys.c      writers, which send puts, deletes, ranges and txns
 *                        the administrator, which changes users, compacts, and moves the leader
 *     client_leases.c    sessions, which grant leases and take locks
 *     client_keepers.c   keepers, which renew the leases of sessions
 *     client_observer.c  the observer of an election
 *     client_watches.c   watchers
 *     client_archivist.c the archivist, which saves and restores snapshots
 *     client_inspector.c the inspector, which asks members about themselves
 *     client_registers.c the registrar, which uses a register
 *
 * A client acts, and then waits for the answer or pauses. It repeats no write. Clients look at the
 * model to choose requests that hit edge cases, such as the exact revision of a compaction.
 */
#ifndef DECREE_SIM_ETCD_CLIENT_H
#define DECREE_SIM_ETCD_CLIENT_H

#include "etcd_members.h"
#include "etcd_wire.h"
#include "random_range.h"

#define ETCD_CLIENTS_MAX (4 * SIM_CLIENTS_MAX + 6)
#define ETCD_TOKEN_BYTES 128u

enum etcd_phase {
    ETCD_PHASE_WORK = 1,
    ETCD_PHASE_QUIET,   /* No new work begins, but watchers stay and read. */
    ETCD_PHASE_PROGRESS /* As in ETCD_PHASE_QUIET, but watchers also ask for progress. */
};

struct etcd_client;

struct etcd_clients {
    struct etcd_members *members;
    struct etcd_checks *checks;
    const struct sim_options *options;
    enum etcd_phase phase;
    unsigned nodes; /* the set of nodes that clients try */
    struct etcd_client *all[ETCD_CLIENTS_MAX];
    unsigned count;
    /* The number of ordinary clients, whose role lacks is_operator. The run's operations are
     * divided among them. */
    unsigned user_count;
    /* These are buffers for the next request, and for the text of a result. */
    struct byte_buffer out, text;
    struct model_heap scratch; /* holds the response that is being read */
    /* Counts the values that client_make_value() has made for writes, so that each is unique. */
    uint64_t values;
    int64_t leases; /* the id of the last lease */
    uint64_t calls, answers;
};

struct etcd_role {
    size_t size;      /* the size of the role's struct, which begins with the client */
    bool is_operator; /* The client logs in as root, and acts at a pace of its own. */
    /* Takes the client's next action, such as a call. Returns the pause until its next action,
     * which is ignored if the action has scheduled that itself. */
    uint64_t (*act)(struct etcd_client *client);
    /* Handles an answer without an error. This function and all that follow may be NULL. */
    void (*answered)(struct etcd_client *client, const uint8_t *message, size_t size);
    /* Handles a message of the stream. Returns false if the client does not read now. */
    bool (*receive)(struct etcd_client *client, const uint8_t *message, size_t size);
    /*
     * ended() is called when the member ends the stream. closed() follows it, and is also called
     * when the client leaves.
     */
    void (*ended)(struct etcd_client *client, enum grpc_status status, const char *text);
    void (*closed)(struct etcd_client *client);
    /* This is called when the member that serves the client's stream is idle at this revision. */
    void (*rests)(struct etcd_client *client, int64_t revision);
    /* This is called when the member that serves the client's stream has applied commands. It must
     * not call a member. */
    void (*sees)(struct etcd_client *client);
    /* Returns true if the server may end the stream without an error now. If this function is NULL,
     * the end of a stream never fails the check in client_judge_end(). */
    bool (*may_end)(const struct etcd_client *client);
    /* This invites the client to renew `lease` at `node` now. The renewal is then likely to race
     * with an expiry, a record of the lease's remaining time, or a change of leader. The test wants
     * these races; see etcd_members.on_chance. It must not call a member. */
    void (*tempt)(struct etcd_client *client, unsigned node, int64_t lease);
    /* Returns true if the client still waits for something on its stream. The run's last phases ask
     * this. */
    bool (*waits)(const struct etcd_client *client);
    /* Frees what the role has allocated, at the end of the run. */
    void (*release)(struct etcd_client *client);
};

struct etcd_client {
    struct etcd_clients *clients;
    const struct etcd_role *role;
    unsigned id, node;
    struct prng prng;
    struct channel_peer peer; /* the client's address; clients i and i + 3 have the same host */
    struct model_caller caller;
    char token[ETCD_TOKEN_BYTES];
    bool needs_login, lies; /* `lies` is set if the client's login has a wrong password. */
    bool has_said_all;      /* The client has closed its side of the stream. */
    /* The client acts now because of etcd_clients_stir(). */
    bool is_stirred;
    /* This numbers the client's scheduled actions. Events with an earlier number are ignored. */
    uint64_t turn;
    /* The number of answers that the client has got, including refusals for lack of a right. */
    uint64_t answers;
    struct grpc_local *local, *stream; /* the open call and the open stream; each may be NULL */
    struct check_call call, stream_call;
    struct byte_buffer pieces; /* gathers the pieces of a large message of the stream */
    void (*answered)(struct etcd_client *client, const uint8_t *message, size_t size);
    /* The client reads its range through RangeStream, and gathers the chunks in `pieces`. */
    bool is_chunked;
    bool reads_late; /* The client takes this answer in pieces, and pauses before one of them. */
    bool has_paused;
    struct grpc_call *paused_call; /* the call that waits for the end of that pause, or NULL */
    bool is_modelled; /* call.op describes the request, so check_txns.c can check the answer. */
};

struct session {
    struct etcd_client client;
    int64_t lease, seconds; /* The lease is 0 if the session has none. */
    int64_t last_lease;
    uint64_t renewed_ns; /* when the last grant or renewal was sent */
    const char *held;    /* the key of the lock that the session holds, or NULL */
    /* This is the revision of the key `held`, if a campaign has won it, and otherwise 0. */
    int64_t made;
    /* This is the lease that the session has asked about, or 0 if it has asked for the list. */
    int64_t asked;
    /* The key-value pair that the session's Proclaim call in flight writes. The key is NULL for
     * other calls. */
    struct model_pair proclaimed;
    bool with_keys, campaigns, has_won;
};

/* Forgets the session's lease. A lock that it holds ends with the lease. */
void session_drop_lease(struct session *session);

extern const struct etcd_role etcd_writer, etcd_administrator, etcd_session, etcd_keeper,
    etcd_observer, etcd_watcher, etcd_archivist, etcd_inspector, etcd_registrar;

void etcd_clients_init(struct etcd_clients *clients, struct etcd_members *members);
/* Call this after the members have stopped. */
void etcd_clients_release(struct etcd_clients *clients);

/* Adds a client. The order matters for two roles. Add a keeper right after the session whose
 * lease it renews. Add a follower right after the archivist whose snapshots it uses. */
void etcd_clients_add(struct etcd_clients *clients, const struct etcd_role *role);

/* Makes about half of the pausing clients act within this time. */
void etcd_clients_stir(struct etcd_clients *clients, uint64_t within_ns);

/* Restricts the clients to this set of nodes. */
void etcd_clients_use(struct etcd_clients *clients, unsigned nodes);

/* ---- for the roles ---- */

static inline struct model *client_model(const struct etcd_client *client)
{
    return &client->clients->checks->model;
}

static inline struct etcd_member *client_stream_member(const struct etcd_client *client)
{
    return &client->clients->members->all[client->stream_call.node];
}

static inline uint64_t client_now(const struct etcd_client *client)
{
    return client->clients->checks->world->now_ns;
}

static inline bool client_one_in(struct etcd_client *client, uint64_t count)
{
    return prng_below(&client->prng, count) == 0;
}

/*
 * Returns a random pause with about this mean. Many pauses end at the same moments, so that calls
 * of different clients meet.
 */
uint64_t client_pause(struct etcd_client *client, uint64_t mean_ns);

/* Makes the client act after this time, instead of when it had planned to. */
void client_rest(struct etcd_client *client, uint64_t pause_ns);

/* Returns the time in which a steady cluster must answer. */
uint64_t client_patience_ns(const struct etcd_client *client);

/* Chooses the client's member again, often the leader. */
void client_move(struct etcd_client *client);

/* Returns the client's member if that can take a request now, and otherwise NULL. A client without
 * a stream may first move to another member. */
struct etcd_member *client_member(struct etcd_client *client);

/* These make the parts of requests. */
struct model_op *client_new_op(struct etcd_client *client, enum command_op kind);
const char *client_key(struct etcd_client *client, uint64_t number);
void client_draw_range(struct etcd_client *client, const char **ret_key, const char **ret_end);
struct kv_bytes client_make_value(struct etcd_client *client, size_t padding);
struct kv_bytes client_draw_value(struct etcd_client *client);
int64_t client_draw_revision(struct etcd_client *client);
int64_t client_draw_lease(struct etcd_client *client);

/* Returns what the checkers need to know about a request that is sent now. */
struct check_call client_describe(const struct etcd_client *client, unsigned node,
                                  const struct model_op *op, bool is_serializable);

/* These send the request in clients->out to the client's member, which must be serving.
 * client_perform() first encodes `op` into clients->out. client_open() opens a stream.
 *
 * waits_for is NULL, unless the stream asks for a lock. It then gives the range of the lock's
 * keys. Such a stream carries only one request, and the client waits for its end as it would for
 * an answer.
 */
void client_perform(struct etcd_client *client, const struct model_op *op, bool is_serializable);
void client_invoke(struct etcd_client *client, const char *path, const char *what);
void client_open(struct etcd_client *client, const char *path, const struct model_op *waits_for);

/* Sends clients->out on the stream, whose member must be serving. */
void client_send(struct etcd_client *client);
void client_close(struct etcd_client *client);

/*
 * The first closes the client's side of the stream, and the second resumes reading. The member must
 * be serving.
 */
void client_half_close(struct etcd_client *client);
void client_read_on(struct etcd_client *client);

/* Decodes a response. If it is malformed, this fails the run and returns NULL. */
void *client_read(struct etcd_client *client, const ProtobufCMessageDescriptor *descriptor,
                  const uint8_t *message, size_t size);

/* Returns true if the error text says that the client's user or token was refused. The client then
 * logs in again if that may help. */
bool client_is_refused(struct etcd_client *client, const char *text);

__attribute__((format(printf, 3, 4))) void client_trace(const struct etcd_client *client,
                                                        unsigned node, const char *format, ...);

#endif
