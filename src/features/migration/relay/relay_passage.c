/* SPDX-License-Identifier: MIT */
/* relay_passage.c -- takes each call that must go to etcd or wait through its steps. Callbacks only
 * note what has happened, and passage_run() acts on it. */
#include "relay_passage.h"

#include "relay_passage.h"

#include <stdio.h>

#include "auth_state.h"
#include "grpc_parse.h"
#include "kv_auth.h"
#include "kv_propose.h"
#include "protobuf_wire.h"
#include "relay_fence.h"
#include "simple_token.h"

/* A stream that has sent more bytes than this is not repeated at another member of etcd. */
#define REPEATED_BYTES_MAX ((size_t)64 << 10)

/* ---- ends ---- */

void passage_drop_queue(struct passage *passage)
{
    passage->relay->queued_bytes -= passage->queue.size;
    byte_buffer_release(&passage->queue);
    relay_spools_release(&passage->spools);
    passage->taken = passage->cleared = passage->clearing = 0;
}

static void passage_leave_etcd(struct passage *passage)
{
    if (passage->upstream != NULL)
        passage->relay->port.cancel(passage->upstream);
    passage->upstream = NULL;
}

/* Frees the state of a relayed call. If a read or command for it is still under way, the callback
 * of that operation frees it later. */
static void passage_free(struct passage *passage)
{
    passage->call = NULL;
    passage_leave_etcd(passage);
    relay_hearing_end(&passage->hearing);
    task_cancel(&passage->task);
    list_remove(&passage->link);
    if (passage->is_busy)
        return;
    passage_drop_queue(passage);
    /* Wipe the request, because it may hold a password. */
    if (passage->request.size > 0)
        explicit_bzero(passage->request.data, passage->request.size);
    byte_buffer_release(&passage->request);
    byte_buffer_release(&passage->unanswered);
    free(passage);
}

static struct passage **passage_place(struct grpc_call *call)
{
    return (struct passage **)(void *)call->state;
}

/* Frees the state of a relayed call. Returns the gRPC call if a client still waits for it. */
static struct grpc_call *passage_release(struct passage *passage)
{
    struct grpc_call *call = passage->call;
    bool is_unary = passage->is_unary;

    if (passage->has_met_pause && passage_waited_ms(passage) > passage->relay->paused_ms)
        passage->relay->paused_ms = passage_waited_ms(passage);
    passage_free(passage);
    if (is_unary)
        return grpc_resume(call) ? call : NULL;
    *passage_place(call) = NULL;
    return grpc_is_awaited(call) ? call : NULL;
}

static void passage_end(struct passage *passage, enum grpc_status status, const char *text)
{
    char copy[PASSAGE_TEXT_BYTES];
    struct grpc_call *call;

    (void)snprintf(copy, sizeof(copy), "%s", text);
    call = passage_release(passage);
    if (call != NULL)
        grpc_stream_end(call, status, copy);
}

static void passage_fail(struct passage *passage, enum etcd_error error)
{
    passage_end(passage, etcd_error_status(error), etcd_error_text(error));
}

static void passage_go_home(struct passage *passage)
{
    struct grpc_call *call = passage_release(passage);

    if (call != NULL)
        grpc_end_detour(call);
}

/* ---- the backend ---- */

static void passage_on_backend(void *argument, int error, decree_slot slot, void *result)
{
    struct passage *passage = argument;

    (void)slot;
    (void)result;
    passage->is_busy = false;
    passage->is_confirmed = error == 0;
    if (passage->call == NULL)
        passage_free(passage);
    else
        passage_wake(passage);
}

/* Makes a linearizable read of decree, without blocking. At first this function begins the read,
 * and returns false. passage->task runs again later, and calls this function again. It returns true
 * once for each read that has succeeded. */
static bool passage_confirm(struct passage *passage)
{
    struct backend *backend = passage->relay->services->backend;

    if (passage->is_confirmed) {
        passage->is_confirmed = false;
        return true;
    }
    if (!passage->is_busy) {
        passage->is_busy = backend->ops->read(backend, passage_on_backend, passage) == 0;
        passage->clearing = passage->queue.size;
    }
    tasks_poll(passage_tasks(passage), &passage->task);
    return false;
}

/* ---- keeping etcd's messages until the client takes them ---- */

/* The limit for the bytes that one stream queues for its client. All streams together may queue
 * four times as many. */
#define QUEUED_BYTES_MAX ((size_t)8 << 20)

static void passage_on_end(void *owner, const struct relay_end *end)
{
    struct passage *passage = owner;

    passage->upstream = NULL;
    passage->has_end = true;
    passage->is_untouched = end->is_untouched;
    passage->ended_ms = tasks_now_ms(passage_tasks(passage));
    passage->status = end->status;
    (void)snprintf(passage->text, sizeof(passage->text), "%s", end->text);
    passage_wake(passage);
}

static void passage_forbid_repeat(struct passage *passage)
{
    passage->is_under_way = true;
    byte_buffer_release(&passage->unanswered);
}

/* Ends a call because there is no room for etcd's answer. The client is told to retry a stream or a
 * repeatable call. Any other call ends with an unknown outcome: etcd has performed it, so it must
 * not be repeated, but only the answer would show whether its change has survived a cut-over. */
static void passage_overflow(struct passage *passage)
{
    static const struct relay_end repeatable = {
        GRPC_UNAVAILABLE, .text = "decree: there is no room for more answers of etcd; try again"};
    static const struct relay_end unknown = {
        GRPC_UNKNOWN,
        .text = "decree: there is no room for etcd's answer; " GRPC_OUTCOME_UNKNOWN_TEXT};
    bool is_harmless = passage->is_stream || call_method(passage->call)->is_repeatable;

    passage_leave_etcd(passage);
    passage_forbid_repeat(passage);
    passage_on_end(passage, is_harmless ? &repeatable : &unknown);
}

/* Returns true if too many bytes wait for a stream's client. etcd cannot be made to wait, so such a stream ends, and the
 * client resumes it later. */
static bool passage_is_full(const struct passage *passage)
{
    size_t waiting = passage->is_stream
                         ? passage->queue.size - passage->taken + passage->spools.bytes
                         : 0;

    return waiting > 0 &&
           (waiting > QUEUED_BYTES_MAX || passage->relay->queued_bytes > 4 * QUEUED_BYTES_MAX);
}

/* Queues a message of etcd for the client. If the client can take only one message, several are
 * concatenated. In protobuf, that gives one message with the same meaning. */
static void passage_enqueue(struct passage *passage, const uint8_t *message, size_t size,
                            bool is_spooled)
{
    struct byte_buffer *queue = &passage->queue;
    size_t before = queue->size, prefix_at = passage->is_stream ? before : 0;

    if (byte_buffer_reserve(queue, GRPC_ROOM_BYTES + size) == NULL) {
        passage_overflow(passage);
        return;
    }
    byte_buffer_grew(queue, prefix_at == before ? GRPC_ROOM_BYTES : 0);
    byte_buffer_append(queue, message, size);
    grpc_prefix_write(queue->data + prefix_at,
                      (uint32_t)(queue->size - prefix_at - GRPC_ROOM_BYTES));
    queue->data[prefix_at] = is_spooled;
    passage->relay->queued_bytes += queue->size - before;
    if (passage->is_stream)
        passage_wake(passage);
}

void passage_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last)
{
    struct passage *passage = owner;
    struct byte_buffer *queue = &passage->queue;
    bool has_room = passage->spools.is_open || !passage_is_full(passage);

    if (passage->is_stream)
        passage_forbid_repeat(passage);
    if (passage->is_unary && queue->size > 0) {
        has_room = relay_spools_add(&passage->spools, queue->data + GRPC_ROOM_BYTES,
                                    queue->size - GRPC_ROOM_BYTES);
        passage->spools.is_open = false;
        passage->relay->queued_bytes -= queue->size;
        byte_buffer_release(queue);
    }
    if (!has_room || !relay_spools_add(&passage->spools, data, size)) {
        passage_overflow(passage);
    } else if (is_last) {
        passage->spools.is_open = false;
        if (passage->is_stream)
            passage_enqueue(passage, data, 0, true);
    }
}

void passage_on_message(void *owner, const uint8_t *message, size_t size)
{
    struct passage *passage = owner;

    if (passage->is_stream)
        passage_forbid_repeat(passage);
    if (passage->is_unary && passage->takes_pieces &&
        (passage->spools.first != NULL || passage->queue.size > 0 || size > SPOOL_WORTH_BYTES))
        passage_on_piece(passage, message, size, true);
    else if (passage_is_full(passage))
        passage_overflow(passage);
    else
        passage_enqueue(passage, message, size, false);
}

void passage_forget_taken(struct passage *passage)
{
    size_t taken = passage->taken;

    if (taken == 0 || taken < passage->queue.size - taken)
        return;
    memmove(passage->queue.data, passage->queue.data + taken, passage->queue.size - taken);
    passage->queue.size -= taken;
    passage->relay->queued_bytes -= taken;
    passage->cleared -= taken;
    passage->clearing = passage->clearing > taken ? passage->clearing - taken : 0;
    passage->taken = 0;
    if (passage->queue.size == 0)
        byte_buffer_reset(&passage->queue, BYTE_BUFFER_FIRST_BYTES);
}

/* ---- where and when a call goes ---- */

#define NO_TOKEN "none"
#define UNHEARD_TEXT \
    "decree: cannot ask etcd for the rights of this certificate; try again, or see the log of this member"
/* gRPC for Go reports a missing connection with this text. When etcd's client sees it, the
 * client knows that nothing was done, and repeats even a write. */
#define UNREACHABLE_TEXT "there is no connection available"

/* Copies the call's token into `text`. Returns false if the token has a character that never
 * occurs in etcd's tokens. Such a token might reach etcd cut short, and etcd would then use the
 * rights of decree's certificate instead. */
static bool copy_token(const struct grpc_call *call, char *text)
{
    const uint8_t *token;
    size_t size = grpc_call_token(call, &token);

    for (size_t i = 0; i < size; i++)
        if (token[i] <= ' ' || token[i] > '~')
            return false;
    memcpy(text, token, size);
    text[size] = '\0';
    return true;
}

static bool passage_has_named_certificate(const struct grpc_call *call)
{
    return relay_rights_caller(call).kind == CALLER_USER &&
           call_method(call)->login == METHOD_IS_NO_LOGIN;
}

static bool passage_needs_certificate(const struct grpc_call *call)
{
    return kv_auth_is_enabled(call_kv(call)) && passage_has_named_certificate(call);
}

/* Chooses how a relayed call identifies itself to etcd. etcd sees decree's certificate, and
 * could give the call the rights of the user that it names. That is allowed only if decree has
 * checked the client's rights itself.
 *
 * Any other call is marked as coming from a gateway, which makes etcd ignore the certificate's
 * name. But etcd logs a warning for each marked call. To avoid that while etcd has no users, a
 * call without a token gets an invalid token instead of the mark. That is safe, because etcd
 * refuses the token as soon as authentication is on.
 */
static void pick_proof(struct passage *passage, struct relay_request *request)
{
    struct kv_user user;

    passage->has_no_token = !passage->call->has_token && !passage->borrows_certificate &&
                            !passage->is_stream && !passage->relay->refuses_any_token &&
                            !kv_user_at(call_kv(passage->call), 0, &user);
    if (passage->has_no_token)
        request->token = NO_TOKEN;
    request->hides_certificate = !passage->borrows_certificate && !passage->has_no_token;
}

/* Checks the rights of a client with a certificate, which etcd cannot do. A login is instead
 * rewritten to have only one name and one password (relay_rights.h). Returns true if the request
 * may go to etcd. Otherwise passage->task runs again later, or the client's call has failed and
 * `passage` is freed. */
static bool passage_hear(struct passage *passage)
{
    enum etcd_error verdict = ETCD_OK;

    if (call_method(passage->call)->login != METHOD_IS_NO_LOGIN)
        verdict = relay_rights_write_login(&passage->request);
    else if (passage->borrows_certificate &&
             !relay_hearing_step(&passage->hearing, &passage->request))
        return false;
    else
        verdict = passage->hearing.verdict;
    if (verdict == ETCD_NOT_MASTER &&
        passage_waited_ms(passage) < passage->relay->services->request_timeout_ms / 4 * 3) {
        /* etcd may be electing a leader, so a retry can succeed. */
        relay_hearing_end(&passage->hearing);
        tasks_add_in(passage_tasks(passage), &passage->task, PASSAGE_RETRY_MS);
    } else if (verdict == ETCD_NOT_MASTER) {
        passage_end(passage, GRPC_UNAVAILABLE, UNHEARD_TEXT);
    } else if (verdict != ETCD_OK) {
        passage_fail(passage, verdict);
    }
    return verdict == ETCD_OK;
}

/* Sends again what an earlier stream to etcd has left unanswered, and goes on with the client's next message. */
static void passage_begin_stream(struct passage *passage)
{
    const struct relay_port *port = &passage->relay->port;
    const struct byte_buffer *again = &passage->unanswered;

    for (size_t at = 0, size; at < again->size; at += GRPC_ROOM_BYTES + size) {
        size = grpc_prefix_length(again->data + at);
        if (port->send(passage->upstream, again->data + at + GRPC_ROOM_BYTES, size) != 0) {
            passage_fail(passage, ETCD_NO_MEMORY);
            return;
        }
    }
    if (passage->has_request)
        passage_wake(passage);
    else if (passage->call->half_closed)
        port->half_close(passage->upstream);
    else
        grpc_stream_resume(passage->call);
}

static void passage_send(struct passage *passage)
{
    const struct relay_port *port = &passage->relay->port;
    struct grpc_call *call = passage->call;
    char token[GRPC_TOKEN_BYTES_MAX + 1];
    struct relay_request request = {.path = call_method(call)->path,
                                    .token = token,
                                    .timeout_ms = call->has_timeout ? call->timeout_ms : 0,
                                    .requires_leader = call->requires_leader,
                                    .skipped_members = passage->token_refusals +
                                                       passage->leader_refusals,
                                    .owner = passage,
                                    .message = passage_on_message,
                                    .ended = passage_on_end};

    if (!copy_token(call, token)) {
        passage_fail(passage, ETCD_INVALID_AUTH_TOKEN);
        return;
    }
    pick_proof(passage, &request);
    passage->takes_pieces = (passage->is_unary || passage->is_stream) && grpc_takes_pieces(call);
    request.piece = passage->takes_pieces ? passage_on_piece : NULL;
    passage->upstream = port->begin(port->context, &request);
    if (passage->upstream == NULL) {
        tasks_poll(passage_tasks(passage), &passage->task);
        return;
    }
    passage->is_sent = true;
    call->has_proposed = !passage->is_stream && !call_method(call)->is_repeatable;
    passage->attempt = relay_migration(passage->relay)->attempt;
    passage->has_end = false;
    grpc_lift_own_deadline(call);
    if (passage->is_stream)
        passage_begin_stream(passage);
    else if (port->send(passage->upstream, passage->request.data, passage->request.size) == 0)
        port->half_close(passage->upstream);
    else
        passage_fail(passage, ETCD_NO_MEMORY);
}

static bool passage_changes_users(const struct grpc_call *call)
{
    return call_method(call)->audit != NULL && call_method(call)->need != RIGHTS_NOBODY;
}

bool passage_is_delayed(const struct grpc_call *call, uint64_t delay_ms)
{
    return call_method(call)->metric == METHOD_WRITES && delay_ms > 0 && !call->was_detoured;
}

/* Returns the time at which a delayed write may begin. Successive writes get times that are a fixed
 * gap apart, so the total rate is limited, however many writers there are. */
static uint64_t passage_draw_due_ms(struct relay *relay, uint64_t now_ms)
{
    const struct migration *migration = relay_migration(relay);
    uint64_t latest_us = (now_ms + migration_longest_delay_ms(migration)) * 1000,
             due_us = relay->next_write_us;

    if ((migration->delay_ms & MIGRATION_GAP) == 0)
        return now_ms + migration->delay_ms;
    due_us = due_us < now_ms * 1000 ? now_ms * 1000 : due_us > latest_us ? latest_us : due_us;
    relay->next_write_us = due_us + migration->delay_ms % MIGRATION_GAP;
    return due_us / 1000;
}

/* Lets the call wait for a connection to etcd until the client's own deadline, as a direct client of etcd would. */
static void passage_await_etcd(struct passage *passage)
{
    grpc_lift_own_deadline(passage->call);
    if (passage->call->has_timeout)
        passage->waiting_since_ms = tasks_now_ms(passage_tasks(passage));
    passage->is_confirmed = false;
    tasks_poll(passage_tasks(passage), &passage->task);
}

static bool lacks_etcd(const struct passage *passage)
{
    return migration_relays(relay_migration(passage->relay)) &&
           passage->relay->port.context != NULL && passage_member_count(passage) == 0;
}

/* Decides whether the call goes to the local store, goes to etcd, waits or fails. Most calls wait
 * only during the pause of a cut-over. Changes of users wait from the time it is ordered, because
 * etcd would accept them even when it has been made to refuse other writes. */
static void passage_depart(struct passage *passage)
{
    const struct migration *migration = relay_migration(passage->relay);
    bool is_late = passage_waited_ms(passage) > passage->relay->services->request_timeout_ms;

    passage->has_met_pause |= migration_pauses(migration) &&
                              call_method(passage->call)->metric == METHOD_WRITES;
    if (migration_serves(migration) &&
        (migration->delay_ms == 0 || tasks_now_ms(passage_tasks(passage)) >= passage->due_ms)) {
        passage_go_home(passage);
    } else if (is_late && lacks_etcd(passage)) {
        passage_end(passage, GRPC_UNAVAILABLE, UNREACHABLE_TEXT);
    } else if (is_late) {
        passage_fail(passage, ETCD_TIMEOUT);
    } else if (migration_serves(migration) || migration_pauses(migration) ||
               (migration->wants_cut_over != 0 && passage_changes_users(passage->call)) ||
               (passage->is_stream ? migration->delay_ms != 0 : !passage->has_request) ||
               (call_method(passage->call)->metric == METHOD_READS &&
                !grpc_may_answer(passage->call))) {
        passage->is_confirmed = false;
        tasks_poll(passage_tasks(passage), &passage->task);
    } else if (!migration_relays(migration) || passage->relay->port.context == NULL) {
        passage_fail(passage, ETCD_NOT_MASTER);
    } else if (lacks_etcd(passage)) {
        passage_await_etcd(passage);
    } else {
        passage->borrows_certificate |= passage_needs_certificate(passage->call);
        if ((passage->is_stream || passage_hear(passage)) && passage_confirm(passage))
            passage_send(passage);
    }
}

/* ---- passing etcd's answer on, or repeating the call ---- */

/* This many attempts take about a second, which is enough for etcd to hand its leadership over. */
#define LEADER_REFUSALS_MAX (1000u / PASSAGE_RETRY_MS)

static struct kv_bytes bytes_of_field(const uint8_t *message, size_t size, uint32_t field)
{
    struct kv_bytes found = {0};
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, message, size);
    while (wire_next(&reader, &item))
        if (item.field == field && item.is_bytes)
            found = item.bytes;
    return found;
}

/* Stores the token of a login at etcd in decree's log, so that decree accepts it too. Returns false
 * while that command is under way. If it fails, the client only has to log in again later. */
static bool passage_adopt_token(struct passage *passage)
{
    const struct services *services = passage->relay->services;
    const struct kv *kv = services->backend->ops->kv(services->backend);
    uint8_t record[SIMPLE_TOKEN_RECORD_BYTES];
    const struct command login = {
        .op = COMMAND_AUTH,
        .caller = {CALLER_USER, bytes_of_field(passage->request.data, passage->request.size, 1),
                   kv_auth_revision(kv)},
        .u.auth = {.action = AUTH_LOGIN, .secret = {record, sizeof(record)}}};

    if (!passage->is_busy && !passage->is_confirmed && kv_auth_is_enabled(kv) &&
        !auth_tokens_are_jwts(&services->auth->tokens) &&
        simple_token_adopt(services->ports,
                           bytes_of_field(passage->queue.data + GRPC_ROOM_BYTES,
                                          passage->queue.size - GRPC_ROOM_BYTES, 2),
                           record))
        passage->is_busy = kv_offer(services->backend, &login, passage_on_backend, passage) == 0;
    return !passage->is_busy;
}

static void passage_fail_unknown(struct passage *passage)
{
    struct grpc_call *call = passage_release(passage);

    if (call != NULL)
        grpc_fail_unknown(call, "the store has moved from etcd to decree meanwhile");
}

/* Returns true if etcd's answer to a change of users may go to the client. It may if a linearizable
 * read of decree shows that the migration is still in a phase in which etcd serves. In the phases
 * in which neither side serves, the answer waits. After a cut-over, the call fails with an unknown
 * outcome, because decree's copy of the users may lack the change. */
static bool passage_settle_users(struct passage *passage)
{
    const struct migration *migration = relay_migration(passage->relay);
    if (!passage_confirm(passage))
        return false;
    if (migration_relays(migration))
        return true;
    if (migration_pauses(migration)) {
        tasks_poll(passage_tasks(passage), &passage->task);
        return false;
    }
    passage_fail_unknown(passage);
    return false;
}

static void passage_reply(struct passage *passage)
{
    struct byte_buffer answer = passage->queue;
    bool is_unary = passage->is_unary;
    struct grpc_call *call;

    passage->relay->queued_bytes -= answer.size;
    passage->queue = (struct byte_buffer){0};
    call = passage_release(passage);
    if (call != NULL && is_unary)
        grpc_reply_whole(call, &answer);
    else if (call != NULL && grpc_stream_send_whole(call, &answer) == 0)
        grpc_stream_end(call, GRPC_OK, "");
    else if (call != NULL)
        etcd_fail(call, ETCD_NO_MEMORY);
    byte_buffer_release(&answer);
}

static void relay_on_room(struct grpc_call *call)
{
    call->answer = relay_on_room;
    passage_wake(*passage_place(call));
}

static void passage_reply_in_pieces(struct passage *passage)
{
    struct grpc_call *call = passage->call;
    int result;

    *passage_place(call) = passage;
    call->answer = relay_on_room;
    result = relay_spools_send(&passage->spools, call);
    if (result >= 0 && passage->spools.first != NULL)
        passage_wake(passage);
    else if (result == DECREE_FULL)
        tasks_poll(passage_tasks(passage), &passage->task);
    else if (passage_release(passage) == NULL)
        return;
    else if (result != 0)
        etcd_fail(call, result == DECREE_TOO_LARGE ? ETCD_ANSWER_TOO_LARGE : ETCD_ANSWER_NO_ROOM);
    else
        grpc_reply_pieces_end(call);
}

static bool etcd_says(const struct passage *passage, const char *words)
{
    return passage->status != GRPC_OK && strstr(passage->text, words) != NULL;
}

/* Checks whether etcd has refused the way in which the call identified itself (see
 * pick_proof()). If so, this switches to another way, and returns true so that the call is
 * repeated. That is safe, because the refused call has done nothing. */
static bool passage_change_proof(struct passage *passage)
{
    if (passage->has_no_token && etcd_says(passage, "invalid auth token"))
        passage->relay->refuses_any_token = true;
    else if (!passage->borrows_certificate && passage_has_named_certificate(passage->call) &&
             etcd_says(passage, "user name is empty"))
        /* etcd demands a user, so its authentication is on, although the store's copy of etcd's
         * users does not show that yet. Treat the client as in passage_needs_certificate(): decree
         * checks its rights, and calls etcd with decree's own certificate. */
        passage->borrows_certificate = true;
    else
        return false;
    return true;
}

/* Returns true if the method may change etcd's data. That includes locks and elections, which
 * change keys although the metrics do not count them as writes. */
static bool changes_data(const struct method *method)
{
    return method->moves == MOVES_WITH_DATA && !method->is_repeatable;
}

static enum relayed_verdict passage_judge(struct passage *passage)
{
    const struct kv *kv = call_kv(passage->call);
    struct relayed_answer answer = {.path = call_method(passage->call)->path,
                                    .is_write = changes_data(call_method(passage->call)),
                                    .attempt = passage->attempt,
                                    .refusal = passage->status != GRPC_OK ? passage->text : NULL,
                                    .request = {passage->request.data, passage->request.size}};
    enum relayed_verdict verdict;

    if (etcd_says(passage, etcd_error_text(ETCD_CORRUPT)))
        return RELAYED_REPEATS;
    if (passage->is_past_fence || !relayed_answer_is_doubtful(&answer, kv))
        return RELAYED_HOLDS;
    if (!passage_confirm(passage))
        return RELAYED_WAITS;
    if (passage->queue.size > GRPC_ROOM_BYTES)
        answer.response = (struct kv_bytes){passage->queue.data + GRPC_ROOM_BYTES,
                                            passage->queue.size - GRPC_ROOM_BYTES};
    verdict = relayed_answer_judge(&answer, kv);
    if (verdict == RELAYED_WAITS)
        tasks_poll(passage_tasks(passage), &passage->task);
    passage->is_past_fence = verdict == RELAYED_HOLDS && answer.refusal == NULL;
    return verdict;
}

/* Returns true if a member of etcd has refused the call's token, but another member may still
 * know it. The members forget tokens independently: at a restart, or after some minutes in which
 * they have not seen the token. */
static bool passage_another_may_know_token(const struct passage *passage)
{
    return passage->call->has_token && (passage->is_unary || passage->is_stream) &&
           etcd_says(passage, "invalid auth token") &&
           passage->token_refusals + 1 < passage_member_count(passage);
}

/* Returns true if the call has failed, and repeating it is safe and may succeed. A change that
 * etcd may have begun is never repeated. */
static bool passage_is_worth_repeating(const struct passage *passage)
{
    bool is_harmless = passage->is_stream || call_method(passage->call)->is_repeatable;

    if (passage->is_under_way)
        return false;
    if (passage_another_may_know_token(passage))
        return true;
    if (passage_waited_ms(passage) + PASSAGE_RETRY_MS >=
            passage->relay->services->request_timeout_ms &&
        (passage->is_stream || !passage->is_untouched))
        return false;
    /* etcd looks for its leader before it begins a call, so a write may be repeated too. A stream
     * tries on even if all probes fail, because its client takes this error as final. */
    if (passage_lacks_leader(passage))
        return passage->leader_refusals < LEADER_REFUSALS_MAX &&
               (passage->is_stream || passage_etcd_serves(passage));
    return passage->is_untouched || (is_harmless && passage->status == GRPC_UNAVAILABLE);
}

static void passage_answer(struct passage *passage)
{
    const struct method *method = call_method(passage->call);
    enum relayed_verdict verdict = passage_judge(passage);

    if (verdict == RELAYED_WAITS)
        return;
    if (verdict == RELAYED_UNKNOWN) {
        passage_fail_unknown(passage);
    } else if (verdict == RELAYED_REPEATS || passage_change_proof(passage) ||
               passage_is_worth_repeating(passage)) {
        bool tries_token = passage_another_may_know_token(passage);

        passage->token_refusals += tries_token;
        passage->leader_refusals += passage_lacks_leader(passage);
        passage_drop_queue(passage);
        relay_hearing_end(&passage->hearing);
        passage->is_sent = passage->has_end = false;
        if (!passage->is_unary)
            passage->waiting_since_ms = tasks_now_ms(passage_tasks(passage));
        tasks_add_in(passage_tasks(passage), &passage->task, tries_token ? 0 : PASSAGE_RETRY_MS);
    } else if (passage->status != GRPC_OK) {
        passage_end(passage, passage->status, passage->text);
    } else if (passage->spools.first != NULL) {
        passage_reply_in_pieces(passage);
    } else if (passage->queue.size == 0 ||
               grpc_prefix_length(passage->queue.data) != passage->queue.size - GRPC_ROOM_BYTES) {
        passage_end(passage, GRPC_INTERNAL, "decree: etcd's answer is not one message");
    } else if (method->login != METHOD_IS_NO_LOGIN    ? passage_adopt_token(passage)
               : passage_changes_users(passage->call) ? passage_settle_users(passage)
                                                      : true) {
        passage_reply(passage);
    }
}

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
