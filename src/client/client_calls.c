/* SPDX-License-Identifier: MIT */
/* client_calls.c -- the table of the client's unary methods, and the calls that stream member
 * reports and snapshots. */
#include <assert.h>

#include "client_inside.h"

#define REPEAT CLIENT_REPEAT
#define ONCE CLIENT_ONCE
#define ROW CLIENT_ROW
#define METHOD(path, type, repeatable) ROW(path, type##_request, type##_response, repeatable)
#define AUTH_METHOD(name, type, repeatable) \
    METHOD("/etcdserverpb.Auth/" name, etcdserverpb__##type, repeatable)
#define MEMBERS_METHOD(name, type, repeatable)                            \
    ROW("/decree.v1.Members/" name, decree__v1__members_##type##_request, \
        decree__v1__members_report, repeatable)

static const struct client_row methods[] = {
    METHOD("/etcdserverpb.KV/Range", etcdserverpb__range, REPEAT),
    METHOD("/etcdserverpb.KV/Put", etcdserverpb__put, ONCE),
    METHOD("/etcdserverpb.KV/DeleteRange", etcdserverpb__delete_range, ONCE),
    METHOD("/etcdserverpb.KV/Txn", etcdserverpb__txn, ONCE),
    METHOD("/etcdserverpb.KV/Compact", etcdserverpb__compaction, ONCE),
    METHOD("/etcdserverpb.Lease/LeaseGrant", etcdserverpb__lease_grant, ONCE),
    METHOD("/etcdserverpb.Lease/LeaseRevoke", etcdserverpb__lease_revoke, ONCE),
    METHOD("/etcdserverpb.Lease/LeaseTimeToLive", etcdserverpb__lease_time_to_live, REPEAT),
    METHOD("/etcdserverpb.Lease/LeaseLeases", etcdserverpb__lease_leases, REPEAT),
    METHOD("/etcdserverpb.Cluster/MemberList", etcdserverpb__member_list, REPEAT),
    METHOD("/etcdserverpb.Cluster/MemberAdd", etcdserverpb__member_add, ONCE),
    METHOD("/etcdserverpb.Cluster/MemberRemove", etcdserverpb__member_remove, ONCE),
    METHOD("/etcdserverpb.Cluster/MemberUpdate", etcdserverpb__member_update, ONCE),
    METHOD("/etcdserverpb.Cluster/MemberPromote", etcdserverpb__member_promote, ONCE),
    METHOD("/etcdserverpb.Maintenance/Alarm", etcdserverpb__alarm, REPEAT),
    ROW("/etcdserverpb.Maintenance/HashKV", etcdserverpb__hash_kvrequest,
        etcdserverpb__hash_kvresponse, REPEAT),
    METHOD("/etcdserverpb.Maintenance/Status", etcdserverpb__status, REPEAT),
    METHOD("/etcdserverpb.Maintenance/Defragment", etcdserverpb__defragment, REPEAT),
    METHOD("/etcdserverpb.Maintenance/MoveLeader", etcdserverpb__move_leader, ONCE),
    METHOD("/decree.v1.Register/Get", decree__v1__register_get, REPEAT),
    METHOD("/decree.v1.Register/CompareAndSet", decree__v1__register_compare_and_set, ONCE),
    METHOD("/decree.v1.Register/History", decree__v1__register_history, REPEAT),
    METHOD("/decree.v1.Register/Compact", decree__v1__register_compact, REPEAT),
    METHOD("/decree.v1.Register/Delete", decree__v1__register_delete, ONCE),
    AUTH_METHOD("AuthEnable", auth_enable, ONCE),
    AUTH_METHOD("AuthDisable", auth_disable, ONCE),
    AUTH_METHOD("AuthStatus", auth_status, REPEAT),
    AUTH_METHOD("Authenticate", authenticate, REPEAT),
    AUTH_METHOD("UserAdd", auth_user_add, ONCE),
    AUTH_METHOD("UserGet", auth_user_get, REPEAT),
    AUTH_METHOD("UserList", auth_user_list, REPEAT),
    AUTH_METHOD("UserDelete", auth_user_delete, ONCE),
    AUTH_METHOD("UserChangePassword", auth_user_change_password, ONCE),
    AUTH_METHOD("UserGrantRole", auth_user_grant_role, ONCE),
    AUTH_METHOD("UserRevokeRole", auth_user_revoke_role, ONCE),
    AUTH_METHOD("RoleAdd", auth_role_add, ONCE),
    AUTH_METHOD("RoleGet", auth_role_get, REPEAT),
    AUTH_METHOD("RoleList", auth_role_list, REPEAT),
    AUTH_METHOD("RoleDelete", auth_role_delete, ONCE),
    AUTH_METHOD("RoleGrantPermission", auth_role_grant_permission, ONCE),
    AUTH_METHOD("RoleRevokePermission", auth_role_revoke_permission, ONCE),
    MEMBERS_METHOD("Status", status, REPEAT),
    MEMBERS_METHOD("Add", add, ONCE),
    MEMBERS_METHOD("Replace", replace, ONCE),
    MEMBERS_METHOD("Set", set, ONCE),
    MEMBERS_METHOD("Settle", settle, ONCE),
    ROW("/decree.v1.Synod/GetValue", decree__v1__empty, decree__v1__chosen_value, REPEAT),
    {0},
};

enum grpc_status client_request_by(struct client *client, const struct client_row *rows,
                                   const ProtobufCMessage *request, ProtobufCMessage **ret_response)
{
    while (rows->request != NULL && rows->request != request->descriptor)
        rows++;
    assert(rows->request != NULL);
    return client_call(client, &rows->method, request, ret_response);
}

enum grpc_status client_request(struct client *client, const ProtobufCMessage *request,
                                ProtobufCMessage **ret_response)
{
    return client_request_by(client, methods, request, ret_response);
}

enum grpc_status client_request_only(struct client *client, const ProtobufCMessage *request)
{
    ProtobufCMessage *response = NULL;
    enum grpc_status code = client_request(client, request, &response);

    protobuf_c_message_free_unpacked(response, NULL);
    return code;
}

enum grpc_status client_status(struct client *client, Etcdserverpb__StatusResponse **ret_response)
{
    Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;

    return client_request(client, &request.base, (ProtobufCMessage **)ret_response);
}

enum grpc_status client_defragment(struct client *client)
{
    Etcdserverpb__DefragmentRequest request = ETCDSERVERPB__DEFRAGMENT_REQUEST__INIT;

    return client_request_only(client, &request.base);
}

/* The call is safe to repeat if the request names the version of the register that it sets. */
enum grpc_status client_register_set(struct client *client,
                                     const Decree__V1__RegisterSetRequest *request,
                                     ProtobufCMessage **ret_response)
{
    const struct client_method method = {
        "/decree.v1.Register/Set", &decree__v1__register_set_response__descriptor,
        request->named_case == DECREE__V1__REGISTER_SET_REQUEST__NAMED_VERSION};

    return client_call(client, &method, &request->base, ret_response);
}

enum grpc_status client_members_status(struct client *client, bool linearizable,
                                       Decree__V1__MembersReport **ret_report)
{
    Decree__V1__MembersStatusRequest request = DECREE__V1__MEMBERS_STATUS_REQUEST__INIT;

    request.linearizable = linearizable;
    return client_request(client, &request.base, (ProtobufCMessage **)ret_report);
}

enum grpc_status client_members_status_at(struct client *client, uint64_t id, bool linearizable,
                                          Decree__V1__MembersReport **ret_report)
{
    for (unsigned i = 0; i < CLIENT_SEARCH_CALLS_MAX; i++) {
        Decree__V1__MembersReport *report;
        enum grpc_status code = client_members_status(client, linearizable, &report);

        if (code != GRPC_OK)
            return code;
        if (id == 0 || report->member_id == id) {
            *ret_report = report;
            return GRPC_OK;
        }
        decree__v1__members_report__free_unpacked(report, NULL);
        client_next(client);
    }
    client_set_error(client, "only other members answer at this address");
    return GRPC_UNAVAILABLE;
}

/* ---- streams ---- */

struct report_receiver {
    client_members_take *take;
    void *context;
    bool is_malformed;
};

static bool take_report(void *context, const uint8_t *message, size_t size)
{
    struct report_receiver *receiver = context;
    Decree__V1__MembersReport *report = decree__v1__members_report__unpack(NULL, size, message);

    receiver->is_malformed = report == NULL;
    return report != NULL && receiver->take(receiver->context, report);
}

enum grpc_status client_members_observe(struct client *client, uint64_t silence_ms,
                                        client_members_take *take, void *context)
{
    Decree__V1__MembersObserveRequest request = DECREE__V1__MEMBERS_OBSERVE_REQUEST__INIT;
    struct report_receiver receiver = {.take = take, .context = context};
    enum grpc_status code = client_stream(client, "/decree.v1.Members/Observe", &request.base,
                                          silence_ms, take_report, &receiver);

    return receiver.is_malformed ? GRPC_INTERNAL : code;
}

struct snapshot_receiver {
    client_blob *take;
    void *context;
    bool is_malformed;
};

static bool take_blob(void *context, const uint8_t *message, size_t size)
{
    struct snapshot_receiver *receiver = context;
    Etcdserverpb__SnapshotResponse *response = etcdserverpb__snapshot_response__unpack(NULL, size,
                                                                                       message);
    bool more;

    receiver->is_malformed = response == NULL;
    if (response == NULL)
        return false;
    more = receiver->take(receiver->context, response);
    etcdserverpb__snapshot_response__free_unpacked(response, NULL);
    return more;
}

enum grpc_status client_snapshot(struct client *client, bool names_cluster, uint64_t timeout_ms,
                                 client_blob *take, void *context)
{
    struct snapshot_receiver receiver = {.take = take, .context = context};
    Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
    enum grpc_status code;

    request.wants_etcd_format = true;
    request.wants_confirmation = true;
    request.names_cluster = names_cluster;
    code = client_stream(client, "/etcdserverpb.Maintenance/Snapshot", &request.base, timeout_ms,
                         take_blob, &receiver);
    return receiver.is_malformed ? GRPC_INTERNAL : code;
}
