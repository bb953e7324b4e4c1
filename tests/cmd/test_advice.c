/* SPDX-License-Identifier: MIT */
/* test_advice.c -- tests that advised commands get the way to the cluster (advice.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "advice.h"
#include "client_options.h"
#include "command_line.h"

static void assert_aimed(const char *text, const char *expected)
{
    char *aimed = advice_aimed(text);

    assert_string_equal(aimed, expected != nullptr ? expected : text);
    free(aimed);
}

static void only_commands_that_ask_a_cluster_are_aimed(void **)
{
    advice_forget_options();
    assert_aimed("see `decree du`", nullptr);
    advice_add_option("data", "n1");
    assert_aimed("`decree du`, then `decree compact --all`.",
                 "`decree du --data n1`, then `decree compact --data n1 --all`.");
    assert_aimed("run:\n  decree member settle\nOr: decree status",
                 "run:\n  decree member settle --data n1\nOr: decree status --data n1");
    assert_aimed("`decree user get 'a --b`' --detail`",
                 "`decree user get 'a --b`' --data n1 --detail`");
    assert_aimed("Error: decree member: decree serves, and the decree user does not", nullptr);
    assert_aimed(
        "`decree serve`, `decree snapshot restore`, `decree member --help`, `decree top --endpoints x`",
        nullptr);
}

static void the_options_come_from_the_command_line_and_have_no_secret(void **)
{
    char user[] = "--user=alice:secret", skip[] = "--insecure-skip-tls-verify",
         ca[] = "--cacert=a b", name[] = "";
    char *words[] = {name, user, skip, ca, nullptr};
    struct client_settings settings = {};

    advice_forget_options();
    assert_int_equal(setenv("DECREE_ENDPOINTS", "[::1]:1", 1), 0);
    command_line_parse(&client_options_argp, "decree test", 4, words, &settings);
    assert_aimed(
        "`decree du`",
        "`decree du --endpoints '[::1]:1' --cacert 'a b' --insecure-skip-tls-verify=true`");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_commands_that_ask_a_cluster_are_aimed),
        cmocka_unit_test(the_options_come_from_the_command_line_and_have_no_secret),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
