/* SPDX-License-Identifier: MIT */
/* cmd_role.c -- decree role: roles and their permissions. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "auth_part.h"
#include "auth_print.h"
#include "commands.h"

static void role_add(struct client_task *task)
{
    Etcdserverpb__AuthRoleAddRequest request = ETCDSERVERPB__AUTH_ROLE_ADD_REQUEST__INIT;

    request.name = task->words[0];
    if (auth_task_ask(task, &request.base))
        auth_print("Role % created\n", request.name, NULL);
}

static void role_delete(struct client_task *task)
{
    Etcdserverpb__AuthRoleDeleteRequest request = ETCDSERVERPB__AUTH_ROLE_DELETE_REQUEST__INIT;

    request.role = task->words[0];
    if (auth_task_ask(task, &request.base))
        auth_print("Role % deleted\n", request.role, NULL);
}

static void role_get(struct client_task *task)
{
    Etcdserverpb__AuthRoleGetRequest request = ETCDSERVERPB__AUTH_ROLE_GET_REQUEST__INIT;

    request.role = task->words[0];
    if (auth_task_ask(task, &request.base))
        auth_print_role(request.role, (const void *)task->response);
}

static void role_list(struct client_task *task)
{
    Etcdserverpb__AuthRoleListRequest request = ETCDSERVERPB__AUTH_ROLE_LIST_REQUEST__INIT;
    const Etcdserverpb__AuthRoleListResponse *list;

    if (!auth_task_ask(task, &request.base))
        return;
    list = (const void *)task->response;
    for (size_t i = 0; i < list->n_roles; i++)
        auth_print("%\n", list->roles[i], NULL);
}

static bool role_parse_type(const char *text, Authpb__Permission__Type *ret_type)
{
    const ProtobufCEnumDescriptor *types = &authpb__permission__type__descriptor;

    for (unsigned i = 0; i < types->n_values; i++) {
        if (strcasecmp(text, types->values[i].name) == 0) {
            *ret_type = (Authpb__Permission__Type)types->values[i].value;
            return true;
        }
    }
    return false;
}

static bool role_find_range(struct client_task *task, ProtobufCBinaryData *ret_key,
                            ProtobufCBinaryData *ret_end, void **ret_memory)
{
    struct auth_arguments *arguments = (void *)task;

    if (range_of(&arguments->range, ret_key, ret_end, ret_memory))
        return true;
    fprintf(stderr, "%s: out of memory\n", task->part->command);
    task->status = EXIT_FAILED;
    return false;
}

static void role_grant_permission(struct client_task *task)
{
    Etcdserverpb__AuthRoleGrantPermissionRequest request =
        ETCDSERVERPB__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
    Authpb__Permission permission = AUTHPB__PERMISSION__INIT;
    void *memory = NULL;

    request.name = task->words[0];
    request.perm = &permission;
    if (!role_parse_type(task->words[1], &permission.permtype))
        auth_task_reject(task, "the word after the role must be read, write or readwrite");
    else if (role_find_range(task, &permission.key, &permission.range_end, &memory) &&
             auth_task_ask(task, &request.base))
        auth_print("Role % updated\n", request.name, NULL);
    free(memory);
}

static void role_revoke_permission(struct client_task *task)
{
    Etcdserverpb__AuthRoleRevokePermissionRequest request =
        ETCDSERVERPB__AUTH_ROLE_REVOKE_PERMISSION_REQUEST__INIT;
    void *memory = NULL;

    request.role = task->words[0];
    if (role_find_range(task, &request.key, &request.range_end, &memory) &&
        auth_task_ask(task, &request.base)) {
        printf("Permission of %s ", request.range_end.len > 0 ? "range" : "key");
        auth_print_range(request.key, request.range_end);
        auth_print(" is revoked from role %\n", request.role, NULL);
    }
    free(memory);
}

/* ---- the subcommands ---- */

static const struct client_part role_parts[] = {
    {.command = "decree role add",
     .usage = "ROLE",
     .word_count = 1,
     .run = role_add,
     .doc = "Adds a role without permissions.\v"
            "Examples:\n"
            "  decree role add app"},
    {.command = "decree role delete",
     .usage = "ROLE",
     .word_count = 1,
     .run = role_delete,
     .doc = "Deletes a role, and takes it from all users.\v"
            "Examples:\n"
            "  decree role delete app"},
    {.command = "decree role get",
     .usage = "ROLE",
     .word_count = 1,
     .run = role_get,
     .doc =
         "Prints the keys that a role may read and write. [a, b) means the keys from a up to b, without b.\v"
         "Examples:\n"
         "  decree role get app"},
    {.command = "decree role list",
     .run = role_list,
     .doc = "Prints the names of all roles.\v"
            "Examples:\n"
            "  decree role list --user root"},
    {.command = "decree role grant-permission",
     .usage = "ROLE read|write|readwrite KEY [RANGE_END]",
     .word_count = 2,
     .child = &range_with_values_argp,
     .run = role_grant_permission,
     .doc =
         "Lets a role read or write a key, or the keys from KEY up to RANGE_END, without RANGE_END. A second "
         "grant for the same keys replaces the first. A lock or an election NAME needs readwrite on the prefix "
         "NAME/.\v"
         "Examples:\n"
         "  decree role grant-permission app readwrite app/ --prefix\n"
         "  decree role grant-permission app read motd\n"
         "  decree role grant-permission auditor read '' --prefix        all keys"},
    {.command = "decree role revoke-permission",
     .usage = "ROLE KEY [RANGE_END]",
     .word_count = 1,
     .child = &range_with_values_argp,
     .run = role_revoke_permission,
     .doc =
         "Takes a permission from a role. Name the keys exactly as they were granted: a part of a range cannot "
         "be revoked.\v"
         "Examples:\n"
         "  decree role revoke-permission app app/ --prefix"},
    {0},
};

static const char role_help[] =
    "Usage: decree role add ROLE\n"
    "  or:  decree role delete ROLE\n"
    "  or:  decree role get ROLE\n"
    "  or:  decree role list\n"
    "  or:  decree role grant-permission ROLE read|write|readwrite KEY [RANGE_END]\n"
    "  or:  decree role revoke-permission ROLE KEY [RANGE_END]\n"
    "Manages roles. A role is a set of permissions to read or write keys. The role\n"
    "root permits everything, also snapshots and changes of users and members.\n"
    "\n"
    "Examples:\n"
    "  decree role add app\n"
    "  decree role grant-permission app readwrite app/ --prefix\n"
    "  decree user grant-role alice app\n"
    "\n"
    "`decree role add --help` lists the options of that part.\n"
    "\n" AUTH_EXIT_HELP;

int cmd_role(int argc, char **argv)
{
    return auth_parts_run("role", role_parts, role_help, argc, argv);
}
