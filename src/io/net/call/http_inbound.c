/* SPDX-License-Identifier: MIT */
/* http_inbound.c -- messages that come in as JSON, over HTTP/1.1; see http_transport.h. */
#include <stdio.h>

#include "call_parts.h"
#include "protobuf_json.h"

#define JSON_MEMORY_MAX ((size_t)256 << 20)

static unsigned http_status_of_fault(enum call_fault fault)
{
    switch (fault) {
    case CALL_MALFORMED:
        return 400;
    case CALL_STRANGER:
        return 403;
    case CALL_ELSEWHERE:
        return 409;
    }
    return 500;
}

static void http_refuse(struct http_call *call, unsigned status, const char *reason)
{
    struct call_transport *transport = http_call_context(call);

    call_note_refused(transport, reason);
    http_call_fail(call, status, reason);
}

/* Reads the message at index. Returns 0, or the status of the refusal. */
static unsigned read_message(struct call_transport *transport,
                             const struct protobuf_json_document *document, size_t index,
                             struct peer_letter *ret_decoded, char *reason)
{
    ProtobufCMessage *message;
    enum call_fault fault;
    int error = protobuf_json_message(&message, document, index, &decree__v1__message__descriptor,
                                      &transport->receiving, reason);

    if (error != 0)
        return error == DECREE_NOMEM ? 413 : 400;
    if (call_unwrap(transport, (const Decree__V1__Message *)message, ret_decoded, &fault, reason))
        return 0;
    return http_status_of_fault(fault);
}

/* Delivers all messages of the document, or none. */
static void take_all(struct call_transport *transport, struct http_call *call,
                     const struct protobuf_json_document *document)
{
    size_t count = protobuf_json_count(document), taken = 0;
    char reason[PEER_LINKS_ERROR_BYTES] = "too many messages";
    struct peer_letter *decoded = arena_alloc(&transport->receiving,
                                              (count + 1) * sizeof(*decoded));
    unsigned status = decoded == NULL ? 413 : 0;

    while (status == 0 && taken < count) {
        status = read_message(transport, document, taken, &decoded[taken], reason);
        taken += status == 0;
    }
    for (size_t i = 0; i < taken; i++) {
        if (status == 0)
            call_deliver(transport, &decoded[i]);
        else
            peer_proto_drop(&decoded[i]);
    }
    if (status == 0)
        http_call_answer(call, 200, "application/json", "{}", 2);
    else
        http_refuse(call, status, reason);
}

static void http_on_handle(struct http_call *call)
{
    static const struct protobuf_json_limits limits = {.memory_max = JSON_MEMORY_MAX};
    struct call_transport *transport = http_call_context(call);
    const struct http_request *request = http_call_request(call);
    struct protobuf_json_document *document;
    char reason[PEER_LINKS_ERROR_BYTES];
    int error;

    error = protobuf_json_open(&document, (const char *)request->body, request->body_size, &limits,
                               reason);
    if (error != 0) {
        http_refuse(call, error == DECREE_INVALID ? 400 : 413, reason);
        return;
    }
    take_all(transport, call, document);
    protobuf_json_close(document);
    arena_reset(&transport->receiving);
}

static void http_on_value(struct http_call *call)
{
    struct call_transport *transport = http_call_context(call);
    const struct value_source *source = transport->links.config.value;
    const struct decree_value *value = source == NULL ? NULL : source->value(source->context);

    if (source == NULL)
        http_call_fail(call, 404, "this node does not run a synod\n");
    else if (value == NULL)
        http_call_fail(call, 503, "not chosen yet");
    else
        http_call_answer(call, 200, "application/octet-stream", value->data, value->size);
}

static void http_on_roster(struct http_call *call)
{
    struct call_transport *transport = http_call_context(call);
    const struct value_source *source = transport->links.config.roster;
    const struct decree_value *roster = source == NULL ? NULL : source->value(source->context);

    if (roster == NULL)
        http_call_fail(call, source == NULL ? 404 : 503, "this node has no roster");
    else
        http_call_answer(call, 200, "application/octet-stream", roster->data, roster->size);
}

const struct http_route http_inbound_routes[] = {{"POST", "/handle", http_on_handle},
                                                 {"GET", "/value", http_on_value},
                                                 {"GET", "/roster", http_on_roster},
                                                 {0}};
