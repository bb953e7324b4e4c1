/* SPDX-License-Identifier: MIT */
/* test_dial.c -- the first address that answers wins, however the others fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <unistd.h>

#include "dial.h"
#include "fake_resolver.h"
#include "silent_address.h"

struct outcome {
    unsigned calls;
    int error;
    uv_os_sock_t socket;
};

static void on_done(void *context, int error, uv_os_sock_t socket)
{
    struct outcome *outcome = context;

    outcome->calls++;
    outcome->error = error;
    outcome->socket = socket;
}

static struct outcome dial_all(struct address_list *known)
{
    struct outcome outcome = {0};
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    assert_non_null(dial_start(&loop, "unused", 1, known, on_done, &outcome));
    assert_int_equal(outcome.calls, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(outcome.calls, 1);
    assert_int_equal(uv_loop_close(&loop), 0);
    return outcome;
}

static void assert_connected_to(uv_os_sock_t connection, const struct sockaddr_storage *address)
{
    struct sockaddr_in peer;
    socklen_t size = sizeof(peer);

    assert_int_equal(getpeername(connection, (struct sockaddr *)&peer, &size), 0);
    assert_int_equal(peer.sin_port, ((const struct sockaddr_in *)address)->sin_port);
    assert_true((fcntl(connection, F_GETFD) & FD_CLOEXEC) != 0);
    close(connection);
}

static void test_next_address_after_silence(void **)
{
    struct address_list known = {.count = 2};
    int listener = listen_on_free_port(&known.list[1], 8);
    struct silent_address silent;
    struct outcome outcome;

    silent_address_open(&silent, &known.list[0]);
    outcome = dial_all(&known);
    assert_int_equal(outcome.error, 0);
    assert_connected_to(outcome.socket, &known.list[1]);
    silent_address_close(&silent);
    close(listener);
}

static void test_next_address_after_refusal(void **)
{
    struct address_list known = {.count = 3};
    int first = listen_on_free_port(&known.list[0], -1),
        second = listen_on_free_port(&known.list[1], -1);
    int listener = listen_on_free_port(&known.list[2], 8);
    struct outcome outcome = dial_all(&known);

    assert_int_equal(outcome.error, 0);
    assert_connected_to(outcome.socket, &known.list[2]);
    close(first);
    close(second);
    close(listener);
}

static void test_all_refuse(void **)
{
    struct address_list known = {.count = 2};
    int first = listen_on_free_port(&known.list[0], -1),
        second = listen_on_free_port(&known.list[1], -1);
    struct outcome outcome = dial_all(&known);

    assert_int_equal(outcome.error, UV_ECONNREFUSED);
    assert_int_equal(outcome.socket, -1);
    close(first);
    close(second);
}

static void test_names_are_looked_up_and_remembered(void **)
{
    struct address_list known = {0}, addresses = {.count = 2};
    int refusing = listen_on_free_port(&addresses.list[0], -1);
    int listener = listen_on_free_port(&addresses.list[1], 8);
    struct outcome outcome;

    fake_resolver_set(&addresses);
    outcome = dial_all(&known);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(known.count, 2);
    assert_connected_to(outcome.socket, &addresses.list[1]);
    close(refusing);
    close(listener);
}

static void test_unknown_name(void **)
{
    struct outcome outcome;

    fake_resolver_set(&(struct address_list){0});
    outcome = dial_all(NULL);
    assert_int_equal(outcome.error, UV_EAI_NONAME);
    assert_int_equal(outcome.socket, -1);
}

static void test_localhost_needs_no_entry_in_the_resolver(void **)
{
    struct address_list found, loopback;

    fake_resolver_set(&(struct address_list){0});
    assert_true(address_list_parse(&loopback, "127.0.0.1", 2379));
    assert_int_equal(address_list_look_up(&found, "localhost", 2379), 0);
    assert_int_equal(found.count, 1);
    assert_memory_equal(&found.list[0], &loopback.list[0], sizeof(struct sockaddr_in));
}

static void test_cancelled_while_connecting(void **)
{
    struct address_list known = {.count = 1};
    struct silent_address silent;
    struct outcome outcome = {0};
    struct dial *dial;
    uv_loop_t loop;

    silent_address_open(&silent, &known.list[0]);
    assert_int_equal(uv_loop_init(&loop), 0);
    dial = dial_start(&loop, "unused", 1, &known, on_done, &outcome);
    assert_non_null(dial);
    uv_run(&loop, UV_RUN_NOWAIT);
    dial_cancel(dial);
    assert_int_equal(outcome.calls, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(outcome.calls, 1);
    assert_int_equal(outcome.error, UV_ECANCELED);
    assert_int_equal(uv_loop_close(&loop), 0);
    silent_address_close(&silent);
}

/* The lookup goes on in its thread, and neither the dial nor the loop waits for it. */
static void test_cancelled_while_no_name_server_answers(void **)
{
    struct outcome outcome = {0};
    struct dial *dial;
    uv_loop_t loop;

    fake_resolver_pause();
    assert_int_equal(uv_loop_init(&loop), 0);
    dial = dial_start(&loop, "name.test", 1, NULL, on_done, &outcome);
    assert_non_null(dial);
    fake_resolver_wait();
    dial_cancel(dial);
    while (outcome.calls == 0)
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(outcome.error, UV_ECANCELED);
    assert_int_equal(uv_run(&loop, UV_RUN_NOWAIT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    fake_resolver_resume();
    assert_int_equal(outcome.calls, 1);
}

static void on_check(uv_check_t *check)
{
    dial_cancel(check->data);
    uv_close((uv_handle_t *)check, NULL);
}

/* on_check() cancels the dial in the same turn in which the connection succeeds. libuv runs it
 * after waiting for I/O, and before it closes handles. */
static void test_cancelled_when_just_connected(void **)
{
    struct address_list known = {.count = 1};
    int listener = listen_on_free_port(&known.list[0], 8);
    struct outcome outcome = {0};
    uv_check_t check;
    uv_loop_t loop;
    char byte;
    int accepted;

    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_check_init(&loop, &check), 0);
    check.data = dial_start(&loop, "unused", 1, &known, on_done, &outcome);
    assert_non_null(check.data);
    assert_int_equal(uv_check_start(&check, on_check), 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(outcome.calls, 1);
    assert_int_equal(outcome.error, UV_ECANCELED);
    assert_int_equal(outcome.socket, -1);
    accepted = accept(listener, NULL, NULL);
    assert_int_equal(read(accepted, &byte, 1), 0); /* the connection is closed, not forgotten */
    assert_int_equal(uv_loop_close(&loop), 0);
    close(accepted);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_next_address_after_silence),
        cmocka_unit_test(test_next_address_after_refusal),
        cmocka_unit_test(test_all_refuse),
        cmocka_unit_test(test_names_are_looked_up_and_remembered),
        cmocka_unit_test(test_unknown_name),
        cmocka_unit_test(test_localhost_needs_no_entry_in_the_resolver),
        cmocka_unit_test(test_cancelled_while_connecting),
        cmocka_unit_test(test_cancelled_while_no_name_server_answers),
        cmocka_unit_test(test_cancelled_when_just_connected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
