/* SPDX-License-Identifier: MIT */
/* client_auth.c -- the table of the Auth service's methods. */
#include "client_auth.h"

#include <assert.h>

#include "client_inside.h"

#define AUTH_METHOD(name, type, repeatable)                                                      \
    {                                                                                            \
        &etcdserverpb__##type##_request__descriptor,                                             \
        {                                                                                        \
            "/etcdserverpb.Auth/" name, &etcdserverpb__##type##_response__descriptor, repeatable \
        }                                                                                        \
    }

static const struct {
    const ProtobufCMessageDescriptor *request;
    struct method method;
} auth_methods[] = {
    AUTH_METHOD("AuthEnable", auth_enable, false),
    AUTH_METHOD("AuthDisable", auth_disable, false),
    AUTH_METHOD("AuthStatus", auth_status, true),
    AUTH_METHOD("Authenticate", authenticate, true),
    AUTH_METHOD("UserAdd", auth_user_add, false),
    AUTH_METHOD("UserGet", auth_user_get, true),
    AUTH_METHOD("UserList", auth_user_list, true),
    AUTH_METHOD("UserDelete", auth_user_delete, false),
    AUTH_METHOD("UserChangePassword", auth_user_change_password, false),
    AUTH_METHOD("UserGrantRole", auth_user_grant_role, false),
    AUTH_METHOD("UserRevokeRole", auth_user_revoke_role, false),
    AUTH_METHOD("RoleAdd", auth_role_add, false),
    AUTH_METHOD("RoleGet", auth_role_get, true),
    AUTH_METHOD("RoleList", auth_role_list, true),
    AUTH_METHOD("RoleDelete", auth_role_delete, false),
    AUTH_METHOD("RoleGrantPermission", auth_role_grant_permission, false),
    AUTH_METHOD("RoleRevokePermission", auth_role_revoke_permission, false),
};

enum grpc_status client_auth_call(struct client *client, const ProtobufCMessage *request,
                                  ProtobufCMessage **ret_response)
{
    const struct method *method = NULL;

    for (size_t i = 0; i < sizeof(auth_methods) / sizeof(auth_methods[0]); i++)
        if (auth_methods[i].request == request->descriptor)
            method = &auth_methods[i].method;
    assert(method != NULL);
    return client_call(client, method, request, ret_response);
}
