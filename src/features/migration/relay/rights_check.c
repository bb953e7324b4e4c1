/* SPDX-License-Identifier: MIT */
/* rights_check.c -- see rights_check.h. */
#include "rights_check.h"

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
    struct rights_check *check = owner;

    check->is_answered = true;
    if (!relay_rights_cover_lease(check->relay->port.users->kv, relay_rights_caller(check->call),
                                  check->leases.access, (struct kv_bytes){message, size}))
        check->verdict = ETCD_PERMISSION_DENIED;
}

static void on_question_ended(void *owner, const struct relay_end *end)
{
    struct rights_check *check = owner;

    check->question = NULL;
    check->relay->questions--;
    check->leases.count--;
    if (end->status != GRPC_NOT_FOUND && (end->status != GRPC_OK || !check->is_answered))
        check->verdict = ETCD_NOT_MASTER;
    tasks_add(check->relay->services->tasks, check->task);
}

static void ask_for_keys(struct rights_check *check)
{
    const struct relay_port *port = &check->relay->port;
    const struct relay_request request = {.path = "/etcdserverpb.Lease/LeaseTimeToLive",
                                          .token = "",
                                          .timeout_ms = QUESTION_MS,
                                          .owner = check,
                                          .message = on_keys,
                                          .ended = on_question_ended};
    size_t count = check->leases.count;
    uint8_t bytes[2 * (1 + VARINT_BYTES_MAX)];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    wire_write_int(&writer, 1, (uint64_t)check->leases.ids[count - 1]);
    wire_write_int(&writer, 2, true);
    check->is_answered = false;
    check->question = port->begin(port->context, &request);
    if (check->question == NULL)
        return;
    check->relay->questions++;
    if (port->send(check->question, bytes, (size_t)(writer.at - bytes)) == 0)
        port->half_close(check->question);
    else
        check->verdict = ETCD_NO_MEMORY;
}

static void note_renewal(struct rights_check *check)
{
    check->has_renewed = true;
    if (tasks_now_ms(check->relay->services->tasks) >= check->relay->asked_ms + RENEWALS_ASK_MS)
        (void)ask_for_users(check->relay);
}

/* ---- steps ---- */

static void hear_request(struct rights_check *check, struct byte_buffer *message)
{
    const struct relay_users *users = check->relay->port.users;
    const struct grpc_call *call = check->call;

    if (check->ticket == 0 && !check->has_renewed)
        check->ticket = ask_for_users(check->relay);
    if (users->answered < check->ticket)
        return;
    check->is_judged = true;
    if (users->kv == NULL || (users->has_failed && !check->has_renewed))
        check->verdict = ETCD_NOT_MASTER;
    else
        check->verdict = relay_rights_judge(
            users->kv, relay_rights_caller(call),
            grpc_method_descriptor(call->server, call_method(call)->path)->input, message,
            &check->leases);
    if (check->verdict == ETCD_OK && call_method(check->call)->metric == METHOD_RENEWALS)
        note_renewal(check);
}

bool rights_check_step(struct rights_check *check, struct byte_buffer *message)
{
    if (!check->is_judged)
        hear_request(check, message);
    if (check->verdict != ETCD_OK || (check->is_judged && check->leases.count == 0))
        return true;
    if (check->is_judged && check->question == NULL && check->relay->questions < QUESTIONS_MAX)
        ask_for_keys(check);
    tasks_poll(check->relay->services->tasks, check->task);
    return false;
}

void rights_check_end(struct rights_check *check)
{
    if (check->question != NULL) {
        check->relay->port.cancel(check->question);
        check->relay->questions--;
    }
    free(check->leases.ids);
    *check = (struct rights_check){.relay = check->relay,
                                   .call = check->call,
                                   .task = check->task,
                                   .has_renewed = check->has_renewed};
}
