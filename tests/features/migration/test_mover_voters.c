/* SPDX-License-Identifier: MIT */
/* test_mover_voters.c -- tests that a move compares all voters of etcd. */
#include "mover_inside.h"
#include "mover_tests.h"

static void put_odd_key(struct kv_bytes key)
{
    const struct command put = {.op = COMMAND_PUT, .u.put = {.key = key, .value = TEXT("v")}};

    world.odd_key = key;
    write_to_model(put);
    assert_int_equal(move_apply(&world, world.truth, &put), KV_OK);
}

static void open_voters(enum move_voter first, enum move_voter second)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.voters[0] = first;
    world.voters[1] = second;
    put_odd_key(TEXT("odd"));
}

static enum migration_phase try_move(bool cuts_over)
{
    struct move_actor actor;

    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    assert_true(!cuts_over || move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned i = 0; i < 30 && move_phase(&world) != MIGRATION_SERVING; i++)
        move_step(&actor);
    move_actor_release(&actor);
    return move_phase(&world);
}

static void only_equal_voters_let_a_move_end(void **)
{
    for (enum move_voter one = MOVE_VOTER_EQUAL; one <= MOVE_VOTER_MISSED_WRITE; one++) {
        for (enum move_voter other = MOVE_VOTER_EQUAL; other <= one; other++) {
            bool differs = one > MOVE_VOTER_DOWN;

            open_voters(one, other);
            assert_int_equal(try_move(true), differs                    ? MIGRATION_PASSING
                                             : other == MOVE_VOTER_DOWN ? MIGRATION_FOLLOWING
                                                                        : MIGRATION_SERVING);
            assert_int_equal(has_words(kv_migration(world.decree)->failure, "members differ"),
                             differs);
            if (other != MOVE_VOTER_DOWN)
                assert_int_equal(has_words(kv_migration(world.decree)->note, "not compared"),
                                 one == MOVE_VOTER_DOWN);
            move_check_one_side_has_all(&world);
            close_world();
        }
    }
}

static void the_copy_stops_until_the_voter_is_removed(void **)
{
    open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_OTHER_VALUE);
    assert_int_equal(try_move(false), MIGRATION_PASSING);
    assert_true(has_words(kv_migration(world.decree)->failure, "data of voter2 (id 2) are not"));
    world.voters[1] = MOVE_VOTER_NONE;
    assert_int_equal(try_move(true), MIGRATION_SERVING);
    close_world();
}

static void the_copy_must_come_from_a_voter_that_was_compared(void **)
{
    open_voters(MOVE_VOTER_OTHER_VALUE, MOVE_VOTER_OTHER_VALUE);
    world.hides_first_voter = world.is_quiet = true;
    assert_int_equal(try_move(true), MIGRATION_FOLLOWING);
    assert_true(has_words(kv_migration(world.decree)->note, "that decree follows was not"));
    close_world();
}

/* The cut-over trusts nothing that the copy has found out about the voters or the hash. */
static void each_step_takes_one_snapshot_and_compares_all_values(void **)
{
    for (unsigned differs = 0; differs < 2; differs++) {
        struct move_actor actor;

        open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_EQUAL);
        assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned i = 0; i < 30; i++) {
            if (i == 10) {
                assert_int_equal(world.snapshots, 1);
                assert_int_not_equal(actor.mover->progress.equal_revision, 0);
                world.voters[0] = differs ? MOVE_VOTER_OTHER_VALUE : MOVE_VOTER_EQUAL;
                assert_int_equal(move_order(&world, MIGRATION_CUT_OVER), KV_OK);
            }
            move_step(&actor);
        }
        move_actor_release(&actor);
        assert_int_equal(move_phase(&world), differs ? MIGRATION_PASSING : MIGRATION_SERVING);
        assert_int_equal(world.snapshots, 2);
        close_world();
    }
}

static void miss_a_write(void *)
{
    world.voters[0] = MOVE_VOTER_MISSED_WRITE;
}

static void a_write_that_is_missed_at_the_last_moment_is_found(void **)
{
    open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_EQUAL);
    world.fault = MOVE_FAULT_OF_TEST;
    world.fault_at = 1;
    world.fault_phase = MIGRATION_FENCED;
    world.after_fault = miss_a_write;
    assert_int_equal(try_move(true), MIGRATION_PASSING);
    move_check_one_side_has_all(&world);
    close_world();
}

static void decree_goes_on_serving_if_a_voter_misses_a_write_of_the_way_back(void **)
{
    for (unsigned differs = 0; differs < 2; differs++) {
        enum migration_phase end = differs ? MIGRATION_SERVING : MIGRATION_PASSING;
        struct move_actor actor;

        open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_EQUAL);
        assert_int_equal(try_move(true), MIGRATION_SERVING);
        world.voters[0] = differs ? MOVE_VOTER_MISSED_WRITE : MOVE_VOTER_DOWN;
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned i = 0; i < MOVE_STEPS_MAX && move_phase(&world) != end; i++)
            move_step(&actor);
        move_actor_release(&actor);
        assert_int_equal(move_phase(&world), end);
        assert_int_equal(has_words(kv_migration(world.decree)->failure, "members differ"), differs);
        move_check_one_side_has_all(&world);
        close_world();
    }
}

static bool differs_in_pages_of_one_key(void)
{
    struct move_actor actor = {.world = &world};
    struct remote remote = {.link = move_voters_link(move_actor_link(&actor))};
    struct kv_bytes source = kv_migration(world.decree)->source;
    struct etcd_comparison comparison = {0};

    remote_set_source(&remote,
                      decree__v1__migration_source__unpack(NULL, source.size, source.data));
    assert_true(etcd_comparison_begin(&comparison, &remote));
    while (!comparison.is_over) {
        comparison.limit = 1;
        assert_true(etcd_comparison_step(&comparison, &remote));
    }
    etcd_comparison_release(&comparison);
    remote_set_source(&remote, NULL);
    return comparison.differs;
}

static void no_key_falls_between_two_pages(void **)
{
    static const uint8_t letters[] = {0, 1, 0xff};
    static uint8_t keys[81][4];

    open_voters(MOVE_VOTER_OTHER_VALUE, MOVE_VOTER_NONE);
    world.is_quiet = true;
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    for (size_t i = 0; i < 81; i++) {
        for (size_t k = 0, rest = i; k < 4; k++, rest /= 3)
            keys[i][k] = letters[rest % 3];
        put_odd_key((struct kv_bytes){keys[i], i < 3 ? 1 : 4});
    }
    for (size_t i = 0; i < 81; i++) {
        world.odd_key = (struct kv_bytes){keys[i], i < 3 ? 1 : 4};
        assert_true(differs_in_pages_of_one_key());
    }
    world.odd_key = TEXT("no such key");
    assert_false(differs_in_pages_of_one_key());
    close_world();
}

/* Lets the voter 2 lead. A field that is appended to a protobuf message overrides the earlier one. */
static void exchange_led_by_voter_2(void *context, struct link_call *const *calls, size_t count,
                                    const struct link_terms *terms)
{
    move_voters_link(move_actor_link(context)).exchange(context, calls, count, terms);
    if (strstr(calls[0]->path, "/Status") != NULL)
        byte_buffer_append(&calls[0]->answer, "\x20\x02", 2);
}

/* Returns the member that gets the calls, if the operator has given the first `count` URLs. */
static uint64_t preferred_voter(size_t count)
{
    char first[] = "http://voter1", second[] = "http://etcd:2379", third[] = "http://voter2";
    char *urls[] = {first, second, third};
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct move_actor actor = {.world = &world};
    struct remote remote = {.link = move_voters_link(move_actor_link(&actor))};
    uint8_t bytes[256];
    uint64_t id;

    source.urls = urls;
    source.n_urls = count;
    remote.link.exchange = exchange_led_by_voter_2;
    remote_set_source(&remote,
                      decree__v1__migration_source__unpack(
                          NULL, decree__v1__migration_source__pack(&source, bytes), bytes));
    remote_free(remote_members(&remote));
    remote_prefer_leader(&remote);
    assert_true(remote_connect(&remote));
    id = remote.member_id;
    remote_set_source(&remote, NULL);
    return id;
}

static void calls_go_to_a_leader_that_was_given_and_answers(void **)
{
    open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_EQUAL);
    assert_int_equal(preferred_voter(3), 2);
    assert_int_equal(preferred_voter(2), 1);
    world.voters[1] = MOVE_VOTER_DOWN;
    assert_int_equal(preferred_voter(3), 1);
    close_world();
}

static bool connect_by_turns(void *context, const Decree__V1__MigrationSource *source,
                             const char *url, uint64_t timeout_ms, char *reason)
{
    static unsigned turns;
    bool is_connected = move_voters_link(move_actor_link(context))
                            .connect(context, source, url, timeout_ms, reason);
    struct move_actor *actor = context;

    actor->voter = actor->voter == 0 ? 0 : 1 + turns++ / 3 % MOVE_FURTHER_VOTERS;
    return is_connected;
}

static void a_load_balancer_before_the_voters_is_named(void **)
{
    struct move_actor actor;

    open_voters(MOVE_VOTER_EQUAL, MOVE_VOTER_EQUAL);
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    move_actor_init(&world, &actor);
    actor.mover->second_link.connect = connect_by_turns;
    step_until_noted(&actor, "as a load balancer does");
    move_actor_release(&actor);
    close_world();
}

int run_voters_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_equal_voters_let_a_move_end),
        cmocka_unit_test(the_copy_stops_until_the_voter_is_removed),
        cmocka_unit_test(the_copy_must_come_from_a_voter_that_was_compared),
        cmocka_unit_test(each_step_takes_one_snapshot_and_compares_all_values),
        cmocka_unit_test(a_write_that_is_missed_at_the_last_moment_is_found),
        cmocka_unit_test(decree_goes_on_serving_if_a_voter_misses_a_write_of_the_way_back),
        cmocka_unit_test(calls_go_to_a_leader_that_was_given_and_answers),
        cmocka_unit_test(a_load_balancer_before_the_voters_is_named),
        cmocka_unit_test(no_key_falls_between_two_pages)};

    return cmocka_run_group_tests_name("voters", tests, NULL, NULL);
}
