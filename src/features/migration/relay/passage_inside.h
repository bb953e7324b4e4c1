/* SPDX-License-Identifier: MIT */
/* passage_inside.h -- the state of a passage, which is a client's call that decree passes on to
 * etcd. Callbacks only note what has happened, and passage_run() in relay_passage.c acts on it.
 * The declarations below are grouped by file, and each file calls only the groups above its own. */
#ifndef DECREE_ETCD_PASSAGE_INSIDE_H
#define DECREE_ETCD_PASSAGE_INSIDE_H

#include "relay_hearing.h"
#include "relay_passage.h"
#include "relay_spools.h"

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

/* ---- passage_state.c ---- */

void passage_drop_queue(struct passage *passage);
void passage_leave_etcd(struct passage *passage);

/* Frees the state of a relayed call. If a read or command for it is still under way, the callback
 * of that operation frees it later. */
void passage_free(struct passage *passage);

struct passage **passage_place(struct grpc_call *call);

/* Frees the state of a relayed call. Returns the gRPC call if a client still waits for it. */
struct grpc_call *passage_release(struct passage *passage);

void passage_end(struct passage *passage, enum grpc_status status, const char *text);
void passage_fail(struct passage *passage, enum etcd_error error);
void passage_go_home(struct passage *passage);
void passage_on_backend(void *argument, int error, decree_slot slot, void *result);

/* Makes a linearizable read of decree, without blocking. At first this function begins the read,
 * and returns false. passage->task runs again later, and calls this function again. It returns true
 * once for each read that has succeeded. */
bool passage_confirm(struct passage *passage);

/* ---- passage_queue.c ---- */

void passage_on_end(void *owner, const struct relay_end *end);
void passage_forbid_repeat(struct passage *passage);
void passage_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last);
void passage_on_message(void *owner, const uint8_t *message, size_t size);
void passage_forget_taken(struct passage *passage);

/* ---- passage_request.c ---- */

bool passage_has_named_certificate(const struct grpc_call *call);
bool passage_needs_certificate(const struct grpc_call *call);

/* Checks the rights of a client with a certificate, which etcd cannot do. A login is instead
 * rewritten to have only one name and one password (relay_rights.h). Returns true if the request
 * may go to etcd. Otherwise passage->task runs again later, or the client's call has failed and
 * `passage` is freed. */
bool passage_hear(struct passage *passage);

void passage_send(struct passage *passage);
bool passage_changes_users(const struct grpc_call *call);

/* Returns the time at which a delayed write may begin. Successive writes get times that are a fixed
 * gap apart, so the total rate is limited, however many writers there are. */
uint64_t passage_draw_due_ms(struct relay *relay, uint64_t now_ms);

/* Decides whether the call goes to the local store, goes to etcd, waits or fails. Most calls wait
 * only during the pause of a cut-over. Changes of users wait from the time it is ordered, because
 * etcd would accept them even when it has been made to refuse other writes. */
void passage_depart(struct passage *passage);

/* ---- passage_answer.c ---- */

/* Returns true if a member of etcd has refused the call's token, but another member may still
 * know it. The members forget tokens independently: at a restart, or after some minutes in which
 * they have not seen the token. */
bool passage_another_may_know_token(const struct passage *passage);

/* Returns true if the call has failed, and repeating it is safe and may succeed. A change that
 * etcd may have begun is never repeated. */
bool passage_is_worth_repeating(const struct passage *passage);

void passage_answer(struct passage *passage);

#endif
