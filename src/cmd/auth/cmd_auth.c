/* SPDX-License-Identifier: MIT */
/* cmd_auth.c -- decree auth: switches authentication on and off, and prints tokens. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "auth_part.h"
#include "auth_print.h"
#include "commands.h"

static bool auth_has_failed_with(const struct client_task *task, enum grpc_status code,
                                 const char *text)
{
    return code == GRPC_FAILED_PRECONDITION &&
           strstr(client_error_text(task->client), text) != NULL;
}

static enum grpc_status auth_grant_root(struct client_task *task)
{
    Etcdserverpb__AuthRoleAddRequest add = ETCDSERVERPB__AUTH_ROLE_ADD_REQUEST__INIT;
    Etcdserverpb__AuthUserGrantRoleRequest grant = ETCDSERVERPB__AUTH_USER_GRANT_ROLE_REQUEST__INIT;
    char root[] = "root";
    enum grpc_status code;

    add.name = grant.user = grant.role = root;
    code = client_task_try(task, &add.base);
    if (code == GRPC_OK || auth_has_failed_with(task, code, "role name already exists"))
        code = client_task_try(task, &grant.base);
    return code;
}

/* Adds the user root with the login's password, or sets that password if root exists. It does
 * nothing if authentication is already on. In that case the login has succeeded, so root has
 * this password already, and setting it again would only invalidate root's tokens. */
static enum grpc_status auth_add_root(struct client_task *task, const struct client_login *login)
{
    Etcdserverpb__AuthStatusRequest status = ETCDSERVERPB__AUTH_STATUS_REQUEST__INIT;
    Etcdserverpb__AuthUserAddRequest add = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
    Etcdserverpb__AuthUserChangePasswordRequest change =
        ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
    enum grpc_status code = client_task_try(task, &status.base);

    if (code != GRPC_OK ||
        ((const Etcdserverpb__AuthStatusResponse *)(const void *)task->response)->enabled)
        return code;
    add.name = change.name = (char *)(uintptr_t)login->user;
    add.password = change.password = (char *)(uintptr_t)login->password;
    code = client_task_try(task, &add.base);
    return auth_has_failed_with(task, code, "user name already exists")
               ? client_task_try(task, &change.base)
               : code;
}

/* As in etcdctl, enable and disable print the same line in all formats. */
static void auth_enable(struct client_task *task)
{
    struct auth_arguments *arguments = (void *)task;
    Etcdserverpb__AuthEnableRequest request = ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;
    const struct client_login *login = task->settings.access.login;
    enum grpc_status code;

    if (arguments->adds_root &&
        (login == NULL || strcmp(login->user, "root") != 0 || login->password[0] == '\0')) {
        auth_task_reject(task, "--add-root needs --user root, and a password");
        return;
    }
    code = arguments->adds_root ? auth_add_root(task, login) : GRPC_OK;
    if (code == GRPC_OK)
        code = client_task_try(task, &request.base);
    if (auth_has_failed_with(task, code, "root user does not have root role")) {
        code = auth_grant_root(task);
        if (code == GRPC_OK)
            code = client_task_try(task, &request.base);
    }
    if (client_task_check(task, code))
        puts("Authentication Enabled");
}

static void auth_disable(struct client_task *task)
{
    Etcdserverpb__AuthDisableRequest request = ETCDSERVERPB__AUTH_DISABLE_REQUEST__INIT;

    if (client_task_ask(task, &request.base) != NULL)
        puts("Authentication Disabled");
}

static void auth_status(struct client_task *task)
{
    Etcdserverpb__AuthStatusRequest request = ETCDSERVERPB__AUTH_STATUS_REQUEST__INIT;
    const Etcdserverpb__AuthStatusResponse *status;

    if (!auth_task_ask(task, &request.base))
        return;
    status = (const void *)task->response;
    printf("Authentication Status: %s\nAuthRevision: %" PRIu64 "\n",
           status->enabled ? "true" : "false", status->authrevision);
}

static void auth_token(struct client_task *task)
{
    Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    const struct client_login *login = task->settings.access.login;
    const Etcdserverpb__AuthenticateResponse *response;

    if (login == NULL) {
        auth_task_reject(task, "a token belongs to a user: add --user NAME");
        return;
    }
    request.name = (char *)(uintptr_t)login->user;
    request.password = (char *)(uintptr_t)login->password;
    if (!auth_task_ask(task, &request.base))
        return;
    response = (const void *)task->response;
    auth_print("%\n", response->token, NULL);
}

/* ---- the subcommands ---- */

static const struct argp_option enable_options[] = {
    {"add-root", AUTH_OPTION_ADD_ROOT, NULL, 0,
     "If authentication is off, first add the user root, or change its password, as given with --user root",
     1},
    {0},
};

static const struct client_part auth_parts[] = {
    {.command = "decree auth enable",
     .options = enable_options,
     .run = auth_enable,
     .doc =
         "Switches authentication on for the whole cluster. The user root must exist, and gets the role root "
         "if it lacks it. If root has no password, run this with its certificate. Clients without a user are refused from then on, so give them their users first. "
         "All members must be running, because one that misses the change would stay open. "
         "Outside loopback, their peer ports need TLS that admits no client, or --peer-allow-plaintext.\v"
         "Examples:\n"
         "  decree user add root\n"
         "  decree auth enable"},
    {.command = "decree auth disable",
     .run = auth_disable,
     .doc =
         "Switches authentication off: every client may then do everything. Users and roles are kept.\v"
         "Examples:\n"
         "  decree auth disable --user root"},
    {.command = "decree auth status",
     .run = auth_status,
     .doc =
         "Prints whether authentication is on, and a revision that grows with each change of users and "
         "roles.\v"
         "Examples:\n"
         "  decree auth status"},
    {.command = "decree auth token",
     .logs_in_itself = true,
     .run = auth_token,
     .doc =
         "Logs in as --user and prints the token, for curl and for the port of the ordered log. Keep it as "
         "secret as the password. By default, a token expires after 5 minutes without use.\v"
         "Examples:\n"
         "  decree auth token --user alice\n"
         "  token=$(decree auth token --user alice)\n"
         "  curl -H \"Authorization: $token\" -d '{\"key\":\"YQ==\"}' $url/v3/kv/range"},
    {0},
};

static const char auth_help[] =
    "Usage: decree auth enable\n"
    "  or:  decree auth disable\n"
    "  or:  decree auth status\n"
    "  or:  decree auth token\n"
    "Switches authentication on or off. While it is on, each client needs a user\n"
    "whose roles permit the request. Use TLS too: without it, passwords and tokens\n"
    "cross the network in plain text.\n"
    "\n"
    "Examples:\n"
    "  decree user add root\n"
    "  decree auth enable\n"
    "  decree user list --user root\n"
    "\n"
    "`decree auth enable --help` lists the options of that part.\n"
    "\n" AUTH_EXIT_HELP;

int cmd_auth(int argc, char **argv)
{
    return auth_parts_run("auth", auth_parts, auth_help, argc, argv);
}
