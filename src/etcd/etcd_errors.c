/* SPDX-License-Identifier: MIT */
/* etcd_errors.c -- maps the store's errors to those of etcd; see etcd_errors.h. */
#include "etcd_errors.h"

static const struct {
    enum grpc_status status;
    const char *text;
} ERRORS[] = {[ETCD_OK] = {GRPC_OK, ""},
#define ETCD_ERROR_ROW(name, status, text) [ETCD_##name] = {status, text},
              ETCD_ERROR_TABLE(ETCD_ERROR_ROW)
#undef ETCD_ERROR_ROW
};

enum grpc_status etcd_error_status(enum etcd_error error)
{
    assert(error < sizeof(ERRORS) / sizeof(ERRORS[0]));
    return ERRORS[error].status;
}

const char *etcd_error_text(enum etcd_error error)
{
    assert(error < sizeof(ERRORS) / sizeof(ERRORS[0]));
    return ERRORS[error].text;
}

enum etcd_error etcd_error_of_kv(enum kv_error error)
{
    switch (error) {
    case KV_OK:
        return ETCD_OK;
    case KV_KEY_NOT_FOUND:
        return ETCD_KEY_NOT_FOUND;
    case KV_LEASE_NOT_FOUND:
        return ETCD_LEASE_NOT_FOUND;
    case KV_FUTURE_REVISION:
        return ETCD_FUTURE_REVISION;
    case KV_COMPACTED:
        return ETCD_COMPACTED;
    case KV_LEASE_EXISTS:
        return ETCD_LEASE_EXISTS;
    case KV_NO_SPACE:
        return ETCD_NO_SPACE;
    case KV_CORRUPT:
        return ETCD_CORRUPT;
    case KV_USER_EMPTY:
        return ETCD_USER_EMPTY;
    case KV_PERMISSION_DENIED:
        return ETCD_PERMISSION_DENIED;
    case KV_OLD_AUTH_REVISION:
        return ETCD_OLD_AUTH_REVISION;
    case KV_USER_NOT_FOUND:
        return ETCD_USER_NOT_FOUND;
    case KV_USER_EXISTS:
        return ETCD_USER_EXISTS;
    case KV_ROLE_EMPTY:
        return ETCD_ROLE_EMPTY;
    case KV_ROLE_NOT_FOUND:
        return ETCD_ROLE_NOT_FOUND;
    case KV_ROLE_EXISTS:
        return ETCD_ROLE_EXISTS;
    case KV_ROLE_NOT_GRANTED:
        return ETCD_ROLE_NOT_GRANTED;
    case KV_PERMISSION_NOT_GRANTED:
        return ETCD_PERMISSION_NOT_GRANTED;
    case KV_NO_ROOT_USER:
        return ETCD_NO_ROOT_USER;
    case KV_NO_ROOT_ROLE:
        return ETCD_NO_ROOT_ROLE;
    case KV_AUTH_MANAGEMENT:
        return ETCD_AUTH_MANAGEMENT;
    case KV_AUTH_NOT_ENABLED:
        return ETCD_AUTH_NOT_ENABLED;
    case KV_AUTH_TOO_LONG:
        return ETCD_AUTH_TOO_LONG;
    case KV_TOO_MANY_NAMES:
        return ETCD_TOO_MANY_NAMES;
    case KV_TOO_MANY_ROLES:
        return ETCD_TOO_MANY_ROLES;
    case KV_TOO_MANY_PERMISSIONS:
        return ETCD_TOO_MANY_PERMISSIONS;
    case KV_AUTH_FULL:
        return ETCD_AUTH_FULL;
    case KV_NOT_MASTER:
        return ETCD_NOT_MASTER;
    case KV_OUT_OF_TURN:
        return ETCD_OUT_OF_TURN;
    case KV_DAMAGED:
        return ETCD_DAMAGED;
    /* A malformed command cannot be a client's fault, because only members encode commands. It
     * must have come from a peer that is not decree. */
    case KV_MALFORMED:
        return ETCD_STOPPED;
    }
    assert(false);
    return ETCD_STOPPED;
}
