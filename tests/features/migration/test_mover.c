/* SPDX-License-Identifier: MIT */
/* test_mover.c -- runs the tests of the mover (mover.h), which migrates a store from etcd to decree
 * and back. Each topic has a file test_mover_TOPIC.c. */
#include "mover_tests.h"

int main(void)
{
    int failed = 0;

    failed += run_fence_tests();
    failed += run_clients_tests();
    failed += run_voters_tests();
    failed += run_leases_tests();
    failed += run_tend_tests();
    failed += run_late_tests();
    failed += run_pause_tests();
    failed += run_back_tests();
    failed += run_faults_tests();
    return failed != 0;
}
