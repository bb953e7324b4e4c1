/* SPDX-License-Identifier: MIT */
/* relayed_call.c -- takes each call that must go to etcd or wait through its steps. Callbacks only
 * note what has happened, and relayed_run() acts on it. */
#include "relayed_call.h"

#include <stdio.h>

#include "auth_state.h"
#include "grpc_parse.h"
#include "kv_auth.h"
#include "kv_propose.h"
#include "memory_budget.h"
#include "protobuf_wire.h"
#include "relay_fence.h"
#include "simple_token.h"

/* A stream that has sent more bytes than this is not repeated at another member of etcd. */
#define REPEATED_BYTES_MAX ((size_t)64 << 10)

/* ---- ends ---- */

void relayed_drop_queue(struct relayed_call *relayed)
{
    relayed->relay->queued_bytes -= relayed->queue.size;
    byte_buffer_release(&relayed->queue);
    relay_spools_release(&relayed->spools);
    relayed->taken = relayed->cleared = relayed->clearing = 0;
}

static void relayed_leave_etcd(struct relayed_call *relayed)
{
    if (relayed->upstream != NULL)
        relayed->relay->port.cancel(relayed->upstream);
    relayed->upstream = NULL;
}

/* Frees the state of a relayed call. If a read or command for it is still under way, the callback
 * of that operation frees it later. */
static void relayed_free(struct relayed_call *relayed)
{
    relayed->call = NULL;
    relayed_leave_etcd(relayed);
    rights_check_end(&relayed->check);
    task_cancel(&relayed->task);
    list_remove(&relayed->link);
    if (relayed->is_busy)
        return;
    relayed_drop_queue(relayed);
    /* Wipe the request, because it may hold a password. */
    if (relayed->request.size > 0)
        explicit_bzero(relayed->request.data, relayed->request.size);
    byte_buffer_release(&relayed->request);
    byte_buffer_release(&relayed->unanswered);
    free(relayed);
}

static struct relayed_call **relayed_place(struct grpc_call *call)
{
    return (struct relayed_call **)(void *)call->state;
}

/* Frees the state of a relayed call. Returns the gRPC call if a client still waits for it. */
static struct grpc_call *relayed_release(struct relayed_call *relayed)
{
    struct grpc_call *call = relayed->call;
    bool is_unary = relayed->is_unary;

    if (relayed->has_met_pause && relayed_waited_ms(relayed) > relayed->relay->paused_ms)
        relayed->relay->paused_ms = relayed_waited_ms(relayed);
    relayed_free(relayed);
    if (is_unary)
        return grpc_resume(call) ? call : NULL;
    *relayed_place(call) = NULL;
    return grpc_is_awaited(call) ? call : NULL;
}

static void relayed_end(struct relayed_call *relayed, enum grpc_status status, const char *text)
{
    char copy[RELAYED_TEXT_BYTES];
    struct grpc_call *call;

    (void)snprintf(copy, sizeof(copy), "%s", text);
    call = relayed_release(relayed);
    if (call != NULL)
        grpc_stream_end(call, status, copy);
}

static void relayed_fail(struct relayed_call *relayed, enum etcd_error error)
{
    relayed_end(relayed, etcd_error_status(error), etcd_error_text(error));
}

static void relayed_go_home(struct relayed_call *relayed)
{
    struct grpc_call *call = relayed_release(relayed);

    if (call != NULL)
        grpc_end_detour(call);
}

/* ---- the backend ---- */

static void relayed_on_backend(void *argument, int error, decree_slot, void *)
{
    struct relayed_call *relayed = argument;

    relayed->is_busy = false;
    relayed->is_confirmed = error == 0;
    if (relayed->call == NULL)
        relayed_free(relayed);
    else
        relayed_wake(relayed);
}

/* Makes a linearizable read of decree, without blocking. At first this function begins the read,
 * and returns false. relayed->task runs again later, and calls this function again. It returns true
 * once for each read that has succeeded. */
static bool relayed_confirm(struct relayed_call *relayed)
{
    struct backend *backend = relayed->relay->services->backend;

    if (relayed->is_confirmed) {
        relayed->is_confirmed = false;
        return true;
    }
    if (!relayed->is_busy) {
        relayed->is_busy = backend->ops->read(backend, relayed_on_backend, relayed) == 0;
        relayed->clearing = relayed->queue.size;
    }
    tasks_poll(relayed_tasks(relayed), &relayed->task);
    return false;
}

/* ---- keeping etcd's messages until the client takes them ---- */

/* The limit for the bytes that one stream queues for its client. All streams together may queue
 * four times as many. */
#define QUEUED_BYTES_MAX ((size_t)8 << 20)

static void relayed_on_end(void *owner, const struct relay_end *end)
{
    struct relayed_call *relayed = owner;

    relayed->upstream = NULL;
    relayed->has_end = true;
    relayed->is_untouched = end->is_untouched;
    relayed->ended_ms = tasks_now_ms(relayed_tasks(relayed));
    relayed->status = end->status;
    (void)snprintf(relayed->text, sizeof(relayed->text), "%s", end->text);
    relayed_wake(relayed);
}

static void relayed_forbid_repeat(struct relayed_call *relayed)
{
    relayed->is_under_way = true;
    byte_buffer_release(&relayed->unanswered);
}

/* Ends a call because there is no room for etcd's answer. The client is told to retry a stream or a
 * repeatable call. Any other call ends with an unknown outcome: etcd has performed it, so it must
 * not be repeated, but only the answer would show whether its change has survived a cut-over. */
static void relayed_overflow(struct relayed_call *relayed)
{
    static const struct relay_end repeatable = {
        GRPC_UNAVAILABLE, .text = "decree: there is no room for more answers of etcd; try again"};
    static const struct relay_end unknown = {
        GRPC_UNKNOWN,
        .text = "decree: there is no room for etcd's answer; " GRPC_OUTCOME_UNKNOWN_TEXT};
    bool is_harmless = relayed->is_stream || call_method(relayed->call)->is_repeatable;

    relayed_leave_etcd(relayed);
    relayed_forbid_repeat(relayed);
    relayed_on_end(relayed, is_harmless ? &repeatable : &unknown);
}

/* Returns true if too many bytes wait for a stream's client. etcd cannot be made to wait, so such a stream ends, and the
 * client resumes it later. */
static bool relayed_is_full(const struct relayed_call *relayed)
{
    size_t waiting = relayed->is_stream
                         ? relayed->queue.size - relayed->taken + relayed->spools.bytes
                         : 0;

    return waiting > 0 &&
           (waiting > QUEUED_BYTES_MAX || relayed->relay->queued_bytes > 4 * QUEUED_BYTES_MAX);
}

/* Queues a message of etcd for the client. If the client can take only one message, several are
 * concatenated. In protobuf, that gives one message with the same meaning. */
static void relayed_enqueue(struct relayed_call *relayed, const uint8_t *message, size_t size,
                            bool is_spooled)
{
    struct byte_buffer *queue = &relayed->queue;
    size_t before = queue->size, prefix_at = relayed->is_stream ? before : 0;

    if (byte_buffer_reserve(queue, GRPC_ROOM_BYTES + size) == NULL) {
        relayed_overflow(relayed);
        return;
    }
    byte_buffer_grew(queue, prefix_at == before ? GRPC_ROOM_BYTES : 0);
    byte_buffer_append(queue, message, size);
    grpc_prefix_write(queue->data + prefix_at,
                      (uint32_t)(queue->size - prefix_at - GRPC_ROOM_BYTES));
    queue->data[prefix_at] = is_spooled;
    relayed->relay->queued_bytes += queue->size - before;
    if (relayed->is_stream)
        relayed_wake(relayed);
}

void relayed_on_piece(void *owner, const uint8_t *data, size_t size, bool is_last)
{
    struct relayed_call *relayed = owner;
    struct byte_buffer *queue = &relayed->queue;
    bool has_room = relayed->spools.is_open || !relayed_is_full(relayed);

    if (relayed->is_stream)
        relayed_forbid_repeat(relayed);
    if (relayed->is_unary && queue->size > 0) {
        has_room = relay_spools_add(&relayed->spools, queue->data + GRPC_ROOM_BYTES,
                                    queue->size - GRPC_ROOM_BYTES);
        relayed->spools.is_open = false;
        relayed->relay->queued_bytes -= queue->size;
        byte_buffer_release(queue);
    }
    if (!has_room || !relay_spools_add(&relayed->spools, data, size)) {
        relayed_overflow(relayed);
    } else if (is_last) {
        relayed->spools.is_open = false;
        if (relayed->is_stream)
            relayed_enqueue(relayed, data, 0, true);
    }
}

void relayed_on_message(void *owner, const uint8_t *message, size_t size)
{
    struct relayed_call *relayed = owner;

    if (relayed->is_stream)
        relayed_forbid_repeat(relayed);
    if (relayed->is_unary && relayed->takes_pieces &&
        (relayed->spools.first != NULL || relayed->queue.size > 0 || size > SPOOL_WORTH_BYTES))
        relayed_on_piece(relayed, message, size, true);
    else if (relayed_is_full(relayed))
        relayed_overflow(relayed);
    else
        relayed_enqueue(relayed, message, size, false);
}

void relayed_forget_taken(struct relayed_call *relayed)
{
    size_t taken = relayed->taken;

    if (taken == 0 || taken < relayed->queue.size - taken)
        return;
    memmove(relayed->queue.data, relayed->queue.data + taken, relayed->queue.size - taken);
    relayed->queue.size -= taken;
    relayed->relay->queued_bytes -= taken;
    relayed->cleared -= taken;
    relayed->clearing = relayed->clearing > taken ? relayed->clearing - taken : 0;
    relayed->taken = 0;
    if (relayed->queue.size == 0)
        byte_buffer_reset(&relayed->queue, BYTE_BUFFER_FIRST_BYTES);
}

/* ---- where and when a call goes ---- */

#define NO_TOKEN "none"
#define UNHEARD_TEXT \
    "decree: cannot ask etcd for the rights of this certificate; try again, or see the log of this member"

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

static bool relayed_has_named_certificate(const struct grpc_call *call)
{
    return relay_rights_caller(call).kind == CALLER_USER &&
           call_method(call)->login == METHOD_IS_NO_LOGIN;
}

static bool relayed_needs_certificate(const struct grpc_call *call)
{
    return kv_auth_is_enabled(call_kv(call)) && relayed_has_named_certificate(call);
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
static void pick_proof(struct relayed_call *relayed, struct relay_request *request)
{
    struct kv_user user;

    relayed->has_no_token = !relayed->call->has_token && !relayed->borrows_certificate &&
                            !relayed->is_stream && !relayed->relay->refuses_any_token &&
                            !kv_user_at(call_kv(relayed->call), 0, &user);
    if (relayed->has_no_token)
        request->token = NO_TOKEN;
    request->hides_certificate = !relayed->borrows_certificate && !relayed->has_no_token;
}

/* Checks the rights of a client with a certificate, which etcd cannot do. A login is instead
 * rewritten to have only one name and one password (relay_rights.h). Returns true if the request
 * may go to etcd. Otherwise relayed->task runs again later, or the client's call has failed and
 * `relayed` is freed. */
static bool relayed_authorize(struct relayed_call *relayed)
{
    enum etcd_error verdict = ETCD_OK;

    if (call_method(relayed->call)->login != METHOD_IS_NO_LOGIN)
        verdict = relay_rights_write_login(&relayed->request);
    else if (relayed->borrows_certificate && !rights_check_step(&relayed->check, &relayed->request))
        return false;
    else
        verdict = relayed->check.verdict;
    if (verdict == ETCD_NOT_MASTER &&
        relayed_waited_ms(relayed) < relayed->relay->services->request_timeout_ms / 4 * 3) {
        /* etcd may be electing a leader, so a retry can succeed. */
        rights_check_end(&relayed->check);
        tasks_add_in(relayed_tasks(relayed), &relayed->task, RELAYED_RETRY_MS);
    } else if (verdict == ETCD_NOT_MASTER) {
        relayed_end(relayed, GRPC_UNAVAILABLE, UNHEARD_TEXT);
    } else if (verdict != ETCD_OK) {
        relayed_fail(relayed, verdict);
    }
    return verdict == ETCD_OK;
}

/* Sends again what an earlier stream to etcd has left unanswered, and goes on with the client's next message. */
static void relayed_begin_stream(struct relayed_call *relayed)
{
    const struct relay_port *port = &relayed->relay->port;
    const struct byte_buffer *again = &relayed->unanswered;

    for (size_t at = 0, size; at < again->size; at += GRPC_ROOM_BYTES + size) {
        size = grpc_prefix_length(again->data + at);
        if (port->send(relayed->upstream, again->data + at + GRPC_ROOM_BYTES, size) != 0) {
            relayed_fail(relayed, ETCD_NO_MEMORY);
            return;
        }
    }
    if (relayed->has_request)
        relayed_wake(relayed);
    else if (relayed->call->half_closed)
        port->half_close(relayed->upstream);
    else
        grpc_stream_resume(relayed->call);
}

static void relayed_send(struct relayed_call *relayed)
{
    const struct relay_port *port = &relayed->relay->port;
    struct grpc_call *call = relayed->call;
    char token[GRPC_TOKEN_BYTES_MAX + 1];
    struct relay_request request = {.path = call_method(call)->path,
                                    .token = token,
                                    .timeout_ms = call->has_timeout ? call->timeout_ms : 0,
                                    .requires_leader = call->requires_leader,
                                    .skipped_members = relayed->token_refusals +
                                                       relayed->leader_refusals,
                                    .owner = relayed,
                                    .message = relayed_on_message,
                                    .ended = relayed_on_end};

    if (!copy_token(call, token)) {
        relayed_fail(relayed, ETCD_INVALID_AUTH_TOKEN);
        return;
    }
    pick_proof(relayed, &request);
    relayed->takes_pieces = (relayed->is_unary || relayed->is_stream) && grpc_takes_pieces(call);
    request.piece = relayed->takes_pieces ? relayed_on_piece : NULL;
    relayed->upstream = port->begin(port->context, &request);
    if (relayed->upstream == NULL) {
        tasks_poll(relayed_tasks(relayed), &relayed->task);
        return;
    }
    relayed->is_sent = true;
    call->has_proposed = !relayed->is_stream && !call_method(call)->is_repeatable;
    relayed->attempt = relay_migration(relayed->relay)->attempt;
    relayed->has_end = false;
    grpc_lift_own_deadline(call);
    if (relayed->is_stream)
        relayed_begin_stream(relayed);
    else if (port->send(relayed->upstream, relayed->request.data, relayed->request.size) == 0)
        port->half_close(relayed->upstream);
    else
        relayed_fail(relayed, ETCD_NO_MEMORY);
}

static bool relayed_changes_users(const struct grpc_call *call)
{
    return call_method(call)->audit != NULL && call_method(call)->need != RIGHTS_NOBODY;
}

bool relayed_is_delayed(const struct grpc_call *call, uint64_t delay_ms)
{
    return call_method(call)->metric == METHOD_WRITES && delay_ms > 0 && !call->was_detoured;
}

/* Returns the time at which a delayed write may begin. Successive writes get times that are a fixed
 * gap apart, so the total rate is limited, however many writers there are. */
static uint64_t relayed_draw_due_ms(struct relay *relay, uint64_t now_ms)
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
static void relayed_await_etcd(struct relayed_call *relayed)
{
    grpc_lift_own_deadline(relayed->call);
    if (relayed->call->has_timeout)
        relayed->waiting_since_ms = tasks_now_ms(relayed_tasks(relayed));
    relayed->is_confirmed = false;
    tasks_poll(relayed_tasks(relayed), &relayed->task);
}

static bool lacks_etcd(const struct relayed_call *relayed)
{
    return migration_relays(relay_migration(relayed->relay)) &&
           relayed->relay->port.context != NULL && relayed_member_count(relayed) == 0;
}

/* Decides whether the call goes to the local store, goes to etcd, waits or fails. Most calls wait
 * only during the pause of a cut-over. Changes of users wait from the time it is ordered, because
 * etcd would accept them even when it has been made to refuse other writes. */
static void relayed_depart(struct relayed_call *relayed)
{
    const struct migration *migration = relay_migration(relayed->relay);
    bool is_late = relayed_waited_ms(relayed) > relayed->relay->services->request_timeout_ms;

    relayed->has_met_pause |= migration_pauses(migration) &&
                              call_method(relayed->call)->metric == METHOD_WRITES;
    if (migration_serves(migration) &&
        (migration->delay_ms == 0 || tasks_now_ms(relayed_tasks(relayed)) >= relayed->due_ms)) {
        relayed_go_home(relayed);
    } else if (is_late && lacks_etcd(relayed)) {
        relayed_end(relayed, GRPC_UNAVAILABLE, GRPC_UNREACHABLE_TEXT);
    } else if (is_late) {
        relayed_fail(relayed, ETCD_TIMEOUT);
    } else if (migration_serves(migration) || migration_pauses(migration) ||
               (migration->wants_cut_over != 0 && relayed_changes_users(relayed->call)) ||
               (relayed->is_stream ? migration->delay_ms != 0 : !relayed->has_request) ||
               (call_method(relayed->call)->metric == METHOD_READS &&
                !grpc_may_answer(relayed->call))) {
        relayed->is_confirmed = false;
        tasks_poll(relayed_tasks(relayed), &relayed->task);
    } else if (!migration_relays(migration) || relayed->relay->port.context == NULL) {
        relayed_fail(relayed, ETCD_NOT_MASTER);
    } else if (lacks_etcd(relayed)) {
        relayed_await_etcd(relayed);
    } else {
        relayed->borrows_certificate |= relayed_needs_certificate(relayed->call);
        if ((relayed->is_stream || relayed_authorize(relayed)) && relayed_confirm(relayed))
            relayed_send(relayed);
    }
}

/* ---- passing etcd's answer on, or repeating the call ---- */

/* This many attempts take about a second, which is enough for etcd to hand its leadership over. */
#define LEADER_REFUSALS_MAX (1000u / RELAYED_RETRY_MS)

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
static bool relayed_adopt_token(struct relayed_call *relayed)
{
    const struct services *services = relayed->relay->services;
    const struct kv *kv = services->backend->ops->kv(services->backend);
    uint8_t record[SIMPLE_TOKEN_RECORD_BYTES];
    const struct command login = {
        .op = COMMAND_AUTH,
        .caller = {CALLER_USER, bytes_of_field(relayed->request.data, relayed->request.size, 1),
                   kv_auth_revision(kv)},
        .u.auth = {.action = AUTH_LOGIN, .secret = {record, sizeof(record)}}};

    if (!relayed->is_busy && !relayed->is_confirmed && kv_auth_is_enabled(kv) &&
        !auth_tokens_are_jwts(&services->auth->tokens) &&
        simple_token_adopt(services->ports,
                           bytes_of_field(relayed->queue.data + GRPC_ROOM_BYTES,
                                          relayed->queue.size - GRPC_ROOM_BYTES, 2),
                           record))
        relayed->is_busy = kv_offer(services->backend, &login, relayed_on_backend, relayed) == 0;
    return !relayed->is_busy;
}

static void relayed_fail_unknown(struct relayed_call *relayed)
{
    struct grpc_call *call = relayed_release(relayed);

    if (call != NULL)
        grpc_fail_unknown(call, "the store has moved from etcd to decree meanwhile");
}

/* Returns true if etcd's answer to a change of users may go to the client. It may if a linearizable
 * read of decree shows that the migration is still in a phase in which etcd serves. In the phases
 * in which neither side serves, the answer waits. After a cut-over, the call fails with an unknown
 * outcome, because decree's copy of the users may lack the change. */
static bool relayed_settle_users(struct relayed_call *relayed)
{
    const struct migration *migration = relay_migration(relayed->relay);
    if (!relayed_confirm(relayed))
        return false;
    if (migration_relays(migration))
        return true;
    if (migration_pauses(migration)) {
        tasks_poll(relayed_tasks(relayed), &relayed->task);
        return false;
    }
    relayed_fail_unknown(relayed);
    return false;
}

static void relayed_reply(struct relayed_call *relayed)
{
    struct byte_buffer answer = relayed->queue;
    bool is_unary = relayed->is_unary;
    struct grpc_call *call;

    relayed->relay->queued_bytes -= answer.size;
    relayed->queue = (struct byte_buffer){0};
    call = relayed_release(relayed);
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
    relayed_wake(*relayed_place(call));
}

static void relayed_reply_in_pieces(struct relayed_call *relayed)
{
    struct grpc_call *call = relayed->call;
    int result;

    *relayed_place(call) = relayed;
    call->answer = relay_on_room;
    result = relay_spools_send(&relayed->spools, call);
    if (result >= 0 && relayed->spools.first != NULL)
        relayed_wake(relayed);
    else if (result == DECREE_FULL)
        tasks_poll(relayed_tasks(relayed), &relayed->task);
    else if (relayed_release(relayed) == NULL)
        return;
    else if (result != 0)
        etcd_fail(call, result == DECREE_TOO_LARGE ? ETCD_ANSWER_TOO_LARGE : ETCD_ANSWER_NO_ROOM);
    else
        grpc_reply_pieces_end(call);
}

static bool etcd_says(const struct relayed_call *relayed, const char *words)
{
    return relayed->status != GRPC_OK && strstr(relayed->text, words) != NULL;
}

/* Checks whether etcd has refused the way in which the call identified itself (see
 * pick_proof()). If so, this switches to another way, and returns true so that the call is
 * repeated. That is safe, because the refused call has done nothing. */
static bool relayed_change_proof(struct relayed_call *relayed)
{
    if (relayed->has_no_token && etcd_says(relayed, "invalid auth token"))
        relayed->relay->refuses_any_token = true;
    else if (!relayed->borrows_certificate && relayed_has_named_certificate(relayed->call) &&
             etcd_says(relayed, "user name is empty"))
        /* etcd demands a user, so its authentication is on, although the store's copy of etcd's
         * users does not show that yet. Treat the client as in relayed_needs_certificate(): decree
         * checks its rights, and calls etcd with decree's own certificate. */
        relayed->borrows_certificate = true;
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

static enum relayed_verdict relayed_judge(struct relayed_call *relayed)
{
    const struct kv *kv = call_kv(relayed->call);
    struct relayed_answer answer = {.path = call_method(relayed->call)->path,
                                    .is_write = changes_data(call_method(relayed->call)),
                                    .attempt = relayed->attempt,
                                    .refusal = relayed->status != GRPC_OK ? relayed->text : NULL,
                                    .request = {relayed->request.data, relayed->request.size}};
    enum relayed_verdict verdict;

    if (etcd_says(relayed, etcd_error_text(ETCD_CORRUPT)))
        return RELAYED_REPEATS;
    if (relayed->is_past_fence || !relayed_answer_is_doubtful(&answer, kv))
        return RELAYED_HOLDS;
    if (!relayed_confirm(relayed))
        return RELAYED_WAITS;
    if (relayed->queue.size > GRPC_ROOM_BYTES)
        answer.response = (struct kv_bytes){relayed->queue.data + GRPC_ROOM_BYTES,
                                            relayed->queue.size - GRPC_ROOM_BYTES};
    verdict = relayed_answer_judge(&answer, kv);
    if (verdict == RELAYED_WAITS)
        tasks_poll(relayed_tasks(relayed), &relayed->task);
    relayed->is_past_fence = verdict == RELAYED_HOLDS && answer.refusal == NULL;
    return verdict;
}

/* Returns true if a member of etcd has refused the call's token, but another member may still
 * know it. The members forget tokens independently: at a restart, or after some minutes in which
 * they have not seen the token. */
static bool relayed_another_may_know_token(const struct relayed_call *relayed)
{
    return relayed->call->has_token && (relayed->is_unary || relayed->is_stream) &&
           etcd_says(relayed, "invalid auth token") &&
           relayed->token_refusals + 1 < relayed_member_count(relayed);
}

/* Returns true if the call has failed, and repeating it is safe and may succeed. A change that
 * etcd may have begun is never repeated. */
static bool relayed_is_worth_repeating(const struct relayed_call *relayed)
{
    bool is_harmless = relayed->is_stream || call_method(relayed->call)->is_repeatable;

    if (relayed->is_under_way)
        return false;
    if (relayed_another_may_know_token(relayed))
        return true;
    if (relayed_waited_ms(relayed) + RELAYED_RETRY_MS >=
            relayed->relay->services->request_timeout_ms &&
        (relayed->is_stream || !relayed->is_untouched))
        return false;
    /* etcd looks for its leader before it begins a call, so a write may be repeated too. A stream
     * tries on even if all probes fail, because its client takes this error as final. */
    if (relayed_lacks_leader(relayed))
        return relayed->leader_refusals < LEADER_REFUSALS_MAX &&
               (relayed->is_stream || relayed_etcd_serves(relayed));
    return relayed->is_untouched || (is_harmless && relayed->status == GRPC_UNAVAILABLE);
}

static void relayed_answer(struct relayed_call *relayed)
{
    const struct method *method = call_method(relayed->call);
    enum relayed_verdict verdict = relayed_judge(relayed);

    if (verdict == RELAYED_WAITS)
        return;
    if (verdict == RELAYED_UNKNOWN) {
        relayed_fail_unknown(relayed);
    } else if (verdict == RELAYED_REPEATS || relayed_change_proof(relayed) ||
               relayed_is_worth_repeating(relayed)) {
        bool tries_token = relayed_another_may_know_token(relayed);

        relayed->token_refusals += tries_token;
        relayed->leader_refusals += relayed_lacks_leader(relayed);
        relayed_drop_queue(relayed);
        rights_check_end(&relayed->check);
        relayed->is_sent = relayed->has_end = false;
        if (!relayed->is_unary)
            relayed->waiting_since_ms = tasks_now_ms(relayed_tasks(relayed));
        tasks_add_in(relayed_tasks(relayed), &relayed->task, tries_token ? 0 : RELAYED_RETRY_MS);
    } else if (relayed->status != GRPC_OK) {
        relayed_end(relayed, relayed->status, relayed->text);
    } else if (relayed->spools.first != NULL) {
        relayed_reply_in_pieces(relayed);
    } else if (relayed->queue.size == 0 ||
               grpc_prefix_length(relayed->queue.data) != relayed->queue.size - GRPC_ROOM_BYTES) {
        relayed_end(relayed, GRPC_INTERNAL, "decree: etcd's answer is not one message");
    } else if (method->login != METHOD_IS_NO_LOGIN    ? relayed_adopt_token(relayed)
               : relayed_changes_users(relayed->call) ? relayed_settle_users(relayed)
                                                      : true) {
        relayed_reply(relayed);
    }
}

/* ---- streams ---- */

static void relayed_keep_unanswered(struct relayed_call *relayed)
{
    uint8_t prefix[GRPC_ROOM_BYTES];

    if (relayed->unanswered.size + sizeof(prefix) + relayed->request.size > REPEATED_BYTES_MAX)
        relayed_forbid_repeat(relayed);
    if (relayed->is_under_way)
        return;
    grpc_prefix_write(prefix, (uint32_t)relayed->request.size);
    byte_buffer_append(&relayed->unanswered, prefix, sizeof(prefix));
    byte_buffer_append(&relayed->unanswered, relayed->request.data, relayed->request.size);
    if (relayed->unanswered.failed)
        relayed_forbid_repeat(relayed);
}

/* Sends etcd the message that a relayed stream has received from its client. Returns false if that
 * has to wait, or the relayed call has ended. */
static bool relayed_pass_on(struct relayed_call *relayed)
{
    if (!relayed->borrows_certificate && relayed_needs_certificate(relayed->call)) {
        relayed_end(relayed, GRPC_UNAVAILABLE,
                    "decree: authentication is on now; open this stream again");
        return false;
    }
    if (!relayed_authorize(relayed))
        return false;
    if (relayed->relay->port.send(relayed->upstream, relayed->request.data,
                                  relayed->request.size) != 0) {
        tasks_poll(relayed_tasks(relayed), &relayed->task);
        return false;
    }
    relayed_keep_unanswered(relayed);
    relayed->has_request = false;
    byte_buffer_release(&relayed->request);
    rights_check_end(&relayed->check);
    return true;
}

static void relayed_go_on(struct relayed_call *relayed)
{
    if (relayed->cleared < relayed->queue.size && !relayed->is_busy)
        relayed_wake(relayed);
    else if (!relayed->has_request || relayed->upstream == NULL || !relayed_pass_on(relayed))
        return;
    else if (relayed->call->half_closed)
        relayed->relay->port.half_close(relayed->upstream);
    else
        grpc_stream_resume(relayed->call);
}

/* Passes the end of etcd's stream on. Clients do not resume a stream after "no leader", so that text
 * is replaced while another member serves. */
static void relayed_end_stream(struct relayed_call *relayed)
{
    if (relayed->is_under_way && relayed_lacks_leader(relayed) && relayed_etcd_serves(relayed))
        relayed_end(relayed, GRPC_UNAVAILABLE,
                    "decree: a member of etcd has lost its leader; open this stream again");
    else
        relayed_end(relayed, relayed->status, relayed->text);
}

/* Sends a stream's queued messages to the client. The answer to a lease renewal first waits for a
 * linearizable read that shows etcd still in charge. A watch's events are valid at any time. */
static void relayed_stream(struct relayed_call *relayed)
{
    struct byte_buffer *queue = &relayed->queue;
    int error = 0;

    if (call_method(relayed->call)->metric != METHOD_RENEWALS)
        relayed->cleared = queue->size;
    else if (relayed->cleared < queue->size && relayed_confirm(relayed))
        relayed->cleared = relayed->clearing;
    while (relayed->taken < relayed->cleared && error == 0) {
        uint32_t size = grpc_prefix_length(queue->data + relayed->taken);

        error = queue->data[relayed->taken] != 0
                    ? relay_spools_send(&relayed->spools, relayed->call)
                    : grpc_stream_send(relayed->call,
                                       queue->data + relayed->taken + GRPC_ROOM_BYTES, size);
        relayed->taken += error == 0 ? GRPC_ROOM_BYTES + size : 0;
    }
    relayed_forget_taken(relayed);
    if (error > 0)
        relayed_wake(relayed);
    else if (error != 0 && error != DECREE_FULL)
        relayed_fail(relayed, ETCD_NO_MEMORY);
    else if (queue->size == 0 && relayed->has_end)
        relayed_end_stream(relayed);
    else
        relayed_go_on(relayed);
}

/* Opens the stream to etcd again. It must use the same token or certificate as before, because
 * the messages that it repeats were checked for that identity. */
static void relayed_reopen(struct relayed_call *relayed)
{
    if (tasks_now_ms(relayed_tasks(relayed)) < relayed->ended_ms + RELAYED_RETRY_MS ||
        relayed_member_count(relayed) == 0) {
        tasks_poll(relayed_tasks(relayed), &relayed->task);
    } else if (relayed_confirm(relayed)) {
        relayed->token_refusals += relayed_another_may_know_token(relayed);
        relayed->leader_refusals += relayed_lacks_leader(relayed);
        relayed_send(relayed);
    }
}

static void relayed_run(struct task *task)
{
    struct relayed_call *relayed = list_owner(task, struct relayed_call, task);
    const struct migration *migration = relay_migration(relayed->relay);

    if (!grpc_is_awaited(relayed->call))
        (void)relayed_release(relayed);
    else if (!relayed->is_sent)
        relayed_depart(relayed);
    else if (relayed->is_stream && !migration_relays_streams(migration))
        relayed_end(relayed, GRPC_UNAVAILABLE, RELAYED_MOVED_TEXT);
    else if (relayed->is_stream && relayed->has_end && relayed_is_worth_repeating(relayed))
        relayed_reopen(relayed);
    else if (relayed->is_stream)
        relayed_stream(relayed);
    else if (relayed->has_end)
        relayed_answer(relayed);
    /* The call waits for a lock or an election, and the local store has taken over. The store has a
     * copy of the waiter's key, so the waiter keeps its place in the queue. */
    else if (!relayed->is_unary && migration_serves(migration))
        relayed_go_home(relayed);
}

/* ---- handlers ---- */

static struct relayed_call *relayed_new(struct grpc_call *call)
{
    const struct member_memory *memory = call_backend(call)->memory;
    struct relayed_call *relayed = calloc(1, sizeof(*relayed));

    if (relayed == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return NULL;
    }
    /* relay_open() has stored the relay in hooks.follower. */
    relayed->relay = call_services(call)->hooks.follower;
    relayed->call = call;
    relayed->spools.heap = memory != NULL ? &memory->spool_heap : NULL;
    relayed->check = (struct rights_check){
        .relay = relayed->relay, .call = call, .task = &relayed->task};
    relayed->is_unary = call_method(call)->stream == NULL;
    relayed->is_stream = grpc_is_stream(call);
    relayed->waiting_since_ms = tasks_now_ms(call_tasks(call));
    if (call_method(call)->metric == METHOD_WRITES)
        relayed->due_ms = relayed_draw_due_ms(relayed->relay, relayed->waiting_since_ms);
    list_init(&relayed->link);
    list_append(&relayed->relay->relayed_calls, &relayed->link);
    /* No task is ever dropped, because relayed_calls_end() runs before the tasks stop. */
    task_init(&relayed->task, relayed_run, NULL);
    return relayed;
}

static void relayed_take_request(struct relayed_call *relayed, const uint8_t *message, size_t size)
{
    byte_buffer_append(&relayed->request, message, size);
    relayed->has_request = true;
    if (relayed->request.failed)
        relayed_fail(relayed, ETCD_NO_MEMORY);
    else
        relayed_wake(relayed);
}

static int upstream_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct relayed_call *relayed = relayed_new(call);

    if (relayed == NULL)
        return 0;
    grpc_keep(call);
    relayed_take_request(relayed, message, size);
    return 0;
}

static void relay_on_open(struct grpc_call *call)
{
    *relayed_place(call) = relayed_new(call);
    if (*relayed_place(call) != NULL)
        relayed_wake(*relayed_place(call));
}

/* Receives a client's message. A request for a lock or an election is copied, but left
 * unconsumed by returning DECREE_FULL. If the local store takes over while the call waits, the
 * method's own handler can then still read the request. */
static int relay_on_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct relayed_call *relayed = *relayed_place(call);

    if (relayed != NULL && !relayed->is_stream && !relayed->has_request) {
        relayed_take_request(relayed, message, size);
        return DECREE_FULL;
    }
    if (relayed == NULL || relayed->has_request || relayed->upstream == NULL)
        return DECREE_FULL;
    byte_buffer_append(&relayed->request, message, size);
    relayed->has_request = true;
    relayed->waiting_since_ms = tasks_now_ms(relayed_tasks(relayed));
    if (relayed->request.failed)
        relayed_fail(relayed, ETCD_NO_MEMORY);
    else
        (void)relayed_pass_on(relayed);
    return 0;
}

static void relay_on_half_close(struct grpc_call *call)
{
    struct relayed_call *relayed = *relayed_place(call);

    if (relayed != NULL && relayed->upstream != NULL && !relayed->has_request)
        relayed->relay->port.half_close(relayed->upstream);
    else if (relayed != NULL && !relayed->is_sent)
        relayed_end(relayed, GRPC_INTERNAL, "unexpected EOF");
}

static void relay_on_writable(struct grpc_call *call)
{
    if (*relayed_place(call) != NULL)
        relayed_wake(*relayed_place(call));
}

static void relay_on_gone(struct grpc_call *call)
{
    if (*relayed_place(call) != NULL)
        relayed_free(*relayed_place(call));
    *relayed_place(call) = NULL;
}

/* ---- all relayed calls ---- */

int relayed_calls_set_detour(struct grpc_server *calls)
{
    static const struct grpc_stream_handler handler = {.open = relay_on_open,
                                                       .message = relay_on_message,
                                                       .half_close = relay_on_half_close,
                                                       .writable = relay_on_writable,
                                                       .gone = relay_on_gone};

    return grpc_set_detour(calls, upstream_call, &handler);
}

void relayed_calls_wake(struct relay *relay)
{
    for (struct list_link *at = relay->relayed_calls.next; at != &relay->relayed_calls;
         at = at->next)
        relayed_wake(list_owner(at, struct relayed_call, link));
}

void relayed_calls_wake_checks(struct relay *relay)
{
    for (struct list_link *at = relay->relayed_calls.next; at != &relay->relayed_calls;
         at = at->next) {
        struct relayed_call *relayed = list_owner(at, struct relayed_call, link);

        if (relayed->check.ticket != 0 && !relayed->check.is_judged)
            relayed_wake(relayed);
    }
}

void relayed_calls_end(struct relay *relay)
{
    while (!list_alone(&relay->relayed_calls))
        relayed_fail(list_owner(relay->relayed_calls.next, struct relayed_call, link),
                     ETCD_STOPPED);
}
