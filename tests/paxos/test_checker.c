/* SPDX-License-Identifier: MIT */
/* test_checker.c -- damages a leader by hand, and expects invariants.h to name the damage. */
#include "story.h"

#include "invariants.h"

static void expect_broken(const char *sentence, const char *name)
{
    assert_non_null(sentence);
    assert_memory_equal(sentence, name, 2);
}

static void expect_with(uint64_t *field, uint64_t wrong, const char *name)
{
    const struct decree_paxos *cluster[] = {NULL, core};
    uint64_t right = *field;

    *field = wrong;
    expect_broken(invariants_cluster(cluster, 2), name);
    *field = right;
}

static void test_damage_to_one_core(void **)
{
    follow();
    lead();
    propose();
    choose(1);
    propose();
    take();
    assert_null(invariants_core(core));
    expect_with(&core->leader.commander.next, 11, "R5");
    expect_with(&core->leader.commander.next, 4, "L1");
    expect_with(&log_at(&core->log, 2)->ballot.round, 1, "L1");
    expect_with(&core->log.decided, 3, "R3");
    expect_broken(invariants_growth(core, &(struct invariants_past){.decided = 2}), "R4");
    RECEIVE(2, P1A, .ballot = {9, 2}, .slot = 1);
    expect_with(&core->log.first, 3, "R3");
    log_at(&core->log, 1)->ballot = alone_ballot(0, 0);
    expect_broken(invariants_core(core), "R2");
}

static void test_commands_with_one_id_and_other_bytes(void **)
{
    struct decree_value *values[] = {NULL, keep(decree_value_copy("00", 2)),
                                     keep(decree_value_copy("1", 1))};

    vote_for(command_in(1));
    for (int i = 0; i < 3; i++) {
        struct decree_paxos *peer = alone_open(2, 3, NULL);
        const struct decree_paxos *cluster[] = {peer, core};
        struct decree_pvalue vote = command_in(1);

        vote.command.value = values[i];
        acceptor_adopt(&peer->acceptor, &vote, &peer->outbox);
        expect_broken(invariants_cluster(cluster, 2), "A4");
        decree_paxos_close(peer);
    }
}

/* Gives member 2 this vote, and returns what the checker says of it beside this core. */
static const char *check_beside(struct decree_pvalue vote, bool is_decided)
{
    struct decree_paxos *peer = alone_open(2, 3, NULL);
    const char *broken;

    (is_decided ? acceptor_learn : acceptor_adopt)(&peer->acceptor, &vote, &peer->outbox);
    broken = invariants_cluster((const struct decree_paxos *[]){peer, core}, 2);
    assert_ptr_equal(invariants_cluster((const struct decree_paxos *[]){core, NULL, peer}, 3),
                     broken);
    decree_paxos_close(peer);
    return broken;
}

static void test_commands_that_differ_in_one_field_in_any_slot(void **)
{
    for (decree_slot slot = 1; slot <= 3; slot++)
        vote_for(command_in(slot));
    for (decree_slot slot = 1; slot <= 3; slot++) {
        assert_null(check_beside(command_in(slot), false));
        for (uint32_t field = 0; field < 3; field++) {
            struct decree_pvalue vote = command_in(slot);

            vote.command.origin -= field == 0;
            vote.command.incarnation += field == 1;
            vote.command.sequence += field == 2;
            expect_broken(check_beside(vote, false), "A4");
        }
    }
}

static void test_commands_conflict_across_ballots_only_if_both_are_decided(void **)
{
    struct decree_pvalue other = alone_pvalue(alone_ballot(2, 2), 1, 1);

    vote_for(command_in(1));
    assert_null(check_beside(other, true));
    learn(command_in(1));
    assert_null(check_beside(other, false));
    expect_broken(check_beside(other, true), "R1");
}

static void test_a_chosen_command_is_guarded_in_any_slot_by_any_core(void **)
{
    for (decree_slot slot = 1; slot <= 3; slot++)
        vote_for(command_in(slot));
    for (decree_slot slot = 1; slot <= 3; slot++) {
        struct decree_paxos *voter = alone_open(2, 3, NULL), *rival = alone_open(3, 3, NULL);
        struct decree_pvalue same = command_in(slot),
                             other = alone_pvalue(alone_ballot(2, 3), slot, 1);

        acceptor_adopt(&voter->acceptor, &same, &voter->outbox);
        acceptor_adopt(&rival->acceptor, &other, &rival->outbox);
        assert_null(invariants_cluster((const struct decree_paxos *[]){core, rival, voter}, 2));
        expect_broken(invariants_cluster((const struct decree_paxos *[]){core, voter, rival}, 3),
                      "A5");
        expect_broken(invariants_cluster((const struct decree_paxos *[]){rival, voter, core}, 3),
                      "A5");
        decree_paxos_close(voter);
        decree_paxos_close(rival);
    }
}

static void test_damage_at_either_end_of_a_range(void **)
{
    struct invariants_past past = {.decided = 0};

    follow();
    lead();
    for (int i = 0; i < 4; i++)
        propose();
    choose(1);
    choose(2);
    take();
    for (decree_slot slot = 1; slot <= 4; slot++) {
        expect_with(&log_at(&core->log, slot)->ballot.round, 3, "A2");
        if (slot > 2)
            expect_with(&log_at(&core->log, slot)->ballot.round, 1, "L1");
    }
    expect_with(&core->leader.ballot.round, 1, "L1");
    expect_with(&core->leader.commander.next, 11, "L1");
    expect_with(&core->leader.commander.next, 12, "R5");
    expect_with(&core->log.delivered, 3, "R3");
    assert_null(invariants_growth(core, &past));
    assert_int_equal(past.delivered, 2);
    past.delivered++;
    expect_broken(invariants_growth(core, &past), "R4");
    past.promised.round++;
    expect_broken(invariants_growth(core, &past), "A1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_damage_to_one_core),
        STORY(test_commands_with_one_id_and_other_bytes),
        STORY(test_commands_that_differ_in_one_field_in_any_slot),
        STORY(test_commands_conflict_across_ballots_only_if_both_are_decided),
        STORY(test_a_chosen_command_is_guarded_in_any_slot_by_any_core),
        STORY(test_damage_at_either_end_of_a_range),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
