/* SPDX-License-Identifier: MIT */
/* users_difference.h -- lists the changes that give one store the users and roles of another, and switch its
 * authentication on or off to match.
 */
#ifndef DECREE_MIGRATION_USERS_DIFFERENCE_H
#define DECREE_MIGRATION_USERS_DIFFERENCE_H

#include "kv_auth.h"

/* Receives one change, which borrows from the two stores. Returns false to stop. */
typedef bool users_visit(void *context, const struct command_auth *change);

/* Calls `visit` for each change that turns the users of `present` into those of `wanted`. The
 * changes can be applied in that order. Those that take a right away come first, and those with
 * the same action are consecutive. `visit` must change neither store. Returns false if `visit`
 * has stopped the walk. */
bool users_difference(const struct kv *present, const struct kv *wanted, users_visit *visit,
                      void *context);

/* Copies the users and roles of `kv`, with their revisions, into `copy`, which must have none. */
void users_copy(const struct kv *kv, struct kv *copy);

#endif
