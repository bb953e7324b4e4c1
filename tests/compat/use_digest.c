/* SPDX-License-Identifier: MIT */
/* use_digest.c -- the digests of node.h, as a program uses them that was compiled for release 0.5.0. */
#include "released.h"

#include "tallies.h"

#include <decree/version.h>

static void test_a_changed_apply_is_refused_until_the_digest_has_a_new_version(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX";
    FENCED(struct decree_node_extras) extras;

    (void)state;
    assert_non_null(mkdtemp(folder));
    fence(extras);
    extras.it = (struct decree_node_extras){.digest_version = 1};
    assert_int_equal(tally_add(folder, 1, &extras.it), 1);
    assert_int_equal(tally_add(folder, 5, &extras.it), DECREE_VERSION);
    assert_int_equal(tally_add(folder, 1, &extras.it), 2);
    extras.it.digest_version = 2;
    assert_int_equal(tally_add(folder, 5, &extras.it), 15);
    assert_fence(extras);
    remove_folder(folder);
}

static void test_the_digest_follows_the_saved_bytes(void **state)
{
    uint64_t digest = decree_buffer_digest(&(struct tally){.step = 1, .sum = 4}, tally_save);

    (void)state;
    assert_true(digest == tally_digest(&(struct tally){.step = 2, .sum = 4}));
    assert_true(digest != tally_digest(&(struct tally){.step = 1, .sum = 5}));
}

static void test_the_library_is_later_than_the_headers(void **state)
{
    (void)state;
    assert_true(decree_version_number() > DECREE_VERSION_NUMBER);
}

int use_digest(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_changed_apply_is_refused_until_the_digest_has_a_new_version),
        cmocka_unit_test(test_the_digest_follows_the_saved_bytes),
        cmocka_unit_test(test_the_library_is_later_than_the_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
