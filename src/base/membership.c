/* SPDX-License-Identifier: MIT */
/* membership.c -- the members that vote, and their quorums; see membership.h. */
#include "membership.h"

bool membership_init(struct membership *members, const decree_node_id *ids, uint32_t count,
                     decree_node_id self)
{
    *members = (struct membership){.count = 0};
    if (ids == NULL || count == 0 || count > DECREE_MEMBERS_MAX)
        return false;
    for (; members->count < count; members->count++) {
        decree_node_id id = ids[members->count];

        if (id == 0 || membership_has(members, id))
            return false;
        members->ids[members->count] = id;
    }
    membership_set_learners(members, 0);
    members->self = membership_index(members, self);
    return membership_has(members, self);
}

bool membership_set_quorums(struct membership *members, uint32_t prepare_quorum,
                            uint32_t vote_quorum)
{
    uint32_t count = membership_size(members->voters), majority = count / 2 + 1;

    members->prepare_quorum = prepare_quorum == 0 ? majority : prepare_quorum;
    members->vote_quorum = vote_quorum == 0 ? majority : vote_quorum;
    return members->prepare_quorum <= count && members->vote_quorum <= count &&
           members->prepare_quorum + members->vote_quorum > count;
}

bool membership_is_prepare_quorum(const struct membership *members, uint32_t set)
{
    return membership_size(set & members->voters) >= members->prepare_quorum;
}

bool membership_is_read_quorum(const struct membership *members, uint32_t set)
{
    uint32_t count = membership_size(members->voters);

    return membership_size(set & members->voters) >= count - members->prepare_quorum + 1;
}
