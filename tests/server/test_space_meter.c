/* SPDX-License-Identifier: MIT */
/* test_space_meter.c -- the owner of a meter does not wait for a disk that hangs. */
#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/statvfs.h>

#include <cmocka.h>

#include "space_meter.h"

static sem_t disk_asked, disk_works;

/* Replaces the function of libc. */
int statvfs(const char *restrict, struct statvfs *restrict status)
{
    sem_post(&disk_asked);
    sem_wait(&disk_works);
    *status = (struct statvfs){.f_frsize = 1000, .f_blocks = 9, .f_bfree = 5, .f_bavail = 4};
    return 0;
}

static void test_a_hung_disk_delays_only_its_figures(void **)
{
    struct space_meter *meter = space_meter_start("data", SPACE_METER_REPEATS);
    uint64_t bytes, free_bytes;

    sem_wait(&disk_asked);
    assert_false(space_meter_read(meter, &bytes, &free_bytes));
    space_meter_ask(meter);

    sem_post(&disk_works);
    sem_wait(&disk_asked);
    assert_true(space_meter_is_busy(meter)); /* The first measurement began before the question. */
    assert_true(space_meter_read(meter, &bytes, &free_bytes));
    assert_int_equal(bytes, 9000);
    assert_int_equal(free_bytes, 4000);

    sem_post(&disk_works);
    while (space_meter_is_busy(meter))
        sched_yield();
    /* On a slow computer, another measurement may have begun. Let it finish. */
    sem_post(&disk_works);
    space_meter_free(meter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_hung_disk_delays_only_its_figures)};

    sem_init(&disk_asked, 0, 0);
    sem_init(&disk_works, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
