/* SPDX-License-Identifier: MIT */
/* test_memory_limit.c -- reads the memory limits of systemd and of containers, in both versions
 * of control groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "memory_limit.h"
#include "mock_root.h"

static void expect(uint64_t option_bytes, uint64_t bytes, const char *source)
{
    struct memory_limit limit = memory_limit_find(root, option_bytes);

    assert_string_equal(memory_source_name(limit.source), source);
    assert_int_equal(limit.bytes, bytes);
}

static void the_lowest_limit_of_a_service_and_its_slices_counts(void **)
{
    write_text("proc/self", "cgroup", "0::/a.slice/b.slice/decree.service\n");
    write_text("sys/fs/cgroup/a.slice/b.slice/decree.service", "memory.max", "max\n");
    write_text("sys/fs/cgroup/a.slice/other.slice", "memory.max", "1\n");
    expect(9000, 9000, "option");
    write_text("sys/fs/cgroup/a.slice/b.slice/decree.service", "memory.max", "8000\n");
    expect(9000, 8000, "cgroup_v2_max");
    write_text("sys/fs/cgroup/a.slice", "memory.max", "7000\n");
    expect(0, 7000, "cgroup_v2_max");
    write_text("sys/fs/cgroup/a.slice/b.slice", "memory.high", "6000\n");
    expect(0, 6000, "cgroup_v2_high");
    expect(5000, 5000, "option");
}

static void a_container_sees_its_group_as_the_top(void **)
{
    write_text("sys/fs/cgroup", "memory.max", "8000\n");
    expect(0, 8000, "cgroup_v2_max"); /* without /proc */
    write_text("proc/self", "cgroup", "0::/\n");
    expect(0, 8000, "cgroup_v2_max");
    write_text("proc/self", "cgroup", "0::/../other\n");
    expect(9000, 9000, "option");
}

static void a_limit_that_cannot_be_read_is_uncertain(void **)
{
    struct rlimit before;
    struct memory_limit limit;

    write_text("sys/fs/cgroup", "memory.max", "8000\n");
    assert_false(memory_limit_find(root, 0).is_uncertain);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, before.rlim_max}), 0);
    limit = memory_limit_find(root, 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_true(limit.is_uncertain);
}

static void version_1_names_the_limit_of_hidden_parents(void **)
{
    write_text("proc/self", "cgroup", "5:cpu:/else\n4:memory:/docker/abc\n0::/\n");
    write_text("sys/fs/cgroup/memory", "memory.limit_in_bytes", "9223372036854771712\n");
    expect(9000, 9000, "option");
    write_text("sys/fs/cgroup/memory", "memory.stat", "cache 5\nhierarchical_memory_limit 8000\n");
    expect(0, 8000, "cgroup_v1");
    write_text("sys/fs/cgroup/memory/docker", "memory.limit_in_bytes", "7000\n");
    expect(0, 7000, "cgroup_v1");
}

static void a_mount_may_be_anywhere_and_begin_at_any_group(void **)
{
    write_text("proc/self", "cgroup", "4:cpu,memory:/pods/one/inner\n0::/unit\n");
    write_text("proc/self", "mountinfo",
               "no mount\n"
               "1 - cgroup2\n"
               "30 1 0:1 /pods/on /wrong rw - cgroup cgroup rw,memory\n"
               "31 1 0:2 / /wrong rw - cgroup cgroup rw,pids\n"
               "32 1 0:1 /pods/one /my\\040groups rw shared:5 - cgroup cgroup rw,cpu,memory\n"
               "33 1 0:3 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n");
    write_text("wrong", "memory.limit_in_bytes", "1\n");
    write_text("my groups/inner", "memory.limit_in_bytes", "8000\n");
    expect(0, 8000, "cgroup_v1");
    write_text("sys/fs/cgroup/unified/unit", "memory.max", "7000\n");
    expect(0, 7000, "cgroup_v2_max");
}

static void the_list_of_mounts_is_read_only_once(void **)
{
    struct memory_limit first;

    write_text("proc/self", "mountinfo", "33 1 0:3 / /my\\040groups rw - cgroup2 cgroup2 rw\n");
    first = memory_limit_find(root, 9000);
    write_text("proc/self", "mountinfo", "");
    assert_int_equal(memory_limit_renew(root, &first).bytes, 9000);
    write_text("proc/self", "cgroup", "0::/moved\n");
    write_text("my groups/moved", "memory.max", "7000\n");
    assert_int_equal(memory_limit_renew(root, &first).bytes, 7000);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_root, remove_root)
    const struct CMUnitTest tests[] = {
        TEST(the_lowest_limit_of_a_service_and_its_slices_counts),
        TEST(a_container_sees_its_group_as_the_top),
        TEST(a_limit_that_cannot_be_read_is_uncertain),
        TEST(version_1_names_the_limit_of_hidden_parents),
        TEST(the_list_of_mounts_is_read_only_once),
        TEST(a_mount_may_be_anywhere_and_begin_at_any_group),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
