/* SPDX-License-Identifier: MIT */
/* migration_inside.h -- what migration.c and migration_copy.c share. */
#ifndef DECREE_KV_MIGRATION_INSIDE_H
#define DECREE_KV_MIGRATION_INSIDE_H

#include "kv_inside.h"
#include "migration.h"

static inline struct migration *state_of(struct kv *kv)
{
    return (struct migration *)kv->extension;
}

enum kv_error migration_copy_changes(struct kv *kv, const struct command_extension *step);
enum kv_error migration_copy_leases(struct kv *kv, const struct command_extension *step);
enum kv_error migration_copy_users(struct kv *kv, const struct command_extension *step);

#endif
