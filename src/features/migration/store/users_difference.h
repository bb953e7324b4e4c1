/* SPDX-License-Identifier: MIT */
/* users_difference.h -- lists the changes that give one store the users and roles of another, and switch its
 * authentication on or off to match.
 */
#ifndef DECREE_KV_USERS_DIFFERENCE_H
#define DECREE_KV_USERS_DIFFERENCE_H

#include "kv_auth.h"

/* Receives one change, which borrows from the two stores. Returns false to stop. */
typedef bool users_visit(void *context, const struct command_auth *change);

/* Visits the changes in an order in which each is valid: those that take a right away come first, and those of one action
 * come together. visit must change neither store. Returns false if it has stopped. */
bool users_difference(const struct kv *present, const struct kv *wanted, users_visit *visit,
                      void *context);

/* Copies the users and roles of `kv`, with their revisions, into `copy`, which must have none. */
void users_copy(const struct kv *kv, struct kv *copy);

#endif
