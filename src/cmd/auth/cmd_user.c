/* SPDX-License-Identifier: MIT */
/* cmd_user.c -- decree user: users, their passwords and their roles. */
#include <stdio.h>
#include <string.h>

#include "auth_part.h"
#include "auth_print.h"
#include "commands.h"

/* Returns true if the server is decree, and otherwise prints an error. A password hash must not be
 * sent to etcd, which would ignore it for a new user, and set an empty password. The server counts
 * as decree if it has the Members service. */
static bool user_may_send_hash(struct client_task *task)
{
    Decree__V1__MembersStatusRequest request = DECREE__V1__MEMBERS_STATUS_REQUEST__INIT;
    enum grpc_status code = client_task_try(task, &request.base);

    if (code != GRPC_UNIMPLEMENTED)
        return client_task_check(task, code);
    command_error("%s: %s does not support --password-hash, which needs a decree server\n",
                  task->part->command, client_endpoint(task->client));
    task->status = EXIT_FAILED;
    return false;
}

static bool user_read_password(struct client_task *task)
{
    struct auth_arguments *arguments = (void *)task;
    const char *reason = new_password_read(&arguments->password, task->words[0]);

    if (reason != NULL)
        auth_task_reject(task, reason);
    return reason == NULL && (arguments->password.hash[0] == '\0' || user_may_send_hash(task));
}

static void user_add(struct client_task *task)
{
    struct auth_arguments *arguments = (void *)task;
    Etcdserverpb__AuthUserAddRequest request = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
    Authpb__UserAddOptions options = AUTHPB__USER_ADD_OPTIONS__INIT;

    options.no_password = arguments->password.is_none;
    request.name = task->words[0];
    request.password = arguments->password.text;
    request.hashedpassword = arguments->password.hash;
    request.options = &options;
    if (user_read_password(task) && auth_task_ask(task, &request.base))
        auth_print("User % created\n", request.name, NULL);
}

static void user_passwd(struct client_task *task)
{
    struct auth_arguments *arguments = (void *)task;
    Etcdserverpb__AuthUserChangePasswordRequest request =
        ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;

    request.name = task->words[0];
    request.password = arguments->password.text;
    request.hashedpassword = arguments->password.hash;
    if (user_read_password(task) && auth_task_ask(task, &request.base))
        puts("Password updated");
}

static void user_delete(struct client_task *task)
{
    Etcdserverpb__AuthUserDeleteRequest request = ETCDSERVERPB__AUTH_USER_DELETE_REQUEST__INIT;

    request.name = task->words[0];
    if (auth_task_ask(task, &request.base))
        auth_print("User % deleted\n", request.name, NULL);
}

/* Prints a role with its permissions. If the role root does not exist, it just prints the name,
 * because a user may hold root without that role having been added. */
static void user_print_role(struct client_task *task, char *role)
{
    Etcdserverpb__AuthRoleGetRequest request = ETCDSERVERPB__AUTH_ROLE_GET_REQUEST__INIT;
    enum grpc_status code;

    request.role = role;
    code = client_task_try(task, &request.base);
    putchar('\n');
    if (code == GRPC_FAILED_PRECONDITION && strcmp(role, "root") == 0)
        puts("Role root");
    else if (client_task_check(task, code) &&
             !auth_print_answer(task->settings.format, task->response))
        auth_print_role(role, (const void *)task->response);
}

static void user_print_detail(struct client_task *task)
{
    Etcdserverpb__AuthUserGetResponse *user = (void *)task->response;

    task->response = NULL; /* take ownership, or the next call would free it */
    auth_print("User: %\n", task->words[0], NULL);
    for (size_t i = 0; i < user->n_roles && task->status == EXIT_OK; i++)
        user_print_role(task, user->roles[i]);
    etcdserverpb__auth_user_get_response__free_unpacked(user, NULL);
}

static void user_print(const char *name, const Etcdserverpb__AuthUserGetResponse *user)
{
    auth_print("User: %\nRoles:", name, NULL);
    for (size_t i = 0; i < user->n_roles; i++)
        auth_print(" %", user->roles[i], NULL);
    putchar('\n');
}

static void user_get(struct client_task *task)
{
    struct auth_arguments *arguments = (void *)task;
    Etcdserverpb__AuthUserGetRequest request = ETCDSERVERPB__AUTH_USER_GET_REQUEST__INIT;

    request.name = task->words[0];
    if (client_task_ask(task, &request.base) == NULL)
        return;
    if (arguments->detail)
        user_print_detail(task);
    else if (!auth_print_answer(task->settings.format, task->response))
        user_print(request.name, (const void *)task->response);
}

static void user_list(struct client_task *task)
{
    Etcdserverpb__AuthUserListRequest request = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
    const Etcdserverpb__AuthUserListResponse *list;

    if (!auth_task_ask(task, &request.base))
        return;
    list = (const void *)task->response;
    for (size_t i = 0; i < list->n_users; i++)
        auth_print("%\n", list->users[i], NULL);
}

static void user_grant_role(struct client_task *task)
{
    Etcdserverpb__AuthUserGrantRoleRequest request =
        ETCDSERVERPB__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

    request.user = task->words[0];
    request.role = task->words[1];
    if (auth_task_ask(task, &request.base))
        auth_print("Role % is granted to user %\n", request.role, request.user);
}

static void user_revoke_role(struct client_task *task)
{
    Etcdserverpb__AuthUserRevokeRoleRequest request =
        ETCDSERVERPB__AUTH_USER_REVOKE_ROLE_REQUEST__INIT;

    request.name = task->words[0];
    request.role = task->words[1];
    if (auth_task_ask(task, &request.base))
        auth_print("Role % is revoked from user %\n", request.role, request.name);
}

/* ---- the subcommands ---- */

static const struct argp_option user_get_options[] = {
    {"detail", AUTH_OPTION_DETAIL, "BOOL", OPTION_ARG_OPTIONAL,
     "Print the permissions of each role too", 1},
    {0},
};

static const struct client_part user_parts[] = {
    {.command = "decree user add",
     .usage = "NAME[:PASSWORD]",
     .word_count = 1,
     .child = &new_user_password_argp,
     .run = user_add,
     .doc =
         "Adds a user, who has no rights until `decree user grant-role` gives it a role. The terminal asks for "
         "the password twice. If standard input is a file or a pipe, its first line is the password.\v"
         "Examples:\n"
         "  decree user add alice\n"
         "  decree user add alice < password.txt\n"
         "  decree user add backup --no-password\n"
         "  decree user add bob --password-hash '$2a$10$...'"},
    {.command = "decree user delete",
     .usage = "NAME",
     .word_count = 1,
     .run = user_delete,
     .doc = "Deletes a user. The user root cannot be deleted while authentication is on.\v"
            "Examples:\n"
            "  decree user delete alice"},
    {.command = "decree user get",
     .usage = "NAME",
     .word_count = 1,
     .options = user_get_options,
     .run = user_get,
     .doc = "Prints a user's roles. Users may ask about themselves without the role root.\v"
            "Examples:\n"
            "  decree user get alice\n"
            "  decree user get alice --detail --user alice"},
    {.command = "decree user list",
     .run = user_list,
     .doc = "Prints the names of all users.\v"
            "Examples:\n"
            "  decree user list --user root"},
    {.command = "decree user passwd",
     .usage = "NAME",
     .word_count = 1,
     .child = &new_password_argp,
     .run = user_passwd,
     .doc =
         "Changes a user's password. This needs the role root, also for one's own password. The terminal asks "
         "for the new password twice. If standard input is a file or a pipe, its first line is the password.\v"
         "Examples:\n"
         "  decree user passwd alice --user root\n"
         "  decree user passwd alice < password.txt"},
    {.command = "decree user grant-role",
     .usage = "NAME ROLE",
     .word_count = 2,
     .run = user_grant_role,
     .doc = "Gives a role to a user. A user has the rights of all of its roles together.\v"
            "Examples:\n"
            "  decree user grant-role alice app\n"
            "  decree user grant-role bob root        bob may then do everything"},
    {.command = "decree user revoke-role",
     .usage = "NAME ROLE",
     .word_count = 2,
     .run = user_revoke_role,
     .doc = "Takes a role from a user.\v"
            "Examples:\n"
            "  decree user revoke-role alice app"},
    {0},
};

static const char user_help[] =
    "Usage: decree user add NAME[:PASSWORD]\n"
    "  or:  decree user delete NAME\n"
    "  or:  decree user get NAME\n"
    "  or:  decree user list\n"
    "  or:  decree user passwd NAME\n"
    "  or:  decree user grant-role NAME ROLE\n"
    "  or:  decree user revoke-role NAME ROLE\n"
    "Manages users. A user logs in with a password or a client certificate, and has\n"
    "the rights of its roles. Rights count after `decree auth enable`; from then on,\n"
    "changes of users need the role root.\n"
    "\n"
    "Examples:\n"
    "  decree user add alice\n"
    "  decree user grant-role alice app\n"
    "  decree get app/colour --user alice\n"
    "\n"
    "`decree user add --help` lists the options of that part.\n"
    "\n" AUTH_EXIT_HELP;

int cmd_user(int argc, char **argv)
{
    return auth_parts_run("user", user_parts, user_help, argc, argv);
}
