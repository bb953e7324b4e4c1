/* SPDX-License-Identifier: MIT */
/* insight_calls.c -- see insight_calls.h. */
#include "insight_calls.h"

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
