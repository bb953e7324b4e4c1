/* SPDX-License-Identifier: MIT */
/* model_rights.h -- the users, roles and permissions of the model, as one plain value. */
#ifndef DECREE_SIM_MODEL_RIGHTS_H
#define DECREE_SIM_MODEL_RIGHTS_H

#include "model_op.h"

/* A role has at most this many permissions. The clients never grant more distinct ranges than
 * that. */
#define MODEL_PERMISSIONS_MAX 12u

struct model_permission {
    const char *key, *end;
    enum auth_access access;
};

struct model_rights {
    bool is_enabled;
    uint64_t revision; /* the auth revision, which counts from 1 */
    struct {
        bool exists;
        unsigned roles; /* a bit for each role */
        uint64_t since; /* the auth revision at which the user's password was set */
    } users[MODEL_NAMES];
    struct model_role {
        bool exists;
        size_t count;
        struct model_permission permissions[MODEL_PERMISSIONS_MAX];
    } roles[MODEL_NAMES];
};

/* Performs an auth command, whoever has sent it. Nothing changes after an error. */
enum kv_error model_rights_change(struct model_rights *rights, const struct model_op *op);

/* These check that the caller is a valid user, has root's rights, or may access these keys. They
 * return KV_OK, or etcd's reason for a refusal. */
enum kv_error model_rights_on_user(const struct model_rights *rights, struct model_caller caller);
enum kv_error model_rights_on_root(const struct model_rights *rights, struct model_caller caller);
enum kv_error model_rights_on_keys(const struct model_rights *rights, struct model_caller caller,
                                   enum auth_access access, const char *key, const char *end);

#endif
