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

static void test_damage_to_one_core(void **state)
{
    (void)state;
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

static void test_commands_with_one_id_and_other_bytes(void **state)
{
    struct decree_value *values[] = {NULL, keep(decree_value_copy("00", 2)),
                                     keep(decree_value_copy("1", 1))};

    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_damage_to_one_core),
        STORY(test_commands_with_one_id_and_other_bytes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
