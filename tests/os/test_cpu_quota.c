/* SPDX-License-Identifier: MIT */
/* test_cpu_quota.c -- reads the CPU quotas of systemd and of containers, in both versions of
 * control groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cpu_quota.h"
#include "mock_root.h"

static void test_the_lowest_quota_of_a_service_and_its_slice_counts(void **)
{
    assert_int_equal(cpu_quota_percent(root), UINT64_MAX);
    write_text("proc/self", "cgroup", "0::/system.slice/decree.service\n");
    write_text("sys/fs/cgroup/system.slice/decree.service", "cpu.max", "max 100000\n");
    assert_int_equal(cpu_quota_percent(root), UINT64_MAX);
    write_text("sys/fs/cgroup/system.slice/decree.service", "cpu.max", "150000 100000\n");
    assert_int_equal(cpu_quota_percent(root), 150);
    write_text("sys/fs/cgroup/system.slice", "cpu.max", "25000 50000\n");
    assert_int_equal(cpu_quota_percent(root), 50);
}

static void test_a_container_sees_its_group_of_version_1_as_the_root(void **)
{
    write_text("proc/self", "cgroup", "no line\n5:cpuset:/\n4:cpu,cpuacct:/docker/4711\n");
    write_text("sys/fs/cgroup/cpu", "cpu.cfs_period_us", "100000\n");
    write_text("sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "-1\n");
    assert_int_equal(cpu_quota_percent(root), UINT64_MAX);
    write_text("sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "200000\n");
    assert_int_equal(cpu_quota_percent(root), 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_lowest_quota_of_a_service_and_its_slice_counts,
                                        make_root, remove_root),
        cmocka_unit_test_setup_teardown(test_a_container_sees_its_group_of_version_1_as_the_root,
                                        make_root, remove_root),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
