/* SPDX-License-Identifier: MIT */
/* passage_request.c -- decides where and when a call goes, and sends it to etcd; see passage_inside.h. */
#include "grpc_parse.h"
#include "kv_auth.h"
#include "passage_inside.h"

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

bool passage_has_named_certificate(const struct grpc_call *call)
{
    return relay_rights_caller(call).kind == CALLER_USER &&
           call_method(call)->login == METHOD_IS_NO_LOGIN;
}

bool passage_needs_certificate(const struct grpc_call *call)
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

bool passage_hear(struct passage *passage)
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

void passage_send(struct passage *passage)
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

bool passage_changes_users(const struct grpc_call *call)
{
    return call_method(call)->audit != NULL && call_method(call)->need != RIGHTS_NOBODY;
}

bool passage_is_delayed(const struct grpc_call *call, uint64_t delay_ms)
{
    return call_method(call)->metric == METHOD_WRITES && delay_ms > 0 && !call->was_detoured;
}

uint64_t passage_draw_due_ms(struct relay *relay, uint64_t now_ms)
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

void passage_depart(struct passage *passage)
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
