/* SPDX-License-Identifier: MIT */
/* passage_answer.c -- decides whether etcd's answer to a relayed call is valid. It then sends the
 * answer to the client, or repeats the call; see passage_inside.h. */
#include "auth_state.h"
#include "grpc_parse.h"
#include "kv_propose.h"
#include "passage_inside.h"
#include "protobuf_wire.h"
#include "relay_fence.h"
#include "simple_token.h"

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

bool passage_another_may_know_token(const struct passage *passage)
{
    return passage->call->has_token && (passage->is_unary || passage->is_stream) &&
           etcd_says(passage, "invalid auth token") &&
           passage->token_refusals + 1 < passage_member_count(passage);
}

bool passage_is_worth_repeating(const struct passage *passage)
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

void passage_answer(struct passage *passage)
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
