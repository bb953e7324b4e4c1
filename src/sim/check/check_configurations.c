/* SPDX-License-Identifier: MIT */
/* check_configurations.c -- see check_configurations.h. It lists the votes in undecided slots, and
 * counts them at each decision. */
#include "check_configurations.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "array.h"
#include "bytes.h"

struct configurations_vote {
    decree_slot slot;
    struct decree_ballot ballot;
    decree_node_id member;
};

void configurations_init(struct configurations *checker, struct verdict *verdict, uint32_t count,
                         uint32_t vote_quorum)
{
    assert(count <= DECREE_MEMBERS_MAX);
    *checker = (struct configurations){.verdict = verdict,
                                       .members = {.count = count, .vote_quorum = vote_quorum}};
    for (uint32_t i = 0; i < count; i++)
        checker->members.ids[i] = i + 1;
}

void configurations_release(struct configurations *checker)
{
    free(checker->votes);
    message_table_release(&checker->incarnations);
}

void configurations_on_vote(struct configurations *checker, decree_node_id member,
                            struct decree_ballot ballot, decree_slot slot)
{
    if (slot <= checker->decided)
        return;
    ARRAY_EXTEND(checker->votes, checker->vote_capacity, checker->vote_count + 1);
    checker->votes[checker->vote_count++] = (struct configurations_vote){slot, ballot, member};
}

/* Returns how many voters have voted in this ballot, according to `votes`. */
static uint32_t configurations_count(const struct decree_members *members,
                                     const struct configurations_vote *votes, size_t count,
                                     struct decree_ballot ballot)
{
    uint32_t set = 0;

    for (size_t i = 0; i < count; i++) {
        if (votes[i].ballot.round != ballot.round || votes[i].ballot.node != ballot.node)
            continue;
        for (uint32_t place = 0; place < members->count; place++)
            set |= (members->ids[place] == votes[i].member ? 1u : 0u) << place;
    }
    return (uint32_t)__builtin_popcount(set & ~members->learners);
}

/* Drops the votes of the slot. Returns true if a quorum is among them. */
static bool configurations_take_votes(struct configurations *checker, decree_slot slot,
                                      uint32_t quorum)
{
    struct configurations_vote *votes = checker->votes;
    size_t end = checker->vote_count;

    for (size_t i = end; i-- > 0;) {
        struct configurations_vote vote = votes[i];

        if (vote.slot != slot)
            continue;
        votes[i] = votes[--checker->vote_count];
        votes[checker->vote_count] = vote;
    }
    for (size_t i = checker->vote_count; i < end; i++)
        if (configurations_count(&checker->members, votes + i, end - i, votes[i].ballot) >= quorum)
            return true;
    return false;
}

/* Switches to the configuration that a decided command describes. paxos/configuration.h defines the
 * bytes. */
static bool configurations_follow(struct configurations *checker, const struct decree_value *value)
{
    struct decree_members next = {.count = 0};
    struct reader reader;

    reader_init(&reader, value->data, value->size);
    (void)read_u32(&reader);
    next.count = read_u32(&reader);
    next.epoch = read_u64(&reader);
    next.prepare_quorum = read_u32(&reader);
    next.vote_quorum = read_u32(&reader);
    next.learners = read_u32(&reader);
    if (next.count > DECREE_MEMBERS_MAX || next.epoch != checker->members.epoch + 1)
        return false;
    for (uint32_t i = 0; i < next.count; i++)
        next.ids[i] = read_u32(&reader);
    checker->members = next;
    return true;
}

bool configurations_on_decision(struct configurations *checker, uint64_t now_ns, decree_slot slot,
                                const struct decree_command *command)
{
    const struct decree_members *members = &checker->members;
    uint32_t voters, quorum;

    if (slot <= checker->decided)
        return false;
    checker->decided = slot;
    voters = members->count - (uint32_t)__builtin_popcount(members->learners);
    quorum = members->vote_quorum != 0 ? members->vote_quorum : voters / 2 + 1;
    if (!configurations_take_votes(checker, slot, quorum) && !checker->is_forced)
        verdict_fail(
            checker->verdict, "configurations", now_ns,
            "slot %" PRIu64
            " is decided; expected votes in one ballot from %u of the %u voters of configuration %" PRIu64,
            slot, quorum, voters, members->epoch);
    return (command->incarnation & DECREE_CONFIGURES) != 0 && command->value != NULL &&
           configurations_follow(checker, command->value);
}

void configurations_on_run(struct configurations *checker, uint64_t now_ns, decree_node_id member,
                           uint64_t incarnation)
{
    struct message_name name = {.origin = member};
    uint64_t *latest = message_table_at(&checker->incarnations, 0, &name);

    if (incarnation <= *latest)
        verdict_fail(checker->verdict, "incarnations", now_ns,
                     "member %u runs as incarnation %" PRIu64 "; expected one above %" PRIu64,
                     member, incarnation, *latest);
    *latest = incarnation;
}
