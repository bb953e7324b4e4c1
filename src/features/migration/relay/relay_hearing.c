/* SPDX-License-Identifier: MIT */
/* relay_hearing.c -- see relay_hearing.h. */
#include "relay_hearing.h"

#include "protobuf_wire.h"

/* A member sends etcd at most this many concurrent requests for the keys of a lease. Their
 * answers can be large, because each lists all keys of its lease. */
#define QUESTIONS_MAX 8u
#define QUESTION_MS 5000u
#define RENEWALS_ASK_MS 1000u

static uint64_t ask_for_users(struct relay *relay)
{
    relay->asked_ms = tasks_now_ms(relay->services->tasks);
    relay->port.users->asked++;
    relay->port.ask_users(relay->port.context);
    return relay->port.users->asked;
}

/* ---- leases ---- */

static void on_keys(void *owner, const uint8_t *message, size_t size)
{
    struct relay_hearing *hearing = owner;

    hearing->is_answered = true;
    if (!relay_rights_cover_lease(hearing->relay->port.users->kv,
                                  relay_rights_caller(hearing->call), hearing->leases.access,
                                  (struct kv_bytes){message, size}))
        hearing->verdict = ETCD_PERMISSION_DENIED;
}

static void on_question_ended(void *owner, const struct relay_end *end)
{
    struct relay_hearing *hearing = owner;

    hearing->question = NULL;
    hearing->relay->questions--;
    hearing->leases.count--;
    if (end->status != GRPC_NOT_FOUND && (end->status != GRPC_OK || !hearing->is_answered))
        hearing->verdict = ETCD_NOT_MASTER;
    tasks_add(hearing->relay->services->tasks, hearing->task);
}

static void ask_for_keys(struct relay_hearing *hearing)
{
    const struct relay_port *port = &hearing->relay->port;
    const struct relay_request request = {.path = "/etcdserverpb.Lease/LeaseTimeToLive",
                                          .token = "",
                                          .timeout_ms = QUESTION_MS,
                                          .owner = hearing,
                                          .message = on_keys,
                                          .ended = on_question_ended};
    size_t count = hearing->leases.count;
    uint8_t bytes[2 * (1 + VARINT_BYTES_MAX)];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    wire_write_int(&writer, 1, (uint64_t)hearing->leases.ids[count - 1]);
    wire_write_int(&writer, 2, true);
    hearing->is_answered = false;
    hearing->question = port->begin(port->context, &request);
    if (hearing->question == NULL)
        return;
    hearing->relay->questions++;
    if (port->send(hearing->question, bytes, (size_t)(writer.at - bytes)) == 0)
        port->half_close(hearing->question);
    else
        hearing->verdict = ETCD_NO_MEMORY;
}

static void note_renewal(struct relay_hearing *hearing)
{
    hearing->has_renewed = true;
    if (tasks_now_ms(hearing->relay->services->tasks) >= hearing->relay->asked_ms + RENEWALS_ASK_MS)
        (void)ask_for_users(hearing->relay);
}

/* ---- steps ---- */

static void hear_request(struct relay_hearing *hearing, struct byte_buffer *message)
{
    const struct relay_users *users = hearing->relay->port.users;
    const struct grpc_call *call = hearing->call;

    if (hearing->ticket == 0 && !hearing->has_renewed)
        hearing->ticket = ask_for_users(hearing->relay);
    if (users->answered < hearing->ticket)
        return;
    hearing->is_judged = true;
    if (users->kv == NULL || (users->has_failed && !hearing->has_renewed))
        hearing->verdict = ETCD_NOT_MASTER;
    else
        hearing->verdict = relay_rights_judge(
            users->kv, relay_rights_caller(call),
            grpc_method_descriptor(call->server, call_method(call)->path)->input, message,
            &hearing->leases);
    if (hearing->verdict == ETCD_OK && call_method(hearing->call)->metric == METHOD_RENEWALS)
        note_renewal(hearing);
}

bool relay_hearing_step(struct relay_hearing *hearing, struct byte_buffer *message)
{
    if (!hearing->is_judged)
        hear_request(hearing, message);
    if (hearing->verdict != ETCD_OK || (hearing->is_judged && hearing->leases.count == 0))
        return true;
    if (hearing->is_judged && hearing->question == NULL &&
        hearing->relay->questions < QUESTIONS_MAX)
        ask_for_keys(hearing);
    tasks_poll(hearing->relay->services->tasks, hearing->task);
    return false;
}

void relay_hearing_end(struct relay_hearing *hearing)
{
    if (hearing->question != NULL) {
        hearing->relay->port.cancel(hearing->question);
        hearing->relay->questions--;
    }
    free(hearing->leases.ids);
    *hearing = (struct relay_hearing){.relay = hearing->relay,
                                      .call = hearing->call,
                                      .task = hearing->task,
                                      .has_renewed = hearing->has_renewed};
}
