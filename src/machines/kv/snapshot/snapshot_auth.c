/* SPDX-License-Identifier: MIT */
/* snapshot_auth.c -- users and roles as entries of a snapshot; see snapshot.h for the bytes.
 *
 * The entries are commands, so a loader applies them with the checks and limits of any other change.
 */
#include <stdlib.h>

#include "kv_auth.h"
#include "snapshot_format.h"

#define SIZE_BYTES 4u
#define SINCE_BYTES 8u

/* Appends an entry. While auth->data is NULL, it only adds up the sizes. */
static void auth_add_entry(struct snapshot_auth *auth, struct command_auth change, uint64_t since)
{
    const struct command command = {.op = COMMAND_AUTH, .u.auth = change};
    size_t size = command_size(&command);
    struct writer writer;

    if (auth->data != NULL) {
        writer_init(&writer, auth->data + auth->size, SIZE_BYTES + size + SINCE_BYTES);
        write_u32(&writer, (uint32_t)size);
        command_encode(&command, write_space(&writer, size), size);
        write_u64(&writer, since);
    }
    auth->size += SIZE_BYTES + size + SINCE_BYTES;
    auth->count++;
}

static void auth_add_role(struct snapshot_auth *auth, const struct kv_role *role)
{
    struct command_auth change = {.action = AUTH_ROLE_ADD, .role = role->name};

    auth_add_entry(auth, change, 0);
    change.action = AUTH_ROLE_GRANT;
    for (size_t i = 0; i < role->permission_count; i++) {
        change.permission = role->permissions[i];
        auth_add_entry(auth, change, 0);
    }
}

static void auth_add_user(struct snapshot_auth *auth, const struct kv_user *user)
{
    struct command_auth change = {.action = AUTH_USER_ADD,
                                  .user = user->name,
                                  .secret = user->password_hash,
                                  .no_password = user->no_password};

    auth_add_entry(auth, change, user->since);
    change = (struct command_auth){.action = AUTH_USER_GRANT_ROLE, .user = user->name};
    for (size_t i = 0; i < user->role_count; i++) {
        change.role = user->roles[i];
        auth_add_entry(auth, change, 0);
    }
}

static void auth_add_all(struct snapshot_auth *auth, const struct kv *kv)
{
    struct kv_role role;
    struct kv_user user;

    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        auth_add_role(auth, &role);
    for (size_t i = 0; kv_user_at(kv, i, &user); i++)
        auth_add_user(auth, &user);
    if (kv_auth_is_enabled(kv))
        auth_add_entry(auth, (struct command_auth){.action = AUTH_ENABLE}, 0);
}

bool snapshot_auth_copy(const struct kv *kv, struct snapshot_auth *ret_auth)
{
    struct snapshot_auth measured = {0}, auth = {0};

    auth_add_all(&measured, kv);
    auth.data = malloc(measured.size + 1);
    if (auth.data == NULL)
        return false;
    auth_add_all(&auth, kv);
    assert(auth.size == measured.size);
    *ret_auth = auth;
    return true;
}

size_t snapshot_auth_entry_size(const uint8_t *entry)
{
    struct reader reader;

    reader_init(&reader, entry, SIZE_BYTES);
    return SIZE_BYTES + (size_t)read_u32(&reader) + SINCE_BYTES;
}

static bool auth_entry_is_possible(enum auth_action action, uint64_t since, uint64_t revision)
{
    if (action == AUTH_USER_ADD)
        return since > 1 && since <= revision;
    return since == 0 && (action == AUTH_ROLE_ADD || action == AUTH_ROLE_GRANT ||
                          action == AUTH_USER_GRANT_ROLE || action == AUTH_ENABLE);
}

bool snapshot_auth_read(struct reader *reader, uint64_t revision, struct command_auth *ret_change,
                        uint64_t *ret_since)
{
    size_t size = read_u32(reader);
    const uint8_t *data = read_bytes(reader, size);
    uint64_t since = read_u64(reader);
    struct command command;

    if (reader->failed || !command_decode(data, size, &command) || command.op != COMMAND_AUTH ||
        !auth_entry_is_possible(command.u.auth.action, since, revision))
        return false;
    *ret_change = command.u.auth;
    *ret_since = since;
    return true;
}
