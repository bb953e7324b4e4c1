/* SPDX-License-Identifier: MIT */
/* test_node_tls.c -- tests struct decree_tls_options, and programs that were compiled before it
 * existed. */
#include <stdlib.h>
#include <string.h>

#include "member_bed.h"

static void members_take_a_new_ca_without_a_signal(void **)
{
    bed_close(2);
    bed_certify();
    bed_propose(0, 3, 8);
    bed_open(2);
    bed_expect_all(2);
}

static void expect_refusal(struct decree_node_options options, struct decree_tls_options tls,
                           int error, const char *words)
{
    struct decree_node *node;
    char *text = NULL;

    options.tls = tls;
    assert_int_equal(decree_node_open(&node, &options, &text), error);
    if (strstr(text, words) == NULL)
        fail_msg("'%s' is not in: %s", words, text);
    free(text);
}

static void wrong_options_are_explained(void **)
{
    struct decree_node_options options = bed_options(2);
    struct decree_tls_options none = {0}, without_ca = bed.tls, lost_crl = bed.tls;

    bed_erase(2);
    without_ca.ca_file = "";
    lost_crl.crl_file = "/nonexistent/list.crl";
    expect_refusal(options, without_ca, DECREE_INVALID, "CA");
    expect_refusal(options, (struct decree_tls_options){.certs_dir = ""}, DECREE_INVALID, "CA");
    expect_refusal(options, lost_crl, DECREE_IO, "list.crl");
    options.members.join = true;
    expect_refusal(options, none, DECREE_IO, "takes only TLS");
    options.cluster = "n1=https://127.0.0.1:1,n3=127.0.0.1:2";
    expect_refusal(options, none, DECREE_INVALID, "no peer certificate");
    assert_int_equal(decree_hub_new(&options.hub), 0);
    expect_refusal(options, bed.tls, DECREE_INVALID, "hub");
    decree_hub_free(options.hub);
}

int main(void)
{
    struct bed_kind log = {BED_TLS, BED_LOG}, broadcast = {BED_TLS, BED_BROADCAST};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate_setup_teardown(members_take_a_new_ca_without_a_signal, bed_setup,
                                                 bed_teardown, &broadcast),
        cmocka_unit_test_prestate_setup_teardown(wrong_options_are_explained, bed_setup,
                                                 bed_teardown, &log),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
