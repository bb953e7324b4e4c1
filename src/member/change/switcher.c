/* SPDX-License-Identifier: MIT */
/* switcher.c -- decides when the cluster switches its machine's version; see switcher.h. */
#include "switcher.h"

/* The members have this many election timeouts to agree to a switch of the version. After that,
 * the leader cancels the switch. After twice as long, a follower cancels it, in case the leader
 * runs a release that knows no switches. */
#define AGREEMENT_ELECTIONS 5u

/* Summarizes what the members have reported about one version of the machine. */
struct member_poll {
    /* The versions that every member in contact with this node can run. */
    struct version_range common;
    uint32_t lowest; /* the oldest version that any member in contact with this node can run */
    decree_node_id silent, unable;
    struct version_range range; /* the versions of the member `unable` */
    bool peers_agree;
};

enum version_support switcher_support(const struct switcher *switcher, uint32_t version)
{
    const struct view *view = switcher->view;
    const struct roster *roster = &view->metadata.roster;
    uint32_t voters = 0, able = 0;
    bool is_dropped = false;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        struct version_range range = view->versions;

        if ((member->flags & ROSTER_VOTER) == 0)
            continue;
        voters++;
        if (!peers_progress(switcher->peers, member->id).heard)
            continue;
        if (member->id != view->self)
            range = peers_find(switcher->peers, member->id)->greeting.versions;
        able += range.oldest <= version;
        is_dropped = is_dropped || (range.oldest > version && roster_added_in(member->id) == 0);
    }
    if (able >= roster_quorums_need(roster->quorums, voters))
        return SUPPORT_QUORUM;
    return is_dropped ? SUPPORT_LACKING : SUPPORT_UNKNOWN;
}

static bool switcher_must_leave(const struct switcher *switcher)
{
    return switcher_support(switcher, roster_version(&switcher->view->metadata.roster)) ==
           SUPPORT_LACKING;
}

struct version_range switcher_range_of(const struct switcher *switcher, decree_node_id member)
{
    if (member == switcher->view->self)
        return switcher->view->versions;
    return peers_progress(switcher->peers, member).heard
               ? peers_find(switcher->peers, member)->greeting.versions
               : (struct version_range){0, 0};
}

decree_node_id switcher_stranger(const struct switcher *switcher)
{
    const struct view *view = switcher->view;
    const struct roster *roster = &view->metadata.roster;

    if (view->versions.oldest <= roster_version(roster) && !switcher_must_leave(switcher))
        return 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        struct version_range range = switcher_range_of(switcher, roster->members[i].id);

        if (range.newest != 0 &&
            (range.newest < view->versions.oldest || range.oldest > view->versions.newest))
            return roster->members[i].id;
    }
    return 0;
}

/* Returns true if a switch of the machine's version need not wait for this member. That holds for a
 * founder that has never started, in a new cluster that must leave its first version. Nodes without
 * a disk have no roster before their first switch, so their struct member_metadata says whether the
 * cluster is new. */
static bool switcher_excuses(const struct switcher *switcher, const struct roster_member *member)
{
    const struct roster *roster = &switcher->view->metadata.roster;
    bool is_new = roster->identity == 0
                      ? switcher->view->is_volatile && switcher->view->metadata.fresh
                      : (roster->flags & ROSTER_FRESH) != 0;

    return (switcher->view->versions.oldest > roster_version(roster) ||
            switcher_must_leave(switcher)) &&
           is_new && (member->flags & ROSTER_STARTED) == 0;
}

static void poll_add(struct member_poll *poll, decree_node_id id, struct version_range range,
                     uint32_t version)
{
    if (range.oldest > poll->common.oldest)
        poll->common.oldest = range.oldest;
    if (range.newest < poll->common.newest)
        poll->common.newest = range.newest;
    if (range.oldest < poll->lowest)
        poll->lowest = range.oldest;
    if (!version_range_has(range, version)) {
        poll->unable = id;
        poll->range = range;
    }
}

static struct member_poll switcher_poll(const struct switcher *switcher, uint32_t version)
{
    const struct view *view = switcher->view;
    const struct roster *roster = &view->metadata.roster;
    struct member_poll poll = {
        .common = view->versions, .lowest = view->versions.oldest, .peers_agree = true};

    poll_add(&poll, view->self, view->versions, version);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct peer *peer = peers_find(switcher->peers, member->id);

        if (member->id == view->self || (member->flags & ROSTER_REPLACED) != 0)
            continue;
        if (peers_progress(switcher->peers, member->id).heard && peer->state == PEER_RECOGNISED) {
            poll_add(&poll, member->id, peer->greeting.versions, version);
            if (!peer->greeting.agrees || peer->greeting.epoch != roster->epoch)
                poll.peers_agree = false;
        } else if (!switcher_excuses(switcher, member)) {
            poll.silent = member->id;
            poll.peers_agree = false;
        }
    }
    return poll;
}

uint32_t switcher_agreement(const struct switcher *switcher)
{
    const struct member_metadata *metadata = &switcher->view->metadata;
    uint32_t next = metadata->roster.next_version;

    if (switcher->is_stand_in)
        return metadata->agreed_version == next ? next : 0;
    return version_range_has(switcher->view->versions, next) ? next : 0;
}

/* Returns the version of the state machine to which the cluster should begin to switch now, or
 * 0. */
static uint32_t switcher_choose(const struct switcher *switcher, bool leads)
{
    uint32_t in_force = roster_version(&switcher->view->metadata.roster), version = 0;
    struct member_poll poll = switcher_poll(switcher, in_force);

    if (leads && switcher->is_automatic)
        version = poll.common.newest;
    else if (leads && (poll.lowest > in_force || switcher_must_leave(switcher)))
        version = poll.common.oldest;
    if (version < switcher->wanted && version_range_has(poll.common, switcher->wanted))
        version = switcher->wanted;
    return poll.silent == 0 && version > in_force && version_range_has(poll.common, version)
               ? version
               : 0;
}

/* Returns true if the pending switch of the version should now be completed or cancelled. */
static bool switcher_ends(const struct switcher *switcher, bool leads, bool agrees,
                          struct switch_step *ret_step)
{
    const struct view *view = switcher->view;
    struct member_poll poll = switcher_poll(switcher, switcher->pending);
    uint64_t patience_ns = AGREEMENT_ELECTIONS * view->election_ns * (leads ? 1 : 2);

    if (leads && agrees && poll.peers_agree)
        *ret_step = (struct switch_step){.machine_version = switcher->pending};
    else if (poll.unable != 0 || view->now_ns - switcher->since_ns >= patience_ns)
        *ret_step = (struct switch_step){.machine_version = view->metadata.roster.machine_version};
    else
        return false;
    return true;
}

bool switcher_next_step(struct switcher *switcher, bool leads, bool agrees,
                        struct switch_step *ret_step)
{
    const struct roster *roster = &switcher->view->metadata.roster;
    uint32_t version;

    if (switcher->pending != roster->next_version) {
        switcher->pending = roster->next_version;
        switcher->since_ns = switcher->view->now_ns;
    }
    if (switcher->is_stand_in)
        return false;
    if (switcher->pending != 0)
        return switcher_ends(switcher, leads, agrees, ret_step);
    if (switcher->view->versions.newest <= roster_version(roster) ||
        (version = switcher_choose(switcher, leads)) == 0)
        return false;
    *ret_step = (struct switch_step){roster->machine_version, version};
    return true;
}

struct engine_switch switcher_progress(const struct switcher *switcher, uint32_t version)
{
    const struct roster *roster = &switcher->view->metadata.roster;
    struct member_poll poll = switcher_poll(switcher, version);

    return (struct engine_switch){.is_done = switcher->view->version >= version,
                                  .is_under_way = roster->next_version >= version ||
                                                  roster_version(roster) >= version,
                                  .obstacle = poll.unable != 0 ? poll.unable : poll.silent,
                                  .range = poll.range};
}
