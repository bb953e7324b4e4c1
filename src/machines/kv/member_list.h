/* SPDX-License-Identifier: MIT */
/* member_list.h -- stores the name and client URLs that each member has reported, so that any
 * member can list those of all members. */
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

/* Removes the member's entry, if it has one. */
void members_remove(struct members *members, uint64_t id);

#endif
