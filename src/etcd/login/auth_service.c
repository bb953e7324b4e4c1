/* SPDX-License-Identifier: MIT */
/* auth_service.c -- etcdserverpb.Auth: its methods, and the fields of their requests.
 *
 * Requests are read without protobuf-c, which would cut a password at a zero byte and leave copies of it.
 */
#include "auth_task.h"

#include "service_routes.h"
#include "services.h"

/* A task keeps its request after the client has gone, where the port's limits do not count it. */
#define AUTH_REQUEST_BYTES_MAX 32768u

#define FIELD(kind, member)                         \
    {                                               \
        kind, offsetof(struct auth_request, member) \
    }
#define BYTES(member) FIELD(WIRE_BYTES, member)

/* X(method, first step, action, event, the request's fields in the order of their numbers) */
#define AUTH_METHOD_TABLE(X)                                                                     \
    X(Authenticate, auth_login_begin, AUTH_LOGIN, "login", BYTES(user), BYTES(password))         \
    X(AuthStatus, auth_list_status, 0, NULL, {0})                                                \
    X(AuthEnable, auth_change_begin, AUTH_ENABLE, "auth_enable", {0})                            \
    X(AuthDisable, auth_change_begin, AUTH_DISABLE, "auth_disable", {0})                         \
    X(UserList, auth_list_users, 0, NULL, {0})                                                   \
    X(UserGet, auth_list_user, 0, NULL, BYTES(user))                                             \
    X(UserAdd, auth_change_begin, AUTH_USER_ADD, "user_add", BYTES(user), BYTES(password),       \
      BYTES(options_message), BYTES(hashed_password))                                            \
    X(UserDelete, auth_change_begin, AUTH_USER_DELETE, "user_delete", BYTES(user))               \
    X(UserChangePassword, auth_change_begin, AUTH_USER_SET_PASSWORD, "user_change_password",     \
      BYTES(user), BYTES(password), BYTES(hashed_password))                                      \
    X(UserGrantRole, auth_change_begin, AUTH_USER_GRANT_ROLE, "user_grant_role", BYTES(user),    \
      BYTES(role))                                                                               \
    X(UserRevokeRole, auth_change_begin, AUTH_USER_REVOKE_ROLE, "user_revoke_role", BYTES(user), \
      BYTES(role))                                                                               \
    X(RoleList, auth_list_roles, 0, NULL, {0})                                                   \
    X(RoleGet, auth_list_role, 0, NULL, BYTES(role))                                             \
    X(RoleAdd, auth_change_begin, AUTH_ROLE_ADD, "role_add", BYTES(role))                        \
    X(RoleDelete, auth_change_begin, AUTH_ROLE_DELETE, "role_delete", BYTES(role))               \
    X(RoleGrantPermission, auth_change_begin, AUTH_ROLE_GRANT, "role_grant_permission",          \
      BYTES(role), BYTES(permission_message))                                                    \
    X(RoleRevokePermission, auth_change_begin, AUTH_ROLE_REVOKE, "role_revoke_permission",       \
      BYTES(role), BYTES(permission.key), BYTES(permission.range_end))

#define AUTH_METHOD(name, begin, action, event, ...) {begin, action, event, {__VA_ARGS__}},
static const struct auth_method METHODS[] = {AUTH_METHOD_TABLE(AUTH_METHOD)};

static bool auth_request_read_part(struct auth_request *request, struct kv_bytes message,
                                   const struct wire_field *fields)
{
    size_t count = 0;

    while (count < AUTH_REQUEST_FIELDS_MAX && fields[count].kind != 0)
        count++;
    return message.size == 0 || wire_read(message.data, message.size, fields, count, request);
}

static bool auth_request_read(struct auth_request *request, const struct auth_method *method,
                              struct kv_bytes message)
{
    static const struct wire_field OPTIONS[AUTH_REQUEST_FIELDS_MAX] = {
        FIELD(WIRE_BOOL, no_password)};
    static const struct wire_field PERMISSION[AUTH_REQUEST_FIELDS_MAX] = {
        FIELD(WIRE_INT32, permission_type), BYTES(permission.key), BYTES(permission.range_end)};

    if (!auth_request_read_part(request, message, method->fields) ||
        !auth_request_read_part(request, request->options_message, OPTIONS) ||
        !auth_request_read_part(request, request->permission_message, PERMISSION))
        return false;
    if (request->permission_message.data != NULL && request->permission_type >= 0 &&
        request->permission_type < AUTH_READ_WRITE)
        request->permission.access = (enum auth_access)(AUTH_READ + request->permission_type);
    return true;
}

static const struct auth_method *auth_method_of(const struct grpc_call *call)
{
    size_t i = 0;

    while (strcmp(auth_routes[i].path, grpc_call_path(call)) != 0)
        i++;
    assert(i < sizeof(METHODS) / sizeof(METHODS[0]));
    return &METHODS[i];
}

static int auth_handle(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct auth_task *task = auth_task_new(call, auth_method_of(call), message, size);

    if (task == NULL)
        return 0;
    if (!auth_request_read(&task->request, task->method, (struct kv_bytes){task->message, size}))
        (void)auth_task_fail(task, ETCD_MALFORMED_REQUEST);
    else if (size > AUTH_REQUEST_BYTES_MAX)
        (void)auth_task_fail(task, ETCD_TOO_LARGE);
    else
        auth_task_start(task);
    return 0;
}

#define AUTH_ROUTE(name, ...) {"/etcdserverpb.Auth/" #name, auth_handle},
const struct grpc_route auth_routes[] = {AUTH_METHOD_TABLE(AUTH_ROUTE){NULL, NULL}};
