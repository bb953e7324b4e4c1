/* SPDX-License-Identifier: MIT */
/* member_list.h -- the names of the cluster's members and the addresses where clients reach them,
 * as each member reported them. So every member can list the addresses of all. */
#ifndef DECREE_KV_MEMBER_LIST_H
#define DECREE_KV_MEMBER_LIST_H

#include "allocator.h"
#include "kv.h"

struct members {
    struct allocator *allocator;
    struct kv_member *all; /* in the order of their first reports */
    size_t count, capacity;
};

void members_init(struct members *members, struct allocator *allocator);
void members_release(struct members *members);

/* Adds the member, or replaces its entry. report comes from command_decode(). */
void members_set(struct members *members, const struct command_member *report);

/* Does nothing if there is no such member. */
void members_remove(struct members *members, uint64_t id);

#endif
