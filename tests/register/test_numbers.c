/* SPDX-License-Identifier: MIT */
/* test_numbers.c -- tests a node that uses up its range of request numbers, and the ballots of a
 * node that starts from an old copy of its data. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "register_bed.h"
#include "registers_core.h"

static int setup(void **state)
{
    struct bed *bed = calloc(1, sizeof(*bed));

    bed_init(bed, 3, &(struct decree_registers_config){.seed = 1});
    bed_start_all(bed);
    *state = bed;
    return 0;
}

static int teardown(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

/* Begins a set at node 1, and returns its first request. No node receives it, and node 1 syncs
 * nothing. */
static struct decree_register_message first_request(struct bed *bed, const char *key)
{
    const struct bed_link *link = &bed->links[1][2];

    assert_int_not_equal(bed_set(bed, 1, key, "value", 0), 0);
    assert_true(link->count > 0);
    return link->messages[link->count - 1];
}

static void restart(struct bed *bed)
{
    bed_crash(bed, 1);
    assert_int_equal(bed_start(bed, 1), 0);
    assert_int_equal(bed_persist(bed, 1, 0), 0);
}

static void numbers_grow_past_the_end_of_their_range_and_a_restart(void **state)
{
    struct bed *bed = *state;
    uint64_t last = 0;

    bed->nodes[1].registers->round_serial = (UINT64_C(1) << NUMBER_SERIAL_BITS) - 3;
    for (char key[] = "a"; key[0] <= 'f'; key[0]++) {
        uint64_t number = first_request(bed, key).number;

        assert_true(number > last);
        last = number;
        bed_drain(bed);
    }
    restart(bed);
    assert_true(first_request(bed, "g").number > last);
}

static void masked_ballots_differ_between_copies_and_between_starts(void **state)
{
    struct bed *bed = *state;
    uint64_t plain = first_request(bed, "a").ballot.round % (1u << INCARNATION_BITS), masked[3];

    registers_mask_ballots(bed->nodes[1].registers, 1);
    masked[0] = first_request(bed, "b").ballot.round % (1u << INCARNATION_BITS);
    registers_mask_ballots(bed->nodes[1].registers, UINT16_MAX);
    masked[1] = first_request(bed, "c").ballot.round % (1u << INCARNATION_BITS);
    restart(bed);
    registers_mask_ballots(bed->nodes[1].registers, 1);
    masked[2] = first_request(bed, "d").ballot.round % (1u << INCARNATION_BITS);
    assert_int_equal(plain, 1);
    for (int i = 0; i < 3; i++) {
        assert_int_not_equal(masked[i], plain);
        assert_int_not_equal(masked[i], masked[(i + 1) % 3]);
    }
}

static void late_rounds_last_for_a_century(void **state)
{
    const struct decree_registers *registers = ((struct bed *)*state)->nodes[1].registers;
    uint64_t ballots = UINT64_C(20000) * 3600 * 24 * 365 * 100;
    uint64_t round = (UINT64_C(1) << 62) - (UINT64_C(2) << INCARNATION_BITS), step = 0;

    for (int i = 0; i < 5; i++) {
        uint64_t next = registers_next_round(registers, round);

        assert_true(next > round);
        assert_int_equal(next % 65536, registers->incarnation);
        step = next - round;
        round = next;
    }
    assert_true((REGISTER_ROUND_SANE_MAX - round) / step > ballots);
}

/* A record cannot hold the version after this one. */
static void test_an_outsider_cannot_use_up_the_versions(void **)
{
    static struct bed bed;
    struct decree_register_message accept = {.type = DECREE_REGISTER_ACCEPT,
                                             .to = 1,
                                             .key = bed_key("k"),
                                             .version = INT64_MAX,
                                             .ballot = {1, DECREE_REGISTER_OUTSIDER | 1},
                                             .value = decree_value_copy("o", 1)};

    bed_init(&bed, 1, &(struct decree_registers_config){.seed = 1});
    bed_start_all(&bed);
    bed_send(&bed, &accept);
    assert_int_equal(bed_deliver(&bed, 0, 1, 0), 0);
    assert_int_equal(bed_await(&bed, 1, bed_set(&bed, 1, "k", "v", 0))->error, 0);
    bed_crash(&bed, 1);
    assert_int_equal(bed_start(&bed, 1), 0);
    bed_release(&bed);
    decree_value_unref(accept.value);
}

/* A higher incarnation would not fit into a ballot, so the node would repeat old ballots. */
static void test_a_damaged_node_starts_only_if_an_incarnation_is_left(void **state)
{
    struct bed *bed = *state;

    bed_crash(bed, 1);
    bed_doubt(bed, 1);
    bed->nodes[1].incarnation = (UINT64_C(1) << INCARNATION_BITS) - 2;
    assert_int_equal(bed_start(bed, 1), 0);
    bed_crash(bed, 1);
    assert_int_equal(bed_start(bed, 1), DECREE_INVALID);
}

/* After a crash, the node would use the ballots of this incarnation again. So it is not enough that
 * the records of the start before are durable. */
static void test_a_node_is_silent_until_its_incarnation_is_durable(void **state)
{
    struct bed *bed = *state;
    uint64_t before = bed->nodes[1].synced, name;

    bed_crash(bed, 1);
    assert_int_equal(bed_start(bed, 1), 0);
    assert_int_equal(bed_persist(bed, 1, before), 0);
    name = bed_set(bed, 1, "k", "v", 0);
    assert_int_equal(bed->links[1][2].count, 0);
    assert_int_equal(bed_await(bed, 1, name)->error, 0);
}

/* Two starts from one copy of a journal have the same incarnation. */
static void test_skipped_numbers_reach_requests_and_marks(void **state)
{
    struct bed *bed = *state;
    struct decree_register_message request;

    bed_crash(bed, 1);
    bed->nodes[1].skips = 5000;
    assert_int_equal(bed_start(bed, 1), 0);
    assert_int_equal(bed_persist(bed, 1, 0), 0);
    request = first_request(bed, "k");
    assert_true(request.number % (UINT64_C(1) << NUMBER_SERIAL_BITS) > 5000);
    assert_int_equal(bed->nodes[1].registers->sequence, 5001);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(numbers_grow_past_the_end_of_their_range_and_a_restart,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(masked_ballots_differ_between_copies_and_between_starts,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(late_rounds_last_for_a_century, setup, teardown),
        cmocka_unit_test(test_an_outsider_cannot_use_up_the_versions),
        cmocka_unit_test_setup_teardown(test_a_damaged_node_starts_only_if_an_incarnation_is_left,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_node_is_silent_until_its_incarnation_is_durable,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_skipped_numbers_reach_requests_and_marks, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
