/* SPDX-License-Identifier: MIT */
/* relay_passage.c -- takes the calls of clients that must go to etcd or wait, and takes each
 * through its steps. It also carries the messages of streams both ways; see relay_passage.h. */
#include "relay_passage.h"

#include "grpc_parse.h"
#include "passage_inside.h"

/* A stream that has sent more bytes than this is not repeated at another member of etcd. */
#define REPEATED_BYTES_MAX ((size_t)64 << 10)

/* ---- streams ---- */

static void passage_keep_unanswered(struct passage *passage)
{
    uint8_t prefix[GRPC_ROOM_BYTES];

    if (passage->unanswered.size + sizeof(prefix) + passage->request.size > REPEATED_BYTES_MAX)
        passage_forbid_repeat(passage);
    if (passage->is_under_way)
        return;
    grpc_prefix_write(prefix, (uint32_t)passage->request.size);
    byte_buffer_append(&passage->unanswered, prefix, sizeof(prefix));
    byte_buffer_append(&passage->unanswered, passage->request.data, passage->request.size);
    if (passage->unanswered.failed)
        passage_forbid_repeat(passage);
}

/* Sends etcd the message that a relayed stream has received from its client. Returns false if that
 * has to wait, or the relayed call has ended. */
static bool passage_pass_on(struct passage *passage)
{
    if (!passage->borrows_certificate && passage_needs_certificate(passage->call)) {
        passage_end(passage, GRPC_UNAVAILABLE,
                    "decree: authentication is on now; open this stream again");
        return false;
    }
    if (!passage_hear(passage))
        return false;
    if (passage->relay->port.send(passage->upstream, passage->request.data,
                                  passage->request.size) != 0) {
        tasks_poll(passage_tasks(passage), &passage->task);
        return false;
    }
    passage_keep_unanswered(passage);
    passage->has_request = false;
    byte_buffer_release(&passage->request);
    relay_hearing_end(&passage->hearing);
    return true;
}

static void passage_go_on(struct passage *passage)
{
    if (passage->cleared < passage->queue.size && !passage->is_busy)
        passage_wake(passage);
    else if (!passage->has_request || passage->upstream == NULL || !passage_pass_on(passage))
        return;
    else if (passage->call->half_closed)
        passage->relay->port.half_close(passage->upstream);
    else
        grpc_stream_resume(passage->call);
}

/* Passes the end of etcd's stream on. Clients do not resume a stream after "no leader", so that text
 * is replaced while another member serves. */
static void passage_end_stream(struct passage *passage)
{
    if (passage->is_under_way && passage_lacks_leader(passage) && passage_etcd_serves(passage))
        passage_end(passage, GRPC_UNAVAILABLE,
                    "decree: a member of etcd has lost its leader; open this stream again");
    else
        passage_end(passage, passage->status, passage->text);
}

/* Sends a stream's queued messages to the client. The answer to a lease renewal first waits for a
 * linearizable read that shows etcd still in charge. A watch's events are valid at any time. */
static void passage_stream(struct passage *passage)
{
    struct byte_buffer *queue = &passage->queue;
    int error = 0;

    if (call_method(passage->call)->metric != METHOD_RENEWALS)
        passage->cleared = queue->size;
    else if (passage->cleared < queue->size && passage_confirm(passage))
        passage->cleared = passage->clearing;
    while (passage->taken < passage->cleared && error == 0) {
        uint32_t size = grpc_prefix_length(queue->data + passage->taken);

        error = queue->data[passage->taken] != 0
                    ? relay_spools_send(&passage->spools, passage->call)
                    : grpc_stream_send(passage->call,
                                       queue->data + passage->taken + GRPC_ROOM_BYTES, size);
        passage->taken += error == 0 ? GRPC_ROOM_BYTES + size : 0;
    }
    passage_forget_taken(passage);
    if (error > 0)
        passage_wake(passage);
    else if (error != 0 && error != DECREE_FULL)
        passage_fail(passage, ETCD_NO_MEMORY);
    else if (queue->size == 0 && passage->has_end)
        passage_end_stream(passage);
    else
        passage_go_on(passage);
}

/* Opens the stream to etcd again. It must use the same token or certificate as before, because
 * the messages that it repeats were checked for that identity. */
static void passage_reopen(struct passage *passage)
{
    if (tasks_now_ms(passage_tasks(passage)) < passage->ended_ms + PASSAGE_RETRY_MS ||
        passage_member_count(passage) == 0) {
        tasks_poll(passage_tasks(passage), &passage->task);
    } else if (passage_confirm(passage)) {
        passage->token_refusals += passage_another_may_know_token(passage);
        passage->leader_refusals += passage_lacks_leader(passage);
        passage_send(passage);
    }
}

static void passage_run(struct task *task)
{
    struct passage *passage = list_owner(task, struct passage, task);
    const struct migration *migration = relay_migration(passage->relay);

    if (!grpc_is_awaited(passage->call))
        (void)passage_release(passage);
    else if (!passage->is_sent)
        passage_depart(passage);
    else if (passage->is_stream && !migration_relays_streams(migration))
        passage_end(passage, GRPC_UNAVAILABLE, PASSAGE_MOVED_TEXT);
    else if (passage->is_stream && passage->has_end && passage_is_worth_repeating(passage))
        passage_reopen(passage);
    else if (passage->is_stream)
        passage_stream(passage);
    else if (passage->has_end)
        passage_answer(passage);
    /* The call waits for a lock or an election, and the local store has taken over. The store has a
     * copy of the waiter's key, so the waiter keeps its place in the queue. */
    else if (!passage->is_unary && migration_serves(migration))
        passage_go_home(passage);
}

static void passage_drop(struct task *task)
{
    passage_fail(list_owner(task, struct passage, task), ETCD_STOPPED);
}

/* ---- handlers ---- */

static struct passage *passage_new(struct grpc_call *call)
{
    const struct member_memory *memory = call_backend(call)->memory;
    struct passage *passage = calloc(1, sizeof(*passage));

    if (passage == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return NULL;
    }
    /* relay_open() has stored the relay in hooks.follower. */
    passage->relay = call_services(call)->hooks.follower;
    passage->call = call;
    passage->spools.heap = memory != NULL ? &memory->spool_heap : NULL;
    passage->hearing = (struct relay_hearing){
        .relay = passage->relay, .call = call, .task = &passage->task};
    passage->is_unary = call_method(call)->stream == NULL;
    passage->is_stream = grpc_is_stream(call);
    passage->waiting_since_ms = tasks_now_ms(call_tasks(call));
    if (call_method(call)->metric == METHOD_WRITES)
        passage->due_ms = passage_draw_due_ms(passage->relay, passage->waiting_since_ms);
    list_init(&passage->link);
    list_append(&passage->relay->passages, &passage->link);
    task_init(&passage->task, passage_run, passage_drop);
    return passage;
}

static void passage_take_request(struct passage *passage, const uint8_t *message, size_t size)
{
    byte_buffer_append(&passage->request, message, size);
    passage->has_request = true;
    if (passage->request.failed)
        passage_fail(passage, ETCD_NO_MEMORY);
    else
        passage_wake(passage);
}

static int relay_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct passage *passage = passage_new(call);

    if (passage == NULL)
        return 0;
    grpc_keep(call);
    passage_take_request(passage, message, size);
    return 0;
}

static void relay_on_open(struct grpc_call *call)
{
    *passage_place(call) = passage_new(call);
    if (*passage_place(call) != NULL)
        passage_wake(*passage_place(call));
}

/* Receives a client's message. A request for a lock or an election is copied, but left
 * unconsumed by returning DECREE_FULL. If the local store takes over while the call waits, the
 * method's own handler can then still read the request. */
static int relay_on_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct passage *passage = *passage_place(call);

    if (passage != NULL && !passage->is_stream && !passage->has_request) {
        passage_take_request(passage, message, size);
        return DECREE_FULL;
    }
    if (passage == NULL || passage->has_request || passage->upstream == NULL)
        return DECREE_FULL;
    byte_buffer_append(&passage->request, message, size);
    passage->has_request = true;
    passage->waiting_since_ms = tasks_now_ms(passage_tasks(passage));
    if (passage->request.failed)
        passage_fail(passage, ETCD_NO_MEMORY);
    else
        (void)passage_pass_on(passage);
    return 0;
}

static void relay_on_half_close(struct grpc_call *call)
{
    struct passage *passage = *passage_place(call);

    if (passage != NULL && passage->upstream != NULL && !passage->has_request)
        passage->relay->port.half_close(passage->upstream);
    else if (passage != NULL && !passage->is_sent)
        passage_end(passage, GRPC_INTERNAL, "unexpected EOF");
}

static void relay_on_writable(struct grpc_call *call)
{
    if (*passage_place(call) != NULL)
        passage_wake(*passage_place(call));
}

static void relay_on_gone(struct grpc_call *call)
{
    if (*passage_place(call) != NULL)
        passage_free(*passage_place(call));
    *passage_place(call) = NULL;
}

/* ---- all passages ---- */

int passages_set_detour(struct grpc_server *calls)
{
    static const struct grpc_stream_handler handler = {.open = relay_on_open,
                                                       .message = relay_on_message,
                                                       .half_close = relay_on_half_close,
                                                       .writable = relay_on_writable,
                                                       .gone = relay_on_gone};

    return grpc_set_detour(calls, relay_call, &handler);
}

void passages_wake(struct relay *relay)
{
    for (struct list_link *at = relay->passages.next; at != &relay->passages; at = at->next)
        passage_wake(list_owner(at, struct passage, link));
}

void passages_wake_hearings(struct relay *relay)
{
    for (struct list_link *at = relay->passages.next; at != &relay->passages; at = at->next) {
        struct passage *passage = list_owner(at, struct passage, link);

        if (passage->hearing.ticket != 0 && !passage->hearing.is_judged)
            passage_wake(passage);
    }
}

void passages_end(struct relay *relay)
{
    while (!list_alone(&relay->passages))
        passage_fail(list_owner(relay->passages.next, struct passage, link), ETCD_STOPPED);
}
