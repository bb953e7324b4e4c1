/* SPDX-License-Identifier: MIT */
/* features_of_store.c -- gives the store its extension. It can have only one. */
#include "built_parts.h"
#include "kv_extension.h"
#include "left_out.h"

#if WITH_MIGRATION
extern const struct kv_extension migration_extension;
const struct kv_extension *const kv_extension = &migration_extension;
#else
const struct kv_extension *const kv_extension = NULL;
#endif

const char kv_extension_left_out[] = "the cluster's data have a migration from etcd, but " LEFT_OUT(
    "migration");
