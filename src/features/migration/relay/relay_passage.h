/* SPDX-License-Identifier: MIT */
/* relay_passage.h -- passes one call of a client on to etcd, and returns the answer. Such a call is
 * a PASSAGE. relay.h has the rules. */
#ifndef DECREE_ETCD_RELAY_PASSAGE_H
#define DECREE_ETCD_RELAY_PASSAGE_H

#include "migration.h"
#include "relay.h"
#include "relay_hearing.h"
#include "relay_spools.h"

#define PASSAGE_MOVED_TEXT "decree: the store moves between etcd and decree; open this stream again"
#define PASSAGE_RETRY_MS 20u
#define PASSAGE_TEXT_BYTES 512u

struct passage {
    struct list_link link;
    struct task task;
    struct relay *relay;
    struct grpc_call *call; /* NULL after it has ended, or was handed to the local store */
    struct relay_call *upstream;
    /* These give the kind of call. If both are false, it is a request for a lock or an election,
     * which may wait for a long time. */
    bool is_unary, is_stream;
    struct byte_buffer request; /* A stream keeps a message here only until it is sent. */
    bool has_request;
    /* These say how the call identifies itself to etcd; see pick_proof(). */
    bool borrows_certificate, has_no_token;
    struct relay_hearing hearing;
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
    char text[PASSAGE_TEXT_BYTES];
};

static inline struct tasks *passage_tasks(const struct passage *passage)
{
    return passage->relay->services->tasks;
}

static inline void passage_wake(struct passage *passage)
{
    tasks_add(passage_tasks(passage), &passage->task);
}

static inline uint64_t passage_waited_ms(const struct passage *passage)
{
    return tasks_now_ms(passage_tasks(passage)) - passage->waiting_since_ms;
}

static inline size_t passage_member_count(const struct passage *passage)
{
    return passage->relay->port.member_count(passage->relay->port.context);
}

static inline bool passage_etcd_serves(const struct passage *passage)
{
    return passage->relay->port.trouble(passage->relay->port.context)[0] == '\0';
}

/* Returns true if the client requires a leader, and the member of etcd has none. */
static inline bool passage_lacks_leader(const struct passage *passage)
{
    return passage->call->requires_leader && passage->status == GRPC_UNAVAILABLE &&
           strcmp(passage->text, etcd_error_text(ETCD_NO_LEADER)) == 0;
}

static inline const struct migration *relay_migration(const struct relay *relay)
{
    return kv_migration(relay->services->backend->ops->kv(relay->services->backend));
}

/* Returns true if the call is a write that must be delayed, so that etcd can catch up while the
 * migration goes back to it. */
bool passage_is_delayed(const struct grpc_call *call, uint64_t delay_ms);

/* Sets the handler for the calls that grpc_detour() diverts. That handler passes them on to etcd,
 * or makes them wait. Errors: NOMEM. */
int passages_set_detour(struct grpc_server *calls);

/* passages_wake() wakes all relayed calls. passages_wake_hearings() wakes only those that wait for
 * etcd's users, to have their rights checked. */
void passages_wake(struct relay *relay);
void passages_wake_hearings(struct relay *relay);

void passages_end(struct relay *relay);

/* These keep etcd's messages until the client takes them. */
void passage_drop_queue(struct passage *passage);
void passage_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last);
void passage_on_message(void *owner, const uint8_t *message, size_t size);
void passage_forget_taken(struct passage *passage);

#endif
