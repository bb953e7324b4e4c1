/* SPDX-License-Identifier: MIT */
/* test_membership.c -- which members are accepted, and which quorums share a member. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "membership.h"

static void test_members_are_checked(void **)
{
    static const decree_node_id good[] = {7, 3, 9}, twice[] = {7, 3, 7}, zero[] = {7, 0, 9};
    decree_node_id many[DECREE_MEMBERS_MAX + 1];
    struct membership members;

    for (uint32_t i = 0; i <= DECREE_MEMBERS_MAX; i++)
        many[i] = i + 1;
    assert_true(membership_init(&members, many, DECREE_MEMBERS_MAX, 31));
    assert_false(membership_init(&members, many, DECREE_MEMBERS_MAX + 1, 31));
    assert_false(membership_init(&members, many, 0, 1));
    assert_false(membership_init(&members, NULL, 3, 1));
    assert_false(membership_init(&members, twice, 3, 3));
    assert_false(membership_init(&members, zero, 3, 7));
    assert_false(membership_init(&members, good, 3, 8));
    assert_true(membership_init(&members, good, 3, 9));
    assert_int_equal(membership_self(&members), 9);
    assert_int_equal(membership_index(&members, 3), 1);
    assert_true(membership_has(&members, 7));
    assert_false(membership_has(&members, 8));
}

static void test_sets_of_members(void **)
{
    decree_node_id ids[DECREE_MEMBERS_MAX];
    struct membership members;

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        ids[i] = i + 1;
    assert_true(membership_init(&members, ids, 3, 2));
    assert_int_equal(membership_all(&members), 0x7);
    assert_int_equal(membership_others(&members), 0x5);
    assert_true(membership_init(&members, ids, DECREE_MEMBERS_MAX, 31));
    assert_int_equal(membership_all(&members), 0x7fffffff);
    assert_int_equal(membership_others(&members), 0x3fffffff);
}

static void test_a_majority_is_the_default(void **)
{
    static const decree_node_id ids[] = {1, 2, 3, 4, 5};
    struct membership members;

    for (uint32_t count = 1; count <= 5; count++) {
        assert_true(membership_init(&members, ids, count, 1));
        assert_true(membership_set_quorums(&members, 0, 0));
        assert_int_equal(members.prepare_quorum, count / 2 + 1);
        assert_int_equal(members.vote_quorum, count / 2 + 1);
    }
}

/* Every two sets of up to five members, for all sizes that are allowed: a prepare quorum shares a
 * member with each vote quorum and with each read quorum. */
static void test_quorums_share_a_member(void **)
{
    static const decree_node_id ids[] = {1, 2, 3, 4, 5};
    struct membership members;

    for (uint32_t count = 1; count <= 5; count++) {
        for (uint32_t sizes = 0; sizes < count * count; sizes++) {
            assert_true(membership_init(&members, ids, count, 1));
            if (!membership_set_quorums(&members, sizes / count + 1, sizes % count + 1))
                continue;
            for (uint32_t a = 0; a <= membership_all(&members); a++) {
                for (uint32_t b = 0; b <= membership_all(&members); b++) {
                    if (membership_is_prepare_quorum(&members, a) &&
                        (membership_is_vote_quorum(&members, b) ||
                         membership_is_read_quorum(&members, b)))
                        assert_int_not_equal(a & b, 0);
                }
            }
            assert_true(membership_is_prepare_quorum(&members, membership_all(&members)));
            assert_true(membership_is_vote_quorum(&members, membership_all(&members)));
            assert_true(membership_is_read_quorum(&members, membership_all(&members)));
        }
    }
}

static void test_sizes_that_need_not_meet_are_refused(void **)
{
    static const decree_node_id ids[] = {1, 2, 3, 4, 5};
    struct membership members;

    assert_true(membership_init(&members, ids, 5, 1));
    assert_true(membership_set_quorums(&members, 4, 2));
    assert_false(membership_set_quorums(&members, 3, 2));
    assert_false(membership_set_quorums(&members, 6, 2));
    assert_false(membership_set_quorums(&members, 1, 6));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_members_are_checked),
        cmocka_unit_test(test_sets_of_members),
        cmocka_unit_test(test_a_majority_is_the_default),
        cmocka_unit_test(test_quorums_share_a_member),
        cmocka_unit_test(test_sizes_that_need_not_meet_are_refused),
    };

    return cmocka_run_group_tests_name("membership", tests, NULL, NULL);
}
