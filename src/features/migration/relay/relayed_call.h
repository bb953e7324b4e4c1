/* SPDX-License-Identifier: MIT */
/* relayed_call.h -- passes one call of a client on to etcd, and returns the answer.
 * relay.h has the rules. */
#ifndef DECREE_MIGRATION_RELAYED_CALL_H
#define DECREE_MIGRATION_RELAYED_CALL_H

#include "migration.h"
#include "relay.h"
#include "relay_spools.h"
#include "rights_check.h"

#define RELAYED_MOVED_TEXT "decree: the store moves between etcd and decree; open this stream again"
#define RELAYED_RETRY_MS 20u
#define RELAYED_TEXT_BYTES 512u

struct relayed_call {
    struct list_link link;
    struct task task;
    struct relay *relay;
    struct grpc_call *call; /* NULL after it has ended, or was handed to the local store */
    struct upstream_call *upstream;
    /* These give the kind of call. If both are false, it is a request for a lock or an election,
     * which may wait for a long time. */
    bool is_unary, is_stream;
    struct byte_buffer request; /* A stream keeps a message here only until it is sent. */
    bool has_request;
    /* These say how the call identifies itself to etcd; see pick_proof(). */
    bool borrows_certificate, has_no_token;
    struct rights_check check;
    uint64_t waiting_since_ms;
    uint64_t due_ms; /* A write is delayed until this time, so that etcd can catch up. */
    bool has_met_pause;
    bool is_busy;      /* A linearizable read or a command for this call is under way. */
    bool is_confirmed; /* The last such read or command has succeeded. */
    bool is_sent;
    uint64_t attempt;         /* migration.attempt when the call was sent to etcd */
    bool is_past_fence;       /* No cut-over has affected etcd's answer; see relay_fence.h. */
    struct byte_buffer queue; /* etcd's messages, each after its gRPC prefix */
    /* Large messages of etcd wait here instead of in `queue`, and so do the chunks of a RangeStream.
     * For a stream, `queue` marks the place of each with a gRPC prefix whose first byte is 1. */
    struct relay_spools spools;
    bool takes_pieces;
    size_t taken; /* the bytes of `queue` that were sent to the client */
    /* The first `cleared` bytes of `queue` may go to the client. An answer to a lease renewal must
     * first wait for a linearizable read of decree. That read shows that decree had not taken over
     * yet, so the renewal in etcd counts. When the present read ends, `cleared` rises to
     * `clearing`. */
    size_t cleared, clearing;
    /* A stream keeps the messages that it has sent before etcd's first answer, so that it can send
     * them again to another member. Each message is stored after its gRPC prefix. */
    struct byte_buffer unanswered;
    /* The call can no longer be repeated, because it is too large, or is a stream on which etcd has
     * already answered. */
    bool is_under_way;
    size_t token_refusals;  /* the number of etcd's members that have refused the call's token */
    size_t leader_refusals; /* how often a member of etcd has answered that it has no leader */
    bool has_end, is_untouched;
    uint64_t ended_ms;
    enum grpc_status status;
    char text[RELAYED_TEXT_BYTES];
};

static inline struct tasks *relayed_tasks(const struct relayed_call *relayed)
{
    return relayed->relay->services->tasks;
}

static inline void relayed_wake(struct relayed_call *relayed)
{
    tasks_add(relayed_tasks(relayed), &relayed->task);
}

static inline uint64_t relayed_waited_ms(const struct relayed_call *relayed)
{
    return tasks_now_ms(relayed_tasks(relayed)) - relayed->waiting_since_ms;
}

static inline size_t relayed_member_count(const struct relayed_call *relayed)
{
    return relayed->relay->port.member_count(relayed->relay->port.context);
}

static inline bool relayed_etcd_serves(const struct relayed_call *relayed)
{
    return relayed->relay->port.trouble(relayed->relay->port.context)[0] == '\0';
}

/* Returns true if the client requires a leader, and the member of etcd has none. */
static inline bool relayed_lacks_leader(const struct relayed_call *relayed)
{
    return relayed->call->requires_leader && relayed->status == GRPC_UNAVAILABLE &&
           strcmp(relayed->text, etcd_error_text(ETCD_NO_LEADER)) == 0;
}

static inline const struct migration *relay_migration(const struct relay *relay)
{
    return kv_migration(relay->services->backend->ops->kv(relay->services->backend));
}

/* Returns true if the call is a write that must be delayed, so that etcd can catch up while the
 * migration goes back to it. */
bool relayed_is_delayed(const struct grpc_call *call, uint64_t delay_ms);

/* Sets the handler for the calls that grpc_detour() diverts. That handler passes them on to etcd,
 * or makes them wait. Errors: NOMEM. */
[[nodiscard]] int relayed_calls_set_detour(struct grpc_server *calls);

/* relayed_calls_wake() wakes all relayed calls. relayed_calls_wake_checks() wakes only those that wait for
 * etcd's users, to have their rights checked. */
void relayed_calls_wake(struct relay *relay);
void relayed_calls_wake_checks(struct relay *relay);

void relayed_calls_end(struct relay *relay);

/* These keep etcd's messages until the client takes them. */
void relayed_drop_queue(struct relayed_call *relayed);
void relayed_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last);
void relayed_on_message(void *owner, const uint8_t *message, size_t size);
void relayed_forget_taken(struct relayed_call *relayed);

#endif
