/* SPDX-License-Identifier: MIT */
/* test_owner_plan.c -- who a folder belongs to, when its flags and its files disagree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "owner_plan.h"

static struct owner_flags flags;
static struct owner_folder folder;
static struct owner_plan plan;

static struct folder_members members_of(const char *list, const char *name)
{
    struct folder_members members = {.self = 0};
    char error_text[SENTENCE_BYTES];

    assert_int_equal(cluster_spec_parse(&members.cluster, list, false, error_text), 0);
    members.self = cluster_spec_find(&members.cluster, name);
    return members;
}

/* Sets up member b of three, which starts on an empty folder. Each source of members uses
 * different port numbers, so the ports in a plan show which source it has used. */
static int begin(void **)
{
    flags = (struct owner_flags){.given_name = "b",
                                 .name = "b",
                                 .name_for_dns = "b",
                                 .listed = members_of("a=h:11,b=h:12,c=h:13", "b"),
                                 .alone = members_of("b=h:99", "b"),
                                 .has_list = true};
    folder = (struct owner_folder){.has_data = false};
    return 0;
}

static void expect(uint32_t count, uint16_t own_port, bool joins)
{
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_IS_KNOWN);
    assert_int_equal(plan.cluster.count, count);
    assert_int_equal(plan.cluster.members[plan.self - 1].port, own_port);
    assert_int_equal(plan.join, joins);
}

static void test_a_new_folder_goes_by_the_flags(void **)
{
    expect(3, 12, false);
    flags.joins = flags.list_is_exact = true;
    expect(3, 12, true);
    assert_true(plan.join_exactly);
    flags.listed.self = 0;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_LACKS_LIST);
    flags.is_replica = true;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_IS_REPLICA);
}

static void test_a_folder_with_members_joins_them_and_needs_no_list(void **)
{
    folder.known = members_of("a=h:21,b=h:22", "b");
    folder.known.have_identity = true;
    expect(3, 12, true);
    assert_false(plan.prefers_advertised);
    flags.listed.self = 0;
    expect(2, 22, true);
    flags.is_offline = true;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_LACKS_LIST);
}

/* A member's own settings must match its folder, as long as the cluster's members have never
 * changed. This is the only check that exposes a wrong folder if the member joins, because its
 * flags are not compared with the folder then. */
static void test_own_options_must_fit_until_the_members_change(void **)
{
    folder.known = members_of("a=h:21,b=h:22", "b");
    folder.known.have_identity = flags.has_own_founder_flags = true;
    expect(3, 12, false);
    folder.known.have_changed = true;
    expect(3, 12, true);
    assert_true(plan.prefers_advertised);
}

static void test_a_new_name_is_public_and_that_of_another_member_is_not(void **)
{
    folder.known = members_of("x=h:21,y=h:22", "y");
    folder.known.have_identity = true;
    expect(2, 22, true);
    assert_string_equal(plan.public_name, "b");
    assert_string_equal(plan.cluster.members[1].name, "y");
    flags.given_name = "x";
    flags.has_list = false;
    expect(2, 22, true);
    assert_null(plan.public_name);
    assert_string_equal(plan.cluster.members[1].name, "x");
}

static void test_a_restore_counts_as_the_first_start(void **)
{
    folder.founders = members_of("a=h:31,b=h:32", "b");
    expect(2, 32, false);
    assert_true(plan.has_founders_token);
    folder.founders = members_of("a=h:31,b=h:32,c=h:33", "b");
    expect(3, 12, false);
    flags.has_own_token = true;
    expect(3, 12, false);
    assert_false(plan.has_founders_token);
}

static void test_a_restore_without_members_joins_nobody(void **)
{
    folder.awaits_members = flags.joins = flags.list_is_exact = true;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_WAS_RESTORED_ALONE);
    flags.has_own_join = true;
    expect(3, 12, true);
    flags.has_own_join = false;
    flags.listed = flags.alone;
    expect(1, 99, false);
}

static void test_only_a_folder_without_data_asks_the_dns(void **)
{
    flags.asks_dns = true;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_IS_IN_DNS);
    flags.list_excludes_dns = true;
    assert_int_equal(owner_plan_make(&plan, &flags, &folder), OWNER_IS_AMBIGUOUS);
    folder.has_data = true;
    folder.founders = members_of("a=h:31,b=h:32", "b");
    expect(2, 32, false);
    folder.known = members_of("a=h:21,b=h:22", "b");
    folder.known.have_identity = true;
    expect(2, 22, true);
}

static void test_no_flag_counts_for_the_folder_of_an_etcd(void **)
{
    folder.is_inherited = folder.awaits_inheritance = flags.joins = flags.is_replica = true;
    expect(1, 99, true);
    folder.awaits_inheritance = false;
    folder.heirs = members_of("a=h:41,b=h:42", "b");
    expect(2, 42, false);
    folder.heirs_are_running = true;
    expect(2, 42, true);
    folder.heirs_are_running = false;
    folder.known = members_of("a=h:21,b=h:22", "b");
    expect(2, 22, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_new_folder_goes_by_the_flags, begin),
        cmocka_unit_test_setup(test_a_folder_with_members_joins_them_and_needs_no_list, begin),
        cmocka_unit_test_setup(test_own_options_must_fit_until_the_members_change, begin),
        cmocka_unit_test_setup(test_a_new_name_is_public_and_that_of_another_member_is_not, begin),
        cmocka_unit_test_setup(test_a_restore_counts_as_the_first_start, begin),
        cmocka_unit_test_setup(test_a_restore_without_members_joins_nobody, begin),
        cmocka_unit_test_setup(test_only_a_folder_without_data_asks_the_dns, begin),
        cmocka_unit_test_setup(test_no_flag_counts_for_the_folder_of_an_etcd, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
