/* SPDX-License-Identifier: MIT */
/* test_engine_programs.c -- tests engines whose program changes: it gets a flaw, a new version, or loses an ability. */
#include "stream_bed.h"

#include "abilities.h"
#include "engine_compare.h"
#include "engine_machine.h"

static struct {
    uint64_t clock_ns, digest_ns;
    uint64_t flawed_from; /* The state of n5 is wrong after this many commands. */
} bed;

static uint64_t digest(void *context)
{
    const struct node *node = context;

    bed.clock_ns += bed.digest_ns;
    return 1 + node->commands + (node == n5 && node->commands >= bed.flawed_from);
}

static uint64_t clock_ns(void *)
{
    return bed.clock_ns;
}

static void set_digest(struct node *node)
{
    engine_set_checks(node->engine, &(struct engine_checks){
                                        .context = node, .digest = digest, .clock_ns = clock_ns});
}

static void configure(struct engine_config *config, struct engine_members_config *members)
{
    config->versions.machine = (struct decree_machine_versions){.oldest = 1, .newest = 2};
    members->compares = true;
}

static int set_up(void **state)
{
    bed.digest_ns = 0;
    bed.flawed_from = UINT64_MAX;
    on_open = configure;
    (void)start_all(state);
    for (struct node *node = nodes; node < nodes + NODES; node++)
        set_digest(node);
    run(SECOND_NS);
    return 0;
}

static int replay_n5(void)
{
    struct journal_members kept = {.contents = NULL};
    int error = 0;

    engine_close(n5->engine);
    n5->commands = 0;
    open_engine(n5);
    set_digest(n5);
    for (decree_lsn i = 0; i < n5->records && error == 0; i++)
        error = engine_restore(n5->engine, &n5->kept_records[i]);
    if (error == 0)
        error = engine_prepare(n5->engine, &kept);
    decree_value_unref(kept.contents);
    return error;
}

/* With a slow digest the replay reads ahead, so the last note comes before its state. */
static void a_replay_finds_each_flaw_up_to_the_last_note(void **)
{
    propose(8);
    run(SECOND_NS);
    engine_set_checks(n5->engine, &(struct engine_checks){.digest = NULL});
    propose(2);
    run(SECOND_NS);
    for (bed.digest_ns = 0; bed.digest_ns <= SECOND_NS; bed.digest_ns += SECOND_NS)
        for (bed.flawed_from = 1; bed.flawed_from <= 10; bed.flawed_from++)
            assert_int_equal(replay_n5(), bed.flawed_from <= 8 ? DECREE_CLOSED : 0);
}

static void a_wrongly_loaded_state_ends_its_member_at_once(void **)
{
    bed.flawed_from = 1;
    n5->is_cut_off = n5->waits = true;
    propose(20); /* so few that one message holds all samples */
    n5->is_cut_off = false;
    run(SECOND_NS); /* The digests of the peers arrive. */
    n5->waits = false;
    RUN_UNTIL(n5->commands == 20);
    n5->is_cut_off = true;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(engine_fate(n5->engine), ENGINE_FATE_DIVERGED);
}

/* n5 has no room for a further proposal. */
static void a_switch_is_under_way_only_if_it_is_proposed(void **)
{
    struct decree_value *value = decree_value_copy("c", 1);
    static int outcome;

    n4->is_cut_off = n5->is_cut_off = true;
    while (engine_propose(n5->engine, value, on_done, &outcome) == 0)
        engine_turn(n5->engine);
    decree_value_unref(value);
    engine_await(n4->engine, 2, true);
    engine_await(n5->engine, 2, true);
    run(SECOND_NS / 4);
    assert_true(engine_switch_progress(n4->engine, 2).is_under_way);
    assert_false(engine_switch_progress(n5->engine, 2).is_under_way);
}

/* Tries all sequences of four heartbeats from two peers. */
static void a_journal_is_cut_only_if_the_latest_program_of_each_peer_can_load(void **)
{
    static struct view view;

    view.seats = roster_seat_bit(1) | roster_seat_bit(2);
    for (unsigned story = 0; story < 256; story++) {
        struct abilities abilities = {.view = &view};
        bool can_load[2] = {false, false};

        for (unsigned shift = 0; shift < 8; shift += 2) {
            unsigned peer = story >> shift & 1;

            can_load[peer] = (story >> shift & 2) != 0;
            abilities_on_heartbeat(&abilities, peer + 1,
                                   (struct peer_extra){.can_load = can_load[peer]});
            assert_int_equal(abilities_permit_cut(&abilities), can_load[0] && can_load[1]);
        }
    }
}

static void lose_greetings(struct letter *letter)
{
    letter->is_lost = member_message_is_note(&letter->of_member) &&
                      letter->message.from == (leader_of(n5) == 5 ? 4 : 5);
}

static void a_lost_agreement_to_a_switch_is_soon_repeated(void **)
{
    on_letter = lose_greetings;
    engine_await(nodes[0].engine, 2, true);
    run(SECOND_NS / 2);
    assert_int_equal(engine_roster(nodes[0].engine)->next_version, 2);
    on_letter = NULL;
    run(SECOND_NS * 2 / 5);
    assert_true(engine_switch_progress(nodes[0].engine, 2).is_done);
}

#define PROGRAM_CASE(name) cmocka_unit_test_setup_teardown(name, set_up, stop_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PROGRAM_CASE(a_replay_finds_each_flaw_up_to_the_last_note),
        PROGRAM_CASE(a_wrongly_loaded_state_ends_its_member_at_once),
        PROGRAM_CASE(a_switch_is_under_way_only_if_it_is_proposed),
        PROGRAM_CASE(a_lost_agreement_to_a_switch_is_soon_repeated),
        cmocka_unit_test(a_journal_is_cut_only_if_the_latest_program_of_each_peer_can_load),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
