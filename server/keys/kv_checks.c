/* SPDX-License-Identifier: MIT */
/* kv_checks.c -- see kv_checks.h. */
#include "kv_checks.h"

enum etcd_error check_range(const struct range_request *request)
{
    if (request->key.size == 0)
        return ETCD_EMPTY_KEY;
    if (request->sort_order < SORT_NONE || request->sort_order > SORT_DESCEND ||
        request->sort_target < SORT_KEY || request->sort_target > SORT_VALUE)
        return ETCD_SORT_OPTION;
    return ETCD_OK;
}

enum etcd_error check_put(const struct put_request *request)
{
    if (request->key.size == 0)
        return ETCD_EMPTY_KEY;
    if (request->ignore_value && request->value.size > 0)
        return ETCD_VALUE_PROVIDED;
    if (request->ignore_lease && request->lease != 0)
        return ETCD_LEASE_PROVIDED;
    return ETCD_OK;
}

enum etcd_error check_delete_range(const struct delete_range_request *request)
{
    return request->key.size == 0 ? ETCD_EMPTY_KEY : ETCD_OK;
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
    case KV_MALFORMED: /* the server has made the command, so this is a member that is not ours */
        return ETCD_STOPPED;
    }
    assert(false);
    return ETCD_STOPPED;
}
