/* SPDX-License-Identifier: MIT */
/* test_sized.c -- the library accepts public structs with the size that an earlier or a later
 * release gives them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <decree/error.h>

#include "sentence.h"
#include "sized.h"

struct earlier {
    size_t struct_size, a;
};

struct later {
    size_t struct_size, a, b;
};

static void missing_fields_are_zero(void **)
{
    struct earlier given = {sizeof(given), 7};
    struct later own = {1, 2, 3};

    assert_int_equal(sized_copy_in(&own, sizeof(own), &given, "x", NULL), 0);
    assert_true(own.struct_size == sizeof(own) && own.a == 7 && own.b == 0);
    assert_int_equal(sized_copy_in(&own, sizeof(own), NULL, "x", NULL), 0);
    assert_true(own.struct_size == sizeof(own) && own.a == 0);
}

static void unknown_fields_must_be_zero(void **)
{
    struct later given = {sizeof(given), 7, 0};
    char sentence[SENTENCE_BYTES];
    struct earlier own;

    assert_int_equal(sized_copy_in(&own, sizeof(own), &given, "x", sentence), 0);
    assert_int_equal(own.a, 7);
    given.b = 1;
    assert_int_equal(sized_copy_in(&own, sizeof(own), &given, "x", sentence), DECREE_INVALID);
    assert_non_null(strstr(sentence, "install a later one"));
    given.struct_size = 0;
    assert_int_equal(sized_copy_in(&own, sizeof(own), &given, "x", sentence), DECREE_INVALID);
    assert_non_null(strstr(sentence, "sizeof(struct x)"));
}

static void results_fill_exactly_the_given_size(void **)
{
    struct later given = {sizeof(struct earlier), 1, 2}, own = {0, 7, 8};

    assert_int_equal(sized_copy_out(&given, &own, sizeof(own)), 0);
    assert_true(given.struct_size == sizeof(struct earlier) && given.a == 7 && given.b == 2);
    given.struct_size = sizeof(given);
    assert_int_equal(sized_copy_out(&given, &own, sizeof(struct earlier)), 0);
    assert_true(given.struct_size == sizeof(given) && given.a == 7 && given.b == 0);
    given.struct_size = 0;
    assert_int_equal(sized_copy_out(&given, &own, sizeof(own)), DECREE_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing_fields_are_zero),
        cmocka_unit_test(unknown_fields_must_be_zero),
        cmocka_unit_test(results_fill_exactly_the_given_size),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
