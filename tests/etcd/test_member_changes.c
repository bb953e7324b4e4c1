/* SPDX-License-Identifier: MIT */
/* test_member_changes.c -- tests the answer to a change of members that lacks a quorum, or ends
 * without an outcome. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "modelled_log.h"

#define REMOVE "/etcdserverpb.Cluster/MemberRemove"
#define SETTLE_MS 20u
#define PATIENCE_MS 2000u

/* The calls go to the member with the id 1, whose backend has these functions and this roster. */
static struct backend_ops ops;
static struct roster roster;
static struct modelled_log_options *options;

static engine_changed *change_done;
static void *change_argument;
static char answer[256];

static const struct roster *own_roster(struct backend *)
{
    return &roster;
}

static int keep_change(struct backend *backend, struct roster_change *change, uint64_t timeout_ns,
                       engine_changed *done, void *argument)
{
    (void)backend, (void)change, (void)timeout_ns;
    change_done = done;
    change_argument = argument;
    return 0;
}

static struct engine_progress hear_only_self(struct backend *, decree_node_id member)
{
    return (struct engine_progress){.heard = member == roster.members[0].id};
}

static void keep_answer(void *context, enum grpc_status status, const char *text,
                        const uint8_t *message, size_t size)
{
    (void)context, (void)message, (void)size;
    (void)snprintf(answer, sizeof(answer), "%s", status == GRPC_OK ? "OK" : text);
}

static void begin_call(const char *path, const uint8_t *message, size_t size)
{
    const struct grpc_local_request request = {
        .path = path, .message = message, .size = size, .done = keep_answer};

    answer[0] = '\0';
    change_done = NULL;
    assert_int_equal(grpc_local_call(modelled_log_calls(0), &request), 0);
}

/* Asks for the removal of a member. The change ends without an outcome, and the roster then has
 * only the member `survivor`, or still both if that is 0. */
static const char *lose_removal(uint8_t target, uint8_t survivor)
{
    begin_call(REMOVE, (const uint8_t[]){0x08, target}, 2);
    (void)modelled_log_run(SETTLE_MS);
    assert_non_null(change_done);
    if (survivor != 0) {
        roster.members[0] = roster.members[survivor - 1];
        roster.count = 1;
    }
    change_done(change_argument, DECREE_LOST, NULL);
    (void)modelled_log_run(SETTLE_MS);
    return answer;
}

static void a_member_that_finds_itself_removed_reports_success(void **)
{
    assert_string_equal(lose_removal(1, 0), "etcdserver: request timed out");
    assert_string_equal(lose_removal(1, 2), "OK");
}

static void the_lost_removal_of_another_member_has_timed_out(void **)
{
    assert_string_equal(lose_removal(2, 1), "etcdserver: request timed out");
}

static void a_change_without_a_quorum_is_refused_in_the_words_of_its_service(void **)
{
    static const uint8_t SECOND[] = {0x08, 2};

    ops.progress = hear_only_self;
    options->is_stalled = true;
    begin_call(REMOVE, SECOND, sizeof(SECOND));
    (void)modelled_log_run(PATIENCE_MS);
    assert_string_equal(answer, "etcdserver: unhealthy cluster");
    assert_null(change_done);
    begin_call("/decree.v1.Members/Settle", SECOND, 0);
    (void)modelled_log_run(PATIENCE_MS);
    assert_non_null(strstr(answer, "decree: this member hears no quorum"));
    assert_null(change_done);
}

static int open_members(void **)
{
    struct backend *backend;

    options = modelled_log_open(1000, 1, 0);
    backend = modelled_log_backend(0);
    roster = *backend->ops->roster(backend);
    ops = *backend->ops;
    ops.roster = own_roster;
    ops.change_members = keep_change;
    backend->ops = &ops;
    return 0;
}

static int close_members(void **)
{
    modelled_log_close();
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_members, close_members)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_that_finds_itself_removed_reports_success),
        TEST(the_lost_removal_of_another_member_has_timed_out),
        TEST(a_change_without_a_quorum_is_refused_in_the_words_of_its_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
