/* SPDX-License-Identifier: MIT */
/* gateway_body.c -- converts the JSON body of a request to a protobuf message. A megabyte takes
 * some tens of milliseconds, so only small bodies are converted on the loop. Others take this path:
 *
 *     a copy of the body --> a fair queue --> a thread --> the loop: the method
 *
 * The thread converts one body at a time. The client port counts the text, and the part `json` of
 * the member's memory budget limits the message.
 *
 * The thread touches only its batch of bodies, and never an HTTP call, so it needs no lock.
 *
 * A server that stops closes its connections before its services. So the remaining bodies have no
 * client any more, and never reach a service that has stopped. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "client_key.h"
#include "command.h"
#include "gateway_inside.h"
#include "memory_budget.h"
#include "protobuf_json.h"

/* The limit for the nesting of a JSON request. Each txn within a txn takes three levels: the list,
 * the operation and the txn. */
#define JSON_DEPTH_MAX (3 * COMMAND_DEPTH_MAX + 1)
/* Bodies up to this size are converted on the loop, which takes up to about 0.2 ms. */
#define SMALL_BODY_BYTES_MAX 4096u
/* A client may have this many bytes converted in each round of the fair queue. */
#define BODY_QUANTUM_BYTES (16u << 10)
/* The thread takes several bodies at once, up to this total size. If it returned only one body in
 * each turn of the loop, the writes could not share a round of Paxos. */
#define BODY_BATCH_BYTES (512u << 10)
/* The queue is searched for abandoned bodies after this many bytes; see bodies_sweep(). */
#define SWEEP_BYTES ((size_t)1 << 20)
#define NO_MEMORY_TEXT "decree: no memory for a request of this size"

struct conversion {
    struct gateway_target target;
    uint8_t *json, *message; /* The message is NULL after an error. */
    size_t json_size, message_size;
    int error;
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES];
};

struct gateway_body {
    struct gateway *gateway;
    struct http_call *call;
    struct fair_ticket ticket;
    struct list_link link; /* in gateway->bodies_waiting or gateway->body_batch */
    struct conversion conversion;
    uint8_t json[];
};

/* ---- conversion ---- */

static const ProtobufCFieldDescriptor *password_field(const struct conversion *conversion)
{
    return protobuf_c_message_descriptor_get_field_by_name(conversion->target.descriptor->input,
                                                           "password");
}

static void wipe_if_secret(const struct conversion *conversion, uint8_t *bytes, size_t size)
{
    if (bytes != NULL && password_field(conversion) != NULL)
        explicit_bzero(bytes, size);
}

static void conversion_pack(struct conversion *conversion, ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = password_field(conversion);
    char *password;

    conversion->message_size = protobuf_c_message_get_packed_size(message);
    conversion->message = malloc(conversion->message_size > 0 ? conversion->message_size : 1);
    if (conversion->message != NULL) {
        protobuf_c_message_pack(message, conversion->message);
    } else {
        conversion->error = DECREE_NOMEM;
        (void)snprintf(conversion->error_text, sizeof(conversion->error_text), NO_MEMORY_TEXT);
    }
    if (field == NULL || field->type != PROTOBUF_C_TYPE_STRING)
        return;
    memcpy(&password, (char *)message + field->offset, sizeof(password));
    explicit_bzero(password, strlen(password));
}

/* Converts the JSON to a protobuf message, or sets conversion->error. Any thread may call this. */
static void conversion_run(struct conversion *conversion, struct arena *arena)
{
    static const struct protobuf_json_limits limits = {.depth_max = JSON_DEPTH_MAX};
    bool empty = conversion->json_size == 0;
    ProtobufCMessage *message;

    conversion->error = protobuf_json_read(
        &message, empty ? "{}" : (const char *)conversion->json, empty ? 2 : conversion->json_size,
        &limits, conversion->target.descriptor->input, arena, conversion->error_text);
    if (conversion->error == 0)
        conversion_pack(conversion, message);
    arena_reset(arena);
}

static void conversion_report(const struct conversion *conversion, struct gateway *gateway,
                              struct http_call *call)
{
    const struct gateway_target *target = &conversion->target;

    if (conversion->error == 0)
        target->ask(gateway, call, target->path, target->descriptor, conversion->message,
                    conversion->message_size);
    else if (conversion->error == DECREE_NOMEM)
        gateway_fail(call, GRPC_RESOURCE_EXHAUSTED, conversion->error_text);
    else
        gateway_fail(call, GRPC_INVALID_ARGUMENT, conversion->error_text);
}

static void conversion_release(struct conversion *conversion)
{
    wipe_if_secret(conversion, conversion->message, conversion->message_size);
    free(conversion->message);
}

/* ---- clients that leave ---- */

static void body_free(struct gateway_body *body)
{
    list_remove(&body->link);
    fair_ticket_close(&body->ticket, &body->gateway->body_queue, uv_now(body->gateway->loop));
    wipe_if_secret(&body->conversion, body->json, body->conversion.json_size);
    conversion_release(&body->conversion);
    free(body);
}

/* Frees a waiting body and returns true, if its client has left. */
static bool body_free_if_abandoned(struct gateway_body *body)
{
    if (http_call_resume(body->call)) {
        http_call_keep(body->call);
        return false;
    }
    body_free(body);
    return true;
}

/* Frees the waiting bodies whose clients have left, because the port's memory budget no longer
 * counts them. After http_call_keep(), no callback reports that a client leaves. So this function
 * searches the queue whenever SWEEP_BYTES have entered or left it. */
static void bodies_sweep(struct gateway *gateway, size_t moved_bytes)
{
    struct list_link *waiting = &gateway->bodies_waiting, *next;

    gateway->unswept_bytes += moved_bytes;
    if (gateway->unswept_bytes < SWEEP_BYTES)
        return;
    gateway->unswept_bytes = 0;
    for (struct list_link *link = waiting->next; link != waiting; link = next) {
        next = link->next;
        (void)body_free_if_abandoned(list_owner(link, struct gateway_body, link));
    }
}

/* This callback has nothing to do. bodies_add() also calls http_call_keep(), so a later
 * http_call_resume() shows that the client has gone. */
static void body_on_gone(struct http_call *, void *) {}

/* ---- the queue ---- */

static void bodies_convert_next(struct gateway *gateway);

/* Converts the batch, on another thread. */
static void bodies_convert(struct side_work *work)
{
    struct list_link *batch = work->data;
    struct arena arena;

    arena_init(&arena, list_owner(work, struct gateway, body_work)->body_message_bytes_max);
    for (struct list_link *link = batch->next; link != batch; link = link->next)
        conversion_run(&list_owner(link, struct gateway_body, link)->conversion, &arena);
    arena_release(&arena);
}

static void bodies_converted(struct side_work *work)
{
    struct gateway *gateway = list_owner(work, struct gateway, body_work);
    struct list_link *batch = &gateway->body_batch, *next;

    for (struct list_link *link = batch->next; link != batch; link = next) {
        struct gateway_body *body = list_owner(link, struct gateway_body, link);

        next = link->next;
        /* Answering may make the connection deliver its next request at once. That request cannot
         * start a second batch during this loop, because `batch` is not empty yet. */
        if (http_call_resume(body->call))
            conversion_report(&body->conversion, gateway, body->call);
        bodies_sweep(gateway, body->conversion.json_size);
        body_free(body);
    }
    bodies_convert_next(gateway);
}

static void bodies_fill_batch(struct gateway *gateway)
{
    for (uint64_t bytes = 0; !fair_queue_is_empty(&gateway->body_queue);) {
        struct fair_ticket *ticket = fair_queue_next(&gateway->body_queue);
        struct gateway_body *body = list_owner(ticket, struct gateway_body, ticket);

        if (body_free_if_abandoned(body))
            continue;
        if (bytes > 0 && bytes + ticket->cost > BODY_BATCH_BYTES)
            return;
        bytes += ticket->cost;
        fair_ticket_end_wait(ticket);
        fair_queue_charge(&gateway->body_queue, ticket->share, ticket->cost);
        list_remove(&body->link);
        list_append(&gateway->body_batch, &body->link);
    }
}

static void bodies_convert_next(struct gateway *gateway)
{
    if (!list_alone(&gateway->body_batch))
        return;
    bodies_fill_batch(gateway);
    if (list_alone(&gateway->body_batch))
        return;
    gateway->body_work.data = &gateway->body_batch;
    side_work_start(&gateway->body_work, gateway->loop, bodies_convert, bodies_converted);
}

/* Returns the share of the fair queue that a body is charged to, or NULL when out of memory. The
 * user is not known yet, so each host counts as one client. Many programs may share a host or a
 * proxy, so bodies of very different sizes get separate shares. */
static struct fair_share *body_share(struct gateway *gateway, const struct channel_peer *peer,
                                     size_t size)
{
    uint64_t key = client_key_of_connection(peer), host_key = client_key_of_peer(peer);
    uint64_t magnitude = 0;
    struct fair_share *share;

    for (; size > SMALL_BODY_BYTES_MAX; size /= 4)
        magnitude++;
    share = fair_queue_find(&gateway->body_queue, key + magnitude);
    if (share != NULL)
        return share;
    return fair_queue_add(&gateway->body_queue, key + magnitude, host_key + magnitude,
                          uv_now(gateway->loop));
}

/* Keeps the call, and puts a copy of its body into the queue. Errors: NOMEM. */
static int bodies_add(struct gateway *gateway, struct http_call *call,
                      const struct conversion *conversion)
{
    static const struct http_stream_events events = {.gone = body_on_gone};
    size_t size = conversion->json_size;
    struct fair_share *share = body_share(gateway, http_call_peer(call), size);
    struct gateway_body *body = share != NULL ? malloc(sizeof(*body) + size) : NULL;

    if (body == NULL)
        return DECREE_NOMEM;
    bodies_sweep(gateway, size);
    *body = (struct gateway_body){.gateway = gateway, .call = call, .conversion = *conversion};
    body->conversion.json = memcpy(body->json, conversion->json, size);
    list_init(&body->link);
    list_append(&gateway->bodies_waiting, &body->link);
    fair_ticket_open(&body->ticket, share, size);
    fair_ticket_wait(&body->ticket, &gateway->body_queue);
    http_call_keep(call);
    /* If the method streams or waits, tell the HTTP server now, before the conversion. The server
     * treats such a call differently: HTTP/1.1 ends it when the client closes its side, and HTTP/2
     * lets no other request wait for it. */
    if (conversion->target.is_lasting)
        http_call_wait(call, &events, NULL);
    bodies_convert_next(gateway);
    return 0;
}

void gateway_body_read(struct gateway *gateway, struct http_call *call,
                       const struct gateway_target *target)
{
    const struct http_request *request = http_call_request(call);
    struct conversion conversion = {.target = *target,
                                    .json = (uint8_t *)(uintptr_t)request->body,
                                    .json_size = request->body_size};
    bool is_small = request->body_size <= SMALL_BODY_BYTES_MAX;
    int error = 0;

    if (is_small)
        conversion_run(&conversion, &gateway->arena);
    else
        error = bodies_add(gateway, call, &conversion);
    wipe_if_secret(&conversion, conversion.json, conversion.json_size);
    http_call_drop_body(call);
    if (is_small)
        conversion_report(&conversion, gateway, call);
    else if (error != 0)
        gateway_fail(call, GRPC_RESOURCE_EXHAUSTED, NO_MEMORY_TEXT);
    conversion_release(&conversion);
}

void gateway_bodies_init(struct gateway *gateway)
{
    const struct member_memory *memory = gateway->backend != NULL ? gateway->backend->memory : NULL;

    gateway->body_message_bytes_max = memory != NULL ? (size_t)memory->budget.json
                                                     : GATEWAY_MESSAGE_BYTES_MAX;
    fair_queue_init(&gateway->body_queue, BODY_QUANTUM_BYTES);
    list_init(&gateway->bodies_waiting);
    gateway->unswept_bytes = 0;
    list_init(&gateway->body_batch);
}
