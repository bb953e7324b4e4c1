/* SPDX-License-Identifier: MIT */
/* test_peer_settings.c -- cores with different settings work together, or report the setting
 * that prevents it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cores.h"

static struct decree_trace refusals[CORES_MAX + 1]; /* each node's last refusal */

static void note_refusal(void *, decree_node_id node, const struct decree_trace *trace)
{
    if (trace->type == DECREE_TRACE_OTHER_PROPOSALS_MAX ||
        trace->type == DECREE_TRACE_OTHER_LOG_SLOTS_MAX)
        refusals[node] = *trace;
}

/* Starts three cores. Nodes 1 and 2 have the usual settings, and node 3 has `third`. */
static void start(struct cores *cores, const struct decree_config *third)
{
    struct decree_config usual = {.seed = 1, .proposals_max = 64, .log_slots_max = 64};

    cores_init(cores, 3, &usual);
    cores->on_trace = note_refusal;
    usual = cores->config;
    assert_int_equal(cores_start(cores, 1), 0);
    assert_int_equal(cores_start(cores, 2), 0);
    cores->config.proposals_max = third->proposals_max;
    cores->config.log_slots_max = third->log_slots_max;
    cores->config.value_bytes_max = third->value_bytes_max;
    assert_int_equal(cores_start(cores, 3), 0);
    cores->config = usual;
    assert_int_not_equal(cores_elect(cores, 5000 * CORES_MS), 0);
}

static void decide(struct cores *cores)
{
    assert_int_equal(cores_propose(cores, 1, "a long command"), 0);
    cores_run(cores, 2000 * CORES_MS);
    assert_string_equal(cores->failure, "");
    assert_int_equal(cores_status(cores, 1).proposals, 0);
}

static void test_a_node_takes_larger_values_from_its_peers(void **)
{
    struct decree_config third = {.proposals_max = 64, .log_slots_max = 64, .value_bytes_max = 4};
    struct cores cores;

    start(&cores, &third);
    decide(&cores);
    assert_int_equal(cores_status(&cores, 3).decided, 1);
    assert_int_equal(cores_propose(&cores, 3, "a long command"), DECREE_TOO_LARGE);
    cores_release(&cores);
}

static void check_refusal(struct decree_config third, const char *name)
{
    struct cores cores;

    start(&cores, &third);
    decide(&cores);
    assert_int_equal(cores_status(&cores, 3).decided, 0);
    assert_string_equal(decree_trace_name(refusals[1].type), name);
    assert_int_equal(refusals[1].node, 3);
    assert_int_equal(refusals[1].count, 128);
    assert_string_equal(decree_trace_name(refusals[3].type), name);
    assert_int_equal(refusals[3].count, 64);

    cores_crash(&cores, 3, 0);
    assert_int_equal(cores_start(&cores, 3), 0); /* with the usual settings */
    decide(&cores);
    assert_int_equal(cores_status(&cores, 3).decided, 2);
    cores_release(&cores);
}

static void test_other_windows_are_refused_by_name(void **)
{
    check_refusal((struct decree_config){.proposals_max = 128, .log_slots_max = 64},
                  "other_proposals_max");
    check_refusal((struct decree_config){.proposals_max = 64, .log_slots_max = 128},
                  "other_log_slots_max");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_takes_larger_values_from_its_peers),
        cmocka_unit_test(test_other_windows_are_refused_by_name),
    };

    return cmocka_run_group_tests_name("peer_settings", tests, NULL, NULL);
}
