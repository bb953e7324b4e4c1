/* SPDX-License-Identifier: MIT */
/* use_snapshots.c -- the functions that release 0.2.0 has added to the cores, for snapshots and members,
 * as a program calls them that was compiled for it. */
#include "released.h"

static const decree_node_id founders[] = {1, 2, 3};

static void test_a_guest_reads_what_a_member_saves(void **state)
{
    struct decree_config config = {.self = 1, .members = founders, .member_count = 3, .seed = 1};
    struct decree_event start = {.type = DECREE_EVENT_START, .now_ns = 1};
    struct decree_paxos *member, *guest;
    FENCED(struct decree_members) members;
    struct decree_value *command;
    decree_slot slot = 7;
    uint8_t *saved;
    size_t size;

    (void)state;
    assert_int_equal(decree_paxos_open(&member, &config), 0);
    assert_int_equal(decree_paxos_step(member, &start), 0);
    assert_false(decree_paxos_is_open(member, 1));
    fence(members);
    decree_paxos_members(member, &members.it);
    assert_fence(members);
    assert_int_equal(members.it.count, 3);
    assert_int_equal(members.it.ids[2], 3);
    command = decree_members_encode(&members.it);
    assert_non_null(command);
    decree_value_unref(command);

    size = decree_paxos_save_size(member);
    saved = malloc(size);
    assert_non_null(saved);
    decree_paxos_save(member, saved);
    config.self = 33;
    assert_int_equal(decree_paxos_open_guest(&guest, &config), 0);
    assert_int_equal(decree_paxos_saved_slot(guest, saved, size, &slot), 0);
    assert_int_equal(slot, 0);
    assert_int_equal(decree_paxos_saved_slot(guest, saved, size - 1, &slot), DECREE_CORRUPT);
    free(saved);
    decree_paxos_close(guest);
    decree_paxos_close(member);
}

static void test_new_registers_rewrite_nothing(void **state)
{
    FENCED(struct decree_registers_config) config;
    struct decree_registers *registers;

    (void)state;
    fence(config);
    config.it = (struct decree_registers_config){
        .self = 1, .members = founders, .member_count = 3, .seed = 1};
    assert_int_equal(decree_registers_open(&registers, &config.it), 0);
    assert_false(decree_registers_is_rewriting(registers));
    decree_registers_close(registers);
}

int use_snapshots(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_guest_reads_what_a_member_saves),
        cmocka_unit_test(test_new_registers_rewrite_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
