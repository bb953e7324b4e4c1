/* SPDX-License-Identifier: MIT */
/* client_members.c -- the calls of decree.v1.Members, which all answer with reports. */
#include "client_members.h"

#include "client_inside.h"

struct report_taker {
    client_members_take *take;
    void *context;
    bool is_malformed;
};

static enum grpc_status members_call(struct client *client, const char *path, bool repeatable,
                                     const ProtobufCMessage *request,
                                     Decree__V1__MembersReport **ret_report)
{
    const struct method method = {path, &decree__v1__members_report__descriptor, repeatable};

    return client_call(client, &method, request, (ProtobufCMessage **)ret_report);
}

enum grpc_status client_members_status(struct client *client, bool linearizable,
                                       Decree__V1__MembersReport **ret_report)
{
    Decree__V1__MembersStatusRequest request = DECREE__V1__MEMBERS_STATUS_REQUEST__INIT;

    request.linearizable = linearizable;
    return members_call(client, "/decree.v1.Members/Status", true, &request.base, ret_report);
}

enum grpc_status client_members_add(struct client *client,
                                    const Decree__V1__MembersAddRequest *request,
                                    Decree__V1__MembersReport **ret_report)
{
    return members_call(client, "/decree.v1.Members/Add", false, &request->base, ret_report);
}

enum grpc_status client_members_replace(struct client *client,
                                        const Decree__V1__MembersReplaceRequest *request,
                                        Decree__V1__MembersReport **ret_report)
{
    return members_call(client, "/decree.v1.Members/Replace", false, &request->base, ret_report);
}

enum grpc_status client_members_set(struct client *client,
                                    const Decree__V1__MembersSetRequest *request,
                                    Decree__V1__MembersReport **ret_report)
{
    return members_call(client, "/decree.v1.Members/Set", false, &request->base, ret_report);
}

enum grpc_status client_members_settle(struct client *client,
                                       Decree__V1__MembersReport **ret_report)
{
    Decree__V1__MembersSettleRequest request = DECREE__V1__MEMBERS_SETTLE_REQUEST__INIT;

    return members_call(client, "/decree.v1.Members/Settle", false, &request.base, ret_report);
}

static bool take_report(void *context, const uint8_t *message, size_t size)
{
    struct report_taker *taker = context;
    Decree__V1__MembersReport *report = decree__v1__members_report__unpack(NULL, size, message);

    taker->is_malformed = report == NULL;
    return report != NULL && taker->take(taker->context, report);
}

enum grpc_status client_members_observe(struct client *client, uint64_t silence_ms,
                                        client_members_take *take, void *context)
{
    Decree__V1__MembersObserveRequest request = DECREE__V1__MEMBERS_OBSERVE_REQUEST__INIT;
    struct report_taker taker = {.take = take, .context = context};
    enum grpc_status code = client_stream(client, "/decree.v1.Members/Observe", &request.base,
                                          silence_ms, take_report, &taker);

    return taker.is_malformed ? GRPC_INTERNAL : code;
}
