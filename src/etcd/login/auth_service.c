/* SPDX-License-Identifier: MIT */
/* auth_service.c -- etcdserverpb.Auth: its methods, and the fields of their requests.
 *
 * Requests are read without protobuf-c, which would cut a password at a zero byte and leave copies of it.
 */
#include "auth_task.h"

#include "services.h"

/* A task keeps its request after the client has gone, where the port's limits do not count it. */
#define AUTH_REQUEST_BYTES_MAX 32768u

#define FIELD(kind, member)                         \
    {                                               \
        kind, offsetof(struct auth_request, member) \
    }
#define BYTES(member) FIELD(WIRE_BYTES, member)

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

static int auth_handle(struct grpc_call *call, const struct auth_method *method,
                       const uint8_t *message, size_t size)
{
    struct auth_task *task = auth_task_new(call, method, message, size);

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

/* The last arguments are the request's fields in the order of their numbers. */
#define AUTH_HANDLER(name, first_step, action, ...)                                   \
    int name(struct grpc_call *call, const uint8_t *message, size_t size)             \
    {                                                                                 \
        static const struct auth_method METHOD = {first_step, action, {__VA_ARGS__}}; \
        return auth_handle(call, &METHOD, message, size);                             \
    }

AUTH_HANDLER(auth_authenticate_call, auth_login_begin, AUTH_LOGIN, BYTES(user), BYTES(password))
AUTH_HANDLER(auth_status_call, auth_list_status, 0, {0})
AUTH_HANDLER(auth_enable_call, auth_change_begin, AUTH_ENABLE, {0})
AUTH_HANDLER(auth_disable_call, auth_change_begin, AUTH_DISABLE, {0})
AUTH_HANDLER(auth_user_list_call, auth_list_users, 0, {0})
AUTH_HANDLER(auth_user_get_call, auth_list_user, 0, BYTES(user))
AUTH_HANDLER(auth_user_add_call, auth_change_begin, AUTH_USER_ADD, BYTES(user), BYTES(password),
             BYTES(options_message), BYTES(hashed_password))
AUTH_HANDLER(auth_user_delete_call, auth_change_begin, AUTH_USER_DELETE, BYTES(user))
AUTH_HANDLER(auth_user_change_password_call, auth_change_begin, AUTH_USER_SET_PASSWORD, BYTES(user),
             BYTES(password), BYTES(hashed_password))
AUTH_HANDLER(auth_user_grant_role_call, auth_change_begin, AUTH_USER_GRANT_ROLE, BYTES(user),
             BYTES(role))
AUTH_HANDLER(auth_user_revoke_role_call, auth_change_begin, AUTH_USER_REVOKE_ROLE, BYTES(user),
             BYTES(role))
AUTH_HANDLER(auth_role_list_call, auth_list_roles, 0, {0})
AUTH_HANDLER(auth_role_get_call, auth_list_role, 0, BYTES(role))
AUTH_HANDLER(auth_role_add_call, auth_change_begin, AUTH_ROLE_ADD, BYTES(role))
AUTH_HANDLER(auth_role_delete_call, auth_change_begin, AUTH_ROLE_DELETE, BYTES(role))
AUTH_HANDLER(auth_role_grant_permission_call, auth_change_begin, AUTH_ROLE_GRANT, BYTES(role),
             BYTES(permission_message))
AUTH_HANDLER(auth_role_revoke_permission_call, auth_change_begin, AUTH_ROLE_REVOKE, BYTES(role),
             BYTES(permission.key), BYTES(permission.range_end))
