/* SPDX-License-Identifier: MIT */
/* insight_calls.c -- see insight_calls.h. */
#include "insight_calls.h"

#include <string.h>

static const struct client_row ROWS[] = {
    CLIENT_ROW("/decree.v1.Insight/Diagnose", decree__v1__diagnose_request, decree__v1__diagnosis,
               CLIENT_REPEAT),
    CLIENT_ROW("/decree.v1.Insight/Probe", decree__v1__probe_request, decree__v1__probe_response,
               CLIENT_ONCE),
    CLIENT_ROW("/decree.v1.Insight/Load", decree__v1__load_request, decree__v1__load_report,
               CLIENT_REPEAT),
    CLIENT_ROW("/decree.v1.Insight/Events", decree__v1__events_request, decree__v1__events_report,
               CLIENT_REPEAT),
    CLIENT_ROW("/decree.v1.Insight/Usage", decree__v1__usage_request, decree__v1__usage_report,
               CLIENT_REPEAT),
    {0},
};

enum grpc_status insight_ask(struct client *client, const ProtobufCMessage *request,
                             ProtobufCMessage **ret_response)
{
    return client_request_by(client, ROWS, request, ret_response);
}

bool insight_is_from_other(const ProtobufCMessage *response, uint64_t id)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        response->descriptor, "member_id");
    uint64_t sender;

    memcpy(&sender, (const char *)response + field->offset, sizeof(sender));
    return id != 0 && sender != 0 && sender != id;
}

enum grpc_status insight_ask_at(struct client *client, uint64_t id, const ProtobufCMessage *request,
                                ProtobufCMessage **ret_response)
{
    for (unsigned calls = 1;; calls++) {
        ProtobufCMessage *response;
        enum grpc_status code = insight_ask(client, request, &response);

        if (code != GRPC_OK)
            return code;
        if (calls == CLIENT_SEARCH_CALLS_MAX || !insight_is_from_other(response, id)) {
            *ret_response = response;
            return code;
        }
        protobuf_c_message_free_unpacked(response, NULL);
        client_next(client);
    }
}
