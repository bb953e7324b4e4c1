/* SPDX-License-Identifier: MIT */
/* model_rights.c -- see model_rights.h. Clients never take anything from root, so the model lacks
 * the rules that protect root. */
#include "model_rights.h"

/* ---- changes ---- */

static enum kv_error change_user(struct model_rights *rights, const struct model_op *op)
{
    unsigned *roles = &rights->users[op->user].roles, bit = 1u << op->role;
    bool exists = rights->users[op->user].exists;

    if (exists == (op->action == AUTH_USER_ADD))
        return exists ? KV_USER_EXISTS : KV_USER_NOT_FOUND;
    if (op->action == AUTH_USER_GRANT_ROLE) {
        if (op->role != MODEL_ROOT && !rights->roles[op->role].exists)
            return KV_ROLE_NOT_FOUND;
        if ((*roles & bit) != 0)
            return KV_OK;
        *roles |= bit;
    } else if (op->action == AUTH_USER_REVOKE_ROLE) {
        if ((*roles & bit) == 0)
            return KV_ROLE_NOT_GRANTED;
        *roles &= ~bit;
    } else {
        rights->users[op->user].exists = op->action != AUTH_USER_DELETE;
        rights->users[op->user].since = rights->revision + 1;
        *roles = op->action == AUTH_USER_SET_PASSWORD ? *roles : 0;
    }
    rights->revision++;
    return KV_OK;
}

static enum kv_error change_role(struct model_rights *rights, const struct model_op *op)
{
    struct model_role *role = &rights->roles[op->role];
    size_t at = 0;

    if (role->exists == (op->action == AUTH_ROLE_ADD))
        return role->exists ? KV_ROLE_EXISTS : KV_ROLE_NOT_FOUND;
    while (at < role->count && (strcmp(role->permissions[at].key, op->key) != 0 ||
                                strcmp(role->permissions[at].end, op->end) != 0))
        at++;
    if (op->action == AUTH_ROLE_GRANT) {
        assert(at < MODEL_PERMISSIONS_MAX);
        role->permissions[at] = (struct model_permission){op->key, op->end, op->access};
        role->count += at == role->count;
    } else if (op->action == AUTH_ROLE_REVOKE) {
        if (at == role->count)
            return KV_PERMISSION_NOT_GRANTED;
        role->permissions[at] = role->permissions[--role->count];
    } else {
        *role = (struct model_role){.exists = op->action == AUTH_ROLE_ADD};
        for (unsigned user = 0; user < MODEL_NAMES && !role->exists; user++)
            rights->users[user].roles &= ~(1u << op->role);
    }
    rights->revision++;
    return KV_OK;
}

enum kv_error model_rights_change(struct model_rights *rights, const struct model_op *op)
{
    if (op->action == AUTH_LOGIN)
        return rights->is_enabled ? KV_OK : KV_AUTH_NOT_ENABLED;
    if (op->action >= AUTH_ROLE_ADD)
        return change_role(rights, op);
    if (op->action >= AUTH_USER_ADD)
        return change_user(rights, op);
    if (op->action == AUTH_DISABLE)
        rights->revision += rights->is_enabled;
    else if (!rights->users[MODEL_ROOT].exists)
        return KV_NO_ROOT_USER;
    else if ((rights->users[MODEL_ROOT].roles & 1u << MODEL_ROOT) == 0)
        return KV_NO_ROOT_ROLE;
    rights->is_enabled = op->action == AUTH_ENABLE;
    return KV_OK;
}

/* ---- questions ---- */

enum kv_error model_rights_on_user(const struct model_rights *rights, struct model_caller caller)
{
    if (!rights->is_enabled || caller.user == MODEL_SERVER)
        return KV_OK;
    if (caller.user == MODEL_NOBODY)
        return KV_USER_EMPTY;
    if (!rights->users[caller.user].exists)
        return KV_PERMISSION_DENIED;
    return caller.revision < rights->users[caller.user].since ? KV_OLD_AUTH_REVISION : KV_OK;
}

enum kv_error model_rights_on_root(const struct model_rights *rights, struct model_caller caller)
{
    enum kv_error error = model_rights_on_user(rights, caller);

    if (!rights->is_enabled || caller.user == MODEL_SERVER)
        return KV_OK;
    if (error != KV_OK)
        return error == KV_PERMISSION_DENIED ? KV_USER_NOT_FOUND : error;
    return (rights->users[caller.user].roles & 1u << MODEL_ROOT) != 0 ? KV_OK
                                                                      : KV_PERMISSION_DENIED;
}

/* Returns true if the user's permissions for this access together cover the range from key to
 * end without a gap. A permission for a single key never joins up with the next one, because
 * clients never name the immediate successor of a key. */
static bool covers(const struct model_rights *rights, unsigned user, enum auth_access access,
                   const char *key, const char *end)
{
    for (unsigned role = 0; role < MODEL_NAMES; role++) {
        for (size_t i = 0;
             (rights->users[user].roles >> role & 1) != 0 && i < rights->roles[role].count; i++) {
            const struct model_permission *given = &rights->roles[role].permissions[i];

            if ((given->access & access) == 0 || !model_range_has(given->key, given->end, key))
                continue;
            if (strcmp(end, key) <= 0 || strcmp(end, given->end) <= 0)
                return true;
            if (given->end[0] != '\0')
                return covers(rights, user, access, given->end, end);
        }
    }
    return false;
}

enum kv_error model_rights_on_keys(const struct model_rights *rights, struct model_caller caller,
                                   enum auth_access access, const char *key, const char *end)
{
    enum kv_error error = model_rights_on_user(rights, caller);

    if (error != KV_OK || model_rights_on_root(rights, caller) == KV_OK)
        return error;
    if (((access & AUTH_READ) != 0 && !covers(rights, caller.user, AUTH_READ, key, end)) ||
        ((access & AUTH_WRITE) != 0 && !covers(rights, caller.user, AUTH_WRITE, key, end)))
        return KV_PERMISSION_DENIED;
    return KV_OK;
}
